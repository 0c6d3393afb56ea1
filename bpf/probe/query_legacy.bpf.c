//go:build ignore
// SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause

/*
 * query_legacy: the statement probe on the tracepoint for system call exit (system call mode).
 *
 * It is for kernels without BTF or the socket tracepoints. One raw tracepoint sees every system call
 * on the node, and for most of them only reads the number. The arguments are still in the saved
 * registers, so no entry hook is needed. A connection is identified by process and descriptor. Its
 * side is known from bind, connect and accept, or for existing sockets from the agent.
 *
 * It must load on Linux 4.19: see query.h.
 */

#include <linux/bpf.h>

#include <bpf/bpf_endian.h>
#include <bpf/bpf_helpers.h>

#define QUERY_LEGACY
#define QUERY_POINTERS /* all functions are inlined */

/* Where the kernel lacks these two helpers, the agent replaces them: see kernel.UseOlderReads. */
static __always_inline int query_read(void *dst, __u32 size, __u64 at)
{
	return bpf_probe_read_user(dst, size, (const void *)at) == 0;
}

static __always_inline long query_read_string(void *dst, __u32 size, __u64 at)
{
	return bpf_probe_read_user_str(dst, size, (const void *)at);
}

#include "held/steps.h"
#include "states.h"
#include "tail_calls.h"
#include "tls/steps.h"

char query_license[] SEC("license") = "Dual BSD/GPL";

#define AF_INET 2
#define AF_INET6 10
#define MSG_PEEK 2
#define EAGAIN 11 /* include/uapi/asm-generic/errno-base.h */

/* The calls from CALL_READ on also apply to files. */
enum call_kind {
	CALL_OTHER,
	CALL_RECEIVE,
	CALL_SEND,
	CALL_ACCEPT,
	CALL_CONNECT,
	CALL_BIND,
	CALL_READ,
	CALL_WRITE,
	CALL_CLOSE,
};

/*
 * The offset of a system call's saved registers from a multiple of STACK_SIZE. It is the same in all
 * threads.
 */
struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, 1);
	__type(key, __u32);
	__type(value, __u64);
} regs_place SEC(".maps");

/* THREAD_SIZE or, if that is larger, the part of it that a send uses. */
#define STACK_SIZE 16384ULL

static __always_inline enum call_kind call_kind(__u64 number)
{
	switch (number) {
	case NR_RECVFROM:
	case NR_RECVMSG:
		return CALL_RECEIVE;
	case NR_SENDTO:
	case NR_SENDMSG:
		return CALL_SEND;
	case NR_ACCEPT:
	case NR_ACCEPT4:
		return CALL_ACCEPT;
	case NR_CONNECT:
		return CALL_CONNECT;
	case NR_BIND:
		return CALL_BIND;
	case NR_READ:
	case NR_READV:
		return CALL_READ;
	case NR_WRITE:
	case NR_WRITEV:
		return CALL_WRITE;
	case NR_CLOSE:
		return CALL_CLOSE;
	}
	return CALL_OTHER;
}

static __always_inline void set_connection(__u32 fd, const struct server *server, __u8 state, __u32 flags)
{
	__u64 key = connection_key(fd);
	struct connection *before = bpf_map_lookup_elem(&connections, &key), *c;
	struct server_rules *r = rules_of(server->slot);

	/* The previous connection with this descriptor was closed unnoticed. */
	if (before && before->phase != PHASE_IDLE && before->operation != QUERY_TLS && !is_ignored(before))
		count_lost_event(server->slot, LOSS_ABORTED, r && audit_includes(r->audit, before->operation));
	c = add_connection(key, server->slot);
	if (!c) {
		if (state != STATE_IGNORED && !(flags & CONN_LISTENER))
			count_untracked(server->slot, LOSS_CONNECTIONS_FULL);
		return;
	}
	c->key = key;
	c->slot = server->slot;
	c->protocol = server->protocol;
	c->state = state;
	/* Such a connection is unsynchronized until a login or a whole request is seen. */
	c->flags = flags | (has_trait(c->protocol, TRAIT_NEEDS_SYNC) ? CONN_UNSYNCED : 0);
}

