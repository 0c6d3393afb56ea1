/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/*
 * tls/receive.h: follows the records that a server receives.
 *
 * OpenSSL receives a record's header, then its body, and decrypts that in place. The request is timed
 * from then, but parsing is deferred to the server's next call on the socket. By that time, at most the
 * header has been overwritten.
 */

#ifndef MOORING_PROBE_TLS_RECEIVE_H
#define MOORING_PROBE_TLS_RECEIVE_H

#ifdef QUERY_LEGACY
#include "tls/record.h"

/* Before Linux 5.10, the agent cannot run a program to parse a record. */
#define claim_record(c, s) 1
#else
#include "tls/overdue.h"
#endif

/* follow_records starts to read in place at the header of a data record, and reports whether it does. */
static __always_inline int follow_records(struct connection *c, __u64 header)
{
	struct tls_stream *s;

	if (!record_length((const __u8 *)&header))
		c->flags |= CONN_OUT_OF_PLACE;
	if (c->reader != READER_NONE || (c->flags & CONN_OUT_OF_PLACE) || !has_rule(c->slot, RULE_TLS_IN_PLACE))
		return 0;
	s = add_stream(c);
	if (!s)
		return 0;
	s->version = header_version(header);
	s->received = 0;
	s->unsent = 0;
	s->flags &= STREAM_VERIFIED | STREAM_FAILED;
	if (c->flags & CONN_TLS_REQUESTED)
		s->flags |= STREAM_OPENING;
	c->reader = READER_IN_PLACE;
	c->state = STATE_TLS_UNREAD; /* until the plaintext starts a request */
	c->history &= ~HISTORY_CONTROL;
	release_uprobes(c);
	return 1;
}

/* extend_record adds n bytes at address at to the record, and reports whether they are its next part. */
static __always_inline int extend_record(struct tls_stream *s, __u64 at, __u64 n)
{
	__u64 total = s->received + n;
	__u8 header[TLS_HEADER] = {};

	if (!s->received) {
		s->address = at;
		s->length = 0;
	}
	if (at != s->address + s->received || total > TLS_HEADER + (__u64)s->length)
		return 0;
	s->received = total;
	if (total != TLS_HEADER)
		return 1;
	query_read(header, TLS_HEADER, s->address);
	s->type = header[0];
	s->length = record_length(header);
	return s->length != 0;
}

/*
 * receive_record handles n received bytes at address at. It returns the length of the record that they
 * complete, if that may have data. It clears connection.reader if the records can no longer be followed.
 */
QUERY_FUNCTION int receive_record(connection_arg of, __u64 at, __u64 n)
{
	struct connection *c = connection_from_arg(of);
	struct tls_stream *s = stream_of(c);
	struct record_ends e = {};

	if (!c)
		return 0;
	if (s && (s->flags & STREAM_HAS_BUFFER)) {
		s->flags &= ~STREAM_HAS_BUFFER;
		if (at != s->address)
			distrust(c, s);
	}
	if (!s || c->reader != READER_IN_PLACE || !has_rule(c->slot, RULE_TLS_IN_PLACE)) {
		c->reader = READER_NONE;
		return 0;
	}
	if (!extend_record(s, at, n)) {
		count_failure(c, s);
		c->reader = READER_NONE;
		if (s->type != TLS_DATA)
			c->history |= HISTORY_CONTROL;
		else if (c->phase != PHASE_IDLE && c->operation == QUERY_AUTH)
			stop_reading(connection_to_arg(c)); /* ends the login, as note_flight would have at the header */
		return 0;
	}
	if (s->received != TLS_HEADER + s->length)
		return 0;
	s->received = 0;
	if (s->type != TLS_DATA)
		return 0;
	read_ends(&e, s->address, s->length);
	s->first = e.first;
	s->last = e.last;
	s->tag = e.tag[0] ^ e.tag[1];
	s->in_before = c->in;
#ifndef QUERY_LEGACY
	s->tick = bpf_jiffies64();
#endif
	s->flags &= ~STREAM_COPIED;
	return s->length;
}

/* open_deferred is open_record for the server's buffer. received_at is where the current call has stored bytes. */
QUERY_FUNCTION int open_deferred(connection_arg of, __u64 received_at)
{
	struct connection *c = connection_from_arg(of);
	struct tls_stream *s = stream_of(c);
	struct record_ends e = {};
	__u8 deferred;
	int readable;

	if (!c || !c->deferred)
		return 0;
	deferred = c->deferred;
	c->deferred = 0;
	if (s && !claim_record(c, s))
		return 0;
	if (!s || !has_rule(c->slot, RULE_TLS_IN_PLACE))
		return leave_unread(c, s);
	readable = read_ends(&e, s->address, s->length) && s->tag;
	if (readable && is_decrypted(s, &e) &&
	    (received_at == s->address || record_length(e.header) == s->length))
		return open_record(c, s, &e, s->address, deferred & DEFERRED_WANTED);
	if (!readable && (s->flags & STREAM_VERIFIED)) {
		if (c->phase == PHASE_IDLE)
			c->history |= HISTORY_ABSENT;
		return leave_unread(c, s);
	}
	if (changes_keys(s))
		return skip_record(c, s);
	if (readable && !(s->flags & STREAM_OPENING))
		distrust(c, s);
	else
		count_failure(c, s);
	return leave_unread(c, s);
}

#ifndef QUERY_LEGACY
/* read_deferred parses the deferred record. It must precede any other use of the request. */
static __always_inline void read_deferred(struct connection *c, __u64 received_at)
{
	parse_record(c, open_deferred(connection_to_arg(c), received_at));
}

/* is_intact reports whether the current process has the plaintext of the deferred record. */
__noinline int is_intact(connection_arg of)
{
	struct connection *c = connection_from_arg(of);
	struct tls_stream *s = stream_of(c);
	struct record_ends e = {};

	return c && s && read_ends(&e, s->address, s->length) && record_length(e.header) == s->length &&
	       e.last != s->last && is_decrypted(s, &e);
}

/* read_last_record parses a request that gets no reply, because the server is closing its connection, as after KILL. */
static __always_inline void read_last_record(struct connection *c)
{
	if (is_deferred(c) && is_intact(connection_to_arg(c)))
		read_deferred(c, 0);
}
#endif

/* is_goodbye reports whether a record has the length of close_notify, Terminate or COM_QUIT. */
static __always_inline int is_goodbye(const struct tls_stream *s)
{
	const int alert = 2, message = 5;
	int size = s->length - s->overhead;

	if (s->overhead == OVERHEAD_13 && size > JAVA_PADDING)
		size -= JAVA_PADDING;
	return size == alert || size == message;
}

/* drop_deferred gives up the deferred record of a connection that ends. */
static __always_inline void drop_deferred(struct connection *c)
{
	struct tls_stream *s = c->deferred && c->state == STATE_TLS_READ ? stream_of(c) : NULL;

	if (s && c->phase == PHASE_IDLE && !is_goodbye(s))
		count_untracked(c->slot, LOSS_ABORTED);
	c->deferred = 0;
}

#endif
