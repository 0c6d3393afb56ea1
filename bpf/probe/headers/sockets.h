/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/*
 * sockets.h: the kernel's own view of the TCP sockets that watched servers have accepted. It needs no BTF: the
 * start of struct sock is the same in all supported kernels, and the agent measures the other offsets (layout.go).
 */

#ifndef MOORING_PROBE_SOCKETS_H
#define MOORING_PROBE_SOCKETS_H

#include <bpf/bpf_endian.h>

#include "kernel_syscall.h"
#include "servers.h"

#define AF_INET 2

/* include/net/tcp_states.h */
#define TCP_ESTABLISHED 1
#define TCP_SYN_RECV 3
#define TCP_FIN_WAIT1 4
#define TCP_CLOSE 7
#define TCP_CLOSE_WAIT 8
#define TCP_LAST_ACK 9

/* socket_head is the start of struct sock_common (include/net/sock.h). */
struct socket_head {
	__u32 peer;
	__u32 _local[2];
	__u16 peer_port; /* network byte order */
	__u16 port;      /* host byte order; 0 after a reset */
	__u16 family;
	__u8 state;
	__u8 _links[29];
	__u64 net;
	__u32 peer6[4];
};

/* socket_layout has the offsets that vary. */
struct socket_layout {
	__u32 namespace; /* ns.inum in struct net */
	__u32 received;  /* bytes_received and bytes_sent in struct tcp_sock */
	__u32 sent;
	__u32 error;         /* sk_err */
	__u32 by_descriptor; /* connections are keyed as in system call mode */
};

struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, 1);
	__type(key, __u32);
	__type(value, struct socket_layout);
} layout SEC(".maps");

struct listener_key {
	__u32 namespace; /* inode number */
	__u32 port;
};

/* The slot of the server on each port. */
struct {
	__uint(type, BPF_MAP_TYPE_HASH);
	__uint(max_entries, 4096);
	__type(key, struct listener_key);
	__type(value, __u32);
} listeners SEC(".maps");

/* accepted_socket is a socket that the server has not closed yet. Times are CLOCK_MONOTONIC, in ns. */
struct accepted_socket {
	__u64 connection; /* its key; in system call mode 0 until the server receives */
	__u64 opened;     /* 0 if it is older than the probe */
	__u64 audited;
	__u64 received; /* the kernel's counts at that time */
	__u64 sent;
	__u64 pending; /* bytes of earlier audits that are neither explained nor unaccounted yet */
	__u32 slot;
	__u16 peer_port; /* detects a reused address */
	__u8 receives;
	__u8 exchanges;   /* audits that have found traffic in both directions, since the last counted request */
	__u8 unaccounted; /* it was counted as such */
	__u8 ender;       /* ENDER_... plus 1, after a reset or timeout */
	__u8 _pad[6];
};

/* Keyed by struct sock. The kernel can skip a hook, so this is an LRU map. An evicted socket is like an old one. */
struct {
	__uint(type, BPF_MAP_TYPE_LRU_HASH);
	__uint(max_entries, SIZED_AT_LOAD);
	__type(key, __u64);
	__type(value, struct accepted_socket);
} sockets SEC(".maps");

static __always_inline const struct socket_layout *socket_layout(void)
{
	__u32 zero = 0;

	return bpf_map_lookup_elem(&layout, &zero);
}

static __always_inline __u64 read_counter(__u64 at)
{
	__u64 n = 0;

	kernel_read(&n, sizeof(n), at);
	return n;
}

static __always_inline __u32 read_number(__u64 at)
{
	__u32 n = 0;

	kernel_read(&n, sizeof(n), at);
	return n;
}

/* accepted_at returns the entry of a socket, unless that belongs to an earlier one at the same address. */
static __always_inline struct accepted_socket *accepted_at(__u64 sk, const struct socket_head *head)
{
	struct accepted_socket *s = bpf_map_lookup_elem(&sockets, &sk);

	if (s && s->peer_port != head->peer_port)
		s = NULL;
	asm volatile("" : "+r"(s)); /* as in connection_by */
	return s;
}

/* connection_by returns the connection with a key, unless that is left from another socket or server. */
static __always_inline struct connection *connection_by(__u64 key, const struct socket_head *head)
{
	struct connection *c = bpf_map_lookup_elem(&connections, &key);

	if (c && c->family && c->port != bpf_ntohs(head->peer_port))
		c = NULL;
	/* Keeps the compiler from testing the port again instead of c. */
	asm volatile("" : "+r"(c));
	return c;
}

/* adopt_socket adds a socket that is older than the probe. Its earlier bytes do not count. */
static __always_inline void adopt_socket(__u64 sk, const struct socket_head *head, __u32 slot, __u64 connection)
{
	const struct socket_layout *at = socket_layout();
	struct accepted_socket s = {.connection = connection, .slot = slot, .peer_port = head->peer_port};

	if (!at)
		return;
	s.received = read_counter(sk + at->received);
	s.sent = read_counter(sk + at->sent);
	bpf_map_update_elem(&sockets, &sk, &s, BPF_ANY);
}

#endif
