//go:build ignore
// SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause

/* query_probe_test: runs parts of the statement probe for tests. */

#include <linux/bpf.h>

#include <bpf/bpf_core_read.h>
#include <bpf/bpf_helpers.h>

static __always_inline int query_read(void *dst, __u32 size, __u64 at)
{
	return bpf_probe_read_user(dst, size, (const void *)at) == 0;
}

static __always_inline long query_read_string(void *dst, __u32 size, __u64 at)
{
	return bpf_probe_read_user_str(dst, size, (const void *)at);
}

#define user_stack() 0

#include "socket.h"
#include "states.h"

char probe_license[] SEC("license") = "Dual BSD/GPL";

/* Returns the native and, in the low byte, the classic bucket of a duration in ns. */
SEC("raw_tp/mooring_test")
int on_duration(__u64 *ctx)
{
	return native_bucket(ctx[0]) << 8 | classic_bucket(ctx[0]);
}

/* Returns the operation of a text, given its address, its size and whether it is MySQL's. */
SEC("raw_tp/mooring_test")
int on_text(__u64 *ctx)
{
	struct connection c = {};
	__u64 end = ctx[0] + ctx[1];

	set_operation(&c, operation_of(text_word(ctx[0], end), ctx[0], end, ctx[2]));
	return c.operation;
}

/* The test's own connection, which has the key 1. */
static __always_inline struct connection *conversation(void)
{
	__u64 key = 1;

	return bpf_map_lookup_elem(&connections, &key);
}

/* Parses received bytes, given their address and size, and returns the phase. */
SEC("raw_tp/mooring_test")
int on_request(__u64 *ctx)
{
	struct connection *c = conversation();
	int wanted;

	if (!c)
		return -1;
	if (c->phase != PHASE_IDLE)
		finish_previous(c, ctx[1]);
	wanted = record_receive(c, ctx[1]);
	if (admit_received(connection_to_arg(c), ctx[0], ctx[1]))
		parse_received(c, ctx[0], ctx[1], wanted);
	return c->phase;
}

/* Does the same for sent bytes. */
SEC("raw_tp/mooring_test")
int on_reply(__u64 *ctx)
{
	struct connection *c = conversation();

	if (!c)
		return -1;
	read_sent(c, ctx[0], ctx[1], ctx[1]);
	return c->phase;
}

/* Sets the request's text, given its address and size. */
SEC("raw_tp/mooring_test")
int on_hash(__u64 *ctx)
{
	struct connection *c = conversation();

	if (c)
		c->text = capture_text(c, ctx[0], ctx[0] + ctx[1], ctx[1]);
	return 0;
}
