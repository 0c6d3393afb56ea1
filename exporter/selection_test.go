package exporter

import (
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

func TestSelectionFollowsLoadAndLosesNoCalls(t *testing.T) {
	all := make([]state.Digest, 21)
	for i := range all {
		all[i].ID = strconv.Itoa(i)
	}

	all[20].ID = state.DigestOther
	var s selection
	var last map[string]uint64
	now := taken()
	admitted := 0
	scrape := func(calls func(i int) uint64) {
		var sent, seen uint64
		for i := range 20 {
			n := calls(i)
			more := state.Distribution{Count: n, Sum: time.Duration(n), Native: map[int]uint64{-i: n}}
			all[i].Duration = addDistributions(all[i].Duration, more)
			sent = sent + n
		}

		now = now.Add(15 * time.Second)
		counts := map[string]uint64{}
		for _, d := range s.update(all, 3, now) {
			before, known := last[d.ID]
			if !known && last != nil {
				admitted++
				require.Equal(t, now, d.Since)
			}
			require.GreaterOrEqual(t, d.Duration.Count, before)
			require.NoError(t, checkNative(d.Duration.Native, d.Duration.Count, state.DistributionSchema))
			counts[d.ID] = d.Duration.Count
			seen = seen + d.Duration.Count - before
		}

		require.Len(t, counts, 4)
		require.Equal(t, sent, seen)
		last = counts
	}
	for round := range 100 {
		scrape(func(i int) uint64 { return uint64(10 + (i+round)%7) })
	}

	require.Zero(t, admitted, "similar digests do not replace each other")
	all[8].Errors = 5
	scrape(func(i int) uint64 { return map[int]uint64{7: 1000, 8: 5}[i] })
	require.Contains(t, last, "7")
	require.Contains(t, last, "8")
}

func TestIdleInstancesLeaveTheirDigestsToOthers(t *testing.T) {
	snap := full(100, 2)
	snap.Instances[0] = full(1, 100).Instances[0]
	want := len(snap.Instances[0].Statements.Digests)
	require.Len(t, new(digestSelector).snapshot(hold(snap), 500).Instances[0].Statements.Digests, want)
	new(digestSelector).snapshot(hold(snap), compactDigests)
	require.Len(t, snap.Instances[0].Statements.Digests, want, "the CLI reads the same snapshot")
}
