/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/*
 * mongo/entry.h: the entry points (see protocol.h) for the MongoDB wire protocol. A message has a
 * header of four little-endian numbers (length, requestID, responseTo, opCode) and a body. The body of
 * OP_MSG has flags and sections, one of which is a BSON document whose first name is the command.
 * Servers receive the header separately, or read ahead.
 *
 * The parser examines only names, numbers and the lengths of values, and in a login only the user
 * name.
 */

#ifndef MOORING_PROBE_MONGO_ENTRY_H
#define MOORING_PROBE_MONGO_ENTRY_H

#include "mongo/reply.h"
#include "mongo/request.h"

#ifdef QUERY_LEGACY
#include "mongo/steps.h"
#else
static __always_inline int mongo_read_request(struct connection *c, __u64 at, __u64 n, int wanted)
{
	__u64 login = wanted ? mongo_read_message(connection_to_arg(c), at, n) : 0;

	if (login)
		mongo_read_login(connection_to_arg(c), login, at + n);
	return 0;
}

static __always_inline int mongo_count_rows(struct connection *c, __u64 at, __u64 extent,
					    __u64 n __maybe_unused)
{
	if (c->mongo.cursor_at) {
		mongo_read_cursor(connection_to_arg(c), c->mongo.cursor_at, at + extent);
		c->mongo.cursor_at = 0;
	}
	return 0;
}
#endif

/* The reply's length ends the request, because the server's next receive blocks until the client sends. */
static __always_inline int mongo_read_reply(struct connection *c, __u64 key __maybe_unused, __u64 at,
					    __u64 extent, __u64 n, int first, int starts __maybe_unused)
{
	if (first)
		mongo_reply(c, at, extent < n ? extent : n);
	if (c->phase != PHASE_REPLY || (c->flags & REQ_OPEN) || !c->mongo.size || c->out < c->mongo.size)
		return 0;
	return SENT_ALL;
}

static __always_inline int mongo_check(const struct connection *c, enum protocol_condition condition)
{
	return condition == WANTS_MORE_BYTES && (c->mongo.flags & MONGO_BODY_PENDING);
}

static __always_inline int mongo_handle(struct connection *c, enum protocol_event event,
					__u64 value __maybe_unused)
{
	if (event == ON_REQUEST_START) {
		c->mongo.flags = 0;
		c->mongo.size = 0;
	}
	return 0;
}

#define mongo_rejects_client(word) 0 /* the server closes silently */
#define mongo_read_unsolicited(c, at, extent, n, idle) 0
#define mongo_error_pattern 0
#define mongo_trailer_size(c, end, n) 0
#define mongo_read_error(c, start, at, end) 0

/* The offset of the opcode in a header. */
#define MONGO_OPCODE 12

/* The length of a message may look like a TLS record, so the opcode decides. */
#define mongo_resembles_tls(at, n) ((__u32)text_word((at) + MONGO_OPCODE, (at) + (n)) - 1 < MONGO_MSG)
#define mongo_frames_request(c, at, n) mongo_resembles_tls(at, n)
#define mongo_frames_reply(c, head, n) ((n) < MONGO_HEADER || little_endian((head) + MONGO_OPCODE) - 1 < MONGO_MSG)

/* mongo_streams recognizes a reply that more follow, as to a replica's exhaust cursor. */
#define mongo_streams(c, head) (little_endian((head) + MONGO_OPCODE) == MONGO_MSG && ((head)[MONGO_HEADER] & MONGO_MORE_TO_COME))

#endif
