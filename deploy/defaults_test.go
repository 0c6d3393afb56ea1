package deploy

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTheChartAndKustomizeHaveTheSameDefaults(t *testing.T) {
	// Values that an earlier release has stored.
	all, err := chart(t, "mooring-system", map[string]any{"requireVerified": "auto"})
	require.NoError(t, err)
	for _, component := range []string{"record-users", "tls-text", "require-verified"} {
		requireSameObjects(t, overlay(t, "../components/"+component), all)
	}

	specs := pods(t, all)
	require.Contains(t, specs["mooring-agent"].Containers[0].Args, "--tls-text-by-default")
	require.Contains(t, specs["mooring-controller"].Containers[0].Args, "--record-users=:9757")
	for name, pod := range specs {
		require.NotContains(t, pod.Containers[0].Args, "--require-verified=false", name)
	}
}

func TestTheChartAndKustomizeTurnDefaultsOffAlike(t *testing.T) {
	for component, values := range map[string]map[string]any{
		"no-record-users":     {"controller": map[string]any{"recordUsers": false}},
		"no-tls-text":         {"agent": map[string]any{"tlsText": false}},
		"no-require-verified": {"requireVerified": false},
	} {
		t.Run(component, func(t *testing.T) {
			all, err := chart(t, "mooring-system", values)
			require.NoError(t, err)
			requireSameObjects(t, overlay(t, "../components/"+component), all)
		})
	}
}
