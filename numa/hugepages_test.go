package numa

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestUntouchedHugePagesNeedFreePages(t *testing.T) {
	const (
		small = 2 << 20
		large = 1 << 30
	)
	machine := fixture(t, "2-socket") // 1Gi of small pages is free on node 0, and 512Mi on node 1
	mapping := func(size, bytes int64) Workload {
		return Workload{ID: "orders", UntouchedHugePages: map[int64]int64{size: bytes}}
	}
	neighbor := []Workload{{ID: "ledger", Nodes: NewCPUSet(0), UntouchedHugePages: map[int64]int64{small: gib / 2}}}

	p, err := Place(machine, nil, Request{Workload: mapping(small, gib)})
	require.NoError(t, err)
	require.Equal(t, []int{0}, p.Mems)
	_, err = Place(machine, nil, Request{Workload: mapping(large, gib)})
	require.ErrorContains(t, err, "node 0 lacks 1Gi of free huge pages")
	_, err = Place(machine, neighbor, Request{Workload: mapping(small, gib)})
	require.ErrorContains(t, err, "node 0 lacks 512Mi of free huge pages")
	p, err = Place(machine, neighbor, Request{Workload: mapping(small, gib), Policy: "minimal-nodes"})
	require.NoError(t, err)
	require.Equal(t, []int{0, 1}, p.Mems)

	touched := mapping(small, 0)
	touched.HugePages = map[int]int64{1: 3 * gib / 2}
	_, err = Place(machine, nil, Request{Workload: touched, Node: new(0)})
	require.NoError(t, err, "a migration allocates what is missing")
	_, err = Place(machine, neighbor, Request{Workload: touched, Node: new(0)})
	require.ErrorContains(t, err, "free huge pages", "but first takes those of the neighbor")
}

func TestLimitsCannotUseHugePagePools(t *testing.T) {
	l := NewLedger(fixture(t, "2-socket"), Workload{Nodes: NewCPUSet(1), MemoryBytes: 10 * gib})
	require.Equal(t, 63*gib, l.MaxMemory(NewCPUSet(0)))
	require.Equal(t, 104*gib, l.MaxMemory(NewCPUSet(0, 1)))
	require.Zero(t, l.MaxMemory(NewCPUSet(7)))
}
