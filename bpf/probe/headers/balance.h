/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/*
 * balance.h: compares the bytes that the kernel has counted on a socket with what the probe has made of them.
 *
 * It relies on no parser and on no hook of the probe. If a client and a server keep exchanging bytes, some request
 * must get counted. Traffic in one direction needs none: it is a long request or reply, or a notification.
 */

#ifndef MOORING_PROBE_BALANCE_H
#define MOORING_PROBE_BALANCE_H

#include "outcome.h"

#define AUDIT_INTERVAL_NS 500000000ULL

/* The audits that may find an exchange without a counted request. A login can have more round trips. */
#define EXCHANGES 2
#define LOGIN_EXCHANGES 8

/* A session without a statement carries less after its login. */
#define UNUSED_SESSION 2048

/* A FIN counts as a received byte. */
#define FIN_BYTES 1

/* is_explained reports whether the traffic since the last audit belongs to something that the probe knows. */
static __always_inline int is_explained(const struct connection *c, int closing)
{
	if (is_ignored(c) || carries_stream(c))
		return 1;
	if (c->phase != PHASE_IDLE && c->statements > 1 && c->out)
		return 1; /* a long pipeline */
	if (stage_of(c) < STAGE_STATEMENTS && (c->state == STATE_UNCLEAR || (closing && c->bytes.seen > UNUSED_SESSION)))
		return 0;
	return c->stage & STAGE_COUNTED;
}

/* allowed_exchanges returns how many audits may find an unexplained exchange. */
static __always_inline __u32 allowed_exchanges(const struct accepted_socket *s, const struct connection *c, int closing)
{
	/* The probe has seen no byte. In system call mode, a server without a connection has received none. */
	if (!c || !c->started)
		return closing && s->connection ? 0 : EXCHANGES;
	if (c->state == STATE_UNCLEAR || (closing && stage_of(c) == STAGE_LOGIN && c->bytes.seen > UNUSED_SESSION))
		return 0;
	return stage_of(c) == STAGE_HANDSHAKE || c->operation == QUERY_AUTH ? LOGIN_EXCHANGES : EXCHANGES;
}

/* audit_socket adds a socket's new bytes to the ledger. c may be NULL. */
static __always_inline void audit_socket(struct ledger *l, struct accepted_socket *s, __u64 sk, struct connection *c,
					 int closing)
{
	const struct socket_layout *at = socket_layout();
	__u64 received, sent;

	if (!at)
		return;
	received = read_counter(sk + at->received);
	sent = read_counter(sk + at->sent);
	if (received < s->received || sent < s->sent)
		return; /* another audit has overtaken this one */
	if (c && is_explained(c, closing))
		s->exchanges = 0;
	else if (received > s->received + FIN_BYTES && sent > s->sent && s->exchanges <= LOGIN_EXCHANGES)
		s->exchanges++;
	if (c && (c->stage & STAGE_COUNTED))
		c->stage &= ~STAGE_COUNTED;
	s->pending += received - s->received + sent - s->sent;
	s->received = received;
	s->sent = sent;
	if (s->exchanges > allowed_exchanges(s, c, closing)) {
		__sync_fetch_and_add(&l->unaccounted_bytes, s->pending);
		if (!s->unaccounted)
			__sync_fetch_and_add(&l->unaccounted, 1);
		s->unaccounted = 1;
	} else if (s->exchanges && !closing) {
		return;
	}
	__sync_fetch_and_add(&l->audited_bytes, s->pending);
	s->pending = 0;
}

/* audit_open audits an open socket, unless it has just done so. */
static __always_inline void audit_open(struct accepted_socket *s, __u64 sk, const struct socket_head *head)
{
	__u64 now = bpf_ktime_get_ns();
	struct connection *c;
	struct ledger *l;

	if (now - s->audited < AUDIT_INTERVAL_NS)
		return;
	s->audited = now;
	c = connection_by(s->connection, head);
	l = ledger_of(c ? c->slot : s->slot);
	if (l)
		audit_socket(l, s, sk, c, 0);
}

#endif
