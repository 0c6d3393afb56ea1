/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/*
 * transaction.h: times transactions by the status in the server's replies.
 *
 * PostgreSQL and recent MySQL detach a prepared transaction from its session, and report the session as
 * idle. The next second phase on that connection supplies the outcome. If the connection first starts
 * another transaction or closes, the outcome is unknown, and the duration ends with the first phase.
 */

#ifndef MOORING_PROBE_TRANSACTION_H
#define MOORING_PROBE_TRANSACTION_H

#include "template.h"

static __always_inline void count_transaction(struct connection *c, __u64 connection, __u32 outcome)
{
	struct digest_key key = {.slot = c->slot, .digest = outcome};
	struct distribution *d = lookup_or_create(&transactions, &key, c->slot, LOSS_OPERATIONS_FULL);

	if (d)
		distribute(d, c->replied_at - c->transaction);
	count_template(connection, c->slot, outcome);
	c->transaction = 0;
	c->detached = 0;
}

#ifndef QUERY_LEGACY
/* count_detached counts a prepared transaction whose second phase was not seen, if there is one. */
__noinline int count_detached(connection_arg of)
{
	struct connection *c = connection_from_arg(of);

	if (c && c->detached)
		count_transaction(c, c->key, OUTCOME_UNKNOWN);
	return 0;
}
#endif

/* is_whole_transaction reports whether other statements precede the request's COMMIT or ROLLBACK. */
static __always_inline int is_whole_transaction(const struct connection *c __maybe_unused)
{
#ifdef QUERY_LEGACY
	return 0;
#else
	return unlikely(c->flags & REQ_OUTCOME) && c->status == STATUS_IDLE && !c->error &&
	       !(c->flags & REQ_TWO_PHASE) && ((c->flags & REQ_SEVERAL) || c->statements > 1);
#endif
}

/* in_transaction reports whether a finished request needs track_transaction. */
static __always_inline int in_transaction(const struct connection *c)
{
	return c->transaction || c->status > STATUS_IDLE || is_whole_transaction(c);
}

static __always_inline __u32 outcome_of(const struct connection *c)
{
	if (c->flags & REQ_COMMIT)
		return OUTCOME_COMMIT;
	return c->flags & REQ_ROLLBACK ? OUTCOME_ROLLBACK : OUTCOME_UNKNOWN;
}

/* track_transaction records the effect of a finished request. Call count_detached first if it opens a transaction. */
static __always_inline void track_transaction(struct connection *c, __u64 key, __u32 digest)
{
	/* A plain COMMIT or ROLLBACK, as pools send it, does not affect a prepared transaction. */
	if (unlikely(c->detached) &&
	    (c->status != STATUS_IDLE || !(c->flags & REQ_TWO_PHASE) || outcome_of(c) == OUTCOME_UNKNOWN))
		return;
	if (!c->transaction) {
		c->transaction = c->started;
		c->replied_at = 0;
	}
	/* The transaction may end unseen, so the time that follows is not known to be idle in it. */
	if (unlikely(digest == DIGEST_TLS)) {
		c->replied_at = 0;
		return;
	}
	add_to_trail(c, key, digest);
	c->replied_at = c->sent;
	if (c->status != STATUS_IDLE)
		return;
#ifndef QUERY_LEGACY
	if ((c->flags & REQ_OUTCOME) == REQ_TWO_PHASE) {
		c->detached = 1;
		return;
	}
#endif
	count_transaction(c, key, outcome_of(c));
}

#endif
