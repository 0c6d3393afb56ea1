/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/*
 * query_received.h: the readers of requests for programs that may loop, which
 * is from Linux 5.10 on. query_legacy.bpf.c has its own way.
 */

#ifndef MOORING_QUERY_RECEIVED_H
#define MOORING_QUERY_RECEIVED_H

#include <bpf/bpf_core_read.h>
#include <bpf/bpf_endian.h>

#include "kernel_net.h"
#include "query_flow.h"
#include "query_tls.h"

/*
 * The most PostgreSQL messages of one receive that are looked at. The server receives
 * 8 KiB at once (PQ_RECV_BUFFER_SIZE), and Bind with Execute takes 24 bytes or more.
 */
#define PG_MESSAGES 1024

/* Global functions: see connection_arg. */
__noinline __u64 read_message(connection_arg of, __u64 at, __u64 left)
{
	struct connection *c = connection_from_arg(of);

	return c ? pg_message(NULL, c, c->key, at, left) : 0;
}

__noinline int read_mysql(connection_arg of, __u64 at, __u64 n)
{
	struct connection *c = connection_from_arg(of);

	return c ? mysql_read(NULL, c, c->key, at, n) : 0;
}

/* As many frames of OceanBase's are looked at for a command. */
#define OB20_FRAMES 4

/* read_frames returns where the packet of a command begins, or 0. */
__noinline __u64 read_frames(connection_arg of, __u64 at, __u64 n)
{
	struct connection *c = connection_from_arg(of);

	for (int i = 0; c && i < OB20_FRAMES; i++) {
		int found = mysql_unframe(c, &at, &n);

		if (found != FRAME_NEXT)
			return found == FRAME_COMMAND ? at : 0;
	}
	return 0;
}

__noinline int read_redis(connection_arg of, __u64 at, __u64 n)
{
	struct connection *c = connection_from_arg(of);

	if (c)
		redis_begin(NULL, c, c->key, at, n);
	return 0;
}

/* As many commands, of 14 bytes or more, and pieces without one as Redis receives at once. */
#define REDIS_LOOKS (REDIS_PIECES * REDIS_PIECE / 14 + 1)

/* read_command looks at the next command of a pipeline, and returns how far it has got. */
__noinline __u64 read_command(connection_arg of, __u64 at, __u64 left)
{
	struct connection *c = connection_from_arg(of);
	__u64 next = redis_next(at, left), end = at + left;

	if (!c || !next)
		return REDIS_PIECE;
	/* Where a login is in the pipeline, nothing is read as a text. */
	if (redis_follow(c, next, end) && !(c->flags & CONN_UNREAD)) {
		__u64 name = redis_name_of(next, end);

		end = redis_shape(c->operation, text_word(name, end) | EACH_BYTE(0x20), name, end);
		set_command(NULL, c, c->key, take_text(c, next, end, end - next));
	}
	return next - at;
}

/* read_pipeline looks for what an audit is to have behind the first command of a request. */
static __always_inline void read_pipeline(struct connection *c, __u64 at, __u64 left)
{
	struct server_rules *r = rules_of(c->slot);

	if (!redis_pipelined(c) || !r || !r->audit)
		return;
	for (int i = 0; i < REDIS_LOOKS; i++) {
		__u64 took = read_command(connection_to_arg(c), at, left);

		if (!took || took >= left)
			return;
		at += took;
		left -= took;
	}
}

__noinline __u64 read_mongo(connection_arg of, __u64 at, __u64 n)
{
	struct connection *c = connection_from_arg(of);

	return c ? mongo_read(NULL, c, c->key, at, n) : 0;
}

__noinline int read_mongo_login(connection_arg of, __u64 at, __u64 end)
{
	struct connection *c = connection_from_arg(of);

	if (c)
		mongo_login(NULL, c, c->key, at, end);
	return 0;
}

__noinline int read_reply(connection_arg of, __u64 at, __u64 extent, __u64 n)
{
	struct connection *c = connection_from_arg(of);

	return c ? sent(c, c->key, at, extent, n, ENGINES_SQL | ENGINES_NOSQL) : 0;
}

