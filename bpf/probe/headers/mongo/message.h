/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/* mongo/message.h: the message format, and an iterator over BSON elements. */

#ifndef MOORING_PROBE_MONGO_MESSAGE_H
#define MOORING_PROBE_MONGO_MESSAGE_H

#include "bson.h"
#include "parser.h"

enum mongo_opcode {
	MONGO_REPLY = 1,
	MONGO_UPDATE = 2001,
	MONGO_INSERT = 2002,
	MONGO_QUERY = 2004,
	MONGO_GET_MORE = 2005,
	MONGO_DELETE = 2006,
	MONGO_KILL_CURSORS = 2007,
	MONGO_COMPRESSED = 2012,
	MONGO_MSG = 2013,
};

#define MONGO_HEADER 16

/* An OP_MSG flag: the sender continues without waiting for a reply. */
#define MONGO_MORE_TO_COME 2
/* An OP_REPLY flag. */
#define MONGO_QUERY_FAILURE 2

/* The number of elements that are examined in a document. */
#define MONGO_REQUEST_FIELDS 4
#define MONGO_REPLY_FIELDS 6 /* as far as the writeConcernError of an upsert */
#ifdef QUERY_LEGACY
#define MONGO_HELLO_FIELDS 8
#else
#define MONGO_HELLO_FIELDS 12 /* searched for a speculative login */
#endif

/* bson iterates over the elements of a document. Initialize next and end. */
struct bson {
	__u64 next; /* address of the next element */
	__u64 end;  /* of what can be read */
	__u64 name; /* up to eight bytes, padded with zeros */
	__u64 value; /* address of the value */
	__u64 number; /* the value, or its first eight bytes */
	__u8 type;
	__u8 _pad[7];
};

/* bson_next advances to the next element. It returns 0 at the end, or if it cannot parse the element. */
static __always_inline int bson_next(struct bson *b)
{
	__u64 word = text_word(b->next, b->end), more, marks, name;

	b->type = word;
	if (!b->type)
		return 0;
	name = b->next + 1;
	b->name = text_word(name, b->end);
	marks = bytes_equal(b->name, 0);
	if (marks) {
		b->name &= ((marks & -marks) >> 7) - 1;
		b->value = name + first_byte(marks) + 1;
	} else {
		more = text_word(name + 8, b->end);
		marks = bytes_equal(more, 0);
		if (!marks)
			return 0; /* no name of interest is that long */
		b->value = name + first_byte(marks) + 9;
	}
	b->number = text_word(b->value, b->end);
	word = bson_size(b->type, b->number);
	if (word < 8)
		b->number &= (1ULL << (8 * word)) - 1;
	b->next = b->value + word;
	return word && b->value + (word < 8 ? word : 8) <= b->end;
}

/* mongo_cursor names a cursor, which any connection to its server may fetch from. */
static __always_inline struct prepared_key mongo_cursor(const struct connection *c, __u64 id)
{
	return (struct prepared_key){.connection = ~(__u64)c->slot, .statement = id};
}

#endif
