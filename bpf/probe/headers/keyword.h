/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/* keyword.h: classifies a SQL statement by its first keyword. */

#ifndef MOORING_PROBE_KEYWORD_H
#define MOORING_PROBE_KEYWORD_H

#include "bytes.h"
#include "connection.h"

/* Limits on what is skipped before the first keyword. */
#define TEXT_BLANKS 8   /* times eight bytes of blanks */
#define TEXT_COMMENT 16 /* times eight bytes of comment */
#ifndef QUERY_LEGACY
#define TEXT_ROUNDS 8 /* of blanks and a comment */
#define TEXT_LONG 4   /* times TEXT_COMMENT */
#endif

/* skip_blanks returns the address of the first byte that is not whitespace, "(" or ";". */
static __always_inline __u64 skip_blanks(__u64 text, __u64 end)
{
#ifdef QUERY_LEGACY
	__u64 words[TEXT_BLANKS] = {}; /* one read takes fewer instructions, but more stack */

	if (text < end)
		query_read_max(words, sizeof(words), end - text, text);
#define blank_word(i) words[i]
#else
#define blank_word(i) text_word(text, end)
#endif
#pragma unroll
	for (int i = 0; i < TEXT_BLANKS; i++) {
		__u64 word = blank_word(i), marks;

		marks = bytes_above(word, ' ') & ~bytes_equal(word, '(') & ~bytes_equal(word, ';');
		if (marks)
			return text + first_byte(marks);
		text += 8;
	}
	return text;
}

/*
 * skip_comment returns the end of the comment at text, or end if it is too long. The comment ends with
 * the bytes before and last, or with last alone if before is 0.
 */
#ifdef QUERY_LEGACY
static __always_inline __u64 skip_comment(__u64 text, __u64 end, __u8 before, __u8 last)
{
	__u64 words[TEXT_COMMENT + 1] = {}, used = before ? ~0ULL : 0, marks = 0, at = 0;

	if (text >= end || !query_read_max(words, 8 * TEXT_COMMENT, end - text, text))
		return end;
#pragma unroll
	for (int i = 0; i < TEXT_COMMENT; i++) {
		__u64 next = (words[i] >> 8) | (words[i + 1] << 56);

		marks = bytes_zero(((words[i] ^ EACH_BYTE(before)) & used) | (next ^ EACH_BYTE(last)));
		at = 8 * i;
		asm volatile("" : "+r"(at)); /* else the compiler keeps the loop */
		if (marks)
			break;
	}
	return marks ? text + at + first_byte(marks) + 2 : end;
}
#else
static __always_inline __u64 skip_comment(__u64 text, __u64 end, __u8 before, __u8 last)
{
	__u64 any = before ? 0 : HIGH_BITS;

	for (int part = 0; part < TEXT_LONG; part++) {
		__u64 words[TEXT_COMMENT + 1] = {};
		__u64 size = end - text;

		if (text >= end)
			return end;
		if (size > 8 * TEXT_COMMENT)
			size = 8 * TEXT_COMMENT;
		if (!query_read(words, size, text))
			return end;
#pragma unroll
		for (int i = 0; i < TEXT_COMMENT; i++) {
			/* The terminator may span two words. */
			__u64 next = (words[i] >> 8) | (words[i + 1] << 56);
			__u64 marks = (bytes_equal(words[i], before) | any) & bytes_equal(next, last);

			if (marks)
				return text + 8 * i + first_byte(marks) + 2;
		}
		text += 8 * TEXT_COMMENT - 1;
	}
	return end;
}
#endif

/* short_word_operation classifies keywords of up to three letters. */
static __always_inline __u8 short_word_operation(__u32 word)
{
	__u8 fourth = word >> 24;

	if ((word & 0xffff) == W3('d', 'o', 0) && ((word >> 16) & 0xff) < 'a')
		return QUERY_CALL;
	if ((word & 0xffffff) == W3('x', 'a', ' '))
		return QUERY_TXN;
	if (fourth >= 'a' && fourth <= 'z')
		return QUERY_OTHER;
	switch (word & 0xffffff) {
	case W3('s', 'e', 't'):
		return QUERY_SET;
	case W3('u', 's', 'e'):
		return QUERY_SET | QUERY_CHANGES_DB;
	case W3('e', 'n', 'd'):
		return QUERY_TXN;
	}
	return QUERY_OTHER;
}

