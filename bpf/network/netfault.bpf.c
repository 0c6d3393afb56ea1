//go:build ignore
// SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause

/*
 * netfault: the classifiers of one network fault.
 *
 * netem has no deadline of its own, so the classifiers check a deadline and a lease for every packet. After either has
 * passed, packets bypass the fault, whether or not the agent is alive.
 *
 * The programs are named from the network's side: on_cls_egress sees what the instance receives, and on_cls_ingress
 * what it sends. They are attached to the opposite hooks inside the instance's namespace.
 * A mirred action moves the packets to delay to an ifb device with netem.
 *
 * Only IP packets are affected. ARP and IPv6 neighbor discovery always pass. Without them, peers would
 * get an immediate "host unreachable" error instead of a timeout.
 *
 * NET_LEGACY is the build for Linux 4.19, which has no loops, global variables or global functions. It leaves out what
 * reads or corrupts the payload, except DNS errors. The agent replaces its clock: see faultClock in clock.go.
 */

#include <linux/bpf.h>
#include <linux/if_ether.h>
#include <linux/icmpv6.h>
#include <linux/in.h>
#include <linux/ip.h>
#include <linux/ipv6.h>
#include <linux/pkt_cls.h>

#include <bpf/bpf_endian.h>
#include <bpf/bpf_helpers.h>

#include "fault.h"
#include "net_dns.h"
#include "net_request.h"
#include "net_settings.h"

/* Indices of net_gate. Each entry is a time for fault_over; zero deactivates the fault. */
enum { GATE_DEADLINE, GATE_LEASE, GATE_ENTRIES };

/* The agent writes the lease first and the deadline last, so one eight-byte write activates the fault. */
struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, GATE_ENTRIES);
	__type(key, __u32);
	__type(value, __u64);
} net_gate SEC(".maps");

/* The number of packets that the fault has affected. */
struct {
	__uint(type, BPF_MAP_TYPE_PERCPU_ARRAY);
	__uint(max_entries, 1);
	__type(key, __u32);
	__type(value, __u64);
} net_hits SEC(".maps");

/* A peer's address. IPv4 addresses are mapped to ::ffff:a.b.c.d. */
struct net_address {
	__u32 prefix; /* the prefix length, from 0 to 128 */
	__u8 bytes[16];
};
_Static_assert(sizeof(struct net_address) == 20, "net_address crosses to Go");

/* The values of net_peers: a peer is selected or excluded. */
enum { PEER_CHOSEN = 1, PEER_SPARED };

struct {
	__uint(type, BPF_MAP_TYPE_LPM_TRIE);
	__uint(max_entries, 4096);
	__uint(map_flags, BPF_F_NO_PREALLOC);
	__type(key, struct net_address);
	__type(value, __u32);
} net_peers SEC(".maps");

/* One port at an address. */
struct net_endpoint {
	__u8 address[16]; /* as in net_address */
	__u32 port;
};
_Static_assert(sizeof(struct net_endpoint) == 20, "net_endpoint crosses to Go");

/* The API server's TCP endpoints. They are always excluded, but other ports at their addresses are not. */
struct {
	__uint(type, BPF_MAP_TYPE_HASH);
	__uint(max_entries, 256);
	__uint(map_flags, BPF_F_NO_PREALLOC);
	__type(key, struct net_endpoint);
	__type(value, __u32);
} net_spared SEC(".maps");

/* The selected ports, in host byte order. */
struct {
	__uint(type, BPF_MAP_TYPE_HASH);
	__uint(max_entries, 64);
	__type(key, __u32);
	__type(value, __u32);
} net_ports SEC(".maps");

/* The MAC addresses of macvlan interfaces whose parent is in the same namespace, with their indices. */
struct {
	__uint(type, BPF_MAP_TYPE_HASH);
	__uint(max_entries, 1024);
	__uint(map_flags, BPF_F_NO_PREALLOC);
	__type(key, __u8[ETH_ALEN]);
	__type(value, __u32);
} net_stacked SEC(".maps");

#define DNS_PORT 53

#define TCP_FLAGS 12 /* offset of the 16-bit word that contains the flags */
#define TCP_SYN 0x02
#define TCP_RST 0x04
#define TCP_ACK 0x10