__noinline int read_refusal(connection_arg of, __u64 at, __u64 n)
{
	struct connection *c = connection_from_arg(of);

	if (c)
		take_refusal(c, at, n);
	return 0;
}

__noinline int finish_now(connection_arg of)
{
	struct connection *c = connection_from_arg(of);

	if (c)
		finish(NULL, c, c->key);
	return 0;
}

static __always_inline void read_messages(struct connection *c, __u64 at, __u64 left)
{
	if (!pg_read(NULL, c, c->key, &at, &left))
		return;
	for (int i = 0; i < PG_MESSAGES; i++) {
		__u64 took = read_message(connection_to_arg(c), at, left);

		if (!took || took >= left)
			return;
		at += took;
		left -= took;
	}
	c->flags |= CONN_LOST;
}

/* asks is called when the server asks for bytes and has got none. */
static __always_inline void asks(struct connection *c)
{
	if (ends_before(c, 0, 0))
		finish_now(connection_to_arg(c));
}

/*
 * read_received is called with all > 0 bytes that a server has received, of which
 * the first n stand at address at.
 */
static __always_inline void read_received(struct connection *c, __u64 at, __u64 n, __u64 all)
{
	__u64 found;

	if (ends_before(c, at, n))
		finish_now(connection_to_arg(c));
	if (!received(c, all))
		return;
	switch (c->protocol) {
	case QUERY_POSTGRES:
		read_messages(c, at, n);
		break;
	case QUERY_MYSQL:
		if (!read_mysql(connection_to_arg(c), at, n))
			break;
		found = read_frames(connection_to_arg(c), at, n);
		if (found)
			read_mysql(connection_to_arg(c), found, at + n - found);
		break;
	case QUERY_REDIS:
		read_redis(connection_to_arg(c), at, n);
		read_pipeline(c, at, n);
		break;
	case QUERY_MONGO:
		found = read_mongo(connection_to_arg(c), at, n);
		if (found)
			read_mongo_login(connection_to_arg(c), found, at + n);
		break;
	}
}

/* read_sent is called when the server has sent n > 0 bytes: see sent. */
static __always_inline void read_sent(struct connection *c, __u64 at, __u64 extent, __u64 n)
{
	int known;

	/* The greater part of all sends on a node is not a reply. */
	if (c->phase == PHASE_IDLE && c->started && !(c->flags & (CONN_STREAM | CONN_ADRIFT)))
		return;
	known = read_reply(connection_to_arg(c), at, extent, n);
	if (known & SENT_DOUBT)
		read_refusal(connection_to_arg(c), at, extent < n ? extent : n);
	if (known & SENT_ALL)
		finish_now(connection_to_arg(c));
}

/*
 * take_received and take_sent are called with what the socket has received and
 * sent, which is not for reading where it is encrypted and the text is seen.
 */
static __always_inline void take_received(struct connection *c, __u64 at, __u64 n, __u64 all)
{
	if (receives_for_tls(c))
		asks(c);
	else
		read_received(c, at, n, all);
}

static __always_inline void take_sent(struct connection *c, __u64 at, __u64 extent, __u64 n)
{
	if (!seen_plain(c))
		read_sent(c, at, extent, n);
}

/* note_client notes who is on the other side. */
static __always_inline void note_client(struct connection *c, struct sock *sk)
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

/* new_connection makes the connection of a server's socket; NULL where there is no room. */
static __always_inline struct connection *new_connection(__u64 key, struct sock *sk,
							 const struct server *server)
{
	struct connection *c;
	__u32 zero = 0;
	void *none = bpf_map_lookup_elem(&blank, &zero);

	if (!none || bpf_map_update_elem(&connections, &key, none, BPF_ANY)) {
		count_loss(LOSS_CONNECTIONS_FULL);
		return NULL;
	}
	c = bpf_map_lookup_elem(&connections, &key);
	if (!c)
		return NULL;
	c->key = key;
	c->slot = server->slot;
	c->protocol = server->protocol;
	if (c->protocol == QUERY_POSTGRES)
		c->flags = CONN_ADRIFT; /* until its login or a whole request was seen */
	note_client(c, sk);
	/* key may be a pointer to the verifier. What is loaded from here is a number. */
	asm volatile("" ::: "memory");
	return c;
}

