/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/* postgres/prepared.h: resolves prepared statements, portals and cursors. */

#ifndef MOORING_PROBE_POSTGRES_PREPARED_H
#define MOORING_PROBE_POSTGRES_PREPARED_H

#include "parser.h"

/* PostgreSQL truncates names to 63 bytes. */
#define PG_NAME 64

static __always_inline __u64 name_hash(const __u64 *name)
{
	__u64 hash = 0xcbf29ce484222325ULL;

#pragma unroll
	for (int i = 0; i < 8; i++) {
		hash = (hash ^ name[i]) * 0x9e3779b97f4a7c15ULL;
		hash ^= hash >> 29;
	}
	return hash;
}

static __always_inline __u64 hash_name(__u64 at, __u64 *next)
{
	__u64 name[PG_NAME / 8] = {};
	__s64 size = query_read_string(name, sizeof(name), at);

	/* For an empty string, kernels return 1 or 0 (strncpy_from_user_nofault in mm/maccess.c). */
	*next = at + (size > 0 ? size : 1);
	return name_hash(name);
}

/*
 * pg_name hashes the name at address at, and sets *next to its end. If that is beyond the received bytes,
 * the hash is invalid, because the rest of the buffer holds earlier messages.
 */
#ifdef QUERY_LEGACY
#define pg_name(c, at, next) hash_name(at, next)
#else
/* A global function keeps the name off the stack of its callers. */
__noinline __u64 pg_read_name(connection_arg of, __u64 at)
{
	struct connection *c = connection_from_arg(of);

	return c ? hash_name(at, &c->temp) : 0;
}

static __always_inline __u64 pg_name(struct connection *c, __u64 at, __u64 *next)
{
	__u64 hash = pg_read_name(connection_to_arg(c), at);

	*next = c->temp;
	return hash;
}
#endif

#ifdef QUERY_LEGACY
#define pg_note_name(c, hash)
#else
#define pg_note_name(c, hash) ((c)->pg.name = (hash))
#endif

/* pg_weight returns the audit_weight of a statement. */
static __always_inline __u32 pg_weight(struct connection *c, __u32 audit, __u8 operation, __u64 text)
{
	__u32 effect = 1U << (operation & 31);

	if (text && digest_of_text(c, text))
		effect |= c->cached.audit_mask;
	else if (operation & QUERY_MAY_WRITE)
		effect |= 1U << QUERY_UPDATE;
	else if (text && operation == QUERY_OTHER)
		return 1; /* it may be anything */
	return audit_weight(effect & audit);
}

/*
 * pg_hides_audited reports whether the audit would miss an earlier statement of the request if the
 * request counted under this one.
 */
static __always_inline int pg_hides_audited(struct connection *c, __u8 operation, __u64 text)
{
	__u8 now = c->operation | (c->flags & REQ_MAY_WRITE ? QUERY_MAY_WRITE : 0);
	struct server_rules *r = unlikely(c->pg.flags & PG_EXECUTED) ? rules_of(c->slot) : NULL;

	return r && r->audit &&
	       pg_weight(c, r->audit, operation, text) < pg_weight(c, r->audit, now, c->text);
}

/* pg_candidate records the operation and the text of one statement of a request. */
static __always_inline void pg_candidate(struct connection *c, __u8 operation, __u64 text)
{
#ifdef QUERY_LEGACY
	if ((c->pg.flags & PG_EXECUTED) && text != c->text && c->operation != QUERY_TXN)
		c->notes |= NOTE_BATCH;
#endif
	/* Drivers put BEGIN before the first statement of a transaction. */
	if ((unlikely(operation == QUERY_TXN) && (c->pg.flags & PG_CANDIDATE)) || pg_hides_audited(c, operation, text))
		return;
	set_operation(c, operation);
	set_text(c, text);
	c->pg.flags |= PG_CANDIDATE;
}

static __always_inline void pg_unresolved(struct connection *c)
{
	count_loss(c->slot, LOSS_UNRESOLVED);
	c->flags |= REQ_UNRESOLVED;
}

/* pg_resolve looks up a named statement or, with named = 0, the unnamed one. */
static __always_inline void pg_resolve(struct connection *c, const struct prepared_key *stmt, int named,
				       struct prepared_value *value)
{
	const struct prepared_value *known;