struct packet {
	struct net_address source, destination;
	__u32 protocol;
	__u32 link;    /* length of the link header */
	__u32 payload; /* offset of the transport header from the IP header */
	__u16 from, to; /* ports, or 0 if the packet has none */
};

#include "net_owner.h"

static __always_inline int gate_open(void)
{
	__u32 at_deadline = GATE_DEADLINE, at_lease = GATE_LEASE;
	__u64 *deadline, *lease;

	deadline = bpf_map_lookup_elem(&net_gate, &at_deadline);
	lease = bpf_map_lookup_elem(&net_gate, &at_lease);
	return deadline && lease && !fault_over(*deadline, *lease);
}

static __always_inline void count_hit(void)
{
	__u32 zero = 0;
	__u64 *hits = bpf_map_lookup_elem(&net_hits, &zero);

	/* The programs run with softirqs disabled, so the per-CPU counter needs no atomic update. */
	if (hits)
		*hits += 1;
}

static __always_inline int chance(__u32 ppm)
{
	return ppm >= FAULT_ALWAYS_PPM || bpf_get_prandom_u32() % FAULT_ALWAYS_PPM < ppm;
}

static __always_inline void map_ipv4(struct net_address *to, __be32 address)
{
	to->prefix = 128;
	to->bytes[10] = 0xff;
	to->bytes[11] = 0xff;
	__builtin_memcpy(&to->bytes[12], &address, sizeof(address));
}

/* link_length returns 0 on interfaces such as tunnels, whose packets begin with the IP header. */
static __always_inline __u32 link_length(struct __sk_buff *skb)
{
	__u64 first[2], ip[2];

	if (bpf_skb_load_bytes(skb, 0, first, sizeof(first)) ||
	    bpf_skb_load_bytes_relative(skb, 0, ip, sizeof(ip), BPF_HDR_START_NET))
		return ETH_HLEN;
	return first[0] == ip[0] && first[1] == ip[1] ? 0 : ETH_HLEN;
}

#define VLAN_ID 0x0fff

/* seen_above returns whether a packet also passes a VLAN or macvlan interface on top of this one, and is hit there. */
static __always_inline int seen_above(struct __sk_buff *skb, const struct packet *p, int outgoing)
{
	__u8 mac[ETH_ALEN];
	__u32 *upper;

	if (!p->link)
		return 0;
	if (skb->vlan_present && (skb->vlan_tci & VLAN_ID))
		return 1;
	if (bpf_skb_load_bytes(skb, outgoing ? ETH_ALEN : 0, mac, sizeof(mac)))
		return 0;
	upper = bpf_map_lookup_elem(&net_stacked, mac);
	return upper && *upper != skb->ifindex;
}

/* read_packet returns whether the packet is one that a fault may touch. */
static __always_inline int read_packet(struct __sk_buff *skb, struct packet *p)
{
	__be16 ports[2];

	p->link = link_length(skb);
	if (skb->protocol == bpf_htons(ETH_P_IP)) {
		struct iphdr ip;

		if (bpf_skb_load_bytes_relative(skb, 0, &ip, sizeof(ip), BPF_HDR_START_NET))
			return 0;
		map_ipv4(&p->source, ip.saddr);
		map_ipv4(&p->destination, ip.daddr);
		p->protocol = ip.protocol;
		p->payload = ip.ihl * 4;
		/* A later fragment has no ports. */
		if (ip.frag_off & bpf_htons(0x1fff))
			return 1;
	} else if (skb->protocol == bpf_htons(ETH_P_IPV6)) {
		struct ipv6hdr ip;

		if (bpf_skb_load_bytes_relative(skb, 0, &ip, sizeof(ip), BPF_HDR_START_NET))
			return 0;
		p->source.prefix = 128;
		p->destination.prefix = 128;
		__builtin_memcpy(p->source.bytes, &ip.saddr, 16);
		__builtin_memcpy(p->destination.bytes, &ip.daddr, 16);
		p->protocol = ip.nexthdr;
		p->payload = sizeof(ip);
		if (ip.nexthdr == IPPROTO_ICMPV6) {
			__u8 type;

			/* Types 133 (router solicitation) to 137 (redirect) are neighbor discovery. */
			if (bpf_skb_load_bytes_relative(skb, sizeof(ip), &type, 1, BPF_HDR_START_NET) ||
			    (type >= 133 && type <= 137))
				return 0;
		}
	} else {
		return 0;
	}
	if (p->protocol != IPPROTO_TCP && p->protocol != IPPROTO_UDP && p->protocol != IPPROTO_SCTP)
		return 1;
	if (bpf_skb_load_bytes_relative(skb, p->payload, ports, sizeof(ports), BPF_HDR_START_NET))
		return 1;
	p->from = bpf_ntohs(ports[0]);
	p->to = bpf_ntohs(ports[1]);
	return 1;
}

