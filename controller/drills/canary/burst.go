package canary

import (
	"cmp"
	"slices"
	"sync/atomic"
	"time"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

const (
	defaultWriteRate  = 1000
	defaultFastWrites = 200_000
	// maxFastWrites is the API's limit for spec.canary.maxFastWrites.
	maxFastWrites = 500_000
)

// A burst makes the writer follow each commit with the next one. A failover loses the commits within the replication
// lag, which is usually much shorter than the writer's interval.
type burst struct {
	active atomic.Bool

	// The writer's lock guards the other fields.
	gap  time.Duration
	left int
	// due is the earliest time for the next write.
	due time.Duration
	// sessions has the session that writes continuously to each server. One that hangs does not block the next primary.
	sessions map[string]session
}

func newBurst(spec *v1alpha1.Canary) *burst {
	b := &burst{gap: time.Second / time.Duration(cmp.Or(spec.MaxWriteRate, defaultWriteRate)), sessions: map[string]session{}}
	if b.gap < interval {
		b.left = int(min(cmp.Or(spec.MaxFastWrites, defaultFastWrites), maxFastWrites))
	}
	return b
}

// wantsBurst reports whether the canary should write fast in an experiment. Unless the user has set a rate, it does
// not where that would only add replication lag, or hide the application's statements from a guard.
func wantsBurst(e *v1alpha1.ChaosExperiment) bool {
	onlyReplicas := e.Spec.Target.Role == v1alpha1.Replica || len(e.Status.Targets) > 0 &&
		!slices.ContainsFunc(e.Status.Targets, func(t v1alpha1.ChaosTargetStatus) bool { return t.Role != string(v1alpha1.Replica) })
	mayFailOver := !onlyReplicas || lifecycle.NodeFault(&e.Spec.Fault)
	guardsPrimary := slices.ContainsFunc(e.Spec.Guards, func(g v1alpha1.Guard) bool {
		countsStatements := g.MaxErrors != "" || g.MaxP99 != "" || g.MinRate != nil
		return countsStatements && (g.Of == v1alpha1.GuardTargets || e.Spec.Target.Role != v1alpha1.Primary)
	})
	return e.Spec.Canary != nil && e.Spec.Canary.MaxWriteRate != 0 || mayFailOver && !guardsPrimary
}

// reserve returns how long s must wait before its next write. It returns false if s should not continue the burst.
func (b *burst) reserve(s session, now time.Duration) (wait time.Duration, ok bool) {
	if other := b.sessions[s.server()]; other != nil && other != s || !b.active.Load() || b.left == 0 {
		return 0, false
	}
	b.sessions[s.server()] = s
	b.left--
	start := max(b.due, now)
	b.due = start + b.gap
	return start - now, true
}

// release lets another session continue the burst.
func (b *burst) release(s session) {
	if b.sessions[s.server()] == s {
		delete(b.sessions, s.server())
	}
}
