/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/*
 * held/steps.h: the programs of system call mode for requests that the server holds. As in tls/steps.h, a send takes
 * two chains: the first finds and parses the request, and the second handles the reply.
 */

#ifndef MOORING_PROBE_HELD_STEPS_H
#define MOORING_PROBE_HELD_STEPS_H

#include "held/send.h"
#include "tls/steps.h"

/* divert_held starts the first chain of a send. It returns in the second, which connection.deferred marks. */
static __always_inline void divert_held(void *ctx, struct connection *c)
{
	if (c->deferred) {
		c->deferred = 0;
		return;
	}
	if (request_repeat()) {
		c->deferred = DEFERRED_RECORD;
		bpf_tail_call(ctx, &steps, STEP_HELD_SEND);
	}
	c->reader = READER_NONE;
}

SEC("raw_tp/sys_exit")
int on_held_receive(__u64 *ctx)
{
	struct call *call = this_call();
	struct connection *c = connection_of(call);

	if (!c)
		return 0;
	if (!call->received)
		return poll_held(c);
	if (receive_held(c, c->hook.step.buffer, c->hook.step.extent))
		bpf_tail_call(ctx, &steps, STEP_HELD_RECORDS);
	return 0;
}

/* The records that one step follows. */
#define RECORDS_PIECE 16

SEC("raw_tp/sys_exit")
int on_held_records(__u64 *ctx)
{
	struct connection *c = connection_of(this_call());
	__u64 at, end;

	if (!c)
		return 0;
	at = c->hook.step.buffer;
	end = at + c->hook.step.extent;
#pragma unroll
	for (int i = 0; i < RECORDS_PIECE; i++) {
		at = unknown_to_verifier(c, follow_record(c, at, end));
		if (at >= end)
			return 0;
	}
	return run_step(ctx, c, STEP_HELD_RECORDS, at, end - at);
}

SEC("raw_tp/sys_exit")
int on_held_send(__u64 *ctx)
{
	struct call *call = this_call();
	struct connection *c = connection_of(call);
	struct pt_regs regs;
	int searched;

	if (!c || !kernel_read(&regs, sizeof(regs), ctx[0]))
		return 0;
	if (!unknown_to_verifier(c, sends_held(c, call->buffer))) {
		c->deferred = 0;
		return 0;
	}
	call->stack = regs_stack(&regs);
	searched = call->steps++ != 0;
	call->found = searched ? FOUND_RECORD : open_held(c, call->buffer, call->size);
	asm volatile("" ::: "memory"); /* so that the verifier walks the rest once */
	if (call->found == FOUND_RECORD)
		call->found = find_held(c, searched);
	asm volatile("" ::: "memory");
	call->stack_at = call->stack;
	if (call->found == FOUND_SEARCH)
		bpf_tail_call(ctx, &steps, speaks_sql(c) ? STEP_HELD_CLIENT : STEP_HELD_BUFFER);
	else if (call->found != FOUND_SAME)
		bpf_tail_call(ctx, &steps, STEP_HELD_BEGIN);
	return 0;
}

/* on_finish comes back here, because this is the first chain. */
SEC("raw_tp/sys_exit")
int on_held_begin(__u64 *ctx)
{
	struct call *call = this_call();
	struct connection *c = connection_of(call);
	__u64 size, at;

	if (!c)
		return 0;
	call->steps++;
	if (ends_held(c, call->found)) {
		call->steps += 2; /* with on_transaction */
		bpf_tail_call(ctx, &steps, STEP_FINISH);
	}
	size = begin_held(c, call->found);
	at = c->temp;
	size = unknown_to_verifier(c, size);
	if (size)
		dispatch(c->protocol, start_steps, ctx, c, call, at, size);
	return 0;
}

SEC("raw_tp/sys_exit")
int on_held_reply(__u64 *ctx)
{
	struct call *call = this_call();
	struct connection *c = connection_of(call);
	__u32 size;

	if (!c)
		return 0;
	size = close_held(c, call->sent);
	if (!size)
		return 0;
	call->buffer = c->temp;
	call->size = call->sent = size;
	run_reply(ctx, c);
	return 0;
}

/* The words of the stack that one step examines, and the tail calls that a search may take. */
#define HELD_PIECE 64
#define HELD_SEARCH_STEPS 16