/* word_operation classifies a statement by its first eight bytes in lowercase. */
static __always_inline __u8 word_operation(__u64 word)
{
	__u32 next = word >> 32;

	switch ((__u32)word) {
	case W4('s', 'e', 'l', 'e'):
	case W4('v', 'a', 'l', 'u'):
	case W4('t', 'a', 'b', 'l'):
		return QUERY_SELECT;
	case W4('w', 'i', 't', 'h'):
		return QUERY_SELECT | QUERY_MAY_WRITE;
	case W4('i', 'n', 's', 'e'):
		return QUERY_INSERT;
	case W4('u', 'p', 'd', 'a'):
		return QUERY_UPDATE;
	case W4('d', 'e', 'l', 'e'):
		return QUERY_DELETE;
	case W4('r', 'e', 'p', 'l'):
	case W4('m', 'e', 'r', 'g'):
		return QUERY_REPLACE;
	case W4('c', 'a', 'l', 'l'):
	case W4('e', 'x', 'e', 'c'):
		return QUERY_CALL;
	case W4('c', 'o', 'm', 'm'): /* COMMIT or COMMENT */
		return (next & 0xff) == 'i' ? QUERY_COMMIT : QUERY_DDL;
	case W4('s', 't', 'a', 'r'): /* START TRANSACTION or START REPLICA */
		return next == W4('t', ' ', 't', 'r') ? QUERY_TXN : QUERY_ADMIN;
	case W4('r', 'o', 'l', 'l'):
		return QUERY_ROLLBACK;
#ifndef QUERY_LEGACY
	case W4('x', 'a', ' ', 'p'):
		return QUERY_XA_PREPARE;
	case W4('x', 'a', ' ', 'c'):
		return QUERY_XA_COMMIT;
	case W4('x', 'a', ' ', 'r'): /* XA ROLLBACK or XA RECOVER */
		return (next & 0xff) == 'o' ? QUERY_XA_ROLLBACK : QUERY_TXN;
#endif
	case W4('b', 'e', 'g', 'i'):
	case W4('s', 'a', 'v', 'e'):
	case W4('r', 'e', 'l', 'e'):
	case W4('a', 'b', 'o', 'r'):
		return QUERY_TXN;
	case W4('c', 'r', 'e', 'a'):
	case W4('a', 'l', 't', 'e'):
	case W4('d', 'r', 'o', 'p'):
	case W4('t', 'r', 'u', 'n'):
	case W4('r', 'e', 'n', 'a'):
	case W4('g', 'r', 'a', 'n'):
	case W4('r', 'e', 'v', 'o'):
	case W4('i', 'm', 'p', 'o'):
		return QUERY_DDL;
	case W4('r', 'e', 's', 'e'):
	case W4('d', 'i', 's', 'c'):
		return QUERY_SET;
	case W4('s', 'h', 'o', 'w'):
	case W4('h', 'e', 'l', 'p'):
		return QUERY_SHOW;
	case W4('e', 'x', 'p', 'l'): /* with ANALYZE, it executes the statement */
	case W4('d', 'e', 's', 'c'): /* MySQL: the same */
		return QUERY_SHOW | QUERY_MAY_WRITE;
	case W4('a', 'n', 'a', 'l'): /* MariaDB: so does ANALYZE alone */
		return QUERY_ADMIN | QUERY_MAY_WRITE;
	case W4('c', 'o', 'p', 'y'):
	case W4('l', 'o', 'a', 'd'):
		return QUERY_COPY;
	case W4('p', 'r', 'e', 'p'):
	case W4('d', 'e', 'a', 'l'):
		return QUERY_PREPARE;
	case W4('f', 'e', 't', 'c'):
	case W4('m', 'o', 'v', 'e'):
	case W4('c', 'l', 'o', 's'):
	case W4('h', 'a', 'n', 'd'):
		return QUERY_FETCH;
	case W4('d', 'e', 'c', 'l'): /* DECLARE CURSOR runs the query up to its first row */
		return QUERY_SELECT;
	case W4('v', 'a', 'c', 'u'):
	case W4('r', 'e', 'i', 'n'):
	case W4('r', 'e', 'f', 'r'):
	case W4('c', 'l', 'u', 's'):
	case W4('c', 'h', 'e', 'c'):
	case W4('o', 'p', 't', 'i'):
	case W4('r', 'e', 'p', 'a'):
	case W4('f', 'l', 'u', 's'):
	case W4('k', 'i', 'l', 'l'):
	case W4('l', 'o', 'c', 'k'):
	case W4('u', 'n', 'l', 'o'):
	case W4('p', 'u', 'r', 'g'):
	case W4('c', 'h', 'a', 'n'):
	case W4('s', 't', 'o', 'p'):
		return QUERY_ADMIN;
	}
	return short_word_operation((__u32)word);
}

