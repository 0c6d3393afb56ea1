/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/* mysql/request.h: parses logins and commands. */

#ifndef MOORING_PROBE_MYSQL_REQUEST_H
#define MOORING_PROBE_MYSQL_REQUEST_H

#include "mysql/oceanbase.h"

enum mysql_command {
	COM_QUIT = 0x01,
	COM_INIT_DB = 0x02,
	COM_QUERY = 0x03,
	COM_FIELD_LIST = 0x04,
	COM_CREATE_DB = 0x05,
	COM_DROP_DB = 0x06,
	COM_REFRESH = 0x07,
	COM_SHUTDOWN = 0x08,
	COM_STATISTICS = 0x09,
	COM_PROCESS_INFO = 0x0a,
	COM_PROCESS_KILL = 0x0c,
	COM_DEBUG = 0x0d,
	COM_PING = 0x0e,
	COM_CHANGE_USER = 0x11,
	COM_BINLOG_DUMP = 0x12,
	COM_TABLE_DUMP = 0x13,
	COM_REGISTER_SLAVE = 0x15,
	COM_STMT_PREPARE = 0x16,
	COM_STMT_EXECUTE = 0x17,
	COM_STMT_SEND_LONG_DATA = 0x18,
	COM_STMT_CLOSE = 0x19,
	COM_STMT_RESET = 0x1a,
	COM_SET_OPTION = 0x1b,
	COM_STMT_FETCH = 0x1c,
	COM_BINLOG_DUMP_GTID = 0x1e,
	COM_RESET_CONNECTION = 0x1f,
	COM_CLONE = 0x20,
	COM_SUBSCRIBE_GROUP_STREAM = 0x21, /* members of a group, on the clients' port */
	COM_STMT_PREXECUTE = 0xa1,    /* OceanBase: PREPARE with its first execution */
	MYSQL_ACK = 0xef,             /* not a command: the acknowledgement of a semisynchronous replica */
	COM_STMT_BULK_EXECUTE = 0xfa, /* MariaDB */
};

/* MariaDB: the statement that was prepared last, before the client knows its ID. */
#define MYSQL_LAST_STATEMENT 0xffffffffU

/* The largest payload of a packet. A payload of this size continues in the next packet. */
#define MYSQL_MAX_PAYLOAD 0xffffff

/* The size of an SSLRequest. A login is longer. */
#define MYSQL_SSL_REQUEST 32

/* The attributes of a login have at most 64 KiB. Text, as in HTTP, reads as a larger size. */
#define MYSQL_LOGIN_MAX 0x1ffff

/* OceanBase reads a login in pieces of this size, so that it never reads past an SSLRequest. */
#define MYSQL_LOGIN_PIECE (4 + MYSQL_SSL_REQUEST)

static __always_inline int mysql_has_no_reply(__u8 command)
{
	return command == COM_QUIT || command == COM_STMT_CLOSE ||
	       command == COM_STMT_SEND_LONG_DATA;
}

/* mysql_close forgets a statement if the command at address at closes it. */
QUERY_FUNCTION int mysql_close(__u64 connection, __u64 at)
{
	__u8 head[8] = {};

	if (query_read(head, 5, at) && head[0] == COM_STMT_CLOSE)
		forget_prepared(connection, little_endian(head + 1));
	return 0;
}

/* mysql_executed resolves a prepared statement by its ID. */
static __always_inline void mysql_executed(struct connection *c, __u64 key, __u32 number)
{
	struct prepared_key stmt = {.connection = prepared_on(c, key), .statement = number};
	struct prepared_value *known;

	if (number == MYSQL_LAST_STATEMENT) {
		set_operation(c, c->prepared);
		set_text(c, c->prepared_text);
		return;
	}
	known = find_prepared(&stmt);
	if (!known) {
		count_loss(c->slot, LOSS_UNRESOLVED);
		set_text(c, 0);
		c->flags |= REQ_UNRESOLVED;
		return;
	}
	set_operation(c, known->operation);
	set_text(c, known->text);
}