/* affected returns whether the fault selects a packet, given the peer's address and port. */
static __always_inline int affected(const struct packet *p, const struct net_address *peer, __u16 port)
{
	struct net_endpoint endpoint = {.port = port};
	__u32 *known = bpf_map_lookup_elem(&net_peers, peer);
	__u32 from = p->from, to = p->to;

	if (known ? *known == PEER_SPARED : setting(by_peer))
		return 0;
	__builtin_memcpy(endpoint.address, peer->bytes, sizeof(endpoint.address));
	if (p->protocol == IPPROTO_TCP && bpf_map_lookup_elem(&net_spared, &endpoint))
		return 0;
	if (!setting(by_port))
		return 1;
	return bpf_map_lookup_elem(&net_ports, &from) || bpf_map_lookup_elem(&net_ports, &to);
}

/*
 * replace_half overwrites two bytes of a TCP or UDP message and updates its checksum. flags are passed
 * to bpf_l4_csum_replace along with the size.
 */
static __always_inline int replace_half(struct __sk_buff *skb, __u32 at, __u32 checksum, __be16 was, __be16 is, __u64 flags)
{
	if (was == is)
		return 0;
	return bpf_l4_csum_replace(skb, checksum, was, is, flags | sizeof(is)) ||
	       bpf_skb_store_bytes(skb, at, &is, sizeof(is), 0);
}

#define TCP_CHECKSUM 16
#define UDP_HEADER 8
#define DNS_IS_ANSWER 0x8000
#define DNS_CODE 0x000f

/*
 * fail_answer sets an error code in a DNS response over UDP and zeroes its record counts. The records
 * stay in the packet, but resolvers ignore them.
 */
static __always_inline int fail_answer(struct __sk_buff *skb, const struct packet *p)
{
	__u32 udp = p->link + p->payload, dns = udp + UDP_HEADER;
	__be16 head[6]; /* ID, flags, and the record counts of the four sections */
	__u16 code = setting(dns);
	int i;

	if (p->protocol != IPPROTO_UDP || p->from != DNS_PORT ||
	    bpf_skb_load_bytes(skb, dns, head, sizeof(head)) ||
	    !(head[1] & bpf_htons(DNS_IS_ANSWER)))
		return 0;
	if (replace_half(skb, dns + 2, udp + UDP_CHECKSUM, head[1],
			 (head[1] & ~bpf_htons(DNS_CODE)) | bpf_htons(code), BPF_F_MARK_MANGLED_0))
		return 0;
#pragma unroll
	for (i = 3; i < 6; i++)
		if (replace_half(skb, dns + 2 * i, udp + UDP_CHECKSUM, head[i], 0, BPF_F_MARK_MANGLED_0))
			return 0;
	return 1;
}

#ifdef NET_LEGACY
/* The agent rejects the rules that need these. */
#define net_dns_length 0
#define chosen_request(skb, p, text) 0
#define spoil(skb, p, text) ((void)(text), 0)
#define mislead(skb, p) 0
#define reset_checksum(skb) 0
#else
#define TCP_LENGTH 12 /* offset of the byte whose high four bits are the header length in words */

/*
 * chosen_request returns whether a packet contains the selected statement. It sets *text to the offset
 * of the statement's text, or of the prepared statement's name or ID.
 */
