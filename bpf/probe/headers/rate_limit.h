/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/* rate_limit.h: bounds what the records and logins of one server can cost the agent. */

#ifndef MOORING_PROBE_RATE_LIMIT_H
#define MOORING_PROBE_RATE_LIMIT_H

#include "servers.h"

/* A server can send the events of this period in one burst, as when its clients reconnect. */
#define LIMIT_BURST_NS 10000000000ULL

/*
 * within_limit reports whether a server may send one more event of a kind. It is a token bucket that is full
 * again at the time due. Concurrent events may be charged as one.
 */
static __always_inline int within_limit(__u32 slot, __u64 limit)
{
	__u64 now = bpf_ktime_get_ns(), due;
	struct server_traffic *t = traffic_of(slot);
	struct server_rules *r = rules_of(slot);

	asm volatile("" : "+r"(limit));
	if (!t || !r || limit >= LIMITS)
		return 0;
	due = t->due[limit] > now ? t->due[limit] : now;
	if (due - now >= LIMIT_BURST_NS)
		return 0;
	t->due[limit] = due + r->intervals[limit];
	return 1;
}

#ifndef QUERY_LEGACY
/* The result of a login, and the logout. */
#define SESSION_CREDIT 2

/* charge_session is within_limit for a session event. It reserves the events that complete the session. */
__noinline int charge_session(connection_arg of)
{
	struct connection *c = connection_from_arg(of);

	if (!c || !within_limit(c->slot, LIMIT_SESSIONS))
		return 0;
	c->credit = SESSION_CREDIT;
	return 1;
}
#endif

#endif
