package explain

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
)

func TestALockIsNamedOnlyIfTheDiskIsExcluded(t *testing.T) {
	const s = time.Second
	fast := func(sum time.Duration) trend.Quick {
		return trend.Quick{Known: true, Count: uint64(sum / time.Millisecond), Sum: sum}
	}
	for name, c := range map[string]struct {
		fsync, block time.Duration
		// Without calls, four statements are still running.
		calls uint64
		time  state.TimeSplit
		lock  bool
	}{
		"I/O workers":                   {0, 8 * s, 10, state.TimeSplit{Asleep: 9 * s}, false},
		"I/O workers, unattributed":     {0, 30 * s, 10, state.TimeSplit{Unattributed: 35 * s}, false},
		"I/O workers, still running":    {0, 35 * s, 0, state.TimeSplit{}, false},
		"log writer":                    {8 * s, s, 8000, state.TimeSplit{Asleep: 9 * s}, false},
		"group commit":                  {9 * s, s, 40000, state.TimeSplit{Asleep: 60 * s, Disk: 9 * s}, false},
		"lock with ordinary I/O":        {s / 3, s / 2, 10, state.TimeSplit{Asleep: 9 * s}, true},
		"hot row with few flushes":      {s / 3, s / 2, 40000, state.TimeSplit{Asleep: 160 * s}, true},
		"lock during a checkpoint":      {5 * s, 9 * s, 10, state.TimeSplit{Asleep: 30 * s}, true},
		"held lock during a checkpoint": {5 * s, 9 * s, 0, state.TimeSplit{}, true},
	} {
		p := page(history(6, func(p *trend.Summary) {
			p.Fsync = fast(c.fsync)
			p.Block = fast(c.block)
			p.InFlight = 8
			p.Total = trend.Counts{}
			p.Digests = nil
			spend(p, orders, c.calls, c.time)
			if c.calls == 0 {
				standStill(p)
			}
		}))
		require.Equal(t, c.lock, slices.Contains(kinds(p), KindLock), name)
		if c.lock {
			require.Contains(t, p.Findings[0].Title, "a lock", name)
		}
	}
	require.NotContains(t, page(contended(standStill)).Findings[0].Title, "lock", "I/O is not measured")
}

func TestMoreReadsThroughBusyIOWorkersAreNotALock(t *testing.T) {
	h := history(0, nil)
	for i := range h.Points {
		p := &h.Points[i]
		wait := 20 * time.Second
		if i >= len(h.Points)-6 {
			wait = 50 * time.Second
		}
		p.Block = trend.Quick{Known: true, Count: uint64(wait / time.Millisecond), Sum: wait}
		spend(p, orders, 10, state.TimeSplit{Asleep: wait})
	}
	require.NotContains(t, kinds(page(h)), KindLock)
}

func TestWritebackDoesNotHideManyBlockedStatements(t *testing.T) {
	h := history(6, func(p *trend.Summary) {
		standStill(p)
		p.Block = trend.Quick{Known: true, Count: 35_000, Sum: 35 * time.Second}
		p.InFlight = 200
		p.Total.Unfinished = 200 * p.Length
		p.LoadSplit.Asleep = p.Total.Unfinished
	})
	require.Contains(t, kinds(page(h)), KindLock)
}
