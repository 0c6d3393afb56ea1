/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/* waits.h: the sleeps of a thread, as measured by query_waits.bpf.c. */

#ifndef MOORING_PROBE_WAITS_H
#define MOORING_PROBE_WAITS_H

#include "maps.h"

struct thread_waits {
	__u64 disk;	 /* ns of disk sleep that no statement has claimed yet */
	__u64 entered;	 /* the thread's sleep clock when the wait in progress began */
	__u64 since;	 /* when that was, CLOCK_MONOTONIC */
	__u64 left;	 /* when the last wait ended */
	__u64 delegated; /* when the thread last requested parallel workers */
	__u64 assisted;	 /* when an I/O worker last woke it */
	__u32 depth;	 /* waits nest: an fsync waits for I/O */
	__u32 slot;
};

/* By thread. An evicted entry only turns some disk time into other sleep. */
struct {
	__uint(type, BPF_MAP_TYPE_LRU_HASH);
	__uint(max_entries, SIZED_AT_LOAD);
	__type(key, __u32);
	__type(value, struct thread_waits);
} waits SEC(".maps");

/* flush is the sleep of a thread in fsync or fdatasync. */
struct flush {
	__u64 start;
	__u64 end;
	__u64 thread;
};

#define FLUSHES 8

/* Of two flushes that end at the same instant, one may be lost. */
struct recent_flushes {
	__u64 count;
	struct flush ring[FLUSHES];
};

struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, SERVERS);
	__type(key, __u32);
	__type(value, struct recent_flushes);
} flushes SEC(".maps");

static __always_inline struct recent_flushes *flushes_of(__u32 slot)
{
	__u32 place = slot % SERVERS;

	return bpf_map_lookup_elem(&flushes, &place);
}

#endif
