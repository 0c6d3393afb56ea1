/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/* several.h: classifies a text that has several statements. The agent splits it, and counts them. */

#ifndef MOORING_PROBE_SEVERAL_H
#define MOORING_PROBE_SEVERAL_H

#include "keyword.h"

#ifndef QUERY_LEGACY
/* after_semicolon returns the address after the next semicolon, or end. */
__noinline __u64 after_semicolon(__u64 text, __u64 end)
{
	return skip_comment(text, end, 0, ';');
}

/* operation_after_begin classifies a text whose first statement only opens a transaction. */
static __always_inline __u8 operation_after_begin(__u64 text, __u64 end, int mysql)
{
	__u8 next = operation_of(0, after_semicolon(text, end), end, mysql);

	return (next & ~QUERY_MAY_WRITE) >= QUERY_SELECT && (next & ~QUERY_MAY_WRITE) <= QUERY_DDL ? next : QUERY_TXN;
}

/* The end of a text that is searched for its last statement. */
#define LAST_STATEMENT 24

/* last_outcome returns REQ_COMMIT or REQ_ROLLBACK if that is the last statement of a MySQL text, or 0. */
static __always_inline __u32 last_outcome(__u64 text, __u64 end)
{
	__u32 last = QUERY_OTHER;

	if (end - text > LAST_STATEMENT)
		text = end - LAST_STATEMENT;
	for (int i = 0; i < 3; i++) {
		text = after_semicolon(text, end);
		if (text + sizeof("commit") - 1 > end)
			break;
		last = operation_of(0, text, end, 1);
	}
	return last == QUERY_COMMIT ? REQ_COMMIT : last == QUERY_ROLLBACK ? REQ_ROLLBACK : 0;
}
#endif

#endif
