/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/*
 * net_request.h: checks whether a client's TCP segment starts with the selected statement.
 *
 * The agent compiles the statement into an automaton (agent/sql/sqlmatch). This code runs it over the
 * segment, one step per byte, so text matching needs no protocol parser and no branches on the content.
 */

#ifndef MOORING_NET_REQUEST_H
#define MOORING_NET_REQUEST_H

#include <linux/bpf.h>
#include <linux/if_ether.h>

#include <bpf/bpf_helpers.h>

/* These are the constants of agent/sql/sqlmatch. */
#define REQUEST_WINDOW 1024
#define REQUEST_CLASSES 128
#define REQUEST_END (REQUEST_CLASSES - 1)
#define REQUEST_BEGINS 15 /* a bit position */
enum { REQUEST_DEAD, REQUEST_MATCHED, REQUEST_START };

struct request_state {
	__u16 next[REQUEST_CLASSES];
};

/* One entry for each state of the automaton. The agent sets max_entries. */
struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, 1);
	__type(key, __u32);
	__type(value, struct request_state);
} net_states SEC(".maps");

struct request_segment {
	__u8 bytes[REQUEST_WINDOW];
	__u32 at[2]; /* [1] is the latest offset at which the statement can start; [0] takes all other offsets */
};

struct {
	__uint(type, BPF_MAP_TYPE_PERCPU_ARRAY);
	__uint(max_entries, 1);
	__type(key, __u32);
	__type(value, struct request_segment);
} net_segment SEC(".maps");

/*
 * Clients execute a prepared statement without sending its text. The agent learns from the statement
 * probe which prepared statements match, and lists them here with the client's address and port.
 */
struct net_prepared {
	__u8 address[16]; /* IPv4 addresses are mapped to ::ffff:a.b.c.d */
	__u64 port;
	__u64 statement; /* as in prepared_key of the probe's maps.h */
};
_Static_assert(sizeof(struct net_prepared) == 32, "net_prepared crosses to Go");

struct {
	__uint(type, BPF_MAP_TYPE_HASH);
	__uint(max_entries, 16384);
	__type(key, struct net_prepared);
	__type(value, __u32);
} net_executed SEC(".maps");

#ifndef NET_LEGACY
const volatile __u8 net_classes[256];

/* segment copies up to REQUEST_WINDOW bytes from a packet offset, and returns the number copied. */
static __always_inline __u32 segment(struct __sk_buff *skb, __u32 at, struct request_segment *s)
{
	__u32 size = skb->len - at;

	if (skb->len <= at)
		return 0;
	if (size > REQUEST_WINDOW)
		size = REQUEST_WINDOW;
	/* Repeat the bounds check in a form that every verifier version understands. */
	asm volatile("" : "+r"(size));
	size = ((size - 1) & (REQUEST_WINDOW - 1)) + 1;
	if (bpf_skb_load_bytes(skb, at, s->bytes, size))
		return 0;
	return size;
}

static __always_inline __u8 byte_at(const struct request_segment *s, __u32 at)
{
	return s->bytes[at & (REQUEST_WINDOW - 1)];
}

#define REQUEST_STRIDE 32

/*
 * walk returns the state after the next REQUEST_STRIDE bytes. It is a global function, which the
 * verifier checks once. One loop over the whole window takes several times as long to load.
 */
__noinline __u32 walk(__u32 from_state, __u32 from, __u32 size)
{
	__u32 zero = 0, state = from_state, i;
	struct request_segment *s = bpf_map_lookup_elem(&net_segment, &zero);

	if (!s)
		return REQUEST_DEAD;
	for (i = 0; i < REQUEST_STRIDE; i++) {
		struct request_state *row;
		__u32 at = from + i;
		__u16 next;

		if (at >= size)
			break;
		row = bpf_map_lookup_elem(&net_states, &state);
		if (!row)
			return REQUEST_DEAD;
		next = row->next[net_classes[byte_at(s, at)] & (REQUEST_CLASSES - 1)];
		/* Index by the flag, because a branch would multiply the paths for the verifier. */
		s->at[next >> REQUEST_BEGINS] = at + 1;
		state = next & ((1 << REQUEST_BEGINS) - 1);
		if (state <= REQUEST_MATCHED)
			break;
	}
	return state;
}

