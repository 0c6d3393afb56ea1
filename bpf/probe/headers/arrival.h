/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/*
 * arrival.h: the time that a request has waited in its socket. TCP saves the tick at which data last
 * arrived (tcp_event_data_recv in net/ipv4/tcp_input.c). Its finer tcp_mstamp is of no use, because a
 * delayed ACK or the receive itself overwrites it.
 */

#ifndef MOORING_PROBE_ARRIVAL_H
#define MOORING_PROBE_ARRIVAL_H

#include "servers.h"

#ifdef QUERY_LEGACY
#define start_at_arrival(c)
#define restart_clock(c) ((c)->started = bpf_ktime_get_ns())
#else
#include <bpf/bpf_core_read.h>

#include "kernel_net.h"

/* restart_clock starts a request that was received together with one that has no reply. */
static __always_inline void restart_clock(struct connection *c)
{
	/* A TLS record is parsed only after the server has worked on it. */
	if (c->reader != READER_IN_PLACE)
		c->started = bpf_ktime_get_ns() - c->spent.queued;
}

/* work_started returns when the server received the request. */
#define work_started(c) ((c)->started + (c)->spent.queued)

/* whole_ticks returns the number of complete ticks since a time in jiffies. */
static __always_inline __u32 whole_ticks(__u32 since)
{
	__s32 ticks = (__u32)bpf_jiffies64() - since;

	return unlikely(ticks > 1) ? ticks - 1 : 0;
}

/* save_arrival is called at each receive, with the tick at which the socket last received data. */
static __always_inline void save_arrival(struct connection *c, struct tcp_sock *tcp, __u32 received)
{
	__u32 since_reply;

	c->unread_ticks = whole_ticks(received);
	if (!unlikely(c->unread_ticks))
		return;
	/* The probe has not timed every reply, such as that to a blocking command. */
	since_reply = whole_ticks(BPF_CORE_READ(tcp, lsndtime));
	if (c->unread_ticks > since_reply)
		c->unread_ticks = since_reply;
}

__noinline int add_queued(connection_arg of)
{
	struct connection *c = connection_from_arg(of);
	struct server_rules *r = c ? rules_of(c->slot) : NULL;
	__u64 wait;

	if (!c || !r || c->sent > c->started)
		return 0;
	wait = c->unread_ticks * r->tick;
	if (wait > c->started - c->sent)
		wait = c->started - c->sent;
	c->started -= wait;
	c->spent.queued = wait;
	c->notes |= NOTE_SPENT;
	return 0;
}

/* start_at_arrival moves the start of a new request back to its arrival, or to the previous reply. */
static __always_inline void start_at_arrival(struct connection *c)
{
	if (unlikely(c->unread_ticks))
		add_queued(connection_to_arg(c));
}
#endif

#endif
