//go:build ignore
// SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause

/*
 * io_sync: measures the latency of the watched servers' fsyncs with system call tracepoints.
 *
 * This is the fallback for kernels without fentry or BTF. While it is attached, every system call on the
 * node is slightly slower. It misses synchronous writes and syncs through io_uring.
 *
 * It uses no global variables, so that Linux 4.19 can load it.
 */

#include <linux/bpf.h>

#include <bpf/bpf_helpers.h>

#define IO_HISTOGRAMS 1024
#define IO_MAP_FLAGS 0

#include "io_latency.h"

#define MS_SYNC 4 /* include/uapi/asm-generic/mman-common.h */

/* The layout of a sys_enter event: the common header, the system call number and the arguments. */
struct call {
	__u64 common;
	__u64 number;
	__u64 arguments[6];
};

/* The offset of the child's PID in a sched_process_fork event. See on_fork in query_legacy.bpf.c. */
struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, 1);
	__type(key, __u32);
	__type(value, __u32);
} io_child_at SEC(".maps");

SEC("tracepoint/syscalls/sys_enter_fsync")
int on_sync_call(void *ctx __attribute__((unused)))
{
	sync_begins(BPF_ANY);
	return 0;
}

SEC("tracepoint/syscalls/sys_enter_msync")
int on_msync_call(const struct call *call)
{
	if (call->arguments[2] & MS_SYNC)
		sync_begins(BPF_ANY);
	return 0;
}

SEC("tracepoint/syscalls/sys_exit_fsync")
int on_sync_return(void *ctx __attribute__((unused)))
{
	sync_ends();
	return 0;
}

SEC("tracepoint/sched/sched_process_fork")
int on_io_fork(void *ctx)
{
	__u32 zero = 0, child = 0;
	__u32 *at = bpf_map_lookup_elem(&io_child_at, &zero);

	if (at && !bpf_probe_read(&child, sizeof(child), ctx + *at))
		follow_io(child);
	return 0;
}

/* Delete the entry before the PID can be reused. */
SEC("tracepoint/sched/sched_process_exit")
int on_io_exit(void *ctx __attribute__((unused)))
{
	__u32 pid = bpf_get_current_pid_tgid();

	bpf_map_delete_elem(&io_processes, &pid);
	return 0;
}

char io_license[] SEC("license") = "Dual BSD/GPL";
