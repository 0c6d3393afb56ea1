/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/*
 * mysql/replies.h: finds where each reply of a pipeline ends. No receive separates them, and a send can
 * have several, so every packet is examined. The login need not have been seen: an EOF packet is shorter
 * than the OK packet that replaces it with CLIENT_DEPRECATE_EOF.
 */

#ifndef MOORING_PROBE_MYSQL_REPLIES_H
#define MOORING_PROBE_MYSQL_REPLIES_H

#include "mysql/commands.h"
#include "mysql/reply.h"

#define SERVER_STATUS_CURSOR_EXISTS 0x40

/* The first byte of a payload. */
#define MYSQL_OK 0x00
#define MYSQL_LOCAL_FILE 0xfb
#define MYSQL_EOF 0xfe
#define MYSQL_ERR 0xff

#define MYSQL_EOF_SIZE 5
#define MYSQL_COLUMN_COUNT_MAX 4 /* bytes, with the flag for cached metadata */

/* mysql_number_size returns the size of a length-encoded integer that starts with the given byte. */
static __always_inline __u64 mysql_number_size(__u8 first)
{
	if (first < 0xfc)
		return 1;
	return first == 0xfc ? 3 : first == 0xfd ? 4 : 9;
}

/* mysql_collected_status returns the low byte of the status in an OK or EOF packet. */
static __always_inline __u8 mysql_collected_status(const struct mysql_replies *r, __u32 length)
{
	__u64 at = MYSQL_HEADER + 1;

	if (length == MYSQL_EOF_SIZE)
		return r->head[at + 2];
	at += mysql_number_size(r->head[at]);
	at += mysql_number_size(r->head[at]);
	return at < sizeof(r->head) ? r->head[at] : 0;
}

/* mysql_collected_rows returns the low 32 bits of the affected rows in an OK packet. */
static __always_inline __u32 mysql_collected_rows(const struct mysql_replies *r)
{
	__u64 size = mysql_number_size(r->head[5]);
	__u32 rows = little_endian(r->head + 6);

	if (size == 1)
		return r->head[5];
	return size > sizeof(rows) ? rows : rows & ((1U << 8 * (size - 1)) - 1);
}

/* mysql_end_result records the status of a result, and returns the next stage. */
static __always_inline __u8 mysql_end_result(struct connection *c, __u8 status)
{
	mysql_status(c, status & SERVER_STATUS_IN_TRANS);
	return status & SERVER_MORE_RESULTS_EXISTS ? MYSQL_AT_RESULT : MYSQL_AT_END;
}

/* mysql_first_packet reads the first packet of a result, and returns the next stage. */
static __always_inline __u8 mysql_first_packet(struct connection *c, __u32 length)
{
	struct mysql_replies *r = &c->mysql.replies;
	__u8 type = r->head[4];

	if (c->operation == QUERY_AUTH) {
		mysql_login_result(c, r->head);
		if (c->flags & REQ_OPEN)
			return MYSQL_UNPIPELINED;
		return type == MYSQL_OK ? MYSQL_AT_END : MYSQL_AT_RESULT;
	}
	if (c->flags & REQ_STARTS_STREAM) {
		start_stream(c);
		return MYSQL_UNPIPELINED;
	}
	if (type == MYSQL_LOCAL_FILE) {
		c->flags |= REQ_OPEN;
		return MYSQL_UNPIPELINED;
	}
	if (type == MYSQL_OK && (c->mysql.flags & MYSQL_PREPARES)) {
		__u32 counts = little_endian(r->head + 9); /* of columns and parameters */

		mysql_prepared(c, c->key, little_endian(r->head + 5));
		r->definitions = counts + (counts >> 16);
		return MYSQL_IN_DEFINITIONS;
	}
	if (type == MYSQL_OK)
		c->rows += mysql_collected_rows(r);
	if (type == MYSQL_OK || type == MYSQL_EOF)
		return mysql_end_result(c, mysql_collected_status(r, length));
	/* COM_FIELD_LIST and COM_STATISTICS get no column count. */
	r->definitions = 0;
	return length > MYSQL_COLUMN_COUNT_MAX ? MYSQL_IN_DEFINITIONS : MYSQL_IN_COLUMNS;
}

/* mysql_next_stage reads the packet whose start has been collected, and returns the stage after it. */
__noinline int mysql_next_stage(connection_arg of, __u32 length)
{
	struct connection *c = connection_from_arg(of);
	struct mysql_replies *r;
	int terminator;
	__u8 status;

	if (!c)
		return MYSQL_UNPIPELINED;
	r = &c->mysql.replies;
	if (r->stage == MYSQL_AT_REPLY)
		r->stage = c->mysql.flags & MYSQL_FETCH ? MYSQL_IN_ROWS : MYSQL_AT_RESULT;
	if (mysql_is_progress(r->head))
		return r->stage;
	if (r->head[4] == MYSQL_ERR) {
		mysql_set_error(c, r->head + 4);
		return MYSQL_AT_END;
	}
	if (r->stage == MYSQL_AT_RESULT)
		return mysql_first_packet(c, length);
	if (c->mysql.flags & MYSQL_FETCH)
		c->rows++;
	terminator = r->head[4] == MYSQL_EOF && length < MYSQL_MAX_PAYLOAD;
	if (r->definitions && !terminator)
		r->definitions--;
	if (r->stage == MYSQL_IN_DEFINITIONS || !terminator)
		return r->stage;
	status = mysql_collected_status(r, length);
	if (r->stage == MYSQL_IN_COLUMNS && length == MYSQL_EOF_SIZE && !(status & SERVER_STATUS_CURSOR_EXISTS))
		return MYSQL_IN_ROWS;
	return mysql_end_result(c, status);
}

