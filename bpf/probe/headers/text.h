/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/*
 * text.h: reads, hashes and reports statement texts. The kernel knows a text only by its hash. The
 * agent reads each text once and maps the hash to a digest.
 */

#ifndef MOORING_PROBE_TEXT_H
#define MOORING_PROBE_TEXT_H

#include "call.h"
#include "event.h"
#include "several.h"
#include "shape.h"

#ifdef QUERY_LEGACY
#define thread_id() bpf_get_current_pid_tgid()
#else
#include "kernel_sched.h"
#endif

#define TEXT_SEED 0xcbf29ce484222325ULL

/* The bytes of a text that one call hashes. */
#define TEXT_PIECE 512

#ifndef QUERY_LEGACY
/* hash_piece continues text_hash, and returns whether there is more. */
__noinline int hash_piece(void)
{
	struct text_event *s = text_scratch();
	__u64 hash, words, marks = 0, word = 0;
	const __u64 *text;

	if (!s)
		return 0;
	text = (const __u64 *)(s->text + (shape_of(s)->at & (TEXT_MAX - TEXT_PIECE)));
	words = (s->size - shape_of(s)->at + 7) / 8;
	hash = shape_of(s)->hash;
	for (__u32 i = 0; i < TEXT_PIECE / 8 && i < words; i++) {
		marks |= first_equal(word, ';');
		word = text[i];
		hash = mix(hash, word, s->secret);
	}
	shape_of(s)->hash = hash;
	shape_of(s)->at += TEXT_PIECE;
	/* A semicolon in the last word ends the only statement. */
	if (marks || (shape_of(s)->at < s->size && first_equal(word, ';')))
		shape_of(s)->seen |= SHAPE_SEVERAL;
	return shape_of(s)->at < s->size;
}

/* text_hash hashes all bytes of the captured text, which is padded with zeros to a word. */
static __always_inline __u64 text_hash(struct text_event *s)
{
	shape_of(s)->at = 0;
	shape_of(s)->hash = mix(TEXT_SEED, s->length, s->secret);
	for (__u32 i = 0; i < TEXT_MAX / TEXT_PIECE; i++)
		if (!hash_piece())
			break;
	return shape_of(s)->hash | 1ULL << 63;
}
#endif

/*
 * digest_of_text returns the digest that the agent assigned to a text, or 0. Many connections repeat
 * one text, so the last result is cached until its digest is dropped.
 */
static __always_inline __u32 digest_of_text(struct connection *c, __u64 hash)
{
	struct text_key key = {.hash = hash, .slot = c->slot};
	struct text_value *known;

	if (likely(hash == c->cached.hash))
		return c->cached.digest;
	known = bpf_map_lookup_elem(&texts, &key);
	if (!known)
		return 0;
	c->cached.hash = hash;
	c->cached.digest = known->digest;
	c->cached.audit_mask = known->audit_mask;
	return known->digest;
}

/* is_unclear reports whether a statement is unclassified, or may do more than its operation indicates. */
static __always_inline int is_unclear(const struct connection *c, __u8 operation)
{
	return (c->flags & REQ_UNCLEAR) || (operation == QUERY_OTHER && speaks_sql(c));
}

/* audit_includes reports whether an audit covers a result of operation_of. */
static __always_inline int audit_includes(__u32 audit, __u8 operation)
{
	if ((operation & QUERY_MAY_WRITE) && ((audit >> QUERY_UPDATE) & 1))
		return 1;
	return (audit >> (operation & 31)) & 1;
}

/* Operations that change rows, and those that change the schema or the server. */
#define DOES_WRITE                                                                            \
	(1U << QUERY_INSERT | 1U << QUERY_UPDATE | 1U << QUERY_DELETE | 1U << QUERY_REPLACE | \
	 1U << QUERY_CALL | 1U << QUERY_COPY | 1U << QUERY_WRITE)
#define DOES_CHANGE (1U << QUERY_DDL | 1U << QUERY_ADMIN)

/*
 * audit_weight ranks a statement by the mask of its audited operations. A request counts under its
 * statement with the highest rank.
 */
static __always_inline __u32 audit_weight(__u32 effect)
{
	if (effect & DOES_CHANGE)
		return 3;
	return effect & DOES_WRITE ? 2 : effect != 0;
}

