package incidents

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
	"github.com/mooring-dev/mooring/agent/resources/recording"
)

func TestACalmInstanceIsRarelyDiagnosed(t *testing.T) {
	n := newNode()
	n.run(t, 5*time.Minute, 0)
	due := 0
	for range 10 * baselineLifetime / trend.Step {
		s := *n.schedules[n.in.ID]
		n.run(t, trend.Step, 0)
		if s.due(n.trends, &n.in, n.now) {
			due++
		}
	}

	require.Equal(t, 10, due)
	require.Equal(t, []string{"unknown", "none"}, n.changes)
}

func TestOnlyLostTimeDepartsFromALightLoad(t *testing.T) {
	step := func(calls uint64, each time.Duration) trend.Summary {
		return trend.Summary{Length: trend.Step, Total: trend.Counts{Calls: calls, Busy: time.Duration(calls) * each}}
	}
	b := baselineOf([]trend.Summary{step(600, time.Millisecond)})
	require.False(t, b.departs(new(step(0, 0))))
	require.False(t, b.departs(new(step(6000, time.Millisecond))))
	require.False(t, b.departs(new(step(60, 4*time.Millisecond))))
	require.True(t, b.departs(new(step(60, 10*time.Millisecond))), "the same load, from fewer calls")
}

func TestSkippingCalmStepsDelaysNoFinding(t *testing.T) {
	files, err := filepath.Glob("../../daemon/testdata/recordings/*/ticks.json.gz")
	require.NoError(t, err)
	require.NotEmpty(t, files)
	for _, file := range files {
		t.Run(filepath.Base(filepath.Dir(file)), func(t *testing.T) {
			ticks, err := recording.Read[recording.Tick](file)
			require.NoError(t, err)
			var intervals trendbook.Intervals
			book := trendbook.NewBook()
			skipping := NewMonitor(book)
			eager := NewMonitor(book)
			for i := range ticks {
				snap := &ticks[i].Snapshot
				intervals.Report(snap)
				book.Add(snap)
				eager.schedules = nil
				eager.Update(t.Context(), snap)
				skipping.Update(t.Context(), snap)
				for id, want := range *eager.latest.Load() {
					require.Equal(t, want, (*skipping.latest.Load())[id], "%s at %v: add its measure to calm.go", id, snap.Time)
				}
			}
		})
	}
}
