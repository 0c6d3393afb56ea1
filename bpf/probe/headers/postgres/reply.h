/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/* postgres/reply.h: parses backend messages. */

#ifndef MOORING_PROBE_POSTGRES_REPLY_H
#define MOORING_PROBE_POSTGRES_REPLY_H

#include "postgres/copy.h"

/* pg_mark_received records that the request is complete, except for data that the server requests. */
static __always_inline void pg_mark_received(struct connection *c)
{
	c->pg.flags &= ~PG_PARTIAL;
	c->pg.remaining = 0;
	c->pg.header_size = 0;
}

/*
 * pg_code returns the SQLSTATE of an ErrorResponse whose fields start at address at. Each field is a
 * letter and a NUL-terminated string, and C is the third.
 */
static __always_inline __u64 pg_code(__u64 at, __u64 end)
{
	__u64 words[9] = {}, code = 0, place = 0;
	__u64 size = end - at;

	if (at >= end)
		return 0;
	if (size > 64)
		size = 64;
	asm volatile("" : "+r"(size));
	if (size > 64 || !query_read(words, size, at))
		return 0;
#pragma unroll
	for (int i = 0; i < 8; i++) {
		__u64 next = (words[i] >> 8) | (words[i + 1] << 56);
		__u64 marks = bytes_equal(words[i], 0) & bytes_equal(next, 'C');

		if (marks && !place)
			place = 8 * i + first_byte(marks) + 2;
	}
	if (place && at + place + 5 <= end)
		query_read(&code, 5, at + place);
	return code;
}

/*
 * pg_reply_message examines the backend message at address at. If known is set, head has its first
 * bytes. It returns the address of the next message, or end if that is of no interest. It stores the
 * address of an error in *error_at.
 */
static __always_inline __u64 pg_reply_message(struct connection *c, __u8 *head, int known, __u64 at,
					      __u64 end, int whole_buffer, __u64 *error_at)
{
	if (at + 5 > end || (!known && !query_read(head, 5, at)))
		return end;
	switch (head[0]) {
	case 'E':
		c->error = 1;
		*error_at = at;
		return end;
	case 'T':
		c->pg.flags |= PG_ROWS;
		/* An error that does not end in this send is found only from its beginning. */
		if (unlikely(whole_buffer))
			break;
		return end;
	case 'D':
	case 'H':
		c->pg.flags |= PG_ROWS;
		return end;
	case 'G':
		pg_start_copy(c);
		/* If the COPY fails, the client may still send the rest of its data. */
		c->flags |= REQ_OPEN | CONN_UNSYNCED;
		c->pg.flags |= PG_ROWS;
		pg_mark_received(c);
		return end;
	case 'W': /* replication */
		start_stream(c);
		return end;
	case 'Z':
		return end;
	}
	return at + 1 + big_endian(head + 1);
}

#ifdef QUERY_LEGACY
#define pg_find_notice(of, at, end)
#else
/* The most messages that are skipped in search of a long notice. */
#define PG_BEFORE_NOTICE 16

/* pg_find_notice checks whether the send from at up to end, which starts a reply, ends inside a notice. */
__noinline int pg_find_notice(connection_arg of, __u64 at, __u64 end)
{
	struct connection *c = connection_from_arg(of);
	__u8 head[8] = {};

	for (int i = 0; c && i < PG_BEFORE_NOTICE && at + 5 <= end && query_read(head, 5, at); i++) {
		at += 1 + (__u64)big_endian(head + 1);
		if (head[0] == 'N' && at > end)
			c->pg.flags |= PG_IN_NOTICE;
	}
	return 0;
}
#endif

/* pg_reply_start checks whether a reply starts with an error, with rows, or with COPY. */
static __always_inline void pg_reply_start(struct connection *c, __u64 at, __u64 n)
{
	__u64 start = at, end = at + n, error_at = 0;
	__u8 heads[20] = {}; /* enough for four messages without a body */
#ifdef QUERY_LEGACY
	const int full = 0;
#else
	int full = full_buffer(n);
#endif

	if (!query_read_max(heads, sizeof(heads), n, at))
		return;
	if (c->operation != QUERY_AUTH && heads[0] != 'N') /* a notice does not end a COPY */
		c->flags &= ~REQ_OPEN;
	/* ParseComplete, BindComplete and one more message may precede the result. */
	at = pg_reply_message(c, heads, 1, at, end, full, &error_at);
	at = pg_reply_message(c, heads + 5, at == start + 5, at, end, full, &error_at);
	at = pg_reply_message(c, heads + 10, at == start + 10, at, end, full, &error_at);
	pg_reply_message(c, heads + 15, at == start + 15, at, end, full, &error_at);
	if (unlikely(error_at))
		c->code = pg_code(error_at + 5, end);
	if (unlikely(full)) {
		pg_find_notice(connection_to_arg(c), start, end);
	}
}

