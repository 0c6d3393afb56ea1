/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/* tls/record.h: checks that a received record was decrypted in place, and finds its plaintext. */

#ifndef MOORING_PROBE_TLS_RECORD_H
#define MOORING_PROBE_TLS_RECORD_H

#include "tls/stream.h"

/* record_ends has the bytes of a record that show whether it was decrypted or overwritten. */
struct record_ends {
	__u8 _pad[8 - TLS_HEADER];
	__u8 header[TLS_HEADER];
	__u64 first;
	__u64 last;
	__u64 tag[2];
};

static __always_inline int read_ends(struct record_ends *e, __u64 at, __u32 length)
{
	const __u32 tail = sizeof(e->last) + TLS_TAG;

	return length >= TLS_TAG && query_read(e->header, TLS_HEADER + sizeof(e->first), at) &&
	       query_read(&e->last, tail, at + TLS_HEADER + length - tail);
}

/* Fewer bytes than this can equal their ciphertext by chance. */
#define DISTINCT_BYTES 4

/* is_decrypted reports whether the tag is still there, and the bytes before it have changed but were not erased. */
static __always_inline int is_decrypted(const struct tls_stream *s, const struct record_ends *e)
{
	if ((e->tag[0] ^ e->tag[1]) != s->tag)
		return 0;
	if (!(s->flags & STREAM_DECRYPTED) && (!e->first || (e->first == s->first && !e->last)))
		return 0;
	return e->last != s->last || s->length < s->overhead + DISTINCT_BYTES;
}

/* The most words of padding that are skipped. */
#ifdef QUERY_LEGACY
#define PADDING_WORDS 8
#else
#define PADDING_WORDS 128
#endif

/* last_nonzero returns the address of the last word in a range that is not 0. It may start before the range. */
QUERY_FUNCTION __u64 last_nonzero(__u64 start, __u64 end)
{
	__u64 word = 0;

#ifdef QUERY_LEGACY
#pragma unroll
#endif
	for (int i = 0; i < PADDING_WORDS; i++) {
		if (word || end <= start)
			break;
		end -= sizeof(word);
		query_read(&word, sizeof(word), end);
	}
	return end;
}

/*
 * inner_type returns the type of a TLS 1.3 record, whose *n bytes at address at end with the word last, and
 * removes the type and the padding from *n. It returns 0 if there is no valid type.
 */
static __always_inline __u8 inner_type(__u64 at, __u64 *n, __u64 last)
{
	__u64 end = at + *n, zeros;
	__u8 type;

	if (unlikely(!last)) {
		end = last_nonzero(at, end) + sizeof(last);
		last = text_word(end - sizeof(last), end);
	}
	last = __builtin_bswap64(last);
	zeros = first_byte(~bytes_zero(last) & HIGH_BITS) & 7;
	type = last >> 8 * zeros;
	if (type < TLS_ALERT || type > TLS_DATA || end - zeros <= at)
		return 0;
	*n = end - zeros - 1 - at;
	return type;
}

#define CBC_BLOCK 16

/*
 * changes_keys recognizes the records after which OpenSSL 3.2 and later free the buffer: a key update, and
 * the end of the handshake. That can have any length, because some clients include their certificate.
 */
static __always_inline int changes_keys(struct tls_stream *s)
{
	if (may_end_handshake(s) && !(s->flags & STREAM_FINISHED)) {
		s->flags |= STREAM_FINISHED;
		return s->length % CBC_BLOCK != 0;
	}
	return s->overhead == OVERHEAD_13 &&
	       (s->length == KEY_UPDATE_LENGTH || s->length == KEY_UPDATE_LENGTH + JAVA_PADDING);
}

/* skip_record undoes record_receive for a record without data. */
static __always_inline int skip_record(struct connection *c, const struct tls_stream *s)
{
	c->in = s->in_before;
	if (c->phase == PHASE_IDLE)
		c->statements = 1; /* see is_unparsed */
	return 0;
}

/* leave_unread times a record as part of an encrypted request. */
static __always_inline int leave_unread(struct connection *c, struct tls_stream *s)
{
	if (s)
		s->flags &= ~STREAM_OPENING;
	stop_reading(connection_to_arg(c));
	c->phase = PHASE_REQUEST;
	return 0;
}

/* start_reading reports whether n bytes at address at start a request, and if so prepares the parser for them. */
QUERY_FUNCTION int start_reading(connection_arg of, __u64 at, __u64 n)
{
	struct connection *c = connection_from_arg(of);
	__u64 started;

	if (!c || (c->phase != PHASE_IDLE && !(c->flags & CONN_TLS_REQUESTED)))
		return 0;
	/* What uprobes see first after a handshake needs no confirmation, and may be a header alone. */
	if (!(c->reader == READER_UPROBES && (c->flags & CONN_TLS_REQUESTED)) &&
	    !dispatch(c->protocol, frames_request, c, at, n))
		return 0;
	c->state = STATE_TLS_READ;
	c->flags &= ~(speaks_sql(c) ? CONN_UNSYNCED : CONN_TLS_REQUESTED);
	if (c->phase == PHASE_IDLE)
		return 1;
	/* A login that requested TLS restarts inside it, with the user name. */
	started = c->started;
	c->phase = PHASE_IDLE;
	start_request(c, c->in);
	c->started = started;
	return 1;
}

/* A bit in the result of open_record: the parser wants the bytes. */
#define PLAINTEXT_WANTED (1 << 16)

/*
 * open_record returns the size of the plaintext in the decrypted record at address at, and sets c->temp to its
 * address. It returns 0 if there is nothing to parse.
 */
static __always_inline int open_record(struct connection *c, struct tls_stream *s, const struct record_ends *e,
				       __u64 at, int wanted)
{
	__u8 overhead = s->overhead, type = TLS_DATA;
	__u64 n = s->length - TLS_TAG;

	at += TLS_HEADER;
	if (!overhead)
		overhead = e->first == s->first ? OVERHEAD_GCM : OVERHEAD_13;
	if (overhead == OVERHEAD_13) {
		type = inner_type(at, &n, e->last);
	} else if (overhead == OVERHEAD_GCM) {
		at += TLS_NONCE;
		n -= TLS_NONCE;
	}
	if (!type && !s->overhead) {
		overhead = OVERHEAD_CHACHA;
		type = TLS_DATA;
	}
	if (!type || n > TLS_BODY_MAX) {
		count_failure(c, s);
		return leave_unread(c, s);
	}
	if (type != TLS_DATA || !n)
		return skip_record(c, s);
	s->flags = (s->flags & ~STREAM_OPENING) | STREAM_DECRYPTED | STREAM_HAS_BUFFER;
	if (unlikely(c->state != STATE_TLS_READ)) {
		if (!start_reading(connection_to_arg(c), at, n))
			return leave_unread(c, s);
		s->overhead = overhead;
		wanted = 1;
	}
	c->in -= s->length - n;
	c->temp = at;
	return n | (wanted ? PLAINTEXT_WANTED : 0);
}

#ifndef QUERY_LEGACY
/* parse_record parses the result of open_record. */
static __always_inline void parse_record(struct connection *c, __u32 opened)
{
	if (opened)
		parse_received(c, c->temp, (__u16)opened, opened / PLAINTEXT_WANTED);
}
#endif

#endif
