/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/*
 * postgres/pipeline.h: pipelines of requests. The server flushes at each Sync and each Query, so each
 * ends a request, which starts when the previous one has been answered. The connection has the request
 * that is being read or answered, and the others wait in a map.
 *
 * The server receives again only after it has answered all complete requests. The last request is
 * therefore back in the connection whenever more of it is read.
 */

#ifndef MOORING_PROBE_POSTGRES_PIPELINE_H
#define MOORING_PROBE_POSTGRES_PIPELINE_H

#include "parser.h"

#ifndef QUERY_LEGACY
/* The flags that parsing a request sets. */
#define REQ_QUEUED_FLAGS                                                                            \
	(REQ_UNREAD | REQ_OUTCOME | REQ_UNRESOLVED | REQ_UNCLEAR | REQ_MAY_WRITE | REQ_CHANGES_DB | \
	 REQ_SEVERAL | REQ_SETS | REQ_TRACKED)
#define PG_QUEUED_FLAGS (PG_CANDIDATE | PG_EXECUTED | PG_DIRECT | PG_SYNCED | PG_LOST | PG_PARTIAL)

struct queued_request {
	__u64 text;
	__u64 counted;
	__u32 in;
	__u32 flags;
	__u32 statements;
	__u32 calls;
	__u32 limit;
	__u8 operation;
	__u8 notes;
	__u16 pg_flags;
};

/* An evicted request counts as one whose text is unknown. */
struct {
	__uint(type, BPF_MAP_TYPE_LRU_HASH);
	__uint(max_entries, SIZED_AT_LOAD);
	__type(key, struct request_key);
	__type(value, struct queued_request);
} requests SEC(".maps");

static __always_inline void pg_save_request(const struct connection *c)
{
	struct request_key key = {.connection = c->key, .place = c->queued};
	struct queued_request *q = lookup_or_create(&requests, &key, c->slot, LOSS_UNRESOLVED);

	if (!q)
		return;
	q->text = c->text;
	q->counted = c->counted;
	q->in = c->in;
	q->flags = c->flags & REQ_QUEUED_FLAGS;
	q->pg_flags = c->pg.flags & PG_QUEUED_FLAGS;
	q->statements = c->statements;
	q->calls = c->calls;
	q->limit = c->pg.row_limit;
	q->operation = c->operation;
	q->notes = c->notes & (NOTE_BATCH | NOTE_TRACED);
}

static __always_inline void pg_clear_request(struct connection *c)
{
	c->flags &= ~REQ_QUEUED_FLAGS;
	c->pg.flags &= ~(PG_QUEUED_FLAGS | PG_PIPELINED);
	c->notes &= ~(NOTE_BATCH | NOTE_TRACED);
	c->operation = QUERY_OTHER;
	c->text = 0;
	c->counted = 0;
	c->digest = 0;
	c->statements = 0;
	c->calls = 0;
	c->pg.row_limit = 0;
}

/* pg_load_request restores the next request to be answered. */
static __always_inline void pg_load_request(struct connection *c)
{
	struct request_key key = {.connection = c->key, .place = c->answered};
	const struct queued_request *q = bpf_map_lookup_elem(&requests, &key);

	pg_clear_request(c);
	if (c->answered != c->queued)
		c->pg.flags |= PG_PIPELINED;
	if (!q) {
		c->flags |= REQ_UNREAD | REQ_UNRESOLVED;
		c->pg.flags |= PG_SYNCED | PG_DIRECT;
		c->in = 0;
		return;
	}
	c->text = q->text;
	c->counted = q->counted;
	c->in = q->in;
	c->flags |= q->flags;
	c->pg.flags |= q->pg_flags;
	c->statements = q->statements;
	c->calls = q->calls;
	c->pg.row_limit = q->limit;
	c->operation = q->operation;
	c->notes |= q->notes;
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
	c->answered++;
	c->started = c->sent;
	c->phase = PHASE_REQUEST;
	reset_reply(c);
	c->notes = 0;
	c->flags &= ~REQ_OPEN;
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