static __always_inline enum event_weight weight_of(const struct connection *c, __u8 operation)
{
	operation &= ~QUERY_MAY_WRITE;
	if (operation == QUERY_DDL || operation == QUERY_ADMIN)
		return WEIGHT_CHANGE;
	return is_unclear(c, operation) ? WEIGHT_UNCLEAR : WEIGHT_PLAIN;
}

#ifdef QUERY_LEGACY
/* The number of 8-byte words that are searched for the end of the first statement. */
#define TEXT_SEARCHED 8

/*
 * has_several_statements reports whether the automaton has found a second statement in s. Because it may not have
 * run, a semicolon near the start also counts, unless it is in the last eight bytes.
 */
static __always_inline int has_several_statements(const struct text_event *s)
{
	__u64 words = (s->size + 7) / 8, marks = 0;

	asm volatile("" : "+r"(words)); /* else the compiler turns each shift below into a branch */
#pragma unroll
	for (__u32 i = 0; i < TEXT_SEARCHED; i++) {
		__u64 other = ((const __u64 *)s->text)[i] ^ EACH_BYTE(';');
		__u64 before = (__s64)(i + 1 - words) >> 63; /* all bits, or none */

		/* Avoid a branch, because the verifier would check every path through the loop. */
		asm volatile("" : "+r"(before));
		marks |= (other - EACH_BYTE(1)) & ~other & before; /* a high bit where a byte is 0 */
	}
	return ((marks & HIGH_BITS) | (shape_of(s)->seen & SHAPE_SEVERAL)) != 0;
}
#else
#define has_several_statements(s) (shape_of(s)->seen & SHAPE_SEVERAL)
#endif

/* A text costs one event of the budget, and one more for each TEXT_COST bytes. */
#define TEXT_COST 2048

/*
 * emit_text_inline sends the captured text, which has the given hash, to the agent. operation is that
 * of its first keyword.
 */
static __always_inline void emit_text_inline(void *ctx, struct connection *c, __u64 key, __u64 hash,
					     __u8 operation, __u8 is_prepared)
{
	struct server_rules *r = rules_of(c->slot);
	__u64 now = bpf_ktime_get_ns(), size;
	enum event_weight weight;
	struct text_event *s;
	int audited;

	s = text_scratch();
	if (!r || !s)
		return;
	if (s->hash != hash) {
		count_lost_event(c->slot, LOSS_PREEMPTED, r->audit != 0);
		return;
	}
	if (speaks_sql(c) && has_several_statements(s))
		c->flags |= REQ_UNCLEAR;
	weight = weight_of(c, operation);
	audited = r->audit && (audit_includes(r->audit, operation) || is_unclear(c, operation));
	if (!charge_budget(c->slot, now, weight, 1 + s->size / TEXT_COST)) {
		count_lost_statement(c->slot, LOSS_BUDGET, audited, weight != WEIGHT_PLAIN);
		return;
	}
	fill_head(&s->head, c, key, EVENT_TEXT);
	s->head.at = now;
	s->head.detail = is_prepared;
	if (has_trait(c->protocol, TRAIT_COMMAND_NAMES))
		s->head.operation = operation; /* it may not be the first of its request */
	size = s->size & (2 * TEXT_MAX - 1);
	if (size > TEXT_MAX)
		return;
	if (!ring_has_space(c, weight, __builtin_offsetof(struct text_event, text) + size) ||
	    urgent_output(ctx, s, __builtin_offsetof(struct text_event, text) + size))
		count_lost_statement(c->slot, LOSS_TEXTS, audited, weight != WEIGHT_PLAIN);
}

/* is_document reports whether the request is a BSON command whose values are not hashed. */
static __always_inline int is_document(const struct connection *c)
{
	return has_trait(c->protocol, TRAIT_BSON) &&
	       (c->operation == QUERY_READ || c->operation == QUERY_INSERT || c->operation == QUERY_UPDATE ||
		c->operation == QUERY_DELETE);
}

#ifndef QUERY_LEGACY
/* text_shape hashes the captured text without its literals, or returns 0. */
static __always_inline __u64 text_shape(const struct connection *c, struct text_event *s)
{
	__builtin_memset(shape_of(s), 0, __builtin_offsetof(struct shape, output));
	shape_of(s)->hash = SHAPE_SEED;
	if (likely(speaks_sql(c)))
		return sql_shape(s, has_trait(c->protocol, TRAIT_POSTGRES_SYNTAX));
	if (is_document(c))
		return bson_shape(s);
	return 0;
}
#endif

