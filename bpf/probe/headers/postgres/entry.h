/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/*
 * postgres/entry.h: the entry points (see protocol.h) for version 3 of the PostgreSQL protocol
 * ("Message Formats" in its manual). Only the types of authentication messages are read.
 */

#ifndef MOORING_PROBE_POSTGRES_ENTRY_H
#define MOORING_PROBE_POSTGRES_ENTRY_H

#include "postgres/reply.h"
#include "postgres/request.h"

#ifdef QUERY_LEGACY
#include "postgres/steps.h"
#else
static __always_inline int pg_read_request(struct connection *c, __u64 at, __u64 n, int wanted)
{
	__u64 took;

	if (unlikely(c->pg.flags & PG_COPY_IN)) {
		took = pg_skip_copy(connection_to_arg(c), at, n);
		if (c->pg.flags & PG_COPY_IN) { /* only data, which may look like a request */
			if (c->phase == PHASE_IDLE)
				c->statements = 1; /* its Sync gets a reply: see is_unparsed */
			return 0;
		}
		at += took;
		n -= took;
	}
	if (unlikely(!wanted))
		return 0;
	if (unlikely(c->pg.flags & PG_CUT_BIND))
		pg_resume_bind(connection_to_arg(c), at, at + n);
	took = pg_seek_message(NULL, c, c->key, &at, &n) ? pg_read_message(connection_to_arg(c), at, n) : 0;
	if (took && took < n)
		pg_read_messages(connection_to_arg(c), at + took, n - took);
	if (unlikely(c->answered != c->queued) && !(c->pg.flags & PG_PIPELINED))
		pg_start_pipeline(connection_to_arg(c));
	return 0;
}
#endif

static __always_inline int pg_read_reply(struct connection *c, __u64 key __maybe_unused, __u64 at,
					 __u64 extent, __u64 n, int first __maybe_unused, int starts)
{
	if (unlikely(extent > n))
		extent = n;
	if (unlikely((c->pg.flags & (PG_LOST | PG_LOSS_COUNTED)) == PG_LOST)) {
		c->pg.flags |= PG_LOSS_COUNTED;
		count_unparsed(c);
	}
	if (likely(starts))
		pg_reply_start(c, at, extent);
	if (is_ignored(c))
		return 0;
	return extent == n ? pg_reply_end(c, at, n) : 0;
}

static __always_inline int pg_check(const struct connection *c, enum protocol_condition condition)
{
	switch (condition) {
	case WANTS_MORE_BYTES:
		return (c->flags & CONN_TLS_REQUESTED) || !((c->pg.flags & PG_LOST) | (c->flags & REQ_OPEN));
	case REQUEST_INCOMPLETE: /* the server has answered the first parts of a pipeline */
		return ((c->pg.flags & PG_PARTIAL) || c->pg.remaining || c->pg.header_size) &&
		       !(c->pg.flags & PG_LOST);
#ifndef QUERY_LEGACY
	case REQUEST_SKIPPED:
		return pg_is_skipped(c);
#endif
	case WAITS_FOR_CLIENT: /* between two messages of a pipeline */
		return c->phase != PHASE_IDLE && !c->pg.remaining && !c->pg.header_size &&
		       (c->pg.flags & (PG_PARTIAL | PG_LOST)) == PG_PARTIAL && !(c->flags & REQ_OPEN);
	case REPLY_INCOMPLETE: /* ReadyForQuery would have finished the request */
		return !(c->pg.flags & PG_LOST);
	case HAS_NO_STATEMENT:
		return !c->statements;
	case ONLY_PREPARES:
		return !(c->pg.flags & (PG_DIRECT | PG_EXECUTED));
	case ONLY_FETCHES:
		return (c->pg.flags & (PG_DIRECT | PG_EXECUTED | PG_CANDIDATE)) == PG_EXECUTED;
	default:
		return 0;
	}
}

