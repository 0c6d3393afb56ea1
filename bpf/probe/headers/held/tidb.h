/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/*
 * held/tidb.h: finds the command that TiDB executes, and the reply that it is sending.
 *
 * Both belong to the clientConn (pkg/server/conn.go), to which the stack of the sending goroutine points. It is
 * recognized by the references between its parts, and by the tag of the last record that the socket has delivered.
 * Go does not move objects on its heap.
 */

#ifndef MOORING_PROBE_HELD_TIDB_H
#define MOORING_PROBE_HELD_TIDB_H

#include "held/stream.h"

struct go_slice {
	__u64 data;
	__u64 size;
	__u64 capacity;
};

struct go_interface {
	__u64 type;
	__u64 value;
};

/* The start of clientConn. */
struct tidb_client {
	__u64 packets; /* tidb_packets */
	__u64 conn;    /* tidb_conn */
	__u64 tls;     /* tls.Conn */
};

/* The start of PacketIO. */
struct tidb_packets {
	__u64 conn;
	__u64 writer;
};

/* The start of BufferedReadConn. */
struct tidb_conn {
	struct go_interface tls;
	__u64 reader;
};

/* bufio.Writer. */
struct go_writer {
	struct go_interface error;
	struct go_slice buffer;
	__u64 used;
	struct go_interface conn;
};

/* The start of bufio.Reader. */
struct go_reader {
	struct go_slice buffer;
	struct go_interface conn;
	__u64 read;
};

/* The members rawInput and input of tls.Conn. The second is the plaintext of a record inside the first. */
struct go_input {
	struct go_slice records;
	__u64 read;
	__u64 _last_call;
	struct go_slice text;
};

/* The range of offsets in which tls.Conn has them, in words. */
#define GO_INPUT_FROM 64
#define GO_INPUT_TO 144

/* The first offset in clientConn at which a release has lastPacket. Others have more interfaces before it. */
#define TIDB_PACKET_AT 120
#define TIDB_PACKET_PLACES 3

/* Go's first records fit a TCP segment (maxPayloadSizeForWrite in crypto/tls/conn.go). */
#define GO_RECORD_MIN 1024

/* may_be_tidb_client is the first check of a word of the stack. */
static __always_inline int may_be_tidb_client(__u64 word)
{
	struct tidb_client client;

	return query_read(&client, sizeof(client), word) && client.tls && may_be_object(client.packets) &&
	       read_pointer(client.packets) == client.conn && client.conn;
}

static __always_inline int is_go_input(const struct go_input *in)
{
	return in->text.data > in->records.data &&
	       in->text.data + in->text.capacity == in->records.data + in->records.capacity;
}

/* find_go_input returns the address of the go_input in a tls.Conn, or 0. */
QUERY_FUNCTION __u64 find_go_input(__u64 tls)
{
	struct go_input in;

#ifdef QUERY_LEGACY
#pragma unroll
#endif
	for (__u64 i = GO_INPUT_FROM; i < GO_INPUT_TO; i++) {
		query_read(&in, sizeof(in), tls + 8 * i);
		if (is_go_input(&in))
			return tls + 8 * i;
	}
	return 0;
}

/* find_last_packet returns the address of lastPacket. Unlike the interfaces before it, it has two equal words. */
static __always_inline __u64 find_last_packet(__u64 client)
{
	struct go_slice packet;

#pragma unroll
	for (__u64 i = 0; i < TIDB_PACKET_PLACES; i++) {
		__u64 at = client + TIDB_PACKET_AT + i * sizeof(struct go_interface);

		if (query_read(&packet, sizeof(packet), at) && packet.size == packet.capacity)
			return at;
	}
	return 0;
}

/* go_overhead recognizes the cipher by the record that was decrypted last, and the one at address sent. */
static __always_inline __u8 go_overhead(const struct go_input *in, __u64 sent)
{
	__u64 end = in->text.data + in->text.size;

	/* An explicit nonce is the number of the record. */
	if (!text_word(sent + TLS_HEADER, sent + TLS_HEADER + 4))
		return OVERHEAD_GCM;
	return text_word(end, end + 1) == TLS_DATA ? OVERHEAD_13 : OVERHEAD_CHACHA;
}

