/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/*
 * bytes.h: decodes and searches bytes.
 *
 * Searches work on eight bytes at a time in a register, without a branch per byte. The verifier
 * explores every branch, and old verifiers give up early.
 */

#ifndef MOORING_PROBE_BYTES_H
#define MOORING_PROBE_BYTES_H

#include "query.h"

#define EACH_BYTE(b) (0x0101010101010101ULL * (b))
#define HIGH_BITS EACH_BYTE(0x80)
#define LOW_BITS EACH_BYTE(0x7f)

#define W4(a, b, c, d) ((__u32)(a) | (__u32)(b) << 8 | (__u32)(c) << 16 | (__u32)(d) << 24)
#define W3(a, b, c) W4(a, b, c, 0)
#define EIGHT(a, b, c, d, e, f, g, h) ((__u64)W4(e, f, g, h) << 32 | W4(a, b, c, d))

static __always_inline int is_digit(__u8 b)
{
	return b >= '0' && b <= '9';
}

static __always_inline int is_letter(__u8 b)
{
	return (b | 0x20) >= 'a' && (b | 0x20) <= 'z';
}

static __always_inline __u32 big_endian(const __u8 *b)
{
	return (__u32)b[0] << 24 | (__u32)b[1] << 16 | (__u32)b[2] << 8 | b[3];
}

static __always_inline __u32 little_endian(const __u8 *b)
{
	return (__u32)b[3] << 24 | (__u32)b[2] << 16 | (__u32)b[1] << 8 | b[0];
}

/* bytes_zero sets the high bit of each byte of x that is 0. */
static __always_inline __u64 bytes_zero(__u64 x)
{
	return ~(((x & LOW_BITS) + LOW_BITS) | x | LOW_BITS);
}

/* bytes_equal sets the high bit of each byte of x that is b. */
static __always_inline __u64 bytes_equal(__u64 x, __u8 b)
{
	return bytes_zero(x ^ EACH_BYTE(b));
}

/* bytes_above sets the high bit of each byte of x greater than b, b < 0x80. */
static __always_inline __u64 bytes_above(__u64 x, __u8 b)
{
	return (((x & LOW_BITS) + EACH_BYTE(0x7f - b)) | x) & HIGH_BITS;
}

/* first_byte returns the index (0 to 7) of the first marked byte. marks must not be 0. */
static __always_inline __u64 first_byte(__u64 marks)
{
	__u64 below = ((marks & -marks) >> 7) - 1;

	return ((below & EACH_BYTE(1)) * EACH_BYTE(1)) >> 56;
}

/* decimal_end returns the number at the end of word, and marks the last non-digit in *other. */
static __always_inline __u64 decimal_end(__u64 word, __u64 *other)
{
	__u64 marks = bytes_above(word, '9') | (~bytes_above(word, '0' - 1) & HIGH_BITS);

	/* Earlier bytes are not part of the number either. */
	marks |= marks >> 8;
	marks |= marks >> 16;
	marks |= marks >> 32;
	*other = marks & ~(marks >> 8);
	word &= ~((marks >> 7) * 0xff) & EACH_BYTE(0x0f);
	/* Each step joins adjacent groups. The first byte is the most significant digit. */
	word = (word * (10 << 8 | 1)) >> 8 & 0x00ff00ff00ff00ffULL;
	word = (word * (100ULL << 16 | 1)) >> 16 & 0x0000ffff0000ffffULL;
	return (word * (10000ULL << 32 | 1)) >> 32;
}

/*
 * last_number parses the number at the end of the sixteen bytes in early and last. It returns whether
 * a space precedes it.
 */
static __always_inline int last_number(__u64 early, __u64 last, __u64 *number)
{
	__u64 other;

	*number = decimal_end(last, &other);
	if (unlikely(!other)) {
		*number += 100000000 * decimal_end(early, &other);
		last = early;
	}
	return (bytes_equal(last, ' ') & other) != 0;
}

/* text_word returns up to eight bytes at text, zero beyond end. */
static __always_inline __u64 text_word(__u64 text, __u64 end)
{
	__u64 word = 0, left = end - text;

	if (text >= end || !query_read(&word, sizeof(word), text))
		return 0;
	if (left < 8)
		word &= (1ULL << (8 * left)) - 1;
	return word;
}

/* word_before returns the eight bytes before end, zero before start. */
QUERY_FUNCTION __u64 word_before(__u64 start, __u64 end)
{
	__u64 missing = end < start + 8 ? start + 8 - end : 0;

	return text_word(end - 8 + missing, end) << (8 * missing & 63);
}

/*
 * read_tail reads the sixteen bytes before end, of which those before start are arbitrary. One read is enough
 * unless the page before start is absent.
 */
static __always_inline int read_tail(__u64 *words, __u64 start, __u64 end)
{
	if (query_read(words, 16, end - 16))
		return 1;
	if (!query_read(words, 1, end - 1))
		return 0;
	words[0] = word_before(start, end - 8);
	words[1] = word_before(start, end);
	return 1;
}

#endif
