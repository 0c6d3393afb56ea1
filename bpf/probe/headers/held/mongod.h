/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/*
 * held/mongod.h: finds the request that mongod or mongos executes, and the reply that it is sending.
 *
 * The stack of the sending thread has the address and the size of the reply. It also points to the SessionWorkflow,
 * whose WorkItem has the request (src/mongo/transport/session_workflow.cpp). The two are recognized because they point
 * to each other. Other pointers nearby lead to stored documents, which can have any content.
 */

#ifndef MOORING_PROBE_HELD_MONGOD_H
#define MOORING_PROBE_HELD_MONGOD_H

#include "held/stream.h"

/* The start of WorkItem. */
struct mongod_work {
	__u64 workflow;
	__u64 request; /* mongod_buffer */
};

/* The start of a SharedBuffer (src/mongo/util/shared_buffer.h) with a message. */
struct mongod_buffer {
	__u32 references;
	__u32 capacity;
	__u32 size;
	__u32 id;
	__u32 answered_id;
	__u32 opcode;
	__u32 flags;
};

#define MONGOD_MESSAGE_AT __builtin_offsetof(struct mongod_buffer, size)

/* asio::const_buffer. */
struct asio_buffer {
	__u64 data;
	__u64 size;
};

/* The words at the start of the workflow among which one points to the WorkItem. */
#define WORKFLOW_WORDS 16

/* Each document of a batch can have a reference. A buffer that was freed starts with 0, or with a pointer. */
#define REFERENCES_MAX (1 << 24)

/* MaxMessageSizeBytes. */
#define MONGO_MESSAGE_MAX 48000000

/* What CBC with SHA-384 can add to the plaintext of a record. */
#define OVERHEAD_MAX 80

/* read_mongod_buffer reports whether the buffer at address at is in use, and has a whole message. */
static __always_inline int read_mongod_buffer(struct mongod_buffer *b, __u64 at)
{
	return query_read(b, sizeof(*b), at) && b->references - 1 < REFERENCES_MAX && b->size > MONGO_HEADER &&
	       b->size <= b->capacity && b->size <= MONGO_MESSAGE_MAX;
}

/* first_overhead returns what a record of the given length adds, if it starts a message of that size. */
static __always_inline __u64 first_overhead(__u64 size, __u64 length)
{
	return length - (size < RECORD_TEXT_MAX ? size : RECORD_TEXT_MAX);
}

/* starts_message reports whether a record of the given length can start a message of that size. */
static __always_inline int starts_message(__u64 size, __u64 length)
{
	return first_overhead(size, length) - TLS_TAG <= OVERHEAD_MAX - TLS_TAG;
}

/* read_mongod_reply reads the reply that the words at an offset in the stack describe, if the record starts it. */
static __always_inline __u64 read_mongod_reply(struct mongod_buffer *reply, __u64 offset, __u64 length)
{
	struct asio_buffer sent;

	if (!query_read(&sent, sizeof(sent), user_stack() + offset) || !starts_message(sent.size, length) ||
	    !read_mongod_buffer(reply, sent.data - MONGOD_MESSAGE_AT) || reply->size != sent.size)
		return 0;
	if (reply->opcode != MONGO_MSG && reply->opcode != MONGO_REPLY && reply->opcode != MONGO_COMPRESSED)
		return 0;
	return sent.data;
}

/* read_mongod_request reads the request of a WorkItem, and returns its address or 0. */
static __always_inline __u64 read_mongod_request(struct mongod_buffer *request, __u64 work)
{
	__u64 at = read_pointer(work + __builtin_offsetof(struct mongod_work, request));

	return read_mongod_buffer(request, at) ? at + MONGOD_MESSAGE_AT : 0;
}

/* take_mongod_work saves the reference at address anchor, if it is that of a workflow to the request with an ID. */
QUERY_FUNCTION int take_mongod_work(connection_arg of, __u64 anchor, __u64 workflow, __u32 id)
{
	struct held_stream *s = held_stream_of(connection_from_arg(of));
	__u64 work = read_pointer(anchor);
	struct mongod_buffer request;

	if (!s || read_pointer(work) != workflow || !read_mongod_request(&request, work) || request.id != id)
		return 0;
	s->anchor = anchor;
	return 1;
}

/* mongod_find describes a record with data that is being sent, whose body has the given length: see FOUND_SAME. */
static __always_inline int mongod_find(struct connection *c, struct held_stream *s, __u64 length, int searched)
{
	struct mongod_buffer request, reply;
	__u64 sent, found;

	/* Only the first record of a reply shows which request it answers. */
	if ((s->flags & HELD_STREAMING) || (c->phase == PHASE_REPLY && c->operation == QUERY_TLS))
		return FOUND_NOTHING;
	sent = s->anchor ? read_mongod_reply(&reply, s->slot, length) : 0;
	found = sent ? read_mongod_request(&request, read_pointer(s->anchor)) : 0;
	if (!found || request.id != reply.answered_id)
		return ask_for_search(c, s, searched);
	if (reply.opcode == MONGO_MSG && (reply.flags & MONGO_MORE_TO_COME))
		s->flags |= HELD_STREAMING;
	s->reply = sent;
	s->reply_size = reply.size;
	s->overhead = first_overhead(reply.size, length);
	/* Without a request, it belongs to a stream. */
	if (reply.opcode == MONGO_COMPRESSED)
		return c->phase == PHASE_REQUEST ? FOUND_PACKED : FOUND_SAME;
	if (!s->replied && !is_pending(c) && !is_opening(c, s) && found == s->request)
		return FOUND_SAME; /* the agent has had it parsed */
	s->request = found;
	return was_received(s, request.size) ? (int)request.size : FOUND_UNREAD;
}

#endif