/* mysql_simple returns the operation of a command whose arguments do not matter. */
static __always_inline __u8 mysql_simple(__u8 command)
{
	switch (command) {
	case COM_INIT_DB:
		return QUERY_SET | QUERY_CHANGES_DB;
	case COM_SET_OPTION:
	case COM_RESET_CONNECTION:
		return QUERY_SET;
	case COM_FIELD_LIST:
	case COM_PROCESS_INFO:
		return QUERY_SHOW;
	case COM_CREATE_DB:
	case COM_DROP_DB:
		return QUERY_DDL;
	case COM_PING:
		return QUERY_PING;
	case COM_STMT_FETCH:
		return QUERY_FETCH;
	case COM_STMT_RESET:
		return QUERY_PREPARE;
	case COM_CHANGE_USER:
		return QUERY_AUTH;
	case COM_REFRESH:
	case COM_SHUTDOWN:
	case COM_STATISTICS:
	case COM_PROCESS_KILL:
	case COM_DEBUG:
	case COM_TABLE_DUMP:
	case COM_REGISTER_SLAVE:
		return QUERY_ADMIN;
	}
	return QUERY_OTHER;
}

#ifdef QUERY_LEGACY
#define mysql_attributes(e, at, end, login) ((void)(login))
#else
/*
 * mysql_attributes appends what follows the authentication response to the two names: the database, the
 * plugin and the connection attributes. The code has their size, and above it the argument login.
 */
static __always_inline void mysql_attributes(struct session_event *e, __u64 at, __u64 end, __u32 login)
{
	if (query_read_max(e->names + 2 * SESSION_NAME, sizeof(e->names) - 2 * SESSION_NAME, end - at, at))
		e->code = (__u64)login << 32 | (__u32)(end - at);
}
#endif

/*
 * mysql_names reports the user name at address at, and the database. The authentication response is
 * between them, and only its length is read. login has the collation and, in its second byte, the first
 * capabilities. It is 0 for COM_CHANGE_USER, and if the response has no length.
 */
static __always_inline void mysql_names(void *ctx, struct connection *c, __u64 key, __u64 at,
					__u64 end, int database, __u32 login)
{
	__u8 length = 0;
	__s64 size;
	hello_open(e, c);

	if (!e) {
		hello_lost(c);
		return;
	}
	init_hello(e, c, key);
	e->names[SESSION_NAME] = 0;
	size = at < end ? query_read_string(e->names, SESSION_NAME, at) : 0;
	if (size <= 0) {
		hello_drop(e);
		return;
	}
	at += size;
	if ((database || login) && size < SESSION_NAME && at < end && query_read(&length, 1, at) &&
	    length < 0xfb && at + 1 + length < end) {
		at += 1 + length;
		if (database)
			query_read_string(e->names + SESSION_NAME, SESSION_NAME, at);
		mysql_attributes(e, at, end, login);
	}
	if (hello_send(ctx, e))
		count_lost_session(c);
}

#define CLIENT_CONNECT_WITH_DB 0x00000008U
#define CLIENT_COMPRESS 0x00000020U
#define CLIENT_SECURE_CONNECTION 0x00008000U /* the authentication response has a length prefix */
#define CLIENT_ZSTD 0x04000000U
#define MYSQL_NAMES 32 /* offset of the user name in a login */

/* mysql_login_body parses n bytes of a login after the packet header. */
static __always_inline void mysql_login_body(void *ctx, struct connection *c, __u64 key, __u64 at, __u64 n)
{
	__u8 head[12] = {};
	__u32 capabilities;

	c->mysql.flags &= ~MYSQL_BODY_PENDING;
	if (n <= MYSQL_NAMES || !query_read(head, sizeof(head), at))
		return;
	capabilities = little_endian(head);
	c->flags |= CONN_LOGIN_READ;
	if (capabilities & (CLIENT_COMPRESS | CLIENT_ZSTD))
		c->flags |= CONN_COMPRESSED;
	mysql_names(ctx, c, key, at + MYSQL_NAMES, at + n,
		    (capabilities & CLIENT_CONNECT_WITH_DB) && (capabilities & CLIENT_SECURE_CONNECTION),
		    capabilities & CLIENT_SECURE_CONNECTION ? head[8] | head[0] << 8 : 0);
}