/* parse_received handles the bytes that the call has received, after any request that they end is finished. */
static __always_inline void parse_received(void *ctx, struct connection *c, struct call *call)
{
	__u64 n = call->received, left = call->size < n ? call->size : n;
	__u64 previous = c->started;
	int wanted;

	c->bytes.seen += n;
	wanted = record_receive(c, n);
	note_wakeup(c, &call->key, previous);
	if (unlikely(c->reader == READER_IN_PLACE)) {
		c->deferred = DEFERRED_RECORD | (wanted ? DEFERRED_WANTED : 0);
	} else if (unlikely(c->state != STATE_PLAINTEXT)) {
		call->wanted = wanted;
		if (!is_ignored(c))
			run_step(ctx, c, STEP_ADMIT_RECEIVED, call->buffer, left);
	} else if (wanted) {
		dispatch(c->protocol, start_steps, ctx, c, call, call->buffer, left);
	}
}

/* handle_received is parse_received after finishing the request that those bytes end. */
static __always_inline void handle_received(void *ctx, struct connection *c, struct call *call)
{
	/* on_finish continues with these bytes. */
	if (ends_previous(c, 1))
		bpf_tail_call(ctx, &steps, STEP_FINISH);
	parse_received(ctx, c, call);
}

/*
 * exit_receive handles a receive that returned n bytes or an error. Even an empty receive ends the
 * previous reply, because a server tries to receive before it waits for readiness.
 */
static __always_inline void exit_receive(void *ctx, const struct server *server, struct call *call, __s64 n,
					 int file)
{
	__u64 key = call->key;
	struct connection *c = bpf_map_lookup_elem(&connections, &key);

	if (c && c->slot != server->slot)
		c = NULL;
	/* Keeps the compiler from testing the slot again instead of c. */
	asm volatile("" : "+r"(c));
	/* read also applies to files, so it counts only on accepted sockets. */
	if (file && !(c && (c->flags & CONN_SERVER)))
		return;
	if (c)
		divert_deferred(ctx, c);
	if (n <= 0) {
		if (c && n != -EAGAIN)
			mark_closing(c, &key);
		else if (c && c->operation == QUERY_TLS)
			c->notes |= NOTE_POLLED; /* see is_unprompted */
		if (c && ends_previous(c, 0))
			bpf_tail_call(ctx, &steps, STEP_FINISH);
		else if (c && unlikely(is_pending(c)) && c->reader == READER_STACK)
			bpf_tail_call(ctx, &steps, STEP_HELD_RECEIVE);
		return;
	}
	if (!c) {
		set_connection(key, server, STATE_NEW, 0);
		c = bpf_map_lookup_elem(&connections, &key);
		if (!c) {
			count_missed(server->slot, n);
			return;
		}
	}
	call->received = n;
	note_opening(c, call->buffer, n, 0);
	if (unlikely(c->state != STATE_PLAINTEXT) && (is_encrypted(c) || call->size == TLS_HEADER))
		bpf_tail_call(ctx, &steps, STEP_TLS_RECEIVE);
	handle_received(ctx, c, call);
}

static __always_inline void exit_send(void *ctx, struct call *call, __u64 number, __s64 n)
{
	struct connection *c = connection_of(call);

	/* A descriptor that has received nothing has no reply. */
	if (!c || !first_piece(number, &call->buffer, &call->size))
		return;
	call->sends = 1;
	if (unlikely(c->reader == READER_STACK))
		divert_held(ctx, c);
	else
		divert_deferred(ctx, c);
	if (n <= 0 && n != -EAGAIN)
		return;
	call->sent = n > 0 ? n : 0;
	c->bytes.seen += call->sent;
	note_opening(c, call->buffer, call->sent, 1);
	if (unlikely(c->reader == READER_IN_PLACE))
		bpf_tail_call(ctx, &steps, STEP_TLS_SEND);
	else if (n <= 0)
		record_stall(c);
	else if (unlikely(needs_admission(c)) && !is_ignored(c))
		bpf_tail_call(ctx, &steps, c->reader == READER_STACK ? STEP_HELD_REPLY : STEP_ADMIT_SENT);
	else
		run_reply(ctx, c);
}

