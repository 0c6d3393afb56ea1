package exporter

import (
	"sync"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// faults exports the injected faults. A fault can briefly outlive its instance; its namespace, pod and
// container labels are then empty.
func faults() family {
	var (
		active = gauge("mooring_fault_active",
			"Active faults of this kind on the instance. 0 for a while after the last one ends, then absent.",
			instanceLabels("kind")...)
		stuck = gauge("mooring_fault_stuck",
			"Faults of this kind on the instance whose rollback could not be verified. They need manual inspection.",
			instanceLabels("kind")...)
		deadline = gauge("mooring_fault_deadline_timestamp_seconds",
			"Unix time of the latest deadline among the active faults of this kind. Absent if none is active.",
			instanceLabels("kind")...)
		hits = counter("mooring_fault_hits_total",
			"Packets or calls of the instance affected by faults of this kind since the agent started.",
			instanceLabels("kind")...)
		total = counter("mooring_faults_total",
			"Faults that reached this phase since the agent started. Every fault becomes active, then ended or stuck.",
			"kind", "phase")
	)
	l := &faultCounters{
		seen:   make(map[string]seenFault),
		hits:   make(map[faultKey]uint64),
		phases: make(map[phaseKey]uint64),
	}
	return family{
		name:    "faults",
		metrics: []*metric{active, stuck, deadline, hits, total},
		collect: func(s *scrape) {
			instance := labelsByID(s.snap)
			labels := func(key faultKey) []string { return instance(key.instance, key.kind) }
			for key, now := range faultsNow(s.snap) {
				s.set(active, float64(now.active), labels(key)...)
				s.set(stuck, float64(now.stuck), labels(key)...)
				if now.active > 0 {
					s.set(deadline, seconds(now.deadline), labels(key)...)
				}
			}

			l.mu.Lock()
			defer l.mu.Unlock()
			l.observe(s.snap)
			for key, n := range l.hits {
				s.set(hits, float64(n), labels(key)...)
			}

			for key, n := range l.phases {
				s.set(total, float64(n), key.kind, string(key.phase))
			}
		},
	}
}

type faultKey struct{ instance, kind string }

type phaseKey struct {
	kind  string
	phase state.Phase
}

type faultNow struct {
	active, stuck int
	deadline      time.Time
}

func faultsNow(snap *state.Snapshot) map[faultKey]faultNow {
	all := make(map[faultKey]faultNow)
	for i := range snap.Faults {
		f := &snap.Faults[i]
		key := faultKey{f.Instance, f.Kind}
		now := all[key]
		switch f.Phase {
		case state.FaultActive:
			now.active++
			if f.Deadline.After(now.deadline) {
				now.deadline = f.Deadline
			}
		case state.FaultStuck:
			now.stuck++
		}
		all[key] = now
	}
	return all
}

// faultCounters accumulates fault counters, so that they do not decrease when an ended fault leaves the
// snapshot. It is updated on each scrape. That is often enough, because ended faults stay in the
// snapshot for longer than a scrape interval.
type faultCounters struct {
	mu     sync.Mutex
	last   time.Time // time of the newest observed snapshot
	seen   map[string]seenFault
	hits   map[faultKey]uint64
	phases map[phaseKey]uint64
}

type seenFault struct {
	phase state.Phase
	hits  uint64
}

// observe adds the changes since the previous snapshot. It ignores an older snapshot, because concurrent
// scrapes can finish in any order. The caller holds mu.
func (l *faultCounters) observe(snap *state.Snapshot) {
	if snap.Time.Before(l.last) {
		return
	}

	l.last = snap.Time
	seen := make(map[string]seenFault, len(snap.Faults))
	keep := make(map[string]bool, len(snap.Instances))
	for i := range snap.Instances {
		keep[snap.Instances[i].ID] = true
	}

	for i := range snap.Faults {
		f := &snap.Faults[i]
		keep[f.Instance] = true
		l.add(f)
		seen[f.UID] = seenFault{f.Phase, f.Hits}
	}

	l.seen = seen
	for key := range l.hits {
		if !keep[key.instance] {
			delete(l.hits, key) // otherwise the map would grow with every new pod
		}
	}
}

func (l *faultCounters) add(f *state.Fault) {
	before, known := l.seen[f.UID]
	if !known {
		before.phase = state.FaultActive
		l.phases[phaseKey{f.Kind, state.FaultActive}]++
	}
	if f.Phase != before.phase {
		l.phases[phaseKey{f.Kind, f.Phase}]++
	}

	grown := f.Hits
	if before.hits <= f.Hits {
		grown -= before.hits
	}
	l.hits[faultKey{f.Instance, f.Kind}] += grown
}