/* controls_transaction reports whether a result of operation_of counts as QUERY_TXN. */
static __always_inline int controls_transaction(__u8 found)
{
	return found == QUERY_TXN || (found >= QUERY_XA_PREPARE && found <= QUERY_ROLLBACK);
}

/* set_operation stores a result of operation_of as the request's operation and flags. */
static __always_inline void set_operation(struct connection *c, __u8 found)
{
	c->flags &= ~(REQ_OUTCOME | REQ_MAY_WRITE | REQ_CHANGES_DB);
	c->operation = found;
	if (likely(found < QUERY_OPERATIONS))
		return;
	if (found & QUERY_MAY_WRITE) {
		c->operation = found & ~QUERY_MAY_WRITE;
		c->flags |= REQ_MAY_WRITE;
		return;
	}
	if (found & QUERY_CHANGES_DB) {
		c->operation = QUERY_SET;
		c->flags |= REQ_CHANGES_DB;
		return;
	}
	c->operation = QUERY_TXN;
#ifndef QUERY_LEGACY
	if (found < QUERY_COMMIT) {
		c->flags |= REQ_TWO_PHASE;
		if (found != QUERY_XA_PREPARE)
			c->flags |= found == QUERY_XA_COMMIT ? REQ_COMMIT : REQ_ROLLBACK;
		return;
	}
#endif
	c->flags |= found == QUERY_COMMIT ? REQ_COMMIT : REQ_ROLLBACK;
}

/*
 * sets_privilege recognizes SET PASSWORD and SET DEFAULT ROLE, which change privileges. word is the
 * first eight bytes of the text in lowercase.
 */
static __always_inline int sets_privilege(__u64 word, __u64 text, __u64 end)
{
	__u8 fourth = word >> 24;
	__u64 rest;

	if (fourth >= '0') /* not whitespace, even with the lowercase bit */
		return 0;
	word &= ~0xff000000ULL;
	if (word != EIGHT('s', 'e', 't', 0, 'p', 'a', 's', 's') &&
	    word != EIGHT('s', 'e', 't', 0, 'd', 'e', 'f', 'a'))
		return 0;
	rest = text_word(text + 8, end) | EACH_BYTE(0x20);
	if ((word >> 32) == W4('p', 'a', 's', 's'))
		return (__u32)rest == W4('w', 'o', 'r', 'd');
	return rest == EIGHT('u', 'l', 't', ' ', 'r', 'o', 'l', 'e');
}

/*
 * executed_comment returns the start of the code in a MySQL executable comment at text, or 0 for
 * another comment. The code follows "!" (or "M!" and "T!" for MariaDB and TiDB) and a version number.
 */
static __always_inline __u64 executed_comment(__u64 text, __u64 end, __u64 word)
{
	text += 3;
	if ((__u8)(word >> 16) != '!') {
		if ((__u8)(word >> 24) != '!')
			return 0;
		text++;
	}
	word = text_word(text, end);
	/* Clear the last byte, so that there is a non-digit. */
	word &= ~(0xffULL << 56);
	return text + first_byte(bytes_above(word, '9') | (~bytes_above(word, '0' - 1) & HIGH_BITS));
}

/* Some editors put this before a text. */
#define BYTE_ORDER_MARK 0xbfbbefU

/* skip_front skips whitespace and one comment or other prefix of a statement. */
QUERY_FUNCTION __u64 skip_front(__u64 text, __u64 end, __u32 mysql)
{
	__u64 word, code = 0;

	text = skip_blanks(text, end);
	word = text_word(text, end);
	if ((word & 0xffffff) == BYTE_ORDER_MARK)
		return text + 3;
	if (mysql && (__u16)word == W3('*', '/', 0)) /* the end of an executable comment */
		return text + 2;
	if (mysql && (__u16)word == W3('/', '*', 0))
		code = executed_comment(text, end, word);
	if (code)
		return code;
	if ((__u16)word == W3('/', '*', 0))
		return skip_comment(text + 2, end, '*', '/');
	if ((__u16)word == W3('-', '-', 0) || (mysql && (__u8)word == '#'))
		return skip_comment(text, end, 0, '\n');
	return text;
}

#ifndef QUERY_LEGACY
/* The longest name or indentation that is skipped to recognize a block. */
#define TEXT_RUN 128

