/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/* mongo/reply.h: parses replies, and counts the documents of cursors, which no reply states. */

#ifndef MOORING_PROBE_MONGO_REPLY_H
#define MOORING_PROBE_MONGO_REPLY_H

#include "mongo/message.h"

/* mongo_write_error parses the array writeErrors: {index, code, ...}, ... */
static __always_inline void mongo_write_error(struct connection *c, const struct bson *array)
{
	/* Skip the array's size, and the type, name "0" and size of its first element. */
	struct bson b = {.next = array->value + 4 + 3 + 4, .end = array->end};

	c->error = 1;
	if (bson_next(&b) && bson_next(&b) && b.name == EIGHT('c', 'o', 'd', 'e', 0, 0, 0, 0))
		c->code = CODE_NUMBER | (__u32)b.number;
}

/*
 * mongo_is_tailing reports whether the cursor in the reply to a getMore is a change stream, or is open
 * and empty. The server has then waited for data, by default for up to a second. b is {nextBatch, id,
 * ...}, and only change streams have a document between the two.
 */
static __always_inline int mongo_is_tailing(const struct connection *c, const struct bson *b)
{
	struct server_rules *r = rules_of(c->slot);
	__u64 at = b->value + 4, size = (__u32)text_word(at + 11, b->end);
	__u64 next = text_word(at + 11 + size, b->end);

	if (text_word(at, b->end) != EIGHT(BSON_ARRAY, 'n', 'e', 'x', 't', 'B', 'a', 't'))
		return 0;
	/* An array of five bytes is empty. An audit of reads must record the others. */
	if (size != 5 && r && ((r->audit >> QUERY_FETCH) & 1))
		return 0;
	return (__u8)next == BSON_DOCUMENT ||
	       (size == 5 && (__u32)next == W4(BSON_INT64, 'i', 'd', 0) && text_word(at + 20, b->end));
}

/* mongo_reply_field records one element of a reply. */
static __always_inline void mongo_reply_field(struct connection *c, const struct bson *b)
{
	switch (b->name) {
	case EIGHT('o', 'k', 0, 0, 0, 0, 0, 0): /* a double, integer or boolean; zero has the same bits in each */
		if (!b->number)
			c->error = 1;
		break;
	case EIGHT('c', 'o', 'd', 'e', 0, 0, 0, 0):
		if (c->error)
			c->code = CODE_NUMBER | (__u32)b->number;
		break;
	case EIGHT('n', 0, 0, 0, 0, 0, 0, 0):
		if (c->operation != QUERY_READ)
			c->rows = (__u32)b->number;
		break;
	case EIGHT('c', 'u', 'r', 's', 'o', 'r', 0, 0):
		if (c->operation == QUERY_FETCH && mongo_is_tailing(c, b))
			c->phase = PHASE_IDLE;
#ifndef QUERY_LEGACY
		c->mongo.cursor_at = b->value;
#endif
		break;
	case EIGHT('d', 'o', 'n', 'e', 0, 0, 0, 0):
		/* An unfinished login has no result yet, and the client may send any other command next. */
		if (c->operation == QUERY_AUTH && !b->number)
			c->phase = PHASE_IDLE;
		break;
	}
}

/*
 * mongo_reply examines the first n bytes of a reply. With moreToCome, the server streams replies
 * without further requests, possibly forever, so they are not timed.
 */
static __always_inline void mongo_reply(struct connection *c, __u64 at, __u64 n)
{
	struct bson b = {.end = at + n};
	__u8 head[24] = {};

	c->mongo.size = 0;
	if (n < 20 || !query_read(head, 20, at))
		return;
	if (little_endian(head + 12) - 1 < MONGO_MSG)
		c->mongo.size = little_endian(head);
	switch (little_endian(head + 12)) {
	case MONGO_MSG:
		b.next = at + 25;
		if (head[16] & MONGO_MORE_TO_COME) {
			c->phase = PHASE_IDLE;
			return;
		}
		break;
	case MONGO_REPLY:
		b.next = at + 40;
		if (head[16] & MONGO_QUERY_FAILURE)
			c->error = 1;
		break;
	default: /* TLS, or compressed */
		return;
	}
	c->flags &= ~REQ_OPEN;
#pragma unroll
	for (int i = 0; i < MONGO_REPLY_FIELDS; i++) {
		if (!bson_next(&b)) {
			/*
			 * The name writeConcernError is too long for bson_next. Its first field is the
			 * code.
			 */
			if (b.name == EIGHT('w', 'r', 'i', 't', 'e', 'C', 'o', 'n')) {
				c->error = 1;
				c->code = CODE_NUMBER | (__u32)text_word(b.next + 29, b.end);
			}
			return;
		}
		if (b.name == EIGHT('w', 'r', 'i', 't', 'e', 'E', 'r', 'r')) {
			mongo_write_error(c, &b);
			return;
		}
		mongo_reply_field(c, &b);
	}
}

#ifndef QUERY_LEGACY
/* mongo_element counts the document of an array at address at, and returns its end. */
static __always_inline __u64 mongo_element(struct connection *c, __u64 at, __u64 end)
{
	__u64 words[2] = {}, marks, size;

	if (!query_read_max(words, sizeof(words), end - at, at) || (__u8)words[0] != BSON_DOCUMENT)
		return end;
	marks = bytes_zero(words[0]); /* the end of its index */
	if (!marks)
		return end;
	size = first_byte(marks);
	c->rows++;
	return at + size + 1 + (__u32)(words[0] >> 8 >> 8 * size | words[1] << (56 - 8 * size));
}

__noinline __u64 mongo_count_document(connection_arg of, __u64 at, __u64 end)
{
	struct connection *c = connection_from_arg(of);

	return c ? mongo_element(c, at, end) : end;
}

ROW_COUNTER(mongo_count_documents, mongo_count_document)

/*
 * mongo_read_cursor parses the cursor document at address at in the reply to a query or getMore:
 * {firstBatch or nextBatch: [...], id: ...}. It counts the rows and saves the query of an open cursor.
 */
__noinline int mongo_read_cursor(connection_arg of, __u64 at, __u64 end)
{
	struct connection *c = connection_from_arg(of);
	struct prepared_value value = {};
	struct prepared_key cursor;
	__u64 word = text_word(at + 4, end), size;

	if (word == EIGHT(BSON_ARRAY, 'f', 'i', 'r', 's', 't', 'B', 'a'))
		at += 5 + sizeof("firstBatch");
	else if (word == EIGHT(BSON_ARRAY, 'n', 'e', 'x', 't', 'B', 'a', 't'))
		at += 5 + sizeof("nextBatch");
	else
		return 0;
	size = (__u32)text_word(at, end);
	if (!c || at + size > end)
		return 0;
	mongo_count_documents(connection_to_arg(c), at + 4, at + size - 1);
	if ((__u32)text_word(at + size, end) != W4(BSON_INT64, 'i', 'd', 0))
		return 0;
	cursor = mongo_cursor(c, text_word(at + size + 4, end));
	value.text = c->text;
	if (cursor.statement && c->operation != QUERY_FETCH) {
		bpf_map_update_elem(&cursors, &cursor, &value, BPF_ANY);
	} else if (!cursor.statement && c->operation == QUERY_FETCH) {
		cursor.statement = c->mongo.cursor_id;
		bpf_map_delete_elem(&cursors, &cursor);
	}
	return 0;
}
#endif

#endif