#ifdef QUERY_LEGACY
#define pg_two_phase(start, end) 0
#else
/* pg_two_phase recognizes the last 16 bytes of PREPARE TRANSACTION, COMMIT PREPARED and ROLLBACK PREPARED. */
static __always_inline __u32 pg_two_phase(__u64 start, __u64 end)
{
	if (unlikely(end == EIGHT('S', 'A', 'C', 'T', 'I', 'O', 'N', 0)))
		return start == EIGHT('A', 'R', 'E', ' ', 'T', 'R', 'A', 'N') ? REQ_TWO_PHASE : 0;
	if (likely(end != EIGHT('R', 'E', 'P', 'A', 'R', 'E', 'D', 0)))
		return 0;
	if (start == EIGHT('C', 'O', 'M', 'M', 'I', 'T', ' ', 'P'))
		return REQ_TWO_PHASE | REQ_COMMIT;
	return start == EIGHT('L', 'L', 'B', 'A', 'C', 'K', ' ', 'P') ? REQ_TWO_PHASE | REQ_ROLLBACK : 0;
}
#endif

/*
 * pg_tag reads the tag of the CommandComplete before ReadyForQuery in the last 24 bytes: "SELECT
 * 50000", "INSERT 0 1", "COMMIT". It does not check the message type, because other messages do not
 * end like these tags.
 */
static __always_inline void pg_tag(struct connection *c, const __u64 *last)
{
	__u64 end = last[1] >> 16 | last[2] << 48, rows;

	if (end >> 56)
		return;
	if (unlikely(end == EIGHT('O', 'L', 'L', 'B', 'A', 'C', 'K', 0)))
		c->flags |= REQ_ROLLBACK;
	if (unlikely(end >> 8 == EIGHT('C', 'O', 'M', 'M', 'I', 'T', 0, 0)))
		c->flags |= REQ_COMMIT;
	c->flags |= pg_two_phase(last[0] >> 16 | last[1] << 48, end);
	/* The reply to SET ends with a ParameterStatus, which can have any value. */
	if (last_number(last[0] >> 8 | last[1] << 56, last[1] >> 8 | last[2] << 56, &rows) &&
	    c->operation != QUERY_SET)
		c->rows += rows;
}

/*
 * pg_last reads the last 24 bytes sent, of which the newest n are at address at. A full buffer can end
 * anywhere in a message.
 */
static __always_inline int pg_last(const struct connection *c, __u64 *last, __u64 at, __u64 n)
{
	__u64 new[3] = {};

	if (likely(n >= 24))
		return likely(query_read(last, 24, at + n - 24));
	if (!query_read_max(new, 24, n, at))
		return 0;
	if (c->first != c->sent) {
		last[0] = c->pg.last[0];
		last[1] = c->pg.last[1];
		last[2] = c->pg.last[2];
	}
#pragma unroll
	for (int i = 0; i < 2; i++) {
		if (n < 8)
			break;
		last[0] = last[1];
		last[1] = last[2];
		last[2] = new[0];
		new[0] = new[1];
		new[1] = new[2];
		n -= 8;
	}
	n = 8 * (n & 7);
	if (n) {
		last[0] = last[0] >> n | last[1] << (64 - n);
		last[1] = last[1] >> n | last[2] << (64 - n);
		last[2] = last[2] >> n | new[0] << (64 - n);
	}
	return 1;
}

/* In pg_state.last, this replaces the last zero byte of a notice, which otherwise ends as an error does. */
#define PG_NOTICE_MARK (1ULL << 56)

/* A ReadyForQuery without its last byte, the status. */
#define PG_READY ('Z' | 5ULL << 32)
/* With client-side encryption, openGauss appends a byte to the status. */
#define PG_LONG_READY ('Z' | 6ULL << 32)

#ifdef QUERY_LEGACY
#define pg_batch(c, at, n)
#define pg_suspended(c, word)
#define pg_flushed(c, last, n)
#else
/* pg_suspended adds the row limit to the rows if word starts with a PortalSuspended. */
static __always_inline void pg_suspended(struct connection *c, __u64 word)
{
	if (likely((word & 0xffffffffffULL) != ('s' | 4ULL << 32)))
		return;
	c->rows += c->pg.row_limit;
	c->pg.row_limit = 0;
}