/* skip_run skips whitespace or, with name set, the bytes up to whitespace, a comment, "," or ";". */
__noinline __u64 skip_run(__u64 text, __u64 end, __u32 name)
{
	const __u64 blanks = 1ULL << ' ' | 0x1fULL << '\t';
	__u64 stops = name ? blanks | 1 | 1ULL << '/' | 1ULL << ',' | 1ULL << ';' : ~blanks;

	for (int i = 0; i < TEXT_RUN && text < end; i++, text++) {
		__u8 b = 0;

		query_read(&b, 1, text);
		if (b < 64 ? stops >> b & 1 : !name)
			break;
	}
	return text;
}

/* skip_gap skips whitespace and comments. Unlike skip_front, it stops at ";". */
static __always_inline __u64 skip_gap(__u64 text, __u64 end, __u32 mysql)
{
#pragma nounroll
	for (int i = 0; i < TEXT_ROUNDS; i++) {
		__u8 b;

		text = skip_run(text, end, 0);
		b = text_word(text, end);
		if (b != '/' && b != '-' && b != '#' && b != '*')
			break;
		text = skip_front(text, end, mysql);
	}
	return text;
}

/* KEYWORD identifies a word by its first seven letters and its length. */
#define KEYWORD(a, b, c, d, e, f, g, length) EIGHT(a, b, c, d, e, f, g, length)

/*
 * continues_block reports whether the word at text, which follows BEGIN or the name after DECLARE, belongs
 * to a block and not to a transaction or a cursor. See sqltext.IsBlock.
 */
__noinline int continues_block(__u64 text, __u64 end)
{
	__u64 size = skip_run(text, end, 1) - text, word = text_word(text, end) | EACH_BYTE(0x20);

	switch ((word & ((1ULL << 8 * (size < 7 ? size : 7)) - 1)) | size << 56) {
	case 0:
	case KEYWORD('w', 'o', 'r', 'k', 0, 0, 0, 4):
	case KEYWORD('r', 'e', 'a', 'd', 0, 0, 0, 4):
	case KEYWORD('n', 'o', 't', 0, 0, 0, 0, 3):
	case KEYWORD('t', 'r', 'a', 'n', 's', 'a', 'c', 11):
	case KEYWORD('i', 's', 'o', 'l', 'a', 't', 'i', 9):
	case KEYWORD('d', 'e', 'f', 'e', 'r', 'r', 'a', 10):
	case KEYWORD('o', 'p', 't', 'i', 'm', 'i', 's', 10):
	case KEYWORD('p', 'e', 's', 's', 'i', 'm', 'i', 11):
	case KEYWORD('c', 'u', 'r', 's', 'o', 'r', 0, 6):
	case KEYWORD('n', 'o', 0, 0, 0, 0, 0, 2):
	case KEYWORD('s', 'c', 'r', 'o', 'l', 'l', 0, 6):
	case KEYWORD('b', 'i', 'n', 'a', 'r', 'y', 0, 6):
	case KEYWORD('a', 's', 'e', 'n', 's', 'i', 't', 10):
	case KEYWORD('i', 'n', 's', 'e', 'n', 's', 'i', 11):
		return 0;
	}
	return 1;
}

/* is_block reports whether the given number of words at text start a block of Oracle's PL/SQL. */
static __always_inline int is_block(__u64 text, __u64 end, __u32 mysql, const int words)
{
#pragma unroll
	for (int i = 0; i < words; i++)
		text = skip_gap(skip_run(text, end, 1), end, mysql);
	return continues_block(text, end);
}

/* The most words up to the statement in BATCH ON column LIMIT size. */
#define BATCH_WORDS 5

/* batch_operation classifies TiDB's BATCH at text by the statement that it runs. */
__noinline __u32 batch_operation(__u64 text, __u64 end)
{
	for (int i = 0; i < BATCH_WORDS; i++) {
		__u64 word;

		text = skip_run(skip_run(text, end, 1), end, 0);
		word = text_word(text, end) | EACH_BYTE(0x20);
		if (i != 2 && i != 4) /* the statement follows three or five words */
			continue;
		switch ((__u32)word) {
		case W4('i', 'n', 's', 'e'):
			return QUERY_INSERT;
		case W4('u', 'p', 'd', 'a'):
			return QUERY_UPDATE;
		case W4('d', 'e', 'l', 'e'):
			return QUERY_DELETE;
		case W4('r', 'e', 'p', 'l'):
			return QUERY_REPLACE;
		case W4('d', 'r', 'y', ' '):
			return QUERY_SHOW | QUERY_MAY_WRITE;
		}
	}
	return QUERY_OTHER;
}

