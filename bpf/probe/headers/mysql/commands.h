/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/*
 * mysql/commands.h: finds the commands in receives that do not match one packet. MySQL receives a header
 * and then its payload, but TiDB and gateways fill a buffer, which can end at any byte.
 */

#ifndef MOORING_PROBE_MYSQL_COMMANDS_H
#define MOORING_PROBE_MYSQL_COMMANDS_H

#include "mysql/pipeline.h"
#include "reclassify.h"

/*
 * mysql_collect fills head, which has *size bytes, up to wanted from the bytes between *at and end. It
 * returns whether they could be read. The constant max is the size of head.
 */
static __always_inline int mysql_collect(__u8 *head, __u8 *size, __u64 max, __u64 wanted, __u64 *at, __u64 end)
{
	__u64 have = *size, n;

	asm volatile("" : "+r"(have));
	if (have >= max || have >= wanted)
		return 1;
	n = (wanted < max ? wanted : max) - have;
	if (n > end - *at)
		n = end - *at;
	if (!query_read_max(head + have, max, n, *at))
		return 0;
	*size += n;
	*at += n;
	return 1;
}

/* mysql_lose_commands gives up on the rest of a receive. The next one is assumed to start a command. */
__noinline int mysql_lose_commands(connection_arg of)
{
	struct connection *c = connection_from_arg(of);

	if (!c)
		return 0;
	count_unparsed(c);
	c->mysql.commands = (struct mysql_commands){};
	if (c->phase == PHASE_IDLE)
		c->statements = 1; /* see is_unparsed */
	return 0;
}

/* mysql_read_outcome reads how a text of several statements ends, because no reply names a COMMIT. */
__noinline int mysql_read_outcome(connection_arg of, __u64 at, __u64 n)
{
	struct connection *c = connection_from_arg(of);

	if (c && !(c->flags & REQ_OUTCOME))
		c->flags |= last_outcome(at, at + n);
	return 0;
}

static __always_inline int mysql_names_statement(__u8 command)
{
	return command == COM_STMT_EXECUTE || command == COM_STMT_BULK_EXECUTE || command == COM_STMT_FETCH ||
	       command == COM_STMT_CLOSE;
}

/* mysql_use_statement handles a command whose statement ID has been collected. */
__noinline int mysql_use_statement(connection_arg of, __u32 command, __u32 number)
{
	struct connection *c = connection_from_arg(of);
	struct prepared_key stmt = {.statement = number};

	if (!c)
		return 0;
	stmt.connection = prepared_on(c, c->key);
	if (command == COM_STMT_FETCH)
		c->operation = QUERY_FETCH;
	if (command == COM_STMT_CLOSE) {
		/* A request may still need the statement, which then goes with its connection. */
		if (!c->mysql.replies.deferred)
			forget_prepared(stmt.connection, number);
	} else if (mysql_backlog(c) && number != MYSQL_LAST_STATEMENT && !find_prepared(&stmt)) {
		c->mysql.flags |= MYSQL_DEFERRED;
		c->mysql.statement = number;
		c->mysql.replies.deferred = 1;
	} else {
		mysql_resolve(c, number);
	}
	return 0;
}

/*
 * mysql_command_head reads the start of a packet, and returns where to continue. For a command with a
 * reply, it adds a request.
 */
