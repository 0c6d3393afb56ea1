/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/*
 * tls/late.h: parses a request after it was counted as unread.
 *
 * NUMA balancing unmaps pages while a statement runs (task_numa_work in kernel/sched/fair.c), and a program
 * cannot fault them in. The next record's header maps the page again, and leaves the plaintext intact. The
 * reply is gone by then, so the request is parsed only for what outlasts it, such as prepared statements.
 */

#ifndef MOORING_PROBE_TLS_LATE_H
#define MOORING_PROBE_TLS_LATE_H

#include "tls/record.h"

/* late_plaintext returns the size of the absent record's plaintext, or 0, and sets c->temp to its address. */
static __always_inline __u64 late_plaintext(struct connection *c, const struct tls_stream *s)
{
	__u64 n = s->length - TLS_TAG, nonce = s->overhead == OVERHEAD_GCM ? TLS_NONCE : 0;
	struct record_ends e = {};

	if (!s->tag || !read_ends(&e, s->address, s->length) || !is_decrypted(s, &e))
		return 0;
	c->temp = s->address + TLS_HEADER + nonce;
	if (s->overhead == OVERHEAD_13 && inner_type(c->temp, &n, e.last) != TLS_DATA)
		return 0;
	return n > nonce ? n - nonce : 0;
}

/* open_late is late_plaintext after a receive of n bytes at address at. Unless it returns 0, call close_late. */
__noinline int open_late(connection_arg of, __u64 at, __u64 n)
{
	struct connection *c = connection_from_arg(of);
	struct tls_stream *s = stream_of(c);
	__u64 size = 0;

	if (!c)
		return 0;
	if (s && at == s->address && n <= TLS_HEADER && c->phase != PHASE_REQUEST && has_rule(c->slot, RULE_TLS_IN_PLACE))
		size = late_plaintext(c, s);
	if (size)
		return size;
	c->history &= ~HISTORY_ABSENT;
	if (speaks_sql(c))
		lose_session(c);
	return 0;
}

/* close_late discards the parsed request. Its result is unknown, and so is whatever it may have changed. */
__noinline int close_late(connection_arg of)
{
	struct connection *c = connection_from_arg(of);

	if (!c)
		return 0;
	c->history &= ~HISTORY_ABSENT;
	if (c->operation == QUERY_AUTH)
		emit_session(NULL, c, c->key, SESSION_UNCLEAR, c->started);
	else if (may_affect_session(c, c->answered == c->queued ? c->operation : QUERY_OTHER))
		lose_session(c);
	c->phase = PHASE_IDLE;
	c->statements = 1; /* see is_unparsed */
	return stop_reading(connection_to_arg(c));
}

#endif
