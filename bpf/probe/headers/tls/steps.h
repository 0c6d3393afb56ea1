/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/*
 * tls/steps.h: the programs of system call mode that parse a deferred record and find a reply's plaintext.
 *
 * A chain of tail calls does not return, and a long request needs most of one. So the call that finds a deferred
 * record only parses that. A second hook, on_repeat, then starts another chain for the call itself.
 */

#ifndef MOORING_PROBE_TLS_STEPS_H
#define MOORING_PROBE_TLS_STEPS_H

#include "tail_calls.h"
#include "tls/send.h"

/* The threads that are between the two hooks. Newer kernels can move a thread to another CPU there. */
struct {
	__uint(type, BPF_MAP_TYPE_HASH);
	__uint(max_entries, 1024);
	__type(key, __u64);
	__type(value, __u8);
} repeats SEC(".maps");

/* request_repeat has on_repeat start a second chain for this call, and reports whether it will. */
static __always_inline int request_repeat(void)
{
	__u64 thread = bpf_get_current_pid_tgid();
	__u8 none = 0;

	return !bpf_map_update_elem(&repeats, &thread, &none, BPF_ANY);
}

/* divert_deferred does not return if the call has to wait for the connection's deferred record. */
static __always_inline void divert_deferred(void *ctx, struct connection *c)
{
	if (!is_deferred(c))
		return;
	if (request_repeat())
		bpf_tail_call(ctx, &steps, STEP_TLS_OPEN);
	c->deferred = 0;
	leave_unread(c, NULL);
}

/* The agent attaches this after on_syscall, once a server needs it. */
SEC("raw_tp/sys_exit")
int on_repeat(__u64 *ctx)
{
	__u64 thread = bpf_get_current_pid_tgid();

	if (bpf_map_lookup_elem(&repeats, &thread) && !bpf_map_delete_elem(&repeats, &thread))
		bpf_tail_call(ctx, &steps, STEP_SYSCALL);
	return 0;
}

SEC("raw_tp/sys_exit")
int on_tls_open(__u64 *ctx)
{
	struct call *call = this_call();
	struct connection *c = connection_of(call);
	__u64 opened, at;

	if (!c)
		return 0;
	if (call->sends)
		drop_rejected(c, call->buffer, call->size);
	opened = open_deferred(c, !call->sends && (__s64)ctx[1] > 0 ? call->buffer : 0);
	at = c->temp;
	opened = unknown_to_verifier(c, opened);
	if (opened & PLAINTEXT_WANTED)
		dispatch(c->protocol, start_steps, ctx, c, call, at, (__u16)opened);
	return 0;
}

SEC("raw_tp/sys_exit")
int on_tls_send(__u64 *ctx)
{
	struct call *call = this_call();
	struct connection *c = connection_of(call);
	struct pt_regs regs;
	int size;

	if (!c || !kernel_read(&regs, sizeof(regs), ctx[0]))
		return 0;
	call->stack = regs_stack(&regs);
	size = open_sent(c, call->buffer, call->size, call->sent, call->steps != 0);
	if (size == SEARCH_NEEDED) {
		call->stack_at = call->stack;
		call->object = 0;
		call->steps = 1;
		bpf_tail_call(ctx, &steps, STEP_TLS_STACK);
	} else if (size) {
		call->buffer = c->temp;
		call->size = call->sent = size;
		run_reply(ctx, c);
	} else if ((__s64)ctx[1] < 0) {
		record_stall(c);
	}
	return 0;
}

/* The tail calls that a search may take. The others are for the reply. */
#define SEARCH_STEPS (MAX_STEPS - 8)

/* continue_search runs a step of the search, or gives up. */
static __always_inline int continue_search(void *ctx, struct call *call, __u32 step)
{
	if (++call->steps > SEARCH_STEPS || (step == STEP_TLS_STACK && call->stack_at - call->stack >= STACK_BYTES))
		step = STEP_TLS_SEND;
	bpf_tail_call(ctx, &steps, step);
	return 0;
}

/* The smallest page size. A piece of memory ends with its page, because the next may be absent. */
#define PAGE_BYTES 4096

#define STACK_PIECE 96 /* words */

/* Searches one piece of the stack for a record_template, or a pointer to the SSL object: see search_block. */
SEC("raw_tp/sys_exit")
int on_tls_stack(__u64 *ctx)
{
	struct call *call = this_call();
	struct tls_stream *s = stream_of(connection_of(call));
	struct text_event *memory = text_scratch();
	__u64 size, word = 0, text, version;
	volatile __u64 *words;

	if (!s || !memory)
		return 0;
	version = s->version;
	words = (__u64 *)memory->text;
	__builtin_memset((__u64 *)memory->text, 0, 8 * STACK_PIECE);
	size = PAGE_BYTES - call->stack_at % PAGE_BYTES;
	at_most(size, 8 * STACK_PIECE);
	call->piece = size;
	if (!query_read(memory->text, size, call->stack_at))
		return continue_search(ctx, call, STEP_TLS_SEND);
#pragma unroll
	for (__u64 i = 0; i < STACK_PIECE; i++) {
		word = words[i];
		if (word >> 32 == version || (may_be_object(word) && word != call->object && has_tls_version(version, word))) {
			*(volatile __u64 *)&call->piece = 8 * i + 8;
			break;
		}
		word = 0;
	}
	asm volatile("" ::: "memory"); /* so that the verifier walks the rest once */
	call->stack_at += call->piece;
	if (word >> 32 == version && read_template(s, call->stack_at - 8, call->size - TLS_HEADER, &text)) {
		s->template_offset = call->stack_at - 8 - call->stack;
		s->pending_write = 0;
		return continue_search(ctx, call, STEP_TLS_SEND);
	}
	if (!word || word >> 32 == version)
		return continue_search(ctx, call, STEP_TLS_STACK);
	call->object = call->object_at = word;
	return continue_search(ctx, call, STEP_TLS_OBJECT);
}

/* Searches one page of what may be an SSL object for the pending_write: see search_object. */
SEC("raw_tp/sys_exit")
int on_tls_object(__u64 *ctx)
{
	struct call *call = this_call();
	struct tls_stream *s = stream_of(connection_of(call));
	struct text_event *memory = text_scratch();
	__u64 size, address, at, text, offset = 0;

	if (!s || !memory)
		return 0;
	size = PAGE_BYTES - call->object_at % PAGE_BYTES;
	if (call->object_at - call->object >= OBJECT_BYTES || !query_read_max(memory->text, PAGE_BYTES, size, call->object_at))
		return continue_search(ctx, call, STEP_TLS_STACK);
	address = s->address;
#pragma unroll
	for (__u64 i = 0; i < PAGE_BYTES / 8; i++) {
		if (((volatile __u64 *)memory->text)[i] == address)
			break;
		asm volatile("%0 += 8" : "+r"(offset));
	}
	*(volatile __u64 *)&call->piece = offset;
	asm volatile("" ::: "memory"); /* so that the verifier walks the rest once */
	at = call->object_at + call->piece;
	if (call->piece < size && read_pending_write(s, at, call->size - TLS_HEADER, &text)) {
		s->pending_write = at;
		return continue_search(ctx, call, STEP_TLS_SEND);
	}
	call->object_at += call->piece < size ? call->piece + 8 : size;
	return continue_search(ctx, call, STEP_TLS_OBJECT);
}

#endif
