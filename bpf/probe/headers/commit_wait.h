/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/*
 * commit_wait.h: recognizes sleep for a flush that another thread performs: a log writer, or the leader
 * of a group commit. A hook on wake-ups would slow the whole node, so the evidence is the timing: a
 * write ends its transaction right after flushes of its server.
 */

#ifndef MOORING_PROBE_COMMIT_WAIT_H
#define MOORING_PROBE_COMMIT_WAIT_H

#include "arrival.h"
#include "text.h"
#include "waits.h"

/* A commit waits for the flush in progress and for its own, in each log. */
#define LOG_FLUSHES 2

/* The time that threads may take to pass a commit to each other, if they wait for a CPU. */
#define HANDOFF_NS (25 * MS)

static __always_inline int may_commit(const struct connection *c)
{
	return ((DOES_WRITE | 1U << QUERY_TXN | 1U << QUERY_DDL) >> (c->operation & 31)) & 1;
}

/* flush_before returns the nth newest flush, counting from 1. */
static __always_inline const struct flush *flush_before(const struct recent_flushes *all, __u64 n)
{
	return &all->ring[(all->count - n) % FLUSHES];
}

/* flush_time returns for how long other threads were in the flushes that led up to the reply. */
static __always_inline __u64 flush_time(const struct connection *c, const struct recent_flushes *all)
{
	__u64 until = c->sent, total = 0;

#pragma nounroll
	for (__u64 n = 1; n <= 2 * LOG_FLUSHES; n++) {
		const struct flush *f = flush_before(all, n);
		__u64 from = f->start > work_started(c) ? f->start : work_started(c);
		__u64 to = f->end < until ? f->end : until;

		if (from >= to || until - to > HANDOFF_NS + c->spent.run_queue)
			continue;
		/* After its own flush, a commit can only be waiting for something else, such as a replica. */
		total = f->thread == c->mark.thread ? 0 : total + to - from;
		until = from;
	}
	return total;
}

/* is_plain_commit reports whether a request is known to commit, and spans no more flushes than that takes. */
static __always_inline int is_plain_commit(const struct connection *c, const struct recent_flushes *all)
{
	__u64 needed = has_trait(c->protocol, TRAIT_TWO_LOGS) ? 2 * LOG_FLUSHES : LOG_FLUSHES;

	return may_commit(c) && c->status == STATUS_IDLE && flush_before(all, needed + 1)->end < work_started(c);
}

/* explain_commit reclassifies the sleep of a finished request that may have waited for its commit. */
__noinline int explain_commit(connection_arg of)
{
	struct connection *c = connection_from_arg(of);
	struct recent_flushes *all = c ? flushes_of(c->slot) : NULL;
	__u64 flushing;

	if (!c || !all || c->error || c->status > STATUS_IDLE)
		return 0;
	flushing = flush_time(c, all);
	if (flushing > c->spent.asleep)
		flushing = c->spent.asleep;
	c->spent.asleep -= flushing;
	if (is_plain_commit(c, all))
		c->spent.disk += flushing;
	else
		c->spent.unattributed += flushing;
	/* A log writer may write without a flush, but not for a read or for a thread that flushes itself. */
	if (!flushing && (!may_commit(c) || c->spent.disk))
		return 0;
	if (c->spent.asleep > HANDOFF_NS || flush_before(all, FLUSHES)->end > work_started(c))
		return 0;
	c->spent.unattributed += c->spent.asleep;
	c->spent.asleep = 0;
	return 0;
}

#endif
