/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/* reclassify.h: finds the operation of a SQL text whose keyword was not in its first receive. */

#ifndef MOORING_PROBE_RECLASSIFY_H
#define MOORING_PROBE_RECLASSIFY_H

#include "parser.h"

/* The bytes of a text that captured_keyword searches. */
#define KEYWORD_REACH 256

/* captured_keyword returns the first word after whitespace and comments in the text just hashed, or 0. */
__noinline __u64 captured_keyword(__u64 hash)
{
	const struct text_event *s = text_scratch();
	__u64 word = 0;
	int in_comment = 0;

	if (!s || s->hash != hash)
		return 0;
	for (__u32 i = 0; i < KEYWORD_REACH && i < s->size; i++) {
		__u8 b = s->text[i];

		if ((b | s->text[i + 1] << 8) == (in_comment ? W3('*', '/', 0) : W3('/', '*', 0))) {
			in_comment = !in_comment;
			i++;
		} else if (!in_comment && b > ' ' && b != '(') {
			bpf_probe_read_kernel(&word, sizeof(word), s->text + i);
			break;
		}
	}
	return word;
}

/* reclassify corrects the operation of a completed text, whose first receive may have cut its keyword. */
__noinline int reclassify(connection_arg of)
{
	struct connection *c = connection_from_arg(of);
	__u8 found, before;
	int postgres;

	if (!c || c->awaited == AWAITED_NAMED)
		return 0;
	postgres = has_trait(c->protocol, TRAIT_POSTGRES_SYNTAX);
	before = c->awaited == AWAITED_QUERY ? c->operation : c->prepared;
	found = operation_of(captured_keyword(c->awaited == AWAITED_QUERY ? c->text : c->prepared_text), 0, 0, !postgres);
	if (postgres && found == QUERY_PREPARE)
		return 0; /* the next word decides */
	/* Only the start of a transaction's keyword can pass for another, as COMM does for COMMENT. */
	if (before != QUERY_OTHER && (!controls_transaction(found) || (c->flags & REQ_SEVERAL)))
		return 0;
	if (c->awaited != AWAITED_QUERY)
		c->prepared = found;
	if (c->awaited != AWAITED_PREPARE)
		set_operation(c, found);
	return 0;
}

#endif
