package numa

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// large is a node of 64 GiB and one CPU.
func large(id int, free int64) Node {
	return Node{ID: id, CPUs: NewCPUSet(id), MemTotalBytes: 64 * gib, MemFreeBytes: free}
}

func TestUnusedReservationDoesNotHideOtherUsage(t *testing.T) {
	topology := &Topology{Nodes: []Node{large(0, 46*gib)}}
	placed := []Workload{{ID: "promised 40", MemoryBytes: 40 * gib, Nodes: NewCPUSet(0), InUse: map[int]int64{0: 2 * gib}}}
	_, err := Place(topology, placed, Request{Workload: Workload{ID: "new", MemoryBytes: 24 * gib}})
	require.ErrorContains(t, err, "node 0 lacks 16Gi of memory", "others have 16 GiB")
	_, err = Place(topology, placed, Request{Workload: Workload{ID: "new", MemoryBytes: 8 * gib}})
	require.NoError(t, err)
}

func TestMemoryOnItsWayElsewhereIsInUseUntilItHasLeft(t *testing.T) {
	topology := &Topology{Nodes: []Node{large(0, 24*gib)}}
	leaving := Workload{ID: "leaving", MemoryBytes: 48 * gib, Nodes: NewCPUSet(1), InUse: map[int]int64{0: 40 * gib}}
	_, err := Place(topology, []Workload{leaving}, Request{Workload: Workload{ID: "new", MemoryBytes: 25 * gib}})
	require.ErrorContains(t, err, "node 0 lacks 1Gi of memory")
}

func TestOwnUsageDoesNotCountAgainstAnInstance(t *testing.T) {
	topology := &Topology{Nodes: []Node{large(0, 38*gib), large(1, 36*gib)}}
	r := Request{Workload: Workload{ID: "spread", MemoryBytes: 60 * gib, InUse: map[int]int64{0: 24 * gib, 1: 24 * gib}}}
	_, err := Place(topology, nil, r)
	require.NoError(t, err)
	r.MemoryBytes = 63 * gib
	_, err = Place(topology, nil, r)
	require.ErrorContains(t, err, "node 0 lacks 1Gi of memory, node 1 lacks 3Gi of memory")
}
