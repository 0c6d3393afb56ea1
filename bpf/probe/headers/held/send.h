/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/*
 * held/send.h: follows the records of a reply to a request that the server holds. Both servers send one at a time.
 * The parser gets the bytes that one send would have had without TLS, once their last record is sent.
 */

#ifndef MOORING_PROBE_HELD_SEND_H
#define MOORING_PROBE_HELD_SEND_H

#include "held/request.h"

#ifdef QUERY_LEGACY
#define claim_held(c, s)
#else
#include "held/search.h"
#include "tls/overdue.h"

/* claim_held waits until the agent has parsed the request, if it is doing so. Set held_stream.answering first. */
static __always_inline void claim_held(const struct connection *c, const struct held_stream *s)
{
	if ((__u32)bpf_jiffies64() - s->tick >= LOCKED_TICKS)
		await_agent(c->key);
}
#endif

/*
 * sends_held reports whether a connection with READER_STACK keeps it for the bytes that are sent from address at. If
 * it is older than the probe, the first record confirms that it is encrypted.
 */
QUERY_FUNCTION int sends_held(connection_arg of, __u64 at)
{
	struct connection *c = connection_from_arg(of);

	if (!c)
		return 0;
	if (!is_encrypted(c) && header_type(text_word(at, at + TLS_HEADER)) == TLS_DATA)
		c->state = STATE_TLS_UNREAD;
	if (is_encrypted(c) && keeps_held(c))
		return 1;
	c->reader = READER_NONE;
	if (is_read(c) && c->phase != PHASE_IDLE)
		stop_reading(of);
	return 0;
}

/* sent_length returns the length of the record with data that a send consists of, 0 for a control message, or -1. */
static __always_inline int sent_length(__u64 at, __u64 extent)
{
	__u8 header[TLS_HEADER] = {};
	__u32 length;

	/* OpenSSL answers a key update together with the next reply. */
	query_read(header, TLS_HEADER, at);
	if (record_length(header) == KEY_UPDATE_LENGTH && extent > TLS_HEADER + KEY_UPDATE_LENGTH) {
		extent -= TLS_HEADER + KEY_UPDATE_LENGTH;
		query_read(header, TLS_HEADER, at + TLS_HEADER + KEY_UPDATE_LENGTH);
	}
	length = record_length(header);
	if (TLS_HEADER + length != extent || (header[0] != TLS_DATA && header[0] != TLS_ALERT))
		return -1;
	return header[0] == TLS_ALERT || length == ALERT_LENGTH || length == KEY_UPDATE_LENGTH ? 0 : (int)length;
}

/* pass_record accounts for the plaintext in a record of the reply. MongoDB fills each but the last. */
static __always_inline void pass_record(const struct connection *c, struct held_stream *s)
{
	__u32 size = speaks_sql(c) ? s->length - s->overhead : RECORD_TEXT_MAX;

	s->reply_left -= size < s->reply_left ? size : s->reply_left;
}

/* find_held describes the record that is being sent, if it starts with the server's buffer: see FOUND_SAME. */
QUERY_FUNCTION int find_held(connection_arg of, int searched)
{
	struct connection *c = connection_from_arg(of);
	struct held_stream *s = held_stream_of(c);
	int found;

	if (!c || !s)
		return FOUND_NOTHING;
	if (!s->length)
		return speaks_sql(c) ? tidb_find_unanswered(c, s) : FOUND_SAME;
	found = speaks_sql(c) ? tidb_find(c, s, s->length, searched) : mongod_find(c, s, s->length, searched);
	s->reply_left = s->reply_size;
	pass_record(c, s);
	return found;
}

/* The result of open_held if the caller has to run find_held. */
#define FOUND_RECORD (-5)

/* open_held handles an attempt to send extent bytes at address at: see FOUND_SAME. */
QUERY_FUNCTION int open_held(connection_arg of, __u64 at, __u64 extent)
{
	struct connection *c = connection_from_arg(of);
	struct held_stream *s = held_stream_of(c);
	int length;

	if (!c || !s)
		return FOUND_NOTHING;
	if (s->unsent == extent)
		return FOUND_SAME;
	s->unsent = extent;
	if (s->reply_left) {
		s->length = extent - TLS_HEADER;
		pass_record(c, s);
		return FOUND_SAME;
	}
	if (!s->answering) {
		s->answering = 1;
		claim_held(c, s);
	}
	length = sent_length(at, extent);
	s->reply_size = 0;
	s->length = length < 0 ? extent : (__u32)length;
	return length < 0 ? FOUND_NOTHING : FOUND_RECORD;
}

/* ends_held reports whether the result of find_held ends a previous request, which the caller must count. */
QUERY_FUNCTION int ends_held(connection_arg of, int found)
{
	struct connection *c = connection_from_arg(of);
	struct held_stream *s = held_stream_of(c);

	return c && s && (found > 0 || found == FOUND_UNREAD) && c->phase == PHASE_REPLY && !is_opening(c, s);
}

/* miss_opening handles a send of the handshake, or else the reply to a first request that cannot be read. */
static __always_inline int miss_opening(struct connection *c, struct held_stream *s)
{
	if (s->replied || !s->records)
		return 0;
	if (!(s->flags & HELD_TICKETED)) {
		s->flags |= HELD_TICKETED;
		return 0;
	}
	s->flags |= HELD_OPENED;
	return stop_reading(connection_to_arg(c));
}

