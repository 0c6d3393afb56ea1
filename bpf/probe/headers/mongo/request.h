/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/* mongo/request.h: parses commands and logins. */

#ifndef MOORING_PROBE_MONGO_REQUEST_H
#define MOORING_PROBE_MONGO_REQUEST_H

#include "mongo/message.h"

/* mongo_long classifies the commands whose first four letters are ambiguous. */
static __always_inline __u8 mongo_long(__u64 word)
{
	__u32 next = word >> 32;

	switch ((__u32)word) {
	case W4('f', 'i', 'n', 'd'): /* find, findAndModify */
		return next == W4(' ', ' ', ' ', ' ') ? QUERY_READ : QUERY_UPDATE;
	case W4('u', 'p', 'd', 'a'): /* update, updateUser */
		return next == W4('t', 'e', ' ', ' ') ? QUERY_UPDATE : QUERY_DDL;
	case W4('c', 'o', 'l', 'l'): /* collMod, collStats */
		return next == W4('m', 'o', 'd', ' ') ? QUERY_DDL : QUERY_SHOW;
	case W4('k', 'i', 'l', 'l'): /* killCursors, killOp */
		return next == W4('c', 'u', 'r', 's') ? QUERY_FETCH : QUERY_ADMIN;
	case W4('c', 'o', 'm', 'm'):
		return next == W4('i', 't', 't', 'r') ? QUERY_TXN : QUERY_OTHER;
	case W4('a', 'b', 'o', 'r'):
		return next == W4('t', 't', 'r', 'a') ? QUERY_TXN : QUERY_OTHER;
	case W4('g', 'e', 't', 'm'): /* getMore, getParameter */
		return QUERY_FETCH;
	}
	return QUERY_OTHER;
}

/* mongo_operation classifies a command by its name in lowercase. */
static __always_inline __u8 mongo_operation(__u64 word)
{
	switch ((__u32)word) {
	case W4('a', 'g', 'g', 'r'): case W4('c', 'o', 'u', 'n'): case W4('d', 'i', 's', 't'):
	case W4('m', 'a', 'p', 'r'):
		return QUERY_READ;
	case W4('i', 'n', 's', 'e'):
		return QUERY_INSERT;
	case W4('d', 'e', 'l', 'e'):
		return QUERY_DELETE;
	case W4('b', 'u', 'l', 'k'):
		return QUERY_WRITE;
	case W4('c', 'r', 'e', 'a'): case W4('d', 'r', 'o', 'p'): case W4('r', 'e', 'n', 'a'):
	case W4('c', 'o', 'n', 'v'): case W4('s', 'h', 'a', 'r'): case W4('r', 'e', 'i', 'n'):
	case W4('g', 'r', 'a', 'n'): case W4('r', 'e', 'v', 'o'): case W4('c', 'l', 'o', 'n'):
		return QUERY_DDL;
	case W4('l', 'i', 's', 't'): case W4('d', 'b', 's', 't'): case W4('d', 'a', 't', 'a'):
	case W4('e', 'x', 'p', 'l'): case W4('d', 'b', 'h', 'a'):
		return QUERY_SHOW;
	case W4('h', 'e', 'l', 'l'): case W4('p', 'i', 'n', 'g'): case W4('i', 's', 'm', 'a'):
		return QUERY_PING;
	case W4('s', 'a', 's', 'l'): case W4('a', 'u', 't', 'h'):
		return QUERY_AUTH;
	case W4('s', 'e', 'r', 'v'): case W4('b', 'u', 'i', 'l'): case W4('w', 'h', 'a', 't'):
	case W4('c', 'o', 'n', 'n'): case W4('h', 'o', 's', 't'): case W4('c', 'u', 'r', 'r'):
	case W4('r', 'e', 'p', 'l'): case W4('s', 'e', 't', 'p'): case W4('s', 'e', 't', 'f'):
	case W4('g', 'e', 't', 'p'): case W4('g', 'e', 't', 'l'): case W4('g', 'e', 't', 'c'):
	case W4('g', 'e', 't', 'n'): case W4('c', 'o', 'm', 'p'): case W4('v', 'a', 'l', 'i'):
	case W4('f', 's', 'y', 'n'): case W4('s', 'h', 'u', 't'): case W4('s', 't', 'a', 'r'):
	case W4('e', 'n', 'd', 's'): case W4('r', 'e', 'f', 'r'): case W4('l', 'o', 'g', 'o'):
	case W4('t', 'o', 'p', ' '):
		return QUERY_ADMIN;
	}
	return mongo_long(word);
}