/* pg_flushed adds the rows of a fetch that ends with Flush, from the last bytes of a send of n. */
static __always_inline void pg_flushed(struct connection *c, const __u64 *last, __u64 n)
{
	__u64 rows;

	if (!c->pg.row_limit || (c->pg.flags & PG_SYNCED) || !(c->pg.flags & PG_ROWS) || full_buffer(n))
		return;
	pg_suspended(c, last[2] >> 24);
	if (c->pg.row_limit && !(last[2] >> 56) &&
	    last_number(last[0] >> 56 | last[1] << 8, last[1] >> 56 | last[2] << 8, &rows))
		c->rows += rows;
}

/* The most results that are parsed in one send. The server sends up to 8 KiB at a time. */
#define PG_MAX_RESULTS 1024

/*
 * pg_read_result parses the result of one statement of a batch at address at: an optional BindComplete
 * and NoData, and a CommandComplete. It adds the rows if the result ends before end. It returns the
 * start of the next result, or 0 if that is unknown.
 */
__noinline __u64 pg_read_result(connection_arg of, __u64 at, __u64 end)
{
	struct connection *c = connection_from_arg(of);
	__u64 words[2] = {}, rows, next;

	if (!c || at + 5 > end || !query_read_max(words, 16, end - at, at))
		return 0;
#pragma unroll
	for (int i = 0; i < 2; i++) {
		if ((words[0] >> 8 & 0xffffffff) != 4 << 24)
			break;
		words[0] = words[0] >> 40 | words[1] << 24;
		words[1] >>= 40;
		at += 5;
	}
	next = at + 1 + big_endian((__u8 *)words + 1);
	switch ((__u8)words[0]) {
	case 'T':
	case 'D':
	case 'H':
		c->pg.flags |= PG_ROWS;
		/* fallthrough */
	case 'E':
	case 0:
		return 0;
	case 'C':
		/* Read up to the tag's NUL. A space precedes the row count. */
		if (next <= end && read_tail(words, at, next - 1) && last_number(words[0], words[1], &rows))
			c->rows += rows;
	}
	return next;
}

/*
 * pg_resume finds the first message in n sent bytes that may start inside another, by a type and the
 * three leading zeros of a length. If the previous message was a CommandComplete, it adds its rows.
 */
static __always_inline __u64 pg_resume(struct connection *c, __u64 at, __u64 n, __u64 end)
{
	__u64 words[4] = {}, last[3] = {}, place = 0, rows;

	if (!query_read_max(words, sizeof(words), n, at))
		return end;
#pragma unroll
	for (int i = 0; i < 3; i++) {
		__u64 w = words[i], next = words[i + 1], marks;

		marks = bytes_zero(w >> 8 | next << 56) & bytes_zero(w >> 16 | next << 48) &
			bytes_zero(w >> 24 | next << 40) & ~bytes_zero(w);
		if (marks) {
			place = 8 * i + first_byte(marks);
			break;
		}
		if (i == 2)
			return end;
	}
	if (at + place <= end && pg_last(c, last, at, place) && !(last[2] >> 56) &&
	    last_number(last[0] >> 56 | last[1] << 8, last[1] >> 56 | last[2] << 8, &rows))
		c->rows += rows;
	return at + place;
}

/*
 * pg_read_results adds the rows of a batch's statements from n sent bytes at address at. It omits the
 * last result, which pg_tag or the next send counts.
 */
__noinline int pg_read_results(connection_arg of, __u64 at, __u64 n)
{
	struct connection *c = connection_from_arg(of);
	__u64 ready = 0, end = at + n - 1;

	if (!c || n < 7 || !query_read(&ready, 6, end - 6))
		return 0;
	if (ready >> 8 == PG_READY)
		end -= 6;
	else if ((ready & 0xffffffffffULL) == PG_LONG_READY)
		end -= 7;
	if (c->first != c->sent)
		at = pg_resume(c, at, n, end);
	for (int i = 0; i < PG_MAX_RESULTS && at && at < end; i++)
		at = pg_read_result(connection_to_arg(c), at, end);
	return 0;
}

/* pg_batch parses a reply that may belong to a batch: it has no rows, and is longer than one result. */
static __always_inline void pg_batch(struct connection *c, __u64 at, __u64 n)
{
	if (unlikely(!(c->pg.flags & PG_ROWS)) && c->operation != QUERY_AUTH && (n > 40 || c->first != c->sent))
		pg_read_results(connection_to_arg(c), at, n);
}
#endif

/*
 * pg_resync examines n bytes that are sent while no request is known. If they end a reply, the next
 * receive starts a request, and the audit has missed one. That does not apply after an error, which
 * ends in two zero bytes.
 */
