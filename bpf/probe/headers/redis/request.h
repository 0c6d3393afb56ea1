/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/* redis/request.h: parses the first command of a request, and scans for others. */

#ifndef MOORING_PROBE_REDIS_REQUEST_H
#define MOORING_PROBE_REDIS_REQUEST_H

#include "redis/commands.h"
#include "redis/reply.h"

/* redis_name returns the address of the command name in the array at address at, which starts with head. */
static __always_inline __u64 redis_name(const __u8 *head, __u64 at)
{
	/* *N\r\n$L\r\nNAME, N with up to three digits, L with up to two. */
	if (unlikely(is_digit(head[3])))
		return at + 10 + is_digit(head[8]);
	if (unlikely(is_digit(head[2])))
		return at + 9 + is_digit(head[7]);
	return at + 8 + is_digit(head[6]);
}

/* A request is scanned for commands in pieces, and beyond REDIS_FIRST only if it has a second command. */
#define REDIS_PIECE 64
#ifdef QUERY_LEGACY
#define REDIS_PIECES 4
#define REDIS_SCANS_LOGINS 0 /* on_pipeline finds the logins */
#else
#define REDIS_PIECES (REDIS_BUFFER / REDIS_PIECE)
#define REDIS_SCANS_LOGINS 1
#endif
#define REDIS_BUFFER 16384 /* the usual size of a receive (PROTO_IOBUF_LEN) */
#define REDIS_FIRST 8 /* pieces in which the second command begins, if there is one */

/* A HELLO with fewer arguments has no AUTH. */
#define REDIS_HELLO_AUTH '5'

/* redis_changes_user reports whether the command after the marked byte of words[0] can change the user. */
static __always_inline int redis_changes_user(const __u64 *words, __u64 mark)
{
	/* After the line end come the argument count and the length of the name, one digit each. */
	__u64 place = 8 * first_byte(mark), next = words[2] >> 8;
	__u32 name = (words[1] >> 8 | words[2] << 56) >> place | next << 1 << (63 - place);
	__u8 count = (words[0] >> 16 | words[1] << 48) >> place;

	name |= (__u32)EACH_BYTE(0x20);
	return name == W4('a', 'u', 't', 'h') || name == W4('r', 'e', 's', 'e') ||
	       (name == W4('h', 'e', 'l', 'l') && count >= REDIS_HELLO_AUTH);
}

/*
 * redis_starts marks the bytes of words[0] that precede a command: a line with an asterisk and a
 * number. A value that looks the same is miscounted.
 */
static __always_inline __u64 redis_starts(const __u64 *words)
{
	__u64 number = words[0] >> 16 | words[1] << 48;

	return bytes_equal(words[0], '\n') & bytes_equal(words[0] >> 8 | words[1] << 56, '*') &
	       bytes_above(number, '0' - 1) & ~bytes_above(number, '9');
}

#define REDIS_LOGINS 16

/*
 * redis_count_starts counts the commands that start after the first byte of a piece, in n bytes at
 * address at. With REDIS_SCANS_LOGINS, the bits from REDIS_LOGINS up count the logins among them.
 */
QUERY_FUNCTION __u32 redis_count_starts(__u64 at, __u64 n)
{
	__u64 words[REDIS_PIECE / 8 + 2] = {}, marks = 0, any = 0;
	__u32 logins = 0;

	if (!query_read_max(words, sizeof(words), n, at))
		return 0;
#pragma unroll
	for (int i = 0; i < REDIS_PIECE / 8; i++)
		any |= bytes_equal(words[i], '\n') &
		       bytes_equal(words[i] >> 8 | words[i + 1] << 56, '*');
	if (REDIS_SCANS_LOGINS && !any)
		return 0;
#pragma unroll
	for (int i = 0; i < REDIS_PIECE / 8; i++) {
		__u64 mark = redis_starts(words + i);

		marks += mark >> 7;
		if (REDIS_SCANS_LOGINS && mark)
			logins += redis_changes_user(words + i, mark);
	}
	return (marks * EACH_BYTE(1)) >> 56 | logins << REDIS_LOGINS;
}

