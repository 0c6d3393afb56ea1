/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/*
 * io_latency.h: per-server I/O latency histograms and fsync timing.
 *
 * The including file must define IO_HISTOGRAMS, the maximum number of histograms, and IO_MAP_FLAGS. The
 * flags must be 0 for tracepoint programs, because Linux 5.7 to 6.0 logs a warning if their maps are not
 * preallocated (check_map_prog_compatibility in kernel/bpf/verifier.c).
 */

#ifndef MOORING_IO_LATENCY_H
#define MOORING_IO_LATENCY_H

#include "histogram.h"

enum io_kind {
	IO_READ = 0,
	IO_WRITE = 1,
	IO_FSYNC = 2,
};

enum io_loss {
	IO_SEEN = 0,       /* not a loss: all issued requests, for the self-test */
	IO_ISSUED_FULL = 1,  /* a request could not be tracked */
	IO_SYNCING_FULL = 2, /* an fsync or a process could not be tracked */
	IO_COUNTS = 3,
};

struct io_key {
	__u64 cgroup; /* a cgroup ID, or a server ID from io_processes */
	__u32 kind;
	__u32 _pad;
};
_Static_assert(sizeof(struct io_key) == 16, "io_key crosses to Go");

/*
 * The agent copies the members from first to last, and the programs update them from last to first. A
 * copy whose classic and native totals agree is therefore consistent, except that its sum can include
 * one more duration.
 */
struct io_histogram {
	__u64 classic[CLASSIC_BUCKETS];
	__u64 native[NATIVE_BUCKETS];
	__u64 sum; /* ns */
};
_Static_assert(sizeof(struct io_histogram) == 8 * (1 + CLASSIC_BUCKETS + NATIVE_BUCKETS),
	       "io_histogram crosses to Go");

/* An operation in progress. */
struct begun {
	struct io_key key;
	__u64 at; /* CLOCK_MONOTONIC, ns */
};

/* Only the agent adds entries. An operation without a histogram is not timed. */
struct {
	__uint(type, BPF_MAP_TYPE_HASH);
	__uint(max_entries, IO_HISTOGRAMS);
	__uint(map_flags, IO_MAP_FLAGS);
	__type(key, struct io_key);
	__type(value, struct io_histogram);
} io_histograms SEC(".maps");

/* Maps PIDs to server IDs, for servers without their own v2 cgroup. */
struct {
	__uint(type, BPF_MAP_TYPE_HASH);
	__uint(max_entries, 65536);
	__uint(map_flags, IO_MAP_FLAGS);
	__type(key, __u32);
	__type(value, __u64);
} io_processes SEC(".maps");

/* Threads in fsync. */
struct {
	__uint(type, BPF_MAP_TYPE_HASH);
	__uint(max_entries, 8192);
	__type(key, __u64);
	__type(value, struct begun);
} io_syncing SEC(".maps");

struct {
	__uint(type, BPF_MAP_TYPE_PERCPU_ARRAY);
	__uint(max_entries, IO_COUNTS);
	__type(key, __u32);
	__type(value, __u64);
} io_counts SEC(".maps");

static __always_inline void count(__u32 what)
{
	__u64 *n = bpf_map_lookup_elem(&io_counts, &what);

	if (n)
		*n += 1;
}

static __always_inline void record(struct io_key *key, __u64 ns)
{
	struct io_histogram *h = bpf_map_lookup_elem(&io_histograms, key);
	__u64 i;

	if (!h)
		return;
	__sync_fetch_and_add(&h->sum, ns);
	i = native_bucket(ns);
	if (i < NATIVE_BUCKETS)
		__sync_fetch_and_add(&h->native[i], 1);
	i = classic_index(ns);
	if (i < CLASSIC_BUCKETS)
		__sync_fetch_and_add(&h->classic[i], 1);
}

/* sync_begins records the start of an fsync in this thread. BPF_NOEXIST keeps the start of an outer call. */
static __always_inline void sync_begins(__u64 flags)
{
	__u64 thread = bpf_get_current_pid_tgid();
	__u32 process = thread >> 32;
	__u64 *server = bpf_map_lookup_elem(&io_processes, &process);
	struct begun begun = {};

	begun.key.kind = IO_FSYNC;
	begun.key.cgroup = server ? *server : bpf_get_current_cgroup_id();
	if (!bpf_map_lookup_elem(&io_histograms, &begun.key))
		return;
	begun.at = bpf_ktime_get_ns();
	if (bpf_map_update_elem(&io_syncing, &thread, &begun, flags) &&
	    !bpf_map_lookup_elem(&io_syncing, &thread))
		count(IO_SYNCING_FULL);
}

static __always_inline void sync_ends(void)
{
	__u64 thread = bpf_get_current_pid_tgid();
	struct begun *begun = bpf_map_lookup_elem(&io_syncing, &thread);
	struct io_key key;

	if (!begun)
		return;
	key = begun->key;
	record(&key, bpf_ktime_get_ns() - begun->at);
	bpf_map_delete_elem(&io_syncing, &thread);
}

/* follow_io assigns a new process to its parent's server. It must run in the parent's context. */
static __always_inline void follow_io(__u32 child)
{
	__u32 process = bpf_get_current_pid_tgid() >> 32;
	__u64 *server = bpf_map_lookup_elem(&io_processes, &process);

	if (server && bpf_map_update_elem(&io_processes, &child, server, BPF_ANY))
		count(IO_SYNCING_FULL);
}

#endif
