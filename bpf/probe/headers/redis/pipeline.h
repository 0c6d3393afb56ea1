/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/*
 * redis/pipeline.h: parses each command of a pipeline. Commands are found by the lengths of their
 * arguments, also across receives. If the parser loses its position, it resumes at the next line that
 * looks like a command.
 */

#ifndef MOORING_PROBE_REDIS_PIPELINE_H
#define MOORING_PROBE_REDIS_PIPELINE_H

#include "redis/reply.h"
#include "redis/request.h"

/* The arguments that one call skips. */
#define REDIS_ARGUMENTS 8

/* redis_arguments skips some of the current command's arguments, starting at address at. */
__noinline __u64 redis_arguments(connection_arg of, __u64 at, __u64 end)
{
	struct connection *c = connection_from_arg(of);

	for (int i = 0; c && i < REDIS_ARGUMENTS && c->redis.arguments && at < end; i++) {
		__u64 next = redis_argument(at, end);

		if (!next) {
			c->redis.arguments = 0;
			break;
		}
		c->redis.arguments--;
		at = next;
	}
	return at;
}

/*
 * redis_array saves the argument count of the command at address at. It returns the first argument, or
 * 0.
 */
__noinline __u64 redis_array(connection_arg of, __u64 at, __u64 end)
{
	struct connection *c = connection_from_arg(of);
	__u8 head[16] = {};
	__u32 count = 0;

	if (!c || !query_read_max(head, 8, end - at, at) || head[0] != '*' || !is_digit(head[1]))
		return 0;
#pragma unroll
	for (int i = 1; i < 8; i++) {
		if (!is_digit(head[i])) {
			c->redis.arguments = count;
			return at + i + 2;
		}
		count = 10 * count + head[i] - '0';
	}
	return 0;
}

/* redis_unnamed counts a command whose name spans two receives. It does not make a batch. */
static __always_inline void redis_unnamed(struct connection *c)
{
	__u32 run = c->run;

	c->run = 1;
	count_untimed(connection_to_arg(c), 0, QUERY_OTHER);
	c->run = run;
	count_audit_gap(c);
}

/*
 * redis_member adds a later command of the request, from at up to end. With cut, the command is
 * incomplete.
 */
__noinline int redis_member(connection_arg of, __u64 at, __u64 end, __u32 cut)
{
	struct connection *c = connection_from_arg(of);
	__u64 name = redis_name_of(at, end), word = text_word(name, end), hash = 0, shape;
	__u8 operation = redis_operation_at(at, end);
	int audited;

	if (!c)
		return 0;
	if (cut && (name >= end || redis_shape(QUERY_READ, 0, redis_name_length(name, end), name, end) == end)) {
		redis_unnamed(c);
		return 0;
	}
	audited = redis_promote_audited(c, at, end);
	/* No text is read from a login, or from a pipeline that is known to contain one. */
	if (c->phase == PHASE_IDLE || c->operation == QUERY_AUTH || (c->flags & REQ_UNREAD))
		return 0;
	if (operation != QUERY_AUTH && word) {
		shape = redis_shape(operation, word | EACH_BYTE(0x20), redis_name_length(name, end), name, end);
		hash = capture_text(c, at, shape, shape - at);
		emit_if_unknown(NULL, c, c->key, hash, operation, 0);
	}
	if (audited)
		set_text(c, hash);
	add_member(c, hash, operation, 0);
	return 0;
}

/*
 * redis_step parses a command, skips some arguments of a long one, or searches one piece for a
 * command. It returns where to continue. first is the command that redis_start has parsed.
 */
__noinline __u64 redis_step(connection_arg of, __u64 at, __u64 end, __u64 first)
{
	struct connection *c = connection_from_arg(of);
	__u64 next;

	if (!c)
		return end;
	if (c->redis.arguments)
		return redis_arguments(connection_to_arg(c), at, end);
	next = redis_array(connection_to_arg(c), at, end);
	if (!next) {
		next = redis_next(at, end - at);
		return next ? next : (end - at > REDIS_PIECE ? at + REDIS_PIECE : end);
	}
	next = redis_arguments(connection_to_arg(c), next, end);
	c->redis.commands++;
	if (at != first)
		redis_member(connection_to_arg(c), at, next < end ? next : end, next > end || c->redis.arguments);
	else if (c->phase != PHASE_IDLE && c->operation != QUERY_AUTH && !(c->flags & REQ_UNREAD))
		add_member(c, c->text, c->operation, 0);
	return next;
}

/* Enough steps for a full receive of 14-byte commands, and for searching it. */
#define REDIS_STEPS (REDIS_BUFFER / 14 + REDIS_BUFFER / REDIS_PIECE)

/* redis_steps is a global function, so that the verifier checks its loop once. */
__noinline __u64 redis_steps(connection_arg of, __u64 at, __u64 end, __u64 first)
{
	struct connection *c = connection_from_arg(of);

	for (int i = 0; c && i < REDIS_STEPS && at < end; i++)
		at = redis_step(connection_to_arg(c), at, end, first);
	return at;
}

/* redis_read_pipeline parses the commands in n received bytes. starts is set if they start a request. */
static __always_inline void redis_read_pipeline(struct connection *c, __u64 at, __u64 n, int starts)
{
	__u64 end = at + n, first = starts ? at : 0;

	if (is_ignored(c))
		return;
	/* redis_start has searched all of a short request. Drivers send a long value after its header. */
	if (likely(starts && !(c->redis.flags & REDIS_CONTINUED) && !c->members && c->statements <= 1 &&
		   n <= REDIS_FIRST * REDIS_PIECE && (likely(c->operation == QUERY_READ) || redis_ends(at, n))))
		return;
	if (starts)
		c->redis.commands = 0;
	at = redis_steps(connection_to_arg(c), at + c->redis.remaining, end, first);
	c->redis.remaining = at > end ? at - end : 0;
	if (c->redis.commands > c->statements)
		c->statements = c->redis.commands;
}

#endif
