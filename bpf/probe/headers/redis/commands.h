/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/* redis/commands.h: classifies commands by name. */

#ifndef MOORING_PROBE_REDIS_COMMANDS_H
#define MOORING_PROBE_REDIS_COMMANDS_H

#include "bytes.h"

/* redis_special classifies the commands whose first four letters are ambiguous. */
static __always_inline __u8 redis_special(__u64 word)
{
	__u32 next = word >> 32;

	switch ((__u32)word) {
	case W4('h', 'g', 'e', 't'): /* HGET, HGETALL, HGETDEL, HGETEX */
		return (next & 0xffffff) == W3('d', 'e', 'l') || (__u16)next == W3('e', 'x', 0) ?
			       QUERY_WRITE : QUERY_READ;
	case W4('x', 'r', 'e', 'a'): /* XREAD, XREADGROUP */
		return next == W4('d', 'g', 'r', 'o') ? QUERY_WRITE : QUERY_READ;
	case W4('g', 'e', 't', 'd'): /* GETDEL */
	case W4('g', 'e', 't', 's'): /* GETSET */
	case W4('g', 'e', 't', 'e'): /* GETEX */
		return QUERY_WRITE;
	case W4('s', 'c', 'r', 'i'): /* SCRIPT */
		return QUERY_ADMIN;
	case W4('s', 'i', 'n', 't'): /* SINTER, SINTERSTORE */
	case W4('z', 'i', 'n', 't'):
		return next == W4('e', 'r', 's', 't') ? QUERY_WRITE : QUERY_READ;
	case W4('s', 'd', 'i', 'f'):
	case W4('z', 'd', 'i', 'f'):
		return next == W4('f', 's', 't', 'o') ? QUERY_WRITE : QUERY_READ;
	case W4('s', 'u', 'n', 'i'):
	case W4('z', 'u', 'n', 'i'):
		return next == W4('o', 'n', 's', 't') ? QUERY_WRITE : QUERY_READ;
	case W4('z', 'r', 'a', 'n'): /* ZRANGE, ZRANGEBYSCORE, ZRANGESTORE */
		return next == W4('g', 'e', 's', 't') ? QUERY_WRITE : QUERY_READ;
	case W4('b', 'i', 't', 'o'): /* BITOP */
	case W4('b', 'i', 't', 'f'): /* BITFIELD */
		return QUERY_WRITE;
	case W4('a', 'r', 'i', 'n'): /* ARINSERT, ARINFO */
		return (__u8)next == 's' ? QUERY_WRITE : QUERY_READ;
	case W4('a', 'r', 's', 'e'): case W4('a', 'r', 'm', 's'): case W4('a', 'r', 'd', 'e'):
	case W4('a', 'r', 'r', 'i'): case W4('d', 'e', 'l', 'e'): case W4('d', 'e', 'l', 'i'):
	case W4('v', 'a', 'd', 'd'): case W4('v', 'r', 'e', 'm'): case W4('v', 's', 'e', 't'):
	case W4('p', 's', 'e', 't'): case W4('x', 'n', 'a', 'c'):
		return QUERY_WRITE;
	default:
		if ((__u16)word == W3('a', 'r', 0))
			return QUERY_READ;
	}
	return QUERY_OTHER;
}

