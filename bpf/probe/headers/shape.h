/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/*
 * shape.h: gives one hash to texts that differ only in their literals. MongoDB commands and unprepared
 * SQL contain their values, so each value would otherwise be a new text for the agent.
 *
 * Two digests never share a hash. SQL is read by an automaton that the agent supplies (shape.go). The
 * agent computes the same hashes (hash.go).
 *
 * Each function does a small part of the work and keeps its state in the scratch memory. The verifier
 * checks such a function once, but would give up on one long loop. System call mode has no loops, and uses
 * text_steps.h instead.
 */

#ifndef MOORING_PROBE_SHAPE_H
#define MOORING_PROBE_SHAPE_H

#include "bson.h"
#include "bytes.h"
#include "event.h"
#include "histogram.h"

#define SHAPE_SEED 0x84222325cbf29ce4ULL

/*
 * mix adds a word to a hash. It multiplies by an odd secret, because a client could otherwise
 * construct a collision and hide a statement from the audit.
 */
static __always_inline __u64 mix(__u64 hash, __u64 word, __u64 secret)
{
	hash = (hash ^ word) * 0x9e3779b97f4a7c15ULL;
	hash = (hash ^ (hash >> 29)) * secret;
	return hash ^ (hash >> 32);
}

/* Bits of a transition. Its second byte is a marker, and its upper half the next row. */
#define SHAPE_EMITS 3
#define SHAPE_CURSOR 4
#define SHAPE_TRACE 8
#define SHAPE_SEVERAL 16
#define SHAPE_RAW 32
#define SHAPE_STRING 64
#define SHAPE_PLAIN 128
#define SHAPE_RARE (SHAPE_CURSOR | SHAPE_TRACE | SHAPE_SEVERAL | SHAPE_RAW)

#define SHAPE_CLASSES 64
#define SHAPE_ROWS 1024

/* The first rows, each for MySQL and then for PostgreSQL. */
#define ROW_START 0
#define ROW_WORD (2 * SHAPE_CLASSES)
#define ROW_QUOTED (4 * SHAPE_CLASSES)

/* What a byte is for plain_word. */
#define KIND_QUOTE 1  /* of identifiers */
#define KIND_BORDER 2 /* a word may start after it */
#define KIND_STARTS 4 /* it matters at the beginning of a word */
#define KIND_SPECIAL 8

struct shape_table {
	__u8 classes[256];
	__u8 kinds[2][256];
	/* The padding lets the verifier see that any row and any class are within the table. */
	__u32 steps[SHAPE_ROWS * SHAPE_CLASSES + 256];
};

struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, 1);
	__type(key, __u32);
	__type(value, struct shape_table);
} shapes SEC(".maps");

/* first_equal marks the first byte of word that is b. Later marks are meaningless. */
static __always_inline __u64 first_equal(__u64 word, __u8 b)
{
	word ^= EACH_BYTE(b);
	return (word - EACH_BYTE(1)) & ~word & HIGH_BITS;
}

static __always_inline __u64 text_at_place(const struct text_event *s, __u64 at)
{
	return *(const __u64 *)(s->text + (at & (TEXT_MAX - 1)));
}

#ifndef QUERY_LEGACY
/* inside_string reports whether a block that starts in a string has nothing that could end it. */
static __always_inline int inside_string(const __u64 *words)
{
	__u64 marks = 0;

#pragma nounroll /* the compiler would keep all words on the stack */
	for (int i = 0; i < SHAPE_BLOCK / 8; i++)
		marks |= first_equal(words[i], '\'') | first_equal(words[i], '\\') | first_equal(words[i], 0);
	return !marks;
}

/* word_kinds returns the kinds of eight bytes. */
static __always_inline __u64 word_kinds(const __u8 *kinds, const __u8 *text)
{
	__u64 all = 0;

#pragma unroll
	for (int i = 7; i >= 0; i--) {
		all = all << 8 | kinds[text[i]];
		asm volatile("" : "+r"(all)::"memory"); /* else all bytes are loaded first, and spilled */
	}
	return all;
}

/* is_plain reports whether the automaton would only copy eight bytes, given their kinds and that of the byte before. */
static __always_inline int is_plain(__u64 all, __u64 before)
{
	return !(all & (((all << 8 | before) << 1 & EACH_BYTE(KIND_STARTS)) | EACH_BYTE(KIND_SPECIAL)));
}