/*
 * exit_close keeps the next file with this descriptor from being parsed as a client: Redis opens files
 * in /proc ten times a second. It accepts and closes on its first thread. After a close on another
 * thread, the descriptor may already be a new connection. The last send over TLS is not a reply.
 */
static __always_inline void exit_close(void *ctx, const struct server *server, __u64 key)
{
	__u64 thread = bpf_get_current_pid_tgid();
	struct connection *c;

	if (!has_trait(server->protocol, TRAIT_MAIN_THREAD) || (__u32)thread != thread >> 32)
		return;
	c = bpf_map_lookup_elem(&connections, &key);
	if (!c || c->slot != server->slot)
		return;
	c->flags &= ~CONN_SERVER;
	mark_closing(c, &key);
	if (c->operation != QUERY_TLS && ends_previous(c, 0))
		bpf_tail_call(ctx, &steps, STEP_FINISH);
}

/* A connection from an ignored listener is also ignored. */
static __always_inline void exit_accept(const struct server *server, const struct arguments *args, __s64 fd,
					__u64 regs)
{
	__u64 key = connection_key(args->first), place = regs % STACK_SIZE;
	struct connection *listener;
	__u32 zero = 0, flags = CONN_SERVER;

	if (fd < 0)
		return;
	/* The agent's self-test also accepts a connection, so this is set early. */
	bpf_map_update_elem(&regs_place, &zero, &place, BPF_ANY);
	if (has_rule(server->slot, RULE_GREETS))
		flags |= CONN_UNGREETED;
	listener = bpf_map_lookup_elem(&connections, &key);
	if (listener && is_ignored(listener))
		set_connection(fd, server, STATE_IGNORED, 0);
	else
		set_connection(fd, server, STATE_NEW, flags);
}

static __always_inline void exit_bind(const struct server *server, const struct arguments *args)
{
	__u16 address[2] = {}; /* the family, and the port for IPv4 and IPv6 */

	if (!query_read(address, sizeof(address), args->second))
		return;
	if ((address[0] == AF_INET || address[0] == AF_INET6) &&
	    !watched_port(server->slot, bpf_ntohs(address[1])))
		set_connection(args->first, server, STATE_IGNORED, 0);
	else
		set_connection(args->first, server, STATE_NEW, CONN_LISTENER);
}

/* The arguments of the tracepoint are the registers and the call's result. */
SEC("raw_tp/sys_exit")
int on_syscall(__u64 *ctx)
{
	__u64 number = syscall_number(ctx[0]);
	enum call_kind kind = call_kind(number);
	struct arguments args = {};
	struct query_settings *set;
	struct server *server;
	struct call *call;
	__u32 zero = 0;

	if (kind == CALL_OTHER)
		return 0;
	set = bpf_map_lookup_elem(&settings, &zero);
	if (!set || (kind >= CALL_READ && !(set->follow & FOLLOW_READS)))
		return 0;
	server = server_by(set);
	if (!server || (kind >= CALL_READ && !server->reads))
		return 0;
	call = this_call();
	if (!call || !syscall_arguments(&args, ctx[0]))
		return 0;
	call->key = connection_key(args.first);
	call->buffer = args.second;
	call->size = args.third;
	call->received = 0;
	call->sends = 0;
	call->message = number == NR_RECVMSG ? args.second : 0;
	call->steps = 0;
	switch (kind) {
	case CALL_RECEIVE:
		if (number == NR_RECVMSG)
			args.fourth = args.third; /* its flags */
		if (args.fourth & MSG_PEEK)
			return 0;
		/* fallthrough */
	case CALL_READ:
		if (first_piece(number, &call->buffer, &call->size))
			exit_receive(ctx, server, call, ctx[1], kind == CALL_READ);
		return 0;
	case CALL_ACCEPT:
		exit_accept(server, &args, ctx[1], ctx[0]);
		return 0;
	case CALL_CONNECT:
		/* A process that connects is the client on that descriptor. */
		set_connection(args.first, server, STATE_IGNORED, 0);
		return 0;
	case CALL_BIND:
		exit_bind(server, &args);
		return 0;
	case CALL_CLOSE:
		exit_close(ctx, server, call->key);
		return 0;
	default:
		exit_send(ctx, call, number, ctx[1]);
		return 0;
	}
}

