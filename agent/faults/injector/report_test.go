package injector

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/executor"
)

func TestTheTickDoesNotWaitForAFaultThatWaitsForTheDisk(t *testing.T) {
	ma := NewManager(nil, nil, &Handlers{}, nil, executor.New(nil, nil), nil)
	fault := state.Fault{UID: "earlier", Phase: state.FaultStuck}

	ma.mu.Lock()
	ma.faults[fault.UID] = &activeFault{Fault: fault}
	ma.skipped = []string{"a note"}
	ma.mu.Unlock()

	ma.mu.Lock()
	defer ma.mu.Unlock()

	var next state.Snapshot
	require.NoError(t, ma.Report(&next))
	require.Equal(t, []state.Fault{fault}, next.Faults)
	require.Equal(t, []string{"a note"}, ma.Notes())
}
