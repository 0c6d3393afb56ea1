/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/*
 * flow.h: the state machine of a connection, for all protocols and modes.
 *
 * A request starts when it arrives (see arrival.h), and ends with the last send before the next
 * receive. A result of any size is therefore timed to its end without being parsed, and an existing
 * connection is synchronized after one round trip.
 *
 * Functions that may emit an event take the program's context. Only system call mode needs it, and the
 * other programs pass NULL.
 */

#ifndef MOORING_PROBE_FLOW_H
#define MOORING_PROBE_FLOW_H

#include "finish.h"
#include "time_split.h"
#include "trailing_error.h"

/*
 * finishes_on_receive reports whether the server's next receive finishes the request. If the request
 * continues, it returns to PHASE_REQUEST.
 */
static __always_inline int finishes_on_receive(struct connection *c)
{
	if (c->phase != PHASE_REPLY)
		return 0;
	if (!(c->flags & REQ_OPEN) && !protocol_check(c, REQUEST_INCOMPLETE))
		return 1;
	c->phase = PHASE_REQUEST;
	return 0;
}

/*
 * ends_previous reports whether n received bytes end the previous request. With n = 0, the server has
 * only tried to receive. If so, call finish before record_receive.
 */
static __always_inline int ends_previous(struct connection *c, __u64 n)
{
	if (is_ignored(c))
		return 0;
	if (!n && !c->waiting_since && protocol_check(c, WAITS_FOR_CLIENT))
		c->waiting_since = bpf_ktime_get_ns();
	/* Redis and TiDB detect a disconnected client by receiving. */
	if (!n && protocol_check(c, REPLY_PENDING))
		return 0;
	return finishes_on_receive(c);
}

/* exclude_client_wait subtracts the time for which the server has waited for its client. */
static __always_inline void exclude_client_wait(struct connection *c)
{
	__u64 wait = bpf_ktime_get_ns() - c->waiting_since;

	c->waiting_since = 0;
	c->started += wait;
	if (c->first)
		c->first += wait;
}

static __always_inline void count_stream(const struct connection *c, __u64 in, __u64 out)
{
	struct server_traffic *t = c->flags & CONN_STREAM ? traffic_of(c->slot) : NULL;

	if (!t)
		return;
	if (in)
		__sync_fetch_and_add(&t->stream_in, in);
	if (out)
		__sync_fetch_and_add(&t->stream_out, out);
}

/* note_wakeup lists a connection for its first request in each period of about a second. */
static __always_inline void note_wakeup(const struct connection *c, const __u64 *key, __u64 previous)
{
	if (unlikely((c->started ^ previous) >> 30))
		list_connection(key);
}

/* start_request resets the state for a new request, of which n bytes have arrived. */
static __always_inline void start_request(struct connection *c, __u64 n)
{
	__u64 previous __maybe_unused = c->started;

	c->started = bpf_ktime_get_ns();
	reset_reply(c);
#ifdef QUERY_LEGACY
	c->notes = 0;
#else
	note_wakeup(c, &c->key, previous);
	/* The trace context of a text that was only prepared is that of its first execution. */
	if (unlikely(c->notes))
		c->notes &= c->operation == QUERY_PREPARE || protocol_check(c, HAS_NO_STATEMENT) ? NOTE_TRACED : 0;
	forget_long_text(c);
	c->answered = 0;
	c->queued = 0;
	c->counted = 0;
	c->calls = 0;
	c->run = 0;
	c->members = MEMBER_NONE;
#endif
	start_at_arrival(c);
	time_start(c);
	c->flags &= CONN_KEPT_FLAGS;
	if (!protocol_handle(c, ON_REQUEST_START, 0)) {
		c->operation = QUERY_OTHER;
		c->text = 0;
		c->digest = 0;
	}
	c->in = n;
	c->statements = 0;
}

/*
 * record_receive accounts for n > 0 received bytes, after any request that they end is finished. It
 * returns whether the parser needs them.
 */
static __always_inline int record_receive(struct connection *c, __u64 n)
{
	if (unlikely(is_ignored(c))) {
		count_stream(c, n, 0);
		if (c->flags & CONN_NO_REPLIES)
			count_audit_gap(c);
		return 0;
	}
	if (unlikely(c->phase != PHASE_IDLE)) {
		c->in += n;
#ifndef QUERY_LEGACY
		time_checkpoint(c, c->waiting_since ? SPAN_EXCLUDED :
				   c->notes & NOTE_POLLED ? SPAN_RECEIVING : SPAN_WORKING);
		c->notes &= ~NOTE_POLLED;
#endif
		if (unlikely(c->waiting_since))
			exclude_client_wait(c);
		return protocol_check(c, WANTS_MORE_BYTES);
	}
	start_request(c, n);
	return 1;
}

/* record_stall is called when a send fails or waits because the client has not read enough. */
static __always_inline void record_stall(struct connection *c)
{
	if (c->phase == PHASE_IDLE || c->stalled)
		return;
	time_checkpoint(c, SPAN_WORKING);
	c->stalled = bpf_ktime_get_ns();
}

