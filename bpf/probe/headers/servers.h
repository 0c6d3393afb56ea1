/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/* servers.h: finds the watched server of a process, and allocates its connections. */

#ifndef MOORING_PROBE_SERVERS_H
#define MOORING_PROBE_SERVERS_H

#include "maps.h"

/* server_by finds the server that the current process belongs to. */
static __always_inline struct server *server_by(const struct query_settings *set)
{
	struct server *found;

	if (set->follow & FOLLOW_CGROUPS) {
		__u64 cgroup = bpf_get_current_cgroup_id();

		found = bpf_map_lookup_elem(&cgroups, &cgroup);
		if (found)
			return found;
	}
	if (set->follow & FOLLOW_PIDS) {
		__u32 tgid = bpf_get_current_pid_tgid() >> 32;

		return bpf_map_lookup_elem(&pids, &tgid);
	}
	return NULL;
}

static __always_inline struct server_rules *rules_of(__u32 slot)
{
	__u32 place = slot % SERVERS;

	return bpf_map_lookup_elem(&rules, &place);
}

/* still_watched reports whether the server of a slot is still watched. */
static __always_inline int still_watched(__u32 slot)
{
	struct server_rules *r = rules_of(slot);

	return r && r->slot == slot;
}

static __always_inline int has_rule(__u32 slot, __u32 rule)
{
	struct server_rules *r = rules_of(slot);

	return r && (r->flags & rule);
}

/* has_tls_text reports whether probes on a server's libssl supply the plaintext. */
static __always_inline int has_tls_text(__u32 slot)
{
	return has_rule(slot, RULE_TLS_TEXT);
}

/* release_uprobes is called when a connection can no longer need uprobes. */
static __always_inline void release_uprobes(struct connection *c __maybe_unused)
{
#ifndef QUERY_LEGACY
	struct server_traffic *t = c->flags & CONN_NEEDS_PROBES ? traffic_of(c->slot) : NULL;

	c->flags &= ~CONN_NEEDS_PROBES;
	if (t && t->slot == c->slot)
		__sync_fetch_and_add(&t->demand.open, -1);
#endif
}

/* Beyond its reserve, a server may have this many times the entries that are still free. */
#define SHARE_FACTOR 4

/* has_room reports whether a server may add an entry to a shared table. shares.go has the same rule. */
static __always_inline int has_room(__u32 slot, const enum shared_table table)
{
	__u32 index = table, *total = bpf_map_lookup_elem(&totals, &index);
	struct server_traffic *t = traffic_of(slot);
	struct server_rules *r = rules_of(slot);
	__s32 own;

	if (!total || !t || !r)
		return 0;
	own = t->entries[table] + r->shares[table].offset;
	return own < (__s32)r->shares[table].reserve ||
	       own < SHARE_FACTOR * (__s32)(r->shares[table].ceiling - *total);
}

/* count_entry counts an entry that was added to a shared table or, with -1, deleted. */
static __always_inline void count_entry(__u32 slot, const enum shared_table table, int change)
{
	__u32 index = table, *total = bpf_map_lookup_elem(&totals, &index);
	struct server_traffic *t;

	if (total)
		__sync_fetch_and_add(total, change);
	t = traffic_of(slot);
	if (t && t->slot == slot)
		__sync_fetch_and_add(&t->entries[table], change);
}

/* count_untracked counts a request or a process that found no room, and so escapes any audit. */
static __always_inline void count_untracked(__u32 slot, enum query_loss why)
{
	struct server_rules *r = rules_of(slot);

	count_lost_event(slot, why, r && (r->audit | (r->flags & RULE_SESSIONS)));
}

/* count_missed counts n bytes of a connection that found no room. */
static __always_inline void count_missed(__u32 slot, __u64 n)
{
	struct server_traffic *t = traffic_of(slot);

	if (t)
		__sync_fetch_and_add(&t->missed, n);
}

/* list_connection has the agent read a connection again. The value in the map has no meaning. */
static __always_inline void list_connection(const __u64 *key)
{
	bpf_map_update_elem(&woken, key, key, BPF_NOEXIST);
}

static __always_inline void mark_closing(struct connection *c, const __u64 *key)
{
	c->closing = 1;
	list_connection(key);
}

static __always_inline void delete_connection(const __u64 *key)
{
	bpf_map_delete_elem(&connections, key);
	list_connection(key);
}

/* insert_connection adds an empty connection if the server has room, or replaces the one with that key. */
QUERY_FUNCTION int insert_connection(__u64 key, __u32 slot)
{
	struct connection *before = bpf_map_lookup_elem(&connections, &key);
	__u32 zero = 0;
	void *none;

	if (before)
		count_entry(before->slot, TABLE_CONNECTIONS, -1);
	else if (!has_room(slot, TABLE_CONNECTIONS))
		return 0;
	none = bpf_map_lookup_elem(&blank, &zero);
	if (!none || bpf_map_update_elem(&connections, &key, none, BPF_ANY))
		return 0;
	count_entry(slot, TABLE_CONNECTIONS, 1);
	list_connection(&key);
	return 1;
}

static __always_inline struct connection *add_connection(__u64 key, __u32 slot)
{
	return insert_connection(key, slot) ? bpf_map_lookup_elem(&connections, &key) : NULL;
}

static __always_inline int watched_port(__u32 slot, __u16 port)
{
	struct port_key key = {.slot = slot, .port = port};

	return bpf_map_lookup_elem(&ports, &key) != NULL;
}

/* track_child watches a new child of the current process, if that is watched. */
static __always_inline void track_child(__u32 child)
{
	__u32 zero = 0, tgid = bpf_get_current_pid_tgid() >> 32;
	struct query_settings *set = bpf_map_lookup_elem(&settings, &zero);
	struct server *parent;

	if (!set || !(set->follow & FOLLOW_PIDS))
		return;
	parent = bpf_map_lookup_elem(&pids, &tgid);
	if (!parent)
		return;
	if (has_room(parent->slot, TABLE_PIDS) && !bpf_map_update_elem(&pids, &child, parent, BPF_ANY))
		count_entry(parent->slot, TABLE_PIDS, 1);
	else
		count_untracked(parent->slot, LOSS_PIDS_FULL);
}

static __always_inline void forget_process(__u32 pid)
{
	struct server *server = bpf_map_lookup_elem(&pids, &pid);

	if (!server)
		return;
	count_entry(server->slot, TABLE_PIDS, -1);
	bpf_map_delete_elem(&pids, &pid);
}

#endif
