/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/*
 * postgres/copy.h: tracks the message boundaries of COPY FROM STDIN. After an error, the server discards
 * the data that is still in transit, so the next request can start anywhere in a receive. Only message
 * headers are read.
 */

#ifndef MOORING_PROBE_POSTGRES_COPY_H
#define MOORING_PROBE_POSTGRES_COPY_H

#include "parser.h"

/* pg_may_start_request checks a type and the first byte of a length. */
static __always_inline int pg_may_start_request(__u16 start)
{
	return (start >= 'B' && start <= 'F') || start == 'P' || start == 'Q' || start == 'S';
}

#ifdef QUERY_LEGACY
#define pg_start_copy(c)
#else
/* pg_start_copy continues from the parser's position, because a client may send data early. */
static __always_inline void pg_start_copy(struct connection *c)
{
	if ((c->flags & CONN_UNSYNCED) || (c->pg.flags & PG_LOST))
		return;
	c->pg.flags |= PG_COPY_IN;
	c->pg.copy_remaining = c->pg.remaining;
	c->pg.copy_header_size = c->pg.header_size;
}

/* pg_in_copy reports whether a message belongs to the COPY. last is set if it ends the receive. */
static __always_inline int pg_in_copy(const struct connection *c, __u8 type, int last)
{
	/* After an error, a Sync gets a reply, which must not be taken for that of the next request. */
	if (type == 'S')
		return last || c->phase != PHASE_IDLE;
	return type == 'd' || type == 'c' || type == 'f' || type == 'H';
}

/*
 * pg_copy_message returns the end of the COPY message at address at. At any other message, it stops
 * tracking. If that starts a request, it stores the address in connection.temp.
 */
__noinline __u64 pg_copy_message(connection_arg of, __u64 at, __u64 end)
{
	struct connection *c = connection_from_arg(of);
	__u64 word = 0, partial, took;
	__u32 before = 0, length;

	if (!c)
		return end;
	partial = c->pg.copy_header_size & 7;
	took = end - at < 5 - partial ? end - at : 5 - partial;
	if (!query_read_max(&word, 5, took, at))
		goto stop;
	if (partial) {
		__builtin_memcpy(&before, c->pg.header, 4);
		word = word << 8 * partial | before;
	} else if (!pg_in_copy(c, word, at + took == end)) {
		c->temp = pg_may_start_request(word) ? at : 0;
		goto stop;
	}
	__builtin_memcpy(c->pg.header, &word, 4);
	c->pg.copy_header_size = (partial + took) % 5;
	if (c->pg.copy_header_size)
		return end;
	length = big_endian((__u8 *)&word + 1);
	if (length >= 4)
		return at + took + length - 4;
stop:
	c->pg.flags &= ~PG_COPY_IN;
	return end;
}

ROW_COUNTER(pg_copy_messages, pg_copy_message)

/* pg_skip_copy returns the offset of a request that follows a failed COPY in n received bytes, or 0. */
__noinline __u64 pg_skip_copy(connection_arg of, __u64 at, __u64 n)
{
	struct connection *c = connection_from_arg(of);
	__u64 end = at + n;

	if (!c)
		return 0;
	if (!(c->flags & CONN_UNSYNCED)) {
		c->pg.flags &= ~PG_COPY_IN;
		return 0;
	}
	c->temp = 0;
	c->pg.copy_remaining = pg_copy_messages(connection_to_arg(c), at + c->pg.copy_remaining, end) - end;
	if (!c->temp)
		return 0;
	if (c->phase != PHASE_IDLE) { /* it has arrived before the reply to the COPY */
		count_loss(c->slot, LOSS_UNREADABLE);
		count_audit_gap(c);
		return 0;
	}
	c->flags &= ~CONN_UNSYNCED;
	c->in = end - c->temp;
	return c->temp - at;
}
#endif

#endif