/* tidb_operation classifies the statements that only TiDB has. See tidb.go in package sqltext. */
static __always_inline __u8 tidb_operation(__u64 word, __u64 text, __u64 end)
{
	switch ((__u32)word) {
	case W4('b', 'a', 't', 'c'):
		return batch_operation(text, end);
	case W4('t', 'r', 'a', 'c'):
		return QUERY_SHOW | QUERY_MAY_WRITE;
	case W4('i', 'm', 'p', 'o'): /* IMPORT INTO or MySQL's IMPORT TABLE */
		return word >> 56 == 'i' ? QUERY_COPY : QUERY_DDL;
	case W4('a', 'd', 'm', 'i'):
		return word >> 32 == W4('n', ' ', 's', 'h') ? QUERY_SHOW : QUERY_ADMIN;
	case W4('r', 'e', 'c', 'o'): /* RECOVER or RECOMMEND */
		return (__u8)(word >> 32) == 'v' ? QUERY_DDL : QUERY_ADMIN;
	case W4('f', 'l', 'a', 's'):
		return QUERY_DDL;
	case W4('p', 'l', 'a', 'n'):
		return QUERY_ADMIN | QUERY_MAY_WRITE;
	case W4('b', 'a', 'c', 'k'):
	case W4('r', 'e', 's', 't'):
	case W4('s', 'p', 'l', 'i'):
	case W4('c', 'a', 'n', 'c'):
	case W4('p', 'a', 'u', 's'):
	case W4('r', 'e', 's', 'u'):
	case W4('c', 'a', 'l', 'i'):
	case W4('q', 'u', 'e', 'r'):
		return QUERY_ADMIN;
	}
	return QUERY_OTHER;
}
#endif

/* prepares_transaction reports whether PostgreSQL's PREPARE at text is PREPARE TRANSACTION. */
QUERY_FUNCTION int prepares_transaction(__u64 text, __u64 end)
{
	__u64 rest;

#ifdef QUERY_LEGACY
	text += sizeof("prepare");
#else
	text = skip_run(text + sizeof("prepare"), end, 0);
#endif
	if ((text_word(text, end) | EACH_BYTE(0x20)) != EIGHT('t', 'r', 'a', 'n', 's', 'a', 'c', 't'))
		return 0;
	rest = text_word(text + 8, end);
	/* The name of a statement can start with the same letters. */
	return ((rest | EACH_BYTE(0x20)) & 0xffffff) == W3('i', 'o', 'n') && (__u8)(rest >> 24) <= '\'';
}

/* has_prefix reports whether a text that starts with word does not start with a letter. */
static __always_inline int has_prefix(__u64 word)
{
	return ((__u8)word | 0x20) < 'a' || (__u8)word >= 0x80;
}

/* skip_prefix returns the address of the first keyword. */
static __always_inline __u64 skip_prefix(__u64 text, __u64 end, __u32 mysql)
{
#ifdef QUERY_LEGACY
	text = skip_front(text, end, mysql);
#else
	for (int i = 0; i < TEXT_ROUNDS; i++) {
		__u64 next = skip_front(text, end, mysql);

		if (next == text)
			break;
		text = next;
	}
#endif
	return skip_blanks(text, end);
}

/*
 * operation_of classifies the statement from text up to end, which starts with word. In system call mode,
 * on_prefix has skipped what precedes its keyword.
 */
QUERY_FUNCTION __u32 operation_of(__u64 word, __u64 text, __u64 end, __u32 mysql)
{
#ifndef QUERY_LEGACY
	if (has_prefix(word)) {
		text = skip_prefix(text, end, mysql);
		word = text_word(text, end);
	}
#endif
	word |= EACH_BYTE(0x20);
#ifndef QUERY_LEGACY
	if ((__u32)word == W4('b', 'e', 'g', 'i') && end - text > sizeof("begin;"))
		return is_block(text, end, mysql, 1) ? QUERY_CALL : QUERY_TXN;
	if ((__u32)word == W4('d', 'e', 'c', 'l'))
		return is_block(text, end, mysql, 2) ? QUERY_CALL : QUERY_SELECT;
	if (mysql) {
		__u8 found = tidb_operation(word, text, end);

		if (found != QUERY_OTHER)
			return found;
	}
#endif
	if (!mysql && (__u32)word == W4('p', 'r', 'e', 'p') && prepares_transaction(text, end))
		return QUERY_TXN;
	return sets_privilege(word, text, end) ? QUERY_DDL : word_operation(word);
}

#endif