/*
 * mongo_is_blocking reports whether a field makes a command wait by design: a hello that awaits a
 * topology change, or a getMore that awaits new documents, which is the only kind that may have a time
 * limit.
 */
static __always_inline int mongo_is_blocking(__u8 operation, __u64 name)
{
	if (operation == QUERY_PING)
		return name == EIGHT('t', 'o', 'p', 'o', 'l', 'o', 'g', 'y') ||
		       name == EIGHT('m', 'a', 'x', 'A', 'w', 'a', 'i', 't');
	return operation == QUERY_FETCH && name == EIGHT('m', 'a', 'x', 'T', 'i', 'm', 'e', 'M');
}

/* mongo_command classifies the command document from at up to end. A blocking command is not timed. */
static __always_inline void mongo_command(struct connection *c, __u64 at, __u64 end)
{
	struct bson b = {.next = at + 4, .end = end};
	int more = bson_next(&b);

	/* The first bytes are known even if the name is too long for bson_next, like commitTransaction. */
	c->operation = mongo_operation(b.name | EACH_BYTE(0x20));
	if ((__u32)b.name == W4('a', 'g', 'g', 'r')) /* $out and $merge write */
		c->flags |= REQ_MAY_WRITE;
#ifndef QUERY_LEGACY
	c->mongo.cursor_id = b.type == BSON_INT64 ? b.number : 0;
#endif
	if (!more || (c->operation != QUERY_PING && c->operation != QUERY_FETCH))
		return;
#pragma unroll
	for (int i = 1; i < MONGO_REQUEST_FIELDS; i++) {
		if (!bson_next(&b))
			return;
		if (mongo_is_blocking(c->operation, b.name)) {
			c->phase = PHASE_IDLE;
			return;
		}
	}
}

/*
 * mongo_speculative_login returns the address of the login inside the hello document from at up to
 * end, or 0. The names there are too long for bson_next.
 */
QUERY_FUNCTION __u64 mongo_speculative_login(__u64 at, __u64 end)
{
	at += 4;
#ifdef QUERY_LEGACY
#pragma unroll
#endif
	for (int i = 0; i < MONGO_HELLO_FIELDS; i++) {
		__u64 words[4] = {}, marks, size = 0;
		__u8 type;

		if (at >= end || !query_read_max(words, sizeof(words), end - at, at))
			return 0;
		type = words[0];
		if (!type)
			return 0;
		if (words[0] >> 8 == EIGHT('s', 'p', 'e', 'c', 'u', 'l', 'a', 0))
			return type == BSON_DOCUMENT ? at + 1 + sizeof("speculativeAuthenticate") : 0;
#pragma unroll
		for (int j = 3; j >= 0; j--) {
			marks = bytes_zero(words[j]);
			if (marks)
				size = 8 * j + first_byte(marks) + 1;
		}
		at += size;
		size = size ? bson_size(type, text_word(at, end)) : 0;
		if (!size)
			return 0;
		at += size;
	}
	return 0;
}

/*
 * mongo_name finds the user in SCRAM's first message, "n,,n=NAME,r=..." (RFC 5802), in the elements
 * after b. It returns the length of the name at *at, or 0 if it cannot be read.
 */
