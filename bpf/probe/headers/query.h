/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/*
 * query.h: constants and helpers that all of the probe uses.
 *
 * With QUERY_LEGACY, the code must load on Linux 4.19: no loop that is not unrolled, no global
 * variable, and no newer helper or map type. TestProgramsSuitLinux419 checks that.
 *
 * Before it includes any header, a program defines query_read(dst, size, address), which copies user
 * memory and returns nonzero on success, and query_read_string, which stops at a NUL and returns the
 * size including it. A program for Linux 5.12 and later may define QUERY_POINTERS.
 */

#ifndef MOORING_PROBE_QUERY_H
#define MOORING_PROBE_QUERY_H

#ifndef NULL
#define NULL ((void *)0)
#endif

#define __maybe_unused __attribute__((unused))

/*
 * unlikely keeps the code for a rare case off the path of an ordinary statement. The compiler cannot move that code,
 * so two empty jumps mark it for the loader: see rare_code.go. System call mode has no room for more jumps.
 */
#undef unlikely
#ifdef QUERY_LEGACY
#define unlikely(condition) (!!(condition))
#else
#define unlikely(condition) (__builtin_expect(!!(condition), 0) ? ({ asm volatile("goto +0; goto +0"); 1; }) : 0)
#endif

#undef likely
#define likely(condition) (!unlikely(!(condition)))

/* A global function, if the build allows them: see connection_arg. */
#ifdef QUERY_LEGACY
#define QUERY_FUNCTION static __always_inline
#else
#define QUERY_FUNCTION __noinline
#endif

/*
 * Statement classes. The numbers match operationNames in read.go. Append new ones, because the numbers
 * of prepared statements are handed over to the next agent.
 */
enum query_operation {
	QUERY_OTHER,
	QUERY_SELECT,
	QUERY_INSERT,
	QUERY_UPDATE,
	QUERY_DELETE,
	QUERY_REPLACE,
	QUERY_CALL,
	QUERY_DDL,
	QUERY_TXN,
	QUERY_SET,
	QUERY_SHOW,
	QUERY_COPY,
	QUERY_PREPARE,
	QUERY_FETCH,
	QUERY_PING,
	QUERY_ADMIN,
	QUERY_AUTH,
	QUERY_TLS,
	QUERY_READ,
	QUERY_WRITE,
	QUERY_OPERATIONS, /* the number of operations */
	/* Further results of keyword.h. Those up to QUERY_ROLLBACK count as QUERY_TXN. */
	QUERY_XA_PREPARE = 27,
	QUERY_XA_COMMIT = 28,
	QUERY_XA_ROLLBACK = 29,
	QUERY_COMMIT = 30,
	QUERY_ROLLBACK = 31,
	QUERY_MAY_WRITE = 32, /* flag: a write may follow the first keyword */
	QUERY_CHANGES_DB = 64, /* flag of QUERY_SET: switches the database */
};

/* Reasons why something was not recorded in full. The numbers match lossNames in read.go. */
enum query_loss {
	LOSS_CONNECTIONS_FULL,
	LOSS_OPERATIONS_FULL,
	LOSS_PIDS_FULL,
	LOSS_UNRESOLVED, /* execution of a statement whose preparation was not seen */
	LOSS_UNREADABLE, /* the user memory of a message was not resident */
	LOSS_DIGESTS_FULL,
	LOSS_ERRORS_FULL,
	LOSS_TEXTS,     /* the ring was full for a text */
	LOSS_RECORDS,   /* for a statement record */
	LOSS_SESSIONS,  /* for a login or logout */
	LOSS_BUDGET,    /* a text or record exceeded its server's budget */
	LOSS_ABORTED,   /* the connection closed before the reply was complete */
	LOSS_PREEMPTED, /* another program on this CPU took the scratch memory */
	LOSS_AUDIT,     /* an audit gap: one of the above, or an unclassified request */
	LOSS_UNPARSED,  /* the parser could not follow a request */
	LOSS_REPLIES,   /* the replies to a Redis pipeline may have more errors than were counted */
	LOSS_NOTABLE,   /* one of the above has cost the record of a slow, failed or audited statement, or of a change */
	LOSSES,
};

/* Digests that the kernel assigns. The numbers match the Digest constants in digest.go. */
#define DIGEST_NONE 1      /* a request without a text */
#define DIGEST_TLS 2       /* encrypted */
#define DIGEST_UNSAMPLED 3 /* the text is not known */
#define DIGEST_OTHER 4     /* not tracked individually */
#define DIGEST_BATCH 5	   /* a pipeline whose members are not known */

#define CODE_NUMBER (1ULL << 63)

/* How a transaction ended. The numbers are those of outcomeNames in traffic.go. */
#define OUTCOME_UNKNOWN 0
#define OUTCOME_COMMIT 1
#define OUTCOME_ROLLBACK 2

#define STATUS_UNKNOWN 0
#define STATUS_IDLE 1
#define STATUS_OPEN 2
#define STATUS_FAILED 3 /* PostgreSQL: only a rollback is accepted */

/* forget_bounds makes the compiler keep the next test of n. Linux 4.19 loses the bounds of a number on the stack. */
#ifdef QUERY_LEGACY
#define forget_bounds(n) asm volatile("" : "+r"(n))
#else
#define forget_bounds(n)
#endif

/*
 * at_most limits n to a constant. The compiler could compare a copy of n instead, and Linux 4.19 does not pass
 * the bounds of one register to its copies.
 */
#define at_most(n, max) asm volatile("if %0 <= %1 goto +1; %0 = %1" : "+r"(n) : "i"(max))

/*
 * query_read_max reads n bytes, but at most max. The barrier makes the helper get the register that
 * was compared, which is the only one whose bounds the verifier knows.
 */
static __always_inline int query_read_max(void *dst, __u64 max, __u64 n, __u64 at)
{
#ifdef QUERY_LEGACY
	at_most(n, max);
	return query_read(dst, n, at);
#else
	if (n > max)
		n = max;
	asm volatile("" : "+r"(n));
	return likely(n <= max && query_read(dst, n, at));
#endif
}

#endif
