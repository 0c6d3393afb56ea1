/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/*
 * mysql/entry.h: the entry points (see protocol.h) for the MySQL and MariaDB protocol. A packet has a
 * 3-byte length, a sequence number and a payload. A command is a packet with sequence 0 whose payload
 * starts with the command's number. Authentication data is never read.
 */

#ifndef MOORING_PROBE_MYSQL_ENTRY_H
#define MOORING_PROBE_MYSQL_ENTRY_H

#include "mysql/reply.h"
#include "mysql/request.h"

#ifdef QUERY_LEGACY
#include "mysql/steps.h"
#else
#include "mysql/proxy.h"
#include "mysql/replies.h"

/* mysql_cuts_header reports whether n bytes that start a request are a part of a command's header. */
static __always_inline int mysql_cuts_header(const struct connection *c, __u64 n)
{
	return n < MYSQL_HEADER && c->phase == PHASE_IDLE && !(c->mysql.flags & MYSQL_PROXY_HEADER) &&
	       !(c->flags & (CONN_COMPRESSED | CONN_TLS_REQUESTED | CONN_UNGREETED));
}

/* mysql_read_single parses a receive outside of a pipeline. It returns the address of what is left, or 0. */
static __always_inline __u64 mysql_read_single(struct connection *c, __u64 at, __u64 n)
{
	__u64 rest;

	if (unlikely(mysql_cuts_header(c, n)))
		return at;
	rest = mysql_read_packet(connection_to_arg(c), at, n);
	if (!rest) {
		if (unlikely(c->mysql.flags & (MYSQL_PROXY_START | MYSQL_PROXY_HEADER)))
			mysql_read_proxy(connection_to_arg(c), at, n);
		else if (unlikely(c->flags & REQ_SEVERAL))
			mysql_read_outcome(connection_to_arg(c), at, n);
		return 0;
	}
	if (rest != READ_FRAMES)
		return rest;
	rest = mysql_read_frames(connection_to_arg(c), at, n);
	if (rest)
		mysql_read_packet(connection_to_arg(c), rest, at + n - rest);
	return 0;
}

static __always_inline int mysql_read_request(struct connection *c, __u64 at, __u64 n, int wanted)
{
	__u64 rest = at;

	if (!unlikely(mysql_inside_command(c) | c->mysql.replies.stage)) {
		if (wanted)
			rest = mysql_read_single(c, at, n);
		else if (!(c->mysql.flags & MYSQL_COMMAND) || c->first || (c->flags & REQ_OPEN))
			return 0;
	}
	if (unlikely(rest) && !is_ignored(c))
		mysql_read_commands(connection_to_arg(c), rest, at + n);
	return 0;
}

/*
 * mysql_count_rows reads the replies to a pipeline, finds the rows of a prexecute, or counts the packets of
 * a fetch with their terminator.
 */
static __always_inline int mysql_count_rows(struct connection *c, __u64 at, __u64 extent, __u64 n)
{
	__u64 next;

	if (unlikely(mysql_pipelined(c)))
		return mysql_read_replies(connection_to_arg(c), at, extent, n);
	if (unlikely(c->mysql.flags & MYSQL_PREXECUTES) && c->phase == PHASE_REPLY && extent >= n)
		return mysql_read_prexecuted(connection_to_arg(c), at, at + n);
	if (!(c->mysql.flags & MYSQL_FETCH) || c->phase != PHASE_REPLY || extent < n)
		return 0;
	next = mysql_count_packets(connection_to_arg(c), at + c->mysql.row_remaining, at + n);
	c->mysql.row_remaining = next > at + n ? next - (at + n) : 0;
	return 0;
}
#endif

/* TiDB sends a shorter reply at once (defaultWriterSize in pkg/server/internal/packetio.go). */
#define MYSQL_LONG_REPLY 16384

