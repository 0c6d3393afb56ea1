/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/* mongo/state.h: the parser state of a MongoDB connection. */

#ifndef MOORING_PROBE_MONGO_STATE_H
#define MOORING_PROBE_MONGO_STATE_H

/* Bits of mongo_state.flags, which describe the current request. */
#define MONGO_BODY_PENDING (1 << 0) /* the parser needs the bytes after the header */
#define MONGO_QUERY_BODY (1 << 1)   /* the body belongs to an OP_QUERY */
#define MONGO_SKIPPING (1 << 2)     /* a message without a reply is still arriving */

struct mongo_state {
	__u16 flags;
	__u16 _pad;
	__u32 size;      /* of the request's unread body, and then of the whole reply */
	__u64 cursor_id; /* of a getMore */
	__u64 cursor_at; /* address of the cursor document in the current send; or 0 */
};

#endif
