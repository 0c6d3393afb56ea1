//go:build ignore
// SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause

/*
 * query_core: the statement probe on fentry and fexit of the socket functions.
 *
 * It needs Linux 5.10 with BTF, and is used up to 6.2. A connection is identified by its
 * struct sock, so descriptors, threads and inheritance do not matter. It does not see receives by
 * splice, or transports that bypass these functions: RDMA, MPTCP and user-space TCP.
 */

#include <linux/bpf.h>

#include <bpf/bpf_core_read.h>
#include <bpf/bpf_helpers.h>
#include <bpf/bpf_tracing.h>

#include "kernel_net.h"

static __always_inline int query_read(void *dst, __u32 size, __u64 at)
{
	return bpf_probe_read_user(dst, size, (const void *)at) == 0;
}

static __always_inline long query_read_string(void *dst, __u32 size, __u64 at)
{
	return bpf_probe_read_user_str(dst, size, (const void *)at);
}

/* x86-64: THREAD_SIZE, __USER_DS, and the padding at the top of the stack with FRED (arch/x86/include/asm). */
#define KERNEL_STACK_SIZE 16384
#define USER_SEGMENT 0x2b
#define FRED_PADDING 16

/*
 * bpf_task_pt_regs needs Linux 5.15. The saved registers end the kernel stack, with sp and ss as the last two.
 * Other architectures have no fentry before Linux 6.3.
 */
static __always_inline __u64 user_stack(void)
{
	struct task_struct *task = (void *)bpf_get_current_task();
	void *top = BPF_CORE_READ(task, stack) + KERNEL_STACK_SIZE;
	__u64 last[2] = {};

	bpf_probe_read_kernel(last, sizeof(last), top - sizeof(last));
	if ((__u16)last[1] != USER_SEGMENT)
		bpf_probe_read_kernel(last, sizeof(last), top - FRED_PADDING - sizeof(last));
	return last[0];
}

#include "hooks.h"

char query_license[] SEC("license") = "Dual BSD/GPL";

/*
 * tcp_recvmsg has 4 arguments in recent kernels, 5 with addr_len after flags in older ones, and 6 with
 * nonblock before flags until 5.18 (include/net/tcp.h). The agent counts them in the kernel's BTF.
 */
const volatile __u8 recv_args = 5;

/* Until a TLS record is deferred, a receive without bytes needs no lookup when it returns. */
__u8 any_tls_stream = 0;

/* These types are not map values, so bpf2go needs a variable to find them. */
const struct record_event *record_event_type __maybe_unused;
const struct session_event *session_event_type __maybe_unused;

static __always_inline int is_iovec(struct iov_iter *it)
{
	__u32 iovec = bpf_core_enum_value(enum iter_type___any, ITER_IOVEC);
	struct iov_iter___v5_14 *now = (void *)it;
	struct iov_iter___v5_10 *then = (void *)it;

	if (bpf_core_field_exists(now->iter_type))
		return now->iter_type == iovec;
	/* The lowest bit was the direction of the transfer. */
	return (BPF_CORE_READ(then, type) & ~1U) == iovec;
}

static __always_inline int is_ubuf(struct iov_iter *it)
{
	struct iov_iter___v5_14 *now = (void *)it;

	return bpf_core_enum_value_exists(enum iter_type___any, ITER_UBUF) &&
	       bpf_core_field_exists(now->iter_type) &&
	       now->iter_type ==
		       bpf_core_enum_value(enum iter_type___any, ITER_UBUF);
}