/* mysql_text records the operation and the text of a COM_QUERY or COM_STMT_PREPARE. */
static __always_inline void mysql_text(void *ctx, struct connection *c, __u64 key, __u64 text, __u64 end,
				       __u64 length, __u8 is_prepared)
{
	__u64 hash = capture_text(c, text, end, length);
	__u8 found = text_operation(c, hash, text, end, 1);

	emit_if_unknown(ctx, c, key, hash, found, is_prepared);
	await_text(c, is_prepared ? AWAITED_PREPARE : AWAITED_QUERY);
	if (!is_prepared) {
		set_operation(c, found);
		set_text(c, hash);
		return;
	}
	c->prepared = found;
	c->prepared_text = hash;
	c->operation = QUERY_PREPARE;
	c->mysql.flags |= MYSQL_PREPARES;
}

/* mysql_found_text is mysql_text, which in system call mode a later step calls. */
#ifdef QUERY_LEGACY
#define mysql_found_text(ctx, c, key, ...) defer_text(c, __VA_ARGS__)
#else
#define mysql_found_text mysql_text
#endif

/* mysql_number reads a length-encoded integer and advances *at. */
static __always_inline __u64 mysql_number(__u64 *at)
{
	__u64 word = 0;
	__u8 first = 0;

	if (!query_read(&first, 1, *at))
		return 0;
	*at += 1;
	if (first < 0xfb)
		return first;
	if (!query_read(&word, sizeof(word), *at))
		return 0;
	if (first == 0xfc) {
		*at += 2;
		return word & 0xffff;
	}
	if (first == 0xfd) {
		*at += 3;
		return word & 0xffffff;
	}
	*at += 8;
	return word;
}

/* The most query attributes that can be skipped to find the text. */
#define MYSQL_ATTRIBUTES 3

/* Sizes of values by type, four bits each. 0 means length-encoded. */
#define MYSQL_SIZES 0x0020004800844210ULL

/*
 * mysql_skip_attributes returns the start of the text after the query attributes at address at
 * (CLIENT_QUERY_ATTRIBUTES), or end if there are too many. They consist of their count and 1, and
 * then, if there are any, a NULL bitmap, 1, each type and name, and the values.
 */
static __always_inline __u64 mysql_skip_attributes(__u64 at, __u64 end)
{
	__u8 head[4] = {};
	__u64 types = 0, size;

	if (!query_read(head, 4, at) || head[0] > MYSQL_ATTRIBUTES)
		return end;
	if (!head[0])
		return at + 2;
	at += 4;
#pragma unroll
	for (int i = 0; i < MYSQL_ATTRIBUTES; i++) {
		__u8 one[4] = {};

		if (i >= head[0])
			break;
		query_read(one, 4, at);
		types |= (__u64)one[0] << (8 * i);
		at += 3 + one[2]; /* names over 250 bytes are not supported */
	}
#pragma unroll
	for (int i = 0; i < MYSQL_ATTRIBUTES; i++) {
		__u8 type = types >> (8 * i);

		if (i >= head[0])
			break;
		if ((head[2] >> i) & 1)
			continue;
		size = type < 16 ? MYSQL_SIZES >> (4 * type) & 15 : 0;
		if (!size)
			size = mysql_number(&at);
		at += size;
	}
	return at < end ? at : end;
}

#ifdef QUERY_LEGACY
/* The instruction limit does not allow more. */
#define mysql_prexecute(ctx, c, key, number, at, end) \
	((c)->prepared = QUERY_OTHER, (c)->prepared_text = 0, set_text(c, 0))
#else
/*
 * mysql_prexecute parses a command that prepares and executes a statement, or executes an earlier one.
 * The length-encoded text starts nine bytes after the command, and the parameters follow
 * (src/observer/mysql/obmp_stmt_prexecute.cpp).
 */
