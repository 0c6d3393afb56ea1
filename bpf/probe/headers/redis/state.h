/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/* redis/state.h: the parser state of a Redis connection. */

#ifndef MOORING_PROBE_REDIS_STATE_H
#define MOORING_PROBE_REDIS_STATE_H

/* Bits of redis_state.flags, which describe the current request. */
#define REDIS_CONTINUED (1 << 0) /* it may be the rest of the previous pipeline */
#define REDIS_INLINE (1 << 1)    /* it starts with an inline command */
#define REDIS_IN_LINE (1 << 2)   /* errors.h has stopped inside a line of the reply */
#define REDIS_REPLIES_LOST (1 << 3)
#define REDIS_BLOCKING (1 << 4) /* it may block, and has no reply yet */

struct redis_state {
	__u16 flags;
	__u16 elements;   /* parsed in the current send */
	__u32 remaining;  /* bytes of an argument that the next receive starts with */
	__u32 arguments;  /* of the current command that are still to come */
	__u32 commands;   /* found in the request */
	__u64 reply_size; /* of a reply that is one value; or 0 */
	__u64 value_remaining; /* bytes of a value that the next send starts with */
};

#endif