	pg_note_name(c, named ? stmt->statement : 0);
	value->operation = c->prepared;
	value->text = c->prepared_text;
	if (!named)
		return;
	known = find_prepared(stmt);
	value->operation = known ? known->operation : QUERY_OTHER;
	value->text = known ? known->text : 0;
	if (!known)
		pg_unresolved(c);
}

#ifdef QUERY_LEGACY
#define pg_defer_bind(of, at, left) 0
#else
/* cut_name is the start of the statement name in a Bind of the unnamed portal. */
struct cut_name {
	__u64 name[2 * PG_NAME / 8]; /* the second half is for the verifier */
	__u64 received;		     /* bytes of the message */
};

/* Keyed by connection, and valid while PG_CUT_BIND is set. */
struct {
	__uint(type, BPF_MAP_TYPE_LRU_HASH);
	__uint(max_entries, SIZED_AT_LOAD);
	__type(key, __u64);
	__type(value, struct cut_name);
} cut_names SEC(".maps");

/* pg_defer_bind saves a Bind whose left received bytes end inside its name, and returns whether it did. */
__noinline int pg_defer_bind(connection_arg of, __u64 at, __u64 left)
{
	struct connection *c = connection_from_arg(of);
	__u64 size = left > 6 ? left - 5 : 1, key;
	struct cut_name *cut;

	if (!c || size > PG_NAME)
		return 0;
	key = c->key;
	cut = lookup_or_create(&cut_names, &key, c->slot, LOSS_UNRESOLVED);
	if (!cut)
		return 0;
	__builtin_memset(cut->name, 0, PG_NAME);
	cut->received = left;
	asm volatile("" : "+r"(size));
	if (size > 1 && size <= PG_NAME && query_read_string(cut->name, size, at + 6) != (__s64)size)
		return 0;
	c->pg.flags |= PG_CUT_BIND;
	return 1;
}

/* pg_resume_bind completes that Bind with the next received bytes, from address at up to end. */
__noinline int pg_resume_bind(connection_arg of, __u64 at, __u64 end)
{
	struct connection *c = connection_from_arg(of);
	struct prepared_value value = {};
	struct prepared_key stmt;
	struct cut_name *cut;
	__u8 portal = 0;
	__s64 size = 0;

	if (!c)
		return 0;
	c->pg.flags &= ~PG_CUT_BIND;
	stmt.connection = c->key;
	cut = bpf_map_lookup_elem(&cut_names, &stmt.connection);
	if (cut && cut->received == 5)
		query_read(&portal, 1, at++);
	if (cut)
		size = query_read_string(
			(__u8 *)cut->name + ((cut->received > 6 ? cut->received - 6 : 0) & (PG_NAME - 1)), PG_NAME, at);
	if (!cut || portal || at + (size > 0 ? size : 1) > end) {
		pg_note_name(c, 0);
		pg_unresolved(c);
		c->pg.bound = 0;
		c->pg.bound_text = 0;
		return 0;
	}
	((__u8 *)cut->name)[PG_NAME - 1] = 0;
	stmt.connection = prepared_on(c, c->key);
	stmt.statement = name_hash(cut->name);
	pg_resolve(c, &stmt, cut->name[0] != 0, &value);
	c->pg.bound = value.operation | PG_BOUND;
	c->pg.bound_text = value.text;
	pg_candidate(c, value.operation, value.text);
	return 0;
}
#endif

/*
 * pg_bind resolves the statement of the Bind at address at, which has been received up to end. It saves the
 * statement for the portal, which a later request may execute.
 */
static __always_inline void pg_bind(struct connection *c, __u64 key, __u64 at, __u64 end, const __u8 *head,
				    struct prepared_value *value)
{
	struct prepared_key stmt = {.connection = prepared_on(c, key)};
	__u64 name = at + 6, next = at + 7, portal = 0;

