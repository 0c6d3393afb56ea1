/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/* redis/reply.h: parses replies. */

#ifndef MOORING_PROBE_REDIS_REPLY_H
#define MOORING_PROBE_REDIS_REPLY_H

#include "parser.h"

/* redis_code records the uppercase word that starts an error. */
static __always_inline void redis_code(struct connection *c, __u64 word)
{
	/* Drop everything from the first byte that is not an uppercase letter. */
	__u64 marks = bytes_above(word, 'Z') | (~bytes_above(word, '@') & HIGH_BITS);

	if (marks)
		word &= ((marks & -marks) >> 7) - 1;
	/* A cluster redirect counts under its code, but the client only retries on another node. */
	c->error = word != EIGHT('M', 'O', 'V', 'E', 'D', 0, 0, 0) && word != W3('A', 'S', 'K');
	c->code = word;
}

/* redis_pipelined reports whether a request has several replies. */
static __always_inline int redis_pipelined(const struct connection *c)
{
	return c->statements + !!(c->redis.flags & REDIS_CONTINUED) > 1;
}

/* redis_lose_replies marks the error count as a lower bound. */
static __always_inline void redis_lose_replies(struct connection *c)
{
	if (!(c->redis.flags & REDIS_REPLIES_LOST))
		count_loss(c->slot, LOSS_REPLIES);
	c->redis.flags |= REDIS_REPLIES_LOST;
}

/* redis_bulk returns the total size of a bulk string that starts with head, or 0. */
static __always_inline __u64 redis_bulk(const __u8 *head)
{
	__u64 size = 0;

	if (!is_digit(head[1]))
		return 0;
#pragma unroll
	for (int i = 1; i <= 10; i++) {
		if (!is_digit(head[i]))
			return i + 2 + size + 2;
		size = 10 * size + head[i] - '0';
	}
	return 0;
}

/*
 * redis_reply_start examines the start of a reply, and returns whether that proves it complete. An
 * error is "-" and an uppercase word, or in RESP3 also "!", a length line and that word. MULTI defers
 * a login ("+QUEUED"), and a push (">") may precede its reply.
 */
static __always_inline int redis_reply_start(struct connection *c, __u64 at, __u64 n)
{
	__u8 head[16] = {};
	__u64 word, marks;
	int alone = !redis_pipelined(c);

	c->redis.reply_size = 0;
	if (!query_read_max(head, 16, n, at))
		return 1;
	if (unlikely(c->flags & REQ_STARTS_STREAM) && head[0] != '-') {
		if (head[0] != ':' && head[1] != 'O') {
			start_stream(c);
			return 0;
		}
		c->operation = QUERY_OTHER; /* a number or +OK: SYNC was the last argument of a cut command */
	}
	if (n < 2)
		return 0;
	if (unlikely(c->operation == QUERY_AUTH) && (head[1] == 'Q' || head[0] == '>'))
		c->flags |= REQ_LOGIN_UNKNOWN;
	if (likely(head[0] != '-' && head[0] != '!')) {
		/* "=" is a RESP3 verbatim string, as in the reply to INFO. */
		if (alone && (head[0] == '$' || head[0] == '='))
			c->redis.reply_size = redis_bulk(head);
		return alone && (head[0] == '+' || head[0] == ':' || head[1] == '-');
	}
	c->error = 1;
	word = *(__u64 *)(head + 8) << 56 | *(__u64 *)head >> 8;
	if (head[0] == '!') {
		marks = bytes_equal(word, '\n');
		if (!marks)
			return alone;
		word = text_word(at + 1 + first_byte(marks) + 1, at + n);
	}
	redis_code(c, word);
	return alone;
}

/*
 * redis_ends reports whether a reply can end with these n bytes: with a line that does not announce a
 * value or elements. Before 7.0, Redis sends that line separately from a long value.
 */
static __always_inline int redis_ends(__u64 at, __u64 n)
{
	__u64 words[2] = {};
	const __u8 *tail = (__u8 *)words;

	if (n < 2)
		return 0;
	if (!read_tail(words, at, at + n))
		return 1;
	if (tail[14] != '\r' || tail[15] != '\n')
		return 0;
#pragma unroll
	for (__u64 back = 3; back <= 12; back++) {
		__u8 b = tail[16 - back];
#ifdef QUERY_LEGACY
		__u8 before = tail[15 - back];

		forget_bounds(before); /* else its index is computed with XOR, whose bounds Linux 4.19 does not know */
#define byte_before before
#else
#define byte_before tail[15 - back]
#endif

		if (back > n)
			return 1;
		if (is_digit(b))
			continue;
		if (back == 3 || (back == 4 && tail[13] == '0') || (back < n && byte_before != '\n'))
			return 1;
		return b != '$' && b != '*' && b != '%' && b != '~';
	}
	return 1;
}

/* A send of this size may be a full block (PROTO_REPLY_CHUNK_BYTES), which others follow. */
#define REDIS_BLOCK 16000
/* A socket always accepts this many bytes if its client is waiting (SOCK_MIN_SNDBUF). */
#define REDIS_MIN_SEND 4096

/*
 * redis_reply handles a send: see process_send. An event loop receives only after the client has sent
 * again, so a send that is known to be the last ends the request. A single value states its length.
 * Otherwise a short send is the last (writeToClient in Redis's networking.c), or the next receive ends
 * the request.
 */
static __always_inline int redis_reply(struct connection *c, __u64 at, __u64 extent, __u64 n, int first)
{
	int all = first && redis_reply_start(c, at, extent < n ? extent : n), maybe_error;

	if (is_ignored(c))
		return 0;
	/* An error may follow the first reply. After a login, it would be mistaken for a rejection. */
	maybe_error = unlikely(redis_pipelined(c)) && !c->error && c->operation != QUERY_AUTH ? SENT_MAYBE_ERROR : 0;
#ifdef QUERY_LEGACY
	/* trailing_error.h finds one error in the last 256 bytes. */
	if (redis_pipelined(c) && (c->error || n > 256 || extent < n))
		redis_lose_replies(c);
#endif
	/* What a subscriber gets next is not a reply. */
	if (likely(all || (c->flags & CONN_STREAM) || (c->redis.reply_size && c->out >= c->redis.reply_size)))
		return SENT_ALL | maybe_error;
	/*
	 * Redis does not retry a partial send immediately, so it gets no EAGAIN. It offers a value
	 * whole.
	 */
	if (extent > n || (c->redis.reply_size && extent < n))
		c->stalled = c->sent;
	if (c->redis.reply_size || extent > n)
		return maybe_error;
	all = extent < n ? first && n < REDIS_MIN_SEND : n < REDIS_BLOCK && redis_ends(at, n);
	return all ? SENT_ALL | maybe_error : maybe_error;
}

/* redis_reply_pending reports whether more of a started reply is known to follow. */
static __always_inline int redis_reply_pending(const struct connection *c)
{
	return c->redis.reply_size || c->stalled;
}

/* redis_is_push reports whether a send after a possibly complete reply is a RESP3 push. */
static __always_inline int redis_is_push(const struct connection *c, __u64 at, __u64 n)
{
	__u8 head[4] = {};

	return unlikely(c->phase == PHASE_REPLY) && !redis_reply_pending(c) && c->operation != QUERY_TLS &&
	       query_read_max(head, 4, n, at) && head[0] == '>' && is_digit(head[1]) &&
	       head[2] == '\r' && head[3] == '\n';
}

#endif
