/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/*
 * tls/overdue.h: lets the agent parse the deferred record of a statement that hangs (tls_overdue.go).
 *
 * The server can resume at any time, and only one of the two may parse the record. Linux 5.10 has no
 * compare-and-swap, so a map entry is the lock. Young records need none, because the agent leaves them alone.
 */

#ifndef MOORING_PROBE_TLS_OVERDUE_H
#define MOORING_PROBE_TLS_OVERDUE_H

#include "tls/record.h"

/* The ages, in jiffies, from which the server's hooks take the lock, and from which the agent may. */
#define LOCKED_TICKS 2
#define OVERDUE_TICKS 4

/* The square of this many attempts takes longer than parsing a record, which is not preempted. */
#define LOCK_ATTEMPTS 128

struct {
	__uint(type, BPF_MAP_TYPE_HASH);
	__uint(max_entries, 256);
	__type(key, __u64);
	__type(value, __u8);
} tls_locks SEC(".maps");

static __always_inline __u32 record_age(const struct tls_stream *s)
{
	return (__u32)bpf_jiffies64() - s->tick;
}

__noinline int try_lock(__u64 key)
{
	__u8 none = 0;

	for (int i = 0; i < LOCK_ATTEMPTS; i++)
		if (!bpf_map_update_elem(&tls_locks, &key, &none, BPF_NOEXIST))
			return 1;
	return 0;
}

/* await_agent returns once the agent is not parsing the record of a connection, or 0 if that takes too long. */
__noinline int await_agent(__u64 key)
{
	for (int i = 0; i < LOCK_ATTEMPTS; i++)
		if (try_lock(key))
			return !bpf_map_delete_elem(&tls_locks, &key);
	return 0;
}

/* claim_record reports whether the server's hook may parse the record. Clear connection.deferred first. */
static __always_inline int claim_record(const struct connection *c, const struct tls_stream *s)
{
	return record_age(s) < LOCKED_TICKS || (await_agent(c->key) && !(s->flags & STREAM_COPIED));
}

__noinline int lock_overdue(__u64 key)
{
	struct tls_stream *s = bpf_map_lookup_elem(&tls_streams, &key);

	return s && record_age(s) >= OVERDUE_TICKS && try_lock(key);
}

/* open_copy is open_record for the agent's copy, which may be of an earlier record or not decrypted yet. */
__noinline int open_copy(__u64 key, __u64 copy)
{
	struct connection *c = bpf_map_lookup_elem(&connections, &key);
	struct tls_stream *s = stream_of(c);
	__u8 deferred = c ? c->deferred : 0;
	struct record_ends e = {};

	if (!c || !s || !deferred || s->penalty >= PENALTY_LIMIT || !read_ends(&e, copy, s->length) ||
	    record_length(e.header) != s->length || e.last == s->last || !is_decrypted(s, &e))
		return 0;
	s->flags |= STREAM_COPIED;
	return open_record(c, s, &e, copy, deferred & DEFERRED_WANTED);
}

__noinline int unlock_overdue(__u64 key)
{
	struct connection *c = bpf_map_lookup_elem(&connections, &key);
	struct tls_stream *s = stream_of(c);

	if (c && s && (s->flags & STREAM_COPIED))
		c->deferred = 0;
	bpf_map_delete_elem(&tls_locks, &key);
	return 0;
}

#endif
