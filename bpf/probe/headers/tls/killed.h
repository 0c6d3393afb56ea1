/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/*
 * tls/killed.h: parses the deferred record of a thread that a signal is about to end.
 *
 * A dying process loses its memory before its sockets close (do_exit in kernel/exit.c), so the delivery of the
 * signal is the last time at which the plaintext can be read.
 */

#ifndef MOORING_PROBE_TLS_KILLED_H
#define MOORING_PROBE_TLS_KILLED_H

#include "tls/receive.h"

/* The connection on which each thread has last deferred a record. */
struct {
	__uint(type, BPF_MAP_TYPE_LRU_HASH);
	__uint(max_entries, SIZED_AT_LOAD);
	__type(key, __u32);
	__type(value, __u64);
} tls_threads SEC(".maps");

/* SIGILL, SIGABRT, SIGBUS, SIGFPE, SIGKILL and SIGSEGV, whose numbers are the same on x86-64 and arm64. */
#define FATAL_SIGNALS (1U << 4 | 1U << 6 | 1U << 7 | 1U << 8 | 1U << 9 | 1U << 11)

/* note_deferring remembers that the current thread has deferred a record of a connection. */
__noinline int note_deferring(__u64 key)
{
	__u32 thread = bpf_get_current_pid_tgid();
	__u64 *known = bpf_map_lookup_elem(&tls_threads, &thread);

	if (known)
		*known = key;
	else
		bpf_map_update_elem(&tls_threads, &thread, &key, BPF_ANY);
	return 0;
}

/* killed_connection returns the connection for which the current thread works, if the signal is fatal. */
static __always_inline struct connection *killed_connection(__u32 signal)
{
	__u32 thread = bpf_get_current_pid_tgid();
	struct connection *c;
	__u64 *key;

	if (signal >= 32 || !(FATAL_SIGNALS >> signal & 1))
		return NULL;
	key = bpf_map_lookup_elem(&tls_threads, &thread);
	if (!key)
		return NULL;
	c = bpf_map_lookup_elem(&connections, key);
	/* In a thread pool, another thread may have the connection by now. */
	return c && c->mark.thread == thread ? c : NULL;
}

#endif