	if (head[5])
		portal = ~pg_name(c, at + 5, &name);
	if (head[5] || head[6])
		stmt.statement = pg_name(c, name, &next);
	if (unlikely(next > end)) {
		pg_note_name(c, 0);
		pg_unresolved(c);
	} else {
		pg_resolve(c, &stmt, next != name + 1, value);
	}
	if (portal) {
		pg_note_name(c, 0);
		if (name <= end)
			save_prepared(stmt.connection, portal, c->slot, value->text, value->operation);
		return;
	}
	c->pg.bound = value->operation | PG_BOUND;
	c->pg.bound_text = value->text;
}

/*
 * pg_execute resolves the portal of the Execute at address at or, with named = 0, the unnamed portal.
 * It returns 0 if the portal was executed before and only returns more rows, which requires a row
 * limit.
 */
static __always_inline int pg_execute(struct connection *c, __u64 key, __u64 at, __u64 end, int named,
				      struct prepared_value *value)
{
	struct prepared_key portal = {.connection = prepared_on(c, key)};
	struct prepared_value *known;
	__u8 bound = c->pg.bound;
	__u64 next;

	if (!named) {
		value->operation = bound & ~PG_BOUND;
		value->text = c->pg.bound_text;
		c->pg.bound = 0;
		/* Usually it was bound last, and is already the request's text. */
		return bound && (!c->text || c->text != value->text);
	}
	pg_note_name(c, 0);
	portal.statement = ~pg_name(c, at + 5, &next);
	if (unlikely(next > end)) {
		pg_unresolved(c);
		return 0;
	}
	known = find_prepared(&portal);
	bound = known != NULL;
#ifndef QUERY_LEGACY
	if (!known)
		known = bpf_map_lookup_elem(&cursors, &portal);
#endif
	if (!known)
		return 0;
	value->operation = known->operation;
	value->text = known->text;
	if (!bound)
		return 0;
#ifndef QUERY_LEGACY
	if (c->pg.row_limit)
		bpf_map_update_elem(&cursors, &portal, value, BPF_ANY);
#endif
	forget_prepared(portal.connection, portal.statement);
	return 1;
}

/* pg_close forgets the statement whose name is at address at, in a message that ends at end. */
static __always_inline void pg_close(struct connection *c, __u64 key, __u64 at, __u64 end)
{
	__u64 next, name = pg_name(c, at, &next);

	if (next <= end)
		forget_prepared(prepared_on(c, key), name);
}

/*
 * pg_closed_name returns the address of the name in a complete message that closes a statement, or 0.
 * Before version 17, libpq cannot send Close, so its users send DEALLOCATE.
 */
static __always_inline __u64 pg_closed_name(const __u8 *head, __u64 at, __u8 operation)
{
	if (unlikely(operation == QUERY_PREPARE) && head[0] == 'Q' && (head[5] | 0x20) == 'd')
		return at + 5 + sizeof("deallocate");
	return unlikely(head[0] == 'C') && head[5] == 'S' ? at + 6 : 0;
}

#ifdef QUERY_LEGACY
#define pg_cursor(c, value)
#else
/*
 * pg_cursor saves the query of a DECLARE whose text was just captured, and gives a FETCH or MOVE the
 * text of that query.
 */
static __always_inline void pg_cursor(const struct connection *c, struct prepared_value *value)
{
	struct prepared_key cursor = {.connection = prepared_on(c, c->key)};
	const struct prepared_value *query;
	const struct text_event *s;

	if (!value->text || (value->operation != QUERY_FETCH && value->operation != QUERY_SELECT))
		return;
	s = text_scratch();
	if (!s || s->hash != value->text || likely(!shape_of(s)->cursor))
		return;
	cursor.statement = shape_of(s)->cursor;
	if (value->operation != QUERY_FETCH) {
		bpf_map_update_elem(&cursors, &cursor, value, BPF_ANY);
		return;
	}
	query = bpf_map_lookup_elem(&cursors, &cursor);
	if (query)
		value->text = query->text;
}

/* pg_name_text gives a named statement the text that was missing. */
static __always_inline void pg_name_text(const struct connection *c, __u64 hash)
{
	struct prepared_key stmt = {.connection = prepared_on(c, c->key), .statement = c->pg.name};
	struct prepared_value *value = find_prepared(&stmt);

	if (value)
		value->text = hash;
}
#endif

#endif
