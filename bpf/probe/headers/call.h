/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/* call.h: what the programs of system call mode pass to each other. See tail_calls.h. */

#ifndef MOORING_PROBE_CALL_H
#define MOORING_PROBE_CALL_H

#include "connection.h"

#ifdef QUERY_LEGACY
/* call is the system call that is being handled. */
struct call {
	__u64 key;      /* of its connection */
	__u64 buffer;   /* the first one */
	__u64 size;     /* of that buffer */
	__u64 received; /* bytes; 0 for any other call */
	__u64 sent;     /* likewise; inside TLS, of the plaintext */
	__u64 sends;    /* it is a send, even if that has failed */
	__u64 message;  /* address of the msghdr of a recvmsg; or 0 */
	__u64 wanted;   /* the result of record_receive, for on_admit_recv */

	/* The text that is being hashed: see text_steps.h. */
	__u64 text; /* its address; later that of its first keyword */
	__u64 end;  /* of the received part */
	__u64 length;
	__u64 word; /* the eight bytes at text */
	__u64 hash; /* or 0 if it was not read */
	__u32 is_prepared;
	__u32 resume;    /* the step that uses the hash */
	__u32 hash_step; /* the step that starts to compute it */

	__u32 steps;   /* tail calls so far, where a chain can get too long */
	__u64 head[3]; /* of the next message, if a step has read it for the next one */

	/* The search for a reply's plaintext: see tls/steps.h. */
	__u64 stack; /* the thread's stack pointer */
	__u64 stack_at;
	__u64 object; /* the last one that may be OpenSSL's */
	__u64 object_at;
	__u64 piece; /* bytes that a step has searched; in held/steps.h, the ID that is sought */
	__s64 found; /* the result of find_held */
};

/* No other chain runs on a CPU before the current one has ended (include/trace/bpf_probe.h). */
struct {
	__uint(type, BPF_MAP_TYPE_PERCPU_ARRAY);
	__uint(max_entries, 1);
	__type(key, __u32);
	__type(value, struct call);
} calls SEC(".maps");

static __always_inline struct call *this_call(void)
{
	__u32 zero = 0;

	return bpf_map_lookup_elem(&calls, &zero);
}

static __always_inline __u64 user_stack(void)
{
	const struct call *call = this_call();

	return call ? call->stack : 0;
}

/* defer_text leaves a text to the steps that follow the parser: see copy_text and hash_deferred. */
static __always_inline void defer_text(struct connection *c, __u64 text, __u64 end, __u64 length, __u32 is_prepared)
{
	struct call *call = this_call();

	if (!call)
		return;
	call->text = text;
	call->end = end;
	call->length = length;
	call->is_prepared = is_prepared;
	c->flags |= REQ_TEXT_DEFERRED;
}
#endif

#endif
