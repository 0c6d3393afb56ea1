//go:build kernel

package clockfault

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// TestClockFaultForLinux419 runs on any kernel what Linux 4.19 loads.
func TestClockFaultForLinux419(t *testing.T) {
	useLegacyBuilds(t)
	require.True(t, ProbeClock(t.Context()).OK)

	TestClockFaultOnRedis(t)
}
