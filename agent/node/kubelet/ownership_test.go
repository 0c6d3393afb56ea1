package kubelet

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/system/cri"
)

func TestLimitAndCpusetOwnersPerVersion(t *testing.T) {
	const (
		agent   = "the agent"
		kubelet = "the kubelet"
		shared  = "the agent, except for pods with exclusive CPUs from the static CPU manager"
		undoes  = "reverts pins within 10s"
		untold  = "is not notified"
	)
	for _, row := range []struct {
		first, last    int // of the kubelet's versions
		static         bool
		told, driver   string
		limits, beware string
		places, but    string
	}{
		{16, 21, true, cri.CRI, driverCgroupfs, agent, "", kubelet, undoes},
		{22, 32, true, cri.CRI, driverCgroupfs, agent, "", shared, ""},
		{33, 36, true, cri.NRI, driverCgroupfs, kubelet, "", shared, ""},
		{16, 32, false, cri.CRI, driverCgroupfs, agent, "", agent, ""},
		{16, 32, false, cri.CRI, driverSystemd, agent, "", agent, ""},
		{33, 36, false, cri.NRI, driverSystemd, kubelet, "", agent, ""},
		{16, 32, false, cri.Off, driverSystemd, agent, untold, agent, untold},
		{33, 36, false, cri.Off, driverSystemd, kubelet, "", agent, untold},
		{16, 21, true, cri.Off, driverCgroupfs, agent, untold, kubelet, undoes},
	} {
		for minor := row.first; minor <= row.last; minor++ {
			t.Run(fmt.Sprintf("1.%d static %t %s %s", minor, row.static, row.told, row.driver), func(t *testing.T) {
				k := State{minor: minor, Static: &row.static, runtimeMode: row.told, driver: row.driver}
				for _, c := range []struct {
					is          owner
					who, beware string
				}{{k.limitsOwner(), row.limits, row.beware}, {k.cpusetOwner(), row.places, row.but}} {
					require.Equal(t, c.who, c.is.component)
					require.Contains(t, c.is.warning, c.beware)
					require.Equal(t, c.beware == "", c.is.warning == "", c.is.warning)
				}
			})
		}
	}
}

func TestResizeAPIDeterminesTheLimitOwner(t *testing.T) {
	require.Equal(t, owner{component: "the agent"}, State{minor: 36, resizes: new(false)}.limitsOwner(), "its feature gate is off")
	require.Equal(t, owner{component: "the agent"}, State{minor: 32, resizes: new(true)}.limitsOwner(), "the kubelet is older")
	require.Equal(t, owner{component: "the kubelet"}, State{resizes: new(true)}.limitsOwner())
}

func TestOwnersAreUnknownWithoutKubeletFacts(t *testing.T) {
	require.Equal(t, owner{}, State{}.limitsOwner())
	require.Equal(t, owner{}, State{minor: 36}.cpusetOwner())
	require.Contains(t, State{Static: new(true)}.cpusetOwner().warning, "a kubelet before 1.22")
}
