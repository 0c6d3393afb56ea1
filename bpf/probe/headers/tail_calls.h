/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/* tail_calls.h: the chain of programs in system call mode. */

#ifndef MOORING_PROBE_TAIL_CALLS_H
#define MOORING_PROBE_TAIL_CALLS_H

#include "kernel_syscall.h"
#include "parser.h"

/*
 * One program would exceed the instruction limit, so the work is split into steps. A protocol's first
 * step has the protocol's number. The input of a step is in struct call and in hook_state.step.
 */
#define STEP_REPLY 8
#define STEP_FINISH 9
#define STEP_ERROR 10
#define STEP_PIPELINE 11
#define STEP_MONGO_LOGIN 12
#define STEP_SHAPE 13
#define STEP_FRAMES 14
#define STEP_REPLY_REDIS 15
#define STEP_TRANSACTION 16
#define STEP_SHAPE_END 17
#define STEP_HASH 18
#define STEP_BSON 19
#define STEP_PREFIX 20
#define STEP_MYSQL_TEXT 21
#define STEP_REDIS_TEXT 22
#define STEP_MONGO_TEXT 23
#define STEP_REPLY_MONGO 24
#define STEP_SYSCALL 25
#define STEP_TLS_RECEIVE 26
#define STEP_TLS_OPEN 27
#define STEP_TLS_SEND 28
#define STEP_TLS_STACK 29
#define STEP_TLS_OBJECT 30
#define STEP_ADMIT_RECEIVED 31
#define STEP_ADMIT_SENT 32
#define STEP_HELD_RECEIVE 33
#define STEP_HELD_SEND 34
#define STEP_HELD_BEGIN 35
#define STEP_HELD_REPLY 36
#define STEP_HELD_CLIENT 37
#define STEP_HELD_TAKE 38
#define STEP_HELD_BUFFER 39
#define STEP_HELD_WORK 40
#define STEP_HELD_RECORDS 41
#define STEPS 42

/* MAX_TAIL_CALL_CNT. A further tail call fails, and its caller continues. */
#define MAX_STEPS 32

struct {
	__uint(type, BPF_MAP_TYPE_PROG_ARRAY);
	__uint(max_entries, STEPS);
	__type(key, __u32);
	__type(value, __u32);
} steps SEC(".maps");

static __always_inline __u64 connection_key(__u32 fd)
{
	return (bpf_get_current_pid_tgid() >> 32 << 32) | fd;
}

/* connection_of finds the connection of the current step. call may be NULL. */
static __always_inline struct connection *connection_of(struct call *call)
{
	return call ? bpf_map_lookup_elem(&connections, &call->key) : NULL;
}

/* run_step passes n bytes at address at to a step. The kernel can turn a constant step into a jump. */
static __always_inline int run_step(void *ctx, struct connection *c, __u32 step, __u64 at, __u64 n)
{
	c->hook.step.buffer = at;
	c->hook.step.extent = n;
	bpf_tail_call(ctx, &steps, step);
	return 0;
}

/* run_reply continues with the step that parses the bytes that the call has sent. */
static __always_inline void run_reply(void *ctx, const struct connection *c)
{
	if (speaks_sql(c))
		bpf_tail_call(ctx, &steps, STEP_REPLY);
	else
		bpf_tail_call(ctx, &steps, has_trait(c->protocol, TRAIT_BSON) ? STEP_REPLY_MONGO : STEP_REPLY_REDIS);
}

#endif