static __always_inline void mysql_prexecute(void *ctx, struct connection *c, __u64 key, __u32 number,
					    __u64 at, __u64 end)
{
	__u64 text = at + 9, size = mysql_number(&text);

	if (!size) {
		mysql_executed(c, key, number);
		c->prepared = c->operation;
		c->prepared_text = c->text;
		return;
	}
	if (text + size < end)
		end = text + size;
	mysql_text(ctx, c, key, text, end, size, 1);
	await_text(c, AWAITED_BOTH);
	set_operation(c, c->prepared);
	set_text(c, c->prepared_text);
}
#endif

#ifndef QUERY_LEGACY
/* mysql_fetch counts the rows of a cursor under the statement that opened it. */
static __always_inline void mysql_fetch(struct connection *c, __u32 number)
{
	struct prepared_key stmt = {.connection = prepared_on(c, c->key), .statement = number};
	const struct prepared_value *known = find_prepared(&stmt);

	c->counted = known ? known->text : 0;
	if (!(c->mysql.flags & MYSQL_OB20))
		c->mysql.flags |= MYSQL_FETCH;
}
#endif

/*
 * mysql_skip_packet skips the remaining bytes of a packet that gets no reply, and its continuation
 * packet. It returns how many of the n bytes at address at follow them.
 */
static __always_inline __u64 mysql_skip_packet(struct connection *c, __u64 at, __u64 n)
{
	__u64 took;

#pragma unroll
	for (int i = 0; i < 2; i++) {
		__u8 head[4] = {};

		if (!c->mysql.remaining && query_read_max(head, 4, n, at)) {
			c->mysql.remaining = 4 + (little_endian(head) & MYSQL_MAX_PAYLOAD);
			if (c->mysql.remaining < 4 + MYSQL_MAX_PAYLOAD)
				c->mysql.flags &= ~MYSQL_CONTINUED;
		}
		took = n < c->mysql.remaining ? n : c->mysql.remaining;
		c->mysql.remaining -= took;
		at += took;
		n -= took;
		if (!n || !(c->mysql.flags & MYSQL_CONTINUED))
			break;
	}
	if (c->mysql.remaining || (c->mysql.flags & MYSQL_CONTINUED)) {
		c->mysql.flags |= MYSQL_BODY_PENDING | MYSQL_SKIPPING;
		c->phase = PHASE_REQUEST;
		return 0;
	}
	c->mysql.flags &= ~(MYSQL_BODY_PENDING | MYSQL_SKIPPING);
	c->phase = PHASE_IDLE;
	return n;
}

/*
 * mysql_command parses a command whose first n bytes are at address at. mysql_state.remaining is its
 * size.
 */
