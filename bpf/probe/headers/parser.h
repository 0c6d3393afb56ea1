/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/* parser.h: state transitions and helpers for the protocol parsers. */

#ifndef MOORING_PROBE_PARSER_H
#define MOORING_PROBE_PARSER_H

#include "arrival.h"
#include "batch.h"
#include "progress.h"
#include "statements.h"
#include "tls/format.h"

/* full_buffer reports whether a send of n bytes may be a full buffer, which can end anywhere. */
static __always_inline int full_buffer(__u64 n)
{
	return !(n & 1023);
}

/* start_login opens a request that lasts until the server accepts or rejects the login. */
static __always_inline void start_login(struct connection *c)
{
	c->operation = QUERY_AUTH;
	c->flags |= REQ_OPEN;
	c->phase = PHASE_REQUEST;
}

/* start_handshake opens a login that continues inside TLS, or in cleartext if the server has no TLS. */
static __always_inline void start_handshake(struct connection *c)
{
	start_login(c);
	c->flags |= CONN_TLS_REQUESTED;
}

/* start_stream stops parsing the connection. Only its bytes are counted from now on. */
static __always_inline void start_stream(struct connection *c)
{
	c->flags |= CONN_STREAM;
	c->state = STATE_STREAM;
	c->reader = READER_NONE;
	c->phase = PHASE_IDLE;
	release_uprobes(c);
}

/* note_acknowledgement is called for what a replica sends to its stream. The next send may confirm that. */
static __always_inline void note_acknowledgement(struct connection *c)
{
	c->flags |= REQ_STARTS_STREAM;
	c->phase = PHASE_IDLE;
}

/* reset_reply clears the state of the previous reply. */
static __always_inline void reset_reply(struct connection *c)
{
#ifndef QUERY_LEGACY
	if (unlikely(c->notes & NOTE_SPENT))
		__builtin_memset(&c->spent, 0, sizeof(c->spent));
#endif
	c->error = 0;
	c->first = 0;
	c->stalled = 0;
	c->blocked = 0;
	c->waiting_since = 0;
	c->out = 0;
	c->rows = 0;
	c->code = 0;
	c->status = STATUS_UNKNOWN;
}

/* Clients can invent error codes, and all servers share one map. Further codes count as 0. */
#define SERVER_CODES 64

static __always_inline void count_error(const struct connection *c)
{
	struct error_key key = {.code = c->code, .slot = c->slot};
	__u64 *n = bpf_map_lookup_elem(&errors, &key);
	struct server_traffic *t = n ? NULL : traffic_of(c->slot);

	if (t) {
		if (t->codes >= SERVER_CODES)
			key.code = 0;
		n = lookup_or_create(&errors, &key, c->slot, LOSS_ERRORS_FULL);
		if (n)
			t->codes++;
	}
	if (n)
		__sync_fetch_and_add(n, 1);
}

#ifndef QUERY_LEGACY
/* Defined in io.h. */
int audit_unanswered(connection_arg of);
int count_request(connection_arg of);
int read_missing(connection_arg of, __u64 at, __u64 n);

/* Up to the cube of this many rows are counted in one send. */
#define ROWS_PER_LOOP 64

#define ROW_LOOP(name, step)                                             \
	__noinline __u64 name(connection_arg of, __u64 at, __u64 end)    \
	{                                                                \
		struct connection *c = connection_from_arg(of);          \
                                                                         \
		for (int i = 0; c && i < ROWS_PER_LOOP && at < end; i++) \
			at = step(connection_to_arg(c), at, end);        \
		return at;                                               \
	}

/*
 * ROW_COUNTER defines a function that calls step for each row from address at up to end, and returns
 * the end of the last row. The loops are nested so that the verifier checks few iterations.
 */
#define ROW_COUNTER(name, step)               \
	ROW_LOOP(name##_inner, step)          \
	ROW_LOOP(name##_middle, name##_inner) \
	ROW_LOOP(name, name##_middle)
#endif

#endif
