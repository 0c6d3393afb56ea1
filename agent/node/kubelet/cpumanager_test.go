package kubelet

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/numa"
)

func TestNoPodIsPinnedToCPUsThatAreKeptForTheSystem(t *testing.T) {
	topology := &numa.Topology{Nodes: []numa.Node{{ID: 0, CPUs: numa.NewCPUSet(0, 1, 2, 3)}, {ID: 1, CPUs: numa.NewCPUSet(4, 5, 6, 7)}}}
	for name, c := range map[string]struct {
		shared      string
		allocatable []int64
		pods        string
	}{
		"pods may use them, too":      {"0-5", []int64{1, 2, 3, 5, 6, 7}, "1-3,5"},
		"pods are kept off them":      {"1-3,5", []int64{1, 2, 3, 5, 6, 7}, "1-3,5"},
		"the kubelet does not say it": {"0-5", nil, "0-5"},
		"its file is not there":       {"", []int64{1, 2, 3, 5, 6, 7}, "1-3,5"},
		"they are all that is left":   {"0,4", []int64{1, 2, 3, 5, 6, 7}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			m := Assignments{Static: true, exclusive: numa.NewCPUSet(6, 7)}
			pool, err := numa.ParseCPUSet(c.shared)
			require.NoError(t, err)
			require.NoError(t, m.computeSharedPool(pool, &PodResources{Taken: []int64{6, 7}, Allocatable: c.allocatable}))
			require.Equal(t, c.pods, host.CPUsOf(m.Available(topology, true), topology.NodeIDs()).String())
			require.Equal(t, "0-5", host.CPUsOf(m.Available(topology, false), topology.NodeIDs()).String(),
				"no kubelet chooses the CPUs of what is no pod")
		})
	}
}
