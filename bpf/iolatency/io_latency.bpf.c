//go:build ignore
// SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause

/*
 * io_latency: measures the latency of the watched servers' block requests and fsyncs.
 *
 * A block request counts for the cgroup in its bio. Writeback by a kernel thread therefore counts for
 * the database, except on cgroup v1. An fsync counts for the calling thread. The programs require Linux
 * 5.10 with BTF. io_sync.bpf.c times fsync without fentry.
 */

#include <linux/bpf.h>

#include <bpf/bpf_helpers.h>
#include <bpf/bpf_tracing.h>

#include "kernel_block.h"

#define IO_HISTOGRAMS 3072
#define IO_MAP_FLAGS BPF_F_NO_PREALLOC

#include "io_latency.h"

/* BPF_PROG names every argument up to the last one that is read. */
#pragma clang diagnostic ignored "-Wunused-parameter"

/* In-flight block requests, keyed by address. */
struct {
	__uint(type, BPF_MAP_TYPE_HASH);
	__uint(max_entries, 16384);
	__type(key, __u64);
	__type(value, struct begun);
} io_issued SEC(".maps");

/*
 * Up to Linux 5.10, the first argument of block_rq_issue is the queue and the second is the request
 * (include/trace/events/block.h). The agent detects this from the kernel's BTF.
 */
const volatile __u8 queue_first = 0;

/* The maximum number of levels to search from a request's cgroup up to a watched one. */
#define MAX_CGROUPS 8

/* find_watched sets the key's cgroup to css or its nearest watched ancestor, and returns whether there is one. */
static __always_inline int find_watched(struct io_key *key, struct cgroup_subsys_state *css)
{
	int level;

	for (level = 0; level < MAX_CGROUPS && css; level++) {
		key->cgroup = css->cgroup->kn->id;
		if (bpf_map_lookup_elem(&io_histograms, key))
			return 1;
		css = css->parent;
	}
	return 0;
}

SEC("tp_btf/block_rq_issue")
int on_rq_issue(__u64 *ctx)
{
	struct begun begun = {};
	struct request *rq;
	__u64 address;

	count(IO_SEEN);
	if (queue_first) {
		rq = (void *)ctx[1];
		/* Keep the compiler from merging the two loads: the verifier rejects a computed offset into ctx. */
		asm volatile("" : "+r"(rq));
	} else {
		rq = (void *)ctx[0];
	}
	begun.key.kind = rq->cmd_flags & REQ_OP_MASK;
	if (begun.key.kind != REQ_OP_READ && begun.key.kind != REQ_OP_WRITE)
		return 0;
	/* A flush has no bio. */
	if (!rq->bio || !find_watched(&begun.key, &rq->bio->bi_blkg->blkcg->css))
		return 0;
	begun.at = bpf_ktime_get_ns();
	address = (__u64)rq;
	/* If a request is reissued, its timer restarts. */
	if (bpf_map_update_elem(&io_issued, &address, &begun, BPF_ANY))
		count(IO_ISSUED_FULL);
	return 0;
}

SEC("tp_btf/block_rq_complete")
int BPF_PROG(on_rq_complete, struct request *rq, int error, __u32 bytes)
{
	__u64 address = (__u64)rq;
	struct begun *begun = bpf_map_lookup_elem(&io_issued, &address);
	struct io_key key;

	/* A device can complete a request in parts. Only the last part ends the measurement. */
	if (!begun || bytes < rq->__data_len)
		return 0;
	key = begun->key;
	record(&key, bpf_ktime_get_ns() - begun->at);
	bpf_map_delete_elem(&io_issued, &address);
	return 0;
}

SEC("fentry/vfs_fsync_range")
int on_sync(void *ctx)
{
	/* A nested call counts once. */
	sync_begins(BPF_NOEXIST);
	return 0;
}

SEC("fexit/vfs_fsync_range")
int on_synced(void *ctx)
{
	sync_ends();
	return 0;
}

/*
 * fdatasync also calls vfs_fsync_range, but compilers can inline that call, which hides it from the
 * probe. If it is not inlined, the inner probe ends the measurement. The agent changes the function name
 * for other architectures.
 */
SEC("fentry/__x64_sys_fdatasync")
int on_datasync(void *ctx)
{
	sync_begins(BPF_NOEXIST);
	return 0;
}

SEC("fexit/__x64_sys_fdatasync")
int on_datasynced(void *ctx)
{
	sync_ends();
	return 0;
}

SEC("tp_btf/sched_process_fork")
int BPF_PROG(on_io_fork, struct task_struct *parent, struct task_struct *child)
{
	if (child->pid == child->tgid)
		follow_io(child->pid);
	return 0;
}

/* Delete the entry before the PID can be reused. */
SEC("tp_btf/sched_process_exit")
int BPF_PROG(on_io_exit, struct task_struct *task)
{
	__u32 pid = task->pid;

	bpf_map_delete_elem(&io_processes, &pid);
	return 0;
}

char io_license[] SEC("license") = "Dual BSD/GPL";
