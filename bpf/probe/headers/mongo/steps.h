/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/* mongo/steps.h: the MongoDB programs of system call mode. */

#ifndef MOORING_PROBE_MONGO_STEPS_H
#define MOORING_PROBE_MONGO_STEPS_H

#include "mongo/request.h"
#include "text_steps.h"

#define mongo_start_steps(ctx, c, call, at, n) run_step(ctx, c, QUERY_MONGO, at, n)

SEC("raw_tp/sys_exit")
int on_mongo(__u64 *ctx)
{
	struct call *call = this_call();
	struct connection *c = connection_of(call);
	__u64 login, end;

	if (!c)
		return 0;
	end = c->hook.step.buffer + c->hook.step.extent;
	login = mongo_read(ctx, c, call->key, c->hook.step.buffer, c->hook.step.extent);
	if (login && login < end) {
		c->hook.step.buffer = login;
		c->hook.step.extent = end - login;
		bpf_tail_call(ctx, &steps, STEP_MONGO_LOGIN);
	}
	hash_deferred(ctx, c, call, is_document(c) ? TEXT_DOCUMENT : TEXT_COMMAND, STEP_MONGO_TEXT);
	return 0;
}

SEC("raw_tp/sys_exit")
int on_mongo_text(__u64 *ctx)
{
	struct call *call = this_call();
	struct connection *c = connection_of(call);

	if (c)
		set_command(ctx, c, call->key, call->hash);
	return 0;
}

SEC("raw_tp/sys_exit")
int on_mongo_login(__u64 *ctx)
{
	struct call *call = this_call();
	struct connection *c = connection_of(call);

	if (c)
		mongo_login(ctx, c, call->key, c->hook.step.buffer, c->hook.step.buffer + c->hook.step.extent);
	return 0;
}

#endif