/* redis_commands counts the commands in n bytes at address at: see redis_count_starts. */
QUERY_FUNCTION __u32 redis_commands(__u64 at, __u64 n)
{
	__u32 found = 1;

#ifdef QUERY_LEGACY
#pragma unroll
#endif
	for (int i = 0; i < REDIS_PIECES; i++) {
		if (i == REDIS_FIRST && found == 1)
			break;
		found += redis_count_starts(at, n);
		if (n <= REDIS_PIECE)
			break;
		at += REDIS_PIECE;
		n -= REDIS_PIECE;
	}
	return found;
}

/*
 * redis_next returns the first command that starts after the first byte of a piece, in n bytes at
 * address at, or 0. The loop has no branches, because the verifier would explore each.
 */
QUERY_FUNCTION __u64 redis_next(__u64 at, __u64 n)
{
	__u64 words[REDIS_PIECE / 8 + 2] = {}, found = 0, place = 0;

	if (!query_read_max(words, sizeof(words), n, at))
		return 0;
#pragma unroll
	for (int i = REDIS_PIECE / 8 - 1; i >= 0; i--) {
		__u64 marks = redis_starts(words + i), some = 0 - ((marks | -marks) >> 63);

		asm volatile("" : "+r"(some));
		found = (found & ~some) | marks;
		place = (place & ~some) | (8 * i & some);
	}
	return found ? at + place + first_byte(found) + 1 : 0;
}

/* redis_name_of returns the address of the command name in the array at address at. */
QUERY_FUNCTION __u64 redis_name_of(__u64 at, __u64 end)
{
	__u8 head[16] = {};

	query_read_max(head, sizeof(head), end - at, at);
	return redis_name(head, at);
}

/* redis_operation_at returns the operation of that command. */
QUERY_FUNCTION __u32 redis_operation_at(__u64 at, __u64 end)
{
	return redis_operation(text_word(redis_name_of(at, end), end) | EACH_BYTE(0x20));
}

/*
 * redis_promote_audited counts a pipeline under its later command at address at if that has a higher
 * audit_weight, and returns whether it does. A login keeps its operation, or the user would be
 * unknown.
 */
static __always_inline int redis_promote_audited(struct connection *c, __u64 at, __u64 end)
{
	struct server_rules *r = rules_of(c->slot);
	__u32 effect = redis_operation_at(at, end);
	/* An untimed command gets no record. */
	__u32 recorded = (__u32)(c->phase != PHASE_IDLE) << (c->operation & 31);

	if (!r || audit_weight(r->audit & 1U << (effect & 31)) <= audit_weight(r->audit & recorded))
		return 0;
	if (c->operation == QUERY_AUTH) {
		c->flags |= REQ_UNCLEAR;
		return 0;
	}
	c->operation = effect;
	c->phase = PHASE_REQUEST; /* even after a blocking command */
	return 1;
}

#ifdef QUERY_LEGACY
/* redis_login reports whether the command at address at, which follows a line end, is a login. */
static __always_inline int redis_login(__u64 at, __u64 end)
{
	__u64 words[3] = {};

	return query_read_max(words, sizeof(words), end - at + 1, at - 1) &&
	       redis_changes_user(words, 0x80);
}
#endif

/*
 * redis_user finds the user in a login command at address name. count is the digit of its array
 * length. It returns the length of the name at *user, 0 for the default user (a password alone, or
 * RESET), or SESSION_NAME if the name cannot be read.
 */
