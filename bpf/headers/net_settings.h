/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/* net_settings.h: the parameters of one network fault, which the agent sets before it loads the classifiers. */

#ifndef MOORING_NET_SETTINGS_H
#define MOORING_NET_SETTINGS_H

/* The actions for the instance's outgoing packets. */
enum { SENT_PASS, SENT_DROP, SENT_REFUSE, SENT_RESET };

struct net_rule {
	__u64 cgroup;   /* on the host network, the instance's cgroup on cgroup v2 */
	__u32 classid;  /* on the host network, its net_cls class ID on cgroup v1 */
	__u32 by_peer;  /* only peers that are chosen in net_peers */
	__u32 by_port;  /* only connections with a port of net_ports */
	__u32 received; /* queue incoming packets in netem */
	__u32 corrupt;  /* nonzero if netem corrupts packets */
	__u32 lost;     /* ratio of incoming packets to drop, in ppm */
	__u32 sent;     /* one of SENT_* */
	__u32 sent_ppm; /* ratio of outgoing packets that sent applies to */
	__u32 dns;      /* response code to set in DNS responses, or 0 */
	__u32 requests; /* only requests with the chosen statement */
	__u32 spoilt;   /* ratio of matching requests to corrupt, in ppm */
	__u32 queue;    /* the index of the fault's ifb device */
};
_Static_assert(sizeof(struct net_rule) == 56, "net_rule crosses to Go");

#ifdef NET_LEGACY
struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, 1);
	__type(key, __u32);
	__type(value, struct net_rule);
} net_settings SEC(".maps");

#define setting(name)                                                               \
	({                                                                          \
		__u32 first = 0;                                                    \
		struct net_rule *all = bpf_map_lookup_elem(&net_settings, &first);  \
		all ? all->name : 0;                                                \
	})
#else
/* The verifier knows these values, and removes the code for unused features. */
const volatile struct net_rule net_settings;

#define setting(name) (net_settings.name)
#endif

#endif
