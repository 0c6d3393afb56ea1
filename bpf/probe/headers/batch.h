/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/*
 * batch.h: requests that execute several statements and get one reply. Executions of one text share
 * the request's time. Different texts each count as a call without time, and the time goes to a batch,
 * which is identified by the set of its members.
 */

#ifndef MOORING_PROBE_BATCH_H
#define MOORING_PROBE_BATCH_H

#include "record.h"

/* Values of connection.members. */
#define MEMBER_NONE 0
#define MEMBER_LEAD 1 /* BEGIN or SAVEPOINT, which drivers prepend; it does not make a batch */
#define MEMBER_TIMED 2

#ifndef QUERY_LEGACY
/* The batch that each connection is receiving. */
struct {
	__uint(type, BPF_MAP_TYPE_LRU_HASH);
	__uint(max_entries, SIZED_AT_LOAD);
	__type(key, __u64);
	__type(value, struct batch_event);
} batches SEC(".maps");

/* count_untimed counts connection.run calls of a text without their time, and returns its digest or 0. */
__noinline __u32 count_untimed(connection_arg of, __u64 text, __u32 operation)
{
	struct connection *c = connection_from_arg(of);
	struct digest_value *v;
	__u32 digest;

	if (!c)
		return 0;
	digest = text ? digest_of_text(c, text) : DIGEST_UNSAMPLED;
	if (!c->run)
		return digest;
	v = digest ? digest_counters(c, digest) : NULL;
	if (!v) {
		digest = 0;
		if (!emit_uncounted(NULL, c, c->key, text, operation, RECORD_BATCHED))
			v = digest_counters(c, DIGEST_UNSAMPLED);
	}
	if (v)
		__sync_fetch_and_add(&v->batched, c->run);
	return digest;
}

/* join_batch counts the last member's calls and adds it to the connection's batch, which it returns. */
static __always_inline struct batch_event *join_batch(struct connection *c)
{
	__u64 member = count_untimed(connection_to_arg(c), c->member, c->member_operation), key = c->key;
	struct batch_event *b = lookup_or_create(&batches, &key, c->slot, LOSS_DIGESTS_FULL);

	if (!member)
		member = c->member;
	if (b && !(c->notes & NOTE_BATCH))
		b->count = b->hash = 0;
	c->notes |= NOTE_BATCH;
	if (!b)
		return NULL;
#pragma unroll
	for (__u64 i = 0; i < BATCH_MEMBERS; i++) {
		if (i == b->count) {
			b->members[i] = member;
			b->count++;
			b->hash += mix(SHAPE_SEED, member, SHAPE_SEED | 1); /* a sum ignores the order */
		}
		if (b->members[i] == member)
			return b;
	}
	b->count = BATCH_MEMBERS + 1;
	return b;
}

/* flush_member is called when a different statement follows the last one. */
__noinline int flush_member(connection_arg of)
{
	struct connection *c = connection_from_arg(of);

	if (c && c->members == MEMBER_LEAD)
		count_untimed(connection_to_arg(c), c->member, c->member_operation);
	else if (c)
		join_batch(c);
	return 0;
}

/*
 * add_member records that the request executes a text, which is 0 if unknown. See MEMBER_LEAD for
 * may_lead.
 */
static __always_inline void add_member(struct connection *c, __u64 text, __u8 operation, int may_lead)
{
	int lead = may_lead && c->members != MEMBER_TIMED;

	if (c->members && text == c->member) {
		c->run++;
		return;
	}
	if (c->members)
		flush_member(connection_to_arg(c));
	c->members = lead ? MEMBER_LEAD : MEMBER_TIMED;
	c->member = text;
	c->member_operation = operation < QUERY_OPERATIONS ? operation : QUERY_OTHER;
	c->run = 1;
}

/* name_batch hashes the request's batch, and reports it if the agent does not know it. */
__noinline int name_batch(connection_arg of)
{
	struct connection *c = connection_from_arg(of);
	struct batch_event *b = c ? join_batch(c) : NULL;

	if (!c)
		return 0;
	c->counted = 0;
	if (!b)
		return 0;
	c->counted = b->hash = (b->hash + b->count) | 1ULL << 63;
	if (digest_of_text(c, c->counted))
		return 0;
	fill_head(&b->head, c, c->key, EVENT_BATCH);
	if (!charge_budget(c->slot, bpf_ktime_get_ns(), WEIGHT_PLAIN, 1))
		count_loss(c->slot, LOSS_BUDGET);
	else if (!ring_has_space(c, WEIGHT_PLAIN, sizeof(*b)) || urgent_output(NULL, b, sizeof(*b)))
		count_loss(c->slot, LOSS_TEXTS);
	return 0;
}

/* close_members decides what a request counts under, once all its statements have been received. */
static __always_inline void close_members(struct connection *c)
{
	if (likely(!c->members))
		return;
	if (c->notes & NOTE_BATCH) {
		name_batch(connection_to_arg(c));
	} else {
		c->calls = c->run;
		c->notes |= c->run ? 0 : NOTE_REST;
		c->counted = c->member != c->text ? c->member : 0;
	}
	c->members = MEMBER_NONE;
}
#endif

#endif
