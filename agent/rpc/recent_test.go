package rpc

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/statements/monitor"
)

func TestRecentOmitsWhatIsNotMeasured(t *testing.T) {
	in := &state.InstanceStatus{}
	require.Nil(t, recentToPB(in, nil))
	r := recentToPB(in, []trend.Summary{{Length: trend.Step}})
	require.True(t, r.ThrottledShare == nil && r.Unread == nil && r.OldestTransaction == nil)

	quiet := trend.Summary{Length: trend.Step, Statements: true, CPU: trend.Meter{Known: true, Total: 2 * time.Second}}
	quiet.Total.Calls = 10
	quiet.Waits[trend.Throttled].Known = true
	require.NotNil(t, recentToPB(in, []trend.Summary{quiet}).Unread)

	busy := quiet
	busy.Waits[trend.Throttled].Total = time.Second
	busy.OldestTransaction = time.Hour
	busy.Unread.Encrypted = 3
	r = recentToPB(in, []trend.Summary{busy, quiet})
	require.InDelta(t, 0.2, r.GetThrottledShare(), 1e-9)
	require.Equal(t, []uint64{20, 3}, []uint64{r.Requests, r.Unread.Encrypted})
	require.Equal(t, time.Hour, r.OldestTransaction.AsDuration())

	for _, in.Sessions = range []*state.Sessions{{Silent: 1}, {Unreadable: 1}, {Notes: []string{monitor.NoteUnlisted}}} {
		require.Nil(t, recentToPB(in, []trend.Summary{quiet}).OldestTransaction)
	}
}
