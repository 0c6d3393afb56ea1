/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/*
 * held/request.h: reads a request that the server holds. It is timed as QUERY_TLS from its first receive, and stays
 * so unless it is found: with the first record of its reply, or earlier by the agent.
 */

#ifndef MOORING_PROBE_HELD_REQUEST_H
#define MOORING_PROBE_HELD_REQUEST_H

#include "held/mongod.h"
#include "held/tidb.h"

/* keeps_held reports whether the server's requests are read in this way. If not, it resets the connection's reader. */
static __always_inline int keeps_held(struct connection *c)
{
	if (has_rule(c->slot, RULE_TLS_HELD))
		return 1;
	if (c->reader == READER_STACK)
		c->reader = READER_NONE;
	return 0;
}

/*
 * receive_held is called after n > 0 bytes at address at were timed, unless they are known to be plaintext. It reports
 * whether they belong to a stream. System call mode must then follow the records itself.
 */
QUERY_FUNCTION int receive_held(connection_arg of, __u64 at, __u64 n)
{
	struct connection *c = connection_from_arg(of);
	struct held_stream *s = c && c->reader == READER_STACK ? held_stream_of(c) : NULL;
	__u32 zero = 0;
	void *none;

	if (!c || !(is_encrypted(c) || is_pending(c)))
		return 0;
	if (!s) {
		if (!keeps_held(c))
			return 0;
		none = bpf_map_lookup_elem(&blank, &zero);
		if (!none || bpf_map_update_elem(&held_streams, &c->key, none, BPF_ANY))
			return 0;
		s = held_stream_of(c);
		if (!s)
			return 0;
		c->reader = READER_STACK;
	}
	if (c->operation != QUERY_AUTH)
		s->flags |= HELD_OPENED;
	if (speaks_sql(c) && !s->replied)
		tidb_awaits_command(of);
	note_arrival(c, s, at, n);
#ifndef QUERY_LEGACY
	follow_held_records(of, at, at + n);
#endif
	return 1;
}

/* poll_held is called when the server tries to receive. What it has received may have needed no reply. */
QUERY_FUNCTION int poll_held(connection_arg of)
{
	struct connection *c = connection_from_arg(of);

	if (!c || !speaks_sql(c) || !is_pending(c) || !tidb_awaits_command(of))
		return 0;
	c->phase = PHASE_IDLE;
	c->statements = 1; /* see is_unparsed */
	return 0;
}

/* restart_held starts a request that has arrived before the given time, at which the server turned to it. */
static __always_inline void restart_held(struct connection *c, __u64 started)
{
	c->unread_ticks = 0;
	start_request(c, 0);
	c->started = started;
	c->notes |= NOTE_UNSPLIT; /* the thread's counters were not read then */
	c->operation = QUERY_TLS;
	c->phase = PHASE_REQUEST;
}

static __always_inline void count_held_success(const struct connection *c, struct held_stream *s)
{
	struct server_traffic *t = s->flags & HELD_VERIFIED ? NULL : traffic_of(c->slot);

	s->misses = 0;
	s->flags |= HELD_OPENED | HELD_VERIFIED;
	if (t)
		__sync_fetch_and_add(&t->tls_verified, 1);
}

/* claim_request makes a pending request one of size bytes. It returns how many of them the parser gets. */
static __always_inline __u32 claim_request(struct connection *c, struct held_stream *s, __u32 size)
{
	/* The bytes before the pause were messages without a reply. */
	if (s->earlier && !s->requests && (__s64)s->unclaimed - s->earlier >= size + RECORD_COST) {
		c->started = s->resumed;
		c->spent = (struct time_split){};
		c->notes |= NOTE_UNSPLIT;
	}
	s->unclaimed -= size;
	s->requests += s->requests < 2;
	count_held_success(c, s);
	c->state = STATE_TLS_READ;
	c->in = size;
	c->waiting_since = 0;
	c->operation = QUERY_OTHER;
	c->phase = PHASE_IDLE;
	return speaks_sql(c) && !(c->flags & CONN_TLS_REQUESTED) ? tidb_expect_payload(c, size) : size;
}

#endif
