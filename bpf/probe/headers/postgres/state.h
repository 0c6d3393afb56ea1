/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/* postgres/state.h: the parser state of a PostgreSQL connection. */

#ifndef MOORING_PROBE_POSTGRES_STATE_H
#define MOORING_PROBE_POSTGRES_STATE_H

/* Bits of pg_state.flags. Only PG_COPY_IN outlives a request. */
#define PG_CANDIDATE (1 << 0) /* a Parse or Bind has set the operation */
#define PG_EXECUTED (1 << 1)  /* it executes a statement */
#define PG_DIRECT (1 << 2)    /* the operation is final, whatever else the request contains */
#define PG_SYNCED (1 << 3)    /* its Query or Sync was seen */
#define PG_PIPELINED (1 << 4) /* another request follows that message */
#define PG_LOST (1 << 5)      /* the message boundaries are unknown */
#define PG_ROWS (1 << 6)      /* the reply started with rows, or requests COPY data */
#define PG_PARTIAL (1 << 7)   /* the Sync of the last messages is still to come */
#define PG_CUT_BIND (1 << 8)  /* the next receive starts in the statement name of a Bind */
#define PG_COPY_IN (1 << 9)   /* copy.h tracks the message boundaries */
#define PG_LOSS_COUNTED (1 << 10)
#define PG_IN_NOTICE (1 << 11) /* a NoticeResponse continues in the next send */

/* A bit of pg_state.bound: the unnamed portal has not been executed yet. */
#define PG_BOUND 0x80

struct pg_state {
	__u16 flags;
	__u8 header_size; /* bytes in header */
	__u8 bound;       /* operation of the unnamed portal, with PG_BOUND; or 0 */
	__u32 remaining;  /* bytes of the current message still to come */
	__u64 head;       /* first bytes of the next message, if already read */
	__u32 row_limit;  /* of the last Execute */
	__u8 header[4];   /* start of a message header that ended the previous receive */
	__u64 last[3];    /* the last 24 bytes of the previous sends */
	__u64 bound_text; /* hash of the unnamed portal's statement */
	__u64 name;       /* hash of the name of the statement that was parsed or bound last; or 0 */

	/* With PG_COPY_IN, these replace remaining and header_size. */
	__u32 copy_remaining;
	__u32 copy_header_size;
};

#endif
