/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/* mysql/steps.h: the MySQL programs of system call mode. */

#ifndef MOORING_PROBE_MYSQL_STEPS_H
#define MOORING_PROBE_MYSQL_STEPS_H

#include "mysql/request.h"
#include "text_steps.h"

#define mysql_start_steps(ctx, c, call, at, n) run_step(ctx, c, QUERY_MYSQL, at, n)

SEC("raw_tp/sys_exit")
int on_mysql(__u64 *ctx)
{
	struct call *call = this_call();
	struct connection *c = connection_of(call);

	if (!c)
		return 0;
	if (mysql_read(ctx, c, call->key, c->hook.step.buffer, c->hook.step.extent))
		bpf_tail_call(ctx, &steps, STEP_FRAMES);
	hash_deferred(ctx, c, call, TEXT_SQL, STEP_MYSQL_TEXT);
	return 0;
}

SEC("raw_tp/sys_exit")
int on_mysql_text(__u64 *ctx)
{
	struct call *call = this_call();
	struct connection *c = connection_of(call);

	if (c)
		mysql_text(ctx, c, call->key, call->text, call->end, call->length, call->is_prepared);
	return 0;
}

/* Parses one OceanBase frame, and continues with its command or the next frame. */
SEC("raw_tp/sys_exit")
int on_frames(__u64 *ctx)
{
	struct call *call = this_call();
	struct connection *c = connection_of(call);
	__u64 at, n;
	int found;

	if (!c)
		return 0;
	at = c->hook.step.buffer;
	n = c->hook.step.extent;
	found = mysql_unframe(c, &at, &n);
	c->hook.step.buffer = at;
	c->hook.step.extent = n;
	if (found == FRAME_COMMAND)
		bpf_tail_call(ctx, &steps, QUERY_MYSQL);
	else if (found == FRAME_NEXT)
		bpf_tail_call(ctx, &steps, STEP_FRAMES);
	return 0;
}

#endif
