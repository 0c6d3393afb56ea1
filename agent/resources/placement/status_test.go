package placement

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestNUMABalancingCostIsReported(t *testing.T) {
	const (
		on     = "kernel.numa_balancing is on"
		longer = "their memory migrations"
	)
	for _, c := range []struct {
		mode, release string
		has, hasNot   string
	}{
		{"1", "6.1.0-18-amd64", longer, "none"},
		{"1", "6.5.13", longer, "none"},
		{"1", "6.6.0", on, longer},
		{"1", "6.12.95+deb12-amd64", on, longer},
		{"1", "5.10.0-32-amd64", on, longer},
		{"3", "4.19.90", on, longer},
		{"1", "", on, longer},
	} {
		says := balancingCosts(c.mode, c.release)
		require.Contains(t, says, c.has, c)
		require.NotContains(t, says, c.hasNot, c)
		require.Contains(t, says, "Set it to 0")
		require.LessOrEqual(t, len(says), 200, "metrics cut it off there")
	}

	for mode, release := range map[string]string{"0": "6.1.0", "1": "6.16.0", "2": "6.1.0", "": "6.1.0"} {
		require.Empty(t, balancingCosts(mode, release), mode)
	}
}
