/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/*
 * text_steps.h: hashes a text in system call mode, with the same results as shape.h and text.h.
 *
 * Linux 4.19 has no loops. Each program here is unrolled over one piece of the text, and calls itself for the
 * next. The last one continues with the step call.resume.
 */

#ifndef MOORING_PROBE_TEXT_STEPS_H
#define MOORING_PROBE_TEXT_STEPS_H

#include "tail_calls.h"

/* The sizes of the pieces, which the limit of 4,096 instructions determines. */
#define SHAPE_PIECE 240 /* bytes for on_shape */
#define LAST_PIECE 176  /* bytes for on_shape_end */
#define FIRST_WORDS 48  /* that on_shape_end also hashes */
#define HASH_WORDS 256  /* for on_hash */
#define BSON_PIECE 13   /* steps for on_bson */
_Static_assert(8 * HASH_WORDS <= TEXT_SLACK, "the verifier assumes the largest piece at the largest offset");

/* shape_steps estimates how many tail calls it takes to hash SQL without its literals. */
static __always_inline __u64 shape_steps(__u64 size)
{
	return size <= LAST_PIECE ? 1 : size / SHAPE_PIECE + size / (8 * HASH_WORDS) + 3;
}

/* select_words makes hash_words start at an offset from the scratch memory. */
static __always_inline void select_words(struct text_event *s, __u64 offset, __u64 words, __u64 seed)
{
	shape_of(s)->at = offset;
	shape_of(s)->kept = words;
	shape_of(s)->hash = seed;
}

/* select_text prepares to hash all bytes of the text. */
static __always_inline void select_text(struct text_event *s)
{
	select_words(s, __builtin_offsetof(struct text_scratch, event.text), (s->size + 7ULL) / 8,
		     mix(TEXT_SEED, s->length, s->secret));
}

/* select_output prepares to hash the output of the automaton, followed by the two words that end sql_shape. */
static __always_inline void select_output(struct text_event *s)
{
	__u64 kept = shape_of(s)->kept, rest = kept & 7;
	__u64 *last = (__u64 *)(shape_of(s)->output + (kept & (2 * TEXT_MAX - 8)));

	last[0] = (last[0] & ((1ULL << 8 * rest) - 1)) | rest << 56;
	last[1] = shape_of(s)->step << 1 | shape_of(s)->postgres;
	select_words(s, __builtin_offsetof(struct shape, output), kept / 8 + 2, SHAPE_SEED);
}

/* resume_parser passes the finished hash to the step that waits for it. */
static __always_inline int resume_parser(void *ctx, struct text_event *s)
{
	struct call *call = this_call();

	if (!call)
		return 0;
	s->hash = shape_of(s)->hash | 1ULL << 63;
	/* The rows of VALUES are not hashed, so a truncated text could otherwise pass for a complete one. */
	if (s->length > TEXT_MAX && s->size == TEXT_MAX)
		s->hash ^= 1;
	call->hash = s->hash;
	bpf_tail_call(ctx, &steps, call->resume);
	return 0;
}

/* hash_words hashes up to limit of the selected words, and continues with the next step. */
static __always_inline int hash_words(void *ctx, struct text_event *s, const __u64 limit)
{
	__u64 at = shape_of(s)->at, left = shape_of(s)->kept, hash = shape_of(s)->hash, secret = s->secret;
	const __u64 *words;

	at_most(at, sizeof(struct text_scratch) - TEXT_SLACK);
	words = (const void *)shape_of(s) + at;
	asm volatile("" : "+r"(words));
#pragma unroll
	for (__u64 i = 0; i < limit; i++) {
		asm volatile("" : "+r"(left)); /* else the compiler cannot unroll the loop */
		if (i >= left)
			break;
		hash = mix(hash, words[i], secret);
	}
	shape_of(s)->hash = hash;
	asm volatile("" ::: "memory"); /* so that the verifier walks the rest once */
	if (shape_of(s)->kept <= limit)
		return resume_parser(ctx, s);
	shape_of(s)->kept -= limit;
	shape_of(s)->at += 8 * limit;
	bpf_tail_call(ctx, &steps, STEP_HASH);
	return 0;
}