static __always_inline __u64 mongo_name(struct bson *b, __u64 *at)
{
#pragma unroll
	for (int i = 1; i < MONGO_REQUEST_FIELDS; i++) {
		if (!bson_next(b))
			return 0;
		if (b->name == EIGHT('p', 'a', 'y', 'l', 'o', 'a', 'd', 0))
			break;
	}
	*at = b->value + 5; /* after its length and subtype */
	if (b->type != BSON_BINARY ||
	    (text_word(*at, b->end) & 0xffffffffffULL) != EIGHT('n', ',', ',', 'n', '=', 0, 0, 0))
		return 0;
	*at += 5;
#pragma unroll
	for (int i = 0; i < SESSION_NAME / 8; i++) {
		__u64 marks = bytes_equal(text_word(*at + 8 * i, b->end), ',');

		if (marks)
			return 8 * i + first_byte(marks);
	}
	return 0;
}

/*
 * mongo_login reports the user if the command from at up to end starts a login. It also reports a
 * login without a name, so that this does not inherit the name of an unfinished one.
 */
static __always_inline void mongo_login(void *ctx, struct connection *c, __u64 key, __u64 at,
					__u64 end)
{
	struct bson b = {.end = end};
	__u64 size = 0;
	int more;

	if (c->operation == QUERY_PING)
		at = mongo_speculative_login(at, end);
	if (!at)
		return;
	b.next = at + 4;
	more = bson_next(&b);
	if (b.name == EIGHT('s', 'a', 's', 'l', 'C', 'o', 'n', 't'))
		return;
	if (more)
		size = mongo_name(&b, &at);
	emit_hello(ctx, c, key, at, size);
}

/* mongo_skip_message skips n bytes of a message that gets no reply. */
static __always_inline void mongo_skip_message(struct connection *c, __u64 n)
{
	if (n >= c->mongo.size) {
		c->mongo.flags &= ~(MONGO_BODY_PENDING | MONGO_SKIPPING);
		c->phase = PHASE_IDLE;
		c->statements = 0; /* see is_unparsed */
		return;
	}
	c->mongo.size -= n;
	c->mongo.flags |= MONGO_BODY_PENDING | MONGO_SKIPPING;
}

/* mongo_text captures the command at address document, in a body from at up to end. */
static __always_inline void mongo_text(void *ctx __maybe_unused, struct connection *c, __u64 key __maybe_unused,
				       __u64 at, __u64 document, __u64 end)
{
	__u64 length = at + c->mongo.size - document, size = (__u32)text_word(document, end), sequence;
	int filters = c->operation == QUERY_UPDATE || c->operation == QUERY_DELETE;
#ifndef QUERY_LEGACY
	struct prepared_key cursor = mongo_cursor(c, c->mongo.cursor_id);
	const struct prepared_value *query = NULL;

	if (c->operation == QUERY_FETCH)
		query = bpf_map_lookup_elem(&cursors, &cursor);
	if (query && query->text) {
		c->counted = query->text;
		return;
	}
#endif
	/* Only document sequences with filters are part of a digest. They are appended to the command. */
	sequence = filters && document != at + 5 ? at + 4 : 0;
	if (size < length && (!filters || sequence))
		length = size;
	/* Inserted documents are not part of it, and other commands are hashed with their values. */
	if (length > TEXT_PIECE && !filters && c->operation != QUERY_READ)
		length = TEXT_PIECE;
#ifdef QUERY_LEGACY
	defer_text(c, document, end, length, 0);
#else
	await_text(c, AWAITED_QUERY);
	set_command(ctx, c, key, read_text(connection_to_arg(c), document, end, length, sequence));
#endif
}

/*
 * mongo_body parses a body whose first n bytes are at address at. It returns the address of a command
 * that may start a login, or 0.
 */