static __always_inline __u32 redis_user(__u8 count, __u64 name, __u64 end, __u64 *user)
{
	__u64 word = text_word(name, end) | EACH_BYTE(0x20);
	__u32 size;

	*user = name + 6;
	if ((__u32)word == W4('r', 'e', 's', 'e'))
		return 0;
	if ((__u32)word == W4('h', 'e', 'l', 'l')) {
		/* HELLO, 3, AUTH, user, password, and optionally SETNAME and a name. */
		word = text_word(name + 18, end) | EACH_BYTE(0x20);
		if ((count != '5' && count != '7') || (__u32)word != W4('a', 'u', 't', 'h'))
			return SESSION_NAME;
		*user = name + 24;
	} else if (count != '3') {
		return count == '2' ? 0 : SESSION_NAME;
	}
	/* A length such as $3, a line end, and the name. */
	word = text_word(*user, end);
	size = (__u8)(word >> 8) - '0';
	*user += 4;
	if (is_digit(word >> 16)) {
		size = 10 * size + (__u8)(word >> 16) - '0';
		*user += 1;
	}
	if ((__u8)word != '$' || !size || size >= SESSION_NAME ||
	    (text_word(*user + size, end) & 0xffffff) != W3('\r', '\n', '$'))
		return SESSION_NAME;
	return size;
}

#ifndef QUERY_LEGACY
/* redis_argument returns the end of the argument at address at, or 0 if there is none. */
__noinline __u64 redis_argument(__u64 at, __u64 end)
{
	__u8 head[16] = {};
	__u64 size;

	if (!query_read_max(head, sizeof(head), end - at, at) || head[0] != '$')
		return 0;
	size = redis_bulk(head);
	return size ? at + size : 0;
}
#endif

/* redis_name_length returns what precedes a command's name: one or two digits, and the end of their line. */
#define redis_name_length(name, end) text_word((name) - 4, end)

/*
 * redis_shape returns the end of the part that identifies a command, whose name is at address name and
 * starts with word. Keys and values would make nearly every request a new text. If there may be a
 * subcommand, the arguments are included. A script or function is included if all of it has arrived.
 * length is the result of redis_name_length.
 */
static __always_inline __u64 redis_shape(__u32 operation, __u64 word, __u64 length, __u64 name, __u64 end)
{
	if (unlikely(operation == QUERY_OTHER) && name < end && !redis_is_container(word))
		operation = QUERY_READ;
	if (unlikely((operation != QUERY_READ && operation != QUERY_WRITE && operation != QUERY_CALL &&
		      operation != QUERY_TXN) || (__u32)word == W4('x', 'i', 'n', 'f')))
		return end < name + TEXT_PIECE ? end : name + TEXT_PIECE; /* name may be past end */
	name += (__u8)(length >> 8) - '0' + 2;
	if (unlikely(is_digit(length)))
		name += 10 * ((__u8)length - '0');
#ifndef QUERY_LEGACY
	if (unlikely(operation == QUERY_CALL) && name < end) {
		__u64 script = redis_argument(name, end);

		if (script && script <= end && script - name < TEXT_MAX - REDIS_PIECE)
			return script;
	}
#endif
	return name < end ? name : end;
}

/* Jedis flushes its 8 KiB buffer before an argument that does not fit, so a send can be much smaller. */
#define REDIS_FULL 1024

/*
 * redis_filled_buffer reports whether the previous request may have filled the server's or the
 * client's buffer. The next receive may then continue that pipeline in the middle of a command.
 */
static __always_inline int redis_filled_buffer(const struct connection *c)
{
	return c->in >= (c->redis.flags & REDIS_INLINE ? REDIS_BUFFER : REDIS_FULL) && c->operation != QUERY_AUTH;
}

/*
 * redis_continue counts the rest of a pipeline like its start, which included the split command. It
 * does not repeat the audit record of the start.
 */
static __always_inline void redis_continue(struct connection *c)
{
	struct server_rules *r = rules_of(c->slot);

	c->statements--;
	if (!r || !((r->audit >> (c->operation & 31)) & 1))
		return;
	c->operation = QUERY_OTHER;
	c->text = 0;
	c->digest = 0;
}

#ifdef QUERY_LEGACY
#define REDIS_HEAD 16
#define redis_is_single(head, n) 0
#define redis_head_length(head, at, name, end) redis_name_length(name, end)
#define redis_name_word(head, at, name, end) text_word(name, end)
#else
/* The bytes of a request that are read at first. For a command such as GET, no others are needed. */
#define REDIS_HEAD 24