/*
 * cut_off tells of a reply that has begun whether it is known not to be complete.
 * PostgreSQL says where one ends, and it was counted then, but for pipelines. So was a value of Redis.
 */
static __always_inline int cut_off(const struct connection *c)
{
	return c->stalled || redis_owes(c) ||
	       (c->protocol == QUERY_POSTGRES && !(c->flags & (CONN_SEVERAL | CONN_LOST)));
}

/*
 * abort_now takes a request whose reply was not complete: it does not count. The server may
 * have executed it all the same, so an audit has it.
 */
__noinline int abort_now(connection_arg of)
{
	struct connection *c = connection_from_arg(of);
	struct server_rules *r;
	__u8 operation, why;

	count_loss(LOSS_ABORTED);
	if (!c)
		return 0;
	r = rules_of(c->slot);
	if (!r || r->slot != c->slot || !r->audit)
		return 0;
	operation = c->protocol == QUERY_POSTGRES ? pg_operation(c) : c->operation;
	why = audited(c, operation, r->audit);
	if (!why)
		return 0;
	c->sent = bpf_ktime_get_ns();
	if (!c->first)
		c->first = c->sent;
	tell_finished(NULL, c, c->key, operation, digest_of(c, operation), why | RECORD_ABORTED);
	return 0;
}

/* closed is called before a connection is forgotten. A reply that was complete counts. */
static __always_inline void closed(struct connection *c)
{
	if ((c->flags & (CONN_IGNORED | CONN_STREAM)) == CONN_IGNORED)
		return;
	/* Over TLS the last that is sent is a farewell, which answers nothing. */
	if (c->operation == QUERY_TLS)
		c->phase = PHASE_IDLE;
	if (c->phase != PHASE_IDLE && cut_off(c))
		abort_now(connection_to_arg(c));
	else if (ends_before(c, 0, 0))
		finish_now(connection_to_arg(c));
	else if (c->phase != PHASE_IDLE)
		abort_now(connection_to_arg(c));
	tell_session(NULL, c, c->key, SESSION_LOGOUT, bpf_ktime_get_ns());
}

/*
 * carried returns how far a sequence number of TCP has moved since it was last
 * looked at, and n for a socket that has none.
 */
static __always_inline __u64 carried(__u32 *last, __u32 now, __u64 n)
{
	__u64 moved = *last && now ? now - *last : n;

	*last = now;
	return moved;
}

/* count_received compares what was seen with what a socket of TCP has handed out. */
static __always_inline void count_received(struct connection *c, __u32 copied_seq, __u64 n)
{
	c->seen += n;
	c->carried += carried(&c->received_at, copied_seq, n);
}

/* count_sent does so with what the socket was given. */
static __always_inline void count_sent(struct connection *c, __u32 write_seq, __u64 n)
{
	c->seen += n;
	c->carried += carried(&c->sent_at, write_seq, n);
}

/*
 * may_be_server tells cheaply of most sockets that they are not on the server's
 * side: those of clients, on this node or of what runs beside.
 */
static __always_inline int may_be_server(struct sock *sk, const struct query_settings *set)
{
	__u16 family = sk->__sk_common.skc_family, port = sk->__sk_common.skc_num;

	if (family == AF_UNIX)
		return 1;
	return (family == AF_INET || family == AF_INET6) &&
	       (set->ports[port / 64 % PORT_WORDS] >> (port % 64)) & 1;
}

/* settings_for returns the settings if they leave a socket in question. */
static __always_inline struct query_settings *settings_for(struct sock *sk)
{
	__u32 zero = 0;
	struct query_settings *set = bpf_map_lookup_elem(&settings, &zero);

	return set && set->follow && may_be_server(sk, set) ? set : NULL;
}

/* server_side tells whether a socket was accepted from a watched listener. */
static __always_inline int server_side(struct sock *sk, __u32 slot)
{
	__u16 family = sk->__sk_common.skc_family;
	struct unix_sock *local = (void *)sk;

	if (family == AF_UNIX)
		return BPF_CORE_READ(local, addr) != NULL;
	if (family != AF_INET && family != AF_INET6)
		return 0;
	return watched_port(slot, sk->__sk_common.skc_num);
}

#endif