/* redis_operation classifies a command by its name in lowercase. */
static __always_inline __u8 redis_operation(__u64 word)
{
	switch ((__u32)word) {
	case W4('g', 'e', 't', ' '): case W4('g', 'e', 't', '-'): /* - is \r in lower case */
	case W4('m', 'g', 'e', 't'): case W4('g', 'e', 't', 'r'): case W4('g', 'e', 't', 'b'):
	case W4('s', 't', 'r', 'l'): case W4('e', 'x', 'i', 's'): case W4('t', 't', 'l', '-'):
	case W4('p', 't', 't', 'l'): case W4('t', 'y', 'p', 'e'): case W4('k', 'e', 'y', 's'):
	case W4('s', 'c', 'a', 'n'): case W4('h', 'm', 'g', 'e'):
	case W4('h', 'k', 'e', 'y'): case W4('h', 'v', 'a', 'l'): case W4('h', 'l', 'e', 'n'):
	case W4('h', 'e', 'x', 'i'): case W4('h', 's', 'c', 'a'): case W4('h', 's', 't', 'r'):
	case W4('l', 'r', 'a', 'n'): case W4('l', 'i', 'n', 'd'): case W4('l', 'l', 'e', 'n'):
	case W4('s', 'm', 'e', 'm'): case W4('s', 'i', 's', 'm'): case W4('s', 'm', 'i', 's'):
	case W4('s', 'c', 'a', 'r'): case W4('s', 'r', 'a', 'n'): case W4('s', 's', 'c', 'a'):
	case W4('z', 's', 'c', 'o'): case W4('z', 'm', 's', 'c'): case W4('z', 'c', 'a', 'r'):
	case W4('z', 'c', 'o', 'u'): case W4('z', 'r', 'e', 'v'): case W4('z', 's', 'c', 'a'):
	case W4('z', 'l', 'e', 'x'): case W4('x', 'r', 'a', 'n'): case W4('x', 'r', 'e', 'v'):
	case W4('x', 'l', 'e', 'n'): case W4('x', 'i', 'n', 'f'): case W4('x', 'p', 'e', 'n'):
	case W4('b', 'i', 't', 'c'): case W4('b', 'i', 't', 'p'): case W4('g', 'e', 'o', 'd'):
	case W4('g', 'e', 'o', 'h'): case W4('g', 'e', 'o', 'p'): case W4('g', 'e', 'o', 's'):
	case W4('p', 'f', 'c', 'o'): case W4('d', 'u', 'm', 'p'): case W4('d', 'b', 's', 'i'):
	case W4('r', 'a', 'n', 'd'):
		return QUERY_READ;
	case W4('s', 'e', 't', ' '): case W4('s', 'e', 't', '-'): case W4('m', 's', 'e', 't'):
	case W4('s', 'e', 't', 'e'): case W4('s', 'e', 't', 'n'): case W4('s', 'e', 't', 'r'):
	case W4('s', 'e', 't', 'b'): case W4('i', 'n', 'c', 'r'): case W4('d', 'e', 'c', 'r'):
	case W4('a', 'p', 'p', 'e'): case W4('d', 'e', 'l', ' '): case W4('d', 'e', 'l', '-'):
	case W4('u', 'n', 'l', 'i'): case W4('e', 'x', 'p', 'i'): case W4('p', 'e', 'x', 'p'):
	case W4('p', 'e', 'r', 's'): case W4('r', 'e', 'n', 'a'): case W4('c', 'o', 'p', 'y'):
	case W4('r', 'e', 's', 't'): case W4('h', 's', 'e', 't'): case W4('h', 'd', 'e', 'l'):
	case W4('h', 'i', 'n', 'c'): case W4('h', 'm', 's', 'e'): case W4('l', 'p', 'u', 's'):
	case W4('r', 'p', 'u', 's'): case W4('l', 'p', 'o', 'p'): case W4('r', 'p', 'o', 'p'):
	case W4('l', 's', 'e', 't'): case W4('l', 't', 'r', 'i'): case W4('l', 'i', 'n', 's'):
	case W4('l', 'r', 'e', 'm'): case W4('l', 'm', 'o', 'v'): case W4('s', 'a', 'd', 'd'):
	case W4('s', 'r', 'e', 'm'): case W4('s', 'p', 'o', 'p'): case W4('s', 'm', 'o', 'v'):
	case W4('z', 'a', 'd', 'd'): case W4('z', 'r', 'e', 'm'): case W4('z', 'i', 'n', 'c'):
	case W4('z', 'p', 'o', 'p'): case W4('x', 'a', 'd', 'd'): case W4('x', 'd', 'e', 'l'):
	case W4('x', 't', 'r', 'i'): case W4('x', 'a', 'c', 'k'): case W4('p', 'f', 'a', 'd'):
	case W4('p', 'f', 'm', 'e'): case W4('g', 'e', 'o', 'a'): case W4('s', 'o', 'r', 't'):
	case W4('h', 'e', 'x', 'p'): case W4('h', 'p', 'e', 'x'): case W4('h', 'p', 'e', 'r'):
	case W4('l', 'm', 'p', 'o'): case W4('z', 'm', 'p', 'o'): case W4('m', 'o', 'v', 'e'):
	case W4('m', 'i', 'g', 'r'): case W4('s', 'w', 'a', 'p'): case W4('x', 'g', 'r', 'o'):
	case W4('x', 'c', 'l', 'a'): case W4('x', 'a', 'u', 't'): case W4('x', 's', 'e', 't'):
		return QUERY_WRITE;
	case W4('e', 'v', 'a', 'l'): case W4('f', 'c', 'a', 'l'):
		return QUERY_CALL;
	case W4('m', 'u', 'l', 't'): case W4('e', 'x', 'e', 'c'): case W4('d', 'i', 's', 'c'):
	case W4('w', 'a', 't', 'c'): case W4('u', 'n', 'w', 'a'):
		return QUERY_TXN;
	case W4('a', 'u', 't', 'h'): case W4('h', 'e', 'l', 'l'): case W4('r', 'e', 's', 'e'):
		return QUERY_AUTH; /* RESET returns to the default user */
	case W4('p', 'i', 'n', 'g'): case W4('e', 'c', 'h', 'o'):
		return QUERY_PING;
	case W4('s', 'e', 'l', 'e'): case W4('c', 'l', 'i', 'e'):
		return QUERY_SET;
	case W4('i', 'n', 'f', 'o'): case W4('c', 'o', 'n', 'f'): case W4('c', 'l', 'u', 's'):
	case W4('c', 'o', 'm', 'm'): case W4('s', 'l', 'o', 'w'): case W4('d', 'e', 'b', 'u'):
	case W4('s', 'a', 'v', 'e'): case W4('b', 'g', 's', 'a'): case W4('b', 'g', 'r', 'e'):
	case W4('m', 'e', 'm', 'o'): case W4('l', 'a', 't', 'e'): case W4('a', 'c', 'l', ' '):
	case W4('a', 'c', 'l', '-'): case W4('r', 'o', 'l', 'e'): case W4('f', 'l', 'u', 's'):
	case W4('r', 'e', 'p', 'l'): case W4('s', 'h', 'u', 't'): case W4('p', 's', 'y', 'n'):
	case W4('s', 'y', 'n', 'c'): case W4('s', 'l', 'a', 'v'): case W4('f', 'a', 'i', 'l'):
	case W4('m', 'o', 'd', 'u'): case W4('f', 'u', 'n', 'c'):
		return QUERY_ADMIN;
	}
	return redis_special(word);
}

