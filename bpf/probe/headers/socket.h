/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/* socket.h: opens and closes connections in programs that can read the kernel's socket. */

#ifndef MOORING_PROBE_SOCKET_H
#define MOORING_PROBE_SOCKET_H

#include <bpf/bpf_core_read.h>
#include <bpf/bpf_endian.h>

#include "kernel_net.h"
#include "tls/receive.h"

/* save_client saves the peer's address. */
static __always_inline void save_client(struct connection *c, struct sock *sk)
{
	__u16 family = sk->__sk_common.skc_family;

	if (family == AF_INET)
		bpf_probe_read_kernel(c->address, 4, &sk->__sk_common.skc_daddr);
	else if (family == AF_INET6)
		bpf_probe_read_kernel(c->address, 16, &sk->__sk_common.skc_v6_daddr);
	else
		return;
	c->family = family;
	c->port = bpf_ntohs(sk->__sk_common.skc_dport);
}

/* inspect_socket notes what the TCP socket at c->temp shows of the time before the probe saw it. */
__noinline int inspect_socket(connection_arg of)
{
	struct connection *c = connection_from_arg(of);
	struct tcp_sock *tcp;
	__u32 pending;

	if (!c || !c->family)
		return 0;
	tcp = (void *)c->temp;
	/* With kernel TLS, the socket delivers plaintext, which is no more to be read than that of a library. */
	if (BPF_CORE_READ(tcp, inet_conn.icsk_ulp_ops))
		c->state = STATE_TLS_UNREAD;
	if (!has_rule(c->slot, RULE_GREETS))
		return 0;
	pending = BPF_CORE_READ(tcp, write_seq) - BPF_CORE_READ(tcp, snd_una);
	if (BPF_CORE_READ(tcp, bytes_acked) + pending < GREETING_MIN)
		c->flags |= CONN_UNGREETED;
	return 0;
}

/* new_connection adds the connection of a server's socket. It returns NULL if the server has no room. */
static __always_inline struct connection *new_connection(struct sock *sk, const struct server *server)
{
	__u64 key = (__u64)sk;
	struct connection *c;

	/* A global function takes the address only as a scalar, which this copy makes of it. */
	bpf_probe_read_kernel(&key, sizeof(key), &key);
	c = add_connection(key, server->slot);
	if (!c)
		return NULL;
	c->key = key;
	c->slot = server->slot;
	c->protocol = server->protocol;
	if (has_trait(c->protocol, TRAIT_NEEDS_SYNC))
		c->flags = CONN_UNSYNCED; /* until its login or a whole request was seen */
	save_client(c, sk);
	c->temp = (__u64)sk;
	inspect_socket(connection_to_arg(c));
	c->temp = 0;
	return c;
}

/* reply_truncated reports whether a started reply is known to be incomplete. */
static __always_inline int reply_truncated(const struct connection *c)
{
	return c->stalled || protocol_check(c, REPLY_INCOMPLETE);
}

/* A shorter encrypted request may be the client's close_notify alert, which needs no reply. */
#define CLOSE_NOTIFY_MAX_NS 1000000000ULL

/* may_be_abandoned reports whether the server has worked on a statement up to the time end. */
static __always_inline int may_be_abandoned(const struct connection *c, __u64 end)
{
	if (c->phase == PHASE_IDLE || c->operation == QUERY_AUTH || is_ignored(c))
		return 0;
	if (c->operation != QUERY_TLS)
		return 1;
	/* MongoDB and Redis have commands that wait on purpose, and an encrypted reply may be complete. */
	return speaks_sql(c) && !c->first && !c->waiting_since && end - work_started(c) >= CLOSE_NOTIFY_MAX_NS;
}

/*
 * abandon counts a request whose client is gone and will get no complete reply, with its time up to
 * end, or up to now if that is 0.
 */
