/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/* kernel_sched.h: the counters of a thread that our programs read. See kernel_net.h. */

#ifndef MOORING_KERNEL_SCHED_H
#define MOORING_KERNEL_SCHED_H

#include <bpf/bpf_core_read.h>

#pragma clang diagnostic push
#pragma clang diagnostic ignored "-Wpadded"
#pragma clang attribute push(__attribute__((preserve_access_index)), apply_to = record)

/* kernel/sched/sched.h: clock_task leaves out interrupts and stolen time, and differs between CPUs. */
struct rq {
	__u64 clock;
	__u64 clock_task;
};

struct cfs_rq {
	struct rq *rq;
};

/* include/linux/sched.h */
struct sched_entity {
	__u64 exec_start; /* clock_task when sum_exec_runtime was last updated */
	__u64 sum_exec_runtime;
	struct cfs_rq *cfs_rq; /* CONFIG_FAIR_GROUP_SCHED */
};

struct sched_info {
	unsigned long long run_delay; /* CONFIG_SCHED_INFO */
};

struct task_io_accounting {
	__u64 read_bytes; /* CONFIG_TASK_IO_ACCOUNTING */
};

/* include/linux/mm_types.h */
struct mm_struct {
	unsigned long arg_start;
};

struct task_struct___counters {
	struct mm_struct *mm;
	int pid;
	int tgid;
	struct task_struct___counters *real_parent;
	struct sched_entity se;
	struct sched_info sched_info;
	unsigned long nvcsw;
	unsigned long nivcsw;
	struct task_io_accounting ioac;
};

#pragma clang attribute pop
#pragma clang diagnostic pop

/* Not a typedef: the loader would look for one of that name in the kernel. */
#define thread_counters struct task_struct___counters

/* From Linux 5.11 on, the members of the current task can be loaded without a helper for each. */
#ifdef QUERY_POINTERS
#define typed_task() 1
#else
#define typed_task() bpf_core_enum_value_exists(enum bpf_func_id, BPF_FUNC_get_current_task_btf)
#endif

static __always_inline thread_counters *current_thread(void)
{
	return typed_task() ? (void *)bpf_get_current_task_btf() : (void *)bpf_get_current_task();
}

#define thread_read(t, member) (typed_task() ? (t)->member : BPF_CORE_READ(t, member))

/* thread_id identifies the current thread. Newer kernels inline the helper for the task, but not that for its IDs. */
static __always_inline __u32 thread_id(void)
{
	return typed_task() ? (__u32)current_thread()->pid : (__u32)bpf_get_current_pid_tgid();
}

/* thread_run_delay returns how long a thread has waited for a CPU, throttling included. */
static __always_inline __u64 thread_run_delay(thread_counters *t)
{
	return bpf_core_field_exists(t->sched_info.run_delay) ? thread_read(t, sched_info.run_delay) : 0;
}

static __always_inline __u64 thread_read_bytes(thread_counters *t)
{
	return bpf_core_field_exists(t->ioac.read_bytes) ? thread_read(t, ioac.read_bytes) : 0;
}

/*
 * thread_off_cpu returns a clock that runs only while the thread is not on a CPU. The run time of a
 * running thread is up to a tick old, but exec_start is exactly as old, so their difference is exact.
 */
static __always_inline __u64 thread_off_cpu(thread_counters *t)
{
	__u64 off = thread_read(t, se.exec_start) - thread_read(t, se.sum_exec_runtime);
	struct cfs_rq *queue;
	struct rq *cpu;

	if (!bpf_core_field_exists(t->se.cfs_rq))
		return off;
	queue = thread_read(t, se.cfs_rq);
	cpu = thread_read(queue, rq);
	return off + thread_read(cpu, clock) - thread_read(cpu, clock_task);
}

#endif