__noinline __u64 mysql_command_head(connection_arg of, __u64 at, __u64 end)
{
	struct connection *c = connection_from_arg(of);
	struct mysql_commands *p;
	__u32 length;

	if (!c)
		return end;
	p = &c->mysql.commands;
	if (!mysql_collect(p->head, &p->size, sizeof(p->head), MYSQL_HEADER, &at, end))
		goto lost;
	if (p->size < MYSQL_HEADER)
		return end;
	length = little_endian(p->head) & MYSQL_MAX_PAYLOAD;
	if (!(p->flags & MYSQL_FULL_PACKET)) {
		if (p->head[3] || !length || (c->flags & CONN_COMPRESSED))
			goto lost;
		if (at >= end)
			return end;
		if (p->size == MYSQL_HEADER && !query_read(p->head + MYSQL_HEADER, 1, at))
			goto lost;
		if (mysql_names_statement(p->head[4]) && MYSQL_HEADER + length >= sizeof(p->head)) {
			if (!mysql_collect(p->head, &p->size, sizeof(p->head), sizeof(p->head), &at, end))
				goto lost;
			if (p->size < sizeof(p->head))
				return end;
		}
		if (!mysql_has_no_reply(p->head[4])) {
			mysql_add_request(c);
			c->phase = PHASE_REQUEST;
			c->in = 0;
			c->mysql.flags = MYSQL_COMMAND;
			p->flags = MYSQL_ARRIVING | (p->size == MYSQL_HEADER ? MYSQL_UNPARSED : 0);
		}
		if (p->size > MYSQL_HEADER)
			mysql_use_statement(connection_to_arg(c), p->head[4], little_endian(p->head + 5));
	}
	if (p->flags & MYSQL_ARRIVING)
		c->in += p->size;
	p->left = MYSQL_HEADER + length - p->size;
	p->size = 0;
	p->flags = length == MYSQL_MAX_PAYLOAD ? p->flags | MYSQL_FULL_PACKET : p->flags & ~MYSQL_FULL_PACKET;
	if (!p->left)
		p->flags = 0;
	return at;
lost:
	mysql_lose_commands(connection_to_arg(c));
	return end;
}

/* mysql_command_step reads one packet, or as much of it as lies before end. It returns where to continue. */
__noinline __u64 mysql_command_step(connection_arg of, __u64 at, __u64 end)
{
	struct connection *c = connection_from_arg(of);
	struct mysql_commands *p;
	__u64 n;

	if (!c)
		return end;
	p = &c->mysql.commands;
	if (!p->left)
		at = mysql_command_head(connection_to_arg(c), at, end);
	n = end - at < p->left ? end - at : p->left;
	if (!n)
		return at;
	if (p->flags & MYSQL_UNPARSED) {
		p->flags &= ~MYSQL_UNPARSED;
		c->mysql.remaining = p->left;
		mysql_command(NULL, c, c->key, at, n);
		c->phase = PHASE_REQUEST;
	} else if (c->missing) {
		read_missing(connection_to_arg(c), at, n);
		if (!c->missing)
			reclassify(connection_to_arg(c));
	}
	if (p->flags & MYSQL_ARRIVING)
		c->in += n;
	p->left -= n;
	if (p->left || (p->flags & MYSQL_FULL_PACKET))
		return at + n;
	if ((p->flags & MYSQL_ARRIVING) && (c->flags & REQ_SEVERAL))
		mysql_read_outcome(connection_to_arg(c), at, n);
	p->flags = 0;
	return at + n;
}

/* mysql_begin_receive makes the newest request current. The receive's n bytes were added to the oldest. */
__noinline int mysql_begin_receive(connection_arg of, __u64 n)
{
	struct connection *c = connection_from_arg(of);

	if (!c || c->phase == PHASE_IDLE)
		return 0;
	c->in -= n;
	if (mysql_pipelined(c) && !mysql_inside_command(c) && mysql_missed_reply(c)) {
		mysql_drop_pipeline(c, LOSS_UNPARSED);
		mysql_clear_request(c);
		reset_reply(c);
		restart_clock(c);
	}
	if (mysql_backlog(c)) {
		mysql_save_request(connection_to_arg(c), c->answered);
		mysql_load_request(connection_to_arg(c), c->queued);
	}
	return 0;
}

ROW_LOOP(mysql_command_steps, mysql_command_step)

/* mysql_read_commands parses the received bytes from at up to end: at most 4,096 packets. */
__noinline int mysql_read_commands(connection_arg of, __u64 at, __u64 end)
{
	struct connection *c = connection_from_arg(of);

	if (!c)
		return 0;
	mysql_begin_receive(connection_to_arg(c), end - at);
	for (int i = 0; i < ROWS_PER_LOOP && at < end; i++)
		at = mysql_command_steps(connection_to_arg(c), at, end);
	if (at < end)
		mysql_lose_commands(connection_to_arg(c));
	if (mysql_backlog(c)) {
		mysql_save_request(connection_to_arg(c), c->queued);
		mysql_load_request(connection_to_arg(c), c->answered);
	}
	return 0;
}

#endif