static __always_inline void mysql_command(void *ctx, struct connection *c, __u64 key, __u64 at, __u64 n)
{
	__u8 head[8] = {};
	__u64 text = at + 1;

	c->phase = PHASE_IDLE;
	c->mysql.flags &= ~MYSQL_BODY_PENDING;
	if (n > c->mysql.remaining) {
		n = c->mysql.remaining;
		c->mysql.flags |= MYSQL_SURPLUS;
	}
	if (!n || !query_read_max(head, 8, n, at)) {
		count_loss(c->slot, LOSS_UNREADABLE);
		return;
	}
	if (mysql_has_no_reply(head[0])) {
		if (n == c->mysql.remaining)
			mysql_close(prepared_on(c, key), at);
		if (c->mysql.remaining == MYSQL_MAX_PAYLOAD)
			c->mysql.flags |= MYSQL_CONTINUED;
		mysql_skip_packet(c, at, n);
		return;
	}
	c->phase = PHASE_REQUEST;
	switch (head[0]) {
	case COM_QUERY:
	case COM_STMT_PREPARE:
		if (head[0] == COM_QUERY && head[1] < ' ' && head[2] == 1) /* no text starts like this */
			text = mysql_skip_attributes(text, at + n);
		mysql_found_text(ctx, c, key, text, at + n, c->mysql.remaining - (text - at),
				 head[0] == COM_STMT_PREPARE);
		return;
	case COM_STMT_PREXECUTE:
		mysql_prexecute(ctx, c, key, little_endian(head + 1), text, at + n);
		c->mysql.flags |= MYSQL_PREPARES | MYSQL_PREXECUTES; /* the reply starts with its ID */
		return;
	case COM_STMT_EXECUTE:
	case COM_STMT_BULK_EXECUTE:
		mysql_executed(c, key, little_endian(head + 1));
		return;
#ifndef QUERY_LEGACY
	case COM_STMT_FETCH:
		mysql_fetch(c, little_endian(head + 1));
		break;
	case COM_INIT_DB:
		if (n == c->mysql.remaining && admit_tracking(c->slot)) {
			c->flags |= REQ_TRACKED;
			send_names(connection_to_arg(c), SESSION_DATABASE, text, n - 1);
		}
		break;
	case COM_RESET_CONNECTION:
		c->mysql.flags |= MYSQL_RESET;
		break;
#endif
	case COM_BINLOG_DUMP:
	case COM_BINLOG_DUMP_GTID:
	case COM_CLONE:
	case COM_SUBSCRIBE_GROUP_STREAM:
		c->operation = QUERY_ADMIN;
		c->flags |= REQ_STARTS_STREAM;
		return;
	case MYSQL_ACK:
		note_acknowledgement(c);
		return;
	case COM_CHANGE_USER:
		start_login(c);
		c->mysql.flags |= MYSQL_CHANGE_USER;
		mysql_names(ctx, c, key, text, at + n, 1, 0);
		return;
	}
	set_operation(c, mysql_simple(head[0]));
}

/* mysql_login handles the first packet of a login, or an SSLRequest. */
static __always_inline void mysql_login(struct connection *c, const __u8 *head, __u64 n)
{
	/* After an SSLRequest, the login is the client's second packet. */
	__u8 number = c->flags & CONN_TLS_REQUESTED ? 2 : 1;

	start_login(c);
	if (head[3] != 1 || c->mysql.remaining != MYSQL_SSL_REQUEST) {
		/* The reply shows whether the login continues. */
		c->flags &= ~(REQ_OPEN | CONN_TLS_REQUESTED);
		if (head[3] == number)
			c->mysql.flags |= MYSQL_BODY_PENDING | (n == MYSQL_LOGIN_PIECE ? MYSQL_OB20 : 0);
		return;
	}
	c->flags |= CONN_TLS_REQUESTED;
}

/* The header of a compressed frame: length, sequence and uncompressed length. */
#define MYSQL_FRAME 7

/*
 * mysql_compressed reports whether n received bytes that start with head are a compressed frame. If
 * the login was not seen, n decides: servers receive either the header or a whole frame. A plain
 * packet has neither size, unless its payload is 3 bytes.
 */
static __always_inline int mysql_compressed(struct connection *c, const __u8 *head, __u64 n)
{
	__u32 length = little_endian(head); /* the first frame has sequence 0 */

	if (c->flags & CONN_LOGIN_READ)
		return c->flags & CONN_COMPRESSED;
	if (n == MYSQL_FRAME && c->state == STATE_PLAINTEXT && !(c->flags & CONN_COMPRESSED))
		return 0; /* earlier commands were plain, so this one is cut */
	c->flags &= ~CONN_COMPRESSED;
	if (length > MYSQL_MAX_PAYLOAD || length == 3 || (n != MYSQL_FRAME && n != MYSQL_FRAME + length))
		return 0;
	c->flags |= CONN_COMPRESSED;
	return 1;
}

/* mysql_framed examines the packet in a frame whose payload is not compressed. */
static __always_inline void mysql_framed(struct connection *c, __u64 at)
{
	__u8 head[5] = {};

	c->mysql.flags &= ~MYSQL_BODY_PENDING;
	if (!query_read(head, 5, at) || 4 + little_endian(head) != c->mysql.remaining)
		return;
	if (mysql_has_no_reply(head[4]))
		c->phase = PHASE_IDLE;
	else if (head[4] == MYSQL_ACK && !(c->flags & CONN_LOGIN_READ))
		note_acknowledgement(c);
}

