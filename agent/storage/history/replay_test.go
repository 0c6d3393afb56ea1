package history

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/diagnosis/incidents"
	"github.com/mooring-dev/mooring/agent/resources/recording"
)

// These incidents are recognized only by comparison with the time before them, which the next agent has not seen.
func TestRecordedIncidentsContinueAfterARestart(t *testing.T) {
	ticks, err := recording.Read[recording.Tick]("../../daemon/testdata/recordings/Incidents/ticks.json.gz")
	require.NoError(t, err)
	for _, pod := range []string{"dropped-index-0", "new-report-0", "n-plus-one-0", "redis-keys-0"} {
		for name, stop := range stops {
			t.Run(pod+"/"+name, func(t *testing.T) {
				n := newNode(t, t.TempDir())
				snapshots := snapshotsOf(ticks, pod)
				before := n.play(snapshots, 0)
				require.NotEmpty(t, before)
				stop(n)
				after := n.play(snapshots[len(snapshots)-45:], 2*time.Minute)
				require.Equal(t, before, after)
			})
		}
	}
}

func snapshotsOf(ticks []recording.Tick, pod string) (all []state.Snapshot) {
	for _, tick := range ticks {
		s := tick.Snapshot
		if i := slices.IndexFunc(s.Instances, func(in state.InstanceStatus) bool { return in.Pod == pod }); i >= 0 {
			s.Instances = s.Instances[i : i+1]
			all = append(all, s)
		}
	}
	return all
}

// play returns the IDs of the incidents that are active at the end.
func (n *node) play(snapshots []state.Snapshot, delay time.Duration) (active []string) {
	for _, s := range snapshots {
		s.Time = s.Time.Add(delay)
		n.now = s.Time.Round(0)
		n.cfg.Book.Add(&s)
		n.monitor.Update(n.t.Context(), &s)
		n.round(n.now, false)
	}

	for _, in := range incidents.WithoutEffects(n.monitor.Incidents(n.Identities()[0].Key)) {
		if in.Until.IsZero() {
			active = append(active, in.ID())
		}
	}
	return active
}