static __always_inline int mysql_read_reply(struct connection *c, __u64 key, __u64 at, __u64 extent,
					    __u64 n, int first, int starts __maybe_unused)
{
	if (unlikely(mysql_pipelined(c)))
		return 0;
	if (unlikely(c->out >= MYSQL_LONG_REPLY) && !(c->flags & CONN_COMPRESSED) &&
	    !(c->mysql.flags & MYSQL_PREPARES) && has_rule(c->slot, RULE_POLLS)) {
		c->mysql.flags |= MYSQL_POLLED;
		c->status = STATUS_UNKNOWN; /* until a send ends with a terminator */
	}
	return mysql_reply(c, key, at, extent < n ? extent : n, first, extent >= n);
}

static __always_inline int mysql_check(const struct connection *c, enum protocol_condition condition)
{
	switch (condition) {
	case WANTS_MORE_BYTES:
		return c->mysql.flags & MYSQL_BODY_PENDING;
#ifndef QUERY_LEGACY
	case READS_MISSING_TEXT:
		return c->mysql.commands.flags & MYSQL_ARRIVING;
	case REQUEST_INCOMPLETE: /* replies.h finishes it, but a receive also ends the last reply */
		return unlikely(mysql_pipelined(c)) && (mysql_backlog(c) || c->mysql.replies.stage == MYSQL_AT_REPLY ||
							c->mysql.replies.left || has_rule(c->slot, RULE_POLLS));
	case REQUEST_SKIPPED: /* if the connection is closing */
		return unlikely(mysql_pipelined(c));
#endif
	case REPLY_PENDING:
		return (c->mysql.flags & MYSQL_POLLED) && c->status == STATUS_UNKNOWN && !c->error;
	case RESETS_SESSION:
		return c->mysql.flags & MYSQL_RESET;
	case WAITS_FOR_CLIENT: /* an encrypted command may need no reply, and the next can come at any time */
		return c->operation == QUERY_TLS && c->phase == PHASE_REQUEST;
	default:
		return 0;
	}
}

static __always_inline int mysql_handle(struct connection *c, enum protocol_event event,
					__u64 value __maybe_unused)
{
	switch (event) {
	case ON_REQUEST_START:
		c->mysql.flags &= MYSQL_PROXY_HEADER;
		c->mysql.header_size = 0;
		c->mysql.remaining = 0;
		c->mysql.row_remaining = 0;
		return 0;
#ifndef QUERY_LEGACY
	case ON_COUNTED:
		if (unlikely(mysql_pipelined(c)))
			mysql_next_request(connection_to_arg(c));
		return 0;
	case ON_SKIPPED:
		if (!value)
			mysql_drop_pipeline(c, LOSS_ABORTED);
		return 0;
	case ON_REPLY_END:
		/* The server has answered a command that seems incomplete, so some bytes were not seen. */
		if (unlikely(c->mysql.commands.flags & MYSQL_ARRIVING) && !mysql_backlog(c))
			mysql_lose_commands(connection_to_arg(c));
		if ((c->mysql.flags & MYSQL_FETCH) && c->rows)
			c->rows--; /* the terminator */
		if (c->error && (c->flags & REQ_SEVERAL))
			c->flags &= ~REQ_COMMIT; /* the server has stopped before it */
		return 0;
#endif
	case ON_TLS_TEXT_LOST:
#ifndef QUERY_LEGACY
		mysql_drop_backlog(connection_to_arg(c), LOSS_UNPARSED);
#endif
		c->mysql = (struct mysql_state){
			.flags = c->mysql.flags & ~(MYSQL_BODY_PENDING | MYSQL_FETCH | MYSQL_COMMAND)};
		return 0;
	default:
		return 0;
	}
}

/*
 * mysql_rejects_client recognizes an error in place of the greeting: too many connections, a host that
 * is unresolvable, blocked or not allowed, or no thread. Other unsolicited errors may end an idle
 * connection that is older than the probe.
 */
static __always_inline int mysql_rejects_client(__u64 word)
{
	__u16 number = word >> 40;

	return (__u16)(word >> 24) == 0xff00 &&
	       (number == 1040 || number == 1042 || number == 1129 || number == 1130 || number == 1135);
}

/* mysql_read_unsolicited forgets an incomplete packet, because the server has found a command in it. */
static __always_inline int mysql_read_unsolicited(struct connection *c, __u64 at __maybe_unused,
						  __u64 extent __maybe_unused, __u64 n __maybe_unused, int idle)
{
	if (idle)
		c->mysql.commands = (struct mysql_commands){};
	return 0;
}