/* mysql_is_stray reports whether a packet cannot start the reply that is due. */
static __always_inline int mysql_is_stray(const struct connection *c)
{
	/* A reply continues the sequence of its request. */
	return c->mysql.replies.stage == MYSQL_AT_REPLY && c->mysql.replies.head[3] != 1 &&
	       c->in < MYSQL_MAX_PAYLOAD && c->operation != QUERY_AUTH;
}

/* mysql_restarts reports whether a packet starts a reply while that of the current request seems to continue. */
static __always_inline int mysql_restarts(const struct mysql_replies *r)
{
	if (r->stage == MYSQL_AT_REPLY || r->head[3] != 1 || !r->sequence)
		return 0;
	return r->sequence != 1 || r->stage == MYSQL_IN_DEFINITIONS;
}

/* mysql_reply_head reads the start of a packet, and returns where to continue. */
static __always_inline __u64 mysql_reply_head(struct connection *c, __u64 at, __u64 end)
{
	struct mysql_replies *r = &c->mysql.replies;
	__u32 length;

	if (!mysql_collect(r->head, &r->size, sizeof(r->head), MYSQL_HEADER, &at, end))
		goto lost;
	if (r->size < MYSQL_HEADER)
		return end;
	if (mysql_restarts(r)) {
		r->stage = MYSQL_AT_END;
		c->out -= MYSQL_HEADER;
		return at;
	}
	/* The rest of a reply that began before the pipeline need not start with a header. */
	if (mysql_is_stray(c) && r->head[3] != (__u8)(r->sequence + 1)) {
		r->size = 0;
		return end;
	}
	length = little_endian(r->head) & MYSQL_MAX_PAYLOAD;
	if (!mysql_collect(r->head, &r->size, sizeof(r->head), MYSQL_HEADER + length, &at, end))
		goto lost;
	if (r->size < sizeof(r->head) && r->size < MYSQL_HEADER + length)
		return end;
	if (length && !r->continued && !mysql_is_stray(c))
		r->stage = mysql_next_stage(connection_to_arg(c), length);
	r->sequence = r->head[3];
	r->continued = length == MYSQL_MAX_PAYLOAD;
	r->left = MYSQL_HEADER + length - r->size;
	r->size = 0;
	return at;
lost:
	r->stage = MYSQL_UNPIPELINED;
	return end;
}

/*
 * mysql_reply_step reads one packet, or as much of it as lies before end, and returns where to continue.
 * At the end of a reply, it returns end, and mysql_state.remaining has the bytes that follow.
 */
__noinline __u64 mysql_reply_step(connection_arg of, __u64 at, __u64 end)
{
	struct connection *c = connection_from_arg(of);
	struct mysql_replies *r;
	__u64 n;

	if (!c)
		return end;
	r = &c->mysql.replies;
	if (!r->left)
		at = mysql_reply_head(c, at, end);
	n = end - at < r->left ? end - at : r->left;
	r->left -= n;
	at += n;
	/* An EOF packet after the last definition is optional. */
	if (r->stage == MYSQL_IN_DEFINITIONS && at == end && !(r->definitions | r->left | r->size))
		r->stage = MYSQL_AT_END;
	c->mysql.remaining = end - at;
	return r->stage == MYSQL_AT_END || r->stage == MYSQL_UNPIPELINED ? end : at;
}

ROW_LOOP(mysql_reply_steps, mysql_reply_step)

/* The most packets of one reply in one send. */
#define MYSQL_REPLY_PACKETS 16384

/*
 * mysql_reply_ends reads the current request's part of the last mysql_state.remaining bytes before end. It
 * returns whether its reply is complete.
 */
__noinline int mysql_reply_ends(connection_arg of, __u64 end)
{
	struct connection *c = connection_from_arg(of);
	__u64 at;

	if (!c || !c->mysql.remaining || !mysql_pipelined(c))
		return 0;
	if (!c->first) { /* it shares the send with the previous reply */
		c->first = c->sent = bpf_ktime_get_ns();
		c->out += c->mysql.remaining;
		c->phase = PHASE_REPLY;
	}
	at = end - c->mysql.remaining;
	for (int i = 0; i < MYSQL_REPLY_PACKETS / ROWS_PER_LOOP && at < end; i++)
		at = mysql_reply_steps(connection_to_arg(c), at, end);
	if (at < end || !mysql_pipelined(c)) {
		mysql_drop_backlog(connection_to_arg(c), LOSS_UNPARSED);
		return 0;
	}
	c->out -= c->mysql.remaining;
	return c->mysql.replies.stage == MYSQL_AT_END && !c->mysql.replies.left;
}

/* The most replies in one send: 16 KiB of OK packets. The stack has no room for nested loops. */
#define MYSQL_REPLIES 1500

/* mysql_read_replies parses n sent bytes, and counts each request whose reply they complete. */
__noinline int mysql_read_replies(connection_arg of, __u64 at, __u64 extent, __u64 n)
{
	struct connection *c = connection_from_arg(of);

	if (!c)
		return 0;
	c->mysql.remaining = extent < n ? extent : n;
	at += c->mysql.remaining;
	for (int i = 0; i < MYSQL_REPLIES && mysql_reply_ends(connection_to_arg(c), at); i++)
		count_request(connection_to_arg(c));
	if (mysql_pipelined(c) && (c->mysql.remaining || extent < n))
		mysql_drop_pipeline(c, LOSS_UNPARSED);
	return 0;
}

#endif
