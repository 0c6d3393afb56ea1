//go:build ignore
// SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause

/*
 * query_socket: the statement probe on the socket tracepoints, which fire when a receive or send
 * returns.
 *
 * It needs Linux 6.3 with BTF, and runs only for socket calls. A
 * connection is identified by its struct sock, and the socket cookie detects a reused
 * address. The socket shows which side the process is on. The user address comes from the registers
 * that the kernel saved at the system call.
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

#define QUERY_POINTERS

#include "kernel_syscall.h"

static __always_inline __u64 user_stack(void)
{
	return regs_stack((void *)bpf_task_pt_regs((void *)bpf_get_current_task_btf()));
}

#include "hooks.h"

char query_license[] SEC("license") = "Dual BSD/GPL";

/*
 * With fentry, the programs also see a socket block and close, and the agent loads neither on_wait,
 * on_gone nor on_state. The results are then those of query_core, with half as many program runs.
 */
const volatile __u8 with_fentry = 0;

/* io_call is the buffer of the system call in progress. */
struct io_call {
	__u64 at;
	__u64 size; /* bytes in one piece */
	__u64 descriptor; /* with the process: where the agent checks whether the socket is still open */
};

/* has_address reports whether a Unix socket has an address. A client's socket has none. */
static __always_inline int has_address(struct sock *sk)
{
	struct unix_sock *local = bpf_skc_to_unix_sock(sk);

	return local && local->addr;
}

/* settings_for_socket returns the settings if a watched server may have the socket. */
static __always_inline struct query_settings *settings_for_socket(struct sock *sk)
{
	struct query_settings *set = settings_for(sk);

	return set && (likely(sk->__sk_common.skc_family != AF_UNIX) || has_address(sk)) ? set : NULL;
}

/* find_io_call fills in call. It returns 0 for an unsupported system call. */
static __always_inline int find_io_call(struct io_call *call)
{
	struct task_struct *task = (void *)bpf_get_current_task_btf();
	struct pt_regs *regs = (void *)bpf_task_pt_regs((void *)task);
	__u64 at = regs_second(regs), size = regs_third(regs);

	/* The verifier rejects one load that serves both the registers and the stack. */
	asm volatile("" : "+r"(at), "+r"(size));
	if (!first_piece(regs_number(regs), &at, &size))
		return 0;
	call->at = at;
	call->size = size;
	if (!with_fentry)
		call->descriptor = (__u64)task->tgid << 32 | (__u32)regs_first(regs);
	return 1;
}

static __always_inline __u64 cookie_of(struct sock *sk)
{
	return sk->__sk_common.skc_cookie.counter;
}

/* known_connection returns the connection at the address of a socket, if that is still the same socket. */
static __always_inline struct connection *known_connection(struct sock *sk)
{
	__u64 key = (__u64)sk;
	struct connection *c = bpf_map_lookup_elem(&connections, &key);

	return c && (with_fentry || c->cookie == cookie_of(sk)) ? c : NULL;
}

/* connection_of finds or adds the connection on which a watched server receives n bytes, or rejects a client. */
static __always_inline struct connection *connection_of(struct sock *sk, const struct query_settings *set, __u32 n)
{
	__u64 key = (__u64)sk;
	struct connection *c = bpf_map_lookup_elem(&connections, &key);
	struct server *server;

	if (likely(c))
		prefetch_connection(c);
	/* The previous connection at this address was closed unnoticed. */
	if (unlikely(!with_fentry && c && c->cookie != cookie_of(sk))) {
		close_connection(c, c->hook.socket.closed_at);
		delete_connection(&key);
		c = NULL;
	}
	/* A process stays with its server, so the server need not be looked up each time. */
	if (likely(c && still_watched(c->slot)))
		return c;
	server = server_by(set);
	if (!server || !server_side(sk, server->slot))
		return NULL;
	c = new_connection(sk, server);
	if (!c) {
		count_missed_receive(server->slot, n);
		return NULL;
	}
	c->cookie = bpf_get_socket_cookie(sk);
	if (with_fentry)
		c->cookie = inode_cookie(sk, c); /* as in the handover of query_core */
	c->socket = sk->sk_socket->file->f_inode->i_ino;
	c->closing = client_closed(sk);
	return c;
}

