// Package autoscale feeds each tick's measurements to package sizing, and adds the wanted sizes to the snapshot.
// It changes no limit, so sizes stay as they are without a controller. Its history is only in memory.
package autoscale

import (
	"sync/atomic"
	"time"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/discovery"
	"github.com/mooring-dev/mooring/agent/resources/sizing"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
)

const (
	// minSample spans several quota periods. Requests cause additional ticks, which can be shorter.
	minSample = 500 * time.Millisecond
	// maxAge is the longest valid interval between two measurements.
	maxAge = 2 * time.Minute
)

// Monitor computes the wanted sizes. Only one goroutine may call Report.
type Monitor struct {
	Cgroups *cgroup.FS
	// Pods is nil outside Kubernetes.
	Pods func() []discovery.Running

	instances map[string]*instance
	pods      map[string]*podMemory
	published atomic.Pointer[map[string]*agentpb.PodMemory]
}

func autoscaled(d *state.Declared) bool { return d != nil && d.Autoscale.ShrinkAfter > 0 }

type instance struct {
	// last is the status at the end of the previous sample, and pending is what has happened since.
	last    state.InstanceStatus
	pending state.Interval
	lag     lag
	scans   scans
	history sizing.History
	result  state.Autoscale
}

// Report sets Autoscale for the instances whose policy requests it. The snapshot must have its intervals.
func (m *Monitor) Report(next *state.Snapshot) {
	m.readPods(next)
	known := m.instances
	m.instances = map[string]*instance{}
	for i := range next.Instances {
		in := &next.Instances[i]
		if !autoscaled(in.Declared) {
			continue
		}

		t := known[in.ID]
		if t == nil || t.last.Cgroup.ID != in.Cgroup.ID {
			t = &instance{}
		} else {
			t.pending = t.pending.Plus(in.Interval)
		}
		if !t.pending.Measured() || t.pending.Length >= minSample {
			t.update(next, in, m.pods[in.PodUID])
		}

		m.instances[in.ID] = t
		in.Autoscale = new(t.result)
	}
}

func (t *instance) update(next *state.Snapshot, in *state.InstanceStatus, pod *podMemory) {
	s := sampleOf(t.pending, &t.last, in)
	s.CPUUsable = in.Resources.UsableMillicores
	s.KilledAt = pod.killedAt(&t.last, in)
	s.FallsBehind = t.lag.add(next.Time, in.Active)
	s.Finished = t.scans.subtract(next.Time, s.Finished, in.Statements)
	config := sizing.Config{AutoscalePolicy: in.Declared.Autoscale, Bursty: in.Declared.Bursty, Engine: in.Engine}
	var d sizing.Decision
	d, t.history = sizing.Decide(config, t.history, s)
	t.last = *in
	t.pending = state.Interval{}
	t.result.CPU = d.CPU
	t.result.Memory = d.Memory
}
