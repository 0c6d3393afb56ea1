package daemon

import (
	"cmp"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/diagnosis/incidents"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
	"github.com/mooring-dev/mooring/agent/node/snapshot"
	"github.com/mooring-dev/mooring/agent/resources/neighbor"
	"github.com/mooring-dev/mooring/agent/resources/recording"
	"github.com/mooring-dev/mooring/agent/storage/history"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
)

// replayedAgent has the components that decide. A recording takes the place of those that measure.
type replayedAgent struct {
	*Agent
	t        *testing.T
	current  *recording.Tick
	node     recording.Node
	detector *neighbor.Detector
	// ooms has the contents of the memory.events files.
	ooms map[string]string
}

// restart keeps only the baselines of neighbors, like an agent without a history on disk.
func (r *replayedAgent) restart() {
	a := &Agent{snapshots: snapshot.NewStore(), trends: trendbook.NewBook()}
	a.intervals.Resizing = func(id string) bool { return r.current.Resizing[id] }
	a.intervals.CPUCapped = func(id string) bool { return r.current.CPUCapped[id] }
	a.findings = incidents.NewMonitor(a.trends)
	a.archive = history.New(history.Config{
		Book: a.trends, Incidents: a.findings.Incidents, Baselines: &a.findings.Baselines, Log: slog.New(slog.DiscardHandler),
	})
	root := r.t.TempDir()
	require.NoError(r.t, os.WriteFile(filepath.Join(root, "cgroup.controllers"), nil, 0o644))
	var err error
	a.autoscale.Cgroups, err = cgroup.New(root)
	require.NoError(r.t, err)

	var baselines neighbor.Baselines
	if r.detector != nil {
		baselines = r.detector.Baselines()
	}
	r.Agent = a
	r.detector = neighbor.NewDetector(&r.node, baselines)
	r.ooms = map[string]string{}
}

// play has the order of Agent.tick, followed by the goroutines that watch its snapshot.
func (r *replayedAgent) play(tick *recording.Tick) {
	if tick.First {
		r.restart()
	}
	r.current = tick
	next := &tick.Snapshot
	for i := range next.Instances {
		in := &next.Instances[i]
		in.Isolation = cmp.Or(in.Isolation, &state.Isolation{})
		in.Isolation.Neighbors, in.Isolation.Causes = r.detector.Findings(in.PodUID)
		r.writeOOMs(in)
	}
	r.findings.Report(next)
	r.intervals.Report(next)
	r.trends.Add(next)
	r.autoscale.Report(next)
	r.volumes.Add(next)
	r.snapshots.Publish(next)

	r.findings.Update(r.t.Context(), next)
	if tick.Step != nil {
		r.detect(next, tick.Step)
	}
}

// writeOOMs gives the pod's cgroup a counter that rises whenever its limit has invoked the OOM killer.
func (r *replayedAgent) writeOOMs(in *state.InstanceStatus) {
	at, watched := r.current.Exhausted[in.PodUID]
	dir := cgroup.PodPath(r.autoscale.Cgroups.Dir("memory", in.Cgroup.Path))
	if text := fmt.Sprintln("oom", max(0, at.UnixMilli())); watched && text != r.ooms[dir] {
		r.ooms[dir] = text
		require.NoError(r.t, os.MkdirAll(dir, 0o755))
		require.NoError(r.t, os.WriteFile(filepath.Join(dir, "memory.events"), []byte(text), 0o644))
	}
}

func (r *replayedAgent) detect(snap *state.Snapshot, step *recording.Step) {
	for i := range snap.Instances {
		if in := &snap.Instances[i]; step.Pods[in.PodUID] != nil && !in.MonitoredOnly() {
			step.Pods[in.PodUID].Observe(in, snap.Time)
		}
	}
	r.node = step.Node
	for key := range r.detector.Step(snap.Time, &step.Rules, step.Pods) {
		if slices.Contains(step.Failed, key) {
			r.detector.Failed(key)
		}
	}
}
