package daemon

import (
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/resources/recording"
	"github.com/mooring-dev/mooring/agent/rpc"
)

// captureTick saves a snapshot, and what else the decisions of its tick have read.
func (a *Agent) captureTick(snap *state.Snapshot) {
	t := recording.Tick{
		First: a.capture == nil, Snapshot: *snap,
		Resizing: map[string]bool{}, CPUCapped: map[string]bool{}, Exhausted: map[string]time.Time{},
	}
	for i := range snap.Instances {
		id := snap.Instances[i].ID
		t.Resizing[id] = a.intervals.Resizing(id)
		t.CPUCapped[id] = a.intervals.CPUCapped(id)
	}

	for uid, pod := range a.autoscale.PodMemory() {
		t.Exhausted[uid] = rpc.TimeOf(pod.GetExhausted())
	}
	if t.First {
		a.capture = recording.NewCapture[recording.Tick](a.cfg.StateDir)
	}
	a.capture.Add(t)
}
