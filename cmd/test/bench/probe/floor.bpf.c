//go:build ignore
// SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause

/*
 * floor: the least that a probe on the socket tracepoints must do for exact counts, times and errors by statement.
 * It uses no hash map and no atomic operation. It watches one port, handles no pipeline, transaction, prepared
 * statement, long reply or TLS, and ignores collisions. It shares no code with the real probe, so that it stays a
 * fixed reference.
 */

#include <linux/bpf.h>

#include <bpf/bpf_core_read.h>
#include <bpf/bpf_helpers.h>
#include <bpf/bpf_tracing.h>

/* BPF_PROG names every argument up to the last one that is read. */
#pragma clang diagnostic ignored "-Wunused-parameter"

char floor_license[] SEC("license") = "Dual BSD/GPL";

#pragma clang attribute push(__attribute__((preserve_access_index)), apply_to = record)
struct sock_common {
	__u16 skc_dport, skc_num;
};
struct sock {
	struct sock_common __sk_common;
};
struct pt_regs___x86 {
	unsigned long si;
};
struct pt_regs___arm64 {
	__u64 regs[31];
};
#pragma clang attribute pop

#define DIGESTS 64
#define TEXT_WORDS 16
/* Each power of two has eight buckets, as in the real probe's native histograms. */
#define BUCKET_BITS 3
#define BUCKETS (40 << BUCKET_BITS)

const volatile __u16 server_port;
const volatile __u8 is_redis;

struct request {
	__u64 started, digest;
};

struct totals {
	__u64 calls, errors, ns, buckets[BUCKETS];
};

/* By the client's port. */
struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, 1 << 16);
	__type(key, __u32);
	__type(value, struct request);
} requests SEC(".maps");

struct {
	__uint(type, BPF_MAP_TYPE_PERCPU_ARRAY);
	__uint(max_entries, DIGESTS);
	__type(key, __u32);
	__type(value, struct totals);
} digests SEC(".maps");

static __always_inline struct request *request_of(struct sock *sk, int bytes)
{
	__u32 client = sk->__sk_common.skc_dport;

	if (bytes <= 0 || sk->__sk_common.skc_num != server_port)
		return NULL;
	return bpf_map_lookup_elem(&requests, &client);
}

/* user_buffer returns the second argument of the current system call. */
static __always_inline void *user_buffer(void)
{
	void *regs = (void *)bpf_task_pt_regs(bpf_get_current_task_btf());

	if (bpf_core_field_exists(((struct pt_regs___x86 *)regs)->si))
		return (void *)((struct pt_regs___x86 *)regs)->si;
	return (void *)((struct pt_regs___arm64 *)regs)->regs[1];
}

/* has_digit tests eight ASCII characters at a time. */
static __always_inline int has_digit(__u64 word)
{
	const __u64 each = 0x0101010101010101ULL;

	return ((word + (0x80 - '0') * each) & ~(word + (0x7f - '9') * each) & 0x80 * each) != 0;
}

/* digest_of reads a request once. It hashes the name of a Redis command, or the SQL before the first literal. */
static __always_inline __u64 digest_of(__u64 bytes)
{
	__u64 words[TEXT_WORDS] = {}, hash = 0;

	if (is_redis) {
		bpf_probe_read_user(words, 2 * sizeof(words[0]), user_buffer());
		return words[1] & 0xffffff;
	}
	if (bytes > sizeof(words))
		bytes = sizeof(words);
	barrier_var(bytes);
	if (bytes <= sizeof(words))
		bpf_probe_read_user(words, bytes, user_buffer());
	/* The first word has the message's length. */
	for (__u64 i = 1; i < TEXT_WORDS && i * sizeof(words[0]) < bytes && !has_digit(words[i]); i++)
		hash = (hash ^ words[i]) * 0x9e3779b97f4a7c15ULL;
	return hash >> 32;
}

static __always_inline __u64 bucket_of(__u64 ns)
{
	__u64 octave = 0;

#pragma unroll
	for (int shift = 32; shift; shift /= 2) {
		if (ns >> shift >> BUCKET_BITS) {
			ns >>= shift;
			octave += shift;
		}
	}
	return (octave << BUCKET_BITS) + ns;
}

SEC("tp_btf/sock_recv_length")
int BPF_PROG(on_received, struct sock *sk, int bytes)
{
	struct request *r = request_of(sk, bytes);

	if (r) {
		r->started = bpf_ktime_get_ns();
		r->digest = digest_of(bytes);
	}
	return 0;
}

SEC("tp_btf/sock_send_length")
int BPF_PROG(on_sent, struct sock *sk, int bytes)
{
	struct request *r = request_of(sk, bytes);
	struct totals *t;
	__u64 ns, bucket;
	__u32 digest;
	char first = 0;

	if (!r)
		return 0;
	digest = r->digest % DIGESTS;
	t = bpf_map_lookup_elem(&digests, &digest);
	if (!t)
		return 0;
	ns = bpf_ktime_get_ns() - r->started;
	bucket = bucket_of(ns);
	barrier_var(bucket);
	if (bucket < BUCKETS)
		t->buckets[bucket]++;
	bpf_probe_read_user(&first, sizeof(first), user_buffer());
	t->calls++;
	t->ns += ns;
	t->errors += first == (is_redis ? '-' : 'E');
	return 0;
}
