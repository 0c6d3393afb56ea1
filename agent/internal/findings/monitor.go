// Package findings diagnoses every instance continuously, and turns the results into findings that start and end
// without flapping.
package findings

import (
	"context"
	"maps"
	"sync/atomic"
	"time"

	"github.com/mooring-dev/mooring/agent/explain"
	"github.com/mooring-dev/mooring/agent/state"
	"github.com/mooring-dev/mooring/agent/trend"
)

// minHistory is how long explain needs for a baseline. Until then, the absence of findings means nothing.
const minHistory = time.Minute

// Monitor has the findings of a node's instances. Report may run concurrently with one Update.
type Monitor struct {
	trends   *trend.Book
	updated  time.Time
	trackers map[string]tracker
	latest   atomic.Pointer[map[string]*state.Diagnosis]
}

// NewMonitor returns a Monitor without findings.
func NewMonitor(trends *trend.Book) *Monitor {
	return &Monitor{trends: trends, trackers: map[string]tracker{}}
}

// Update diagnoses the instances of a snapshot, at most once per step of their history.
func (m *Monitor) Update(_ context.Context, snap *state.Snapshot) {
	if snap.Time.Sub(m.updated).Abs() < trend.Step {
		return
	}
	m.updated = snap.Time
	// The tracker of an absent instance is kept, so that its findings continue after a restart of the server.
	maps.DeleteFunc(m.trackers, func(_ string, t tracker) bool {
		t.expire(snap.Time)
		return len(t) == 0
	})
	latest := map[string]*state.Diagnosis{}
	for i := range snap.Instances {
		in := &snap.Instances[i]
		h, err := m.trends.History(in.ID)
		if err != nil {
			continue // it has no history yet
		}
		page := explain.Explain(h, explain.Options{Now: snap.Time}).WithAnonymousNeighbors(in.Isolation)
		t := m.trackers[in.ID]
		if t == nil {
			t = tracker{}
			m.trackers[in.ID] = t
		}
		t.observe(page.Findings, snap.Time)
		if len(t) > 0 || page.History >= minHistory && len(page.Checked) > 0 {
			latest[in.ID] = t.diagnosis()
		}
	}
	m.latest.Store(&latest)
}

// Report adds the latest findings to a snapshot.
func (m *Monitor) Report(next *state.Snapshot) {
	if latest := m.latest.Load(); latest != nil {
		for i := range next.Instances {
			next.Instances[i].Diagnosis = (*latest)[next.Instances[i].ID]
		}
	}
}
