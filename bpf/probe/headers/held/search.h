/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/* held/search.h: searches the stack of a sending thread, once per connection. System call mode uses steps.h instead. */

#ifndef MOORING_PROBE_HELD_SEARCH_H
#define MOORING_PROBE_HELD_SEARCH_H

#include "held/mongod.h"
#include "held/tidb.h"

/* search_for_tidb searches one block of the stack. The record that is being sent is at address sent. */
__noinline int search_for_tidb(connection_arg of, __u64 at, __u64 sent)
{
	for (int i = 0; i < BLOCK_WORDS; i++) {
		__u64 word = read_pointer(at + 8 * i);

		if (may_be_object(word) && may_be_tidb_client(word) && take_tidb_client(of, word, sent))
			return 1;
	}
	return 0;
}

/* search_for_reply returns the offset of the reply in one block of the stack, or -1. It saves the ID in c->temp. */
__noinline int search_for_reply(connection_arg of, __u64 offset, __u64 length)
{
	struct connection *c = connection_from_arg(of);
	struct mongod_buffer reply;

	for (int i = 0; c && i < BLOCK_WORDS; i++, offset += 8) {
		if (read_mongod_reply(&reply, offset, length)) {
			c->temp = reply.answered_id;
			return offset;
		}
	}
	return -1;
}

/* search_workflow searches what may be a workflow for the request with an ID. */
__noinline int search_workflow(connection_arg of, __u64 workflow, __u32 id)
{
	__u64 words[WORKFLOW_WORDS];

	if (!query_read(words, sizeof(words), workflow))
		return 0;
	for (int i = 0; i < WORKFLOW_WORDS; i++)
		if (may_be_object(words[i]) && take_mongod_work(of, workflow + 8 * i, workflow, id))
			return 1;
	return 0;
}

/* search_for_workflow searches one block of the stack. */
__noinline int search_for_workflow(connection_arg of, __u64 at, __u32 id)
{
	for (int i = 0; i < BLOCK_WORDS; i++) {
		__u64 word = read_pointer(at + 8 * i);

		if (may_be_object(word) && search_workflow(of, word, id))
			return 1;
	}
	return 0;
}

/* search_held saves what it finds in the stream. The record that is being sent is at address sent. */
__noinline int search_held(connection_arg of, __u64 sent)
{
	struct connection *c = connection_from_arg(of);
	struct held_stream *s = held_stream_of(c);
	__u64 stack = user_stack();
	int slot = -1;

	if (!c || !s)
		return 0;
	if (speaks_sql(c)) {
		for (int i = 0; i < STACK_BLOCKS; i++)
			if (search_for_tidb(of, stack + i * BLOCK_BYTES, sent))
				break;
		return 0;
	}
	for (int i = 0; i < STACK_BLOCKS && slot < 0; i++)
		slot = search_for_reply(of, i * BLOCK_BYTES, s->length);
	if (slot < 0)
		return 0;
	s->slot = slot;
	for (int i = 0; i < STACK_BLOCKS; i++)
		if (search_for_workflow(of, stack + i * BLOCK_BYTES, c->temp))
			break;
	return 0;
}

#endif