/* The idle_id of the socket on which this CPU last completed a reply. */
struct {
	__uint(type, BPF_MAP_TYPE_PERCPU_ARRAY);
	__uint(max_entries, 1);
	__type(key, __u32);
	__type(value, __u64);
} idle_socket SEC(".maps");

/* idle_id identifies a socket until it receives again. */
static __always_inline __u64 idle_id(struct sock *sk, const struct tcp_sock *tcp)
{
	return cookie_of(sk) << 32 | tcp->copied_seq;
}

static __always_inline __u64 *last_idle_socket(void)
{
	__u32 zero = 0;

	return bpf_map_lookup_elem(&idle_socket, &zero);
}

static __always_inline int is_still_idle(struct sock *sk)
{
	struct tcp_sock *tcp = bpf_skc_to_tcp_sock(sk);
	__u64 *idle = last_idle_socket();

	return tcp && idle && *idle == idle_id(sk, tcp);
}

/* reload_call reads a tracepoint's arguments again. The parsers leave no stack space to keep them. */
static __always_inline void reload_call(volatile __u64 *ctx, struct sock **sk, int *n, struct io_call *call)
{
	*call = (struct io_call){};
	find_io_call(call);
	*sk = (void *)ctx[0];
	*n = ctx[1];
}

/*
 * A receive has returned n bytes or an error. Even an empty receive ends the previous reply, because a
 * server tries to receive before it waits for readiness.
 */
SEC("tp_btf/sock_recv_length")
int BPF_PROG(on_received, struct sock *sk, int n, int flags)
{
	struct query_settings *set = settings_for_socket(sk);
	struct io_call call = {};
	struct connection *c;
	struct tcp_sock *tcp;

	if (!set || (flags & MSG_PEEK))
		return 0;
	/* Most servers try to receive right after a reply, which changes nothing. */
	if ((n < 0 && is_still_idle(sk)) || !find_io_call(&call))
		return 0;
	c = likely(n > 0) ? connection_of(sk, set, n) : known_connection(sk);
	if (!c)
		return 0;
	if (is_deferred(c)) {
		read_deferred(c, n > 0 ? call.at : 0);
		reload_call(ctx, &sk, &n, &call);
	}
	if (unlikely(n <= 0)) {
		if (is_tls_shutdown(c, sk))
			return 0;
		if (n != -EAGAIN)
			mark_closing(c, &c->key);
		server_polled(c);
		/* Redis detects here that a stalled client has disconnected. */
		if (n != -EAGAIN && c->stalled && client_closed(sk))
			send_failed(c, -EPIPE);
		return 0;
	}
	c->hook.socket.descriptor = call.descriptor;
	tcp = bpf_skc_to_tcp_sock(sk);
	if (likely(tcp))
		save_arrival(c, tcp, tcp->inet_conn.icsk_ack.lrcvtime);
	count_received(c, tcp ? tcp->copied_seq : 0, (__u32)n);
	socket_received(c, call.at, call.size, (__u32)n);
	return 0;
}

/* rejected_connection handles a send of n bytes without a connection. It adds one if needs_connection says so. */
static __always_inline struct connection *rejected_connection(struct sock *sk, const struct query_settings *set, int n)
{
	struct server *server = server_by(set);
	struct connection *c = NULL;
	struct io_call call = {};

	if (!server || !find_io_call(&call))
		return NULL;
	if (needs_connection(server->protocol, call.at, call.size))
		c = connection_of(sk, set, 0);
	if (c)
		c->hook.socket.descriptor = call.descriptor;
	else if (n > 0 && server_side(sk, server->slot))
		count_missed_send(server->slot, n);
	return c;
}

/* The program on_held_sent, once a server needs it. */
struct {
	__uint(type, BPF_MAP_TYPE_PROG_ARRAY);
	__uint(max_entries, 1);
	__type(key, __u32);
	__type(value, __u32);
} held_program SEC(".maps");

/* note_sent accounts for the result of a send, whatever its bytes are. */
static __always_inline void note_sent(struct connection *c, struct sock *sk, const struct tcp_sock *tcp, int n)
{
	if (unlikely(n <= 0))
		return;
	count_sent(c, tcp ? tcp->write_seq : 0, (__u32)n);
	if (tcp && unlikely(client_closed(sk)))
		sent_after_close(c, sk, tcp->write_seq - tcp->snd_una);
}

