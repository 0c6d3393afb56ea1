package policy

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

func TestInvalidIsolationSettingsAreIgnoredAndReported(t *testing.T) {
	for message, rules := range map[string]*state.IsolationRules{
		`protect "L3"`:  {Protect: []string{"L3"}},
		"disk capacity": {Protect: []string{"Disk"}},
		`grade "Gold"`:  {Grades: map[string]state.Grade{"uid": "Gold"}},
	} {
		p := &document{Isolation: rules}
		p.dropInvalid()
		require.Nil(t, p.Isolation)
		require.Contains(t, p.LeftOut[0], message)
	}
	require.ErrorContains(t, checkLimits(state.IOLimits{Egress: 50}), "limits.egress 50 must be at least")
}
