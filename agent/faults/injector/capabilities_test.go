package injector

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

func TestANodeIsIsolatedWithoutNetem(t *testing.T) {
	for _, loses := range []bool{true, false} {
		all := ProbeNodeFaults(nil, []string{"node-isolate"},
			[]state.Capability{{Name: "net-loss", OK: loses}, {Name: "net-delay", OK: !loses}})
		s := state.Snapshot{Capabilities: all}
		require.Equal(t, loses, s.Capability("node-isolate").OK)
		require.Contains(t, s.Capability("node-restart").Detail, "not allowed on this node")
	}
}

func TestARestartWithoutSyncHasItsOwnOptIn(t *testing.T) {
	require.NoError(t, CheckNodeFaults([]string{"node-restart", "node-restart-no-sync"}))
	for want, allowed := range map[string][]string{
		"start the agent with --node-faults=node-restart-no-sync": {"node-isolate"},
		"--node-faults must also list node-restart":               {"node-restart-no-sync"},
	} {
		s := state.Snapshot{Capabilities: ProbeNodeFaults(nil, allowed, nil)}
		require.False(t, s.Capability("node-restart-no-sync").OK)
		require.Contains(t, s.Capability("node-restart-no-sync").Detail, want)
	}
}
