/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/* digest.h: counts a finished request under its digest. */

#ifndef MOORING_PROBE_DIGEST_H
#define MOORING_PROBE_DIGEST_H

#include "counters.h"
#include "text.h"

/* digest_of returns the digest of a finished request, or 0 if only the agent can determine it. */
static __always_inline __u32 digest_of(struct connection *c, __u8 operation)
{
	if (unlikely(operation == QUERY_TLS))
		return DIGEST_TLS;
	if (unlikely(operation == QUERY_AUTH))
		return DIGEST_NONE;
#ifndef QUERY_LEGACY
	if (unlikely(c->counted))
		return digest_of_text(c, c->counted);
#endif
	if (unlikely(c->notes & NOTE_BATCH))
		return DIGEST_BATCH;
	if (unlikely(operation == QUERY_PREPARE || operation == QUERY_PING))
		return DIGEST_NONE;
	if (likely(c->digest))
		return c->digest;
	if (c->text)
		return digest_of_text(c, c->text);
	return c->flags & REQ_UNREAD ? DIGEST_UNSAMPLED : DIGEST_NONE;
}

/* digest_counters returns the counters of a digest, or NULL: the agent may have dropped it. */
static __always_inline struct digest_value *digest_counters(struct connection *c, __u32 digest)
{
	struct digest_key key = {.slot = c->slot, .digest = digest};
	struct digest_value *v;

	if (unlikely(digest <= DIGEST_UNSAMPLED || digest == DIGEST_BATCH))
		v = lookup_or_create(&digests, &key, c->slot, LOSS_DIGESTS_FULL);
	else
		v = bpf_map_lookup_elem(&digests, &key);
	if (unlikely(!v))
		c->cached.hash = 0;
	return v;
}

static __always_inline void add_nonzero(__u64 *sum, __u64 n)
{
	if (n)
		__sync_fetch_and_add(sum, n);
}

static __always_inline void add_split(struct time_split *sum, const struct time_split *spent)
{
	add_nonzero(&sum->queued, spent->queued);
	add_nonzero(&sum->run_queue, spent->run_queue);
	add_nonzero(&sum->disk, spent->disk);
	add_nonzero(&sum->client, spent->client);
	add_nonzero(&sum->asleep, spent->asleep);
	add_nonzero(&sum->unattributed, spent->unattributed);
	add_nonzero(&sum->read, spent->read);
}

/* count_digest adds a request to a digest and returns whether it could. */
static __always_inline int count_digest(struct connection *c, __u32 digest, __u64 ns, __u64 native)
{
	struct digest_value *v = digest_counters(c, digest);
	const struct time_split *spent __maybe_unused = &c->spent;

	if (!v)
		return 0;
	if (unlikely(c->error))
		__sync_fetch_and_add(&v->errors, c->error);
	add_nonzero(&v->rows, c->rows);
#ifndef QUERY_LEGACY
	if (unlikely(c->notes & NOTE_ABANDONED))
		__sync_fetch_and_add(&v->abandoned, 1);
	if (unlikely(c->notes & NOTE_SPENT)) {
		add_nonzero(&v->cpu, ns - spent->run_queue - spent->queued - spent->disk - spent->client -
					     spent->asleep - spent->unattributed);
		add_split(&v->spent, spent);
	} else {
		__sync_fetch_and_add(&v->cpu, ns);
	}
	if (unlikely(c->calls > 1 || (c->notes & NOTE_REST))) {
		/* Each call counts at their mean. */
		count_coarse(v->coarse, native_bucket(c->calls ? ns / c->calls : ns), c->calls);
		return 1;
	}
#else
	__sync_fetch_and_add(&v->cpu, ns);
#endif
	count_coarse(v->coarse, native, 1);
	return 1;
}

#endif
