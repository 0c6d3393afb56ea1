package chaos

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

func TestARestartWithoutSyncNeedsConsentAndTheNodesOptIn(t *testing.T) {
	target := fixtures()["pod"]
	spec := Spec{UID: "u", Kind: "node-restart", Instance: target.Instance.ID, Duration: time.Minute}
	onlyWithSync := func(name string) state.Capability {
		return state.Capability{Name: name, OK: name == "node-restart", Detail: "not allowed"}
	}
	changes, err := Plan(spec, target, nil, onlyWithSync, now)
	require.NoError(t, err)
	require.False(t, changes[0].Machine.NoSync)

	spec.Params = map[string]string{"sync": "false"}
	require.ErrorContains(t, Validate(spec), "set accept=damage")

	spec.Params["accept"] = "damage"
	_, err = Plan(spec, target, nil, onlyWithSync, now)
	require.ErrorContains(t, err, "(capability node-restart-no-sync): not allowed")
	changes, err = Plan(spec, target, nil, able(), now)
	require.NoError(t, err)
	require.True(t, changes[0].Machine.NoSync)

	explanation, err := Explain(spec, nil)
	require.NoError(t, err)
	require.Contains(t, explanation.Does, "every pod on the node and the node itself lose their unflushed writes")
}