/*
 * mysql_frame handles the first frame of a request. It only checks whether the command gets a reply.
 * Commands without one are short, so clients do not compress them.
 */
static __always_inline void mysql_frame(struct connection *c, const __u8 *head, __u64 at, __u64 n)
{
	c->phase = PHASE_REQUEST;
	set_text(c, 0);
	c->mysql.remaining = little_endian(head) & MYSQL_MAX_PAYLOAD;
#ifndef QUERY_LEGACY
	if (n > 2 * MYSQL_FRAME + c->mysql.remaining &&
	    !(__u8)text_word(at + MYSQL_FRAME + c->mysql.remaining + 3, at + n))
		count_unparsed(c); /* the next frame has sequence 0, so it is another request */
#endif
	if (head[4] | head[5] | head[6])
		return;
	if (n == MYSQL_FRAME)
		c->mysql.flags |= MYSQL_BODY_PENDING;
	else
		mysql_framed(c, at + MYSQL_FRAME);
}

/*
 * mysql_proxied reports whether n received bytes belong to a load balancer's PROXY protocol header.
 * MariaDB and Percona read its first four bytes as a packet header, and the rest in other sizes.
 */
static __always_inline int mysql_proxied(struct connection *c, const __u8 *head, __u64 n)
{
	__u32 word = little_endian(head);

	if (!(c->flags & CONN_LOGIN_READ) &&
	    (word == W4('P', 'R', 'O', 'X') || word == W4('\r', '\n', '\r', '\n'))) {
		c->mysql.flags |= n == 4 ? MYSQL_PROXY_HEADER : MYSQL_PROXY_START;
		c->mysql.proxy_size = 0;
		c->flags &= ~CONN_UNGREETED;
		return 1;
	}
	if (n == 4)
		c->mysql.flags &= ~MYSQL_PROXY_HEADER;
	return c->mysql.flags & MYSQL_PROXY_HEADER;
}

/*
 * mysql_start classifies the first *n bytes of a request. It returns whether they contain a command
 * or, with MYSQL_BODY_PENDING, a login, and advances *at and *n to it.
 */
static __always_inline int mysql_start(struct connection *c, __u64 key __maybe_unused, __u64 *at, __u64 *n)
{
	ob20_head(head, 12);

	if (*n < 4 || !query_read_max(head, 11, *n, *at) || mysql_proxied(c, head, *n))
		return 0;
	/* Anything but a login before the greeting is another protocol, such as HTTP. */
	if (unlikely(c->flags & CONN_UNGREETED)) {
		c->flags &= ~CONN_UNGREETED;
		if (head[3] != 1 || head[2] > MYSQL_LOGIN_MAX >> 16) {
			c->state = STATE_IGNORED;
			return 0;
		}
	}
	if (ob20_is_frame(head)) {
		c->mysql.flags |= MYSQL_OB20 | MYSQL_BODY_PENDING;
		return 0;
	}
	if (mysql_compressed(c, head, *n)) {
		mysql_frame(c, head, *at, *n);
		return 0;
	}
	c->mysql.remaining = little_endian(head) & MYSQL_MAX_PAYLOAD;
	if (head[3]) {
		/* A later packet may also belong to a local file. Inside TLS, only the handshake precedes a login. */
		if (!(c->flags & CONN_LOGIN_READ) && head[2] <= MYSQL_LOGIN_MAX >> 16 &&
		    ((c->flags & CONN_TLS_REQUESTED) || (head[3] == 1 && c->state != STATE_TLS_READ)))
			mysql_login(c, head, *n);
		*at += 4;
		*n -= 4;
		return *n && (c->mysql.flags & MYSQL_BODY_PENDING) && !ob20_open(c);
	}
	if (*n == 4) {
		c->mysql.flags |= MYSQL_BODY_PENDING;
		c->phase = PHASE_REQUEST;
		return 0;
	}
#ifdef QUERY_LEGACY
	/* A server that reads ahead may get commands without a reply before one with. */
#pragma unroll
	for (int i = 0; i < 4; i++) {
		__u64 size = 4 + (little_endian(head) & MYSQL_MAX_PAYLOAD);

		if (!mysql_has_no_reply(head[4]) || size + 5 > *n)
			break;
		mysql_close(prepared_on(c, key), *at + 4);
		*at += size;
		*n -= size;
		if (!query_read(head, 5, *at))
			break;
	}
	c->mysql.remaining = little_endian(head) & MYSQL_MAX_PAYLOAD;
#endif
	*at += 4;
	*n -= 4;
	return 1;
}

