package trendbook

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
)

func TestTheUnreadStatementIsADescribedOneIfTheAgesAreSimilar(t *testing.T) {
	described := state.Session{State: state.SessionRunning, Age: 1100 * time.Millisecond, Text: "query blog.posts"}
	similar := state.Session{State: state.SessionRunning, Age: 1220 * time.Millisecond}
	older := state.Session{State: state.SessionRunning, Age: 5 * time.Second}
	tick := func(list ...state.Session) trend.SessionSummary {
		return sessionSummaryOf(&state.InstanceStatus{Sessions: &state.Sessions{List: list}})
	}
	for _, c := range []struct{ other, want state.Session }{{similar, described}, {older, older}} {
		require.Equal(t, &c.want, tick(c.other, described).Unread)
		require.Equal(t, &c.want, tick(c.other).Plus(tick(described)).Plus(tick()).Unread)
		require.Equal(t, &c.want, tick().Plus(tick(described)).Plus(tick(c.other)).Unread)
	}
}
