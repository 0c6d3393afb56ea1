/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/*
 * postgres/pipeline.h: pipelines of requests. The server flushes at each Sync and each Query, so each
 * ends a request: see queue.h.
 *
 * The server receives again only after it has answered all complete requests. The last request is
 * therefore back in the connection whenever more of it is read.
 */

#ifndef MOORING_PROBE_POSTGRES_PIPELINE_H
#define MOORING_PROBE_POSTGRES_PIPELINE_H

#include "queue.h"

#ifndef QUERY_LEGACY
#define PG_QUEUED_FLAGS (PG_CANDIDATE | PG_EXECUTED | PG_DIRECT | PG_SYNCED | PG_LOST | PG_PARTIAL)

static __always_inline void pg_save_request(const struct connection *c)
{
	struct queued_request *q = save_request(c, c->queued);

	if (!q)
		return;
	q->protocol_flags = c->pg.flags & PG_QUEUED_FLAGS;
	q->argument = c->pg.row_limit;
}

static __always_inline void pg_clear_request(struct connection *c)
{
	clear_request(c);
	c->pg.flags &= ~(PG_QUEUED_FLAGS | PG_PIPELINED);
	c->pg.row_limit = 0;
}

/* pg_load_request restores the next request to be answered. */
static __always_inline void pg_load_request(struct connection *c)
{
	const struct queued_request *q;

	pg_clear_request(c);
	if (c->answered != c->queued)
		c->pg.flags |= PG_PIPELINED;
	q = load_request(c, c->answered);
	if (!q) {
		c->pg.flags |= PG_SYNCED | PG_DIRECT;
		return;
	}
	c->pg.flags |= q->protocol_flags;
	c->pg.row_limit = q->argument;
}

/* pg_queue_request saves a complete request, because another starts in the left bytes that remain. */
__noinline int pg_queue_request(connection_arg of, __u64 left)
{
	struct connection *c = connection_from_arg(of);

	if (!c)
		return 0;
	close_members(c);
	c->in -= left;
	pg_save_request(c);
	pg_clear_request(c);
	c->in = left;
	c->queued++;
	return 0;
}

/* pg_start_pipeline returns to the first of the requests in one receive. */
__noinline int pg_start_pipeline(connection_arg of)
{
	struct connection *c = connection_from_arg(of);

	if (c) {
		pg_save_request(c);
		pg_load_request(c);
	}
	return 0;
}

/* pg_next_request starts the request of a pipeline that follows the one just answered. */
static __always_inline void pg_next_request(struct connection *c)
{
	advance_queue(c);
	c->pg.flags &= ~PG_ROWS;
	pg_load_request(c);
}

/*
 * pg_is_skipped reports whether a server that receives again has passed a complete request of a
 * pipeline without a reply, as it does with a Query after an error.
 */
static __always_inline int pg_is_skipped(const struct connection *c)
{
	if (!c->queued || c->phase != PHASE_REQUEST || (c->flags & REQ_OPEN))
		return 0;
	return c->answered != c->queued ||
	       ((c->pg.flags & PG_SYNCED) && !c->pg.remaining && !c->pg.header_size && !c->first);
}

/*
 * pg_skip_request drops a skipped request, and returns whether there was one. With counts, its
 * statements count without time.
 */
__noinline int pg_skip_request(connection_arg of, __u32 counts)
{
	struct connection *c = connection_from_arg(of);
	__u32 run;

	if (!c || !pg_is_skipped(c))
		return 0;
	if (c->answered == c->queued)
		close_members(c);
	run = c->run;
	c->run = c->calls ? c->calls : 1;
	if (!counts)
		count_loss(c->slot, LOSS_ABORTED);
	else if ((c->pg.flags & PG_EXECUTED) && !(c->notes & NOTE_BATCH))
		count_untimed(connection_to_arg(c), counted_text(c), c->operation);
	c->run = run;
	audit_unanswered(connection_to_arg(c));
	c->phase = PHASE_IDLE;
	c->sent = bpf_ktime_get_ns();
	if (c->answered != c->queued)
		pg_next_request(c);
	return 1;
}

/* This many skipped requests are dropped individually, and the rest together. */
#define PG_SKIPPED 128

__noinline int pg_skip_requests(connection_arg of, __u32 counts)
{
	struct connection *c = connection_from_arg(of);

	if (!c)
		return 0;
	for (int i = 0; i < PG_SKIPPED; i++)
		if (!pg_skip_request(connection_to_arg(c), counts))
			return 0;
	count_loss(c->slot, LOSS_ABORTED);
	count_audit_gap(c);
	c->phase = PHASE_IDLE;
	c->flags |= CONN_UNSYNCED;
	return 0;
}
#endif

#endif