#ifdef QUERY_LEGACY
#define mysql_pass_command(c, n) 0
#define mysql_after_login(c, at, n) 0
#else
/* mysql_pass_command leaves a command to commands.h, unless the n bytes after its header are exactly its payload. */
static __always_inline int mysql_pass_command(struct connection *c, __u64 n)
{
	if (c->mysql.flags & MYSQL_OB20)
		return 0;
	if (!unlikely(n != c->mysql.remaining || n == MYSQL_MAX_PAYLOAD)) {
		c->mysql.flags |= MYSQL_COMMAND;
		return 0;
	}
	__builtin_memcpy(c->mysql.commands.head, &c->mysql.remaining, MYSQL_HEADER);
	c->mysql.commands.size = MYSQL_HEADER;
	c->mysql.flags = 0;
	c->phase = PHASE_IDLE;
	return 1;
}

/* mysql_after_login reduces *n to the login at address at. It returns the address of what follows, or 0. */
static __always_inline __u64 mysql_after_login(const struct connection *c, __u64 at, __u64 *n)
{
	if (*n <= c->mysql.remaining || c->mysql.remaining <= MYSQL_NAMES)
		return 0;
	*n = c->mysql.remaining;
	return at + *n;
}
#endif

#define READ_FRAMES 1 /* not a valid address */

/*
 * mysql_read parses n received bytes. It returns READ_FRAMES for OceanBase frames or a piece of a login.
 * In that case, call mysql_unframe, and then mysql_read for the packet that it finds. Otherwise it returns
 * the address of the bytes that are left for commands.h, or 0.
 */
static __always_inline __u64 mysql_read(void *ctx, struct connection *c, __u64 key, __u64 at, __u64 n)
{
	__u64 rest = 0;

	if (ob20_open(c))
		return READ_FRAMES;
#ifdef QUERY_LEGACY
	if (c->mysql.flags & MYSQL_SKIPPING) {
		__u64 left = mysql_skip_packet(c, at, n);

		if (!left)
			return 0;
		/* A server that reads ahead has also received the next command. */
		at += n - left;
		n = left;
		restart_clock(c);
		c->in = n;
	}
#endif
	if (!(c->mysql.flags & MYSQL_BODY_PENDING) && !mysql_start(c, key, &at, &n))
		return ob20_open(c) ? READ_FRAMES : 0;
	if (!(c->mysql.flags & MYSQL_BODY_PENDING) ||
	    (c->operation != QUERY_AUTH && !(c->flags & CONN_COMPRESSED))) {
		if (mysql_pass_command(c, n))
			return at;
		mysql_command(ctx, c, key, at, n);
	} else if (c->operation == QUERY_AUTH) {
		rest = mysql_after_login(c, at, &n);
		mysql_login_body(ctx, c, key, at, n);
	} else {
		mysql_framed(c, at);
	}
	return rest;
}

/* Results of mysql_unframe. */
#define FRAME_NONE 0
#define FRAME_COMMAND 1 /* a packet for mysql_read */
#define FRAME_NEXT 2	/* another frame */

/*
 * mysql_login_pieces moves *at and *n to the body of a login once it is complete. OceanBase stores the
 * pieces contiguously (ob_sql_nio.cpp, ReadBuffer).
 */
