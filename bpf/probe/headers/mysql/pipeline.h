/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/*
 * mysql/pipeline.h: queues the commands that a server receives before it has answered the previous one.
 * Each is a request: see queue.h. commands.h adds them, and replies.h finishes them.
 *
 * Between two system calls, the connection has the oldest request. A gateway may receive at any time, so
 * the newest replaces it while a receive is parsed.
 */

#ifndef MOORING_PROBE_MYSQL_PIPELINE_H
#define MOORING_PROBE_MYSQL_PIPELINE_H

#include "mysql/request.h"
#include "queue.h"

/* The bits of connection.flags that a command sets in addition to REQ_QUEUED_FLAGS. */
#define MYSQL_REQ_FLAGS (REQ_OPEN | REQ_STARTS_STREAM)

static __always_inline __u16 mysql_backlog(const struct connection *c)
{
	return c->queued - c->answered;
}

static __always_inline void mysql_clear_request(struct connection *c)
{
	clear_request(c);
	c->flags &= ~MYSQL_REQ_FLAGS;
	c->mysql.flags = 0;
}

/* mysql_save_request moves the connection's request to the map. */
__noinline int mysql_save_request(connection_arg of, __u32 place)
{
	struct connection *c = connection_from_arg(of);
	struct queued_request *q;

	if (!c)
		return 0;
	q = save_request(c, place);
	if (q) {
		q->flags |= c->flags & MYSQL_REQ_FLAGS;
		q->protocol_flags = c->mysql.flags;
		q->argument = c->mysql.flags & MYSQL_DEFERRED ? c->mysql.statement : c->prepared;
		q->prepared_text = c->prepared_text;
	}
	mysql_clear_request(c);
	return 0;
}

/* mysql_load_request moves a request back to the connection. */
__noinline int mysql_load_request(connection_arg of, __u32 place)
{
	struct connection *c = connection_from_arg(of);
	const struct queued_request *q;

	if (!c)
		return 0;
	mysql_clear_request(c);
	c->prepared = QUERY_OTHER;
	c->prepared_text = 0;
	q = load_request(c, place);
	if (!q) {
		count_loss(c->slot, LOSS_UNRESOLVED);
		return 0;
	}
	c->mysql.flags = q->protocol_flags;
	c->prepared_text = q->prepared_text;
	if (c->mysql.flags & MYSQL_DEFERRED)
		c->mysql.statement = q->argument;
	else
		c->prepared = q->argument;
	/* An entry that was used would otherwise outlive those that still wait. */
	bpf_map_delete_elem(&requests, &(struct request_key){.connection = c->key, .place = place});
	return 0;
}

/* mysql_add_request makes the connection ready for a new command. */
static __always_inline void mysql_add_request(struct connection *c)
{
	if (c->phase == PHASE_IDLE)
		return;
	mysql_save_request(connection_to_arg(c), c->queued);
	c->queued++;
	if (!mysql_pipelined(c))
		c->mysql.replies.stage = MYSQL_AT_REPLY;
}

/* mysql_resolve gives an execution or a fetch the statement with the given ID. */
static __always_inline void mysql_resolve(struct connection *c, __u32 number)
{
	if (c->operation == QUERY_FETCH)
		mysql_fetch(c, number);
	else
		mysql_executed(c, c->key, number);
}

/* mysql_next_request starts the request that follows the one just counted, or ends the pipeline. */
__noinline int mysql_next_request(connection_arg of)
{
	struct connection *c = connection_from_arg(of);

	if (!c)
		return 0;
	if (!mysql_backlog(c)) {
		c->mysql.replies = (struct mysql_replies){};
		return 0;
	}
	advance_queue(c);
	mysql_load_request(connection_to_arg(c), c->answered);
	c->mysql.replies.stage = MYSQL_AT_REPLY;
	c->out = c->mysql.replies.size; /* the header that has ended the previous reply */
	if (c->mysql.flags & MYSQL_DEFERRED)
		mysql_resolve(c, c->mysql.statement);
	c->mysql.flags &= ~MYSQL_DEFERRED;
	return 0;
}

/* mysql_drop_backlog ends a pipeline. Each request behind the current one counts as a loss. */
__noinline int mysql_drop_backlog(connection_arg of, __u32 why)
{
	struct connection *c = connection_from_arg(of);
	struct server_traffic *t = c ? traffic_of(c->slot) : NULL;
	struct server_rules *r = c ? rules_of(c->slot) : NULL;

	if (!c || !t || !r)
		return 0;
	add_nonzero(&t->lost[why == LOSS_ABORTED ? LOSS_ABORTED : LOSS_UNPARSED], mysql_backlog(c));
	if (r->audit)
		add_nonzero(&t->lost[LOSS_AUDIT], mysql_backlog(c));
	c->queued = c->answered;
	c->mysql.replies = (struct mysql_replies){};
	c->mysql.commands.flags &= ~MYSQL_ARRIVING;
	c->mysql.row_remaining = 0;
	forget_long_text(c);
	return 0;
}

/* mysql_drop_pipeline also drops the current request. */
static __always_inline void mysql_drop_pipeline(struct connection *c, enum query_loss why)
{
	mysql_drop_backlog(connection_to_arg(c), why);
	count_loss(c->slot, why);
	if (why == LOSS_UNPARSED)
		count_audit_gap(c);
	audit_unanswered(connection_to_arg(c));
	c->phase = PHASE_IDLE;
}

/* The receives in a row that may find the same number of unanswered commands. */
#define MYSQL_STEADY_RECEIVES 32

/*
 * mysql_missed_reply is called when new commands join a pipeline. If it neither grows nor drains, a reply
 * was missed, and each later one would go to the wrong command for as long as the connection lasts.
 */
static __always_inline int mysql_missed_reply(struct connection *c)
{
	struct mysql_replies *r = &c->mysql.replies;

	r->steady = r->backlog == (__u8)mysql_backlog(c) ? r->steady + 1 : 0;
	r->backlog = mysql_backlog(c);
	return r->steady >= MYSQL_STEADY_RECEIVES;
}

#endif
