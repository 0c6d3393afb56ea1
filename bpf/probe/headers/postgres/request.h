/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/* postgres/request.h: parses frontend messages. */

#ifndef MOORING_PROBE_POSTGRES_REQUEST_H
#define MOORING_PROBE_POSTGRES_REQUEST_H

#include "postgres/pipeline.h"
#include "postgres/prepared.h"

#define PG_CANCEL 80877102U
#define PG_SSL 80877103U
#define PG_GSS 80877104U

static __always_inline void pg_start_login(struct connection *c)
{
	start_login(c);
	c->pg.flags |= PG_DIRECT;
}

/*
 * pg_is_whole_request reports whether the n bytes at address at, which start with head, are a complete
 * request: one message, or several up to a Sync or Flush.
 */
static __always_inline int pg_is_whole_request(const __u8 *head, __u64 at, __u64 n)
{
	__u64 size = 1 + (__u64)big_endian(head + 1);
	__u8 next[4] = {}, last[8] = {};

	if (size == n)
		return 1;
	if (size < 5 || size + 5 > n || !query_read(next, 2, at + size) ||
	    !query_read(last, 5, at + n - 5))
		return 0;
	return next[0] >= 'A' && next[0] <= 'Z' && !next[1] && big_endian(last + 1) == 4 &&
	       (last[0] == 'S' || last[0] == 'H');
}

/*
 * pg_starts_request reports whether these bytes start a request. On an unsynchronized connection,
 * anything but a whole request is taken for the rest of a message. Before the server's first send,
 * however, some request must be in progress. Its text is not read, because it could be data.
 */
static __always_inline int pg_starts_request(struct connection *c, const __u8 *head, __u64 at, __u64 n)
{
	if (unlikely(c->flags & CONN_UNSYNCED) && pg_is_whole_request(head, at, n)) {
		c->flags &= ~CONN_UNSYNCED;
		if (head[0] == 'S') /* it ends a request of unknown messages */
			c->pg.flags |= PG_DIRECT;
	}
	if (unlikely(c->flags & CONN_UNSYNCED) && (c->sent || head[0] == 'p'))
		return 0;
	return head[1] < 0x40; /* no message has a gigabyte */
}

/* pg_is_annotation recognizes the messages of openGauss's driver that need no reply and precede a request. */
static __always_inline int pg_is_annotation(__u8 type)
{
	return type == 'K' || type == 'V';
}

/* pg_is_feedback recognizes the CopyData of a replica from its length on: a status update, or hot standby feedback. */
static __always_inline int pg_is_feedback(__u64 word)
{
	word &= 0xffffffffffULL;
	return word == EIGHT(0, 0, 0, 38, 'r', 0, 0, 0) || word == EIGHT(0, 0, 0, 29, 'h', 0, 0, 0);
}

/*
 * pg_start classifies the first n bytes of a request. After a request for TLS, it also reads the
 * startup message that follows if the server has no TLS.
 */