/* on_sent continues here for a connection with READER_STACK. Few nodes need this, so it is loaded separately. */
SEC("tp_btf/sock_send_length")
int BPF_PROG(on_held_sent, struct sock *sk, int n)
{
	struct connection *c = known_connection(sk);
	struct io_call call = {};

	if (!c || !find_io_call(&call))
		return 0;
	read_held_request(c, call.at, call.size);
	reload_call(ctx, &sk, &n, &call);
	note_sent(c, sk, bpf_skc_to_tcp_sock(sk), n);
	read_held_reply(c, call.at, n);
	return 0;
}

SEC("tp_btf/sock_send_length")
int BPF_PROG(on_sent, struct sock *sk, int n)
{
	struct query_settings *set = settings_for_socket(sk);
	struct io_call call = {};
	struct connection *c;
	struct tcp_sock *tcp;
	__u64 *idle;

	if (!n || !set || !find_io_call(&call))
		return 0;
	c = known_connection(sk);
	if (unlikely(!c))
		c = rejected_connection(sk, set, n);
	if (!c)
		return 0;
	if (unlikely(c->reader != READER_NONE)) {
		if (is_deferred(c))
			read_deferred_at_send(c, call.at, call.size);
		else if (c->reader == READER_STACK && sends_held(c, call.at))
			bpf_tail_call(ctx, &held_program, 0);
		reload_call(ctx, &sk, &n, &call);
	}
	tcp = bpf_skc_to_tcp_sock(sk);
	note_sent(c, sk, tcp, n);
	socket_sent(c, call.at, call.size, n);
	/* With uprobes, a request can begin without a receive. */
	idle = last_idle_socket();
	if (n > 0 && tcp && idle && c->phase == PHASE_IDLE && c->reader != READER_UPROBES)
		*idle = idle_id(sk, tcp);
	return 0;
}

/*
 * A send waits for the client to read (net/core/stream.c). A non-blocking socket returns EAGAIN
 * instead. For a blocking socket, this is the only sign of the wait.
 */
SEC("kprobe/sk_stream_wait_memory")
int on_wait(struct pt_regs *regs)
{
	struct sock *sk = (void *)function_first(regs);
	__u64 key = (__u64)sk;
	struct connection *c = bpf_map_lookup_elem(&connections, &key);

	if (c && c->cookie == (__u64)BPF_CORE_READ(sk, __sk_common.skc_cookie.counter))
		record_stall(c);
	return 0;
}

/*
 * No tracepoint reports that a socket was closed. Unless its address is reused, the agent detects
 * the close, and runs this program with the key and the inode number.
 */
SEC("raw_tp")
int on_gone(__u64 *ctx)
{
	__u64 key = ctx[0], socket = ctx[1];
	struct connection *c = bpf_map_lookup_elem(&connections, &key);

	if (c && c->socket == socket) {
		close_connection(c, c->hook.socket.closed_at);
		delete_connection(&key);
	}
	return 0;
}

/*
 * A TCP connection starts to close. If the server closes it after its client, it may have canceled a
 * statement for that reason, without a reply. close_connection counts that statement up to this time.
 */
SEC("tp_btf/inet_sock_set_state")
int BPF_PROG(on_state, struct sock *sk, int before, int after)
{
	struct connection *c = settings_for(sk) ? known_connection(sk) : NULL;

	if (!c)
		return 0;
	mark_closing(c, &c->key);
	if (before == TCP_CLOSE_WAIT && after == TCP_LAST_ACK)
		c->hook.socket.closed_at = bpf_ktime_get_ns();
	if (after == TCP_FIN_WAIT1 || after == TCP_LAST_ACK)
		read_last_record(c);
	return 0;
}

/* before_receive ends the previous reply of a server that may now block, and so not return for long. */
static __always_inline int before_receive(struct sock *sk)
{
	struct connection *c = connection_on(sk);

	if (c && !is_deferred(c) && !is_tls_shutdown(c, sk))
		server_polled(c);
	return 0;
}

/* Only a TCP receive that blocks gets here (net/core/sock.c). */
SEC("fentry/sk_wait_data")
int BPF_PROG(on_tcp_block, struct sock *sk)
{
	return before_receive(sk);
}

/* Compilers inline the function in which a Unix socket blocks. */
SEC("fentry/unix_stream_recvmsg")
int BPF_PROG(on_unix_recv, struct socket *sock, struct msghdr *msg, __u64 size, int flags)
{
	return flags & MSG_PEEK ? 0 : before_receive(sock->sk);
}
