/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/* transport.h: passes a socket's bytes to the state machine, or else their TLS plaintext. */

#ifndef MOORING_PROBE_TRANSPORT_H
#define MOORING_PROBE_TRANSPORT_H

#include "socket.h"
#include "states.h"
#include "polls.h"
#include "tls/killed.h"
#include "tls/late.h"

/* socket_received handles all > 0 received bytes. The call's first buffer had extent bytes at address at. */
static __always_inline void socket_received(struct connection *c, __u64 at, __u64 extent, __u64 all)
{
	__u64 n = unlikely(extent < all) ? extent : all;
	__u32 length = 0;
	int wanted, parses = 1;

	note_opening(c, at, n, 0);
	if (unlikely(c->state != STATE_PLAINTEXT)) {
		if (c->reader != READER_IN_PLACE && choose_reader(connection_to_arg(c), at, extent, all)) {
			server_polled(c);
			return;
		}
		if (c->reader == READER_IN_PLACE) {
			if (c->history & HISTORY_ABSENT)
				length = open_late(connection_to_arg(c), at, all);
			length += receive_record(connection_to_arg(c), at, all); /* 0 for a header */
		}
		if (c->history & HISTORY_ABSENT) {
			at = c->temp;
			n = all = length;
		} else if (c->reader == READER_IN_PLACE) {
			/* Only the next receive ends an unread reply, and that may be an alert. */
			if (!length && c->operation == QUERY_TLS && c->phase == PHASE_REPLY)
				finish_now(c);
			if (!length)
				return;
			all = length;
		}
	}
	if (unlikely(c->phase != PHASE_IDLE))
		finish_previous(c, all);
	wanted = record_receive(c, all);
	if (unlikely(c->state != STATE_PLAINTEXT)) {
		if (c->history & HISTORY_ABSENT) {
			parses = start_reading(connection_to_arg(c), at, n);
		} else if (c->reader == READER_IN_PLACE) {
			c->deferred = DEFERRED_RECORD | (wanted ? DEFERRED_WANTED : 0);
			note_deferring(c->key);
			return;
		} else {
			parses = admit_received(connection_to_arg(c), at, n);
			receive_held(connection_to_arg(c), at, n);
		}
	}
	if (parses)
		parse_received(c, at, n, wanted);
	if (unlikely(c->history & HISTORY_ABSENT))
		close_late(connection_to_arg(c));
}

/* socket_sent handles a send that has returned result. Its first buffer had extent bytes at address at. */
static __always_inline void socket_sent(struct connection *c, __u64 at, __u64 extent, int result)
{
	__u64 n = likely(result > 0) ? (__u32)result : 0;

	note_opening(c, at, n, 1);
	if (!unlikely(c->reader == READER_IN_PLACE)) {
		if (unlikely(needs_admission(c)) && n && !admit_sent(connection_to_arg(c), at, extent, n))
			n = 0;
	} else if (n || result == -EAGAIN) {
		n = find_sent(c, at, extent, n);
		extent = n;
		at = c->temp;
	}
	if (n)
		read_sent(c, at, extent, n);
	if (unlikely(result <= 0))
		send_failed(c, result);
}

#endif
