package digest

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

func TestEachUnlistedCallIsInOnePeriod(t *testing.T) {
	s := server("a")
	s.Top = 0
	b := newBench(t, s)
	previous := b.table.Unlisted("a")
	for range 2 {
		first := b.now
		for range 3 {
			b.run("a", "lookup", time.Millisecond, false)
			b.tick()
			require.Same(t, previous, b.table.Unlisted("a"))
		}

		b.now = b.now.Add(unlistedPeriod)
		previous = b.table.Unlisted("a")
		require.Zero(t, previous.Untracked)
		require.Len(t, previous.Digests, 1)
		d := previous.Digests[0]
		require.WithinDuration(t, first, d.First, time.Second)
		d.First = time.Time{}
		d.Rows = 0
		d.CPU = 0
		require.Equal(t, state.UnlistedDigest{ID: key("lookup"), Calls: 3, Busy: 3 * time.Millisecond}, d)
	}
}
