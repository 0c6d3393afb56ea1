/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/*
 * tls/unread.h: times the exchanges of an encrypted connection without a parser. It needs no record boundaries, and
 * examines only the start of a receive, to tell the handshake and alerts from requests.
 */

#ifndef MOORING_PROBE_TLS_UNREAD_H
#define MOORING_PROBE_TLS_UNREAD_H

#include "tls/send.h"
#include "tls/uprobes.h"

/* note_flight is called for received ciphertext, before it ends any request. type is that of its header, or 0. */
static __always_inline void note_flight(struct connection *c, __u8 type)
{
	/* The handshake of TLS 1.3 ends with what looks like data. Uprobes will read the login that follows. */
	int ends_handshake = (c->flags & CONN_TLS_REQUESTED) && has_tls_text(c->slot);

	if (type == TLS_DATA) {
		if (!ends_handshake)
			c->history &= ~HISTORY_CONTROL;
		else if (!(c->flags & CONN_SEALED))
			c->history |= HISTORY_CONTROL;
		c->flags |= CONN_SEALED;
	} else if (type) {
		c->history |= HISTORY_CONTROL;
	}
#ifdef QUERY_LEGACY
	c->notes &= ~NOTE_POLLED; /* elsewhere, record_receive does that */
#endif
	if ((c->history & HISTORY_CONTROL) || c->phase == PHASE_IDLE || c->operation != QUERY_AUTH)
		return;
	/* What follows the handshake looks like statements, so the login ends here. */
	c->flags = (c->flags & ~REQ_OPEN) | REQ_LOGIN_UNKNOWN;
	c->phase = c->sent > c->started ? PHASE_REPLY : PHASE_IDLE;
}

/* unread_request is called for ciphertext that an idle connection has received. */
static __always_inline void unread_request(struct connection *c, __u8 type)
{
	if (!(c->history & HISTORY_CONTROL)) {
		start_unread(c);
#ifdef QUERY_LEGACY
		c->mark.thread = bpf_get_current_pid_tgid(); /* see is_unprompted */
#endif
		return;
	}
	if (type != TLS_HANDSHAKE || c->sent)
		return;
	c->flags |= CONN_TLS_REQUESTED;
	if (has_trait(c->protocol, TRAIT_TLS_LOGIN)) {
		start_login(c);
		protocol_handle(c, ON_UNREAD, 0);
	}
}

/* A ServerHello has a type, a length, a version, 32 random bytes, a session ID with its length, and the suite. */
#define SERVER_HELLO 2
#define HELLO_SESSION_ID (TLS_HEADER + 4 + 2 + 32)

/* note_cipher saves the cipher suite if the bytes from at up to end start with a ServerHello. */
static __always_inline void note_cipher(struct connection *c, __u64 at, __u64 end)
{
	__u64 word = text_word(at, end);
	struct tls_stream *s;

	if (header_type(word) != TLS_HANDSHAKE || (__u8)(word >> 8 * TLS_HEADER) != SERVER_HELLO)
		return;
	s = add_stream(c);
	if (!s)
		return;
	at += HELLO_SESSION_ID;
	s->cipher = __builtin_bswap16(text_word(at + 1 + (__u8)text_word(at, end), end));
	s->overhead = cipher_overhead(s->cipher);
	if (lacks_aead(s->cipher))
		c->flags |= CONN_OUT_OF_PLACE;
}

/* The low bits of connection.pattern count its repeats. */
#define PATTERN_REPEATS 3
#define PATTERN_SIZE_SHIFT 48

/*
 * is_unprompted reports whether the first send after an unread request is a stream's, and the request only
 * acknowledged earlier data. A PostgreSQL backend does not receive while it executes, but a WAL sender polls. A MySQL
 * thread answers what it has received, but acknowledgements have a thread of their own. A pool of threads can look
 * like that once, but not repeatedly with the same two threads and the same size.
 */
static __always_inline int is_unprompted(struct connection *c)
{
	__u32 thread = bpf_get_current_pid_tgid();
	__u64 pattern = (c->in << PATTERN_SIZE_SHIFT ^ (__u64)thread << 24 ^ c->mark.thread) << 2;

	if (!speaks_sql(c) || has_rule(c->slot, RULE_POOLED | RULE_POLLS | RULE_GATEWAY))
		return 0;
	if (!has_trait(c->protocol, TRAIT_ACK_THREAD))
		return c->notes & NOTE_POLLED;
	if (thread == c->mark.thread || (c->pattern & ~PATTERN_REPEATS) != pattern)
		c->pattern = pattern;
	else if ((c->pattern & PATTERN_REPEATS) != PATTERN_REPEATS)
		c->pattern++;
	return (c->pattern & PATTERN_REPEATS) > 1;
}

/* unread_sent handles n > 0 bytes of ciphertext. The first buffer of the call had extent bytes at address at. */
static __always_inline void unread_sent(struct connection *c, __u64 at, __u64 extent, __u64 n)
{
	c->history &= ~HISTORY_CONTROL;
	if ((c->flags & (CONN_TLS_REQUESTED | CONN_TLS_RECORDS)) == CONN_TLS_REQUESTED &&
	    has_rule(c->slot, RULE_TLS_IN_PLACE | RULE_TLS_TEXT))
		note_cipher(c, at, at + extent);
	if (c->phase == PHASE_REQUEST && c->operation == QUERY_TLS && !c->first) {
		if (is_unprompted(c)) {
			c->flags |= CONN_STREAM;
			c->phase = PHASE_IDLE;
			count_stream(c, c->in, 0);
		} else if (speaks_sql(c)) {
			c->flags &= ~CONN_STREAM;
		}
		if (c->reader == READER_NONE) {
			c->history &= ~HISTORY_HEADERS; /* with kernel TLS, only the handshake had any */
			need_uprobes(connection_to_arg(c));
		}
	}
	extend_reply(connection_to_arg(c), n);
}

#endif
