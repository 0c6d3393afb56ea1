/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/* mysql/state.h: the parser state of a MySQL connection. */

#ifndef MOORING_PROBE_MYSQL_STATE_H
#define MOORING_PROBE_MYSQL_STATE_H

/* Bits of mysql_state.flags. Only MYSQL_PROXY_HEADER outlives a request. */
#define MYSQL_BODY_PENDING (1 << 0) /* the parser needs the bytes after the header */
#define MYSQL_PREPARES (1 << 1)     /* the reply contains a statement ID */
#define MYSQL_SKIPPING (1 << 2)     /* a command without a reply is still arriving */
#define MYSQL_CONTINUED (1 << 3)    /* its payload continues in another packet */
#define MYSQL_MORE_RESULTS (1 << 4) /* the result of another statement follows */
#define MYSQL_OB20 (1 << 5)         /* request and reply use OceanBase frames */
#define MYSQL_FETCH (1 << 6)        /* the packets of the reply count as rows */
#define MYSQL_PROXY_HEADER (1 << 7) /* inside a header of the PROXY protocol */
#define MYSQL_PROXY_START (1 << 8)  /* the receive starts such a header */
#define MYSQL_CHANGE_USER (1 << 9)  /* the request is COM_CHANGE_USER */
#define MYSQL_RESET (1 << 10)       /* the request is COM_RESET_CONNECTION */
#define MYSQL_PREXECUTES (1 << 11)  /* the request is COM_STMT_PREXECUTE */
#define MYSQL_POLLED (1 << 12)      /* the server may receive before the reply is complete */

struct mysql_state {
	__u16 flags;
	__u8 header_size; /* bytes in header */
	__u8 proxy_size;  /* bytes of a PROXY header received so far */
	__u32 remaining;     /* bytes of the current packet to read; of an incomplete frame, those received */
	__u32 row_remaining; /* bytes of a row that the next send starts with */
	__u8 header[4];      /* start of a packet length that ended the previous send */
};

#endif