__noinline int abandon(connection_arg of, __u64 end)
{
	struct connection *c = connection_from_arg(of);

	if (!c)
		return 0;
	if (end) {
		c->sent = end > c->started ? end : c->started;
		c->notes |= NOTE_UNSPLIT; /* the thread's counters were not read then */
	} else {
		record_send(c, 0);
	}
	if (!c->first)
		c->first = c->sent;
	c->notes |= NOTE_TRUNCATED | NOTE_ABANDONED;
	finish_now(c);
	return 0;
}

/* abandon_pipeline abandons a request and drops the rest of its pipeline, which the server will not execute. */
static __always_inline void abandon_pipeline(struct connection *c, __u64 end)
{
	abandon(connection_to_arg(c), end);
	if (protocol_check(c, REQUEST_SKIPPED))
		protocol_handle(c, ON_SKIPPED, 0);
	c->phase = PHASE_IDLE;
}

/* send_failed is called when a send has returned an error. */
static __always_inline void send_failed(struct connection *c, int error)
{
	if (error == -EAGAIN)
		record_stall(c);
	else if ((error == -EPIPE || error == -ECONNRESET || error == -ETIMEDOUT) &&
		 may_be_abandoned(c, bpf_ktime_get_ns()))
		abandon_pipeline(c, 0);
}

/* client_closed reports whether the peer of a TCP socket has closed or reset it. */
static __always_inline int client_closed(struct sock *sk)
{
	__u8 state = sk->__sk_common.skc_state;

	return state == TCP_CLOSE || state == TCP_CLOSE_WAIT;
}

/*
 * sent_after_close is called after a send to a client that has closed its side. The client had the
 * reply before it closed if it has acknowledged everything, or has reset the connection without
 * closing it first.
 */
static __always_inline void sent_after_close(struct connection *c, struct sock *sk, __u32 unacknowledged)
{
	int closed_first = sk->__sk_common.skc_state == TCP_CLOSE_WAIT || sk->sk_err == EPIPE;

	c->closing = 1;
	if (!closed_first || !unacknowledged)
		return;
	if (may_be_abandoned(c, bpf_ktime_get_ns()))
		c->notes |= NOTE_ABANDONED;
	else if (c->operation == QUERY_TLS && c->state != STATE_TLS_READ)
		c->phase = PHASE_IDLE; /* close_notify is not a reply */
}

/*
 * is_tls_shutdown reports whether a receive is on an encrypted connection that was reset, and ends no
 * reply.
 */
static __always_inline int is_tls_shutdown(const struct connection *c, struct sock *sk)
{
	return c->operation == QUERY_TLS && sk->__sk_common.skc_state == TCP_CLOSE;
}

/*
 * close_connection is called before a connection is deleted. It counts a complete reply. It also
 * counts a statement without one if the client disconnected first. In that case, left is when the
 * server closed its side.
 */
static __always_inline void close_connection(struct connection *c, __u64 left)
{
	count_entry(c->slot, TABLE_CONNECTIONS, -1);
	forget_long_text(c);
	release_uprobes(c);
	if (c->flags & CONN_TLS_RECORDS) {
		drop_deferred(c);
		bpf_map_delete_elem(&tls_streams, &c->key);
	}
	if (c->state == STATE_IGNORED)
		return;
	/* The last send over TLS is close_notify, which is not a reply. */
	if (c->operation == QUERY_TLS)
		c->phase = PHASE_IDLE;
	if (c->phase != PHASE_IDLE && !reply_truncated(c) && finishes_on_receive(c))
		finish_now(c);
	/* A request that the server was still receiving is not a statement. */
	if (left && may_be_abandoned(c, left) && !(c->notes & NOTE_POLLED) && !c->waiting_since && !c->error) {
		abandon_pipeline(c, left);
	} else if (protocol_check(c, REQUEST_SKIPPED)) {
		protocol_handle(c, ON_SKIPPED, 0);
	} else if (c->phase != PHASE_IDLE) {
		count_loss(c->slot, LOSS_ABORTED);
		audit_unanswered(connection_to_arg(c));
	}
	if (c->bytes.carried == c->bytes.seen + 1)
		c->bytes.carried--; /* a FIN takes a sequence number */
	count_detached(connection_to_arg(c));
	count_traffic(c, 1);
	emit_session(NULL, c, c->key, SESSION_LOGOUT, bpf_ktime_get_ns());
}

