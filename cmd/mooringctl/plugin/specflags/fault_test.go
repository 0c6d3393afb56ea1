package specflags

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/chaos"
	"github.com/mooring-dev/mooring/controller/api/faultspec"
)

func TestARestartWithoutSyncMapsInBothDirections(t *testing.T) {
	f, err := ParseFault("node-restart", []string{"sync=false", "accept=damage"})
	require.NoError(t, err)
	kind, params := faultspec.Of(&f)
	require.Equal(t, "node-restart", kind)
	require.Equal(t, map[string]string{"sync": "false", "accept": "damage"}, params)

	_, err = ParseFault("node-restart", []string{"sync=no"})
	require.ErrorContains(t, err, "use true or false")
}

func TestEveryFaultOfTheAgentCanBeAskedForWithItsExamples(t *testing.T) {
	var missing []string
	for _, k := range chaos.Kinds() {
		if _, ok := faultspec.New(k.Name); !ok {
			missing = append(missing, k.Name)
		}
	}

	require.Equal(t, []string{"service-stop"}, missing, "a fault that is not for hosts alone has no place in the API or in package faults")
	for _, k := range FaultKinds() {
		var set []string
		for _, p := range k.Params {
			set = append(set, p.Name+"="+p.Example)
		}
		_, err := ParseFault(k.Name, set)
		require.NoError(t, err, k.Name)
	}
}
