//go:build ignore
// SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause

/*
 * query_tls: reads a server's TLS plaintext with uprobes on its libssl, or from the agent's copy of a record.
 *
 * It is loaded on demand, and shares the maps of query_core or query_socket. The plaintext goes to the
 * state machine in place of the socket's bytes, so the same rules apply: only the names of a login are
 * read.
 *
 * A uprobe traps in every process that maps its file, so each program first checks that the process
 * belongs to a server with RULE_TLS_TEXT.
 */

#include <linux/bpf.h>

#include <bpf/bpf_core_read.h>
#include <bpf/bpf_helpers.h>

#include "kernel_net.h"

static __always_inline int query_read(void *dst, __u32 size, __u64 at)
{
	return bpf_probe_read_user(dst, size, (const void *)at) == 0;
}

static __always_inline long query_read_string(void *dst, __u32 size, __u64 at)
{
	return bpf_probe_read_user_str(dst, size, (const void *)at);
}

#include "kernel_syscall.h"
#include "socket.h"

/* This program never searches a stack. */
#define user_stack() 0

#include "held/overdue.h"

char query_license[] SEC("license") = "Dual BSD/GPL";

struct tls_session {
	__u64 address; /* of the SSL object */
	__u64 process;
};

/* The connection of each session, for calls that need nothing from the socket. */
struct {
	__uint(type, BPF_MAP_TYPE_LRU_HASH);
	__uint(max_entries, SIZED_AT_LOAD);
	__type(key, struct tls_session);
	__type(value, __u64);
} tls_sessions SEC(".maps");

/* Counts the runs of these programs. Each run is a trap. */
struct {
	__uint(type, BPF_MAP_TYPE_PERCPU_ARRAY);
	__uint(max_entries, 1);
	__type(key, __u32);
	__type(value, __u64);
} tls_traps SEC(".maps");

static __always_inline void count_trap(void)
{
	__u32 zero = 0;
	__u64 *n = bpf_map_lookup_elem(&tls_traps, &zero);

	if (n)
		*n += 1;
}

static __always_inline int enter(__u64 session, __u64 text, __u64 count)
{
	struct tls_call call = {.session = session, .text = text, .count = count};
	__u64 thread = bpf_get_current_pid_tgid();
	__u32 zero = 0;
	struct query_settings *set = bpf_map_lookup_elem(&settings, &zero);
	struct server *server;

	count_trap();
	server = set ? server_by(set) : NULL;
	if (!server || !has_tls_text(server->slot))
		return 0;
	call.slot = server->slot;
	if (bpf_map_update_elem(&tls_calls, &thread, &call, BPF_ANY))
		count_untracked(call.slot, LOSS_CONNECTIONS_FULL);
	return 0;
}

/* session_connection sets the connection of a call, or leaves 0 if it is unknown. */
static __always_inline void session_connection(struct tls_call *call)
{
	struct tls_session session = {
		.address = call->session,
		.process = bpf_get_current_pid_tgid() >> 32,
	};
	__u64 *known = bpf_map_lookup_elem(&tls_sessions, &session);

	if (known && (!call->connection || call->connection == *known))
		call->connection = *known;
	else if (call->connection)
		bpf_map_update_elem(&tls_sessions, &session, &call->connection, BPF_ANY);
}

/*
 * leave saves the byte count and the connection of the thread's call, which returned result. It is a
 * global function, because the parsers leave little stack space.
 */
__noinline int leave(__s32 result)
{
	__u64 thread = bpf_get_current_pid_tgid(), n;
	struct tls_call *call;

	count_trap();
	call = bpf_map_lookup_elem(&tls_calls, &thread);
	if (!call)
		return 0;
	n = result > 0 ? result : 0;
	if (n && call->count && !query_read(&n, sizeof(n), call->count))
		n = 0;
	call->count = n;
	if (n)
		session_connection(call);
	return 0;
}

/* pop_call removes the call that leave has completed. n stays 0 if there is nothing to read. */
static __always_inline void pop_call(__u64 *key, __u64 *text, __u64 *n)
{
	__u64 thread = bpf_get_current_pid_tgid();
	struct tls_call *call = bpf_map_lookup_elem(&tls_calls, &thread);

	if (!call)
		return;
	*key = call->connection;
	*text = call->text;
	*n = call->count;
	bpf_map_delete_elem(&tls_calls, &thread);
}

/* plain_connection returns a connection if its plaintext is being read. */
static __always_inline struct connection *plain_connection(__u64 key)
{
	struct connection *c = bpf_map_lookup_elem(&connections, &key);

	return c && c->reader == READER_UPROBES && has_tls_text(c->slot) ? c : NULL;
}

/* SSL_read and SSL_write have the same arguments. */
SEC("uprobe")
int on_tls_call(struct pt_regs *regs)
{
	return enter(function_first(regs), function_second(regs), 0);
}

/* SSL_read_ex and SSL_write_ex have one more. */
SEC("uprobe")
int on_tls_call_ex(struct pt_regs *regs)
{
	return enter(function_first(regs), function_second(regs), function_fourth(regs));
}

SEC("uretprobe")
int on_tls_read(struct pt_regs *regs)
{
	__u64 key = 0, text = 0, n = 0;
	struct connection *c;
	int wanted;

	leave(function_result(regs));
	pop_call(&key, &text, &n);
	c = plain_connection(key);
	if (!c || !n)
		return 0;
	if (c->phase != PHASE_IDLE)
		finish_previous(c, n);
	wanted = record_receive(c, n);
	if (c->state != STATE_TLS_READ) {
		if (!start_reading(connection_to_arg(c), text, n))
			return leave_unread(c, NULL);
		wanted = 1;
	}
	parse_received(c, text, n, wanted);
	return 0;
}

SEC("uretprobe")
int on_tls_write(struct pt_regs *regs)
{
	__u64 key = 0, text = 0, n = 0;
	struct connection *c;

	leave(function_result(regs));
	pop_call(&key, &text, &n);
	c = plain_connection(key);
	if (c && n)
		read_sent(c, text, n, n);
	return 0;
}

/* The address may be reused for a session in which the server is the client. */
SEC("uprobe")
int on_tls_free(struct pt_regs *regs)
{
	struct tls_session session = {
		.address = function_first(regs),
		.process = bpf_get_current_pid_tgid() >> 32,
	};

	count_trap();
	bpf_map_delete_elem(&tls_sessions, &session);
	return 0;
}

/* The agent runs this program with a connection's key and the address of its own copy of the deferred record. */
SEC("raw_tp")
int on_tls_overdue(__u64 *ctx)
{
	__u64 key = ctx[0], copy = ctx[1];
	struct connection *c = bpf_map_lookup_elem(&connections, &key);

	if (!c || !lock_overdue(key))
		return 0;
	parse_record(c, open_copy(key, copy));
	unlock_overdue(key);
	return 0;
}

/* It runs this one with a key, the start of the request, and the origin, size and address of its copy of that. */
SEC("raw_tp")
int on_held_overdue(__u64 *ctx)
{
	__u64 key = ctx[0];
	struct connection *c = bpf_map_lookup_elem(&connections, &key);
	__u32 size;

	if (!c || !lock_held(key))
		return 0;
	size = open_held_copy(key, ctx[1], ctx[2], ctx[3]);
	if (size)
		parse_received(c, ctx[4], size, 1);
	bpf_map_delete_elem(&tls_locks, &key);
	return 0;
}

/* Attached to a function of the agent, to check that uprobes fire and to measure their cost. */
SEC("uprobe")
int on_tls_trial(struct pt_regs *regs __maybe_unused)
{
	count_trap();
	return 0;
}
