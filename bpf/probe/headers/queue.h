/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/*
 * queue.h: the requests of a pipeline that each get a reply. A request starts when the previous one has
 * been answered. The connection has the one that is being read or answered, and the others wait in a map.
 */

#ifndef MOORING_PROBE_QUEUE_H
#define MOORING_PROBE_QUEUE_H

#include "parser.h"

#ifndef QUERY_LEGACY
/* The flags that parsing a request sets. */
#define REQ_QUEUED_FLAGS                                                                            \
	(REQ_UNREAD | REQ_OUTCOME | REQ_UNRESOLVED | REQ_UNCLEAR | REQ_MAY_WRITE | REQ_CHANGES_DB | \
	 REQ_SEVERAL | REQ_SETS | REQ_TRACKED)

struct queued_request {
	__u64 text;
	__u64 counted;
	__u32 in;
	__u32 flags;
	__u32 statements;
	__u32 calls;
	__u8 operation;
	__u8 notes;

	/* The protocol saves and restores the rest. */
	__u16 protocol_flags;
	__u32 argument;
	__u64 prepared_text;
};

/* An evicted request counts as one whose text is unknown. */
struct {
	__uint(type, BPF_MAP_TYPE_LRU_HASH);
	__uint(max_entries, SIZED_AT_LOAD);
	__type(key, struct request_key);
	__type(value, struct queued_request);
} requests SEC(".maps");

/* save_request stores the connection's request at a place of its pipeline, and returns the entry or NULL. */
static __always_inline struct queued_request *save_request(const struct connection *c, __u16 place)
{
	struct request_key key = {.connection = c->key, .place = place};
	struct queued_request *q = lookup_or_create(&requests, &key, c->slot, LOSS_UNRESOLVED);

	if (!q)
		return NULL;
	q->text = c->text;
	q->counted = c->counted;
	q->in = c->in;
	q->flags = c->flags & REQ_QUEUED_FLAGS;
	q->statements = c->statements;
	q->calls = c->calls;
	q->operation = c->operation;
	q->notes = c->notes & (NOTE_BATCH | NOTE_TRACED);
	return q;
}

static __always_inline void clear_request(struct connection *c)
{
	c->flags &= ~REQ_QUEUED_FLAGS;
	c->notes &= ~(NOTE_BATCH | NOTE_TRACED);
	c->operation = QUERY_OTHER;
	c->text = 0;
	c->counted = 0;
	c->digest = 0;
	c->statements = 0;
	c->calls = 0;
}

/* load_request restores a request after clear_request, and returns its entry or NULL. */
static __always_inline const struct queued_request *load_request(struct connection *c, __u16 place)
{
	struct request_key key = {.connection = c->key, .place = place};
	const struct queued_request *q = bpf_map_lookup_elem(&requests, &key);

	if (!q) {
		c->flags |= REQ_UNREAD | REQ_UNRESOLVED;
		c->in = 0;
		return NULL;
	}
	c->text = q->text;
	c->counted = q->counted;
	c->in = q->in;
	c->flags |= q->flags;
	c->statements = q->statements;
	c->calls = q->calls;
	c->operation = q->operation;
	c->notes |= q->notes;
	return q;
}

/* advance_queue starts the time of the request that follows the one just answered. Load it next. */
static __always_inline void advance_queue(struct connection *c)
{
	c->answered++;
	c->started = c->sent;
	c->phase = PHASE_REQUEST;
	reset_reply(c);
	c->notes = 0;
	c->flags &= ~REQ_OPEN;
}
#endif

#endif