SEC("raw_tp/sys_exit")
int on_hash(__u64 *ctx)
{
	struct text_event *s = text_scratch();

	return s ? hash_words(ctx, s, HASH_WORDS) : 0;
}

/*
 * run_automaton consumes up to limit bytes, in whole groups of the given size, and returns whether it could.
 * shape.step is only the row here. The compiler would spill the row to the stack, where it loses its bounds.
 */
static __always_inline int run_automaton(struct text_event *s, const __u64 limit, const __u64 group)
{
	__u32 zero = 0;
	const struct shape_table *table = bpf_map_lookup_elem(&shapes, &zero);
	__u64 row = (__u16)shape_of(s)->step, seen = shape_of(s)->seen, left = s->size - shape_of(s)->at, b;
	const __u8 *text = s->text + (shape_of(s)->at & (TEXT_MAX - 1));
	__u8 *out = shape_of(s)->output + (shape_of(s)->kept & (2 * TEXT_MAX - 1));

	if (!table)
		return 0;
	shape_of(s)->at += (left < limit ? left : limit) / group * group;
	asm volatile(".set place, 0\n"
		     ".rept %[limit]\n"
		     ".if place %% %[group] == 0\n"
		     "	if %[left] < %[group] + place goto done%=\n"
		     ".endif\n"
		     "	%[b] = *(u8 *)(%[text] + 0 + place)\n" /* an expression must start with a digit */
		     "	*(u8 *)(%[out] + 0) = %[b]\n"
		     "	%[b] += %[table]\n"
		     "	%[b] = *(u8 *)(%[b] + 0)\n" /* its class */
		     "	%[row] += %[b]\n"
		     "	%[row] <<= 2\n"
		     "	%[row] += %[table]\n"
		     "	%[b] = *(u8 *)(%[row] + %[marker])\n"
		     "	*(u8 *)(%[out] + 1) = %[b]\n"
		     "	%[b] = *(u8 *)(%[row] + %[flags])\n"
		     "	%[row] = *(u16 *)(%[row] + %[next])\n"
		     "	%[seen] |= %[b]\n"
		     "	%[b] &= %[emits]\n"
		     "	%[out] += %[b]\n"
		     ".set place, place + 1\n"
		     ".endr\n"
		     "done%=:\n"
		     : [b] "=&r"(b), [row] "+&r"(row), [out] "+&r"(out), [seen] "+&r"(seen)
		     : [text] "r"(text), [table] "r"(table), [left] "r"(left), [limit] "i"(limit), [group] "i"(group),
		       [emits] "i"(SHAPE_EMITS), [flags] "i"(__builtin_offsetof(struct shape_table, steps)),
		       [marker] "i"(__builtin_offsetof(struct shape_table, steps) + 1),
		       [next] "i"(__builtin_offsetof(struct shape_table, steps) + 2)
		     : "memory");
	shape_of(s)->step = row;
	shape_of(s)->seen = seen;
	shape_of(s)->kept = out - shape_of(s)->output;
	asm volatile("" ::: "memory"); /* so that the verifier walks the rest once */
	return 1;
}

/* continue_shape runs the automaton over what is left of the text. */
static __always_inline void continue_shape(void *ctx, const struct text_event *s)
{
	if (s->size - shape_of(s)->at > LAST_PIECE && !(shape_of(s)->seen & SHAPE_RAW))
		bpf_tail_call(ctx, &steps, STEP_SHAPE);
	else
		bpf_tail_call(ctx, &steps, STEP_SHAPE_END);
}

SEC("raw_tp/sys_exit")
int on_shape(__u64 *ctx)
{
	struct text_event *s = text_scratch();

	if (s && run_automaton(s, SHAPE_PIECE, 8))
		continue_shape(ctx, s);
	return 0;
}

/* Most statements need no other program of this file. */
SEC("raw_tp/sys_exit")
int on_shape_end(__u64 *ctx)
{
	struct text_event *s = text_scratch();

	if (!s || !run_automaton(s, LAST_PIECE, 1))
		return 0;
	if (shape_of(s)->seen & SHAPE_RAW)
		select_text(s);
	else
		select_output(s);
	asm volatile("" ::: "memory");
	return hash_words(ctx, s, FIRST_WORDS);
}