static __always_inline void pg_start(void *ctx, struct connection *c, __u64 key, __u64 at, __u64 n)
{
	__u64 word = 0;
	const __u8 *head = (__u8 *)&word;
	__u32 code;

	if (unlikely(!query_read_max(&word, 8, n, at))) {
		count_loss(c->slot, LOSS_UNREADABLE);
		return;
	}
	if (unlikely(c->phase != PHASE_IDLE) && head[0])
		return; /* part of the handshake */
	/* Without a request after it, there is at most a Terminate. */
	if (unlikely(pg_is_annotation(head[0])) && n <= 1 + (__u64)big_endian(head + 1) + 5)
		return;
	switch (head[0]) {
	case 'K':
	case 'V':
	case 'Q':
	case 'P':
	case 'B':
	case 'E':
	case 'D':
	case 'C':
	case 'S':
	case 'F':
	case 'H':
	case 'U':
		if (pg_starts_request(c, head, at, n)) {
			c->phase = PHASE_REQUEST;
			c->flags &= ~CONN_TLS_REQUESTED;
			c->pg.head = *(__u64 *)head;
		}
		return;
	case 'd':
		if (unlikely(pg_is_feedback(word >> 8)))
			note_acknowledgement(c);
		return;
	case 'p':
		if (pg_starts_request(c, head, at, n))
			pg_start_login(c);
		return;
	case 0: /* startup messages have no type, and COPY data can look like them */
		if (pg_is_feedback(word)) { /* a WAL sender receives the type alone */
			note_acknowledgement(c);
			return;
		}
		if (c->sent ? !(c->flags & CONN_TLS_REQUESTED) : big_endian(head) != n)
			return;
		code = big_endian(head + 4);
		if (code == PG_SSL || code == PG_GSS) {
			start_handshake(c);
			c->pg.flags |= PG_DIRECT;
		}
		if (code >> 16 != 3)
			return;
		pg_start_login(c);
		c->flags &= ~(CONN_TLS_REQUESTED | CONN_UNSYNCED);
		c->flags |= CONN_LOGIN_READ;
		/* Names and values of parameters; no password is among them. */
		if (n > 8)
			emit_hello(ctx, c, key, at + 8, n - 8);
		return;
	}
}

/*
 * pg_text finds the operation and the text of a Query or Parse of size bytes, which has been received
 * up to end.
 */
static __always_inline void pg_text(void *ctx, struct connection *c, __u64 key, __u64 at, __u64 end,
				    __u64 size, const __u8 *head, int last, struct prepared_value *value)
{
	struct prepared_key stmt = {.connection = prepared_on(c, key)};
	__u64 text = at + 5;

	if (head[0] == 'P') {
		text = at + 6;
		if (head[5])
			stmt.statement = pg_name(c, at + 5, &text);
		if (unlikely(head[5] && text > end)) { /* a later Bind of this statement is unresolved */
			pg_note_name(c, 0);
			return;
		}
	}
	/* The text ends in a zero byte; in a Parse, the types of parameters follow. */
	value->text = capture_text(c, text, end, at + size - text);
	value->operation = text_operation(c, value->text, text, end, 0);
	/* COMM is the start of COMMIT as well as COMMENT, and TRANSACTION may follow PREPARE. */
	if (unlikely(end < at + size) && end - text < sizeof("PREPARE TRANSACTION") &&
	    (value->operation == QUERY_PREPARE || (value->operation == QUERY_DDL && end - text < sizeof("COMMI"))))
		value->operation = QUERY_OTHER;
	emit_if_unknown(ctx, c, key, value->text, value->operation, head[0] == 'P' || !last);
	pg_cursor(c, value);
	await_text(c, head[0] == 'Q' ? AWAITED_QUERY : head[5] ? AWAITED_NAMED : AWAITED_PREPARE);
	pg_note_name(c, stmt.statement);
	if (head[0] == 'Q')
		return;
	if (head[5]) {
		save_prepared(stmt.connection, stmt.statement, c->slot, value->text, value->operation);
	} else {
		c->prepared = value->operation;
		c->prepared_text = value->text;
	}
}

/*
 * pg_header reads the first bytes of the message at address at, where left bytes have been received:
 * 24 bytes, or 8 if they must be reassembled. If the previous receive ended inside the header, those
 * bytes are in pg_state.header, and at points that many bytes before the buffer.
 */
static __always_inline int pg_header(struct connection *c, __u64 *words, __u64 at, __u64 left)
{
	__u64 partial = c->pg.header_size & 7;
	__u32 before = 0;

	words[0] = c->pg.head;
	c->pg.header_size = 0;
	c->pg.head = 0;
	if (!words[0] && !query_read_max(words, 24, left - partial, at + partial))
		return 0;
	if (unlikely(partial)) {
		__builtin_memcpy(&before, c->pg.header, 4);
		words[0] = words[0] << (8 * partial) | before;
		words[1] = 0;
	}
	return 1;
}