/* end_text sets the size of the text in s, and appends a word of zeros. */
static __always_inline void end_text(struct text_event *s, __u64 size)
{
	asm volatile("" : "+r"(size));
	if (unlikely(size > TEXT_MAX))
		return;
	s->size = size;
	*(__u64 *)(s->text + size) = 0;
}

/*
 * copy_text reads the text from text up to end into the scratch memory, which it returns. The
 * message has length bytes of text. It returns NULL if the text may not or cannot be read.
 */
static __always_inline struct text_event *copy_text(const struct connection *c, __u64 text, __u64 end,
						    __u64 length)
{
	struct server_rules *r = rules_of(c->slot);
	struct text_event *s;
	__u64 n = end - text;

	if (unlikely(text > end || !length || !r || (r->flags & RULE_NO_TEXT) || (c->flags & CONN_UNSYNCED)))
		return NULL;
	s = text_scratch();
	if (!s)
		return NULL;
	s->owner = thread_id();
	s->secret = r->secret;
	s->length = length;
	if (unlikely(n > length))
		n = length;
	if (unlikely(n > TEXT_MAX))
		n = TEXT_MAX;
	end_text(s, n);
	if (likely(query_read_max(s->text, TEXT_MAX, n, text)))
		return s;
	count_lost_event(c->slot, LOSS_UNREADABLE, r->audit != 0);
	return NULL;
}

/* seal_text gives the text in s its hash, unless another program has used s meanwhile. */
static __always_inline __u64 seal_text(struct connection *c, struct text_event *s, __u64 hash)
{
	if (speaks_sql(c))
		c->temp = *(__u64 *)s->text;
	if (unlikely(s->owner != thread_id())) {
		count_loss(c->slot, LOSS_PREEMPTED);
		count_audit_gap(c);
		return 0;
	}
	/* The agent detects later changes to the text, because it hashes it again. */
	s->hash = hash;
	return hash;
}

#ifdef QUERY_LEGACY
/* hashed_text returns the result of the steps in text_steps.h, which have run before. */
static __always_inline __u64 hashed_text(void)
{
	const struct call *call = this_call();

	return call ? call->hash : 0;
}

#define capture_text(c, text, end, length) ((void)(length), hashed_text())
#define emit_text emit_text_inline
#define await_text(c, what)
#define forget_long_text(c)
#else
/*
 * A text that takes several receives, by connection. Servers reuse their buffers, so its pieces
 * are collected here until it is complete.
 */
struct {
	__uint(type, BPF_MAP_TYPE_HASH);
	__uint(max_entries, SIZED_AT_LOAD);
	__type(key, __u64);
	__type(value, struct text_event);
} long_texts SEC(".maps");

/* What a missing text is for. */
#define AWAITED_QUERY 0
#define AWAITED_PREPARE 1
#define AWAITED_NAMED 2 /* a named statement: see ON_NAMED_TEXT */
#define AWAITED_BOTH 3	/* OceanBase prepares and executes it */

#define await_text(c, what) ((c)->awaited = (what))

/* request_key names one request of a connection's pipeline. */
struct request_key {
	__u64 connection;
	__u64 place;
};

struct trace {
	__u64 text;
	__u8 context[TRACE_SIZE];
};

/* Trace contexts of requests with NOTE_TRACED. */
struct {
	__uint(type, BPF_MAP_TYPE_LRU_HASH);
	__uint(max_entries, SIZED_AT_LOAD);
	__type(key, struct request_key);
	__type(value, struct trace);
} traces SEC(".maps");

static __always_inline void keep_trace(struct connection *c, const struct text_event *s)
{
	struct request_key key = {.connection = c->key, .place = c->queued};
	struct trace *t = lookup_or_create(&traces, &key, c->slot, LOSS_RECORDS);
	__u64 n = s->size - shape_of(s)->trace;

	if (!t)
		return;
	__builtin_memset(t->context, 0, sizeof(t->context));
	t->text = s->hash;
	if (n > TRACE_SIZE)
		n = TRACE_SIZE;
	asm volatile("" : "+r"(n));
	if (n <= TRACE_SIZE)
		bpf_probe_read_kernel(t->context, n, s->text + (shape_of(s)->trace & (TEXT_MAX - 1)));
	c->notes |= NOTE_TRACED;
}

