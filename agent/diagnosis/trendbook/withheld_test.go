package trendbook

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// Identity.NoText removes the stored texts.
func TestAnUnknownPolicyChangesNoStoredText(t *testing.T) {
	unknown := &state.InstanceStatus{Sessions: &state.Sessions{NoText: true, PolicyUnknown: true}}
	for _, hidden := range []bool{false, true} {
		x := Identity{NoText: hidden}
		x.update(&state.Snapshot{}, unknown)
		require.Equal(t, hidden, x.NoText)
	}
}