/* take_tidb_client saves the addresses in a clientConn, if it is the one that sends the record at address sent. */
QUERY_FUNCTION int take_tidb_client(connection_arg of, __u64 at, __u64 sent)
{
	struct held_stream *s = held_stream_of(connection_from_arg(of));
	struct tidb_packets packets;
	struct tidb_client client;
	struct tidb_conn conn;
	struct go_input in;

	if (!s || !query_read(&client, sizeof(client), at) || !query_read(&packets, sizeof(packets), client.packets) ||
	    !query_read(&conn, sizeof(conn), client.conn) || conn.tls.value != client.tls ||
	    read_pointer(packets.writer + __builtin_offsetof(struct go_writer, conn.value)) != client.conn ||
	    read_pointer(conn.reader + __builtin_offsetof(struct go_reader, conn.value)) != client.tls)
		return 0;
	s->input = find_go_input(client.tls);
	if (!query_read(&in, sizeof(in), s->input) || read_pointer(in.records.data + in.records.size - 8) != s->tail)
		return 0;
	s->writer = packets.writer;
	s->reader = conn.reader;
	s->overhead = go_overhead(&in, sent);
	s->anchor = find_last_packet(at);
	return s->anchor != 0;
}

/* The payload of COM_STMT_CLOSE. */
#define MYSQL_CLOSE_SIZE 5

/* The most records in which commands that close a statement are sought. */
#define TIDB_CLOSES 4

/* tidb_read_closes handles the commands that close a statement, and were received together with the next one. */
QUERY_FUNCTION int tidb_read_closes(connection_arg of)
{
	struct connection *c = connection_from_arg(of);
	struct held_stream *s = held_stream_of(c);
	struct go_input in;
	__u64 at;

	if (!c || !s || !query_read(&in, sizeof(in), s->input))
		return 0;
	at = in.records.data;
#pragma unroll
	for (int i = 0; i < TIDB_CLOSES; i++) {
		__u64 header = text_word(at, in.records.data + in.read), length = record_length((const __u8 *)&header);
		__u64 text = at + TLS_HEADER + (s->overhead == OVERHEAD_GCM ? TLS_NONCE : 0);

		if (!length || text_word(text, text + MYSQL_HEADER) != MYSQL_CLOSE_SIZE)
			break;
		mysql_close(prepared_on(c, c->key), text + MYSQL_HEADER);
		at += TLS_HEADER + length;
	}
	return 0;
}

/*
 * tidb_awaits_command is called at a receive. It reports whether the server has no command to answer, and handles
 * the last one if that has needed no reply.
 */
QUERY_FUNCTION int tidb_awaits_command(connection_arg of)
{
	struct connection *c = connection_from_arg(of);
	struct held_stream *s = held_stream_of(c);
	struct go_slice packet;

	if (!c || !s || !s->anchor || !query_read(&packet, sizeof(packet), s->anchor))
		return 0;
	if (packet.data == s->request)
		return 1;
	if (!mysql_has_no_reply(text_word(packet.data, packet.data + 1)))
		return 0;
	s->request = packet.data;
	s->unclaimed -= MYSQL_HEADER + packet.size;
	if (packet.size == MYSQL_CLOSE_SIZE)
		mysql_close(prepared_on(c, c->key), packet.data);
	return 1;
}

/*
 * ends_like_records reports whether a command ends like the plaintext that was read last. That is gone once TiDB has
 * checked whether its client is still connected, and a large command can bypass it.
 */
static __always_inline int ends_like_records(const struct held_stream *s, const struct go_slice *packet)
{
	__u64 n = packet->size < 8 ? packet->size : 8, end = packet->data + packet->size;
	struct go_reader r;

	if (!query_read(&r, sizeof(r), s->reader))
		return 0;
	if (n > r.read)
		n = r.read;
	return packet->size >= RECORD_TEXT_MAX ||
	       text_word(end - n, end) == text_word(r.buffer.data + r.read - n, r.buffer.data + r.read);
}

/* tidb_command returns the size of a new command, FOUND_SAME, FOUND_UNREAD or FOUND_NOTHING. */
static __always_inline int tidb_command(struct held_stream *s)
{
	struct go_slice packet;

	if (!query_read(&packet, sizeof(packet), s->anchor))
		return FOUND_NOTHING;
	/* A command is allocated while the previous one is still in use. */
	if (packet.data == s->request)
		return FOUND_SAME;
	s->request = packet.data;
	if (!packet.size || !was_received(s, MYSQL_HEADER + packet.size) || !ends_like_records(s, &packet))
		return FOUND_UNREAD;
	return MYSQL_HEADER + packet.size;
}

