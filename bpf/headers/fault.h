/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/* fault.h: the expiry check that all fault programs share. */

#ifndef MOORING_FAULT_H
#define MOORING_FAULT_H

/* A ratio of 100%, in parts per million. */
#define FAULT_ALWAYS_PPM 1000000

/*
 * fault_over returns whether a fault's deadline or the agent's lease has expired. Both are
 * CLOCK_BOOTTIME values in nanoseconds. Zero is in the past, so an uninitialized fault has no effect.
 *
 * The boot clock continues while a virtual machine is suspended and cannot be set, so neither a
 * suspension nor a clock change can extend a fault.
 */
static __always_inline int fault_over(__u64 deadline, __u64 lease)
{
	__u64 now = bpf_ktime_get_boot_ns();

	return now >= deadline || now >= lease;
}

#endif
