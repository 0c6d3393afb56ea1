/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/*
 * states.h: decides what the bytes of a socket are, and so whether a parser gets them. See enum connection_state.
 *
 * A client can send anything, so its bytes only suggest a state. What the server does confirms it: its reply has the
 * protocol's framing or is a record, or it asks the socket for exactly a record's header.
 */

#ifndef MOORING_PROBE_STATES_H
#define MOORING_PROBE_STATES_H

#include "held/send.h"
#include "tls/unread.h"

/* may_switch reports whether a connection can be, or become, an encrypted one at this receive. */
static __always_inline int may_switch(const struct connection *c)
{
	if (is_encrypted(c) || (c->flags & CONN_TLS_REQUESTED))
		return 1;
	return c->phase != PHASE_REQUEST && !(c->flags & (CONN_LOGIN_READ | CONN_UNGREETED));
}

/*
 * choose_reader is called first for n received bytes that are not known to be plaintext. The server has asked for
 * extent bytes at address at. It reports whether uprobes will supply them.
 */
QUERY_FUNCTION int choose_reader(connection_arg of, __u64 at, __u64 extent, __u64 n)
{
	struct connection *c = connection_from_arg(of);
	__u64 word;
	__u8 type;

	if (!c || is_ignored(c) || c->reader == READER_IN_PLACE || keeps_held(c))
		return 0;
	if (uses_uprobes(c))
		return receives_for_uprobes(c);
	word = text_word(at, at + (extent < n ? extent : n));
	type = header_type(word);
	if (type && extent == TLS_HEADER && n == TLS_HEADER && may_switch(c)) {
		c->history |= HISTORY_HEADERS;
		if (type == TLS_DATA && follow_records(c, word))
			return 0;
	}
	if (receives_for_uprobes(c))
		return 1;
	if (is_encrypted(c))
		note_flight(c, type);
	return 0;
}

/*
 * admit_received reports whether the parser may have the n bytes at address at, which are not known to be plaintext.
 * Call it after record_receive, unless the connection has a reader that takes its records.
 */
QUERY_FUNCTION int admit_received(connection_arg of, __u64 at, __u64 n)
{
	struct connection *c = connection_from_arg(of);
	__u8 type;

	if (!c || is_ignored(c))
		return 0;
	if (c->state == STATE_TLS_READ && c->reader == READER_NONE)
		stop_reading(connection_to_arg(c));
	if (c->phase != PHASE_IDLE)
		return !is_encrypted(c) && c->operation != QUERY_TLS;
	type = header_type(text_word(at, at + n));
	if (!is_encrypted(c)) {
		if (type && may_switch(c) && !dispatch(c->protocol, resembles_tls, at, n)) {
			note_flight(c, type);
		} else if (!(c->history & HISTORY_CONTROL)) {
			if (c->state == STATE_UNCLEAR && dispatch(c->protocol, frames_request, c, at, n))
				c->state = STATE_NEW;
			return c->state == STATE_NEW;
		}
	}
	unread_request(c, type);
	return 0;
}

/* The operations that a parser can make of arbitrary bytes. */
#define NOISE_OPERATIONS (1U << QUERY_OTHER | 1U << QUERY_AUTH | 1U << QUERY_CALL)

/* needs_admission reports whether a send has to pass admit_sent. That of an ordinary statement does not. */
static __always_inline int needs_admission(const struct connection *c)
{
	return c->state != STATE_PLAINTEXT || (!c->text && (NOISE_OPERATIONS >> (c->operation & 31) & 1));
}

/* starts_reply reports whether a send answers the last received bytes, and so starts with a message. */
static __always_inline int starts_reply(const struct connection *c)
{
	if (c->flags & REQ_STARTS_STREAM)
		return 0; /* it has the format of the stream */
	if (c->phase == PHASE_IDLE)
		return is_unparsed(c);
	return c->phase == PHASE_REQUEST && (!c->first || c->operation == QUERY_AUTH);
}

/* confirm_plaintext is called for a reply with the framing of the protocol. */
static __always_inline void confirm_plaintext(struct connection *c)
{
	c->history &= ~HISTORY_CONTROL;
	if (c->phase == PHASE_IDLE) {
		c->flags &= ~CONN_TLS_REQUESTED;
		if (c->state == STATE_UNCLEAR)
			c->state = STATE_NEW;
		return;
	}
	/* A login may still switch to TLS or compression. */
	if (c->operation == QUERY_TLS || (c->operation == QUERY_AUTH && !(c->flags & CONN_LOGIN_READ)))
		return;
	c->state = STATE_PLAINTEXT;
	if (speaks_sql(c))
		c->flags &= ~CONN_STREAM;
}

/* confirm_tls is called for an encrypted reply. type is that of its record, or 0 for another format. */
static __always_inline void confirm_tls(struct connection *c, __u8 type)
{
	c->state = STATE_TLS_UNREAD;
	if (c->flags & CONN_TLS_REQUESTED)
		return;
	/* The probe has started inside a record, so whatever the parser has made of the request is void. */
	lose_tls_text(c);
	c->phase = type == TLS_DATA ? PHASE_REQUEST : PHASE_IDLE;
}

/* reject_exchange is called for a reply that is neither. It counts the request as a loss. */
static __always_inline void reject_exchange(struct connection *c)
{
	count_unparsed(c);
	reset_parser(c);
	c->state = STATE_UNCLEAR;
	c->phase = PHASE_IDLE;
	c->in = 0;
	c->sent = bpf_ktime_get_ns();
	c->history &= ~HISTORY_CONTROL;
	c->flags &= ~CONN_TLS_REQUESTED;
	if (has_trait(c->protocol, TRAIT_NEEDS_SYNC))
		c->flags |= CONN_UNSYNCED;
}

/* check_reply changes the state by the start of a reply, and reports whether that is plaintext of the protocol. */
QUERY_FUNCTION int check_reply(connection_arg of, __u64 at, __u64 extent)
{
	struct connection *c = connection_from_arg(of);
	__u64 words[2] = {};
	__u8 type;

	if (!c || !query_read_max(words, sizeof(words), extent, at))
		return 1;
	if (dispatch(c->protocol, frames_reply, c, (const __u8 *)words, extent)) {
		confirm_plaintext(c);
		return 1;
	}
	type = TLS_HEADER + (__u64)header_length(words[0]) <= extent ? header_type(words[0]) : 0;
	/* A SQL client asks for encryption in the protocol, so the records may have any format. */
	if (!(c->flags & CONN_LOGIN_READ) && (type || (speaks_sql(c) && (c->flags & CONN_TLS_REQUESTED))))
		confirm_tls(c, type);
	else
		reject_exchange(c);
	return 0;
}

/* admit_sent reports whether the parser may have n > 0 sent bytes: see process_send. If not, it has timed them. */
QUERY_FUNCTION int admit_sent(connection_arg of, __u64 at, __u64 extent, __u64 n)
{
	struct connection *c = connection_from_arg(of);

	if (!c || uses_uprobes(c))
		return 0;
	if (!is_encrypted(c) && (is_ignored(c) || !starts_reply(c) || check_reply(connection_to_arg(c), at, extent)))
		return 1;
	if (is_encrypted(c))
		unread_sent(c, at, extent, n);
	return 0;
}

#endif
