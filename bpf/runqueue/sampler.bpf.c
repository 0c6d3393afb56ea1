//go:build ignore
// SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause

/* sampler: on each timer tick, charges the running task's cgroup for every watched thread in this CPU's queue. */

#include <linux/bpf.h>

#include <bpf/bpf_helpers.h>
#include <bpf/bpf_core_read.h>

/* Threads further back in a queue are not counted. */
#define MAX_QUEUED 64
/* The maximum number of levels to search from a task's cgroup up to a known one. */
#define MAX_LEVELS 5

#pragma clang attribute push(__attribute__((preserve_access_index)), apply_to = record)

struct list_head {
	struct list_head *next;
};

struct kernfs_node {
	__u64 id;
};

struct cgroup {
	struct kernfs_node *kn;
};

struct cgroup_subsys_state {
	struct cgroup *cgroup;
};

/* kernel/sched/sched.h: the cpu controller's cgroup, on both cgroup versions. */
struct task_group {
	struct cgroup_subsys_state css;
	struct task_group *parent;
};

struct rq {
	struct list_head cfs_tasks;
};

struct cfs_rq {
	struct rq *rq;
	int throttle_count;
};

struct sched_entity {
	struct list_head group_node;
	struct cfs_rq *cfs_rq;
	unsigned char sched_delayed; /* from Linux 6.12 */
};

struct task_struct {
	int pid;
	struct sched_entity se;
	struct task_group *sched_task_group;
};

#pragma clang attribute pop

struct pair {
	__u64 waiting, running;
};
_Static_assert(sizeof(struct pair) == 16, "pair crosses to Go");

/* The known cgroups, and whether each is watched. */
struct {
	__uint(type, BPF_MAP_TYPE_HASH);
	__uint(max_entries, 2048);
	__type(key, __u64);
	__type(value, __u8);
} rq_groups SEC(".maps");

struct {
	__uint(type, BPF_MAP_TYPE_HASH);
	__uint(max_entries, 8192);
	__type(key, struct pair);
	__type(value, __u64);
} rq_samples SEC(".maps");

/* find_group sets id to the nearest known cgroup of a task, or to 0, and returns whether that is watched. */
static __always_inline int find_group(struct task_struct *task, __u64 *id)
{
	struct task_group *group = BPF_CORE_READ(task, sched_task_group);

	for (int level = 0; level < MAX_LEVELS && group; level++) {
		__u8 *watched;

		*id = BPF_CORE_READ(group, css.cgroup, kn, id);
		watched = bpf_map_lookup_elem(&rq_groups, id);
		if (watched)
			return *watched;
		group = BPF_CORE_READ(group, parent);
	}
	*id = 0;
	return 0;
}

/* The list also has threads that are asleep with a delayed dequeue, and threads at their own CPU limit. */
static __always_inline int could_run(struct task_struct *task)
{
	if (bpf_core_field_exists(task->se.sched_delayed) && BPF_CORE_READ(task, se.sched_delayed))
		return 0;
	return !BPF_CORE_READ(task, se.cfs_rq, throttle_count);
}

SEC("perf_event")
int on_cpu_timer(void)
{
	struct task_struct *running = (void *)bpf_get_current_task();
	struct rq *rq = BPF_CORE_READ(running, se.cfs_rq, rq);
	struct list_head *head = &rq->cfs_tasks, *at = head;
	struct pair key = {};
	__u64 one = 1, *count;

	if (!BPF_CORE_READ(running, pid)) /* idle */
		return 0;
	find_group(running, &key.running);
	/* The list is read without its lock. A concurrent migration can spoil one sample. */
	for (int i = 0; i < MAX_QUEUED; i++) {
		struct task_struct *task;

		at = BPF_CORE_READ(at, next);
		if (!at || at == head)
			break;
		task = (void *)at - bpf_core_field_offset(running->se.group_node);
		if (task == running || !find_group(task, &key.waiting) || !could_run(task))
			continue;
		count = bpf_map_lookup_elem(&rq_samples, &key);
		if (count)
			__sync_fetch_and_add(count, 1);
		else
			bpf_map_update_elem(&rq_samples, &key, &one, BPF_NOEXIST);
	}
	return 0;
}

char sampler_license[] SEC("license") = "Dual BSD/GPL";
