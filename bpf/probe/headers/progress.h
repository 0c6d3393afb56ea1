/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/* progress.h: notes how far a connection gets, and the signs of its failure. query_outcome.bpf.c judges them. */

#ifndef MOORING_PROBE_PROGRESS_H
#define MOORING_PROBE_PROGRESS_H

#include "maps.h"

/* The values of connection.stage. The numbers match stageNames in outcomes.go. */
enum connection_stage {
	STAGE_ACCEPTED,
	STAGE_HANDSHAKE,
	STAGE_LOGIN,
	STAGE_STATEMENTS,
	STAGES,
};

/* A bit of connection.stage: a request was counted since the last audit of the connection's bytes. */
#define STAGE_COUNTED 4

/* Bits of connection.ending. */
#define ENDING_FIRST_RECORD 1 /* the client has sent its first encrypted record */
#define ENDING_LATER_RECORD 2 /* either side has sent another */
#define ENDING_CLIENT_ALERT 4 /* that side has rejected the handshake */
#define ENDING_SERVER_ALERT 8
#define ENDING_ALERT (ENDING_CLIENT_ALERT | ENDING_SERVER_ALERT)
#define ENDING_REFUSED 16 /* the last login has failed */

static __always_inline __u8 stage_of(const struct connection *c)
{
	return c->stage & ~STAGE_COUNTED;
}

/* note_statement is called for a statement that is counted, or left untimed on purpose. */
static __always_inline void note_statement(struct connection *c)
{
	c->stage = STAGE_STATEMENTS | STAGE_COUNTED;
}

/* note_login is called for a login that is counted. One with an unknown result may have been only a handshake. */
static __always_inline void note_login(struct connection *c, int unclear)
{
	if (!unclear && stage_of(c) < STAGE_LOGIN)
		c->stage = STAGE_LOGIN;
	c->stage |= STAGE_COUNTED;
	c->ending = (c->ending & ~ENDING_REFUSED) | (c->error ? ENDING_REFUSED : 0);
}

/* No error with which a server ends a session is longer. */
#define FAREWELL_MAX 512

static __always_inline int may_be_farewell(const struct connection *c, __u64 n)
{
	return speaks_sql(c) && n <= FAREWELL_MAX;
}

/* expect_farewell prepares for an error in n bytes that an idle server sends. It returns whether to look for one. */
static __always_inline int expect_farewell(struct connection *c, __u64 n)
{
	if (!may_be_farewell(c, n))
		return 0;
	c->error = 0;
	c->code = 0;
	c->out = 0;
	return 1;
}

/* has_farewell reports whether the server's last message was an error that answered no request. */
static __always_inline int has_farewell(const struct connection *c)
{
	return c->phase == PHASE_IDLE && c->error && !c->out;
}

/* Record types and alerts (RFC 8446, 5.1 and 6). */
#define OPENING_CIPHER_CHANGE 0x14
#define OPENING_ALERT 0x15
#define OPENING_HANDSHAKE 0x16
#define OPENING_ENCRYPTED 0x17
#define OPENING_HEADER 5
#define ALERT_CLOSE_NOTIFY 0
#define ALERT_DECODE_ERROR 50 /* also OpenSSL's answer to a client that just disconnects */

/* The lengths of an alert: in plaintext, in TLS 1.3, and with Java's padding. A Finished message is longer. */
#define PLAIN_ALERT 2
#define SEALED_ALERT 19
#define PADDED_ALERT 35

/* note_encrypted recognizes an alert in place of the client's Finished message, or in answer to its certificate. */
static __always_inline void note_encrypted(struct connection *c, __u32 length, int sent)
{
	int alert = length == SEALED_ALERT || length == PADDED_ALERT;

	if (!(c->ending & ENDING_FIRST_RECORD)) {
		if (!sent)
			c->ending |= ENDING_FIRST_RECORD | (alert ? ENDING_CLIENT_ALERT : 0);
		return;
	}
	if (sent && alert && !c->closing && !(c->ending & ENDING_LATER_RECORD))
		c->ending |= ENDING_SERVER_ALERT;
	c->ending |= ENDING_LATER_RECORD;
}

/* read_opening follows a TLS or TLCP handshake in the n bytes at address at, as far as they start with a record. */
QUERY_FUNCTION int read_opening(connection_arg of, __u64 at, __u64 n, int sent)
{
	const __u64 cipher_change = OPENING_HEADER + 1;
	struct connection *c = connection_from_arg(of);
	__u8 head[8] = {};
	__u32 length;

	if (!c || n < OPENING_HEADER || !query_read_max(head, sizeof(head), n, at))
		return 0;
	if (head[0] == OPENING_CIPHER_CHANGE && n >= cipher_change + OPENING_HEADER)
		query_read(head, OPENING_HEADER, at + cipher_change);
	if ((head[1] != 3 && head[1] != 1) || head[2] > 3)
		return 0;
	length = head[3] << 8 | head[4];
	if (stage_of(c) == STAGE_ACCEPTED) {
		if (head[0] == OPENING_HANDSHAKE)
			c->stage |= STAGE_HANDSHAKE;
	} else if (head[0] == OPENING_ENCRYPTED) {
		note_encrypted(c, length, sent);
	} else if (head[0] == OPENING_ALERT && length == PLAIN_ALERT) {
		if (!sent)
			c->ending |= ENDING_CLIENT_ALERT;
		else if (head[6] != ALERT_CLOSE_NOTIFY && head[6] != ALERT_DECODE_ERROR)
			c->ending |= ENDING_SERVER_ALERT;
	}
	return 0;
}

/* note_opening is called with the bytes of each receive and send, before they are decrypted or parsed. */
static __always_inline void note_opening(struct connection *c, __u64 at, __u64 n, int sent)
{
	if (unlikely(stage_of(c) < STAGE_LOGIN))
		read_opening(connection_to_arg(c), at, n, sent);
}

#endif
