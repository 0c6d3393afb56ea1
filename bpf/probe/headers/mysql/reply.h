/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/* mysql/reply.h: parses replies, and counts the rows of cursors, which no reply states. */

#ifndef MOORING_PROBE_MYSQL_REPLY_H
#define MOORING_PROBE_MYSQL_REPLY_H

#include "mysql/request.h"

#define SERVER_STATUS_IN_TRANS 1
#define SERVER_MORE_RESULTS_EXISTS 8

static __always_inline void mysql_status(struct connection *c, __u8 low)
{
	c->status = low & SERVER_STATUS_IN_TRANS ? STATUS_OPEN : STATUS_IDLE;
	if (low & SERVER_MORE_RESULTS_EXISTS)
		c->mysql.flags |= MYSQL_MORE_RESULTS;
}

/*
 * mysql_ok parses the OK packet at address at: affected rows, last insert ID and status. Its first 16
 * bytes are in head, and nearly always contain all three. The send ends at end.
 */
static __always_inline void mysql_ok(struct connection *c, const __u8 *head, __u64 at, __u64 end)
{
	__u8 status = 0;
	__u64 rows;

	if (head[5] < 0xfb) {
		c->rows += head[5];
		if (head[6] < 0xfb)
			status = head[7];
		else if (head[6] == 0xfc)
			status = head[9];
		else if (head[6] == 0xfd)
			status = head[10];
		else
			status = head[15];
	} else {
		at += 5;
		rows = mysql_number(&at);
		mysql_number(&at);
		if (at >= end || !query_read(&status, 1, at))
			return;
		c->rows += rows;
	}
	mysql_status(c, status);
}

/*
 * mysql_end reads the status if a send ends with a result terminator: an EOF packet, or an OK packet
 * without rows. It returns whether there is one.
 */
static __always_inline int mysql_end(struct connection *c, __u64 end)
{
	__u8 b[12] = {};

	if (!query_read(b, 11, end - 11))
		return 0;
	if (b[2] == 5 && !b[3] && !b[4] && b[6] == 0xfe)
		mysql_status(c, b[9]);
	else if (b[0] == 7 && !b[1] && !b[2] && (b[4] == 0xfe || !b[4]) && !b[5] && !b[6])
		mysql_status(c, b[7]);
	else
		return 0;
	return 1;
}

/* mysql_last examines the end of n sent bytes. Anything but a terminator may be an error. */
static __always_inline int mysql_last(struct connection *c, __u64 at, __u64 n)
{
	return n < 11 || mysql_end(c, at + n) || full_buffer(n) ? 0 : SENT_MAYBE_ERROR;
}

#define ER_PARSE_ERROR 1064
#define ER_UNKNOWN_ERROR 1105
#define ER_ERROR_DURING_COMMIT 1180
#define ER_LOCK_DEADLOCK 1213
#define ER_XAER_RMFAIL 1399
#define ER_XA_RBROLLBACK 1402
#define CR_SERVER_LOST 2013 /* from a gateway */
#define TIDB_WRITE_CONFLICT 9007

/* mysql_commit_failed reports whether the server has tried to execute a COMMIT that got this error. */
static __always_inline int mysql_commit_failed(const struct connection *c, __u16 number)
{
	/* With a status, the error belongs to a later statement of the text. */
	return (c->flags & REQ_OUTCOME) == REQ_COMMIT && c->operation == QUERY_TXN && c->status == STATUS_UNKNOWN &&
	       number != ER_PARSE_ERROR && number != ER_XAER_RMFAIL;
}

/* mysql_ends_transaction reports whether an error has ended the transaction. An ERR packet has no status. */
static __always_inline int mysql_ends_transaction(const struct connection *c, __u16 number)
{
	if (number == ER_XA_RBROLLBACK)
		return c->flags & REQ_TWO_PHASE;
	return number == ER_LOCK_DEADLOCK || number == TIDB_WRITE_CONFLICT || mysql_commit_failed(c, number);
}

/* mysql_set_error records the code of an ERR packet. */
static __always_inline void mysql_set_error(struct connection *c, const __u8 *payload)
{
	__u16 number = payload[1] | payload[2] << 8;

	c->error = 1;
	c->code = CODE_NUMBER | number;
	if (!mysql_ends_transaction(c, number))
		return;
	c->status = STATUS_IDLE;
	c->flags &= ~REQ_COMMIT;
	/* After these, the transaction may have been committed. */
	if (number != ER_UNKNOWN_ERROR && number != ER_ERROR_DURING_COMMIT && number != CR_SERVER_LOST)
		c->flags |= REQ_ROLLBACK;
}

/* mysql_is_progress recognizes MariaDB's progress report, which is an error with the code 0xffff. */
static __always_inline int mysql_is_progress(const __u8 *head)
{
	return head[4] == 0xff && head[5] == 0xff && head[6] == 0xff;
}