/* row_after returns the row that follows plain bytes of the given kinds, which depends only on their quotes. */
static __always_inline __u64 row_after(__u64 all, __u64 dialect, __u64 row)
{
	__u64 quotes = (all & EACH_BYTE(KIND_QUOTE)) * EACH_BYTE(1) >> 56;

	quotes += 1 - above(row ^ (ROW_QUOTED + dialect), 0);
	return ROW_WORD + dialect + (quotes & 1) * (ROW_QUOTED - ROW_WORD);
}

/*
 * plain_word returns the row for the last of eight bytes if the automaton would only copy them, and
 * else 0. Most of a statement is such names and keywords. The look-ups here do not wait for each other
 * as the automaton's do. dialect is the offset of its rows, and row is where the automaton is.
 */
static __always_inline __u64 plain_word(const __u8 *kinds, const __u8 *text, __u64 dialect, __u64 row)
{
	__u64 all = word_kinds(kinds, text);

	return is_plain(all, KIND_BORDER) ? row_after(all << 8, dialect, row) : 0;
}

/*
 * plain_block hashes the plain words at the start of the next block in one pass, and returns whether they
 * fill it. Most statements are plain up to their first literal.
 */
__noinline int plain_block(__u64 postgres)
{
	__u64 before = KIND_BORDER, parity = 0, hash, rest, shift, row, at;
	struct text_event *s = text_scratch();
	const struct shape_table *table;
	const __u8 *text, *kinds;
	__u32 zero = 0;

	table = bpf_map_lookup_elem(&shapes, &zero);
	if (!s || !table || !(shape_of(s)->step & SHAPE_PLAIN))
		return 0;
	postgres &= 1;
	kinds = table->kinds[postgres];
	asm volatile("" : "+r"(kinds)); /* else it is computed again for each word */
	text = s->text + (shape_of(s)->at & (TEXT_MAX - SHAPE_BLOCK));
	hash = shape_of(s)->hash;
	shift = 8 * (shape_of(s)->kept & 7);
	rest = *(__u64 *)shape_of(s)->output & ((1ULL << shift) - 1);
#pragma nounroll
	for (at = 0; at < SHAPE_BLOCK; at += 8) {
		__u64 all = word_kinds(kinds, text + at), word = *(const __u64 *)(text + at);

		/* The zeros after the text are not plain. */
		if (!is_plain(all, before))
			break;
		before = all >> 56;
		parity ^= all;
		hash = mix(hash, rest | word << shift, s->secret);
		rest = word >> 1 >> (63 - shift);
	}
	if (!at)
		return 0;
	row = row_after(parity ^ before, postgres * SHAPE_CLASSES, shape_of(s)->step >> 16);
	shape_of(s)->step = table->steps[(row & 0xffff) + table->classes[text[at - 1]]];
	shape_of(s)->hash = hash;
	shape_of(s)->at += at;
	*(__u64 *)shape_of(s)->output = rest;
	return at == SHAPE_BLOCK;
}

/* sql_rare handles the rare flags of the transition for the byte at offset place. */
static __always_inline void sql_rare(volatile struct shape *shape, __u32 step, __u64 byte, __u32 place)
{
	shape->seen |= step;
	shape->trace += (place + 1 - shape->trace) * ((step / SHAPE_TRACE) & 1);
	shape->cursor += (shape->cursor * 0x100000001b2ULL + byte) * ((step / SHAPE_CURSOR) & 1);
}

/*
 * sql_block runs the automaton over the rest of the block, unless that is done, and returns whether there is
 * another. A branch in the caller would compile to a loop that Linux 5.10 rejects as a back-edge.
 */