/* next_candidate returns the address of the next word of the stack for which check(address) is true, or 0. */
#define next_candidate(call, check)                                           \
	({                                                                    \
		__u64 _at = (call)->stack_at;                                 \
                                                                              \
		(call)->object = 0;                                           \
		_Pragma("unroll") for (int i = 0; i < HELD_PIECE; i++) {      \
			_at += 8;                                             \
			if (check(_at - 8)) {                                 \
				*(volatile __u64 *)&(call)->object = _at - 8; \
				break;                                        \
			}                                                     \
			asm volatile("" : "+r"(_at));                         \
		}                                                             \
		(call)->stack_at = _at;                                       \
		asm volatile("" ::: "memory");                                \
		(call)->object;                                               \
	})

/* continue_held runs a step of the search, or gives up. */
static __always_inline int continue_held(void *ctx, struct call *call, __u32 step)
{
	if (++call->steps > HELD_SEARCH_STEPS || call->stack_at - call->stack >= STACK_BYTES)
		step = STEP_HELD_SEND;
	bpf_tail_call(ctx, &steps, step);
	return 0;
}

#define points_to_client(at) may_be_tidb_client(read_pointer(at))

/* Searches one piece of the stack for TiDB's clientConn. */
SEC("raw_tp/sys_exit")
int on_held_client(__u64 *ctx)
{
	struct call *call = this_call();

	if (!call)
		return 0;
	return continue_held(ctx, call, next_candidate(call, points_to_client) ? STEP_HELD_TAKE : STEP_HELD_CLIENT);
}

SEC("raw_tp/sys_exit")
int on_held_take(__u64 *ctx)
{
	struct call *call = this_call();
	struct connection *c = connection_of(call);

	if (!c)
		return 0;
	if (take_tidb_client(c, read_pointer(call->object), call->buffer))
		return continue_held(ctx, call, STEP_HELD_SEND);
	return continue_held(ctx, call, STEP_HELD_CLIENT);
}

/* describes_message is the first check of what may be an asio_buffer. */
static __always_inline int describes_message(__u64 at)
{
	struct asio_buffer b;

	query_read(&b, sizeof(b), at);
	return b.size && (__u32)read_pointer(b.data) == b.size;
}

/* Searches one piece of the stack for MongoDB's reply. */
SEC("raw_tp/sys_exit")
int on_held_buffer(__u64 *ctx)
{
	struct call *call = this_call();
	struct held_stream *s = held_stream_of(connection_of(call));
	struct mongod_buffer reply;
	__u64 at;

	if (!s || !call)
		return 0;
	at = next_candidate(call, describes_message);
	if (!at || !read_mongod_reply(&reply, at - call->stack, s->length))
		return continue_held(ctx, call, STEP_HELD_BUFFER);
	s->slot = at - call->stack;
	call->piece = reply.answered_id;
	return continue_held(ctx, call, STEP_HELD_WORK);
}

/* has_request_id is the first check of what may be a WorkItem. */
static __always_inline int has_request_id(__u64 work, __u32 id)
{
	__u64 buffer = read_pointer(work + __builtin_offsetof(struct mongod_work, request));
	__u64 start = read_pointer(buffer + MONGOD_MESSAGE_AT); /* the size and the ID */

	return start >> 32 == id && (__u32)start;
}

#define points_to_work(at) has_request_id(read_pointer(at), call->piece)

/* Searches one piece of the stack for the WorkItem. To search what each word points to would take too many steps. */
SEC("raw_tp/sys_exit")
int on_held_work(__u64 *ctx)
{
	struct call *call = this_call();
	struct connection *c = connection_of(call);
	__u64 work, workflow;

	if (!c)
		return 0;
	work = read_pointer(next_candidate(call, points_to_work));
	workflow = read_pointer(work);
	call->object = 0;
#pragma unroll
	for (int i = 0; i < WORKFLOW_WORDS; i++) {
		if (!work || read_pointer(workflow + 8 * i) == work) {
			*(volatile __u64 *)&call->object = workflow + 8 * i;
			break;
		}
	}
	asm volatile("" ::: "memory"); /* so that the verifier walks the rest once */
	if (take_mongod_work(c, call->object, workflow, call->piece))
		return continue_held(ctx, call, STEP_HELD_SEND);
	return continue_held(ctx, call, STEP_HELD_WORK);
}

#endif
