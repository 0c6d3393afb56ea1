//go:build ignore
// SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause

/*
 * clockfault: skews the wall clock of one server.
 *
 * The programs probe the PLT stub for gettimeofday, only in the server's processes. The entry probe
 * records the address of the result, and the return probe modifies it. Each fault has its own programs
 * and maps.
 */

#include <linux/bpf.h>

#include <bpf/bpf_helpers.h>

#include "fault.h"

/* query_read reads user memory. kernel_syscall.h requires it. */
static __always_inline int query_read(void *dst, __u32 size, __u64 at)
{
	return bpf_probe_read_user(dst, size, (const void *)at) == 0;
}

#include "kernel_syscall.h"

char clockfault_license[] SEC("license") = "Dual BSD/GPL";

#define MICROSECONDS 1000000

/* The offset is seconds plus microseconds. microseconds is between 0 and 999999. */
struct clock_rule {
	__u64 deadline;
	__u64 lease;
	__s64 seconds;
	__s64 microseconds;
};
_Static_assert(sizeof(struct clock_rule) == 32, "Go has it, too");

struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, 1);
	__type(key, __u32);
	__type(value, struct clock_rule);
} clock_rules SEC(".maps");

/* The number of calls that returned a skewed time. */
struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, 1);
	__type(key, __u32);
	__type(value, __u64);
} clock_hits SEC(".maps");

/* Identifies a call. Calls can nest in one thread, because PostgreSQL reads the time in its SIGALRM handler. */
struct call {
	__u64 thread;
	__u64 stack; /* the caller's stack pointer */
};

/* The result address of each call in progress. If the map is full, a call returns the correct time. */
struct {
	__uint(type, BPF_MAP_TYPE_HASH);
	__uint(max_entries, 8192);
	__type(key, struct call);
	__type(value, __u64);
} clock_calls SEC(".maps");

/* RETURN_ADDRESS is the number of bytes that a call instruction pushes on the stack. */
#if defined(__TARGET_ARCH_x86)
#define RETURN_ADDRESS 8
#else
#define RETURN_ADDRESS 0
#endif

SEC("uprobe")
int on_clock_call(struct pt_regs *regs)
{
	struct call call = {bpf_get_current_pid_tgid(), stack_pointer(regs) + RETURN_ADDRESS};
	__u64 at = function_first(regs);

	bpf_map_update_elem(&clock_calls, &call, &at, BPF_ANY);
	return 0;
}

SEC("uretprobe")
int on_clock_return(struct pt_regs *regs)
{
	struct call call = {bpf_get_current_pid_tgid(), stack_pointer(regs)};
	__u64 *noted = bpf_map_lookup_elem(&clock_calls, &call);
	struct {
		__s64 seconds, microseconds;
	} time; /* struct timeval */
	struct clock_rule *rule;
	__u32 zero = 0;
	__u64 *hits;
	__u64 at;

	if (!noted)
		return 0;
	at = *noted;
	bpf_map_delete_elem(&clock_calls, &call);
	rule = bpf_map_lookup_elem(&clock_rules, &zero);
	if (!rule || fault_over(rule->deadline, rule->lease) || (__s32)function_result(regs) != 0)
		return 0;
	if (!query_read(&time, sizeof(time), at))
		return 0;
	time.seconds += rule->seconds;
	time.microseconds += rule->microseconds;
	if (time.microseconds >= MICROSECONDS) {
		time.microseconds -= MICROSECONDS;
		time.seconds++;
	}
	hits = bpf_map_lookup_elem(&clock_hits, &zero);
	if (bpf_probe_write_user((void *)at, &time, sizeof(time)) == 0 && hits)
		__sync_fetch_and_add(hits, 1);
	return 0;
}