/* hash_text returns the hash of the text in the scratch memory, or 0. */
__noinline __u64 hash_text(connection_arg of)
{
	struct connection *c = connection_from_arg(of);
	struct text_event *s = text_scratch();
	__u64 hash;

	if (!c || !s || !s->size)
		return 0;
	hash = text_shape(c, s);
	/* The agent must see a truncated text even if it knows its start, because their statements count differently. */
	if (unlikely(s->length > TEXT_MAX) && s->size == TEXT_MAX && hash && speaks_sql(c))
		hash ^= 1;
	hash = seal_text(c, s, likely(hash) ? hash : text_hash(s));
	if (unlikely(has_several_statements(s)))
		c->flags |= REQ_SEVERAL;
	if (unlikely(hash && shape_of(s)->trace))
		keep_trace(c, s);
	return hash;
}

/*
 * append_text appends up to n bytes from address at to the text in s. The verifier assumes the largest
 * piece at the largest offset, so a piece is at most TEXT_SLACK bytes.
 */
static __always_inline int append_text(struct text_event *s, __u64 at, __u64 n)
{
	for (int i = 0; i < TEXT_MAX / TEXT_SLACK && n; i++) {
		__u64 size = *(volatile __u32 *)&s->size, piece = n < TEXT_SLACK ? n : TEXT_SLACK;

		asm volatile("" : "+r"(size));
		if (size >= TEXT_MAX)
			break;
		if (!query_read_max(s->text + size, TEXT_SLACK, piece, at))
			return 0;
		s->size = size + piece;
		at += piece;
		n -= piece;
	}
	end_text(s, s->size < TEXT_MAX ? s->size : TEXT_MAX);
	return 1;
}

/* keep_long_text saves the start of a text from the scratch memory, and returns whether it had room. */
__noinline int keep_long_text(__u64 key, __u32 slot)
{
	struct text_event *s = text_scratch();

	if (!s || !has_room(slot, TABLE_LONG_TEXTS) || bpf_map_update_elem(&long_texts, &key, s, BPF_ANY))
		return 0;
	count_entry(slot, TABLE_LONG_TEXTS, 1);
	return 1;
}

__noinline int delete_long_text(__u64 key, __u32 slot)
{
	if (!bpf_map_delete_elem(&long_texts, &key))
		count_entry(slot, TABLE_LONG_TEXTS, -1);
	return 0;
}

/*
 * read_text returns the hash of a text, or 0: see copy_text. If the text is incomplete, it returns 0
 * and sets connection.missing, and read_more_text returns the hash later. sequence is 0, or the
 * address of a BSON document sequence that precedes the text and is appended to it.
 */
__noinline __u64 read_text(connection_arg of, __u64 text, __u64 end, __u64 length, __u64 sequence)
{
	struct connection *c = connection_from_arg(of);
	struct text_event *s = c ? copy_text(c, text, end, length) : NULL;
	__u64 wanted = likely(length < TEXT_MAX) ? length : TEXT_MAX;

	if (!c || !s)
		return 0;
	if (unlikely(sequence) && s->size == length) {
		append_text(s, sequence, text - 1 - sequence);
		s->length = s->size;
	} else if (unlikely(s->size < wanted)) {
		/* Without room, the statement is identified by its first piece. */
		if (keep_long_text(c->key, c->slot)) {
			c->missing = wanted - s->size;
			return 0;
		}
	}
	return hash_text(connection_to_arg(c));
}

static __always_inline void forget_long_text(struct connection *c)
{
	if (likely(!c->missing))
		return;
	c->missing = 0;
	delete_long_text(c->key, c->slot);
}

/* read_more_text takes n received bytes of a missing text, and returns its hash once it is complete. */
static __always_inline __u64 read_more_text(struct connection *c, __u64 at, __u64 n)
{
	__u64 key = c->key;
	struct text_event *kept = bpf_map_lookup_elem(&long_texts, &key), *s = text_scratch();

	if (n > c->missing)
		n = c->missing;
	if (!kept || !s || !append_text(kept, at, n)) {
		count_loss(c->slot, LOSS_UNREADABLE);
		forget_long_text(c);
		return 0;
	}
	if (n < c->missing) {
		c->missing -= n;
		return 0;
	}
	kept->owner = thread_id();
	bpf_probe_read_kernel(s, __builtin_offsetof(struct text_event, text) + TEXT_MAX + 8, kept);
	forget_long_text(c);
	return hash_text(connection_to_arg(c));
}

