//go:build ignore
// SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause

/*
 * query_waits: identifies the sleeps of a watched server's threads that wait for a disk or for
 * worker processes. It shares the maps of query_core or query_socket.
 *
 * Delay accounting would report disk waits, but it is off by default and omits most of an fsync. Sleep
 * is therefore measured across the functions, or else the system calls, that wait for a disk.
 */

#include <linux/bpf.h>

#include <bpf/bpf_helpers.h>

static __always_inline int query_read(void *dst, __u32 size, __u64 at)
{
	return bpf_probe_read_user(dst, size, (const void *)at) == 0;
}

#include "bytes.h"
#include "kernel_sched.h"
#include "servers.h"
#include "waits.h"

char query_license[] SEC("license") = "Dual BSD/GPL";

static __always_inline struct server *current_server(void)
{
	__u32 zero = 0;
	struct query_settings *set = bpf_map_lookup_elem(&settings, &zero);

	return set ? server_by(set) : NULL;
}

static __always_inline struct thread_waits *waits_of(__u32 thread)
{
	struct thread_waits *w = bpf_map_lookup_elem(&waits, &thread), none = {};

	if (w)
		return w;
	bpf_map_update_elem(&waits, &thread, &none, BPF_NOEXIST);
	return bpf_map_lookup_elem(&waits, &thread);
}

static __always_inline __u64 sleep_clock(void)
{
	thread_counters *t = current_thread();

	return thread_off_cpu(t) - thread_run_delay(t);
}

static __always_inline int enter_wait(int nests)
{
	struct server *server = current_server();
	struct thread_waits *w = server ? waits_of(bpf_get_current_pid_tgid()) : NULL;

	if (!server || !w)
		return 0;
	if (!nests || !w->depth) {
		w->depth = 0;
		w->entered = sleep_clock();
		w->since = bpf_ktime_get_ns();
		w->slot = server->slot;
	}
	w->depth++;
	return 0;
}

static __always_inline void save_flush(const struct thread_waits *w, __u32 thread, __u64 slept)
{
	struct recent_flushes *all = flushes_of(w->slot);

	if (all)
		all->ring[all->count++ % FLUSHES] = (struct flush){w->left - slept, w->left, thread};
}

static __always_inline int leave_wait(int is_flush)
{
	__u32 thread = bpf_get_current_pid_tgid();
	struct thread_waits *w = bpf_map_lookup_elem(&waits, &thread);
	__s64 slept;

	if (!w || !w->depth || --w->depth)
		return 0;
	slept = sleep_clock() - w->entered;
	if (slept > 0) {
		w->disk += slept;
		w->left = bpf_ktime_get_ns();
		if (is_flush)
			save_flush(w, thread, slept);
	}
	return 0;
}

/* The agent loads two of these once for each function that waits for a disk. */
SEC("fentry/io_schedule")
int on_wait_enter(void *ctx __maybe_unused)
{
	return enter_wait(1);
}

SEC("fexit/io_schedule")
int on_wait_leave(void *ctx __maybe_unused)
{
	return leave_wait(0);
}

SEC("fexit/vfs_fsync_range")
int on_wait_flushed(void *ctx __maybe_unused)
{
	return leave_wait(1);
}

/* Without fentry, it attaches two of these to each such system call. */
SEC("tracepoint/syscalls/sys_enter_fsync")
int on_call_enter(void *ctx __maybe_unused)
{
	return enter_wait(0);
}

SEC("tracepoint/syscalls/sys_exit_pread64")
int on_call_leave(void *ctx __maybe_unused)
{
	return leave_wait(0);
}

SEC("tracepoint/syscalls/sys_exit_fsync")
int on_call_flushed(void *ctx __maybe_unused)
{
	return leave_wait(1);
}

/* is_io_worker looks for the process title "postgres: [CLUSTER: ]io worker" (init_ps_display). */
static __always_inline int is_io_worker(thread_counters *t)
{
	__u8 title[88] = {};
	__u64 word = 0;

	bpf_probe_read_user_str(title, sizeof(title), (const void *)BPF_CORE_READ(t, mm, arg_start));
	for (__u64 i = 0; i < sizeof(title) && title[i]; i++) {
		word = word >> 8 | (__u64)title[i] << 56;
		if (word == EIGHT(':', ' ', 'i', 'o', ' ', 'w', 'o', 'r'))
			return 1;
	}
	return 0;
}

/* pass_disk_wait gives the disk sleep of an I/O worker to the backend that it wakes. */
static __always_inline void pass_disk_wait(__u32 worker, __u32 backend)
{
	struct thread_waits *to = waits_of(backend), *from = bpf_map_lookup_elem(&waits, &worker);

	if (!to)
		return;
	to->assisted = bpf_ktime_get_ns();
	if (!from || !from->disk)
		return;
	to->disk += from->disk;
	to->left = from->left;
	from->disk = 0;
}

#define SIGUSR1 10
#define SIGURG 23

/*
 * A PostgreSQL backend requests parallel workers by signaling the postmaster
 * (RegisterDynamicBackgroundWorker). An I/O worker signals the backends that wait for its read (SetLatch).
 */
SEC("tp_btf/signal_generate")
int on_signal(__u64 *ctx)
{
	thread_counters *t = current_thread(), *target = (void *)ctx[2];
	__u32 signal = ctx[0], thread = bpf_get_current_pid_tgid();
	struct server *server = signal == SIGUSR1 || signal == SIGURG ? current_server() : NULL;
	struct thread_waits *w;

	if (!server || !has_trait(server->protocol, TRAIT_PARALLEL_WORKERS))
		return 0;
	if (signal == SIGURG && is_io_worker(t))
		pass_disk_wait(thread, target->pid);
	if (signal == SIGUSR1 && BPF_CORE_READ(t, real_parent, tgid) == target->tgid && (w = waits_of(thread)))
		w->delegated = bpf_ktime_get_ns();
	return 0;
}