/* The tail calls that a document may take. The others are for the parser, and for hashing it as it is. */
#define BSON_PIECES 25

SEC("raw_tp/sys_exit")
int on_bson(__u64 *ctx)
{
	struct text_event *s = text_scratch();
	struct call *call = this_call();

	if (!s || !call)
		return 0;
#pragma unroll
	for (int i = 0; i < BSON_PIECE; i++) {
		if (!bson_advance(s))
			goto done;
		asm volatile("" : "+r"(s)::"memory"); /* so that the verifier walks each step once */
	}
	if (++call->steps < BSON_PIECES)
		bpf_tail_call(ctx, &steps, STEP_BSON);
	bson_stop(s);
done:
	asm volatile("" ::: "memory");
	if (shape_of(s)->hash)
		return resume_parser(ctx, s);
	select_text(s);
	bpf_tail_call(ctx, &steps, STEP_HASH);
	return 0;
}

/* Finds the first keyword of SQL that starts with something else. */
SEC("raw_tp/sys_exit")
int on_prefix(__u64 *ctx)
{
	struct call *call = this_call();
	struct connection *c = connection_of(call);

	if (!c)
		return 0;
	call->text = skip_prefix(call->text, call->end, !has_trait(c->protocol, TRAIT_POSTGRES_SYNTAX));
	call->word = text_word(call->text, call->end);
	bpf_tail_call(ctx, &steps, call->hash_step);
	return 0;
}

enum text_kind {
	TEXT_COMMAND,  /* hashed as it is */
	TEXT_DOCUMENT, /* BSON, hashed without its values */
	TEXT_SQL,      /* hashed without its literals */
	TEXT_WHOLE_SQL /* hashed as it is, which takes few tail calls */
};

/*
 * run_text_steps copies the text that call describes, hashes it, and continues with the step resume. The caller's
 * program hashes the first own_words of TEXT_WHOLE_SQL itself.
 */
static __always_inline void run_text_steps(void *ctx, struct connection *c, struct call *call, enum text_kind kind,
					   __u32 resume, const __u64 own_words)
{
	struct text_event *s = call->text < call->end ? copy_text(c, call->text, call->end, call->length) : NULL;

	call->hash = 0;
	call->hash_step = call->resume = resume;
	if (s) {
		__builtin_memset(shape_of(s), 0, __builtin_offsetof(struct shape, output));
		if (kind == TEXT_SQL) {
			shape_of(s)->postgres = has_trait(c->protocol, TRAIT_POSTGRES_SYNTAX);
			shape_of(s)->step = ROW_START + shape_of(s)->postgres * SHAPE_CLASSES;
			call->hash_step = s->size > LAST_PIECE ? STEP_SHAPE : STEP_SHAPE_END;
		} else if (kind == TEXT_DOCUMENT) {
			bson_start(s);
			call->hash_step = STEP_BSON;
		} else {
			select_text(s);
			call->hash_step = STEP_HASH;
		}
	}
	if (kind >= TEXT_SQL) {
		call->word = s ? *(__u64 *)s->text : text_word(call->text, call->end);
		if (has_prefix(call->word)) {
			call->steps++;
			bpf_tail_call(ctx, &steps, STEP_PREFIX);
			return;
		}
	}
	if (own_words && s && kind == TEXT_WHOLE_SQL)
		hash_words(ctx, s, own_words);
	else
		bpf_tail_call(ctx, &steps, call->hash_step);
}

/* hash_deferred is run_text_steps if the parser has called defer_text. */
static __always_inline void hash_deferred(void *ctx, struct connection *c, struct call *call, enum text_kind kind,
					  __u32 resume)
{
	if (!(c->flags & REQ_TEXT_DEFERRED))
		return;
	c->flags &= ~REQ_TEXT_DEFERRED;
	run_text_steps(ctx, c, call, kind, resume, 0);
}

#endif
