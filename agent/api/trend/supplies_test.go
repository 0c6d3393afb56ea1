package trend

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

func TestSuppliesOfSteps(t *testing.T) {
	sample := func(free int64, server ...state.Supply) *Sample {
		data := state.Directory{Name: "data", SizeBytes: 2e12, UsedBytes: 1e12 - free, AvailableBytes: free}
		log := data
		log.Name = "log"
		return new(SampleOf(&state.Snapshot{}, &state.InstanceStatus{
			Usage:  &state.Usage{Survey: &state.Survey{Directories: []state.Directory{data, log}}},
			Active: &state.Active{Supplies: server},
		}))
	}
	refused := func(n uint64) state.Supply { return state.Supply{Kind: state.SupplyConnections, Overflows: n} }
	samples := []*Sample{sample(9), sample(9, refused(100)), sample(9, refused(103)), sample(9, refused(107)), sample(5)}
	var steps []Summary
	for i := range samples[1:] {
		steps = append(steps, Between(samples[i], samples[i+1], 0))
	}
	require.Equal(t, []state.Supply{
		{Kind: state.SupplySpace, Name: "data", Used: 1e12 - 5, Limit: 1e12}, {Kind: state.SupplyInodes, Name: "data"},
		refused(7),
	}, Merge(steps, 0).Supplies)
	require.Contains(t, steps[2].Supplies, refused(4), "merging must not change a step")
}

func TestCephFSHasNoInodeLimit(t *testing.T) {
	survey := &state.Survey{Directories: []state.Directory{{SizeBytes: 1e9, Inodes: 5000, FreeInodes: -1}}}
	all := suppliesOf(&state.Snapshot{}, &state.InstanceStatus{Usage: &state.Usage{Survey: survey}})
	require.Contains(t, all, state.Supply{Kind: state.SupplyInodes})
}

func TestTextsOfHoldersCanBeHidden(t *testing.T) {
	holder := state.Holder{Of: state.HeldSnapshot, Session: state.Session{Text: "select ?"}}
	in := &state.InstanceStatus{Active: &state.Active{Holders: []state.Holder{holder}}, Sessions: &state.Sessions{}}
	s := sessionSummaryOf(in).Plus(SessionSummary{})
	require.Empty(t, s.MapTexts(func(string) string { return "" }).Holders[0].Session.Text)
	require.Equal(t, &holder, s.Holder(state.HeldSnapshot))
	in.Sessions.NoText = true
	require.Empty(t, sessionSummaryOf(in).Holders[0].Session.Text)
}

func TestWithheldRollbacks(t *testing.T) {
	step := func(calls, commits uint64) Summary {
		return Summary{
			Length: Step, Total: Counts{Calls: calls}, Unread: state.Unread{Encrypted: calls},
			Activity: Activity{HasCommits: true, Commits: commits, CacheHits: 50},
		}
	}
	after := func(usual, now Summary) uint64 { return WithheldRollbacks([]Summary{usual, usual, usual, now})[3] }
	busy, failing, loading := step(6000, 2000), step(1010, 10), step(1010, 10)
	loading.Sessions.Holders = []state.Holder{{Of: state.HeldSnapshot}}
	require.EqualValues(t, 1000, after(busy, failing))
	require.Zero(t, after(busy, step(150, 10)), "only health checks remain")
	require.Zero(t, after(busy, loading), "one long transaction")
	require.Zero(t, after(failing, failing), "it has never read a table")
	batch, between := failing, failing
	batch.Activity.CacheHits, between.Activity.CacheHits = 5000, 0
	require.Equal(t, []uint64{0, 0, 0}, WithheldRollbacks([]Summary{busy, batch, between}), "large transactions")
	require.Equal(t, []uint64{0, 1000, 1000, 0}, WithheldRollbacks([]Summary{busy, between, failing, busy}))
}