__noinline int send_text(connection_arg of, __u64 hash, __u32 operation, __u32 is_prepared)
{
	struct connection *c = connection_from_arg(of);

	if (c)
		emit_text_inline(NULL, c, c->key, hash, operation, is_prepared);
	return 0;
}

/* resend_text sends a known text with TEXT_SESSION. Its literals matter, and the hash ignores them. */
__noinline int resend_text(connection_arg of, __u64 hash, __u32 is_prepared)
{
	struct connection *c = connection_from_arg(of);
	struct text_event *s = text_scratch();
	__u64 size;

	if (!c || !s || s->hash != hash || !admit_tracking(c->slot))
		return 0;
	c->flags |= REQ_TRACKED;
	fill_head(&s->head, c, c->key, EVENT_TEXT);
	s->head.detail = is_prepared;
	if (!ring_has_space(c, WEIGHT_PLAIN, __builtin_offsetof(struct text_event, text) + s->size))
		return 0;
	size = s->size;
	asm volatile("" : "+r"(size));
	if (size <= TEXT_MAX)
		event_output(NULL, s, __builtin_offsetof(struct text_event, text) + size);
	return 0;
}

#define capture_text(c, text, end, length) read_text(connection_to_arg(c), text, end, length, 0)
#define emit_text(ctx, c, key, hash, operation, is_prepared) \
	((void)(ctx), (void)(key), send_text(connection_to_arg(c), hash, operation, is_prepared))
#endif

/*
 * digest_dropped reports whether the agent has dropped the digest of a text that a DDL audit records.
 * The agent then no longer has the text.
 */
static __always_inline int digest_dropped(const struct connection *c, __u32 digest)
{
	struct digest_key key = {.slot = c->slot, .digest = digest};

	return unlikely((c->cached.audit_mask >> QUERY_DDL) & 1) && !bpf_map_lookup_elem(&digests, &key);
}

/* emit_if_unknown sends the captured text to the agent, unless the agent knows it. */
static __always_inline void emit_if_unknown(void *ctx, struct connection *c, __u64 key, __u64 hash,
					    __u8 operation, __u8 is_prepared)
{
	__u32 digest = likely(hash) ? digest_of_text(c, hash) : 0;

	if (hash && (unlikely(!digest) || digest_dropped(c, digest)))
		emit_text(ctx, c, key, hash, operation, is_prepared);
#ifndef QUERY_LEGACY
	else if (unlikely(digest && (c->cached.audit_mask & TEXT_SESSION)))
		resend_text(connection_to_arg(c), hash, is_prepared);
#endif
}

/*
 * text_operation classifies the text from text up to end, which was just captured. If it has a hash,
 * its first bytes need not be read again.
 */
#ifdef QUERY_LEGACY
static __always_inline __u8 text_operation(struct connection *c, __u64 hash __maybe_unused,
					   __u64 text __maybe_unused, __u64 end, int mysql)
{
	const struct call *call = this_call();

	return unknown_to_verifier(c, call ? operation_of(call->word, call->text, end, mysql) : QUERY_OTHER);
}
#else
static __always_inline __u8 text_operation(struct connection *c, __u64 hash, __u64 text, __u64 end,
					   int mysql)
{
	__u64 word = likely(hash) ? c->temp : text_word(text, end);
	__u8 found;

	c->temp = 0;
	if (likely((__u32)(word | EACH_BYTE(0x20)) == W4('s', 'e', 'l', 'e'))) /* the most common case */
		return QUERY_SELECT;
	found = operation_of(word, text, end, mysql);
	if (unlikely(found == QUERY_TXN && (c->flags & REQ_SEVERAL)))
		return operation_after_begin(text, end, mysql);
	return found;
}
#endif

/* set_text sets the request's text. A hash of 0 means that it was not read. */
static __always_inline void set_text(struct connection *c, __u64 hash)
{
	c->text = hash;
	c->digest = likely(hash) ? digest_of_text(c, hash) : 0;
	if (c->digest && unlikely((c->cached.audit_mask >> QUERY_DDL) & 1))
		c->flags |= REQ_UNCLEAR;
	if (likely(hash))
		c->flags &= ~REQ_UNREAD;
	else
		c->flags |= REQ_UNREAD;
}

/* set_command reports and sets the captured text of a request whose operation is known. */
static __always_inline void set_command(void *ctx, struct connection *c, __u64 key, __u64 hash)
{
	emit_if_unknown(ctx, c, key, hash, c->operation, 0);
	set_text(c, hash);
}

#endif
