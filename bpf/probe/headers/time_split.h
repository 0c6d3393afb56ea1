/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/*
 * time_split.h: splits the time of a request. The counters of the server's thread are read when the
 * request starts and compared at each receive and send, so nothing runs at a context switch. Whatever
 * they do not explain was spent on a CPU.
 */

#ifndef MOORING_PROBE_TIME_SPLIT_H
#define MOORING_PROBE_TIME_SPLIT_H

#include "arrival.h"

/* What the server was doing since the counters were last compared. */
enum time_span {
	SPAN_WORKING,
	SPAN_RECEIVING,    /* waiting for the rest of the request */
	SPAN_STALLED,  /* waiting for the client to read the reply, since connection.stalled */
	SPAN_EXCLUDED, /* not part of the request */
};

#ifdef QUERY_LEGACY
#define time_start(c)
#define time_checkpoint(c, span)
#else
#include "commit_wait.h"
#include "kernel_sched.h"

static __always_inline void mark_thread(struct task_mark *m, thread_counters *t)
{
	m->thread = thread_read(t, pid);
	m->sleeps = thread_read(t, nvcsw);
	m->preemptions = thread_read(t, nivcsw);
	m->read = thread_read_bytes(t);
	m->run_delay = thread_run_delay(t);
	m->asleep = thread_off_cpu(t) - m->run_delay;
}

static __always_inline void time_start(struct connection *c)
{
	thread_counters *t = current_thread();

	mark_thread(&c->mark, t);
	/* An I/O thread of Redis hands each command to the main thread. */
	if (has_trait(c->protocol, TRAIT_MAIN_THREAD) && unlikely((__u32)thread_read(t, tgid) != c->mark.thread))
		c->notes |= NOTE_UNSPLIT;
}

static __always_inline __u64 positive(__u64 difference)
{
	return (__s64)difference > 0 ? difference : 0;
}

/* A send that is larger may have blocked on its client. */
#define SEND_UNBLOCKED 65536

/* explain_sleep classifies the sleep of a working thread. read is the bytes that it read from disk. */
static __always_inline void explain_sleep(struct connection *c, __u32 rules, __u64 slept, __u64 read)
{
	__u32 thread = c->mark.thread;
	struct thread_waits *w = bpf_map_lookup_elem(&waits, &thread);
	int unknown = !(rules & RULE_DISK_WAITS);
	__u64 disk = 0;

	if (w) {
		if (w->left >= work_started(c))
			disk = w->disk < slept ? w->disk : slept;
		w->disk = 0;
		unknown |= w->delegated >= work_started(c) || w->assisted >= work_started(c);
	}
	/* It has waited for its reads in a way that has no hook, or perhaps for its client. */
	unknown |= read && !disk;
	unknown |= has_trait(c->protocol, TRAIT_BLOCKING_SENDS) && c->out > SEND_UNBLOCKED &&
		   !(rules & RULE_SEND_WAITS);
	c->spent.disk += disk;
	if (unknown)
		c->spent.unattributed += slept - disk;
	else
		c->spent.asleep += slept - disk;
}

/* time_passed adds the change of the counters during the span that ends now. */
__noinline int time_passed(connection_arg of, __u32 span)
{
	struct connection *c = connection_from_arg(of);
	struct server_rules *r = c ? rules_of(c->slot) : NULL;
	__u64 delay, slept, read;
	struct task_mark now;

	if (!c || !r)
		return 0;
	mark_thread(&now, current_thread());
	if (now.thread != c->mark.thread) {
		c->notes |= NOTE_UNSPLIT;
		c->mark = now;
	}
	delay = now.run_delay - c->mark.run_delay;
	read = now.read - c->mark.read;
	slept = positive(now.asleep - c->mark.asleep);
	if ((r->flags & RULE_RUN_DELAY) && now.sleeps == c->mark.sleeps)
		slept = 0; /* interrupts and stolen time */
	c->mark = now;
	if (span == SPAN_EXCLUDED)
		return 0;
	c->notes |= NOTE_SPENT;
	c->spent.run_queue += delay;
	c->spent.read += read;
	if (span == SPAN_STALLED)
		c->spent.client += positive(c->sent - c->stalled - delay);
	else if (span == SPAN_RECEIVING)
		c->spent.client += slept;
	else if (!(r->flags & RULE_RUN_DELAY))
		c->spent.unattributed += slept;
	else if (slept)
		explain_sleep(c, r->flags, slept, read);
	return 0;
}

/* time_checkpoint ends a span. A thread that has kept its CPU has nothing to add. */
static __always_inline void time_checkpoint(struct connection *c, enum time_span span)
{
	thread_counters *t = current_thread();

	if (unlikely(span == SPAN_STALLED || (__u32)thread_read(t, pid) != c->mark.thread ||
		     (__u16)thread_read(t, nvcsw) != c->mark.sleeps ||
		     (__u16)thread_read(t, nivcsw) != c->mark.preemptions || thread_read_bytes(t) != c->mark.read))
		time_passed(connection_to_arg(c), span);
}

static __always_inline void clamp_part(__u64 *part, __u64 *left)
{
	if (*part > *left)
		*part = *left;
	*left -= *part;
}

/* time_finalize makes the parts fit into the request's duration, which another clock has measured. */
static __always_inline void time_finalize(struct connection *c)
{
	struct server_rules *r = rules_of(c->slot);
	__u64 left = c->sent - c->started;

	if (unlikely((c->notes & NOTE_UNSPLIT) || (r && (r->flags & RULE_POOLED)))) {
		c->spent = (struct time_split){.queued = c->spent.queued, .client = c->blocked, .unattributed = left};
		c->notes |= NOTE_SPENT;
	}
	if (likely(!(c->notes & NOTE_SPENT)))
		return;
	if (c->spent.asleep)
		explain_commit(connection_to_arg(c));
	clamp_part(&c->spent.queued, &left);
	clamp_part(&c->spent.client, &left);
	clamp_part(&c->spent.run_queue, &left);
	clamp_part(&c->spent.disk, &left);
	clamp_part(&c->spent.asleep, &left);
	clamp_part(&c->spent.unattributed, &left);
}
#endif

#endif