/* tidb_login returns the size of the login that follows the handshake, or FOUND_NOTHING. */
static __always_inline int tidb_login(struct connection *c, struct held_stream *s)
{
	struct go_reader r;

	if (!query_read(&r, sizeof(r), s->reader) || !was_received(s, r.read) ||
	    !mysql_frames_request(c, r.buffer.data, r.read))
		return FOUND_NOTHING;
	s->request = r.buffer.data;
	return r.read;
}

/*
 * tidb_reply finds the buffer whose first size bytes are in the record that is being sent. It returns whether the
 * record can have such a size. A large row and compressed packets bypass the buffer, which is then empty.
 */
static __always_inline int tidb_reply(struct held_stream *s, __u64 size)
{
	struct go_writer w;

	if (!query_read(&w, sizeof(w), s->writer) || w.used > w.buffer.size)
		return 0;
	if (w.used && w.used != size && (size > w.used || size < GO_RECORD_MIN))
		return 0;
	s->reply = w.buffer.data;
	s->reply_size = w.used;
	return 1;
}

/* follows_command reports whether the sequence number of the reply follows that of a command of the given size. */
static __always_inline int follows_command(const struct held_stream *s, __u64 size)
{
	__u8 packets = (size - MYSQL_HEADER) / MYSQL_MAX_PAYLOAD + 1;

	return s->reply_size > MYSQL_HEADER && text_word(s->reply + 3, s->reply + MYSQL_HEADER) == packets;
}

/* tidb_find describes a record with data that is being sent, whose body has the given length: see FOUND_SAME. */
static __always_inline int tidb_find(struct connection *c, struct held_stream *s, __u64 length, int searched)
{
	int found;

	if (!s->anchor)
		return c->phase == PHASE_REQUEST ? ask_for_search(c, s, searched) : FOUND_NOTHING;
	if (!tidb_reply(s, length - s->overhead)) {
		s->anchor = 0; /* the cipher may have been mistaken */
		return ask_for_search(c, s, 1);
	}
	if (is_opening(c, s))
		return s->reply_size ? tidb_login(c, s) : FOUND_NOTHING;
	found = tidb_command(s);
	if (found == FOUND_SAME && !s->reply_size && c->phase == PHASE_REQUEST)
		return FOUND_NOTHING;
	return found > 0 && !follows_command(s, found) ? FOUND_UNREAD : found;
}

/* tidb_find_unanswered is tidb_find for an alert. The server may have executed a command before it gave up. */
static __always_inline int tidb_find_unanswered(const struct connection *c, struct held_stream *s)
{
	int found;

	if (!s->anchor || !is_pending(c) || !is_read(c))
		return FOUND_SAME;
	found = tidb_command(s);
	return found > 0 ? found : FOUND_SAME;
}

/* tidb_expect_payload prepares the parser for a command without its header. It returns the bytes to parse. */
static __always_inline __u32 tidb_expect_payload(struct connection *c, __u32 size)
{
	size -= MYSQL_HEADER;
	/* The packets of a larger command have been joined. */
	c->mysql.remaining = size < MYSQL_MAX_PAYLOAD ? size : MYSQL_MAX_PAYLOAD - 1;
	c->mysql.flags |= MYSQL_BODY_PENDING;
	c->phase = PHASE_REQUEST;
	return c->mysql.remaining;
}

/* tidb_skip_row is called for a part of a row that has bypassed the buffer. The next buffer starts with a packet. */
static __always_inline void tidb_skip_row(struct connection *c)
{
	c->mysql.row_remaining = 0;
}

/* tidb_has_replied reports whether the bytes that were just sent are the last of their reply. */
static __always_inline int tidb_has_replied(const struct connection *c, const struct held_stream *s)
{
	return c->phase == PHASE_REPLY && s->reply_size < MYSQL_LONG_REPLY && !(c->flags & REQ_OPEN) &&
	       !(c->mysql.flags & MYSQL_MORE_RESULTS);
}

#endif