/* A length below 65536, the sequence, 0xff, the error number, and the marker of the SQLSTATE. */
#define mysql_error_pattern ERROR_PATTERN(2, 0, 4, 0xff, 7, '#')
#define mysql_trailer_size(c, end, n) ((c)->mysql.flags & MYSQL_OB20 ? OB20_CHECKSUM : 0)

static __always_inline int mysql_read_error(struct connection *c, __u64 start __maybe_unused, __u64 at, __u64 end)
{
	__u8 head[8] = {};
	__u64 next;

	if (!query_read(head, 8, at))
		return 0;
	next = at + 4 + (little_endian(head) & MYSQL_MAX_PAYLOAD);
	if (next == end || mysql_is_proxy_ok(c, next, end))
		mysql_set_error(c, head + 4);
	return 0;
}

/* mysql_frames_request accepts a login, one whole command, a command that another one follows, or a header. */
static __always_inline int mysql_frames_request(const struct connection *c, __u64 at, __u64 n)
{
	__u32 first = 0, next = 0;

	if (!query_read_max(&first, MYSQL_HEADER, n, at))
		return 0;
	if (c->flags & CONN_TLS_REQUESTED)
		return n > MYSQL_HEADER && (first & MYSQL_MAX_PAYLOAD) == n - MYSQL_HEADER;
	/* A sequence other than 0 makes the length too large. */
	if (c->sent)
		return n < MYSQL_HEADER || (first && first <= MYSQL_MAX_PAYLOAD);
	if (n <= MYSQL_HEADER || !first)
		return 0;
	if (first >= n - MYSQL_HEADER)
		return first == n - MYSQL_HEADER;
	return query_read(&next, MYSQL_HEADER, at + MYSQL_HEADER + first) && next && 8ULL + first + next <= n;
}

/* The sequence of the reply to a command of 1 GiB, the most that a server accepts. */
#define MYSQL_SEQUENCE_MAX 65

/* mysql_frames_reply checks the first packet, which is short unless it is a cursor's row or inside a frame. */
static __always_inline int mysql_frames_reply(const struct connection *c, const __u8 *head, __u64 n)
{
	if (c->operation == QUERY_FETCH || (c->mysql.flags & MYSQL_OB20))
		return 1;
	if ((c->flags & CONN_COMPRESSED) && c->operation != QUERY_AUTH)
		return head[3] - 1U < MYSQL_SEQUENCE_MAX;
	return !head[2] && head[3] <= MYSQL_SEQUENCE_MAX && (n < MYSQL_HEADER || head[0] | head[1]);
}

/*
 * mysql_resembles_tls decides by n whether the header is the length of a command: TLS libraries never read four or
 * seven bytes, and a command's sequence of 0 would mean a record shorter than 256 bytes.
 */
static __always_inline int mysql_resembles_tls(__u64 at, __u64 n)
{
	return n <= MYSQL_HEADER || n == MYSQL_FRAME || (n > TLS_HEADER + 255 && !(__u8)text_word(at + 3, at + n));
}

/* The offset of the size in an event of the binary log, and the bytes that a semisynchronous source adds before it. */
#define BINLOG_SIZE_AT 9
#define SEMISYNC_HEADER 2

/* mysql_streams recognizes an event of the binary log: a packet has a zero byte, and an event that repeats the size. */
static __always_inline int mysql_streams(const struct connection *c, const __u8 *head)
{
	const __u8 *event = head + MYSQL_HEADER + 1;
	__u32 size = (little_endian(head) & MYSQL_MAX_PAYLOAD) - 1;

	if (c && (c->flags & CONN_COMPRESSED))
		return 1;
	if (head[MYSQL_HEADER] || size <= BINLOG_SIZE_AT)
		return 0;
	return little_endian(event + BINLOG_SIZE_AT) == size ||
	       (event[0] == MYSQL_ACK && little_endian(event + SEMISYNC_HEADER + BINLOG_SIZE_AT) == size - SEMISYNC_HEADER);
}

#endif
