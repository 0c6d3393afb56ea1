package policy

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
)

const (
	// switchoverGrace is how long a demoted primary may take to restart as a replica.
	switchoverGrace = time.Minute
	// unconfirmedGrace is how long a failure that no other node can confirm must last to count.
	unconfirmedGrace = 30 * time.Second
)

// verdict is the conclusion from a check. The zero value leaves the state to the member's own agent.
type verdict struct {
	inventory.State
	// suspected is true if the Alive condition names the member.
	suspected bool
	// unconfirmed is true if other nodes cannot decide, and lasting if that has been so for unconfirmedGrace.
	unconfirmed, lasting bool
}

// dead reports whether the server responds to no node.
func (v verdict) dead() bool { return v.Is == v1alpha1.MemberDead || v.Is == v1alpha1.MemberHung }

func down(is v1alpha1.MemberState, since time.Time, reason string) verdict {
	return verdict{State: inventory.State{Is: is, Reason: reason, Since: since, Down: true, Lost: true}, suspected: true}
}

func suspect(format string, args ...any) verdict {
	return verdict{State: inventory.State{Is: v1alpha1.MemberUnknown, Reason: fmt.Sprintf(format, args...)}, suspected: true}
}

// judge returns the verdict after a check. A member stays down until there is evidence that it has recovered.
func (r *record) judge(q question, t testimony) verdict {
	e := r.episode
	silent := len(t.with(agentpb.ReachSilent)) > 0
	r.reachable = r.reachable || silent || len(t.reached()) > 0
	// The kernel accepts connections for a hung server, so an open port does not refute a hang.
	mayHang := silent || q.symptom == probeFails && q.timedOut || e.verdict.Is == v1alpha1.MemberHung
	if len(t.with(agentpb.ReachAnswered)) > 0 || len(t.reached()) > 0 && !mayHang {
		e.failed = time.Time{}
		return r.running(q, t)
	}

	if q.portOnly && len(t.reached()) > 0 && e.failed.IsZero() && e.verdict.suspected {
		return e.verdict // the result of the last handshake stands
	}

	is, witnesses := r.failure(q, t)
	if e.verdict.dead() && (is == e.verdict.Is || len(witnesses) < minWitnesses) {
		v := e.verdict
		v.NodeLost = t.node == nodeSilent
		return v
	}
	if is == "" {
		e.failed = time.Time{}
		return verdict{}
	}

	e.failed = cmp.Or(e.failed, q.at)
	v := r.failing(q, t.node, is, witnesses)
	v.NodeLost = t.node == nodeSilent
	v.Lost = v.Lost || v.NodeLost
	return v
}

// running returns the verdict on a server that a witness has reached.
func (r *record) running(q question, t testimony) verdict {
	v := suspect("pod %q is alive: %s, but node %s can reach it",
		q.pod.Name, q.describe(nodeUntested), strings.Join(t.reached(), " and "))
	switch {
	case q.symptom == stalled, q.symptom == unready:
		return verdict{}
	case t.nodeNotReady:
		return down(v1alpha1.MemberCutOff, cmp.Or(r.episode.verdict.Since, q.at),
			v.Reason+"; its node is cut off from the control plane")
	case q.symptom == agentLost, q.symptom == noServer && q.ready: // the agent may be restarting
		v.suspected = false
		v.Reached = true
		if len(t.with(agentpb.ReachAnswered)) > 0 {
			v.Is = v1alpha1.MemberUp
		}
	}
	return v
}

// failure returns the state that the evidence suggests, or "", and the witnesses that support it. A network policy
// can drop or refuse a witness's connection, so a failed connection counts only together with other evidence.
func (r *record) failure(q question, t testimony) (v1alpha1.MemberState, []string) {
	refused := t.with(agentpb.ReachRefused)
	failed := t.with(agentpb.ReachRefused, agentpb.ReachUnreachable)
	unanswered := t.with(agentpb.ReachSilent)
	if r.reachable { // connections to a hung server time out once its backlog is full
		unanswered = t.with(agentpb.ReachSilent, agentpb.ReachUnreachable)
	}

	switch {
	case t.node == nodeSilent && (r.agentSeen || r.reachable || !q.ready):
		return v1alpha1.MemberDead, failed
	case q.inTransition && (t.node == nodeResponds || len(failed) == 0):
		return "", nil
	case len(t.with(agentpb.ReachSilent)) > 0, q.symptom == probeFails && q.timedOut:
		return v1alpha1.MemberHung, unanswered
	case q.symptom == stalled, q.symptom == unready:
		return "", nil
	case q.symptom == agentLost && q.ready && (!r.reachable || len(failed) == 0):
		return "", nil
	case r.reachable, !q.ready && q.symptom != probeFails && t.node == nodeUntested:
		return v1alpha1.MemberDead, failed
	}
	return v1alpha1.MemberDead, refused
}

// failing returns the verdict on a server that no witness has reached since episode.failed.
func (r *record) failing(q question, node nodeState, is v1alpha1.MemberState, witnesses []string) verdict {
	e := r.episode
	why := q.describe(node)
	lasted := q.at.Sub(e.failed) + timerSlack
	needed := checkInterval
	switch {
	case node == nodeSilent:
		needed = nodeCheckInterval
	case is == v1alpha1.MemberDead && e.failed.Sub(r.demoted).Abs() < switchoverGrace:
		needed = switchoverGrace
	}

	if len(witnesses) < minWitnesses {
		v := suspect("pod %q may be %s: %s; confirming this requires agents on %d other nodes that can test it",
			q.pod.Name, is, why, minWitnesses)
		v.unconfirmed = true
		v.lasting = lasted >= max(needed, unconfirmedGrace)
		v.Since = e.failed
		v.Lost = v.lasting
		return v
	}

	if lasted < needed && !e.verdict.dead() {
		v := suspect("pod %q may be %s: %s, and no other node has reached it", q.pod.Name, is, why)
		v.Lost = e.verdict.Lost
		return v
	}

	result := "cannot reach it either"
	if is == v1alpha1.MemberHung {
		result = "get no reply from it either"
	}

	return down(is, e.failed, fmt.Sprintf("pod %q has been %s since %s or earlier: %s, and nodes %s %s",
		q.pod.Name, is, e.failed.UTC().Format(time.RFC3339), why, strings.Join(witnesses, " and "), result))
}