/* pg_take_header is pg_header, which in system call mode the previous step has called. */
#ifdef QUERY_LEGACY
static __always_inline int pg_header_of_call(__u64 *words)
{
	const struct call *call = this_call();

	if (!call)
		return 0;
	__builtin_memcpy(words, call->head, sizeof(call->head));
	return 1;
}

#define pg_take_header(c, words, at, left) pg_header_of_call(words)
#else
#define pg_take_header pg_header
#endif

/*
 * pg_is_execute_sync reports whether the left bytes in words are how nearly all drivers end a batch:
 * an optional Describe, an Execute of the unnamed portal for all rows, and Sync. They are handled at
 * the cost of one message.
 */
static __always_inline int pg_is_execute_sync(const __u64 *words, __u64 left)
{
	if (left == 15)
		return words[0] == EIGHT('E', 0, 0, 0, 9, 0, 0, 0) &&
		       words[1] == EIGHT(0, 0, 'S', 0, 0, 0, 4, 0);
	return left == 22 && words[0] == EIGHT('D', 0, 0, 0, 6, 'P', 0, 'E') &&
	       words[1] == EIGHT(0, 0, 0, 9, 0, 0, 0, 0) && words[2] == EIGHT(0, 'S', 0, 0, 0, 4, 0, 0);
}

/* pg_row_limit returns the row limit of an Execute that starts with words and ends at end. */
static __always_inline __u32 pg_row_limit(const __u64 *words, __u64 end)
{
	__u8 limit[4] = {};

	if (!((const __u8 *)words)[5] && words[1])
		return big_endian((const __u8 *)words + 6);
	query_read(limit, sizeof(limit), end - sizeof(limit));
	return big_endian(limit);
}

/* pg_track_progress records whether a message completes the request. */
static __always_inline void pg_track_progress(struct connection *c, __u8 type)
{
	switch (type) {
	case 'Q':
	case 'S':
	case 'F':
		c->pg.flags |= PG_SYNCED;
		/* fallthrough */
	case 'H': /* the client waits for the replies so far */
	case 'X':
	case 'c':
	case 'f':
		c->pg.flags &= ~PG_PARTIAL;
		return;
	case 'P':
	case 'B':
	case 'D':
	case 'E':
	case 'C':
	case 'U':
		c->pg.flags |= PG_PARTIAL;
		return;
	case 'd':
		return;
	}
	if (!pg_is_annotation(type))
		c->pg.flags |= PG_LOST;
}

/*
 * pg_message parses one message at address at, where left bytes have been received. It returns the
 * bytes consumed, or 0 if parsing cannot continue.
 */
