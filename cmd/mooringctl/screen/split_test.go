package screen

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
)

func TestTopShowsTheSplitBatchesAndUnfinishedStatements(t *testing.T) {
	old, now := looks()
	n := &now[0]
	split := state.TimeSplit{CPU: time.Second, Disk: 3 * time.Second, DiskReadBytes: 8 << 20}
	n.Total.Time = split
	n.Total.Abandoned = 4
	n.TLSShare = 0.25
	n.Digests[0].Time = split
	n.Digests[0].Abandoned = 4
	n.Digests = append(n.Digests, trend.Digest{ID: "3333333333333333", Text: "get ?", Counts: trend.Counts{Calls: 50, Batched: 50}})
	long := "select " + strings.Repeat("name, ", 50) + "id from orders where id = ?"
	n.Running = []state.RunningStatement{{Digest: "4444444444444444", Text: long, Age: 12 * time.Second, Blocked: true}}

	f := Build(old[:1], now[:1], 10, "load")
	require.InDelta(t, 1.5, f.Instances[0].ByClass[state.WaitDisk], 1e-9)
	require.InDelta(t, 2, f.Digests[1].Abandoned, 1e-9)
	require.True(t, f.Digests[2].TimeUnknown)
	f.Time = at
	f.Node = "n1"
	f.Agent = "v1"
	f.Probe = "fentry"
	f.Interval = 2
	golden(t, "top-split.txt", strings.Join(f.Lines(140), "\n")+"\n")
}

func TestTopCountsStatementsWhileTheyRunAndNotAgainWhenTheyEnd(t *testing.T) {
	sample := func(second int64, finished trend.Counts) []trend.Sample {
		load := state.TimeSplit{Unattributed: 3 * time.Duration(second) * time.Second}
		return []trend.Sample{{
			Time: time.Unix(second, 0), Statements: true, Total: finished, LoadSplit: load,
			Digests: []trend.Digest{{ID: "a", Counts: finished, LoadSplit: load}},
		}}
	}
	for _, finished := range []trend.Counts{{}, {Calls: 3, Busy: 165 * time.Second}} {
		f := Build(sample(53, trend.Counts{}), sample(55, finished), 10, "load")
		in := f.Instances[0]
		d := f.Digests[0]
		require.Equal(t, []float64{3, 3, 3, 3},
			[]float64{in.Load, d.Load, in.ByClass[state.WaitUnattributed], d.ByClass[state.WaitUnattributed]})
		require.Equal(t, finished.Mean().Seconds(), d.Mean)
		require.Contains(t, f.digestLines(200)[1], "100%")
	}
}
