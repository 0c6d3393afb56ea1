/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/*
 * tls/openssl.h: finds the plaintext of the record that OpenSSL is sending.
 *
 * The plaintext is in the server's own buffer, and OpenSSL holds its type, address and size during the send.
 * The position of that description varies between builds. It is therefore searched for once per connection,
 * starting from the thread's stack, and compared with the record at each send.
 *
 * The program defines user_stack, which returns the stack pointer of the system call in progress.
 */

#ifndef MOORING_PROBE_TLS_OPENSSL_H
#define MOORING_PROBE_TLS_OPENSSL_H

#include "tls/stream.h"

/* OpenSSL 3.2 and later have this on the stack: OSSL_RECORD_TEMPLATE in include/internal/recordmethod.h. */
struct record_template {
	__u8 type;
	__u8 _pad[3];
	__u32 version;
	__u64 text;
	__u64 size;
};

/* OpenSSL 1.1.1 to 3.1 have this in the SSL object: packet to wpend_buf of RECORD_LAYER in ssl/record/record.h. */
struct pending_write {
	__u64 received_at; /* tls_stream.address, which ties it to the connection */
	__u64 _other[5];
	__u64 size;
	__u32 type;
	__u32 _pad;
	__u64 result;
	__u64 text;
};

/* The search covers 4 KiB of the stack and 16 KiB of an SSL object, in blocks that the verifier checks once. */
#define BLOCK_WORDS 16
#define BLOCK_BYTES (8 * BLOCK_WORDS)
#define STACK_BLOCKS 32
#define OBJECT_BLOCKS 128
#define STACK_BYTES (STACK_BLOCKS * BLOCK_BYTES)
#define OBJECT_BYTES (OBJECT_BLOCKS * BLOCK_BYTES)

/* The range of addresses that an SSL object can have. */
#define HEAP_START (1ULL << 20)
#define HEAP_END (1ULL << 48)

static __always_inline int fits_record(__u64 size, __u64 length)
{
	__u64 overhead = length - size;

	return size && size < length &&
	       (overhead == OVERHEAD_13 || overhead == OVERHEAD_GCM || overhead == OVERHEAD_CHACHA);
}

/* read_template returns the size of the plaintext and sets *text, if at describes a record of that length. */
static __always_inline __u64 read_template(const struct tls_stream *s, __u64 at, __u64 length, __u64 *text)
{
	struct record_template t;

	if (!query_read(&t, sizeof(t), at) || t.type != TLS_DATA || t.version != s->version ||
	    !fits_record(t.size, length))
		return 0;
	*text = t.text;
	return t.size;
}

/* read_pending_write is like read_template. */
static __always_inline __u64 read_pending_write(const struct tls_stream *s, __u64 at, __u64 length, __u64 *text)
{
	struct pending_write w;

	if (!query_read(&w, sizeof(w), at) || w.received_at != s->address || w.type != TLS_DATA ||
	    w.result != w.size || !fits_record(w.size, length))
		return 0;
	*text = w.text;
	return w.size;
}

static __always_inline int may_be_object(__u64 word)
{
	return word >= HEAP_START && word < HEAP_END && !(word & 7);
}

/* has_tls_version reports whether memory starts as an SSL object does. */
static __always_inline int has_tls_version(__u32 of_records, __u64 object)
{
	__u32 version;

	return query_read(&version, sizeof(version), object) && (version == of_records || version == TLS_VERSION_13);
}

/* System call mode has the search in steps.h. */
#ifndef QUERY_LEGACY
/* find_word returns the address of the last word in a block that has the given value, or 0. */
__noinline __u64 find_word(__u64 at, __u64 value)
{
	__u64 words[BLOCK_WORDS];

	if (!query_read(words, sizeof(words), at))
		return 0;
	for (int i = BLOCK_WORDS - 1; i >= 0; i--)
		if (words[i] == value)
			return at + 8 * i;
	return 0;
}

/* search_object looks for the pending_write in what may be an SSL object. */
__noinline int search_object(__u64 key, __u64 object, __u64 length)
{
	struct tls_stream *s = bpf_map_lookup_elem(&tls_streams, &key);
	__u64 at, text;

	if (!s || !has_tls_version(s->version, object))
		return 0;
	for (int i = 0; i < OBJECT_BLOCKS; i++) {
		at = find_word(object + i * BLOCK_BYTES, s->address);
		if (at && read_pending_write(s, at, length, &text)) {
			s->pending_write = at;
			return 1;
		}
	}
	return 0;
}

/* search_block looks for a record_template, or a pointer to the SSL object, in one block of the stack. */
__noinline int search_block(__u64 key, __u64 stack, __u64 offset, __u64 length)
{
	struct tls_stream *s = bpf_map_lookup_elem(&tls_streams, &key);
	__u64 word, text;

	for (int i = 0; s && i < BLOCK_WORDS; i++, offset += sizeof(word)) {
		if (!query_read(&word, sizeof(word), stack + offset))
			return 0;
		if (word >> 32 == s->version && read_template(s, stack + offset, length, &text)) {
			s->template_offset = offset;
			s->pending_write = 0;
			return 1;
		}
		if (may_be_object(word) && search_object(key, word, length))
			return 1;
	}
	return 0;
}

/* search_stack saves the position of the description in the stream, and reports whether there is one. */
__noinline int search_stack(__u64 key, __u64 length)
{
	__u64 stack = user_stack();

	for (int i = 0; i < STACK_BLOCKS; i++)
		if (search_block(key, stack, i * BLOCK_BYTES, length))
			return 1;
	return 0;
}
#endif

/* sent_plaintext is read_template for the saved position. */
static __always_inline __u64 sent_plaintext(const struct tls_stream *s, __u64 length, __u64 *text)
{
	if (s->pending_write)
		return read_pending_write(s, s->pending_write, length, text);
	return s->template_offset ? read_template(s, user_stack() + s->template_offset, length, text) : 0;
}

#endif
