/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */

/* outcome.h: decides how a connection has ended, and counts that by server and by client. */

#ifndef MOORING_PROBE_OUTCOME_H
#define MOORING_PROBE_OUTCOME_H

#include "progress.h"
#include "sockets.h"

/* The numbers match enderNames and resultNames in outcomes.go. */
enum connection_ender {
	ENDER_CLIENT,
	ENDER_SERVER,
	ENDER_NETWORK,
	ENDERS,
};

enum connection_result {
	END_CLOSED,
	END_UNUSED,
	END_TLS_FAILED,
	END_REFUSED,
	END_DROPPED,
	END_IDLE_CLOSED,
	END_INTERRUPTED,
	END_RESULTS,
};

#define OUTCOMES (STAGES * ENDERS * END_RESULTS)

/* ledger has the counters of one server. */
struct ledger {
	__u64 accepted;
	__u64 unaccounted; /* connections: see balance.h */
	__u64 audited_bytes;
	__u64 unaccounted_bytes;
	__u64 ended[OUTCOMES];
};

/* Keyed by slot. The agent creates the entries. */
struct {
	__uint(type, BPF_MAP_TYPE_HASH);
	__uint(max_entries, SERVERS / 2);
	__type(key, __u32);
	__type(value, struct ledger);
} ledgers SEC(".maps");

struct ending_key {
	__u64 code;
	__u32 address[4]; /* network byte order */
	__u32 slot;
	__u16 family;
	__u16 outcome; /* index in ledger.ended */
};

/* The connections that have ended since the agent emptied this map. If it is full, only their clients are lost. */
struct {
	__uint(type, BPF_MAP_TYPE_HASH);
	__uint(max_entries, 4096);
	__type(key, struct ending_key);
	__type(value, __u64);
} endings SEC(".maps");

static __always_inline struct ledger *ledger_of(__u32 slot)
{
	return bpf_map_lookup_elem(&ledgers, &slot);
}

static __always_inline int carries_stream(const struct connection *c)
{
	return c->state == STATE_STREAM || (c->flags & CONN_STREAM);
}

/* A server that closes this soon reacts to the client. It is below the shortest timeout that servers allow. */
#define PROMPT_NS 750000000ULL

/* The most bytes of a goodbye and its answer, when they are encrypted: a short command and close_notify. */
#define SEALED_GOODBYE 160
#define SEALED_ANSWER 96
/* Redis's QUIT and +OK. */
#define PLAIN_GOODBYE 14
#define PLAIN_ANSWER 5

/* is_goodbye_request reports whether the last request may have asked the server to close the connection. */
static __always_inline int is_goodbye_request(const struct connection *c)
{
	if (c->operation == QUERY_TLS)
		return c->in <= SEALED_GOODBYE && c->out <= SEALED_ANSWER;
	if (c->phase == PHASE_IDLE && !c->first)
		return c->in != 0; /* it needs no reply */
	return !c->error && c->in <= PLAIN_GOODBYE && c->out == PLAIN_ANSWER;
}

static __always_inline int is_prompt(const struct connection *c, __u64 now)
{
	return now - (c->sent > c->started ? c->sent : c->started) < PROMPT_NS;
}

/* final_stage also considers the request in progress. */
static __always_inline __u32 final_stage(const struct connection *c)
{
	__u32 stage = stage_of(c) % STAGES;

	if (c->ending & ENDING_ALERT)
		return STAGE_HANDSHAKE;
	if (carries_stream(c))
		return STAGE_STATEMENTS;
	if (c->phase == PHASE_IDLE || c->operation == QUERY_TLS || c->operation == QUERY_OTHER)
		return stage;
	if (c->operation != QUERY_AUTH)
		return STAGE_STATEMENTS;
	if (stage >= STAGE_LOGIN)
		return stage;
	if (c->flags & CONN_TLS_REQUESTED)
		return STAGE_HANDSHAKE;
	return stage == STAGE_ACCEPTED || c->state == STATE_TLS_READ ? STAGE_LOGIN : stage;
}

/* has_session reports whether a login was accepted or a statement was sent. */
static __always_inline int has_session(const struct connection *c, __u32 stage)
{
	return stage == STAGE_STATEMENTS || stage_of(c) == STAGE_LOGIN;
}

/* final_ender corrects who has closed the socket first, because the other side may have asked for that. */
static __always_inline __u32 final_ender(const struct connection *c, __u32 stage, __u32 first, __u64 now)
{
	if (c->ending & ENDING_CLIENT_ALERT)
		return ENDER_CLIENT;
	if ((c->ending & (ENDING_SERVER_ALERT | ENDING_REFUSED)) || (has_session(c, stage) && has_farewell(c)))
		return ENDER_SERVER;
	if (first != ENDER_SERVER || !is_prompt(c, now))
		return first;
	/* A health check leaves when it is asked for a password. */
	if (!has_session(c, stage))
		return stage == STAGE_LOGIN && c->first ? ENDER_CLIENT : ENDER_SERVER;
	return is_goodbye_request(c) ? ENDER_CLIENT : ENDER_SERVER;
}

static __always_inline __u32 result_of(const struct connection *c, __u32 stage, __u32 ender, __u64 now)
{
	if (c->ending & ENDING_ALERT)
		return END_TLS_FAILED;
	if (c->ending & ENDING_REFUSED)
		return END_REFUSED;
	if (!has_session(c, stage)) {
		/* A server also closes on a scanner's bytes, a cancel request, or a client that stays silent. */
		if (ender == ENDER_SERVER && c->phase == PHASE_REQUEST && c->operation == QUERY_AUTH &&
		    stage == STAGE_LOGIN && is_prompt(c, now))
			return END_DROPPED;
		return END_UNUSED;
	}
	/* A backup ends that way. */
	if (ender != ENDER_SERVER || carries_stream(c))
		return END_CLOSED;
	if (c->phase == PHASE_REQUEST || (c->phase == PHASE_REPLY && c->error) || c->transaction || c->stalled)
		return END_INTERRUPTED;
	return is_prompt(c, now) && !has_farewell(c) ? END_INTERRUPTED : END_IDLE_CLOSED;
}

/* count_outcome counts a connection that has ended. e has its slot and error. */
static __always_inline void count_outcome(struct ledger *l, struct ending_key *e, const struct socket_head *head,
					  __u64 outcome)
{
	__u64 none = 0, *n;

	asm volatile("" : "+r"(outcome));
	if (outcome >= OUTCOMES)
		return;
	__sync_fetch_and_add(&l->ended[outcome], 1);
	e->outcome = outcome;
	e->family = head->family;
	if (head->family == AF_INET)
		e->address[0] = head->peer;
	else
		__builtin_memcpy(e->address, head->peer6, sizeof(e->address));
	n = bpf_map_lookup_elem(&endings, e);
	if (!n) {
		bpf_map_update_elem(&endings, e, &none, BPF_NOEXIST);
		n = bpf_map_lookup_elem(&endings, e);
	}
	if (n)
		__sync_fetch_and_add(n, 1);
}

#endif
