/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/* protocol.h: the table of protocols, and the only place that dispatches on them. */

#ifndef MOORING_PROBE_PROTOCOL_H
#define MOORING_PROBE_PROTOCOL_H

#include "query.h"

/* The numbers match Protocol in statements.go. */
enum query_protocol {
	QUERY_POSTGRES = 1,
	QUERY_MYSQL = 2,
	QUERY_REDIS = 3,
	QUERY_MONGO = 4,
};

/* Fixed properties of a protocol and its servers. */
enum protocol_trait {
	TRAIT_SQL = 1 << 0,
	TRAIT_NOSQL = 1 << 1,
	TRAIT_POSTGRES_SYNTAX = 1 << 2,  /* SQL is lexed as by PostgreSQL, not MySQL */
	TRAIT_BSON = 1 << 3,             /* a text is a BSON document */
	TRAIT_COMMAND_NAMES = 1 << 4,    /* a text is the start of a command, and is hashed unchanged */
	TRAIT_USE = 1 << 5,              /* a session can switch databases */
	TRAIT_NEEDS_SYNC = 1 << 6,       /* connections start with CONN_UNSYNCED */
	TRAIT_LONG_ERRORS = 1 << 7,      /* an error can fill a whole send */
	TRAIT_SPEAKS_FIRST = 1 << 8,     /* the server can reject a client before it receives anything */
	TRAIT_MAIN_THREAD = 1 << 9,      /* the first thread accepts, executes and closes */
	TRAIT_BLOCKING_SENDS = 1 << 10,  /* the server's sockets block */
	TRAIT_PARALLEL_WORKERS = 1 << 11, /* backends and their workers signal each other */
	TRAIT_TWO_LOGS = 1 << 12,        /* a commit may flush a redo log and a binary log */
	TRAIT_TLS_LOGIN = 1 << 13,       /* a TLS handshake counts as a login */
	TRAIT_ACK_THREAD = 1 << 14,      /* one thread receives the acknowledgements of all replicas */
};

/* Each row has the number, the prefix of the entry points, and the traits. */
#define PROTOCOLS(row, ...)                                                                          \
	row(QUERY_POSTGRES, pg,                                                                      \
	    TRAIT_SQL | TRAIT_POSTGRES_SYNTAX | TRAIT_NEEDS_SYNC | TRAIT_LONG_ERRORS |               \
	    TRAIT_PARALLEL_WORKERS | TRAIT_TLS_LOGIN, __VA_ARGS__)                                   \
	row(QUERY_MYSQL, mysql,                                                                      \
	    TRAIT_SQL | TRAIT_USE | TRAIT_SPEAKS_FIRST | TRAIT_TWO_LOGS | TRAIT_TLS_LOGIN |          \
	    TRAIT_ACK_THREAD, __VA_ARGS__)                                                           \
	row(QUERY_REDIS, redis,                                                                      \
	    TRAIT_NOSQL | TRAIT_COMMAND_NAMES | TRAIT_SPEAKS_FIRST | TRAIT_MAIN_THREAD, __VA_ARGS__) \
	row(QUERY_MONGO, mongo, TRAIT_NOSQL | TRAIT_BSON | TRAIT_BLOCKING_SENDS | TRAIT_TLS_LOGIN, __VA_ARGS__)

#define TRAIT_ROW(number, prefix, traits, protocol, wanted) (((traits) & (wanted)) != 0 && (protocol) == number) ||
#define has_trait(protocol, trait) (PROTOCOLS(TRAIT_ROW, protocol, trait) 0)

