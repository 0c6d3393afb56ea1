/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/*
 * tls/send.h: follows the records that a server sends. OpenSSL sends one at a time. Each is parsed at the
 * first attempt, because the server may move the plaintext before it tries again.
 */

#ifndef MOORING_PROBE_TLS_SEND_H
#define MOORING_PROBE_TLS_SEND_H

#include "tls/openssl.h"
#include "tls/receive.h"

/* is_alert reports whether a record of the given length at address at is an alert. TLS 1.3 hides the type. */
static __always_inline int is_alert(const struct tls_stream *s, __u64 at, __u64 length)
{
	if (s->overhead == OVERHEAD_13)
		return length == ALERT_LENGTH;
	return header_type(text_word(at, at + TLS_HEADER)) == TLS_ALERT;
}

/* drop_rejected drops the deferred record if the server answers it with an alert. It may have been damaged. */
QUERY_FUNCTION int drop_rejected(connection_arg of, __u64 at, __u64 extent)
{
	struct connection *c = connection_from_arg(of);
	struct tls_stream *s = stream_of(c);

	if (c && s && !c->first && is_alert(s, at, extent - TLS_HEADER))
		drop_deferred(c);
	return 0;
}

#ifndef QUERY_LEGACY
/* read_deferred_at_send is read_deferred before a send of extent bytes at address at. */
static __always_inline void read_deferred_at_send(struct connection *c, __u64 at, __u64 extent)
{
	if (extent <= TLS_HEADER + 2 + OVERHEAD_GCM)
		drop_rejected(connection_to_arg(c), at, extent);
	read_deferred(c, 0);
}
#endif

/* extend_reply times a send whose bytes are not parsed, and adds n to the size of the reply. */
QUERY_FUNCTION int extend_reply(connection_arg of, __u64 n)
{
	struct connection *c = connection_from_arg(of);

	if (!c)
		return 0;
	if (c->phase == PHASE_IDLE)
		count_stream(c, 0, n);
	else
		record_send(c, n);
	return 0;
}

/* The result of open_sent if the caller has to run search_stack, which does not fit on its stack, and try again. */
#define SEARCH_NEEDED (-1)

/* unread_reply times n sent bytes as the reply to an encrypted request. */
static __always_inline int unread_reply(struct connection *c, __u64 n)
{
	stop_reading(connection_to_arg(c));
	return extend_reply(connection_to_arg(c), n);
}

/* found_reply is the end of open_sent for a record whose plaintext, of the given size, was found. */
static __always_inline int found_reply(struct connection *c, struct tls_stream *s, __u64 length, __u64 size)
{
	/* While the cipher was unknown, the request was taken for a record without data. */
	if (unlikely(!s->overhead) && c->phase == PHASE_IDLE && c->state != STATE_TLS_READ)
		leave_unread(c, s);
	s->overhead = length - size;
	s->flags &= ~STREAM_OPENING;
	count_success(c, s);
	return c->state == STATE_TLS_READ ? (int)size : extend_reply(connection_to_arg(c), size);
}

/* is_control recognizes an alert or a key update among the records whose plaintext was not found. */
static __always_inline int is_control(const struct tls_stream *s, __u64 at, __u64 length)
{
	if (length == KEY_UPDATE_LENGTH)
		return s->overhead == OVERHEAD_13 && (s->flags & STREAM_VERIFIED) && s->penalty < PENALTY_LIMIT;
	return is_alert(s, at, length);
}

/*
 * open_sent handles an attempt to send extent bytes at address at, of which n were accepted. It returns the
 * size of the plaintext to parse, or 0, and sets c->temp to its address.
 */
QUERY_FUNCTION int open_sent(connection_arg of, __u64 at, __u64 extent, __u64 n, int searched)
{
	struct connection *c = connection_from_arg(of);
	struct tls_stream *s = stream_of(c);
	__u64 length = extent - TLS_HEADER, size;

	if (!c || !s)
		return c ? unread_reply(c, n) : 0;
	if (s->unsent == extent && !searched) {
		s->unsent -= n;
		return n ? extend_reply(connection_to_arg(c), 0) : 0;
	}
	s->unsent = extent - n;
	if ((s->flags & STREAM_HAS_BUFFER) && at < s->address + s->length && s->address < at + extent)
		distrust(c, s);
	size = s->penalty < PENALTY_LIMIT ? sent_plaintext(s, length, &c->temp) : 0;
	if (size && (!s->overhead || s->overhead == length - size))
		return found_reply(c, s, length, size);
	if (is_control(s, at, length))
		return 0;
	if (!searched && s->penalty < PENALTY_LIMIT)
		return SEARCH_NEEDED;
	if (may_end_handshake(s))
		return 0; /* a session ticket */
	count_failure(c, s);
	return unread_reply(c, extent);
}

#ifndef QUERY_LEGACY
/* find_sent is open_sent, with a search if that is needed. */
static __always_inline __u32 find_sent(struct connection *c, __u64 at, __u64 extent, __u64 n)
{
	int size = open_sent(connection_to_arg(c), at, extent, n, 0);

	if (size != SEARCH_NEEDED)
		return size;
	search_stack(c->key, extent - TLS_HEADER);
	return open_sent(connection_to_arg(c), at, extent, n, 1);
}
#endif

#endif
