//go:build ignore
// SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause

/*
 * query_outcome: gives each TCP connection of a watched server an outcome, and audits its bytes. It follows the
 * states of the kernel's sockets, so it also sees what the statement programs miss. It shares their maps.
 *
 * It serves all modes, so it must load on Linux 4.19: see query.h.
 */

#include <linux/bpf.h>

#include <bpf/bpf_helpers.h>

#define QUERY_LEGACY
#define QUERY_POINTERS

/* These programs read no user memory. */
#define query_read(dst, size, at) ((void)(dst), (void)(size), (void)(at), 0)

#include "balance.h"

char query_license[] SEC("license") = "Dual BSD/GPL";

/* include/uapi/asm-generic/errno.h */
#define ECONNRESET 104

static __always_inline void accept_socket(__u64 sk)
{
	const struct socket_layout *at = socket_layout();
	struct accepted_socket s = {};
	struct listener_key key = {};
	struct socket_head head;
	struct ledger *l;
	__u32 *slot;

	if (!at || !kernel_read(&head, sizeof(head), sk))
		return;
	key.namespace = read_number(head.net + at->namespace);
	key.port = head.port;
	slot = bpf_map_lookup_elem(&listeners, &key);
	if (!slot)
		return;
	s.slot = *slot;
	s.connection = at->by_descriptor ? 0 : sk;
	s.opened = bpf_ktime_get_ns();
	s.peer_port = head.peer_port;
	bpf_map_update_elem(&sockets, &sk, &s, BPF_ANY);
	l = ledger_of(s.slot);
	if (l)
		__sync_fetch_and_add(&l->accepted, 1);
}

/* end_socket counts the outcome of a socket, if it is a server's. first is who has closed it first. */
static __always_inline void end_socket(__u64 sk, const struct socket_head *head, __u32 first)
{
	struct accepted_socket *s = accepted_at(sk, head);
	struct connection *c = connection_by(s ? s->connection : sk, head);
	__u64 now, stage = STAGE_ACCEPTED, ender = first, result = END_UNUSED;
	struct ending_key e = {};
	struct ledger *l;

	if (c && (s || c->family))
		e.slot = c->slot;
	else if (s)
		e.slot = s->slot;
	l = e.slot ? ledger_of(e.slot) : NULL;
	if (!l)
		return;
	now = bpf_ktime_get_ns();
	if (s)
		audit_socket(l, s, sk, c, 1);
	if (c && c->started) {
		stage = final_stage(c);
		ender = final_ender(c, stage, first, now);
		result = result_of(c, stage, ender, now);
		e.code = c->code;
	} else if (s && s->opened && !s->unaccounted && first == ENDER_SERVER && now - s->opened < PROMPT_NS) {
		result = END_DROPPED;
	}
	count_outcome(l, &e, head, (stage * ENDERS + ender) * END_RESULTS + result);
	if (s)
		bpf_map_delete_elem(&sockets, &sk);
}

/* aborted_by returns who has aborted an established connection. A server does so with SO_LINGER or unread data. */
static __always_inline __u32 aborted_by(__u64 sk)
{
	const struct socket_layout *at = socket_layout();
	__u32 error = at ? read_number(sk + at->error) : 0;

	if (error == ECONNRESET)
		return ENDER_CLIENT;
	return error ? ENDER_NETWORK : ENDER_SERVER;
}

/* Each connection leaves the two states in which its server can use it exactly once. */
SEC("raw_tp/inet_sock_set_state")
int on_tcp_state(__u64 *ctx)
{
	__u32 before = ctx[1], after = ctx[2], first = ENDER_CLIENT;
	struct accepted_socket *s;
	struct socket_head head;
	__u64 sk = ctx[0];

	if (before == TCP_SYN_RECV && after == TCP_ESTABLISHED) {
		accept_socket(sk);
		return 0;
	}
	if ((before != TCP_ESTABLISHED && before != TCP_CLOSE_WAIT) || after == TCP_CLOSE_WAIT ||
	    !kernel_read(&head, sizeof(head), sk))
		return 0;
	if (before == TCP_ESTABLISHED)
		first = after == TCP_CLOSE ? aborted_by(sk) : ENDER_SERVER;
	/* After a reset, the server has yet to read the client's last bytes, such as an alert. */
	s = after == TCP_CLOSE && first != ENDER_SERVER ? accepted_at(sk, &head) : NULL;
	if (s)
		s->ender = 1 + first;
	else
		end_socket(sk, &head, first);
	return 0;
}

SEC("raw_tp/tcp_destroy_sock")
int on_tcp_destroy(__u64 *ctx)
{
	__u64 sk = ctx[0];
	struct accepted_socket *s = bpf_map_lookup_elem(&sockets, &sk);
	struct socket_head head;

	if (s && s->ender && kernel_read(&head, sizeof(head), sk))
		end_socket(sk, &head, s->ender - 1);
	return 0;
}

/* The offset of sk in struct socket since Linux 5.3 (include/linux/net.h). */
#define SOCKET_SK 24