static __always_inline int chosen_request(struct __sk_buff *skb, const struct packet *p, __u32 *text)
{
	struct net_prepared key = {.port = p->from};
	struct request_segment *s;
	__u32 zero = 0, at, size, within = 0;
	__u8 words;

	s = bpf_map_lookup_elem(&net_segment, &zero);
	if (!s || p->protocol != IPPROTO_TCP ||
	    bpf_skb_load_bytes(skb, p->link + p->payload + TCP_LENGTH, &words, sizeof(words)))
		return 0;
	at = p->link + p->payload + (words >> 4) * 4;
	size = segment(skb, at, s);
	if (!size)
		return 0;
	__builtin_memcpy(key.address, p->source.bytes, sizeof(key.address));
	if (!carries(s, size, &within) && !(net_execute && executes(s, size, &key, &within)))
		return 0;
	*text = at + within;
	return 1;
}

/*
 * spoil overwrites two bytes at the start of a statement's text, name or ID, so that the server rejects
 * it. It uses an even offset, so that both bytes are in one 16-bit word of the checksum.
 */
static __always_inline int spoil(struct __sk_buff *skb, const struct packet *p, __u32 text)
{
	__u32 tcp = p->link + p->payload, at = text + ((text - tcp) & 1);
	__be16 was;

	return !bpf_skb_load_bytes(skb, at, &was, sizeof(was)) &&
	       !replace_half(skb, at, tcp + TCP_CHECKSUM, was, bpf_htons('!' << 8 | '!'), 0);
}

#define DNS_HEADER 12
#define DNS_ANSWERS 16 /* the maximum number of records to examine */
#define DNS_A 1
#define DNS_AAAA 28

/* mislead replaces the A or AAAA addresses in a DNS response over UDP with net_dns_address. */
static __always_inline int mislead(struct __sk_buff *skb, const struct packet *p)
{
	__u32 udp = p->link + p->payload, at = udp + UDP_HEADER, i;
	__be16 head[6], record[5]; /* record: type, class, TTL (two words), length */
	int changed = 0;

	if (p->protocol != IPPROTO_UDP || p->from != DNS_PORT || bpf_skb_load_bytes(skb, at, head, sizeof(head)) ||
	    !(head[1] & bpf_htons(DNS_IS_ANSWER)) || head[2] != bpf_htons(1))
		return 0;
	at = behind_name(skb, at + DNS_HEADER) + 4; /* type and class of the question */
	for (i = 0; i < DNS_ANSWERS; i++) {
		if (i >= bpf_ntohs(head[3]))
			break;
		at = behind_name(skb, at);
		if (!at || bpf_skb_load_bytes(skb, at, record, sizeof(record)))
			break;
		at += sizeof(record);
		if (record[0] == bpf_htons(net_dns_length == 4 ? DNS_A : DNS_AAAA) &&
		    record[4] == bpf_htons(net_dns_length) && set_address(skb, udp, at))
			changed = 1;
		at += bpf_ntohs(record[4]);
	}
	return changed;
}

/*
 * reset_checksum makes the stack verify a packet again. Otherwise it would trust the network card, and the instance
 * would accept data that netem has corrupted since.
 */
static __always_inline int reset_checksum(struct __sk_buff *skb)
{
	__u32 size = skb->len;

	bpf_csum_level(skb, BPF_CSUM_LEVEL_RESET);
	/* This succeeds only for CHECKSUM_COMPLETE, which the kernel discards when a packet is resized. */
	if (bpf_csum_update(skb, 0) < 0)
		return 1;
	return !bpf_skb_change_tail(skb, size + 1, 0) && !bpf_skb_change_tail(skb, size, 0);
}
#endif

/* The results of a classifier with an action. The others return TC_ACT_UNSPEC to let later filters run. */
enum { NO_MATCH = 0, MATCH = -1 };

#define MIN_HEADERS (ETH_HLEN + sizeof(struct iphdr))
#define MAX_HEADERS 128

