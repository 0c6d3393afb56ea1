// Package autoscale feeds each tick's measurements to package sizing, and adds the wanted sizes to the snapshot.
// It changes no limit, so sizes stay as they are without a controller. Its history is only in memory.
package autoscale

import (
	"time"

	"github.com/mooring-dev/mooring/agent/internal/sizing"
	"github.com/mooring-dev/mooring/agent/state"
)

const (
	// minSample spans several quota periods. Requests cause additional ticks, which can be shorter.
	minSample = 500 * time.Millisecond
	// maxAge is the longest valid interval between two measurements.
	maxAge = 2 * time.Minute
)

// Monitor computes the wanted sizes. The zero value is ready for use by one goroutine.
type Monitor struct{ instances map[string]*instance }

type instance struct {
	// last is the status at the end of the previous sample, and pending is what has happened since.
	last    state.InstanceStatus
	pending state.Interval
	kills   kills
	lag     lag
	scans   scans
	history sizing.History
	result  state.Autoscale
}

// Report sets Autoscale for the instances whose policy requests it. The snapshot must have its intervals.
func (m *Monitor) Report(next *state.Snapshot) {
	known := m.instances
	m.instances = map[string]*instance{}
	for i := range next.Instances {
		in := &next.Instances[i]
		if in.Declared == nil || in.Declared.Autoscale.ShrinkAfter <= 0 {
			continue
		}
		t := known[in.ID]
		if t == nil || t.last.Cgroup.ID != in.Cgroup.ID {
			t = &instance{}
		} else {
			t.pending = t.pending.Plus(in.Interval)
		}
		if !t.pending.Measured() || t.pending.Length >= minSample {
			t.update(next, in)
		}
		m.instances[in.ID], in.Autoscale = t, new(t.result)
	}
}

func (t *instance) update(next *state.Snapshot, in *state.InstanceStatus) {
	s := sampleOf(t.pending, &t.last, in)
	s.KilledAt = t.kills.add(in, next.Machine)
	s.FallsBehind = t.lag.add(next.Time, in.Active)
	s.Finished = t.scans.subtract(next.Time, s.Finished, in.Statements)
	config := sizing.Config{AutoscalePolicy: in.Declared.Autoscale, Bursty: in.Declared.Bursty}
	var d sizing.Decision
	d, t.history = sizing.Decide(config, t.history, s)
	t.last, t.pending = *in, state.Interval{}
	t.result.CPU, t.result.Memory = d.CPU, d.Memory
}
