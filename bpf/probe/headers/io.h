/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/*
 * io.h: drives the state machine in programs with loops and global functions (Linux 5.10).
 * query_legacy.bpf.c uses tail calls instead.
 */

#ifndef MOORING_PROBE_IO_H
#define MOORING_PROBE_IO_H

#include "flow.h"
#include "reclassify.h"
#include "tls.h"

__noinline int read_reply(connection_arg of, __u64 at, __u64 extent, __u64 n)
{
	struct connection *c = connection_from_arg(of);

	return c ? process_send(c, c->key, at, extent, n, TRAIT_SQL | TRAIT_NOSQL) : 0;
}

__noinline int read_trailing_error(connection_arg of, __u64 at, __u64 n)
{
	struct connection *c = connection_from_arg(of);

	if (c)
		check_trailing_error(c, at, n);
	return 0;
}

__noinline int count_in_transaction(connection_arg of)
{
	struct connection *c = connection_from_arg(of);

	if (c)
		track_transaction(c, c->key, digest_of(c, final_operation(c)));
	return 0;
}

__noinline int count_request(connection_arg of)
{
	struct connection *c = connection_from_arg(of);

	if (!c)
		return 0;
	protocol_handle(c, ON_REPLY_END, 0);
	time_finalize(c);
	finish(NULL, c, c->key);
	if (unlikely(in_transaction(c))) {
		if (unlikely(c->detached) && c->status > STATUS_IDLE)
			count_detached(connection_to_arg(c));
		count_in_transaction(connection_to_arg(c));
	}
	protocol_handle(c, ON_COUNTED, 0);
	return 0;
}

/* finish_now counts the request that has been answered. Its two steps do not fit on the stack together. */
static __always_inline void finish_now(struct connection *c)
{
	if (c->answered == c->queued)
		close_members(c);
	count_request(connection_to_arg(c));
}

/* audit_unanswered audits a request that the server may have executed without a reply. */
__noinline int audit_unanswered(connection_arg of)
{
	struct connection *c = connection_from_arg(of);
	struct server_rules *r = c ? rules_of(c->slot) : NULL;
	__u8 operation, why;

	if (!c || !r || r->slot != c->slot || !r->audit)
		return 0;
	operation = final_operation(c);
	why = audit_reasons(c, operation, r->audit);
	if (!why)
		return 0;
	c->sent = bpf_ktime_get_ns();
	if (!c->first)
		c->first = c->sent;
	c->counted = 0;
	c->notes &= ~NOTE_BATCH;
	emit_record(NULL, c, c->key, c->text, operation, digest_of(c, operation), why | RECORD_ABORTED);
	return 0;
}

/* read_missing appends n received bytes to a long text, and assigns the complete text to its statement. */
__noinline int read_missing(connection_arg of, __u64 at, __u64 n)
{
	struct connection *c = connection_from_arg(of);
	__u64 hash = c ? read_more_text(c, at, n) : 0;

	if (!c || !hash)
		return 0;
	c->temp = 0;
	emit_if_unknown(NULL, c, c->key, hash, c->operation, c->awaited != AWAITED_QUERY);
	if (c->awaited == AWAITED_NAMED)
		protocol_handle(c, ON_NAMED_TEXT, hash);
	else if (c->awaited != AWAITED_QUERY)
		c->prepared_text = hash;
	if (c->awaited == AWAITED_QUERY || c->awaited == AWAITED_BOTH)
		set_text(c, hash);
	return 0;
}

/* finish_previous finishes the requests that n received bytes end: see ends_previous. */
static __always_inline void finish_previous(struct connection *c, __u64 n)
{
	if (ends_previous(c, n))
		finish_now(c);
	if (protocol_check(c, REQUEST_SKIPPED))
		protocol_handle(c, ON_SKIPPED, 1);
}

/* parse_received parses n bytes at address at, for which record_receive has returned wanted. */
static __always_inline void parse_received(struct connection *c, __u64 at, __u64 n, int wanted)
{
	if (unlikely(c->missing) && !protocol_check(c, READS_MISSING_TEXT)) {
		read_missing(connection_to_arg(c), at, n);
		if (!c->missing && speaks_sql(c))
			reclassify(connection_to_arg(c));
	}
	dispatch(c->protocol, read_request, c, at, n, wanted);
}

/* read_sent handles n > 0 sent bytes: see process_send. */
static __always_inline void read_sent(struct connection *c, __u64 at, __u64 extent, __u64 n)
{
	int known;

	/* Most sends on a node are not replies. */
	if (unlikely(c->phase == PHASE_IDLE) && c->started && !(c->flags & (CONN_STREAM | CONN_UNSYNCED)) &&
	    !is_unparsed(c) && !may_be_farewell(c, n) && !protocol_check(c, REPLY_UNTIMED))
		return;
	known = read_reply(connection_to_arg(c), at, extent, n);
	if (!dispatch(c->protocol, count_rows, c, at, extent, n) && unlikely(known & SENT_MAYBE_ERROR))
		read_trailing_error(connection_to_arg(c), at, extent < n ? extent : n);
	if (known & SENT_ALL)
		finish_now(c);
}

#endif
