/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/*
 * held/stream.h: the state of a TLS connection whose server holds each request until it has replied, and the
 * records that it has received. See "TLS of TiDB and MongoDB" in doc.go.
 */

#ifndef MOORING_PROBE_HELD_STREAM_H
#define MOORING_PROBE_HELD_STREAM_H

#include "tls/openssl.h"

/* The most plaintext in a record, and the least that a record adds to it. */
#define RECORD_TEXT_MAX 16384
#define RECORD_COST (TLS_HEADER + TLS_TAG)

/* More than either server receives beyond the request that it needs. */
#define READ_AHEAD_MAX 65536

/* Bits of held_stream.flags. */
#define HELD_OPENED 1    /* the handshake is over */
#define HELD_TICKETED 2  /* a send after the client's first data was taken for session tickets */
#define HELD_STREAMING 4 /* MongoDB sends further replies without a request */
#define HELD_VERIFIED 8  /* counted in server_traffic.tls_verified */
#define HELD_FAILED 16   /* counted in server_traffic.tls_failed */

/* An exchange is the receives up to a send, and the sends up to the next receive. Times are in ns. */
struct held_stream {
	/* Addresses in the server that last as long as the connection. */
	__u64 anchor; /* of its reference to the request that it executes; or 0 until that is found */
	__u64 writer; /* TiDB only, like the next two: see tidb.h */
	__u64 reader;
	__u64 input;

	/* What was received. */
	__u64 tail;       /* the last eight bytes */
	__u64 header;     /* the first header_size bytes of a record */
	__u64 last_call;  /* time of the last receive or send */
	__u64 resumed;    /* time of the receive after the longest pause of the exchange */
	__u32 pause;      /* its duration, in units of 1,024 ns */
	__u32 earlier;    /* bytes of the exchange before it */
	__s32 unclaimed;  /* bytes of the exchange, minus the sizes of its requests */
	__u32 carried;    /* at most this much of a request has arrived in earlier exchanges */
	__u32 records;    /* that have started in the exchange */
	__u32 tick;       /* of the last receive */
	__u16 body_left;  /* of the record that is arriving */
	__u8 header_size;
	__u8 requests;    /* of the exchange that were read, up to 2 */

	/* What is being sent: the bytes that one send would have without TLS. */
	__u32 reply_size; /* or 0 if they are not known */
	__u64 reply;      /* their address */
	__u64 request;    /* address of the last request that was found */
	__u32 reply_left; /* bytes that are in no record yet */
	__u16 unsent;     /* bytes of a record that the socket has not accepted yet */
	__u16 length;     /* of its body; or 0 if it has no data */
	__u16 slot;       /* MongoDB: offset of the reply's address in the stack */
	__u8 overhead;    /* what encryption adds to the plaintext of a record */
	__u8 misses;      /* searches that have failed in a row */
	__u8 flags;       /* HELD_... */
	__u8 replied;     /* the exchange has had a send */
	__u8 answering;   /* so has the request in progress, which the agent then leaves alone */
	__u8 _pad;
};
_Static_assert(sizeof(struct held_stream) == 128, "held_stream is shared with Go");

/* Keyed like connections. An evicted entry costs its connection another search. */
struct {
	__uint(type, BPF_MAP_TYPE_LRU_HASH);
	__uint(max_entries, SIZED_AT_LOAD);
	__type(key, __u64);
	__type(value, struct held_stream);
} held_streams SEC(".maps");

static __always_inline struct held_stream *held_stream_of(struct connection *c)
{
	return c ? bpf_map_lookup_elem(&held_streams, &c->key) : NULL;
}

/*
 * What a send has, according to the server's memory. A positive number is the size of a new request, which is at
 * held_stream.request. In all cases, held_stream.reply_size is set if the reply was found.
 */
#define FOUND_SAME 0        /* it continues the request in progress */
#define FOUND_NOTHING (-1)  /* the request in progress cannot be read */
#define FOUND_UNREAD (-2)   /* it answers a new request that cannot be read */
#define FOUND_PACKED (-3)   /* it is MongoDB's compressed reply to the request in progress */
#define FOUND_SEARCH (-4)   /* search the stack, and try again */

static __always_inline __u64 read_pointer(__u64 at)
{
	__u64 word = 0;

	query_read(&word, sizeof(word), at);
	return word;
}

/* is_read reports whether the request in progress, or else the previous one, has been found. */
static __always_inline int is_read(const struct connection *c)
{
	return c->state == STATE_TLS_READ;
}

/* is_pending reports whether the request in progress has been received, but neither read nor answered. */
static __always_inline int is_pending(const struct connection *c)
{
	return c->phase == PHASE_REQUEST && c->operation == QUERY_TLS;
}