static __always_inline __u64 pg_message(void *ctx, struct connection *c, __u64 key, __u64 at, __u64 left)
{
	struct prepared_value value = {};
	__u64 words[3] = {}, size = left;
	const __u8 *head = (__u8 *)words;
	__u64 end;
	int ends, is_candidate = 1;
	__u8 type;

	if (!pg_take_header(c, words, at, left)) {
		c->pg.flags |= PG_LOST;
		return 0;
	}
	type = head[0];
	/* COPY data that the client sends without waiting belongs to the COPY. */
	if (unlikely(c->pg.flags & PG_SYNCED) && type != 'd' && type != 'c' && type != 'f') {
#ifdef QUERY_LEGACY
		c->pg.flags |= PG_PIPELINED;
#else
		if (type != 'X')
			pg_queue_request(connection_to_arg(c), left);
#endif
	}
	ends = pg_is_execute_sync(words, left);
	if (ends) {
		type = 'E';
	} else if (unlikely(left < 5)) {
		c->pg.header_size = left;
		__builtin_memcpy(c->pg.header, head, 4);
		return 0;
	} else {
		size = 1 + (__u64)big_endian(head + 1);
		if (unlikely(size < 5 || head[1] >= 0x40)) {
			c->pg.flags |= PG_LOST;
			return 0;
		}
	}
	end = at + (size < left ? size : left);
	switch (type) {
	case 'Q':
	case 'P':
		pg_text(ctx, c, key, at, end, size, head, size >= left, &value);
		break;
	case 'U': /* openGauss: the number of parameter sets, then the fields of a Bind */
		at += 4;
		words[0] = 0;
		query_read_max(words, 8, left - 4, at);
		c->statements += big_endian(head + 1) & 0xffff;
		/* fallthrough */
	case 'B':
		is_candidate = size <= left || type != 'B' || head[5] ||
			       !pg_defer_bind(connection_to_arg(c), at, left);
		if (is_candidate)
			pg_bind(c, key, at, end, head, &value);
		break;
	case 'E':
#ifndef QUERY_LEGACY
		c->pg.row_limit = ends || size > left ? 0 : pg_row_limit(words, at + size);
#endif
		is_candidate = pg_execute(c, key, at, end, !ends && head[5], &value);
		break;
	case 'F':
		c->operation = QUERY_CALL;
		c->pg.flags |= PG_DIRECT;
		/* fallthrough */
	default:
		is_candidate = 0;
	}
#ifndef QUERY_LEGACY
	/* A Query alone needs no members, and its text may still be missing. */
	if (type == 'E' || type == 'U' || (type == 'Q' && unlikely(c->members)))
		add_member(c, value.text, value.operation, value.operation == QUERY_TXN);
	if (unlikely(value.operation == QUERY_SET || value.operation == QUERY_PREPARE))
		c->flags |= REQ_SETS;
#endif
	if (is_candidate)
		pg_candidate(c, value.operation, value.text);
	if (type == 'Q')
		c->pg.flags |= PG_DIRECT;
	if (type == 'Q' || type == 'E' || type == 'U')
		c->pg.flags |= PG_EXECUTED;
	if (type == 'Q' || type == 'E' || type == 'F')
		c->statements++;
	pg_track_progress(c, ends ? 'S' : type);
	if (unlikely(size > left)) {
		c->pg.remaining = size - left;
		return left;
	}
	at = pg_closed_name(head, at, value.operation);
	if (unlikely(at))
		pg_close(c, key, at, end);
	return size;
}

/*
 * pg_seek_message prepares *left received bytes for pg_message by skipping the rest of an earlier
 * message. It returns whether anything remains to parse.
 */
static __always_inline int pg_seek_message(void *ctx, struct connection *c, __u64 key, __u64 *at,
					   __u64 *left)
{
	__u64 skip = likely(c->pg.remaining < *left) ? c->pg.remaining : *left;

	if (likely(c->phase == PHASE_IDLE) || (c->flags & CONN_TLS_REQUESTED))
		pg_start(ctx, c, key, *at, *left);
	if (c->phase == PHASE_IDLE || (c->pg.flags & PG_LOST) || (c->flags & REQ_OPEN))
		return 0;
	c->pg.remaining -= skip;
	*at += skip - c->pg.header_size;
	*left -= skip - c->pg.header_size;
	return *left != 0;
}

#ifndef QUERY_LEGACY
/*
 * The most messages that are parsed in one receive. The server receives up to 8 KiB at a time
 * (PQ_RECV_BUFFER_SIZE), and Bind with Execute takes at least 24 bytes.
 */
#define PG_MESSAGES 1024

__noinline __u64 pg_read_message(connection_arg of, __u64 at, __u64 left)
{
	struct connection *c = connection_from_arg(of);

	return c ? pg_message(NULL, c, c->key, at, left) : 0;
}

/* pg_read_messages is a global function, so that the verifier checks its loop once. */
__noinline int pg_read_messages(connection_arg of, __u64 at, __u64 left)
{
	struct connection *c = connection_from_arg(of);

	if (!c)
		return 0;
	for (int i = 0; i < PG_MESSAGES; i++) {
		__u64 took = pg_read_message(connection_to_arg(c), at, left);

		if (!took || took >= left)
			return 0;
		at += took;
		left -= took;
	}
	c->pg.flags |= PG_LOST;
	return 0;
}
#endif

#endif
