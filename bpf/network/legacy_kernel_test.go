//go:build kernel

package network

import "testing"

// TestFaultBuildsForLinux419 runs on any kernel what Linux 4.19 loads.
func TestFaultBuildsForLinux419(t *testing.T) {
	useLegacyBuilds(t)
	t.Run("effects", TestNamespaceFaultEffects)
	t.Run("DNS", TestNamespaceFaultsOfDNS)
	t.Run("lease", TestNamespaceFaultLease)
}

func TestHostNetworkFaultsForLinux419(t *testing.T) {
	useLegacyBuilds(t)
	TestHostNetworkFaults(t)
}