/* is_opening reports whether the request in progress is the handshake. */
static __always_inline int is_opening(const struct connection *c, const struct held_stream *s)
{
	return !(s->flags & HELD_OPENED) && c->phase != PHASE_IDLE && c->operation == QUERY_AUTH;
}

/* was_received reports whether the records that no other request has claimed can have one of that size. */
static __always_inline int was_received(const struct held_stream *s, __u64 size)
{
	return (__s64)size <= (__s64)s->unclaimed + s->carried;
}

/* surplus returns the bytes of the exchange that neither its requests nor encryption and padding explain. */
static __always_inline __s64 surplus(const struct held_stream *s)
{
	return s->unclaimed - (__s64)s->records * (TLS_HEADER + s->overhead + JAVA_PADDING);
}

/* settle_exchange starts a new exchange. */
static __always_inline void settle_exchange(struct connection *c, struct held_stream *s)
{
	__s64 carried = (__s64)s->carried + s->unclaimed - (__s64)s->records * RECORD_COST;
	int is_cut = s->body_left || s->header_size, has_more = surplus(s) > 0;

	/* MongoDB does not keep an unacknowledged write. Without TLS, that is also a gap. */
	if (has_more && !is_cut && s->requests && has_trait(c->protocol, TRAIT_BSON))
		count_audit_gap(c);
	if (carried < 0 || (!has_more && !is_cut && s->requests == 1 && s->unclaimed > 0))
		carried = 0;
	s->carried = carried < READ_AHEAD_MAX ? carried : READ_AHEAD_MAX;
	s->unclaimed = 0;
	s->records = 0;
	s->requests = 0;
	s->pause = 0;
	s->earlier = 0;
	s->replied = 0;
}

/*
 * follow_record passes the record at address at, or as much of it as lies before end, and returns where to
 * continue. After anything else, the next receive is assumed to start a record.
 */
QUERY_FUNCTION __u64 follow_record(connection_arg of, __u64 at, __u64 end)
{
	struct held_stream *s = held_stream_of(connection_from_arg(of));
	__u64 n, header;

	if (!s)
		return end;
	if (!s->body_left) {
		n = TLS_HEADER - s->header_size;
		if (n > end - at)
			n = end - at;
		header = s->header | text_word(at, at + n) << (8 * s->header_size & 63);
		at += n;
		s->header = header;
		s->header_size += n;
		if (s->header_size < TLS_HEADER)
			return end;
		s->header = 0;
		s->header_size = 0;
		s->body_left = header_type(header) ? header_length(header) : 0;
		if (!s->body_left)
			return end;
		s->records += (__u8)header == TLS_DATA;
	}
	n = end - at < s->body_left ? end - at : s->body_left;
	s->body_left -= n;
	return at + n;
}

#ifndef QUERY_LEGACY
ROW_LOOP(follow_some_records, follow_record)
ROW_LOOP(follow_held_records, follow_some_records)
#endif

/* note_arrival accounts for n > 0 received bytes at address at. */
static __always_inline void note_arrival(struct connection *c, struct held_stream *s, __u64 at, __u64 n)
{
	__u64 now = bpf_ktime_get_ns(), pause = (now - s->last_call) >> 10;

#ifndef QUERY_LEGACY
	s->tick = bpf_jiffies64();
#endif
	if (s->replied) {
		settle_exchange(c, s);
	} else if (s->unclaimed > 0 && pause >= s->pause) {
		s->pause = pause >> 32 ? ~0U : pause;
		s->earlier = s->unclaimed;
		s->resumed = now;
	}
	s->last_call = now;
	s->answering = 0;
	s->flags &= ~HELD_STREAMING;
	/* Unanswered requests can add up to any size. */
	s->unclaimed = (s->unclaimed + n) & 0x7fffffff;
	if (n < sizeof(s->tail))
		s->tail = s->tail >> (8 * n & 63) | text_word(at, at + n) << (-8 * n & 63);
	else
		s->tail = read_pointer(at + n - sizeof(s->tail));
}

/* The searches that may fail in a row, and then the share of the occasions on which there is another. */
#define FREE_SEARCHES 8
#define SEARCH_PERIOD 64

/* ask_for_search limits what a server with other structures costs. */
static __always_inline int ask_for_search(const struct connection *c, struct held_stream *s, int searched)
{
	struct server_traffic *t;

	if (!searched && (s->misses < FREE_SEARCHES || !(s->misses % SEARCH_PERIOD)))
		return FOUND_SEARCH;
	s->misses++;
	if ((s->flags & (HELD_OPENED | HELD_VERIFIED | HELD_FAILED)) != HELD_OPENED)
		return FOUND_NOTHING;
	s->flags |= HELD_FAILED;
	t = traffic_of(c->slot);
	if (t)
		__sync_fetch_and_add(&t->tls_failed, 1);
	return FOUND_NOTHING;
}

#endif
