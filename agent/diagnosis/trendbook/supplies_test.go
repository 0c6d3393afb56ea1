package trendbook

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
)

func TestTextsOfHoldersCanBeHidden(t *testing.T) {
	holder := state.Holder{Of: state.HeldSnapshot, Session: state.Session{Text: "select ?"}}
	in := &state.InstanceStatus{Active: &state.Active{Holders: []state.Holder{holder}}, Sessions: &state.Sessions{}}
	s := sessionSummaryOf(in).Plus(trend.SessionSummary{})
	require.Empty(t, s.MapTexts(func(string) string { return "" }).Holders[0].Session.Text)
	require.Equal(t, &holder, s.Holder(state.HeldSnapshot))
	in.Sessions.NoText = true
	require.Empty(t, sessionSummaryOf(in).Holders[0].Session.Text)
}

func TestWithheldRollbacks(t *testing.T) {
	step := func(calls, commits uint64) trend.Summary {
		return trend.Summary{
			Length: trend.Step, Total: trend.Counts{Calls: calls}, Unread: state.Unread{Encrypted: calls},
			Activity: trend.Activity{HasCommits: true, Commits: commits, CacheHits: 50},
		}
	}
	after := func(usual, now trend.Summary) uint64 {
		return WithheldRollbacks([]trend.Summary{usual, usual, usual, now})[3]
	}
	busy := step(6000, 2000)
	failing := step(1010, 10)
	loading := step(1010, 10)
	loading.Sessions.Holders = []state.Holder{{Of: state.HeldSnapshot}}
	require.EqualValues(t, 1000, after(busy, failing))
	require.Zero(t, after(busy, step(150, 10)), "only health checks remain")
	require.Zero(t, after(busy, loading), "one long transaction")
	require.Zero(t, after(failing, failing), "it has never read a table")
	batch := failing
	between := failing
	batch.Activity.CacheHits = 5000
	between.Activity.CacheHits = 0
	require.Equal(t, []uint64{0, 0, 0}, WithheldRollbacks([]trend.Summary{busy, batch, between}), "large transactions")
	require.Equal(t, []uint64{0, 1000, 1000, 0}, WithheldRollbacks([]trend.Summary{busy, between, failing, busy}))
}