/* save_buffer saves the user address and size of a call's first buffer until it returns. */
static __always_inline void save_buffer(struct msghdr *msg, __u64 *at, __u32 *extent)
{
	struct iov_iter *it = &msg->msg_iter;
	struct iov_iter___ubuf *ubuf = (void *)it;
	struct iov_iter___iov *old = (void *)it;
	struct iov_iter___v6_4 *new = (void *)it;
	__u64 offset = it->iov_offset;
	const struct iovec *iov;

	*at = 0;
	*extent = 0;
	if (is_ubuf(it)) {
		*at = (__u64)BPF_CORE_READ(ubuf, ubuf) + offset;
		*extent = it->count;
		return;
	}
	if (!is_iovec(it))
		return; /* kernel memory: not a server's own call */
	if (bpf_core_field_exists(new->__iov))
		iov = BPF_CORE_READ(new, __iov);
	else
		iov = BPF_CORE_READ(old, iov);
	*at = (__u64)BPF_CORE_READ(iov, iov_base) + offset;
	*extent = BPF_CORE_READ(iov, iov_len) - offset;
}

/* connection_of finds or adds the connection on which a watched server receives, or rejects a client. */
static __always_inline struct connection *connection_of(struct sock *sk, const struct server *server)
{
	struct connection *c = connection_at(sk);

	if (c && c->slot == server->slot)
		return c;
	if (!server_side(sk, server->slot))
		return NULL;
	c = new_connection(sk, server);
	if (c)
		c->cookie = inode_cookie(sk, c);
	return c;
}

static __always_inline int enter_receive(struct sock *sk, struct msghdr *msg, __u32 flags)
{
	struct query_settings *set = settings_for(sk);
	struct connection *c = set ? connection_at(sk) : NULL;
	struct server *server;

	if (set && !(c && still_watched(c->slot))) {
		server = server_by(set);
		c = server ? connection_of(sk, server) : NULL;
	}
	if (!c)
		return 0;
	/* A busy server may peek to check that its client is still connected. */
	if (flags & MSG_PEEK) {
		c->hook.fentry.buffer = 0;
		return 0;
	}
	/* A deferred record is parsed when the call returns, so that this program needs no parsers. */
	if (!is_deferred(c) && !is_tls_shutdown(c, sk))
		server_polled(c);
	save_buffer(msg, &c->hook.fentry.buffer, &c->hook.fentry.extent);
	return 0;
}

/* server_on returns the watched server that has accepted a socket, or NULL. */
static __always_inline struct server *server_on(struct sock *sk)
{
	struct query_settings *set = settings_for(sk);
	struct server *server = set ? server_by(set) : NULL;

	return server && server_side(sk, server->slot) ? server : NULL;
}

static __always_inline int exit_receive(struct sock *sk, int n)
{
	struct connection *c = n > 0 || any_tls_stream ? connection_on(sk) : NULL;
	struct tcp_sock *tcp = (void *)sk;
	struct server *server;
	__u64 at;

	if (!c) {
		server = n > 0 ? server_on(sk) : NULL;
		/* If there is room, the call has started before the server was watched. */
		if (server && !connection_of(sk, server))
			count_missed_receive(server->slot, n);
		return 0;
	}
	if (!c->hook.fentry.buffer)
		return 0;
	if (is_deferred(c)) {
		read_deferred(c, n > 0 ? c->hook.fentry.buffer : 0);
		if (!is_tls_shutdown(c, sk))
			server_polled(c);
	}
	if (n <= 0)
		return 0;
	at = c->hook.fentry.buffer;
	c->hook.fentry.buffer = 0;
	if (is_tcp(sk))
		save_arrival(c, tcp, BPF_CORE_READ(tcp, inet_conn.icsk_ack.lrcvtime));
	count_received(c, is_tcp(sk) ? BPF_CORE_READ(tcp, copied_seq) : 0, (__u32)n);
	socket_received(c, at, c->hook.fentry.extent, (__u32)n);
	if (is_deferred(c) && !any_tls_stream)
		any_tls_stream = 1;
	return 0;
}