static __always_inline __u64 mongo_body(void *ctx, struct connection *c, __u64 key, __u64 at, __u64 n)
{
	__u64 head[2] = {}, document = at + 5, login = 0;

	c->mongo.flags &= ~MONGO_BODY_PENDING;
	if (n < 8)
		return 0;
	if (!query_read_max(head, 12, n, at)) {
		count_loss(c->slot, LOSS_UNREADABLE);
		return 0;
	}
	if (c->mongo.flags & MONGO_QUERY_BODY) {
		/* Flags, then the collection. Current servers accept only "admin.$cmd". */
		if (text_word(at + 4, at + n) != EIGHT('a', 'd', 'm', 'i', 'n', '.', '$', 'c'))
			return 0;
		c->operation = QUERY_PING;
		return at + 4 + sizeof("admin.$cmd") + 8;
	}
	/* A document sequence, which starts with its size, may precede the command. */
	if ((__u8)(head[0] >> 32) == 1)
		document += 1 + ((head[0] >> 40) | (head[1] & 0xff) << 24);
	mongo_command(c, document, at + n);
	/* A hello may begin a login, and no digest has its text. */
	if (c->operation == QUERY_AUTH || c->operation == QUERY_PING)
		login = document;
	else
		mongo_text(ctx, c, key, at, document, at + n);
	if ((__u32)head[0] & MONGO_MORE_TO_COME) {
		struct server_rules *r = rules_of(c->slot);

		/* No reply will show when it has finished. */
		if (r && audit_includes(r->audit, c->operation))
			count_loss(c->slot, LOSS_AUDIT);
		mongo_skip_message(c, n);
	}
	return login;
}

/*
 * mongo_start classifies the first *n bytes of a request. It returns whether a body is to be parsed,
 * and advances *at and *n to it.
 */
static __always_inline int mongo_start(struct connection *c, __u64 *at, __u64 *n)
{
	__u8 head[24] = {};
	__u32 size;

	if (!query_read_max(head, 20, *n, *at)) {
		count_loss(c->slot, LOSS_UNREADABLE);
		return 0;
	}
	size = little_endian(head);
	/* A server that reads ahead may get an unanswered message before an answered one. */
	if (*n > size + 20ULL && little_endian(head + 12) == MONGO_MSG && size >= 20 &&
	    (head[16] & MONGO_MORE_TO_COME)) {
		*at += size;
		*n -= size;
		if (!query_read(head, 20, *at))
			return 0;
		size = little_endian(head);
	}
	if (*n < MONGO_HEADER || size < MONGO_HEADER)
		return 0;
	*at += MONGO_HEADER;
	*n -= MONGO_HEADER;
	c->mongo.size = size - MONGO_HEADER;
	c->phase = PHASE_REQUEST;
	c->statements = 1;
	switch (little_endian(head + 12)) {
	case MONGO_QUERY:
		c->operation = QUERY_READ;
		c->mongo.flags |= MONGO_QUERY_BODY | MONGO_BODY_PENDING;
		return 1;
	case MONGO_MSG:
		c->mongo.flags |= MONGO_BODY_PENDING;
		return 1;
	case MONGO_GET_MORE:
		c->operation = QUERY_FETCH;
		return 0;
	case MONGO_COMPRESSED:
		/* Only the original opcode is readable. */
		return 0;
	case MONGO_INSERT:
	case MONGO_UPDATE:
	case MONGO_DELETE:
	case MONGO_KILL_CURSORS:
		mongo_skip_message(c, *n);
		return 0;
	}
	c->phase = PHASE_IDLE;
	c->statements = 0;
	return 0;
}

/* mongo_read parses n received bytes. It returns the address for mongo_login, or 0. */
static __always_inline __u64 mongo_read(void *ctx, struct connection *c, __u64 key, __u64 at, __u64 n)
{
	if (c->mongo.flags & MONGO_SKIPPING)
		mongo_skip_message(c, n);
	else if ((c->mongo.flags & MONGO_BODY_PENDING) || (mongo_start(c, &at, &n) && n))
		return mongo_body(ctx, c, key, at, n);
	return 0;
}

#ifndef QUERY_LEGACY
__noinline __u64 mongo_read_message(connection_arg of, __u64 at, __u64 n)
{
	struct connection *c = connection_from_arg(of);

	return c ? mongo_read(NULL, c, c->key, at, n) : 0;
}

__noinline int mongo_read_login(connection_arg of, __u64 at, __u64 end)
{
	struct connection *c = connection_from_arg(of);

	if (c)
		mongo_login(NULL, c, c->key, at, end);
	return 0;
}
#endif

#endif