/* carries walks the automaton over a segment, and sets *text to where the statement begins. */
static __always_inline int carries(struct request_segment *s, __u32 size, __u32 *text)
{
	__u32 state = REQUEST_START, from;
	struct request_state *row;

	s->at[1] = 0;
	/* After the end of the segment, walk changes nothing. */
	for (from = 0; from < REQUEST_WINDOW && state > REQUEST_MATCHED; from += REQUEST_STRIDE)
		state = walk(state, from, size);
	*text = s->at[1];
	if (state <= REQUEST_MATCHED)
		return state;
	/* A segment that fills the window matches if it has matched so far. */
	if (size == REQUEST_WINDOW)
		return 1;
	row = bpf_map_lookup_elem(&net_states, &state);
	return row && row->next[REQUEST_END] == REQUEST_MATCHED;
}

enum { EXECUTE_NONE, EXECUTE_POSTGRES, EXECUTE_MYSQL };
const volatile __u32 net_execute; /* one of EXECUTE_* */

#define COM_STMT_EXECUTE 0x17
#define PG_NAME 64	/* PostgreSQL cuts names to 63 bytes */
#define PG_MESSAGES 8 /* messages to examine per segment; covers those that drivers send before Bind */

/*
 * The next two functions are global, so the verifier checks each once instead of once for every possible
 * name length.
 */
__noinline __u32 name_end(__u32 at)
{
	__u32 zero = 0, i;
	struct request_segment *s = bpf_map_lookup_elem(&net_segment, &zero);

	if (!s)
		return at;
	for (i = 0; i < PG_NAME; i++)
		if (!byte_at(s, at + i))
			break;
	return at + i + 1;
}

/* name_hash must return the same hash as pg_name in the probe's postgres/prepared.h. */
__noinline __u64 name_hash(__u32 at)
{
	__u64 hash = 0xcbf29ce484222325ULL, word = 0, left = ~0ULL;
	__u32 zero = 0, i;
	struct request_segment *s = bpf_map_lookup_elem(&net_segment, &zero);

	if (!s)
		return 0;
	for (i = 0; i < PG_NAME; i++) {
		__u64 c = i < PG_NAME - 1 ? byte_at(s, at + i) : 0;

		/* Mask all bytes from the first NUL onward. c - 1 is negative only if c is 0. */
		left &= ~(__u64)((__s64)(c - 1) >> 63);
		word |= (c & left) << (i % 8 * 8);
		if (i % 8 < 7)
			continue;
		hash = (hash ^ word) * 0x9e3779b97f4a7c15ULL;
		hash ^= hash >> 29;
		word = 0;
	}
	return hash;
}

/* executes returns whether a segment executes a prepared form of the selected statement. */
static __always_inline int executes(const struct request_segment *s, __u32 size, struct net_prepared *key,
				    __u32 *text)
{
	__u32 at = 0, i;

	if (net_execute == EXECUTE_MYSQL) {
		if (size < 9 || s->bytes[3] || s->bytes[4] != COM_STMT_EXECUTE)
			return 0;
		key->statement = (__u64)s->bytes[8] << 24 | s->bytes[7] << 16 | s->bytes[6] << 8 | s->bytes[5];
		*text = 5;
		return bpf_map_lookup_elem(&net_executed, key) != NULL;
	}
	for (i = 0; i < PG_MESSAGES; i++) {
		if (at + 7 > size)
			return 0;
		if (byte_at(s, at) == 'B') {
			*text = name_end(at + 5); /* skip the portal name */
			key->statement = name_hash(*text);
			if (bpf_map_lookup_elem(&net_executed, key))
				return 1;
		}
		at += 1 + ((__u32)byte_at(s, at + 1) << 24 | byte_at(s, at + 2) << 16 | byte_at(s, at + 3) << 8 | byte_at(s, at + 4));
	}
	return 0;
}
#endif /* NET_LEGACY */

#endif