static __always_inline int enter_send(struct sock *sk, struct msghdr *msg)
{
	struct query_settings *set = settings_for(sk);
	struct connection *c = set ? connection_at(sk) : NULL;
	struct server *server = set && !c ? server_by(set) : NULL;
	__u32 extent;
	__u64 at;

	if (!c && !server)
		return 0;
	save_buffer(msg, &at, &extent);
	if (server && needs_connection(server->protocol, at, extent))
		c = connection_of(sk, server);
	if (c) {
		c->hook.fentry.reply = at;
		c->hook.fentry.reply_extent = extent;
	}
	return 0;
}

static __always_inline int exit_send(struct sock *sk, int n)
{
	struct connection *c = connection_on(sk);
	struct tcp_sock *tcp = (void *)sk;
	struct server *server;

	if (!c) {
		server = n > 0 ? server_on(sk) : NULL;
		if (server)
			count_missed_send(server->slot, n);
		return 0;
	}
	if (is_deferred(c))
		read_deferred_at_send(c, c->hook.fentry.reply, c->hook.fentry.reply_extent);
	else if (unlikely(c->reader == READER_STACK) && sends_held(c->key, c->hook.fentry.reply))
		read_held_request(c, c->hook.fentry.reply, c->hook.fentry.reply_extent);
	if (n > 0) {
		count_sent(c, is_tcp(sk) ? BPF_CORE_READ(tcp, write_seq) : 0, (__u32)n);
		if (is_tcp(sk) && client_closed(sk))
			sent_after_close(c, sk, BPF_CORE_READ(tcp, write_seq) - BPF_CORE_READ(tcp, snd_una));
	}
	if (unlikely(c->reader == READER_STACK))
		read_held_reply(c, c->hook.fentry.reply, n);
	else
		socket_sent(c, c->hook.fentry.reply, c->hook.fentry.reply_extent, n);
	return 0;
}

SEC("fentry/tcp_recvmsg")
int on_tcp_recv(__u64 *ctx)
{
	__u32 flags;

	if (recv_args == 6) {
		flags = ctx[4];
		/* Two loads must stay two: ctx may not be read at a computed offset. */
		asm volatile("" : "+r"(flags));
	} else {
		flags = ctx[3];
	}
	return enter_receive((void *)ctx[0], (void *)ctx[1], flags);
}

/* The return value follows the last argument. */
SEC("fexit/tcp_recvmsg")
int on_tcp_recvd(__u64 *ctx)
{
	int n;

	if (recv_args == 6) {
		n = ctx[6];
		asm volatile("" : "+r"(n));
	} else if (recv_args == 5) {
		n = ctx[5];
		asm volatile("" : "+r"(n));
	} else {
		n = ctx[4];
	}
	return exit_receive((void *)ctx[0], n);
}

SEC("fentry/tcp_sendmsg")
int BPF_PROG(on_tcp_send, struct sock *sk, struct msghdr *msg)
{
	return enter_send(sk, msg);
}

SEC("fexit/tcp_sendmsg")
int BPF_PROG(on_tcp_sent, struct sock *sk, struct msghdr *msg, __u64 size, int n)
{
	return exit_send(sk, n);
}

SEC("fentry/unix_stream_recvmsg")
int BPF_PROG(on_unix_recv, struct socket *sock, struct msghdr *msg, __u64 size, int flags)
{
	return enter_receive(sock->sk, msg, flags);
}

SEC("fexit/unix_stream_recvmsg")
int BPF_PROG(on_unix_recvd, struct socket *sock, struct msghdr *msg, __u64 size, int flags, int n)
{
	return exit_receive(sock->sk, n);
}

SEC("fentry/unix_stream_sendmsg")
int BPF_PROG(on_unix_send, struct socket *sock, struct msghdr *msg)
{
	return enter_send(sock->sk, msg);
}

SEC("fexit/unix_stream_sendmsg")
int BPF_PROG(on_unix_sent, struct socket *sock, struct msghdr *msg, __u64 size, int n)
{
	return exit_send(sock->sk, n);
}