/* Received bytes may belong to a TLS record: see socket_received. */
SEC("raw_tp/sys_exit")
int on_tls_receive(__u64 *ctx)
{
	struct call *call = this_call();
	struct connection *c = connection_of(call);
	__u64 length = 0, n;

	if (!c)
		return 0;
	n = call->received;
	choose_reader(c, call->buffer, call->size, n);
	asm volatile("" ::: "memory"); /* so that the verifier walks the rest once */
	if (c->reader == READER_IN_PLACE)
		length = receive_record(c, call->buffer, n);
	length = unknown_to_verifier(c, length);
	if (c->reader == READER_IN_PLACE) {
		c->bytes.seen += n - length; /* parse_received adds the whole record */
		call->received = length;
		if (!length && (c->operation != QUERY_TLS || c->phase != PHASE_REPLY))
			return 0;
	}
	handle_received(ctx, c, call);
	return 0;
}

/* include/linux/socket.h: the offset of msg_control, which its length follows, and the size of a cmsghdr. */
#define MSGHDR_CONTROL 32
#define CMSGHDR_SIZE 16
#define SOL_TLS 282

/* from_kernel_tls reports whether a recvmsg has returned a record's type, which OpenSSL asks of kernel TLS. */
static __always_inline int from_kernel_tls(__u64 message)
{
	__u64 control[2] = {};
	__u32 level = 0;

	return message && query_read(control, sizeof(control), message + MSGHDR_CONTROL) && control[1] >= CMSGHDR_SIZE &&
	       query_read(&level, sizeof(level), control[0] + sizeof(__u64)) && level == SOL_TLS;
}

SEC("raw_tp/sys_exit")
int on_admit_recv(__u64 *ctx)
{
	struct call *call = this_call();
	struct connection *c = connection_of(call);

	if (!c)
		return 0;
	if (!is_encrypted(c) && from_kernel_tls(call->message))
		c->state = STATE_TLS_UNREAD;
	if (!unknown_to_verifier(c, admit_received(c, c->hook.step.buffer, c->hook.step.extent))) {
		if (has_rule(c->slot, RULE_TLS_HELD))
			bpf_tail_call(ctx, &steps, STEP_HELD_RECEIVE);
		return 0;
	}
	if (!call->wanted)
		return 0;
	call->steps++;
	return dispatch(c->protocol, start_steps, ctx, c, call, c->hook.step.buffer, c->hook.step.extent);
}

SEC("raw_tp/sys_exit")
int on_admit_sent(__u64 *ctx)
{
	struct call *call = this_call();
	struct connection *c = connection_of(call);

	if (c && admit_sent(c, call->buffer, call->size, call->sent))
		run_reply(ctx, c);
	return 0;
}

/* reply handles a send: see process_send. */
static __always_inline int reply(__u64 *ctx, int traits)
{
	struct call *call = this_call();
	struct connection *c = connection_of(call);
	int known;

	if (!c)
		return 0;
	known = process_send(c, call->key, call->buffer, call->size, call->sent, traits);
	/* A TLS record is parsed at the first attempt to send it. */
	if (unlikely((__s64)ctx[1] < 0) && !(known & SENT_ALL))
		record_stall(c);
	if (known & SENT_MAYBE_ERROR) {
		c->hook.step.buffer = call->buffer;
		c->hook.step.extent = call->size < call->sent ? call->size : call->sent;
		c->hook.step.ended = known & SENT_ALL;
		bpf_tail_call(ctx, &steps, STEP_ERROR);
	}
	if (known & SENT_ALL)
		bpf_tail_call(ctx, &steps, STEP_FINISH);
	return 0;
}