/*
 * redis_is_single reports whether the lengths in head show that n bytes are one command, with a name of three to
 * six letters and one argument of up to 99 bytes.
 */
static __always_inline int redis_is_single(const __u8 *head, __u64 n)
{
	const __u64 *words = (const void *)head;
	__u64 extra = (head[5] - '3') & 3, line, size;

	if (words[0] != EIGHT('*', '2', '\r', '\n', '$', '3', '\r', '\n') + (extra << 40))
		return 0;
	line = (words[1] >> 40 | words[2] << 24) >> 8 * extra;
	size = (__u8)(line >> 8) - '0';
	/* With a third digit, the argument is longer than n, and no other command has begun either. */
	if (is_digit(line >> 16))
		size = 10 * size + (__u8)(line >> 16) - '0' + 1;
	return n == sizeof("*2\r\n$3\r\nGET\r\n$0\r\n\r\n") - 1 + extra + size;
}

/* redis_head_length is redis_name_length, from head if possible: see redis_name_word. */
static __always_inline __u64 redis_head_length(const __u8 *head, __u64 at, __u64 name, __u64 end)
{
	return likely(name == at + 8) ? *(const __u32 *)(head + 4) : redis_name_length(name, end);
}

/* redis_name_word returns the start of a command's name. Most are in head, which was read at address at. */
static __always_inline __u64 redis_name_word(const __u8 *head, __u64 at, __u64 name, __u64 end)
{
	return likely(name == at + 8) ? *(const __u64 *)(head + 8) : text_word(name, end);
}
#endif

/*
 * redis_known sets the request's text to the first size bytes of head if the agent knows that text.
 * Nearly all texts are that short, and then need no copy. The hash must match text_hash.
 */
static __always_inline int redis_known(struct connection *c, const __u8 *head, __u64 size)
{
	struct server_rules *r = rules_of(c->slot);
	const __u64 *words = (const void *)head;
	__u64 hash;

	if (!r || (r->flags & RULE_NO_TEXT) || r->audit || size <= 8 || size > 16)
		return 0;
	hash = mix(mix(TEXT_SEED, size, r->secret), words[0], r->secret);
	hash = mix(hash, words[1] & (~0ULL >> 8 * (16 - size)), r->secret) | 1ULL << 63;
	if (!digest_of_text(c, hash))
		return 0;
	set_text(c, hash);
	return 1;
}

/* redis_is_rest reports whether the first line that the probe sees of a connection is an argument that more follow. */
static __always_inline int redis_is_rest(const struct connection *c, const __u8 *head)
{
	const __u64 *words = (const void *)head;

	if (c->state != STATE_NEW)
		return 0;
#pragma unroll
	for (int i = 0; i < REDIS_HEAD / 8; i++) {
		__u64 next = words[i] >> 8 | (i + 1 < REDIS_HEAD / 8 ? words[i + 1] << 56 : 0);
		__u64 ends = bytes_equal(words[i], '\n');

		if (ends)
			return (ends & -ends & bytes_equal(next, '$')) != 0;
	}
	return 0;
}

