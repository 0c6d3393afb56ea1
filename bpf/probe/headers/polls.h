/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/*
 * polls.h: handles a receive that finds no bytes. It is above both io.h and held/, because TiDB's reader uses
 * the MySQL parser, which calls io.h.
 */

#ifndef MOORING_PROBE_POLLS_H
#define MOORING_PROBE_POLLS_H

#include "held/request.h"
#include "io.h"

/* server_polled is called when the server tries to receive and has no bytes yet. */
static __always_inline void server_polled(struct connection *c)
{
	if (c->phase == PHASE_IDLE)
		return;
	finish_previous(c, 0);
	if (unlikely(c->phase == PHASE_REQUEST) && c->reader == READER_STACK)
		poll_held(connection_to_arg(c));
	if (c->phase != PHASE_REQUEST || (c->notes & NOTE_POLLED) || c->stalled)
		return;
	time_checkpoint(c, SPAN_WORKING);
	c->notes |= NOTE_POLLED;
}

#endif
