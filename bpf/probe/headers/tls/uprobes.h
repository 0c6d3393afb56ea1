/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/*
 * tls/uprobes.h: the socket's part in reading TLS with uprobes, for connections that cannot be read in place.
 *
 * If probes on a server's libssl (query_tls.bpf.c) see the plaintext, the state machine gets that, and
 * the encrypted bytes on the socket are ignored. The socket identifies the connection, because a
 * server receives from it during SSL_read.
 */

#ifndef MOORING_PROBE_TLS_UPROBES_H
#define MOORING_PROBE_TLS_UPROBES_H

#include "tls/stream.h"

/* need_uprobes tells the agent of a request that was not read in place, and of its client. */
QUERY_FUNCTION int need_uprobes(connection_arg of)
{
	struct connection *c = connection_from_arg(of);
	struct server_traffic *t = c && has_rule(c->slot, RULE_TLS_IN_PLACE) ? traffic_of(c->slot) : NULL;
	const struct tls_stream *s;

	if (!c || !t || t->slot != c->slot)
		return 0;
	__sync_fetch_and_add(&t->demand.requests, 1);
	if (c->flags & CONN_NEEDS_PROBES)
		return 0;
	c->flags |= CONN_NEEDS_PROBES;
#ifndef QUERY_LEGACY
	__sync_fetch_and_add(&t->demand.open, 1);
#endif
	__builtin_memcpy(t->demand.address, c->address, sizeof(c->address));
	t->demand.family = c->family;
	s = c->flags & CONN_TLS_RECORDS ? stream_of(c) : NULL;
	t->demand.cipher = s ? s->cipher : 0;
	return 0;
}

#ifdef QUERY_LEGACY
#define uses_uprobes(c) 0
#define receives_for_uprobes(c) 0
#else
/*
 * uses_uprobes reports whether probes supply the connection's plaintext. Once they are detached, the
 * request in progress and all later ones count as encrypted.
 */
static __always_inline int uses_uprobes(struct connection *c)
{
	if (c->reader != READER_UPROBES)
		return 0;
	if (has_tls_text(c->slot))
		return 1;
	c->reader = READER_NONE;
	stop_reading(connection_to_arg(c));
	return 0;
}

/* may_be_in_place reports whether reading in place has yet to be tried, or has not failed for good. */
static __always_inline int may_be_in_place(const struct connection *c)
{
	return (c->history & HISTORY_HEADERS) && !(c->flags & CONN_OUT_OF_PLACE) && has_rule(c->slot, RULE_TLS_IN_PLACE);
}

/*
 * receives_for_uprobes reports whether the probes will supply the plaintext of the bytes just received. If so, it
 * links the thread's call to the connection.
 */
static __always_inline int receives_for_uprobes(struct connection *c)
{
	struct tls_call *call;
	__u64 thread;

	if (!has_tls_text(c->slot))
		return 0;
	thread = bpf_get_current_pid_tgid();
	call = bpf_map_lookup_elem(&tls_calls, &thread);
	/* A receive outside of a call belongs to the TLS handshake or shutdown. */
	if (!call)
		return c->reader == READER_UPROBES;
	call->connection = c->key;
	if (c->reader == READER_NONE && !may_be_in_place(c)) {
		c->reader = READER_UPROBES;
		c->state = STATE_TLS_UNREAD; /* until the plaintext starts a request */
		c->history &= ~HISTORY_CONTROL;
		need_uprobes(connection_to_arg(c));
	}
	return c->reader == READER_UPROBES;
}
#endif

#endif