/* mysql_login_result examines a server packet during a login. */
static __always_inline void mysql_login_result(struct connection *c, const __u8 *head)
{
	/*
	 * 0 is success, 0xff is failure, and "1 3" is success of the fast path. Anything else
	 * continues the authentication, or switches to another plugin or factor. MariaDB's plugins
	 * send arbitrary data.
	 */
	c->flags |= REQ_OPEN;
	if (!head[4] || head[4] == 0xff || (head[4] == 1 && head[5] == 3))
		c->flags &= ~REQ_OPEN;
	if (head[4] == 0xff)
		mysql_set_error(c, head + 4);
}

/* mysql_answers_command reports whether the sequence number of a reply shows that no login preceded it. */
static __always_inline int mysql_answers_command(const struct connection *c, const __u8 *head)
{
	return head[3] == 1 && !head[2] && head[4] != 0xff && !(c->mysql.flags & MYSQL_CHANGE_USER);
}

/* mysql_prepared saves the last prepared statement under the ID that the server assigned. */
static __always_inline void mysql_prepared(const struct connection *c, __u64 key, __u32 number)
{
	save_prepared(prepared_on(c, key), number, c->slot, c->prepared_text, c->prepared);
}

/* mysql_is_extra reports whether a send at address at starts another reply after a complete one. */
static __always_inline int mysql_is_extra(const struct connection *c, __u64 at, __u64 n)
{
	__u8 head[16] = {};

	if ((c->mysql.flags & MYSQL_MORE_RESULTS) || !(c->status || c->error || c->operation == QUERY_AUTH))
		return 0;
	if (!query_read_max(head, 16, n, at) || head[3] != 1)
		return 0;
	if (!head[4] || head[4] == 0xff)
		return n == MYSQL_HEADER + (little_endian(head) & MYSQL_MAX_PAYLOAD);
	return little_endian(head + 9) == W4(3, 'd', 'e', 'f'); /* a column's definition follows the count */
}

/* A request of more bytes has a truncated text, even with a frame and query attributes. */
#define MYSQL_TRUNCATED_ABOVE (TEXT_MAX + 256)
/* A CALL or a block has several results for one statement. */
#define MYSQL_BATCHED_WRITES (1U << QUERY_INSERT | 1U << QUERY_UPDATE | 1U << QUERY_DELETE | 1U << QUERY_REPLACE)

/* mysql_count_result counts a further statement of a truncated text. The agent splits complete texts itself. */
static __always_inline void mysql_count_result(struct connection *c __maybe_unused)
{
#ifndef QUERY_LEGACY
	if (unlikely(c->mysql.flags & MYSQL_MORE_RESULTS) && c->in > MYSQL_TRUNCATED_ABOVE &&
	    (MYSQL_BATCHED_WRITES >> (c->operation & 31) & 1))
		c->calls += 1 + !c->calls;
#endif
}

/* mysql_count_extra counts a reply to a command that was not parsed. MYSQL_SURPLUS has counted the first. */
static __always_inline void mysql_count_extra(struct connection *c)
{
	if ((c->mysql.flags & (MYSQL_SURPLUS | MYSQL_OB20)) != MYSQL_SURPLUS)
		count_unparsed(c);
	c->mysql.flags &= ~MYSQL_SURPLUS;
}

/*
 * mysql_reply examines the first packet of a send and, if the whole send is readable, the last. It
 * returns SENT_ bits.
 */
static __always_inline int mysql_reply(struct connection *c, __u64 key, __u64 at, __u64 n, int first,
				       int whole)
{
	__u8 head[16] = {};

	if (unlikely(c->mysql.flags & MYSQL_OB20)) {
		__u64 end = at + n;

		at += ob20_first(at, n);
		if (whole)
			end = ob20_last(at, end);
		if (end <= at)
			return 0;
		n = end - at;
	}
	if (unlikely(c->flags & CONN_COMPRESSED) && c->operation != QUERY_AUTH) {
		c->flags &= ~REQ_OPEN;
		return 0;
	}
#ifdef QUERY_LEGACY
	if (c->first == c->sent && (c->mysql.flags & (MYSQL_SURPLUS | MYSQL_OB20)) == MYSQL_SURPLUS)
		count_unparsed(c);
#endif
	if (unlikely(!first) && mysql_is_extra(c, at, n)) {
		mysql_count_extra(c);
		/* Its error is not that of this request, but it may end the transaction. */
		if (whole && n >= 11)
			mysql_end(c, at + n);
		return 0;
	}
	if (!(first || c->operation == QUERY_AUTH || (c->mysql.flags & MYSQL_MORE_RESULTS)))
		return whole && !c->error ? mysql_last(c, at, n) : 0;
	if (n < 5 || !query_read_max(head, 16, n, at))
		return 0;
	if (unlikely(c->operation == QUERY_AUTH) && first && mysql_answers_command(c, head)) {
		c->operation = QUERY_OTHER;
		c->flags = (c->flags | REQ_UNREAD) & ~CONN_TLS_REQUESTED;
		count_unparsed(c);
	}
	if (unlikely(c->operation == QUERY_AUTH)) {
		mysql_login_result(c, head);
		return c->error ? SENT_ALL : 0; /* rejected; the server closes */
	}
	if (unlikely(mysql_is_progress(head))) {
		c->phase = PHASE_REQUEST;
		return 0;
	}
	c->flags &= ~REQ_OPEN;
	mysql_count_result(c);
	c->mysql.flags &= ~MYSQL_MORE_RESULTS;
	if (unlikely(head[4] == 0xfb)) { /* LOAD DATA LOCAL: the client sends the file */
		c->flags |= REQ_OPEN;
		return 0;
	}
	if (unlikely(head[4] == 0xff)) {
		mysql_set_error(c, head + 4);
		return 0;
	}
	if (unlikely(c->flags & REQ_STARTS_STREAM)) {
		start_stream(c);
		return 0;
	}
	if (!head[4] && (c->mysql.flags & MYSQL_PREPARES)) {
		mysql_prepared(c, key, little_endian(head + 5));
		if (!(c->mysql.flags & MYSQL_PREXECUTES))
			return 0;
	} else if (!head[4] && c->operation != QUERY_FETCH) { /* the rows of a cursor also start with 0 */
		mysql_ok(c, head, at, at + n);
		if (n == 4 + (little_endian(head) & MYSQL_MAX_PAYLOAD))
			return 0;
	}
	/* Another result, or the rows of this one, and how they end. */
	return whole ? mysql_last(c, at, n) : 0;
}