static __always_inline int mysql_login_pieces(struct connection *c, __u64 *at, __u64 *n)
{
	__u8 head[4] = {};

	if (c->in < 4 + (__u64)c->mysql.remaining)
		return FRAME_NONE;
	*at += *n - c->in;
	*n = c->in - 4;
	c->mysql.flags &= ~(MYSQL_OB20 | MYSQL_BODY_PENDING);
	if (!query_read(head, 4, *at) || (little_endian(head) & MYSQL_MAX_PAYLOAD) != c->mysql.remaining)
		return FRAME_NONE;
	c->mysql.flags |= MYSQL_BODY_PENDING;
	*at += 4;
	return FRAME_COMMAND;
}

#ifndef QUERY_LEGACY
/* The verifier checks this once, and not for each path through the loop of mysql_read_frames. */
__noinline __u64 mysql_skip_frame(connection_arg of, __u64 at, __u64 n)
{
	struct connection *c = connection_from_arg(of);

	return c ? mysql_skip_packet(c, at, n) : 0;
}
#endif

/* mysql_unframe consumes one OceanBase frame, or the rest of one, from *n received bytes. */
static __always_inline int mysql_unframe(struct connection *c, __u64 *at, __u64 *n)
{
	__u64 left = *n, end = *at + *n;
	struct ob20_frame f = {};
	__u8 head[8] = {};
	int whole;

	if (c->operation == QUERY_AUTH)
		return mysql_login_pieces(c, at, n);
	if (!(c->mysql.flags & MYSQL_SKIPPING)) {
		/* The earlier bytes directly precede these in memory (ob_sql_nio.cpp, ReadBuffer). */
		left += c->mysql.remaining;
		*at = end - left;
		whole = ob20_frame(&f, *at, left);
		c->phase = PHASE_REQUEST;
		if (left < OB20_HEADER + 4 || (whole && left < f.size && left < f.packet + TEXT_PIECE)) {
			c->mysql.flags |= MYSQL_BODY_PENDING;
			c->mysql.remaining = left;
			return FRAME_NONE;
		}
		c->mysql.remaining = 0;
		c->mysql.flags &= ~MYSQL_BODY_PENDING;
		c->flags &= ~CONN_COMPRESSED;
		if (whole && !f.number)
			whole = f.packet + 5 + OB20_CHECKSUM <= f.size &&
				query_read(head, 5, *at + f.packet);
		if (!whole) {
			set_text(c, 0);
			return FRAME_NONE;
		}
		/* A later frame that gets here continues a command without a reply. */
		if (!f.number && !mysql_has_no_reply(head[4])) {
			/* A longer command continues in the next frames. */
			if (left > f.size && f.packet + MYSQL_HEADER + little_endian(head) + OB20_CHECKSUM <= f.size)
				count_unparsed(c);
			*at += f.packet;
			*n = end - *at;
			return FRAME_COMMAND;
		}
#ifndef QUERY_LEGACY
		if (!f.number)
			mysql_close(prepared_on(c, c->key), *at + f.packet + 4);
#endif
		c->mysql.remaining = f.size;
	}
#ifdef QUERY_LEGACY
	*n = mysql_skip_packet(c, *at, left);
#else
	*n = mysql_skip_frame(connection_to_arg(c), *at, left);
#endif
	if (!*n)
		return FRAME_NONE;
	*at = end - *n;
	restart_clock(c);
	c->in = *n;
	return FRAME_NEXT;
}

#ifndef QUERY_LEGACY
__noinline __u64 mysql_read_packet(connection_arg of, __u64 at, __u64 n)
{
	struct connection *c = connection_from_arg(of);

	return c ? mysql_read(NULL, c, c->key, at, n) : 0;
}

/* The most OceanBase frames that are searched for a command. */
#define OB20_FRAMES 4

/* mysql_read_frames returns where the packet of a command begins, or 0. */
__noinline __u64 mysql_read_frames(connection_arg of, __u64 at, __u64 n)
{
	struct connection *c = connection_from_arg(of);

	for (int i = 0; c && i < OB20_FRAMES; i++) {
		int found = mysql_unframe(c, &at, &n);

		if (found != FRAME_NEXT)
			return found == FRAME_COMMAND ? at : 0;
	}
	return 0;
}
#endif

#endif
