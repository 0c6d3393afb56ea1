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

#include "counters.h"

static __always_inline void count_transaction(struct connection *c, __u32 outcome, __u64 end)
{
	struct digest_key key = {.slot = c->slot, .digest = outcome};
	struct distribution *d = lookup_or_create(&transactions, &key, c->slot, LOSS_OPERATIONS_FULL);

	if (d)
		distribute(d, end - c->transaction);
	c->transaction = 0;
	c->detached_at = 0;
}

#ifndef QUERY_LEGACY
/* count_detached counts a prepared transaction whose second phase was not seen, if there is one. */
__noinline int count_detached(connection_arg of)
{
	struct connection *c = connection_from_arg(of);

	if (c && c->detached_at)
		count_transaction(c, OUTCOME_UNKNOWN, c->detached_at);
	return 0;
}

/* is_whole_transaction reports whether other statements precede the request's COMMIT or ROLLBACK. */
static __always_inline int is_whole_transaction(const struct connection *c)
{
	return !c->error && !(c->flags & REQ_TWO_PHASE) && ((c->flags & REQ_SEVERAL) || c->statements > 1);
}
#endif

/* track_transaction records the effect of a finished request on the transaction. */
static __always_inline void track_transaction(struct connection *c)
{
	__u32 outcome = OUTCOME_UNKNOWN;

	if (c->status == STATUS_UNKNOWN)
		return;
	if (c->status != STATUS_IDLE) {
#ifndef QUERY_LEGACY
		if (unlikely(c->detached_at))
			count_detached(connection_to_arg(c));
#endif
		if (!c->transaction)
			c->transaction = c->started;
		return;
	}
#ifndef QUERY_LEGACY
	if (unlikely(c->flags & REQ_OUTCOME) && !c->transaction && is_whole_transaction(c))
		c->transaction = c->started;
#endif
	if (!c->transaction)
		return;
#ifndef QUERY_LEGACY
	if ((c->flags & REQ_OUTCOME) == REQ_TWO_PHASE) {
		if (!c->detached_at)
			c->detached_at = c->sent;
		return;
	}
	/* A plain COMMIT or ROLLBACK, as pools send it, does not affect a prepared transaction. */
	if (c->detached_at && !(c->flags & REQ_TWO_PHASE))
		return;
#endif
	if (c->flags & REQ_COMMIT)
		outcome = OUTCOME_COMMIT;
	else if (c->flags & REQ_ROLLBACK)
		outcome = OUTCOME_ROLLBACK;
	count_transaction(c, outcome, c->sent);
}

#endif