SEC("tc")
int on_cls_egress(struct __sk_buff *skb)
{
	int pass = setting(received) ? NO_MATCH : TC_ACT_UNSPEC;
	struct packet p = {};
	__u32 text = 0;

	if (!gate_open())
		return pass;
	/* Some drivers leave the IP header outside the linear data. */
	if ((void *)(long)skb->data + MIN_HEADERS > (void *)(long)skb->data_end)
		bpf_skb_pull_data(skb, skb->len < MAX_HEADERS ? skb->len : MAX_HEADERS);
	if (!read_packet(skb, &p) || seen_above(skb, &p, 0) || !owned(&p, 0) || !affected(&p, &p.source, p.from))
		return pass;
	if (setting(lost)) {
		if (!chance(setting(lost)))
			return pass;
		count_hit();
		return TC_ACT_SHOT;
	}
	if (setting(dns) || net_dns_length) {
		if (setting(dns) ? fail_answer(skb, &p) : mislead(skb, &p))
			count_hit();
		return pass;
	}
	if (setting(requests) && !chosen_request(skb, &p, &text))
		return pass;
	if (setting(spoilt) && chance(setting(spoilt)) && spoil(skb, &p, text))
		count_hit();
	if (!setting(received) || (setting(corrupt) && !reset_checksum(skb)))
		return pass;
	count_hit();
	return MATCH; /* to the filter's action */
}

/*
 * reject turns an outgoing segment into a TCP reset. The client accepts it, because it has the expected
 * sequence number. Replacing a SYN-ACK causes "connection refused", and replacing a later segment causes
 * "connection reset by peer".
 */
static __always_inline int reject(struct __sk_buff *skb, const struct packet *p)
{
	__u32 tcp = p->link + p->payload;
	__be16 flags;
	int opens;

	if (p->protocol != IPPROTO_TCP || bpf_skb_load_bytes(skb, tcp + TCP_FLAGS, &flags, sizeof(flags)) ||
	    (flags & bpf_htons(TCP_RST)))
		return 0;
	opens = (flags & bpf_htons(TCP_SYN)) != 0;
	/* A SYN without ACK starts an outgoing connection, which is not affected. */
	if (opens != (setting(sent) == SENT_REFUSE) || !(flags & bpf_htons(TCP_ACK)) || !chance(setting(sent_ppm)))
		return 0;
	return !replace_half(skb, tcp + TCP_FLAGS, tcp + TCP_CHECKSUM, flags,
			     (flags & bpf_htons(0xff00)) | bpf_htons(TCP_RST | TCP_ACK), 0);
}

SEC("tc")
int on_cls_ingress(struct __sk_buff *skb)
{
	struct packet p = {};

	/* At an egress hook, a packet with an input interface is being forwarded or has returned from a queue. */
	if (!gate_open() || skb->ingress_ifindex)
		return TC_ACT_UNSPEC;
	if (!read_packet(skb, &p) || seen_above(skb, &p, 1))
		return TC_ACT_UNSPEC;
	learn_flow(skb, &p);
	if (setting(sent) == SENT_PASS || !owned(&p, 1) || !affected(&p, &p.destination, p.to))
		return TC_ACT_UNSPEC;
	if (setting(sent) == SENT_DROP) {
		if (!chance(setting(sent_ppm)))
			return TC_ACT_UNSPEC;
		count_hit();
		/* TC_ACT_SHOT at an egress hook would report the loss to the sender. */
		return TC_ACT_STOLEN;
	}
	if (reject(skb, &p))
		count_hit();
	return TC_ACT_UNSPEC;
}

/*
 * on_delay_sent selects the outgoing packets to delay. It also matches them when they return from the queue: the kernel
 * then skips the action and clears tc_skip_classify, which would otherwise hide the packet from the network plugin's
 * programs at the other end of a veth pair.
 */
SEC("tc")
int on_delay_sent(struct __sk_buff *skb)
{
	__u32 input = skb->ingress_ifindex;
	struct packet p = {};

	if (input ? input != setting(queue) : !gate_open())
		return NO_MATCH;
	if (!read_packet(skb, &p) || seen_above(skb, &p, 1) || !owned(&p, 1) || !affected(&p, &p.destination, p.to))
		return NO_MATCH;
	if (!input)
		count_hit();
	return MATCH;
}

char _license[] SEC("license") = "Dual BSD/GPL";
