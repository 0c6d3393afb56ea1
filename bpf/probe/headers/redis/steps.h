/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/* redis/steps.h: the Redis programs of system call mode. */

#ifndef MOORING_PROBE_REDIS_STEPS_H
#define MOORING_PROBE_REDIS_STEPS_H

#include "redis/reply.h"
#include "redis/request.h"
#include "text_steps.h"

#define redis_start_steps(ctx, c, call, at, n) run_step(ctx, c, QUERY_REDIS, at, n)

SEC("raw_tp/sys_exit")
int on_redis(__u64 *ctx)
{
	struct call *call = this_call();
	struct connection *c = connection_of(call);

	if (!c)
		return 0;
	redis_start(ctx, c, call->key, c->hook.step.buffer, c->hook.step.extent);
	if (c->statements > 1 && c->operation != QUERY_AUTH)
		c->notes |= NOTE_BATCH;
	hash_deferred(ctx, c, call, TEXT_COMMAND, STEP_REDIS_TEXT);
	if (redis_pipelined(c))
		bpf_tail_call(ctx, &steps, STEP_PIPELINE);
	return 0;
}

SEC("raw_tp/sys_exit")
int on_redis_text(__u64 *ctx)
{
	struct call *call = this_call();
	struct connection *c = connection_of(call);

	if (!c)
		return 0;
	set_command(ctx, c, call->key, call->hash);
	if (redis_pipelined(c))
		bpf_tail_call(ctx, &steps, STEP_PIPELINE);
	return 0;
}

/*
 * Searches one piece of a pipeline for the next command, which may be a login or be audited, and calls
 * itself for the rest.
 */
SEC("raw_tp/sys_exit")
int on_pipeline(__u64 *ctx)
{
	struct call *call = this_call();
	struct connection *c = connection_of(call);
	__u64 next, end;

	if (!c)
		return 0;
	end = c->hook.step.buffer + c->hook.step.extent;
	next = redis_next(c->hook.step.buffer, c->hook.step.extent);
	if (next && redis_login(next, end))
		emit_session(ctx, c, call->key, SESSION_UNCLEAR, c->started);
	else if (next && redis_promote_audited(c, next, end))
		set_text(c, 0); /* the captured text belongs to the first command */
	if (!next)
		next = c->hook.step.buffer + REDIS_PIECE;
	if (next >= end)
		return 0;
	c->hook.step.buffer = next;
	c->hook.step.extent = end - next;
	bpf_tail_call(ctx, &steps, STEP_PIPELINE);
	return 0;
}

#endif
