/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/* mysql/oceanbase.h: OceanBase protocol 2.0, which its proxy and its own clients use. */

#ifndef MOORING_PROBE_MYSQL_OCEANBASE_H
#define MOORING_PROBE_MYSQL_OCEANBASE_H

#include "parser.h"

/*
 * MySQL packets are wrapped in frames that look like uncompressed frames of the compressed protocol.
 * If the login negotiates it, everything after the login is framed. Numbers are little-endian:
 *
 *	 0  length after the first 7 bytes, 3 bytes; sequence, 1; zero, 3
 *	 7  0x20ab, 2; version 20, 2; connection, 4; request, 3; sequence, 1
 *	19  payload length, 4; flags, 4; zero, 2; header checksum, 2
 *	31  payload: with OB20_EXTRA, a length, 4, and extra data for the server;
 *	    then packets, or part of one; then the payload checksum, 4
 *
 * Facts of this file come from OceanBase's deps/oblib/src/rpc/obmysql: layout and lengths from
 * ob_2_0_protocol_processor.cpp and ob_2_0_protocol_utils.cpp, flags from ob_2_0_protocol_struct.h.
 */

#define OB20_HEADER 31
#define OB20_CHECKSUM 4
#define OB20_EXTRA 1

/* ob20_open reports whether frames of the request remain to be parsed or received. */
static __always_inline int ob20_open(const struct connection *c)
{
	return (c->mysql.flags & (MYSQL_OB20 | MYSQL_BODY_PENDING)) == (MYSQL_OB20 | MYSQL_BODY_PENDING);
}

struct ob20_frame {
	__u64 size;
	__u64 packet; /* offset of the first packet */
	__u64 number; /* 0 for the first of a request */
};

/* ob20_head declares a buffer for at least twelve bytes of a frame, aligned for word access. */
#define ob20_head(name, size) __u8 name[size] __attribute__((aligned(4))) = {}

/* ob20_is_frame recognizes a frame by its zeros, magic number and version. */
static __always_inline int ob20_is_frame(const __u8 *head)
{
	const __u32 *words = (const void *)head;

	return words[1] == 0xab000000 && (words[2] & 0xffffff) == 0x1420;
}

/* ob20_frame parses the frame header in n bytes at address at, and returns whether it is valid. */
static __always_inline int ob20_frame(struct ob20_frame *f, __u64 at, __u64 n)
{
	ob20_head(head, OB20_HEADER + 4 + 1);

	if (n < OB20_HEADER + 4 || !query_read(head, OB20_HEADER + 4, at) || !ob20_is_frame(head))
		return 0;
	f->size = OB20_HEADER + (__u64)little_endian(head + 19) + OB20_CHECKSUM;
	f->packet = OB20_HEADER;
	if (head[23] & OB20_EXTRA)
		f->packet += 4 + (__u64)little_endian(head + OB20_HEADER);
	f->number = head[3];
	return f->size == 7 + (little_endian(head) & 0xffffff) && f->packet + OB20_CHECKSUM <= f->size;
}

/* ob20_first returns the offset of the first packet in n sent bytes at address at. */
QUERY_FUNCTION __u64 ob20_first(__u64 at, __u64 n)
{
	struct ob20_frame f = {};

	return ob20_frame(&f, at, n) ? f.packet : 0;
}

/*
 * ob20_last returns the end of the last packet for the client in a send from at up to end. A reply to
 * a proxy ends with an extra OK packet, even after rows and errors
 * (src/observer/mysql/obmp_packet_sender.cpp, send_ok_packet).
 */
QUERY_FUNCTION __u64 ob20_last(__u64 at, __u64 end)
{
	__u8 ok[12] = {};

	end -= OB20_CHECKSUM;
	if (end < at + 2 * sizeof(ok) || !query_read(ok, sizeof(ok), end - sizeof(ok)))
		return end;
	return ok[0] == 8 && !(ok[1] | ok[2] | ok[4] | ok[5] | ok[6] | ok[11]) ? end - sizeof(ok) : end;
}

#endif