__noinline int sql_block(__u64 postgres, int done)
{
	struct text_event *s = text_scratch();
	__u64 step, kept, hash, left, at, i;
	const struct shape_table *table;
	const __u8 *text;
	__u32 zero = 0;

	table = bpf_map_lookup_elem(&shapes, &zero);
	if (!s || !table)
		return 0;
	if (done)
		return 1;
	postgres &= 1;
	at = shape_of(s)->at & (TEXT_MAX - 8);
	text = s->text + at;
	left = s->size - at;
	step = shape_of(s)->step;
	kept = shape_of(s)->kept;
	/* Only the last byte determines the state after such a block. */
	if (unlikely(step & SHAPE_STRING) && left > SHAPE_BLOCK && inside_string((const __u64 *)text)) {
		shape_of(s)->step = table->steps[(step >> 16) + table->classes[text[SHAPE_BLOCK - 1]]];
		shape_of(s)->at += SHAPE_BLOCK;
		return 1;
	}
	/* Without a branch, so that the verifier checks the loop once. */
	left -= above(left + at % SHAPE_BLOCK, SHAPE_BLOCK) * (left + at % SHAPE_BLOCK - SHAPE_BLOCK);
#pragma nounroll
	for (at = 0; at < SHAPE_BLOCK && at < left; at += 8, text += 8) {
		__u64 row = 0;

		/* plain_block has stopped at the first word. */
		if (at && (step & SHAPE_PLAIN))
			row = plain_word(table->kinds[postgres], text, postgres * SHAPE_CLASSES, step >> 16);
		if (row) {
			*(__u64 *)(shape_of(s)->output + (kept & (4 * SHAPE_BLOCK - 1))) = *(const __u64 *)text;
			kept += 8;
			step = table->steps[(row & 0xffff) + table->classes[text[7]]];
			continue;
		}
#pragma nounroll
		for (i = 0; i < 8 && at + i < left; i++) {
			__u64 byte = text[i];

			step = table->steps[(step >> 16) + table->classes[byte]];
			*(__u16 *)(shape_of(s)->output + (kept & (4 * SHAPE_BLOCK - 1))) = byte | (step & 0xff00);
			kept += step & SHAPE_EMITS;
			if (unlikely(step & SHAPE_RARE))
				sql_rare(shape_of(s), step, byte, shape_of(s)->at + at + i);
		}
	}
	shape_of(s)->step = step;
	shape_of(s)->kept = kept;
	shape_of(s)->at = (shape_of(s)->at | (SHAPE_BLOCK - 1)) + 1;
	/* Loaded again, so that the verifier walks what follows once and not for each length. */
	asm volatile("" ::: "memory");
	hash = shape_of(s)->hash;
	kept = shape_of(s)->kept;
	for (i = 0; i < 2 * SHAPE_BLOCK / 8 + 1 && i < kept / 8; i++)
		hash = mix(hash, ((const __u64 *)shape_of(s)->output)[i], s->secret);
	shape_of(s)->hash = hash;
	asm volatile("" ::: "memory");
	kept = shape_of(s)->kept;
	*(__u64 *)shape_of(s)->output = *(__u64 *)(shape_of(s)->output + (kept & (4 * SHAPE_BLOCK - 8)));
	shape_of(s)->kept = kept & 7;
	return shape_of(s)->at < s->size && !(shape_of(s)->seen & SHAPE_RAW);
}

/* sql_shape hashes the captured text without its literals and comments, or returns 0. */
static __always_inline __u64 sql_shape(struct text_event *s, int postgres)
{
	__u32 first = *(__u32 *)s->text | (__u32)EACH_BYTE(0x20);
	__u64 kept, rest;

	/* The automaton finds nothing special in these words, and the first can then be plain, too. */
	if (likely(first == W4('s', 'e', 'l', 'e') || first == W4('u', 'p', 'd', 'a') ||
		   first == W4('i', 'n', 's', 'e')))
		shape_of(s)->step = (ROW_WORD + postgres * SHAPE_CLASSES) << 16 | SHAPE_PLAIN;
	else
		shape_of(s)->step = (ROW_START + postgres * SHAPE_CLASSES) << 16;
	for (__u32 i = 0; i < TEXT_MAX / SHAPE_BLOCK; i++)
		if (!sql_block(postgres, plain_block(postgres)))
			break;
	if (unlikely(shape_of(s)->seen & SHAPE_RAW))
		return 0;
	kept = shape_of(s)->kept & 7;
	rest = *(__u64 *)shape_of(s)->output & ((1ULL << 8 * kept) - 1);
	rest = mix(shape_of(s)->hash, rest | kept << 56, s->secret);
	return mix(rest, shape_of(s)->step >> 16 << 1 | postgres, s->secret) | 1ULL << 63;
}
#endif

/* Bits of shape.seen for a document. */
#define BSON_IN_NAME 1
#define BSON_IN_COMMAND 2  /* before the first value, which may be a collection */
#define BSON_IN_SEQUENCE 4 /* after the command */

/* Limits on the names, and on the documents of a sequence, that are hashed. */
#define BSON_STEPS 2048
#define BSON_DOCUMENTS 8