/*
 * sequence_delta returns how far a TCP sequence number has advanced since the last call, or n for a
 * socket without one.
 */
static __always_inline __u64 sequence_delta(__u32 *last, __u32 now, __u64 n)
{
	__u64 moved = likely(*last && now) ? now - *last : n;

	*last = now;
	return moved;
}

/* count_received counts received bytes, both as the probe saw them and by the socket's sequence number. */
static __always_inline void count_received(struct connection *c, __u32 copied_seq, __u64 n)
{
	c->bytes.seen += n;
	c->bytes.carried += sequence_delta(&c->bytes.received_at, copied_seq, n);
}

/* count_sent does the same for sent bytes. */
static __always_inline void count_sent(struct connection *c, __u32 write_seq, __u64 n)
{
	c->bytes.seen += n;
	c->bytes.carried += sequence_delta(&c->bytes.sent_at, write_seq, n);
}

/* may_be_server cheaply rules out most sockets of clients and other programs on the node. */
static __always_inline int may_be_server(struct sock *sk, const struct query_settings *set)
{
	__u16 family = sk->__sk_common.skc_family, port = sk->__sk_common.skc_num;

	if (unlikely(family == AF_UNIX))
		return 1;
	/* A socket that was reset has lost its port. */
	return (family == AF_INET || family == AF_INET6) &&
	       (unlikely(!port) || (set->ports[port / 64 % PORT_WORDS] >> (port % 64)) & 1);
}

/* settings_for returns the settings, unless they rule out the socket. */
static __always_inline struct query_settings *settings_for(struct sock *sk)
{
	__u32 zero = 0;
	struct query_settings *set = bpf_map_lookup_elem(&settings, &zero);

	return likely(set && set->follow && may_be_server(sk, set)) ? set : NULL;
}

/* is_client_socket reports whether a Unix socket's address is one at which a server accepts its clients. */
__noinline int is_client_socket(__u64 address, __u32 slot)
{
	struct unix_address *a = (void *)address;
	struct server_rules *r = rules_of(slot);
	__u64 last = 0;

	if (!a || !r || !r->other_socket)
		return a != NULL;
	address += bpf_core_field_offset(a->name) + BPF_CORE_READ(a, len) - 1 - sizeof(last);
	bpf_probe_read_kernel(&last, sizeof(last), (void *)address);
	return last != r->other_socket;
}

/* server_side reports whether a socket was accepted from a watched listener. */
static __always_inline int server_side(struct sock *sk, __u32 slot)
{
	__u16 family = sk->__sk_common.skc_family;
	struct unix_sock *local = (void *)sk;

	if (family == AF_UNIX)
		return is_client_socket((__u64)BPF_CORE_READ(local, addr), slot);
	if (family != AF_INET && family != AF_INET6)
		return 0;
	return watched_port(slot, sk->__sk_common.skc_num);
}

/* needs_connection reports whether a send of n bytes at address at, before any receive, rejects a client or streams. */
__noinline int needs_connection(__u32 protocol, __u64 at, __u64 n)
{
	return is_early_rejection(protocol, at, n) || is_stream_data(protocol, NULL, at, n);
}

/* count_missed_receive is called when a server has received n > 0 bytes from a client without a connection. */
__noinline int count_missed_receive(__u32 slot, __u32 n)
{
	count_untracked(slot, LOSS_CONNECTIONS_FULL);
	count_missed(slot, n);
	return 0;
}

/* count_missed_send is the same for a send. If the server has room, the client has not sent anything yet. */
__noinline int count_missed_send(__u32 slot, __u32 n)
{
	if (!has_room(slot, TABLE_CONNECTIONS))
		count_missed(slot, n);
	return 0;
}

#endif
