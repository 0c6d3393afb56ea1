/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/* mysql/proxy.h: reports a load balancer's PROXY protocol header (proxy-protocol.txt in HAProxy). */

#ifndef MOORING_PROBE_MYSQL_PROXY_H
#define MOORING_PROBE_MYSQL_PROXY_H

#include "parser.h"

#define PROXY_V2_HEADER 16
#define PROXY_V2_ADDRESSES 36 /* of IPv6 */

/* proxy_header_size returns the size of the header from at up to end, or 0 if it is incomplete. */
__noinline __u64 proxy_header_size(__u64 at, __u64 end)
{
	__u64 word = text_word(at, end), size;

	if (word == EIGHT('P', 'R', 'O', 'X', 'Y', ' ', 'T', 'C')) {
		size = skip_comment(at, end, 0, '\r') - at;
		return at + size < end ? size : 0;
	}
	if (word != EIGHT('\r', '\n', '\r', '\n', 0, '\r', '\n', 'Q'))
		return 0;
	size = __builtin_bswap16(text_word(at + PROXY_V2_HEADER - 2, end));
	size = PROXY_V2_HEADER + (size < PROXY_V2_ADDRESSES ? size : PROXY_V2_ADDRESSES);
	return at + size <= end ? size : 0;
}

/*
 * mysql_read_proxy handles n bytes of a header. MariaDB stores the pieces contiguously
 * (sql/proxy_protocol.cc).
 */
__noinline int mysql_read_proxy(connection_arg of, __u64 at, __u64 n)
{
	struct connection *c = connection_from_arg(of);
	__u64 start, size;

	if (!c || c->sent) /* only a connection's first bytes can be a header */
		return 0;
	start = at - c->mysql.proxy_size;
	size = proxy_header_size(start, at + n);
	c->mysql.proxy_size += n;
	c->statements = 1; /* the greeting may follow: see is_unparsed */
	if (size)
		send_names(connection_to_arg(c), SESSION_PROXY, start, size);
	return 0;
}

#endif