/* In ModeFentry, tcp_close deletes the connection before the socket changes its state. */
SEC("fentry/inet_release")
int on_release(__u64 *ctx)
{
	__u64 sk = read_counter(ctx[0] + SOCKET_SK);
	struct accepted_socket *s;
	struct socket_head head;
	__u32 first;

	if (!sk || !kernel_read(&head, sizeof(head), sk))
		return 0;
	s = accepted_at(sk, &head);
	if (s && s->ender)
		first = s->ender - 1;
	else if (head.state == TCP_ESTABLISHED)
		first = ENDER_SERVER;
	else if (head.state == TCP_CLOSE_WAIT)
		first = ENDER_CLIENT;
	else
		return 0;
	end_socket(sk, &head, first);
	return 0;
}

/* audit_address audits a socket, or adopts that of a connection. The address may no longer be that of a socket. */
static __always_inline void audit_address(__u64 sk)
{
	struct accepted_socket *s;
	struct socket_head head;
	struct connection *c;

	if (!sk || !kernel_read(&head, sizeof(head), sk) || head.state != TCP_ESTABLISHED)
		return;
	s = accepted_at(sk, &head);
	if (s) {
		audit_open(s, sk, &head);
		return;
	}
	c = connection_by(sk, &head);
	if (c && c->family)
		adopt_socket(sk, &head, c->slot, sk);
}

/* The most arguments that a raw tracepoint has. outcomes.go repeats it. */
#define AUDITS_PER_RUN 12

/* The agent runs this for all sockets and connections in turn. Unused arguments are 0. */
SEC("raw_tp")
int on_audit(__u64 *ctx)
{
#pragma unroll
	for (int i = 0; i < AUDITS_PER_RUN; i++)
		audit_address(ctx[i]);
	return 0;
}

/* As in query_legacy.bpf.c. */
struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, 1);
	__type(key, __u32);
	__type(value, __u64);
} regs_place SEC(".maps");

#define STACK_SIZE 16384ULL

/* current_connection returns the key that system call mode has for the descriptor of the current call. */
static __always_inline __u64 current_connection(__u64 *ctx)
{
	__u32 zero = 0;
	__u64 *place = bpf_map_lookup_elem(&regs_place, &zero);
	/* The context is on the kernel's stack. This copy of its address is a scalar. */
	__u64 stack = read_counter((__u64)&ctx);
	struct arguments args = {};

	if (place && *place)
		syscall_arguments(&args, stack / STACK_SIZE * STACK_SIZE + *place);
	return (bpf_get_current_pid_tgid() >> 32 << 32) | (__u32)args.first;
}

#define RECEIVES_PER_AUDIT 8

/*
 * System call mode knows descriptors, not sockets. This hook runs whenever TCP has copied data to a process, so it
 * joins the two. It also starts the audits, because the agent cannot run a program before Linux 5.10.
 */
SEC("raw_tp/tcp_rcv_space_adjust")
int on_tcp_read(__u64 *ctx)
{
	__u64 sk = ctx[0];
	struct accepted_socket *s = bpf_map_lookup_elem(&sockets, &sk);
	struct query_settings *set;
	struct socket_head head;
	struct server *server;
	__u32 zero = 0;

	if (s && s->connection && ++s->receives % RECEIVES_PER_AUDIT)
		return 0;
	set = bpf_map_lookup_elem(&settings, &zero);
	server = set ? server_by(set) : NULL;
	if (!server || !kernel_read(&head, sizeof(head), sk))
		return 0;
	if (!s || s->peer_port != head.peer_port) {
		if (head.state == TCP_ESTABLISHED && watched_port(server->slot, head.port))
			adopt_socket(sk, &head, server->slot, current_connection(ctx));
		return 0;
	}
	s->connection = current_connection(ctx);
	if (s->receives)
		audit_open(s, sk, &head);
	return 0;
}

#define COPY_PIECE 256
#define SOCK_PIECES 16
#define NET_PIECES 4

/* socket_copy has the memory of the socket with a given peer, in which the agent finds the offsets. */
struct socket_copy {
	__u32 peer;      /* network byte order */
	__u16 peer_port; /* likewise */
	__u16 copied;
	__u8 sock[SOCK_PIECES * COPY_PIECE];
	__u8 net[NET_PIECES * COPY_PIECE];
};

struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, 1);
	__type(key, __u32);
	__type(value, struct socket_copy);
} copies SEC(".maps");

/* The sizes of the structures are unknown, so the last pieces may be unreadable. */
SEC("raw_tp/inet_sock_set_state")
int on_copy(__u64 *ctx)
{
	__u32 zero = 0;
	struct socket_copy *copy = bpf_map_lookup_elem(&copies, &zero);
	struct socket_head head;
	__u64 sk = ctx[0];

	if (!copy || (__u32)ctx[2] != TCP_CLOSE || !kernel_read(&head, sizeof(head), sk) || head.peer != copy->peer ||
	    head.peer_port != copy->peer_port)
		return 0;
#pragma unroll
	for (int i = 0; i < SOCK_PIECES; i++)
		kernel_read(copy->sock + i * COPY_PIECE, COPY_PIECE, sk + i * COPY_PIECE);
#pragma unroll
	for (int i = 0; i < NET_PIECES; i++)
		kernel_read(copy->net + i * COPY_PIECE, COPY_PIECE, head.net + i * COPY_PIECE);
	copy->copied = 1;
	return 0;
}