/*
 * open_first_request lets the first request replace the handshake. TiDB's is the rest of the login that has
 * requested TLS. The bytes of the handshake can no longer be told from those of later requests.
 */
static __always_inline __u32 open_first_request(struct connection *c, struct held_stream *s, __u32 size)
{
	restart_held(c, speaks_sql(c) ? c->started : s->last_call);
	s->request = 0;
	s->earlier = 0;
	claim_request(c, s, size);
	s->carried += s->unclaimed;
	s->unclaimed = 0;
	s->records = 0;
	return size;
}

/* claim_packed counts a compressed request as without TLS. The server has unpacked it, but its result is unknown. */
static __always_inline int claim_packed(struct connection *c, struct held_stream *s)
{
	__s64 size = s->unclaimed - (__s64)s->records * (TLS_HEADER + s->overhead);

	claim_request(c, s, size > 0 ? size : 0);
	c->phase = PHASE_REQUEST;
	c->statements = 1;
	c->text = 0;
	c->digest = 0;
	return 0;
}

/* begin_held acts on the result of find_held. It returns the bytes to parse, and sets c->temp to their address. */
QUERY_FUNCTION int begin_held(connection_arg of, int found)
{
	struct connection *c = connection_from_arg(of);
	struct held_stream *s = held_stream_of(c);
	__u64 request;
	__u32 size;

	if (!c)
		return 0;
	if (s && is_opening(c, s) && found <= 0)
		return miss_opening(c, s);
	if (!s || found == FOUND_NOTHING)
		return c->phase == PHASE_IDLE ? 0 : stop_reading(of);
	if (found == FOUND_PACKED)
		return claim_packed(c, s);
	request = s->request;
	if (is_opening(c, s)) {
		size = open_first_request(c, s, found);
	} else {
		if (!is_pending(c))
			restart_held(c, s->last_call);
		if (found == FOUND_UNREAD)
			return stop_reading(of);
		if (speaks_sql(c) && s->records > 1)
			tidb_read_closes(of);
		size = claim_request(c, s, found);
	}
	c->temp = request;
	return size;
}

/*
 * close_held handles n bytes that the socket has accepted. It returns the size of the plaintext to parse, or 0, and
 * sets c->temp to its address.
 */
QUERY_FUNCTION int close_held(connection_arg of, __u64 n)
{
	struct connection *c = connection_from_arg(of);
	struct held_stream *s = held_stream_of(c);

	if (!c)
		return 0;
	if (s) {
		s->unsent -= n;
		if (!s->length)
			return 0;
		s->replied = 1;
		s->last_call = bpf_ktime_get_ns();
	}
	if (c->phase == PHASE_IDLE)
		return 0;
	if (!s || !is_read(c) || c->operation == QUERY_TLS) {
		record_send(c, n);
		return 0;
	}
	if (s->unsent || s->reply_left)
		return 0;
	if (!s->reply_size) {
		tidb_skip_row(c);
		record_send(c, s->length - s->overhead);
	}
	c->temp = s->reply;
	return s->reply_size;
}

/* has_next_held reports whether TiDB has ended a reply, and has received more than the commands so far. */
QUERY_FUNCTION int has_next_held(connection_arg of)
{
	struct connection *c = connection_from_arg(of);
	struct held_stream *s = held_stream_of(c);

	return c && s && speaks_sql(c) && tidb_has_replied(c, s) && surplus(s) > 0;
}

/* start_next_held starts that command, so that it is seen if it hangs. */
QUERY_FUNCTION int start_next_held(connection_arg of)
{
	struct connection *c = connection_from_arg(of);
	struct held_stream *s = held_stream_of(c);

	if (!c || !s)
		return 0;
	restart_held(c, s->last_call);
#ifndef QUERY_LEGACY
	s->tick = bpf_jiffies64();
#endif
	s->answering = 0;
	return 0;
}

#ifndef QUERY_LEGACY
/* read_held_request precedes any other use of the request at a send of extent bytes at address at. */
static __always_inline void read_held_request(struct connection *c, __u64 at, __u64 extent)
{
	int found = open_held(connection_to_arg(c), at, extent);
	__u32 size;

	if (found == FOUND_RECORD)
		found = find_held(connection_to_arg(c), 0);
	if (found == FOUND_SEARCH) {
		search_held(connection_to_arg(c), at);
		found = find_held(connection_to_arg(c), 1);
	}
	if (found == FOUND_SAME)
		return;
	if (ends_held(connection_to_arg(c), found))
		finish_now(c);
	size = begin_held(connection_to_arg(c), found);
	if (size)
		parse_received(c, c->temp, size, 1);
}

/* read_held_reply is socket_sent after read_held_request. */
static __always_inline void read_held_reply(struct connection *c, __u64 at, int result)
{
	__u32 size;

	if (result <= 0) {
		send_failed(c, result);
		return;
	}
	note_opening(c, at, result, 1);
	size = close_held(connection_to_arg(c), result);
	if (!size)
		return;
	read_sent(c, c->temp, size, size);
	if (!has_next_held(connection_to_arg(c)))
		return;
	finish_now(c);
	start_next_held(connection_to_arg(c));
}
#endif

#endif
