/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/* held/overdue.h: lets the agent parse a request that hangs (held_overdue.go). It uses the lock of tls/overdue.h. */

#ifndef MOORING_PROBE_HELD_OVERDUE_H
#define MOORING_PROBE_HELD_OVERDUE_H

#include "held/request.h"
#include "tls/overdue.h"

__noinline int lock_held(__u64 key)
{
	struct held_stream *s = bpf_map_lookup_elem(&held_streams, &key);

	return s && (__u32)bpf_jiffies64() - s->tick >= OVERDUE_TICKS && try_lock(key);
}

/*
 * open_held_copy returns the bytes to parse of the agent's copy of a request, which had size bytes at address origin.
 * It returns 0 unless that is the pending request, which has started at the given time.
 */
__noinline int open_held_copy(__u64 key, __u64 started, __u64 origin, __u32 size)
{
	struct connection *c = bpf_map_lookup_elem(&connections, &key);
	struct held_stream *s = held_stream_of(c);

	if (!c || !s || s->answering || !is_pending(c) || c->started != started)
		return 0;
	if (speaks_sql(c)) {
		/* TiDB also holds a command after its reply, and the reply to a compressed one cannot be read. */
		if (origin == s->request || !is_read(c) || (c->flags & CONN_COMPRESSED))
			return 0;
		size += MYSQL_HEADER;
	}
	if (!was_received(s, size))
		return 0;
	s->request = origin;
	return claim_request(c, s, size);
}

#endif
