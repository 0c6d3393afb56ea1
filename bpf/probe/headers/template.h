/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/*
 * template.h: the statements of a transaction, and the idle time between them.
 *
 * A template is a transaction's distinct digests in the order of their first use, so a loop of any
 * length collapses. A request becomes a step only when the next one finishes. Its idle time is known
 * by then, and the agent has had time to assign a digest to a new text.
 */

#ifndef MOORING_PROBE_TEMPLATE_H
#define MOORING_PROBE_TEMPLATE_H

#include "record.h"

/* The last of these steps combines all further digests. */
#define TEMPLATE_STEPS 15

/* The template of transactions that were not seen in full or found no room. */
#define TEMPLATE_OTHER 0

struct trail_step {
	__u32 digest;
	__u32 calls;
	__u64 busy; /* ns */
	__u64 idle;
};

/* trail is the transaction in progress on one connection. */
struct trail {
	__u64 replied_at; /* differs from that of the connection if the trail is stale */
	__u64 hash;       /* of the digests in steps */
	__u64 text;       /* of last */
	__u64 preparing;  /* ns of requests without a statement, which count for the next one */
	__u32 statements;
	__u16 count; /* of steps */
	__u16 partial;
	struct trail_step last;
	struct trail_step steps[TEMPLATE_STEPS];
};

struct template_step {
	__u64 digest; /* 0 if the step is unused */
	__u64 calls;
	__u64 busy;
	__u64 idle;
};

struct template_value {
	__u64 outcomes[OUTCOME_ROLLBACK + 1];
	__u64 statements;
	struct template_step steps[TEMPLATE_STEPS + 1]; /* the last one has ended the transaction */
};

/* An entry outlives its transaction, because adding and deleting it would cost more than all the rest. */
struct {
	__uint(type, BPF_MAP_TYPE_LRU_HASH);
	__uint(max_entries, SIZED_AT_LOAD);
	__type(key, __u64); /* as in connections */
	__type(value, struct trail);
} trails SEC(".maps");

struct {
	__uint(type, BPF_MAP_TYPE_HASH);
	__uint(max_entries, SIZED_AT_LOAD);
	__type(key, struct digest_key); /* digest is the template's hash here */
	__type(value, struct template_value);
} templates SEC(".maps");

static __always_inline __u64 extend_hash(__u64 hash, __u32 digest)
{
	return (hash ^ hash >> 32 ^ digest) * 0x9e3779b97f4a7c15ULL;
}

/* merge_last adds the last request to the step of its digest. */
static __always_inline void merge_last(struct trail *t, __u32 digest)
{
	struct trail_step *s;
	__u64 i;

#pragma unroll
	for (i = 0; i < TEMPLATE_STEPS - 1; i++)
		if (i == t->count || t->steps[i].digest == digest)
			break;
	asm volatile("" : "+r"(i));
	if (i >= TEMPLATE_STEPS)
		return;
	s = &t->steps[i];
	if (i == t->count) {
		*s = t->last;
		s->digest = i == TEMPLATE_STEPS - 1 ? DIGEST_OTHER : digest;
		t->hash = extend_hash(t->hash, s->digest);
		t->count++;
		return;
	}
	s->calls += t->last.calls;
	s->busy += t->last.busy;
	s->idle += t->last.idle;
}

/* charge_idle adds the time since the previous reply to a digest, and returns that time. */
static __always_inline __u64 charge_idle(struct connection *c, __u32 digest)
{
	struct digest_key key = {.slot = c->slot, .digest = digest};
	struct digest_value *v = bpf_map_lookup_elem(&digests, &key);
	__u64 idle = c->started > c->replied_at ? c->started - c->replied_at : 0;

	if (v)
		__sync_fetch_and_add(&v->idle, idle);
	return idle;
}

/* add_to_trail records a finished request of the open transaction. Its digest is 0 if that is not known yet. */
static __always_inline void add_to_trail(struct connection *c, __u64 key, __u32 digest)
{
	struct trail *t = lookup_or_create(&trails, &key, c->slot, LOSS_DIGESTS_FULL);

	if (!t)
		return;
	if (!c->replied_at || t->replied_at != c->replied_at) {
		__builtin_memset(t, 0, __builtin_offsetof(struct trail, steps));
		t->partial = c->transaction != c->started;
	}
	if (c->replied_at) {
		if (unlikely(!c->preceding))
			c->preceding = (t->text ? digest_of_text(c, t->text) : 0) ?: DIGEST_UNSAMPLED;
		t->last.idle += charge_idle(c, c->preceding);
		if (digest == DIGEST_NONE && c->status != STATUS_IDLE) {
			t->preparing += c->sent - c->started;
			t->replied_at = c->sent;
			return;
		}
		merge_last(t, c->preceding);
	}
	t->last.digest = digest ?: DIGEST_UNSAMPLED;
	t->last.calls = c->calls ?: 1;
	t->last.busy = t->preparing + c->sent - c->started;
	t->last.idle = t->preparing = 0;
	t->statements += c->statements ?: 1;
	t->text = counted_text(c);
	t->replied_at = c->sent;
	c->preceding = digest;
}

static __always_inline void count_step(struct template_step *sum, const struct trail_step *s)
{
	sum->digest = s->digest;
	__sync_fetch_and_add(&sum->calls, s->calls);
	__sync_fetch_and_add(&sum->busy, s->busy);
	__sync_fetch_and_add(&sum->idle, s->idle);
}

/* count_template adds the trail of a connection to its template. */
QUERY_FUNCTION int count_template(__u64 connection, __u32 slot, __u64 outcome)
{
	struct trail *t = bpf_map_lookup_elem(&trails, &connection);
	struct digest_key key = {.slot = slot, .digest = TEMPLATE_OTHER};
	struct template_value *v;

	if (!t)
		return 0;
	if (!t->partial)
		key.digest = extend_hash(t->hash, t->last.digest) >> 32 | 1;
	v = bpf_map_lookup_elem(&templates, &key);
	if (unlikely(!v)) {
		if (has_room(slot, TABLE_TEMPLATES))
			count_entry(slot, TABLE_TEMPLATES, 1);
		else
			key.digest = TEMPLATE_OTHER;
		v = lookup_or_create(&templates, &key, slot, LOSS_DIGESTS_FULL);
		if (!v)
			return 0;
	}
#pragma unroll
	for (int i = 0; i < TEMPLATE_STEPS; i++) {
		if (i == t->count)
			break;
		count_step(&v->steps[i], &t->steps[i]);
	}
	count_step(&v->steps[TEMPLATE_STEPS], &t->last);
	__sync_fetch_and_add(&v->statements, t->statements);
	/* This comes last, so that the agent finds the digests in any template with calls. */
	at_most(outcome, OUTCOME_ROLLBACK);
	__sync_fetch_and_add(&v->outcomes[outcome], 1);
	return 0;
}

#endif
