/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/*
 * redis/entry.h: the entry points (see protocol.h) for the Redis protocol. A command is an array of
 * bulk strings, or an inline command such as "GET k". One receive is one request, even if it contains
 * a pipeline.
 */

#ifndef MOORING_PROBE_REDIS_ENTRY_H
#define MOORING_PROBE_REDIS_ENTRY_H

#include "redis/reply.h"
#include "redis/request.h"

#ifdef QUERY_LEGACY
#include "redis/steps.h"
#else
#include "redis/errors.h"
#include "redis/pipeline.h"

static __always_inline int redis_read_request(struct connection *c, __u64 at, __u64 n, int wanted)
{
	if (likely(wanted))
		redis_read_first(connection_to_arg(c), at, n);
	redis_read_pipeline(c, at, n, wanted);
	return 0;
}
#endif

#define redis_read_reply(c, key, at, extent, n, first, starts) redis_reply(c, at, extent, n, first)

static __always_inline int redis_check(const struct connection *c, enum protocol_condition condition)
{
	if (condition == REPLY_UNTIMED)
		return c->redis.flags & REDIS_BLOCKING;
	return (condition == REPLY_PENDING || condition == REPLY_INCOMPLETE) && redis_reply_pending(c);
}

static __always_inline int redis_handle(struct connection *c, enum protocol_event event, __u64 value)
{
	__u8 type = 0;

	switch (event) {
	case ON_REQUEST_START:
#ifndef QUERY_LEGACY
		/* The rest of a command belongs to this request, but its call was already counted. */
		if (unlikely(c->redis.arguments || c->redis.remaining))
			c->members = MEMBER_TIMED;
#endif
		c->redis.flags = unlikely(redis_filled_buffer(c)) ? REDIS_CONTINUED : 0;
		return c->redis.flags;
	case ON_UNTIMED_REPLY:
		c->redis.flags &= ~REDIS_BLOCKING;
		return query_read(&type, 1, value) && type == '-';
	case ON_TLS_TEXT_LOST:
		c->redis = (struct redis_state){.commands = c->redis.commands};
		return 0;
	default:
		return 0;
	}
}

/* redis_rejects_client recognizes the errors for the client limit and protected mode. */
static __always_inline int redis_rejects_client(__u64 word)
{
	return word == EIGHT('-', 'E', 'R', 'R', ' ', 'm', 'a', 'x') ||
	       word == EIGHT('-', 'D', 'E', 'N', 'I', 'E', 'D', ' ');
}

static __always_inline int redis_read_unsolicited(struct connection *c, __u64 at, __u64 extent, __u64 n,
						  int idle)
{
	return !idle && redis_is_push(c, at, extent < n ? extent : n);
}

#define redis_resembles_tls(at, n) 0

#define redis_count_rows(c, at, extent, n) \
	(unlikely(redis_pipelined(c)) && redis_read_errors(connection_to_arg(c), at, extent, n))

/* The end of a line, and a minus. */
#define redis_error_pattern ERROR_PATTERN(1, '\n', 2, '-', 2, '-')
#define redis_trailer_size(c, end, n) 0

/*
 * redis_read_error records an error that follows the line end at address at. A value can look the
 * same, but its previous line is a dollar sign and a length.
 */
static __always_inline int redis_read_error(struct connection *c, __u64 start, __u64 at, __u64 end)
{
	__u64 before = word_before(start, at + 1), word = text_word(at + 3, end);

	if (before >> 56 != '\r' || (__u8)word < 'A' || (__u8)word > 'Z')
		return 0;
#pragma unroll
	for (int i = 6; i >= 0; i--) {
		__u8 b = before >> (8 * i);

		if (b == '$')
			return 0;
		if (!is_digit(b))
			break;
	}
	redis_code(c, word);
	redis_lose_replies(c); /* others may precede it */
	return 0;
}

/* redis_frames_request accepts an array of bulk strings, or a line if it is the first request after the handshake. */
static __always_inline int redis_frames_request(const struct connection *c, __u64 at, __u64 n)
{
	__u64 word = text_word(at, at + n), line_ends = bytes_equal(word, '\r');

	/* After a reply, the bytes may end inside the array's length. */
	if ((__u8)word == '*' && c->sent && n < sizeof("*12\r\n$") - 1)
		return n == 1 || is_digit(word >> 8);
	if ((__u8)word == '*')
		return is_digit(word >> 8) && line_ends &&
		       (word >> 8 * first_byte(line_ends) & 0xffffff) == W3('\r', '\n', '$');
	return (c->flags & CONN_TLS_REQUESTED) && is_letter(word) && !(word & HIGH_BITS) &&
	       text_word(at + n - 1, at + n) == '\n';
}

/* redis_frames_reply checks the type, and that the first line is a number or text. */
static __always_inline int redis_frames_reply(const struct connection *c __maybe_unused, const __u8 *head, __u64 n)
{
	__u64 word = *(const __u64 *)head;

	switch (head[0]) {
	case '$': case '*': case ':': case '%': case '~': case '>': case '|': case '=': case '!': case '(':
		return n == 1 || ((is_digit(head[1]) || head[1] == '-') && (n == 2 || is_digit(head[2]) || head[2] == '\r'));
	case '+': case '-': case '_': case '#': case ',':
		return !(word & HIGH_BITS);
	}
	return 0;
}

/* redis_streams recognizes the message of a subscription, a RESP3 push, and the timestamp that MONITOR sends. */
static __always_inline int redis_streams(const struct connection *c __maybe_unused, const __u8 *head)
{
	const __u64 *words = (const void *)head;

	if (head[0] == '+')
		return is_digit(head[1]) && head[11] == '.' && head[19] == '[';
	if (head[0] == '>')
		return is_digit(head[1]) && head[2] == '\r';
	/* "message", or "pmessage" or "smessage" */
	return head[0] == '*' && (words[1] == EIGHT('m', 'e', 's', 's', 'a', 'g', 'e', '\r') ||
				  words[1] >> 8 == EIGHT('m', 'e', 's', 's', 'a', 'g', 'e', 0));
}

#endif
