/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/*
 * kernel_net.h: the members of socket structures that the programs read. The loader gets their offsets
 * from the running kernel's BTF, so only names and types matter here, not order or size.
 */

#ifndef MOORING_KERNEL_NET_H
#define MOORING_KERNEL_NET_H

#pragma clang diagnostic push
#pragma clang diagnostic ignored "-Wpadded"
#pragma clang attribute push(__attribute__((preserve_access_index)), apply_to = record)

/* include/linux/sched.h */
struct task_struct {
	int pid;
	int tgid;
	void *stack;
};

/* include/net/sock.h */
struct in6_addr {
	__u8 in6_u[16];
};

struct sock_common {
	__u32 skc_daddr;
	__u16 skc_dport; /* network byte order */
	__u16 skc_family;
	volatile __u8 skc_state;
	__u16 skc_num; /* local port, host byte order */
	struct in6_addr skc_v6_daddr;
	struct {
		__s64 counter;
	} skc_cookie; /* 0 until it is first requested */
};

struct socket;

struct sock {
	struct sock_common __sk_common;
	struct socket *sk_socket;
	int sk_err;
};

/* include/net/inet_connection_sock.h */
struct inet_connection_sock {
	const void *icsk_ulp_ops; /* set by kernel TLS */
	struct {
		__u32 lrcvtime; /* jiffies when data last arrived */
	} icsk_ack;
};

/* include/linux/tcp.h */
struct tcp_sock {
	struct inet_connection_sock inet_conn;
	__u32 lsndtime;   /* jiffies when data was last sent */
	__u32 copied_seq; /* the sequence numbers up to which the application has read and written */
	__u32 write_seq;
	__u32 snd_una; /* the first byte that is not acknowledged */
	__u64 bytes_acked;
};

/* include/linux/fs.h */
struct inode {
	unsigned long i_ino;
};

struct file {
	struct inode *f_inode;
};

/* include/linux/net.h */
struct socket {
	struct sock *sk;
	struct file *file;
};

/* include/net/af_unix.h: an accepted socket shares its listener's addr. */
struct sockaddr_un {
	__u16 sun_family;
};

struct unix_address {
	int len; /* of name, including the zero byte after a path */
	struct sockaddr_un name[0];
};

struct unix_sock {
	struct unix_address *addr;
};

/* include/uapi/linux/uio.h */
struct iovec {
	void *iov_base;
	__u64 iov_len;
};

/*
 * include/linux/uio.h: the layouts of iov_iter in different kernel versions. The loader ignores the
 * suffix after ___.
 */
struct iov_iter {
	__u64 iov_offset;
	__u64 count;
};

struct iov_iter___v5_14 { /* 5.14: iter_type without the direction bit */
	__u8 iter_type;
};

struct iov_iter___v5_10 { /* until 5.13 */
	__u32 type;
};

struct iov_iter___ubuf { /* since 6.0 */
	void *ubuf;
};

struct iov_iter___iov { /* until 6.3 */
	const struct iovec *iov;
};

struct iov_iter___v6_4 {
	const struct iovec *__iov;
};

/* include/linux/socket.h */
struct msghdr {
	struct iov_iter msg_iter;
};

#pragma clang attribute pop
#pragma clang diagnostic pop

/* include/linux/uio.h: the numbers change between kernels, the names do not. */
enum iter_type___any {
	ITER_IOVEC = 0,
	ITER_UBUF = 1,
};

/* include/linux/socket.h */
#define AF_UNIX 1
#define AF_INET 2
#define AF_INET6 10
#define MSG_PEEK 2

/* include/uapi/asm-generic/errno-base.h */
#define EAGAIN 11
#define EPIPE 32

/* include/uapi/asm-generic/errno.h */
#define ECONNRESET 104
#define ETIMEDOUT 110

/* include/net/tcp_states.h */
#define TCP_FIN_WAIT1 4
#define TCP_CLOSE 7
#define TCP_CLOSE_WAIT 8
#define TCP_LAST_ACK 9

#endif