/* redis_is_container recognizes the commands of QUERY_OTHER that have subcommands. */
static __always_inline int redis_is_container(__u32 head)
{
	return head == W4('o', 'b', 'j', 'e') || head == W4('p', 'u', 'b', 's') || head == W4('s', 'e', 'n', 't');
}

/* redis_stream recognizes the commands after which the server sends unsolicited messages. */
static __always_inline int redis_stream(__u64 word)
{
	__u32 head = word;

	return head == W4('p', 's', 'u', 'b') || head == W4('s', 'u', 'b', 's') ||
	       head == W4('s', 's', 'u', 'b') || head == W4('m', 'o', 'n', 'i');
}

/*
 * redis_is_ack recognizes REPLCONF ACK at address name in an array. It gets no reply, and is the only sign of a
 * replica that sent its PSYNC before the server was watched.
 */
static __always_inline int redis_is_ack(__u64 word, __u64 name, __u64 end)
{
	__u64 option = name + sizeof("REPLCONF\r\n$3\r\n") - 1;

	/* Any other option is rare, so that a cut one is taken for it. */
	return unlikely(word == EIGHT('r', 'e', 'p', 'l', 'c', 'o', 'n', 'f')) &&
	       (option + sizeof("ACK") > end || (__u32)text_word(option, end) == W4('A', 'C', 'K', '\r'));
}

/* redis_is_sync recognizes SYNC and PSYNC. */
static __always_inline int redis_is_sync(__u64 word)
{
	if ((__u8)word == 'p')
		word >>= 8;
	word &= 0xffffffffffULL;
	return word == EIGHT('s', 'y', 'n', 'c', ' ', 0, 0, 0) ||
	       word == EIGHT('s', 'y', 'n', 'c', '-', 0, 0, 0); /* - is \r in lower case */
}

/* redis_disables_replies recognizes CLIENT REPLY OFF and SKIP at address name, in an array or inline. */
static __always_inline int redis_disables_replies(__u64 word, __u64 name, __u64 end, int array)
{
	__u64 words[2] = {};

	/* In an array, a length such as $5 and two line ends separate the words. */
	name += array ? 12 : 7;
	if (likely((__u32)word != W4('c', 'l', 'i', 'e')) || name >= end ||
	    !query_read_max(words, sizeof(words), end - name, name))
		return 0;
	word = (array ? words[1] >> 24 : words[0] >> 48) | EACH_BYTE(0x20);
	words[0] = (words[0] | EACH_BYTE(0x20)) & 0xffffffffffULL;
	return words[0] == EIGHT('r', 'e', 'p', 'l', 'y', 0, 0, 0) && (__u16)word != W3('o', 'n', 0);
}

/*
 * redis_is_blocking recognizes commands that wait by design: BLPOP and similar, WAIT, and stream
 * reads, nearly all of which use BLOCK.
 */
static __always_inline int redis_is_blocking(__u64 word)
{
	__u32 head = word;

	return head == W4('x', 'r', 'e', 'a') || head == W4('w', 'a', 'i', 't') ||
	       head == W4('b', 'l', 'p', 'o') || head == W4('b', 'r', 'p', 'o') ||
	       head == W4('b', 'l', 'm', 'o') || head == W4('b', 'l', 'm', 'p') ||
	       head == W4('b', 'z', 'p', 'o') || head == W4('b', 'z', 'm', 'p');
}

#endif
