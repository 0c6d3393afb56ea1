/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/* statements.h: stores prepared statements. The agent deletes those of closed connections. */

#ifndef MOORING_PROBE_STATEMENTS_H
#define MOORING_PROBE_STATEMENTS_H

#include "servers.h"

/* The statements within their server's share. Nothing evicts them. */
struct {
	__uint(type, BPF_MAP_TYPE_HASH);
	__uint(max_entries, SIZED_AT_LOAD);
	__type(key, struct prepared_key);
	__type(value, struct prepared_value);
} prepared SEC(".maps");

/*
 * All others. This is an LRU map because some clients never close their statements. Executions of an
 * evicted statement are still timed, but count as "other" and as unresolved.
 */
struct {
	__uint(type, BPF_MAP_TYPE_LRU_HASH);
	__uint(max_entries, SIZED_AT_LOAD);
	__type(key, struct prepared_key);
	__type(value, struct prepared_value);
} spilled SEC(".maps");

/*
 * prepared_on identifies a connection in prepared_key. It prefers the cookie, which is the same for
 * the next agent.
 */
static __always_inline __u64 prepared_on(const struct connection *c, __u64 key)
{
	return likely(c->cookie) ? c->cookie : key;
}

static __always_inline struct prepared_value *find_prepared(const struct prepared_key *key)
{
	struct prepared_value *known = bpf_map_lookup_elem(&prepared, key);

	return known ? known : bpf_map_lookup_elem(&spilled, key);
}

QUERY_FUNCTION int save_prepared(__u64 connection, __u64 statement, __u32 slot, __u64 text, __u32 operation)
{
	struct prepared_value value = {.text = text, .operation = operation, .slot = slot};
	struct prepared_key key = {.connection = connection, .statement = statement};
	struct prepared_value *known = find_prepared(&key);

	if (known) {
		known->text = value.text;
		known->operation = value.operation;
	} else if (has_room(slot, TABLE_PREPARED) && !bpf_map_update_elem(&prepared, &key, &value, BPF_ANY)) {
		count_entry(slot, TABLE_PREPARED, 1);
	} else {
		bpf_map_update_elem(&spilled, &key, &value, BPF_ANY);
	}
	return 0;
}

QUERY_FUNCTION int forget_prepared(__u64 connection, __u64 statement)
{
	struct prepared_key key = {.connection = connection, .statement = statement};
	struct prepared_value *known = bpf_map_lookup_elem(&prepared, &key);

	if (!known) {
		bpf_map_delete_elem(&spilled, &key);
		return 0;
	}
	count_entry(known->slot, TABLE_PREPARED, -1);
	bpf_map_delete_elem(&prepared, &key);
	return 0;
}

#endif
