package kernel

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestKernelsThatKillAFilteredProcessAtAReturnAreKnown(t *testing.T) {
	for release, kills := range map[string]bool{
		"5.10.0-32-amd64": false, "6.10.14": false, "6.11.0-19-generic": true, "6.12.13": true, "6.12.14": false,
		"6.12.95+deb12-amd64": false, "6.13-rc1": true, "6.13.3": false, "6.14.0": false,
	} {
		require.Equal(t, kills, seccompBlocksUretprobes("amd64", release), release)
		require.False(t, seccompBlocksUretprobes("arm64", release))
	}
}
