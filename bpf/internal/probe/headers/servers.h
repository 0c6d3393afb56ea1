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

static __always_inline struct server_traffic *traffic_of(__u32 slot)
{
	__u32 place = slot % SERVERS;

	return bpf_map_lookup_elem(&traffic, &place);
}

/* admit_connection reserves an entry in the map of connections, unless the server has used its share. */
static __always_inline int admit_connection(__u32 slot)
{
	struct server_traffic *t = traffic_of(slot);
	struct server_rules *r = rules_of(slot);

	if (!t || !r || (r->connections && (__s32)(t->connections - r->connections) >= 0))
		return 0;
	__sync_fetch_and_add(&t->connections, 1);
	return 1;
}

static __always_inline void release_connection(__u32 slot)
{
	struct server_traffic *t = traffic_of(slot);

	if (t && t->slot == slot)
		__sync_fetch_and_add(&t->connections, -1);
}

/* add_connection adds an empty connection, and replaces any other with that key. */
static __always_inline struct connection *add_connection(__u64 key)
{
	__u32 zero = 0;
	void *none = bpf_map_lookup_elem(&blank, &zero);

	if (!none || bpf_map_update_elem(&connections, &key, none, BPF_ANY))
		return NULL;
	return bpf_map_lookup_elem(&connections, &key);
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
	if (parent && bpf_map_update_elem(&pids, &child, parent, BPF_ANY))
		count_loss(LOSS_PIDS_FULL);
}

#endif