static __always_inline void pg_resync(struct connection *c, __u64 at, __u64 n)
{
	__u64 last = 0;

	c->sent = bpf_ktime_get_ns();
	if (n < 8 || !query_read(&last, 8, at + n - 8) ||
	    (last >> 16 & 0xffffffffffULL) != PG_READY || !(last & 0xffff))
		return;
	c->flags &= ~CONN_UNSYNCED;
	if (!c->started) /* otherwise process_send has counted it */
		count_audit_gap(c);
}

/* With these flags, a request may have several ReadyForQuery messages, so the next receive ends it. */
#ifdef QUERY_LEGACY
#define PG_UNBOUNDED (PG_PIPELINED | PG_LOST)
#else
#define PG_UNBOUNDED PG_LOST
#endif

/*
 * pg_ends_notice takes the last 8 bytes of a send, which end in two zero bytes. A message's last field
 * names the routine that raised it, and auto_explain reports a plan from explain_ExecutorEnd.
 */
static __always_inline int pg_ends_notice(const struct connection *c, __u64 last)
{
	return (c->pg.flags & PG_IN_NOTICE) || last == EIGHT('t', 'o', 'r', 'E', 'n', 'd', 0, 0);
}

/*
 * pg_reply_end checks whether a send ends in ReadyForQuery, which completes the reply.
 *
 * An ErrorResponse ends in two zero bytes and a CommandComplete does not, so those trigger the search
 * for an error. The server flushes an error immediately and sends ReadyForQuery separately. After
 * rows, that reveals an error that was too long to find, unless it was a notice or the transaction is
 * still usable.
 */
static __always_inline int pg_reply_end(struct connection *c, __u64 at, __u64 n)
{
	__u64 last[3] = {};
	int maybe_error = 0;

	if (unlikely(c->operation == QUERY_AUTH) && c->error)
		return SENT_ALL; /* rejected; the server closes */
	pg_batch(c, at, n);
	if (!pg_last(c, last, at, n))
		return 0;
	if (unlikely((last[2] >> 8 & 0xffffffffffULL) == PG_LONG_READY) && !full_buffer(n)) {
		last[2] = last[2] << 8 | last[1] >> 56;
		last[1] = last[1] << 8 | last[0] >> 56;
		last[0] <<= 8;
		n--;
	} else if (unlikely((last[2] >> 16 & 0xffffffffffULL) != PG_READY)) {
		c->pg.last[0] = last[0];
		c->pg.last[1] = last[1];
		c->pg.last[2] = last[2];
		if (c->pg.flags & PG_LOST)
			c->flags |= CONN_UNSYNCED;
		pg_flushed(c, last, n);
		if (unlikely(!(last[2] >> 48)) && pg_ends_notice(c, last[2])) {
			c->pg.flags &= ~PG_IN_NOTICE;
			c->pg.last[2] |= PG_NOTICE_MARK;
			return 0;
		}
		return !c->error && !(last[2] >> 48) && !full_buffer(n) ? SENT_MAYBE_ERROR : 0;
	}
	c->pg.last[2] = last[2]; /* no tag: see pg_resume */
	if (!c->error && unlikely(!(last[2] & 0xffff))) {
		if (n > 6)
			maybe_error = SENT_MAYBE_ERROR;
		else if ((c->pg.flags & PG_ROWS) && (c->pg.flags & (PG_DIRECT | PG_EXECUTED)) && last[2] >> 56 != 'T')
			c->error = 1;
	}
	if (!c->error)
		c->flags &= ~CONN_UNSYNCED;
	switch (last[2] >> 56) {
	case 'I':
		c->status = STATUS_IDLE;
		break;
	case 'T':
		c->status = STATUS_OPEN;
		break;
	default:
		c->status = STATUS_FAILED;
	}
	c->flags &= ~REQ_OUTCOME;
	pg_tag(c, last);
	pg_suspended(c, last[1] >> 40 | last[2] << 24);
	/* A COMMIT or PREPARE TRANSACTION that fails has no tag. */
	if (unlikely(c->error) && (c->operation == QUERY_TXN || c->operation == QUERY_PREPARE))
		c->flags |= REQ_ROLLBACK;
	if (unlikely(c->operation == QUERY_AUTH))
		return SENT_ALL | maybe_error;
	c->flags &= ~REQ_OPEN;
	if (!(c->pg.flags & PG_PIPELINED))
		pg_mark_received(c);
	if ((c->pg.flags & PG_SYNCED) && !(c->pg.flags & PG_UNBOUNDED))
		return SENT_ALL | maybe_error;
	return maybe_error;
}

#endif
