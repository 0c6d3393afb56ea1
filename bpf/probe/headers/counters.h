/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/* counters.h: adds durations to histograms. */

#ifndef MOORING_PROBE_COUNTERS_H
#define MOORING_PROBE_COUNTERS_H

#include "histogram.h"
#include "maps.h"

/* coarse_bucket converts a bucket index from schema 3 to schema 1, which merges four buckets. */
static __always_inline __u64 coarse_bucket(__u64 native)
{
	return (native + 3) >> 2;
}

static __always_inline void count_coarse(__u64 *coarse, __u64 native, __u64 calls)
{
	__u64 i = coarse_bucket(native);

	forget_bounds(i);
	if (i < COARSE_BUCKETS)
		__sync_fetch_and_add(&coarse[i], calls);
}

static __always_inline void distribute(struct distribution *d, __u64 ns)
{
	__sync_fetch_and_add(&d->sum, ns);
	count_coarse(d->coarse, native_bucket(ns), 1);
}

/* classic_bucket is classic_index, with less work for the durations that most statements have. */
static __always_inline __u64 classic_bucket(__u64 ns)
{
	if (unlikely(ns > 500 * US))
		return classic_index(ns);
	return above(ns, 50 * US) + above(ns, 100 * US) + above(ns, 250 * US);
}

/* count_parts adds the sums and the first byte of a request whose reply took several sends. */
static __always_inline void count_parts(struct operation_value *v, const struct connection *c, __u64 ns)
{
	__u64 first = c->first - c->started;

	__sync_fetch_and_add(&v->parts_sum, ns);
	__sync_fetch_and_add(&v->first_sum, first);
	count_coarse(v->first, native_bucket(first), 1);
}

/* histogram_of returns the counters for a finished request, or NULL if the agent could not create them. */
static __always_inline struct operation_value *histogram_of(const struct connection *c, __u8 operation)
{
	struct server_traffic *t = traffic_of(c->slot);
	__u64 index = 2 * operation + c->error;
	__u32 key = c->slot % SERVERS;
	void *all;

	asm volatile("" : "+r"(index));
	if (!t || t->slot != c->slot || index >= HISTOGRAMS)
		return NULL;
	if (unlikely(!t->used[index]))
		t->used[index] = 1;
	all = bpf_map_lookup_elem(&operations, &key);
	if (unlikely(!all)) {
		count_loss(c->slot, LOSS_OPERATIONS_FULL);
		return NULL;
	}
	key = index;
	return bpf_map_lookup_elem(all, &key);
}

/*
 * count_operation adds a finished request to its operation. All CPUs contend for these cache lines, so
 * zeros are not added and the usual sums are striped.
 */
static __always_inline void count_operation(const struct connection *c, __u8 operation, __u64 ns,
					    __u64 native)
{
	struct operation_value *v = histogram_of(c, operation);
	__u64 i = native + classic_bucket(ns);
	struct stripe *own;

	if (!v)
		return;
	own = &v->stripes[bpf_get_smp_processor_id() % STRIPES];
	if (unlikely(c->blocked))
		__sync_fetch_and_add(&v->blocked, c->blocked);
	if (c->rows)
		__sync_fetch_and_add(&own->rows, c->rows);
	if (unlikely(c->statements > 1))
		__sync_fetch_and_add(&v->more, c->statements - 1);
	__sync_fetch_and_add(&own->in, c->in);
	__sync_fetch_and_add(&own->out, c->out);
	if (unlikely(c->first != c->sent)) {
		count_parts(v, c, ns);
	} else {
		__sync_fetch_and_add(&own->whole_sum, ns);
		count_coarse(v->first, native, 1);
	}
	forget_bounds(i);
	if (i < BUCKETS)
		__sync_fetch_and_add(&v->buckets[i], 1);
}

#endif
