package activity

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/locktree"
)

// listing has a settlement, a teller that has waited for it, and the probe's own session.
func listing(at time.Time, waited time.Duration) answered {
	g := locktree.NewGraph(at)
	g.Nodes["1"] = locktree.Node{EndCommand: "KILL 1;", Session: state.Session{
		ID: 1, State: state.SessionIdleInTransaction, Application: "settlement", Text: "update t", TransactionAge: time.Hour,
	}}
	g.Nodes["2"] = locktree.Node{Session: state.Session{ID: 2, State: state.SessionRunning, Text: "update t", Age: waited}}
	g.Nodes["3"] = locktree.Node{Session: state.Session{ID: 3, State: state.SessionRunning}, Own: true}
	g.Block("2", "1")
	return answered{g}
}

func TestALoginIsEnoughForSessionsAndBlockers(t *testing.T) {
	var tracker Tracker
	var out *state.Sessions
	for second := range int64(10) {
		s := sample(second)
		s.NoText = true
		out = tracker.UpdateFromServer(s, listing(s.Time, time.Duration(second+1)*time.Second))
	}

	require.Len(t, out.List, 2)
	require.Zero(t, out.Omitted)
	require.Equal(t, "settlement", out.List[0].Application)
	require.False(t, out.Blocking.Guess)
	require.Equal(t, 9*time.Second, out.Blocking.Longest)
	require.Equal(t, "KILL 1;", out.Blocking.Chain[0].EndCommand)
	require.Empty(t, out.List[0].Text+out.List[1].Text+out.Blocking.Chain[0].Text+out.Blocking.Chain[1].Text)
	require.Empty(t, out.Load, "short statements are missing")
}

func TestShortListedWaitsHaveNoBlocker(t *testing.T) {
	s := sample(1)
	require.Nil(t, new(Tracker).UpdateFromServer(s, listing(s.Time, 0)).Blocking)
	require.Nil(t, new(Tracker).UpdateFromServer(s, answered{}), "without a login, sessions are unknown")
}
