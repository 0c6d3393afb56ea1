package chaos_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/plugintest"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/specflags"
)

func TestRunHelpIsShortAndLeadsToEveryParameter(t *testing.T) {
	c := &plugintest.Cluster{}
	help, _, err := c.Run(t.Context(), "chaos", "run", "--help")
	require.NoError(t, err)
	require.LessOrEqual(t, strings.Count(help, "\n"), 90)
	for _, k := range specflags.FaultKinds() {
		require.Contains(t, help, k.Name)
		details, _, err := c.Run(t.Context(), "chaos", "run", "--fault", k.Name, "--help")
		require.NoError(t, err)
		for _, p := range k.Params {
			require.Contains(t, details, p.Help)
		}
	}
}
