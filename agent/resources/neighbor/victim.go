package neighbor

import (
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

const (
	// endAfter ends a finding without new evidence. It covers the time between two round-trip samples.
	endAfter = 20 * time.Second
	// keepEnded is how many ended findings a database keeps per resource.
	keepEnded = 16
)

// victim is the state of one resource of one database.
type victim struct {
	Key
	evidence
	active []*finding
	ended  []state.NoisyNeighbor
	// latency is that of a request without disk contention, or of a round trip. readBytes is per request.
	latency, readBytes usual
	// callRate belongs to the usual round-trip time.
	callRate float64
	baseline Baseline
}

// evidence is what a fault or a resize invalidates.
type evidence struct {
	window window
	// waited is when the resource last seemed contended.
	waited time.Time
	causes []cause

	// device is the slowest disk.
	device string
	// peak is the reading in which the page cache was largest.
	peak   Memory
	peaked time.Time
	// roundTrip is the last of slowTrips consecutive high samples.
	roundTrip time.Duration
	slowTrips int
}

// finding is an active finding about the pod with a UID.
type finding struct {
	state.NoisyNeighbor
	uid    string
	victim *victim
	seen   time.Time
}

func (f *finding) neighbor() Key { return Key{f.uid, f.Resource} }

type cause struct {
	state.WaitCause
	seen time.Time
}

// explain starts or continues a cause other than a pod.
func (v *victim) explain(now time.Time, kind state.WaitCauseKind, evidence string) {
	v.causes = slices.DeleteFunc(v.causes, func(c cause) bool { return now.Sub(c.seen) > endAfter })
	if i := slices.IndexFunc(v.causes, func(c cause) bool { return c.Kind == kind }); i >= 0 {
		v.causes[i].Evidence = evidence
		v.causes[i].seen = now
		return
	}
	v.causes = append(v.causes, cause{state.WaitCause{Kind: kind, Resource: v.Resource, Since: now, Evidence: evidence}, now})
}

// endIf ends the findings that match.
func (v *victim) endIf(now time.Time, match func(*finding) bool) {
	v.active = slices.DeleteFunc(v.active, func(f *finding) bool {
		if !match(f) {
			return false
		}
		f.Until = now
		f.Capped = false
		v.ended = append(v.ended[max(0, len(v.ended)+1-keepEnded):], f.NoisyNeighbor)
		return true
	})
}