SEC("raw_tp/sys_exit")
int on_reply(__u64 *ctx)
{
	return reply(ctx, TRAIT_SQL);
}

SEC("raw_tp/sys_exit")
int on_reply_redis(__u64 *ctx)
{
	return reply(ctx, TRAIT_COMMAND_NAMES);
}

SEC("raw_tp/sys_exit")
int on_reply_mongo(__u64 *ctx)
{
	return reply(ctx, TRAIT_BSON);
}

/* What was sent may end in an error: see check_trailing_error. */
SEC("raw_tp/sys_exit")
int on_refusal(__u64 *ctx)
{
	struct call *call = this_call();
	struct connection *c = connection_of(call);

	if (!c)
		return 0;
	check_trailing_error(c, c->hook.step.buffer, c->hook.step.extent);
	if (c->hook.step.ended)
		bpf_tail_call(ctx, &steps, STEP_FINISH);
	return 0;
}

/* resume_receive handles the received bytes that have ended a request, if there are any. */
static __always_inline int resume_receive(__u64 *ctx, struct connection *c, struct call *call)
{
	if (call->received)
		parse_received(ctx, c, call);
	else if (unlikely(c->deferred) && c->reader == READER_STACK)
		bpf_tail_call(ctx, &steps, STEP_HELD_BEGIN);
	return 0;
}

SEC("raw_tp/sys_exit")
int on_finish(__u64 *ctx)
{
	struct call *call = this_call();
	struct connection *c = connection_of(call);

	if (!c)
		return 0;
	finish(ctx, c, call->key);
	if (in_transaction(c))
		bpf_tail_call(ctx, &steps, STEP_TRANSACTION);
	return resume_receive(ctx, c, call);
}

SEC("raw_tp/sys_exit")
int on_transaction(__u64 *ctx)
{
	struct call *call = this_call();
	struct connection *c = connection_of(call);

	if (!c)
		return 0;
	track_transaction(c, call->key, unknown_to_verifier(c, digest_of(c, final_operation(c))));
	return resume_receive(ctx, c, call);
}

/*
 * A send waits for the client to read (net/core/stream.c). A non-blocking socket returns EAGAIN
 * instead. For a blocking socket, this is the only sign of the wait.
 */
SEC("kprobe/sk_stream_wait_memory")
int on_wait(struct pt_regs *here)
{
	__u32 zero = 0;
	__u64 *place = bpf_map_lookup_elem(&regs_place, &zero), regs, key;
	struct arguments args = {};
	struct connection *c;
	enum call_kind kind;

	if (!place || !*place)
		return 0;
	regs = stack_pointer(here) / STACK_SIZE * STACK_SIZE + *place;
	kind = call_kind(syscall_number(regs));
	if ((kind != CALL_SEND && kind != CALL_WRITE) || !syscall_arguments(&args, regs))
		return 0;
	key = connection_key(args.first);
	c = bpf_map_lookup_elem(&connections, &key);
	if (c)
		record_stall(c);
	return 0;
}

/*
 * The layout of this event changed with 6.1x kernels, so the agent gives the
 * offset. It cannot be an access of ctx, whose offsets must be constant.
 */
SEC("tracepoint/sched/sched_process_fork")
int on_fork(void *ctx)
{
	__u32 zero = 0, child = 0;
	struct query_settings *set = bpf_map_lookup_elem(&settings, &zero);

	if (!set || !(set->follow & FOLLOW_PIDS))
		return 0;
	bpf_probe_read(&child, sizeof(child), ctx + set->child_pid);
	track_child(child);
	return 0;
}

/* Remove the PID before it is reused. */
SEC("tracepoint/sched/sched_process_exit")
int on_exit(void *ctx __maybe_unused)
{
	forget_process(bpf_get_current_pid_tgid());
	return 0;
}