/* record_send extends the request's duration to a send of n bytes. */
static __always_inline void record_send(struct connection *c, __u64 n)
{
	c->sent = bpf_ktime_get_ns();
	c->waiting_since = 0; /* the server was working on another thread */
	c->out += n;
	c->phase = PHASE_REPLY;
	if (!c->first)
		c->first = c->sent;
#ifndef QUERY_LEGACY
	time_checkpoint(c, unlikely(c->stalled) ? SPAN_STALLED : SPAN_WORKING);
	c->notes &= ~NOTE_POLLED;
#endif
	if (unlikely(c->stalled)) {
		c->blocked += c->sent - c->stalled;
		c->stalled = 0;
	}
}

/*
 * is_early_rejection reports whether the n bytes at address at, which a server sends before it has
 * received any, reject the client.
 */
static __always_inline int is_early_rejection(__u8 protocol, __u64 at, __u64 n)
{
	__u64 word = 0;

	if (!has_trait(protocol, TRAIT_SPEAKS_FIRST) || n < 8 || !query_read(&word, 8, at))
		return 0;
	return dispatch(protocol, rejects_client, word);
}

/*
 * is_unparsed reports whether the last bytes that an idle connection received have started no request.
 * A parser that leaves one command untimed on purpose sets connection.statements to 1.
 */
static __always_inline int is_unparsed(const struct connection *c)
{
	return !c->first && c->in && c->statements != 1 && !(c->flags & CONN_STREAM);
}

/* is_stream_data reports whether the n sent bytes at address at start with a message of a stream. c may be NULL. */
static __always_inline int is_stream_data(__u8 protocol, const struct connection *c, __u64 at, __u64 n)
{
	__u64 words[STREAM_HEAD / 8] = {};

	return query_read_max(words, sizeof(words), n, at) && dispatch(protocol, streams, c, (const __u8 *)words);
}

/*
 * recognize_stream examines an idle connection's send for a stream that is older than the probe. A result can imitate
 * one, so the parser stops only if the client has also sent an acknowledgement.
 */
QUERY_FUNCTION int recognize_stream(connection_arg of, __u64 at, __u64 n)
{
	struct connection *c = connection_from_arg(of);

	if (!c)
		return 0;
	if (is_stream_data(c->protocol, c, at, n)) {
		c->flags |= CONN_STREAM;
		if (c->flags & REQ_STARTS_STREAM)
			start_stream(c);
	}
	c->flags &= ~REQ_STARTS_STREAM;
	return 0;
}

/*
 * process_send handles n > 0 sent bytes. The first buffer of the call had extent bytes at address at.
 * The constant traits selects the protocols to compile, because in system call mode they do not fit in
 * one program.
 *
 * After SENT_MAYBE_ERROR, call check_trailing_error. After SENT_ALL, call finish.
 */
static __always_inline int process_send(struct connection *c, __u64 key, __u64 at, __u64 extent, __u64 n,
					int traits)
{
	int first, starts;

	if (unlikely(is_ignored(c))) {
		count_stream(c, 0, n);
		return 0;
	}
	/* Count it as the reply to an empty login. */
	if (unlikely(!c->started) && is_early_rejection(c->protocol, at, extent)) {
		start_request(c, 0);
		c->operation = QUERY_AUTH;
		c->phase = PHASE_REQUEST;
	}
	/* A blocking command is a call only if it fails. Its wait is still not timed. */
	if (unlikely(c->phase == PHASE_IDLE) && dispatch_among(traits, c->protocol, check, c, REPLY_UNTIMED) &&
	    dispatch_among(traits, c->protocol, handle, c, ON_UNTIMED_REPLY, at)) {
		c->started = bpf_ktime_get_ns();
		c->phase = PHASE_REQUEST;
#ifndef QUERY_LEGACY
		c->notes |= NOTE_UNSPLIT;
#endif
	}
	first = c->phase == PHASE_REQUEST;
	/* A server that is still reading a pipeline may resume in the middle of a message. */
	starts = first && (likely(!c->first) || (c->flags & REQ_OPEN));
	if (unlikely(c->phase == PHASE_IDLE)) {
		if (n >= GREETING_MIN)
			c->flags &= ~CONN_UNGREETED;
		if (!c->first && (c->started ? c->flags & REQ_STARTS_STREAM : !(c->flags & CONN_STREAM)))
			recognize_stream(connection_to_arg(c), at, extent);
		count_stream(c, 0, n);
		if (is_unparsed(c)) {
			c->statements = 1;
			count_unparsed(c);
		}
		dispatch_among(traits, c->protocol, read_unsolicited, c, at, extent, n, 1);
		return expect_farewell(c, n) ? SENT_MAYBE_ERROR : 0;
	}
	if (dispatch_among(traits, c->protocol, read_unsolicited, c, at, extent, n, 0))
		return SENT_ALL;
	record_send(c, n);
	if (unlikely(c->operation == QUERY_TLS))
		return 0;
	return dispatch_among(traits, c->protocol, read_reply, c, key, at, extent, n, first, starts);
}

#endif