/* redis_start classifies the first n bytes of a request. */
static __always_inline void redis_start(void *ctx, struct connection *c, __u64 key, __u64 at, __u64 n)
{
	__u8 head[REDIS_HEAD] __attribute__((aligned(8))) = {};
	__u64 name, word, end = at + n;

	if (unlikely(!query_read_max(head, sizeof(head), n, at))) {
		count_loss(c->slot, LOSS_UNREADABLE);
		return;
	}
	if (unlikely(head[0] <= ' ')) { /* the server skips blank lines */
		at = skip_blanks(at, end);
		if (at >= end)
			return;
		n = end - at;
		__builtin_memset(head, 0, sizeof(head));
		query_read_max(head, sizeof(head), n, at);
	}
	name = at;
	if (likely(head[0] == '*')) {
		name = redis_name(head, at);
		c->redis.flags &= ~REDIS_CONTINUED;
		c->text = 0;
		c->digest = 0;
	} else if ((c->redis.flags & REDIS_CONTINUED) || !is_letter(head[0]) || redis_is_rest(c, head)) {
		name = end; /* the rest of a command, which others may follow */
	} else {
		c->redis.flags |= REDIS_INLINE;
	}
	word = redis_name_word(head, at, name, at + n);
	/* The start of a name can pass for another command, as GET does for GETDEL. */
	if (unlikely(!(word >> 56)) && !(bytes_equal(word, '\n') | bytes_equal(word, '\r')) && head[0] == '*')
		word = 0;
	/* The cluster bus carries no statements. */
	if (unlikely((__u32)word == W4('R', 'C', 'm', 'b'))) {
		c->flags |= REQ_STARTS_STREAM;
		c->phase = PHASE_REQUEST;
		return;
	}
	word |= EACH_BYTE(0x20);
	if (redis_disables_replies(word, name, at + n, head[0] == '*')) {
		start_stream(c);
		c->flags |= CONN_NO_REPLIES;
		return;
	}
	if (!(c->redis.flags & REDIS_CONTINUED))
		c->operation = redis_operation(word);
	c->phase = PHASE_REQUEST;
	if (unlikely(redis_is_blocking(word))) {
		c->phase = PHASE_IDLE; /* so it is not timed */
		c->redis.flags |= REDIS_BLOCKING;
	}
	if (unlikely(redis_stream(word)) || redis_is_ack(word, name, at + n)) {
		c->flags |= CONN_STREAM;
		c->phase = PHASE_IDLE;
	}
	if (unlikely(c->phase == PHASE_IDLE))
		note_statement(c);
	if (unlikely(redis_is_sync(word)))
		c->flags |= REQ_STARTS_STREAM;
	c->statements = likely(redis_is_single(head, n) && !c->members) ? 1 : redis_commands(at, n);
	/* The result of a login after another command is not parsed. */
	if (REDIS_SCANS_LOGINS && unlikely(c->statements >> REDIS_LOGINS)) {
		c->statements &= (1 << REDIS_LOGINS) - 1;
		emit_session(ctx, c, key, SESSION_UNCLEAR, c->started);
		if (c->operation != QUERY_AUTH)
			set_text(c, 0);
		return;
	}
	if (unlikely(c->redis.flags & REDIS_CONTINUED))
		redis_continue(c);
	if (c->phase == PHASE_IDLE || (c->redis.flags & REDIS_CONTINUED))
		return;
	/* Only the user name of a login is read. */
	if (unlikely(c->operation == QUERY_AUTH)) {
		__u64 user = 0;
		__u32 size = SESSION_NAME;

		if (head[0] == '*' && head[2] == '\r') {
			if ((__u32)word == W4('h', 'e', 'l', 'l') && head[1] < REDIS_HELLO_AUTH) {
				c->operation = QUERY_SET; /* only selects the protocol version */
				return;
			}
			size = redis_user(head[1], name, at + n, &user);
		}
		if (size < SESSION_NAME)
			emit_hello(ctx, c, key, user, size);
		return;
	}
	/* Unknown inline input may be the rest of a command, such as a login after a long pipeline. */
	if (unlikely(c->operation == QUERY_OTHER) && head[0] != '*') {
		set_text(c, 0);
		return;
	}
	if (likely(head[0] == '*'))
		end = redis_shape(c->operation, word, redis_head_length(head, at, name, end), name, end);
	else if (n > TEXT_PIECE)
		end = at + TEXT_PIECE;
	if (likely(redis_known(c, head, end - at)))
		return;
#ifdef QUERY_LEGACY
	defer_text(c, at, end, end - at, 0);
#else
	set_command(ctx, c, key, capture_text(c, at, end, end - at));
#endif
}

#ifndef QUERY_LEGACY
__noinline int redis_read_first(connection_arg of, __u64 at, __u64 n)
{
	struct connection *c = connection_from_arg(of);

	if (c)
		redis_start(NULL, c, c->key, at, n);
	return 0;
}
#endif

#endif