/*
 * mysql_is_proxy_ok reports whether only the OK packet for a proxy lies between at and end: see
 * ob20_last.
 */
static __always_inline int mysql_is_proxy_ok(const struct connection *c, __u64 at, __u64 end)
{
	__u8 head[8] = {};

	return (c->mysql.flags & MYSQL_OB20) && at + 4 < end && query_read(head, 5, at) && !head[4] &&
	       at + 4 + (little_endian(head) & MYSQL_MAX_PAYLOAD) == end;
}

#ifndef QUERY_LEGACY
/* The sizes of an OK packet that mysql_find_ok considers. It may end with a message and session state. */
#define MYSQL_OK_MIN 11
#define MYSQL_OK_MAX 512

/* mysql_find_ok returns the address of an OK packet that starts at or after at and ends at end, or 0. */
__noinline __u64 mysql_find_ok(__u64 at, __u64 end)
{
	for (__u64 size = MYSQL_OK_MIN; size <= MYSQL_OK_MAX && size <= end - at; size++) {
		__u64 head = 0;

		query_read(&head, 5, end - size);
		if ((head & ~0xff000000ULL) == size - 4)
			return end - size;
	}
	return 0;
}

/*
 * mysql_read_prexecuted reads the OK packet that ends the reply to COM_STMT_PREXECUTE, after a header,
 * definitions and rows. A row can look the same, so each send replaces the result of the previous one.
 */
__noinline int mysql_read_prexecuted(connection_arg of, __u64 at, __u64 end)
{
	struct connection *c = connection_from_arg(of);
	__u8 head[16] = {};

	if (!c || c->error)
		return 0;
	if (c->mysql.flags & MYSQL_OB20) {
		at += ob20_first(at, end - at);
		end -= OB20_CHECKSUM;
	}
	if (c->first == c->sent)
		at++; /* the header also looks like an OK packet */
	c->rows = 0;
	c->status = STATUS_UNKNOWN;
	at = at < end ? mysql_find_ok(at, end) : 0;
	if (at && query_read_max(head, 16, end - at, at))
		mysql_ok(c, head, at, end);
	c->mysql.flags &= ~MYSQL_MORE_RESULTS;
	if (c->operation == QUERY_SELECT)
		c->rows = 0; /* the number that the client asked to prefetch */
	return 0;
}

/* mysql_packet counts the packet at address at and returns its end. Its length may span two sends. */
static __always_inline __u64 mysql_packet(struct connection *c, __u64 at, __u64 end)
{
	__u64 partial = c->mysql.header_size & 3, took = end - at < 3 - partial ? end - at : 3 - partial;
	__u32 length = 0, before = 0;

	if (!query_read_max(&length, 3, took, at))
		return end;
	if (partial)
		__builtin_memcpy(&before, c->mysql.header, 4);
	length = length << 8 * partial | before;
	__builtin_memcpy(c->mysql.header, &length, 4);
	c->mysql.header_size = (partial + took) % 3;
	if (c->mysql.header_size)
		return end;
	c->rows += length != MYSQL_MAX_PAYLOAD; /* a full packet continues in the next */
	return at + took + 1 + length;
}

__noinline __u64 mysql_count_packet(connection_arg of, __u64 at, __u64 end)
{
	struct connection *c = connection_from_arg(of);

	return c ? mysql_packet(c, at, end) : end;
}

ROW_COUNTER(mysql_count_packets, mysql_count_packet)
#endif

#endif
