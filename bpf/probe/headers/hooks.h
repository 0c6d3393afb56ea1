/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/* hooks.h: the programs for rare events, which query_core and query_socket share. */

#ifndef MOORING_PROBE_HOOKS_H
#define MOORING_PROBE_HOOKS_H

#include <bpf/bpf_tracing.h>

#include "socket.h"
#include "transport.h"

/* BPF_PROG names every argument up to the last one that is read. */
#pragma clang diagnostic ignored "-Wunused-parameter"

/*
 * inode_cookie identifies a socket by its inode number and, because those wrap after four billion files,
 * the client's port. The kernel's own cookies are not available before Linux 5.12.
 */
static __always_inline __u64 inode_cookie(struct sock *sk, const struct connection *c)
{
	return (__u64)c->port << 32 | (__u32)BPF_CORE_READ(sk, sk_socket, file, f_inode, i_ino);
}

static __always_inline struct connection *connection_at(struct sock *sk)
{
	__u64 key = (__u64)sk;

	return bpf_map_lookup_elem(&connections, &key);
}

/* connection_on finds the connection of a socket that may be a watched server's. */
static __always_inline struct connection *connection_on(struct sock *sk)
{
	return settings_for(sk) ? connection_at(sk) : NULL;
}

static __always_inline int is_tcp(struct sock *sk)
{
	return sk->__sk_common.skc_family != AF_UNIX;
}

static __always_inline int remove_connection(struct sock *sk)
{
	__u64 key = (__u64)sk;
	struct connection *c = bpf_map_lookup_elem(&connections, &key);

	if (c) {
		close_connection(c, is_tcp(sk) && client_closed(sk) ? bpf_ktime_get_ns() : 0);
		delete_connection(&key);
	}
	return 0;
}

/* A send waits for the client to read (net/core/stream.c). */
SEC("fentry/sk_stream_wait_memory")
int BPF_PROG(on_stall, struct sock *sk)
{
	struct connection *c = connection_on(sk);

	if (c)
		record_stall(c);
	return 0;
}

/* The last descriptor of a socket is closed, and its address may be reused. */
SEC("fentry/tcp_close")
int BPF_PROG(on_tcp_close, struct sock *sk)
{
	struct connection *c = connection_at(sk);

	if (!c)
		return 0;
	read_last_record(c);
	return remove_connection(sk);
}

SEC("fentry/unix_release")
int BPF_PROG(on_unix_close, struct socket *sock)
{
	return remove_connection(sock->sk);
}

/* A thread receives a signal (get_signal in kernel/signal.c). */
SEC("tp_btf/signal_deliver")
int BPF_PROG(on_signal, int signal)
{
	struct connection *c = killed_connection(signal);

	if (c)
		read_last_record(c);
	return 0;
}

SEC("tp_btf/sched_process_fork")
int BPF_PROG(on_fork, struct task_struct *parent, struct task_struct *child)
{
	if (child->pid == child->tgid)
		track_child(child->pid);
	return 0;
}

/* Remove the PID before it is reused. */
SEC("tp_btf/sched_process_exit")
int BPF_PROG(on_exit, struct task_struct *task)
{
	forget_process(task->pid);
	return 0;
}

#endif
