/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/* redis/errors.h: finds every error in the replies to a pipeline. Values are skipped by their lengths. */

#ifndef MOORING_PROBE_REDIS_ERRORS_H
#define MOORING_PROBE_REDIS_ERRORS_H

#include "redis/reply.h"

/* The most elements that are parsed in one send. It covers a block of the shortest replies. */
#define REDIS_ELEMENTS 4096

/* redis_add_error counts one error. The request keeps the code of its first failure for finish. */
__noinline int redis_add_error(connection_arg of, __u64 word)
{
	struct connection *c = connection_from_arg(of);
	__u64 code;

	if (!c)
		return 0;
	code = c->code;
	if (c->error) {
		redis_code(c, word);
		count_error(c);
		c->error = 1;
		c->code = code;
		return 0;
	}
	if (code)
		count_error(c);
	redis_code(c, word);
	return 0;
}

/* redis_is_line recognizes the types whose element is one line. The members of an aggregate follow it. */
static __always_inline int redis_is_line(__u8 type)
{
	return type == '+' || type == '-' || type == ':' || type == '*' || type == '$' || type == '_' ||
	       type == '#' || type == ',' || type == '(' || type == '%' || type == '~' || type == '>' || type == '|';
}

/* redis_element parses the element at address at, or more of its line, and returns where to continue. */
__noinline __u64 redis_element(connection_arg of, __u64 at, __u64 end)
{
	struct connection *c = connection_from_arg(of);
	__u64 words[2] = {}, line = 0, marks;
	const __u8 *head = (__u8 *)words;

	if (!c)
		return end;
	if (++c->redis.elements > REDIS_ELEMENTS || !query_read_max(words, sizeof(words), end - at, at))
		goto lost;
	if ((marks = bytes_equal(words[0], '\n')))
		line = first_byte(marks) + 1;
	else if ((marks = bytes_equal(words[1], '\n')))
		line = first_byte(marks) + 9;
	if (!(c->redis.flags & REDIS_IN_LINE)) {
		if (!line && end - at < sizeof(words)) /* the send ends in a length or a code */
			goto lost;
		if (head[0] == '-' || head[0] == '!')
			redis_add_error(connection_to_arg(c), text_word(at + (head[0] == '-' ? 1 : line), end));
		if ((head[0] == '$' || head[0] == '=' || head[0] == '!') && is_digit(head[1]))
			return at + redis_bulk(head);
		if (!redis_is_line(head[0]))
			goto lost;
	}
	c->redis.flags &= ~REDIS_IN_LINE;
	if (line)
		return at + line;
	c->redis.flags |= REDIS_IN_LINE;
	return end - at < sizeof(words) ? end : at + sizeof(words);
lost:
	redis_lose_replies(c);
	return end;
}

ROW_COUNTER(redis_elements, redis_element)

/* redis_read_errors parses a send of n bytes, and returns whether it could. See process_send for extent. */
__noinline int redis_read_errors(connection_arg of, __u64 at, __u64 extent, __u64 n)
{
	struct connection *c = connection_from_arg(of);
	__u64 next;

	if (!c || c->phase != PHASE_REPLY || c->operation == QUERY_AUTH || c->operation == QUERY_TLS ||
	    (c->redis.flags & REDIS_REPLIES_LOST))
		return 0;
	if (c->out == n) { /* redis_reply_start has read the first reply */
		c->error = 0;
		c->code = 0;
		c->redis.value_remaining = 0;
	}
	c->redis.elements = 0;
	next = redis_elements(connection_to_arg(c), at + c->redis.value_remaining, at + (extent < n ? extent : n));
	if (next < at + n)
		redis_lose_replies(c);
	c->redis.value_remaining = next - (at + n);
	return c->error || c->code || !(c->redis.flags & REDIS_REPLIES_LOST);
}

#endif
