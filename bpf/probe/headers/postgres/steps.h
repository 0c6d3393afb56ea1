/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/* postgres/steps.h: the PostgreSQL programs of system call mode. */

#ifndef MOORING_PROBE_POSTGRES_STEPS_H
#define MOORING_PROBE_POSTGRES_STEPS_H

#include "postgres/request.h"
#include "text_steps.h"

/* The tail calls for on_finish, on_transaction, and a Parse with its Bind, Execute and Sync. */
#define PG_RESERVED_STEPS 5

/* More bytes than this after a text are parameters, which replace literals, or other statements. */
#define PG_SHORT_REST 512
#define PG_SHORT_REST_NAMED 128 /* clients prepare many statements at a time */

/* The words of a text that on_postgres can hash without a tail call. */
#define PG_OWN_WORDS 32

/*
 * pg_text_kind decides how to hash size bytes of SQL, which rest bytes follow. The messages after a long text must
 * still have enough tail calls. Later long texts are treated alike, so that a repeated one keeps its hash.
 */
static __always_inline enum text_kind pg_text_kind(struct call *call, __u64 size, __u64 rest, int named)
{
	if (named && rest > PG_SHORT_REST_NAMED)
		return TEXT_WHOLE_SQL;
	call->steps += rest > PG_SHORT_REST && size > LAST_PIECE ? MAX_STEPS : shape_steps(size);
	return size <= LAST_PIECE || call->steps <= MAX_STEPS - PG_RESERVED_STEPS ? TEXT_SQL : TEXT_WHOLE_SQL;
}

/* pg_read_head is pg_header for the next step. */
static __always_inline int pg_read_head(struct connection *c, struct call *call, __u64 at, __u64 left)
{
	/* on_postgres clears this, unless the tail calls run out before it. */
	c->pg.flags |= PG_LOST;
	c->hook.step.buffer = at;
	c->hook.step.extent = left;
	__builtin_memset(call->head, 0, sizeof(call->head));
	return pg_header(c, call->head, at, left);
}

static __always_inline __u64 pg_message_size(const struct call *call)
{
	return 1 + (__u64)big_endian((const __u8 *)call->head + 1);
}

/* pg_run_message continues with on_postgres after pg_read_head. It first hashes the text of a Query or Parse. */
static __always_inline void pg_run_message(void *ctx, struct connection *c, struct call *call, const __u64 own_words)
{
	__u64 at = c->hook.step.buffer, left = c->hook.step.extent, size = pg_message_size(call), text = at + 5;
	const __u8 *head = (const __u8 *)call->head;
	enum text_kind kind;

	call->steps++;
	if (head[0] != 'Q' && head[0] != 'P') {
		bpf_tail_call(ctx, &steps, QUERY_POSTGRES);
		return;
	}
	if (head[0] == 'P' && head[5])
		hash_name(at + 5, &text);
	else if (head[0] == 'P')
		text++;
	call->text = text;
	call->length = at + size - text;
	if (size > left)
		size = left;
	call->end = at + size;
	kind = pg_text_kind(call, size < TEXT_MAX ? size : TEXT_MAX, left - size, head[0] == 'P' && head[5]);
	run_text_steps(ctx, c, call, kind, QUERY_POSTGRES, own_words);
}

static __always_inline int pg_start_steps(void *ctx, struct connection *c, struct call *call, __u64 at, __u64 n)
{
	if (pg_seek_message(ctx, c, call->key, &at, &n) && pg_read_head(c, call, at, n))
		pg_run_message(ctx, c, call, 0);
	return 0;
}

/* pg_skips_describe reports whether the next message is a Describe that changes nothing. It then takes no tail call. */
static __always_inline int pg_skips_describe(const struct connection *c, const struct call *call)
{
	__u64 size = pg_message_size(call), left = c->hook.step.extent;

	return (__u8)call->head[0] == 'D' && (c->pg.flags & PG_PARTIAL) && size >= 5 && size < left &&
	       !pg_is_execute_sync(call->head, left);
}

/* Parses one message, and calls itself for the next. */
SEC("raw_tp/sys_exit")
int on_postgres(__u64 *ctx)
{
	struct call *call = this_call();
	struct connection *c = connection_of(call);
	__u64 took;

	if (!c)
		return 0;
	c->pg.flags &= ~PG_LOST;
	took = unknown_to_verifier(c, pg_message(ctx, c, call->key, c->hook.step.buffer, c->hook.step.extent));
	if (!took || took >= c->hook.step.extent || (c->pg.flags & PG_LOST) ||
	    !pg_read_head(c, call, c->hook.step.buffer + took, c->hook.step.extent - took))
		return 0;
	took = pg_message_size(call);
	if (!pg_skips_describe(c, call) || pg_read_head(c, call, c->hook.step.buffer + took, c->hook.step.extent - took))
		pg_run_message(ctx, c, call, PG_OWN_WORDS);
	return 0;
}

#endif
