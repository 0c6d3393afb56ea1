/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/* tls/stream.h: the state of a connection whose TLS plaintext is read in place. See "TLS" in doc.go. */

#ifndef MOORING_PROBE_TLS_STREAM_H
#define MOORING_PROBE_TLS_STREAM_H

#ifdef QUERY_LEGACY
#include "flow.h"
#include "tls.h"
#else
#include "io.h"
#endif

/* The lengths of records of TLS 1.3 that look like data. Java pads each of its records. */
#define ALERT_LENGTH (2 + OVERHEAD_13)
#define KEY_UPDATE_LENGTH (5 + OVERHEAD_13)
#define JAVA_PADDING 16

/* Bits of tls_stream.flags. */
#define STREAM_OPENING 1   /* no data has followed the handshake yet */
#define STREAM_DECRYPTED 2 /* a received record was found decrypted */
#define STREAM_VERIFIED 4  /* counted in server_traffic.tls_verified */
#define STREAM_FAILED 8    /* counted in server_traffic.tls_failed */
#define STREAM_COPIED 16   /* the deferred record was parsed from the agent's copy */
#define STREAM_HAS_BUFFER 32 /* the last record had data, so the next must have the same address */
#define STREAM_FINISHED 64   /* a record was taken for the end of the handshake */

/*
 * One failure can be chance, so it is not final. Each adds to a penalty, each reply that
 * is found subtracts 1, and the connection is no longer read in place at the limit.
 */
#define FAILURE_PENALTY 16
#define PENALTY_LIMIT 48

struct tls_stream {
	/* The record that is being received, or is deferred. */
	__u64 address; /* of its header */
	__u64 first;   /* the first and last eight bytes before its tag, as received */
	__u64 last;
	__u64 tag;       /* both halves, combined */
	__u32 in_before; /* connection.in */
	__u16 version;   /* in its header */
	__u16 cipher;    /* suite of the connection; or 0 if the handshake was not seen */
	__u32 tick;      /* at which it was complete */
	__u16 length;    /* of its body */
	__u16 received;  /* bytes so far, with the header; 0 once it is complete */

	/* Where OpenSSL has described the last record that it sent: see openssl.h. */
	__u64 pending_write;
	__u16 template_offset;

	__u16 unsent; /* bytes of a record that the socket has not accepted yet */
	__u8 type;    /* in the header of the received record */
	__u8 overhead; /* OVERHEAD_...; or 0 if that is not known yet */
	__u8 flags;
	__u8 penalty;
};
_Static_assert(sizeof(struct tls_stream) == 64, "tls_stream is shared with Go");

/* Keyed like connections. It is an LRU map, so that the agent need not delete the entries of removed servers. */
struct {
	__uint(type, BPF_MAP_TYPE_LRU_HASH);
	__uint(max_entries, SIZED_AT_LOAD);
	__type(key, __u64);
	__type(value, struct tls_stream);
} tls_streams SEC(".maps");

static __always_inline struct tls_stream *stream_of(struct connection *c)
{
	return c ? bpf_map_lookup_elem(&tls_streams, &c->key) : NULL;
}

/* add_stream returns the stream of a connection, and first adds it if there is none. */
static __always_inline struct tls_stream *add_stream(struct connection *c)
{
	struct tls_stream *s = c->flags & CONN_TLS_RECORDS ? stream_of(c) : NULL;
	__u32 zero = 0;
	void *none;

	if (s)
		return s;
	none = bpf_map_lookup_elem(&blank, &zero);
	if (!none || bpf_map_update_elem(&tls_streams, &c->key, none, BPF_ANY))
		return NULL;
	c->flags |= CONN_TLS_RECORDS;
	return stream_of(c);
}

static __always_inline int is_deferred(const struct connection *c)
{
	return unlikely(c->reader == READER_IN_PLACE) && c->deferred;
}

/* may_end_handshake reports whether a record that looks like data can still belong to the handshake, as in TLS 1.3. */
static __always_inline int may_end_handshake(const struct tls_stream *s)
{
	return (s->flags & STREAM_OPENING) && (!s->overhead || s->overhead == OVERHEAD_13);
}

/* count_failure is called when plaintext is not where it should be. */
static __always_inline void count_failure(struct connection *c, struct tls_stream *s)
{
	struct server_traffic *t;

	if (s->penalty < PENALTY_LIMIT)
		s->penalty += FAILURE_PENALTY;
	if (s->penalty >= PENALTY_LIMIT) {
		c->flags |= CONN_OUT_OF_PLACE;
		c->reader = READER_NONE;
		c->history &= ~HISTORY_ABSENT;
	}
	if ((s->flags & STREAM_FAILED) || ((s->flags & STREAM_VERIFIED) && s->penalty < PENALTY_LIMIT))
		return;
	s->flags |= STREAM_FAILED;
	t = traffic_of(c->slot);
	if (t)
		__sync_fetch_and_add(&t->tls_failed, 1);
}

/*
 * distrust is called when the server has freed or reused its receive buffer, as with SSL_MODE_RELEASE_BUFFERS.
 * That is final: another record could be overwritten only in part, and still pass the checks.
 */
static __always_inline void distrust(struct connection *c, struct tls_stream *s)
{
	s->penalty = PENALTY_LIMIT;
	count_failure(c, s);
}

/* count_success is called when the plaintext of a reply was found. */
static __always_inline void count_success(const struct connection *c, struct tls_stream *s)
{
	struct server_traffic *t;

	if (s->penalty)
		s->penalty--;
	if ((s->flags & (STREAM_DECRYPTED | STREAM_VERIFIED)) != STREAM_DECRYPTED)
		return;
	s->flags |= STREAM_VERIFIED;
	t = traffic_of(c->slot);
	if (t)
		__sync_fetch_and_add(&t->tls_verified, 1);
}

/* stop_reading leaves the connection unread until a record starts with a request. */
QUERY_FUNCTION int stop_reading(connection_arg of)
{
	struct connection *c = connection_from_arg(of);
	int is_login;

	if (!c)
		return 0;
	is_login = c->phase != PHASE_IDLE && c->operation == QUERY_AUTH;
	lose_tls_text(c);
	c->flags &= ~CONN_TLS_REQUESTED;
	if (is_login) {
		c->operation = QUERY_AUTH;
		c->flags |= REQ_LOGIN_UNKNOWN;
	}
	return 0;
}

#endif