static __always_inline int pg_handle(struct connection *c, enum protocol_event event,
				     __u64 value __maybe_unused)
{
	switch (event) {
	case ON_REQUEST_START:
		c->pg.flags &= PG_COPY_IN;
		c->pg.remaining = 0;
		c->pg.header_size = 0;
		c->pg.row_limit = 0;
		return 0;
#ifndef QUERY_LEGACY
	case ON_NAMED_TEXT:
		pg_name_text(c, value);
		return 0;
	case ON_COUNTED:
		if (unlikely(c->answered != c->queued))
			pg_next_request(c);
		return 0;
	case ON_SKIPPED:
		return pg_skip_requests(connection_to_arg(c), value);
#endif
	case ON_UNREAD:
		c->pg.flags |= PG_DIRECT | PG_LOST;
		return 0;
	case ON_TLS_TEXT_LOST:
		c->pg.flags = (c->pg.flags & ~(PG_CUT_BIND | PG_COPY_IN)) | PG_DIRECT | PG_LOST;
		c->pg.remaining = 0;
		c->pg.header_size = 0;
		c->pg.row_limit = 0;
		c->pg.head = 0;
		c->pg.bound = 0;
		c->pg.bound_text = 0;
		return 0;
	default:
		return 0;
	}
}

#define pg_rejects_client(word) 0 /* the server receives first */
#define pg_resembles_tls(at, n) 0
#define pg_count_rows(c, at, extent, n) 0

static __always_inline int pg_read_unsolicited(struct connection *c, __u64 at, __u64 extent, __u64 n,
					       int idle)
{
	if (idle && (c->flags & CONN_UNSYNCED) && extent >= n)
		pg_resync(c, at, n);
	return 0;
}

/* A type, a length below 65536, and the severity. An error has zero bytes only between its fields. */
#define pg_error_pattern ERROR_PATTERN(1, 0, 2, 0, 5, 'S')

static __always_inline int pg_trailer_size(const struct connection *c __maybe_unused, __u64 end, __u64 n)
{
	__u64 ready = 0;

	return n > 6 && query_read(&ready, 5, end - 6) && ready == PG_READY ? 6 : 0;
}

/* pg_read_error records the message at address at if it is an error that ends at end. */
static __always_inline int pg_read_error(struct connection *c, __u64 start __maybe_unused, __u64 at, __u64 end)
{
	__u8 head[8] = {};

	if (!query_read(head, 5, at) || at + 1 + big_endian(head + 1) != end)
		return 0;
	if (head[0] == 'E') {
		c->error = 1;
		c->code = pg_code(at + 5, end);
	} else {
		c->pg.last[2] |= PG_NOTICE_MARK;
	}
	return 0;
}

static __always_inline int pg_frames_request(const struct connection *c, __u64 at, __u64 n)
{
	__u8 head[8] = {};

	if (!query_read_max(head, 5, n, at))
		return 0;
	if (c->flags & CONN_TLS_REQUESTED)
		return n >= 5 && big_endian(head) == n;
	/* A message that ends in these bytes must still be followed by another. */
	if (c->sent && pg_may_start_request(head[0] | head[1] << 8)) {
		__u64 size = 1 + (__u64)big_endian(head + 1);

		return n < 5 || (size >= 5 && (size >= n || (__u16)(text_word(at + size, at + n) - 'A') <= 'z' - 'A'));
	}
	return n >= 5 && is_letter(head[0]) && pg_is_whole_request(head, at, n);
}

/* pg_frames_reply checks a type and a length of less than 16 MiB. Only a fetch can start with a longer row. */
static __always_inline int pg_frames_reply(const struct connection *c, const __u8 *head, __u64 n)
{
	if (n == 1 && (c->flags & CONN_TLS_REQUESTED))
		return head[0] == 'N'; /* the server declines encryption */
	return (is_letter(head[0]) || is_digit(head[0])) && (!head[1] || (head[0] == 'D' && (c->pg.flags & PG_EXECUTED)));
}

/* pg_streams recognizes CopyData, which carries replication and backups. */
#define pg_streams(c, head) ((head)[0] == 'd' && !(head)[1])

#endif
