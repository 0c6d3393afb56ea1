/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/*
 * trailing_error.h: finds an error at the end of a send, after rows or the replies of other
 * statements. Nothing before it is parsed. The last bytes before the protocol's trailer are searched
 * for its error_pattern, and read_error checks the match.
 */

#ifndef MOORING_PROBE_TRAILING_ERROR_H
#define MOORING_PROBE_TRAILING_ERROR_H

#include "parsers.h"

/* error_pattern is an ERROR_PATTERN that is expanded for searching. */
struct error_pattern {
	__u64 shift[3]; /* the offset in bits */
	__u64 bytes[3]; /* the byte, repeated */
};

/* load_error_pattern has no branches, or the verifier would check all that follows for each protocol. */
static __always_inline void load_error_pattern(struct error_pattern *f, __u8 protocol)
{
#pragma unroll
	for (int i = 0; i < 3; i++) {
		f->shift[i] = 8 * (protocol_byte(protocol, error_pattern, 2 * i) & 7);
		f->bytes[i] = EACH_BYTE(protocol_byte(protocol, error_pattern, 2 * i + 1));
	}
}

/* error_marks marks the bytes of word at which an error may start. next is the following word. */
static __always_inline __u64 error_marks(const struct error_pattern *f, __u64 word, __u64 next)
{
	return bytes_zero((word >> f->shift[0] | next << (64 - f->shift[0])) ^ f->bytes[0]) &
	       bytes_zero((word >> f->shift[1] | next << (64 - f->shift[1])) ^ f->bytes[1]) &
	       bytes_zero((word >> f->shift[2] | next << (64 - f->shift[2])) ^ f->bytes[2]);
}

/*
 * The number of 64-byte pieces that are searched. A PostgreSQL error can fill a send. Other protocols
 * have a lower limit, because every reply to a Redis pipeline is searched.
 */
#define ERROR_PIECE 64
#ifdef QUERY_LEGACY
#define ERROR_PIECES 4
#define ERROR_PIECES_SHORT 4
#else
#define ERROR_PIECES 128
#define ERROR_PIECES_SHORT 16
#endif

/*
 * find_error_in returns the last possible start of an error in the first piece of n bytes at address
 * at, or 0.
 */
QUERY_FUNCTION __u64 find_error_in(__u64 at, __u64 n, __u32 protocol)
{
	__u64 words[ERROR_PIECE / 8 + 1] = {}, found = 0, place = 0;
	struct error_pattern form;

	load_error_pattern(&form, protocol);
	if (!query_read_max(words, sizeof(words), n, at))
		return 0;
#pragma unroll
	for (int i = 0; i < ERROR_PIECE / 8; i++) {
		__u64 marks = error_marks(&form, words[i], words[i + 1]);
		/* All ones if there are marks. The barrier prevents a branch. */
		__u64 some = 0 - ((marks | -marks) >> 63);

		asm volatile("" : "+r"(some));
		found = (found & ~some) | marks;
		place = (place & ~some) | (8 * i & some);
	}
	return found ? at + place + first_byte(found) : 0;
}

#define ERROR_NOT_FOUND 1 /* not a valid address */

/* find_error_before searches the i-th piece from the end of n bytes at address at: see find_error_in. */
QUERY_FUNCTION __u64 find_error_before(__u64 at, __u64 n, __u32 protocol, __u64 i)
{
	__u64 size = ERROR_PIECE * (i + 1);

	if (n <= ERROR_PIECE * i || (i == ERROR_PIECES_SHORT && !has_trait(protocol, TRAIT_LONG_ERRORS)))
		return ERROR_NOT_FOUND;
	if (size > n)
		size = n;
	return find_error_in(at + n - size, size, protocol);
}

/* find_error returns where the last error in n bytes at address at may begin, or 0. */
static __always_inline __u64 find_error(__u8 protocol, __u64 at, __u64 n)
{
	__u64 found = 0;

#ifdef QUERY_LEGACY
#pragma unroll
#endif
	for (__u64 i = 0; i < ERROR_PIECES; i++) {
		found = find_error_before(at, n, protocol, i);
		if (found)
			break;
	}
	return found == ERROR_NOT_FOUND ? 0 : found;
}

/* check_trailing_error looks for an error at the end of n bytes sent from address at. */
static __always_inline void check_trailing_error(struct connection *c, __u64 at, __u64 n)
{
	__u64 end = at + n - dispatch(c->protocol, trailer_size, c, at + n, n);
	__u64 found = find_error(c->protocol, at, end - at);

	if (found)
		dispatch(c->protocol, read_error, c, at, found, end);
}

#endif
