/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/* tls/format.h: the records of TLS (RFC 8446, section 5) and of TLCP (GB/T 38636), which has the same layout. */

#ifndef MOORING_PROBE_TLS_FORMAT_H
#define MOORING_PROBE_TLS_FORMAT_H

#define TLS_HEADER 5
#define TLS_NONCE 8
#define TLS_TAG 16
#define TLS_BODY_MAX (16384 + 2048)

#define TLCP_VERSION 0x101
#define TLS_VERSION_10 0x301
#define TLS_VERSION_12 0x303 /* also in the headers of TLS 1.3 */
#define TLS_VERSION_13 0x304

#define TLS_CHANGE_CIPHER 20
#define TLS_ALERT 21
#define TLS_HANDSHAKE 22
#define TLS_DATA 23

/* What encryption adds to the plaintext of a record. Other ciphers are not read in place. */
#define OVERHEAD_CHACHA TLS_TAG            /* TLS 1.2 */
#define OVERHEAD_GCM (TLS_NONCE + TLS_TAG) /* TLS 1.2 and TLCP */
#define OVERHEAD_13 (1 + TLS_TAG)          /* the real type follows the plaintext */

/* These take the first bytes of a record as a little-endian word. */
#define header_version(word) __builtin_bswap16((word) >> 8)
#define header_length(word) __builtin_bswap16((word) >> 24)

/* header_type returns the type in a record's header, or 0 if the first three bytes are not those of a header. */
static __always_inline __u8 header_type(__u64 word)
{
	__u16 version = header_version(word);
	__u8 type = word;

	if (type < TLS_CHANGE_CIPHER || type > TLS_DATA)
		return 0;
	return version == TLCP_VERSION || (version >= TLS_VERSION_10 && version <= TLS_VERSION_13) ? type : 0;
}

/* record_length returns the length in the header of a record that may have an AEAD cipher, or 0. */
static __always_inline __u32 record_length(const __u8 *header)
{
	__u32 version = header[1] << 8 | header[2], length = header[3] << 8 | header[4];

	return (version == TLS_VERSION_12 || version == TLCP_VERSION) && length <= TLS_BODY_MAX ? length : 0;
}

#define in_range(n, low, high) ((n) >= (low) && (n) <= (high))

/* cipher_overhead returns the OVERHEAD_ of the common AEAD suites (IANA's registry, RFC 8998, GB/T 38636), or 0. */
static __always_inline __u8 cipher_overhead(__u16 suite)
{
	if (in_range(suite, 0x1301, 0x1304) || in_range(suite, 0xc6, 0xc7))
		return OVERHEAD_13;
	if (in_range(suite, 0xcca8, 0xccaa))
		return OVERHEAD_CHACHA;
	if (in_range(suite, 0x9c, 0x9f) || in_range(suite, 0xc02b, 0xc032) || in_range(suite, 0xe051, 0xe05a))
		return OVERHEAD_GCM;
	return 0;
}

/* lacks_aead recognizes the suites that are older than AEAD, nearly all of which use CBC. */
static __always_inline int lacks_aead(__u16 suite)
{
	return in_range(suite, 1, 0x9b) || in_range(suite, 0xc001, 0xc02a) || in_range(suite, 0xe001, 0xe01f);
}

#endif
