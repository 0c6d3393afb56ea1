package screen

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
)

func TestSessions(t *testing.T) {
	root := &agentpb.Session{Id: 7, User: "a\x1b[2J\nb", Client: "10.0.0.1:5", Workload: "job/night", State: "idle"}
	r := &agentpb.SessionsReply{
		Sessions: []*agentpb.Session{root}, Omitted: 5,
		Blocking: &agentpb.Blocking{Waiting: 1, Chain: []*agentpb.ChainLink{
			{Session: root, EndCommand: "KILL 7;"}, {Session: &agentpb.Session{Id: 8}, Depth: 1},
		}},
		Load: []*agentpb.SessionLoad{
			{Dimension: "client", Name: "10.0.0.2", Workload: "deployment/web", Sessions: 1},
			{Dimension: "client", Name: "10.0.0.3", Workload: "deployment/web", Sessions: 2},
		},
	}
	for range shownUnknown + 2 {
		r.Sessions = append(r.Sessions, &agentpb.Session{State: "unknown"})
	}

	out := Sessions(r)
	for _, want := range []string{"a?[2J b", "10.0.0.1:5 (job/night)", "\n└ 8", "KILL 7;\n", "and 7 more", "deployment/web  3.00"} {
		require.Equal(t, 1, strings.Count(out, want), "%q in\n%s", want, out)
	}
	require.Contains(t, Blockers(&agentpb.Blocking{Guess: true}), "a guess")
}