static __always_inline void bson_start(struct text_event *s)
{
	shape_of(s)->hash = SHAPE_SEED;
	shape_of(s)->at = 4;
	shape_of(s)->kept = 1;
	shape_of(s)->seen = BSON_IN_COMMAND;
}

/* bson_stop cuts the text where its hash ends: the agent must not see what was not hashed. */
static __always_inline int bson_stop(struct text_event *s)
{
	if (shape_of(s)->at < s->size)
		s->size = shape_of(s)->at;
	return 0;
}

/* bson_outside continues after a document: with a document sequence, or with its next document. */
static __always_inline int bson_outside(struct text_event *s)
{
	struct shape *b = shape_of(s);
	__u64 word = text_at_place(s, b->at), end = b->at + 1 + (__u64)(__u32)(word >> 8);

	if (b->seen & BSON_IN_SEQUENCE) {
		if (b->trace++ == BSON_DOCUMENTS)
			return bson_stop(s);
		b->at += 4;
		b->kept = 1;
		return 1;
	}
	/* The server rejects any other length. */
	if (b->at != (__u32)text_at_place(s, 0)) {
		b->hash = 0;
		return 0;
	}
	if ((__u8)word != 1 || b->at + 5 >= s->size || end < b->at + 5)
		return bson_stop(s);
	if (end < s->size)
		s->size = end;
	b->at += 5;
	b->step = 0; /* its identifier is read like a collection */
	b->seen = BSON_IN_SEQUENCE | BSON_IN_NAME;
	return 1;
}

/* bson_advance hashes up to seven bytes of a name, and returns whether there is more to do. */
static __always_inline int bson_advance(struct text_event *s)
{
	struct shape *b = shape_of(s);
	int inside = b->seen & BSON_IN_NAME;
	__u64 word, marks, k, size;

	if (!b->kept && !inside)
		return bson_outside(s);
	word = text_at_place(s, b->at);
	marks = first_equal(word, 0) & (HIGH_BITS >> 8);
	k = marks ? first_byte(marks) : 7;
	if (!inside)
		b->step = (__u8)word;
	/* The rest may be part of a name, which its reader does not see either. */
	if (b->at + k >= s->size)
		return 0;
	b->hash = mix(b->hash, (word & ((1ULL << (8 * k)) - 1)) | (k + 1) << 56, s->secret);
	b->at += k;
	b->seen |= BSON_IN_NAME;
	if (!marks)
		return 1;
	b->at++;
	b->seen &= ~BSON_IN_NAME;
	if (!inside && !k) { /* the end of a document */
		b->kept--;
		return 1;
	}
	if (!b->step) /* that was the collection */
		return 1;
	size = 4;
	if (b->step == BSON_DOCUMENT || b->step == BSON_ARRAY) {
		b->kept++;
	} else if ((b->seen & BSON_IN_COMMAND) && b->step == BSON_STRING) {
		b->step = 0;
		b->seen |= BSON_IN_NAME;
		b->hash = mix(b->hash, (__u32)text_at_place(s, b->at), s->secret);
	} else {
		size = bson_size(b->step, text_at_place(s, b->at));
		if (!size && b->step != BSON_NULL) {
			b->hash = 0;
			return 0;
		}
	}
	b->seen &= ~BSON_IN_COMMAND;
	b->at += size < TEXT_MAX ? size : TEXT_MAX;
	return 1;
}

#ifndef QUERY_LEGACY
__noinline int bson_step(void)
{
	struct text_event *s = text_scratch();

	return s ? bson_advance(s) : 0;
}

#define BSON_STEPS_PER_CALL 32

__noinline int bson_steps(void)
{
	for (__u32 i = 0; i < BSON_STEPS_PER_CALL; i++)
		if (!bson_step())
			return 0;
	return 1;
}

/*
 * bson_shape hashes the captured command and a document sequence after it: all types and names, and
 * only the first value, which is the collection. It returns 0 if it cannot parse them.
 */
static __always_inline __u64 bson_shape(struct text_event *s)
{
	__u32 i = 0;

	bson_start(s);
	while (bson_steps()) {
		if (++i == BSON_STEPS / BSON_STEPS_PER_CALL) {
			bson_stop(s);
			break;
		}
	}
	shape_of(s)->seen = 0;
	shape_of(s)->trace = 0;
	return shape_of(s)->hash ? shape_of(s)->hash | 1ULL << 63 : 0;
}
#endif

#endif
