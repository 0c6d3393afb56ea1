/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/*
 * session.h: reports the SQL requests that may change or use the state of their session, such as
 * SET ROLE, USE and EXECUTE. The agent marks their texts with TEXT_SESSION, and keeps the state.
 */

#ifndef MOORING_PROBE_SESSION_H
#define MOORING_PROBE_SESSION_H

#include "parsers.h"

#ifndef QUERY_LEGACY
/* Bits of session_request.result. session.go repeats them. */
#define RESULT_UNREAD 1 /* this request and later ones may have changed anything */
#define RESULT_BATCH 2
#define RESULT_MOVED 4
#define RESULT_RESET 8
#define RESULT_IDLE 16 /* no transaction is open */
#define RESULT_COMMIT 32
#define RESULT_ROLLBACK 64
#define RESULT_SEVERAL 128

struct session_request {
	struct event_head head;
	__u64 hash;
	__u64 result;
};

#define SESSION_OPERATIONS \
	(1U << QUERY_SET | 1U << QUERY_PREPARE | 1U << QUERY_CALL | 1U << QUERY_OTHER | 1U << QUERY_TLS)

/* may_affect_session rules out most requests without a look-up. */
static __always_inline int may_affect_session(const struct connection *c, __u8 operation)
{
	return ((SESSION_OPERATIONS >> (operation & 31) & 1) |
		(c->flags & (REQ_SEVERAL | REQ_SETS | REQ_TRACKED | CONN_UNCOMMITTED | CONN_LOSS_PENDING))) &&
	       speaks_sql(c);
}

/* send_session_request reports a finished request, and returns whether it could. */
__noinline int send_session_request(connection_arg of, __u64 hash, __u64 result)
{
	struct connection *c = connection_from_arg(of);
	struct session_request *e = NULL;

	if (!c)
		return 0;
	if (ring_has_space(c, WEIGHT_UNCLEAR, sizeof(*e)))
		e = bpf_ringbuf_reserve(&events, sizeof(*e), 0);
	if (!e)
		return 0;
	fill_head(&e->head, c, c->key, EVENT_SESSION);
	e->head.at = c->sent;
	e->head.detail = SESSION_REQUEST;
	e->hash = hash;
	e->result = result | (c->notes & NOTE_BATCH ? RESULT_BATCH : 0) |
		    (c->status == STATUS_IDLE ? RESULT_IDLE : 0) | (c->flags & REQ_COMMIT ? RESULT_COMMIT : 0) |
		    (c->flags & REQ_ROLLBACK ? RESULT_ROLLBACK : 0) | (c->flags & REQ_SEVERAL ? RESULT_SEVERAL : 0);
	bpf_ringbuf_submit(e, batched_wakeup());
	return 1;
}

/* lose_session reports that the state of the session is unknown, unless that was the last report. */
static __always_inline void lose_session(struct connection *c)
{
	if ((c->flags & CONN_UNTRACKED) || send_session_request(connection_to_arg(c), 0, RESULT_UNREAD))
		c->flags = (c->flags | CONN_UNTRACKED) & ~(CONN_UNCOMMITTED | CONN_LOSS_PENDING);
	else
		c->flags |= CONN_LOSS_PENDING;
}

/* hides_change reports whether a request that was not read could have changed a known state. */
static __always_inline int hides_change(const struct connection *c, __u8 operation)
{
	if (operation == QUERY_TLS)
		return c->cached.hash != 0 && !(c->history & HISTORY_ABSENT);
	return (c->flags & REQ_UNREAD) && !protocol_check(c, ONLY_PREPARES) &&
	       (operation == QUERY_SET || operation == QUERY_PREPARE || operation == QUERY_OTHER);
}

/* needs_tracking reports whether the agent needs the result of a request that has executed a text. */
static __always_inline int needs_tracking(struct connection *c, __u8 operation, __u64 hash)
{
	if ((c->flags & CONN_UNCOMMITTED) && (c->status == STATUS_IDLE || (c->flags & REQ_OUTCOME)))
		return 1;
	if (c->notes & NOTE_BATCH)
		return c->flags & REQ_SETS;
	if (!hash)
		return 0;
	if (digest_of_text(c, hash))
		return (c->cached.audit_mask & TEXT_SESSION) != 0;
	return (SESSION_OPERATIONS >> (operation & 31) & 1) || (c->flags & REQ_SEVERAL);
}

/*
 * track_session reports a finished request if it affects the session. It returns whether the agent has
 * to count the request, because only the agent knows what an EXECUTE executes.
 */
__noinline int track_session(connection_arg of, __u32 operation)
{
	struct connection *c = connection_from_arg(of);
	__u64 hash, result;
	int admitted, executes;

	if (!c)
		return 0;
	admitted = c->flags & REQ_TRACKED;
	c->flags &= ~REQ_TRACKED;
	if ((c->flags & CONN_LOSS_PENDING) || hides_change(c, operation)) {
		lose_session(c);
		return 0;
	}
	hash = protocol_check(c, ONLY_PREPARES) ? 0 : counted_text(c);
	result = protocol_check(c, RESETS_SESSION) ? RESULT_RESET : 0;
	if ((c->flags & REQ_CHANGES_DB) && has_trait(c->protocol, TRAIT_USE))
		result = RESULT_MOVED;
	if (!result && !needs_tracking(c, operation, hash))
		return 0;
	if (hash && digest_of_text(c, hash) && !(c->cached.audit_mask & TEXT_SESSION))
		hash = 0;
	executes = hash && operation == QUERY_CALL && !(c->flags & (REQ_SEVERAL | REQ_SETS));
	if (!(admitted || admit_tracking(c->slot)) || !send_session_request(connection_to_arg(c), hash, result)) {
		if (c->flags & REQ_SEVERAL)
			c->flags |= REQ_CHANGES_DB; /* it may contain a USE */
		if (!executes && (result != RESULT_MOVED || (c->flags & REQ_SEVERAL)))
			lose_session(c);
		return 0;
	}
	c->flags &= ~(REQ_CHANGES_DB | CONN_DB_CHANGED | CONN_UNTRACKED | CONN_UNCOMMITTED);
	c->flags |= REQ_TRACKED;
	if (c->status != STATUS_IDLE && has_trait(c->protocol, TRAIT_POSTGRES_SYNTAX))
		c->flags |= CONN_UNCOMMITTED;
	return executes && has_spare_budget(c->slot);
}
#endif

#endif
