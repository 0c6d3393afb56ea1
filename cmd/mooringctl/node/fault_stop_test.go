package node

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
)

// broken is a node with faults in force.
type broken struct {
	agentpb.UnimplementedAgentServer
	faults []*agentpb.Fault

	mu    sync.Mutex
	asked []string
}

func (b *broken) Status(context.Context, *agentpb.StatusRequest) (*agentpb.StatusReply, error) {
	return &agentpb.StatusReply{Faults: b.faults}, nil
}

func (b *broken) Apply(_ context.Context, r *agentpb.ApplyRequest) (*agentpb.ApplyReply, error) {
	b.mu.Lock()
	b.asked = append(b.asked, r.GetUid())
	b.mu.Unlock()
	f := &agentpb.Fault{Uid: r.GetUid(), Kind: "freeze", Phase: "ended", Reason: "stopped"}
	if r.GetUid() == "bad" {
		f.Phase = "stuck"
		f.Error = "the cgroup is busy"
	}
	return &agentpb.ApplyReply{Fault: f}, nil
}

func TestEveryFaultOfANodeIsStopped(t *testing.T) {
	b := &broken{faults: []*agentpb.Fault{{Uid: "over", Phase: "ended"}, {Uid: "a", Phase: "active"}, {Uid: "b", Phase: "stuck"}}}
	socket := serve(t, b)
	code, stdout, stderr := ctl(socket, "fault", "stop", "--all")
	require.Zero(t, code, stderr)
	require.ElementsMatch(t, []string{"a", "b"}, b.asked)
	require.Contains(t, stdout, "stopped")

	b.faults = append(b.faults, &agentpb.Fault{Uid: "bad", Kind: "freeze", Phase: "active"})
	code, stdout, stderr = ctl(socket, "fault", "stop", "--all")
	require.Equal(t, 1, code)
	require.Contains(t, stderr, "freeze bad has not ended")
	require.Equal(t, 1, strings.Count(stdout+stderr, "the cgroup is busy"))

	b.faults = nil
	code, stdout, _ = ctl(socket, "fault", "stop", "--all")
	require.Zero(t, code)
	require.Contains(t, stdout, "no active faults")
}

func TestAgentsThatCannotBeHaltedAreNamed(t *testing.T) {
	code, stdout, stderr := ctl("/nonexistent", "fault", "stop", "--all", "--agents", "127.0.0.1:1,::1", "--tls-dir", t.TempDir(),
		"--timeout", "5s")
	require.Equal(t, 1, code)
	require.Contains(t, stdout, "[::1]:9751")
	require.Contains(t, stdout, "cannot be reached")
	require.Contains(t, stderr, "2 of 2 agents")
}

func TestAgentsAreTakenFromAFile(t *testing.T) {
	list := filepath.Join(t.TempDir(), "agents.txt")
	halt := func(agents string) (int, string, string) {
		return ctl("/nonexistent", "fault", "stop", "--all", "--agents", agents, "--tls-dir", t.TempDir(), "--timeout", "5s")
	}
	code, _, stderr := halt("@" + list)
	require.Equal(t, 2, code)
	require.Contains(t, stderr, "read the list of agents")
	require.NoError(t, os.WriteFile(list, []byte("\n"), 0o600))
	_, _, stderr = halt("@" + list)
	require.Contains(t, stderr, "lists no agents")
	require.NoError(t, os.WriteFile(list, []byte("127.0.0.1:1 127.0.0.1:2\n::1\n"), 0o600))
	_, stdout, stderr := halt("127.0.0.1:3,@" + list)
	require.Contains(t, stderr, "4 of 4 agents")
	require.Contains(t, stdout, "127.0.0.1:2")
	require.Contains(t, stdout, "[::1]:9751")
}