/*
 * dispatch calls an entry point of a protocol, which its entry.h defines. Each protocol has these:
 *
 *   read_request(c, at, n, wanted)  parses received bytes; wanted is the result of record_receive.
 *                                   System call mode has start_steps in steps.h instead.
 *   read_reply(c, key, at, extent, n, first, starts)  parses sent bytes: see process_send. first is
 *                                   set after a receive, and starts if a message starts at at.
 *   frames_request(c, at, n)        reports whether the framing confirms that n bytes start a request.
 *                                   After a reply (connection.sent), a valid header is enough.
 *   frames_reply(c, head, n)        reports whether n sent bytes, of which head has 16, can start a reply.
 *   streams(c, head)                recognizes the first STREAM_HEAD bytes of a message of a stream.
 *   check(c, condition)             reports whether a protocol_condition is true.
 *   handle(c, event, value)         updates the protocol's state at a protocol_event.
 *
 * It defines the following as 0 if it does not need them:
 *
 *   resembles_tls(at, n)            reports whether an apparent record header starts a request.
 *   rejects_client(word)            recognizes a rejection by the first 8 bytes of a connection.
 *   read_unsolicited(c, at, extent, n, idle)  reads a send that may not be a reply, and returns
 *                                   whether it shows that the previous reply was complete.
 *   count_rows(c, at, extent, n)    runs after read_reply, whose stack is then free. It returns
 *                                   whether it has also found the errors.
 *   error_pattern, trailer_size(c, end, n), read_error(c, start, at, end)  see trailing_error.h.
 *
 * Conditions and events are constants, so a call compiles to the matching cases only.
 * dispatch_among also omits the protocols that have none of the given traits.
 */
#define DISPATCH_ROW(number, prefix, traits, among, protocol, name, ...) \
	(((traits) & (among)) != 0 && (protocol) == number) ? prefix##_##name(__VA_ARGS__) :
#define dispatch_among(traits, protocol, ...) ({ PROTOCOLS(DISPATCH_ROW, traits, protocol, __VA_ARGS__) 0; })
#define dispatch(protocol, ...) dispatch_among(TRAIT_SQL | TRAIT_NOSQL, protocol, __VA_ARGS__)

#define protocol_check(c, condition) dispatch((c)->protocol, check, c, condition)
#define protocol_handle(c, event, value) dispatch((c)->protocol, handle, c, event, value)

/* protocol_byte returns byte i of a constant that each protocol defines. It has no branches. */
#define BYTE_ROW(number, prefix, traits, name, i) ((__u64)prefix##_##name >> 8 * (i) & 0xff) << 8 * number |
#define protocol_byte(protocol, name, i) ((PROTOCOLS(BYTE_ROW, name, i) 0) >> 8 * (protocol) & 0xff)

/* Conditions of the current request. Each is false unless the protocol implements it. */
enum protocol_condition {
	WANTS_MORE_BYTES,   /* the parser needs the next receive of this request */
	READS_MISSING_TEXT, /* the parser calls read_missing itself */
	REQUEST_INCOMPLETE, /* the request continues although the server has replied */
	REQUEST_SKIPPED,    /* the server has passed it in a pipeline without a reply */
	WAITS_FOR_CLIENT,   /* the time until the next receive is not the server's */
	REPLY_PENDING,      /* more of the reply follows even if the server polls the socket */
	REPLY_INCOMPLETE,   /* the reply is known not to have ended */
	REPLY_UNTIMED,      /* the connection is idle, but a command that may block has no reply yet */
	HAS_NO_STATEMENT,   /* the request contained no statement */
	RESETS_SESSION,     /* it restores the default settings, and has no text */
	ONLY_PREPARES,      /* its text is not executed */
	ONLY_FETCHES        /* it continues an earlier execution */
};

enum protocol_event {
	ON_REQUEST_START, /* returns whether the request inherits the previous operation and text */
	ON_NAMED_TEXT,    /* the text of AWAITED_NAMED is complete; the value is its hash */
	ON_UNTIMED_REPLY, /* ends REPLY_UNTIMED; returns whether the reply at the address in value is an error */
	ON_REPLY_END,     /* the request is about to be counted */
	ON_COUNTED,       /* the request has been counted */
	ON_SKIPPED,       /* REQUEST_SKIPPED is true; the value is whether the statements count */
	ON_UNREAD,        /* the request is encrypted, and the parser gets none of it */
	ON_TLS_TEXT_LOST  /* the following bytes are encrypted or not understood */
};

#define STREAM_HEAD 24

/* The result of read_reply. */
#define SENT_ALL 1   /* the reply is complete */
#define SENT_MAYBE_ERROR 2 /* it may end in an error: see trailing_error.h */

/* ERROR_PATTERN describes the start of an error by three pairs of an offset, 1 to 7, and a byte. */
#define ERROR_PATTERN(...) EIGHT(__VA_ARGS__, 0, 0)

#endif
