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
#define MYSQL_COMMAND (1 << 13)     /* the request is an unframed command, so further bytes are other commands */
#define MYSQL_DEFERRED (1 << 14)    /* it names an ID that an earlier reply of its pipeline may assign */
#define MYSQL_SURPLUS (1 << 15)     /* system call mode: unparsed bytes follow the command */

#define MYSQL_HEADER 4

/* Bits of mysql_commands.flags. */
#define MYSQL_ARRIVING 1    /* the packet belongs to the newest request */
#define MYSQL_UNPARSED 2    /* its payload has yet to be parsed */
#define MYSQL_FULL_PACKET 4 /* its payload continues in the next packet */

/* mysql_commands is the position in the client's packets: see commands.h. */
struct mysql_commands {
	__u32 left; /* bytes of the packet still to come */
	__u16 flags;
	__u8 size;    /* bytes in head */
	__u8 head[9]; /* the header, the command and a statement ID */
};

enum mysql_stage {
	MYSQL_UNPIPELINED,
	MYSQL_AT_REPLY,
	MYSQL_AT_RESULT,
	MYSQL_IN_COLUMNS, /* or in rows that no EOF packet precedes */
	MYSQL_IN_ROWS,
	MYSQL_IN_DEFINITIONS, /* or in another reply without a terminator */
	MYSQL_AT_END,
};

/* mysql_replies is the position in the replies to a pipeline: see replies.h. */
struct mysql_replies {
	__u8 stage;
	__u8 size;      /* bytes in head */
	__u8 sequence;  /* of the previous packet */
	__u8 continued; /* that packet was full */
	__u32 left;     /* bytes of the packet still to come */
	__u16 definitions; /* of a prepared statement, still to come */
	__u8 backlog;      /* see mysql_missed_reply */
	__u8 steady;
	__u8 deferred; /* the pipeline has had a request with MYSQL_DEFERRED */
	__u8 head[19]; /* the header, and an OK packet up to its status */
};

struct mysql_state {
	__u16 flags;
	__u8 header_size; /* bytes in header */
	__u8 proxy_size;  /* bytes of a PROXY header received so far */
	__u32 remaining;  /* bytes of the current packet or send to read; of an incomplete frame, those received */
	union {
		__u32 row_remaining; /* bytes of a row that the next send starts with */
		__u32 statement;     /* the ID for MYSQL_DEFERRED */
	};
	__u8 header[4]; /* start of a packet length that ended the previous send */

	/* These outlive a request. */
	struct mysql_commands commands;
	struct mysql_replies replies;
};

#ifdef QUERY_LEGACY
#define mysql_pipelined(c) 0
#else
#define mysql_pipelined(c) ((c)->mysql.replies.stage != MYSQL_UNPIPELINED)
#define mysql_inside_command(c) ((c)->mysql.commands.left | (c)->mysql.commands.flags | (c)->mysql.commands.size)
#endif

#endif
