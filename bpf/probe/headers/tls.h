/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/* tls.h: what all ways of reading TLS share, and the calls that uprobes have seen. See tls/uprobes.h. */

#ifndef MOORING_PROBE_TLS_H
#define MOORING_PROBE_TLS_H

#include "parsers.h"

#ifndef QUERY_LEGACY
/* tls_call is a call of SSL_read or SSL_write in progress. */
struct tls_call {
	__u64 connection; /* on which the thread has received during the call; or 0 */
	__u64 session;	  /* address of the SSL */
	__u64 text;	  /* address of the plaintext */
	__u64 count;	  /* address of the byte count; 0 if the call returns it */
	__u32 slot;
	__u32 _pad;
};
_Static_assert(sizeof(struct tls_call) == 40, "tls_call is shared with Go");

/* Keyed by thread. The agent removes the entries of threads that exit during a call. */
struct {
	__uint(type, BPF_MAP_TYPE_HASH);
	__uint(max_entries, SIZED_AT_LOAD);
	__type(key, __u64);
	__type(value, struct tls_call);
} tls_calls SEC(".maps");
#endif

/* reset_parser makes the parser forget its position, and the request in progress. */
static __always_inline void reset_parser(struct connection *c)
{
	c->flags &= ~REQ_OPEN;
	/* Unread traffic can replace any prepared statement, and can end anywhere. */
	c->prepared = QUERY_OTHER;
	c->prepared_text = 0;
	protocol_handle(c, ON_TLS_TEXT_LOST, 0);
	c->members = MEMBER_NONE;
	c->queued = c->answered;
	c->notes &= ~(NOTE_BATCH | NOTE_TRACED);
	forget_long_text(c);
}

/* lose_tls_text makes the request in progress an encrypted one. */
static __always_inline void lose_tls_text(struct connection *c)
{
	c->state = STATE_TLS_UNREAD;
	c->flags &= ~CONN_LOGIN_READ;
	c->operation = QUERY_TLS;
	reset_parser(c);
}

/* start_unread starts a request that is timed, but not parsed. */
static __always_inline void start_unread(struct connection *c)
{
	c->operation = QUERY_TLS;
	c->flags &= ~CONN_TLS_REQUESTED;
	c->phase = PHASE_REQUEST;
	protocol_handle(c, ON_UNREAD, 0);
}

#endif
