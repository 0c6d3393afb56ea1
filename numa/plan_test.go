package numa

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

// after returns a machine and who is there once the moves are made.
func after(topology *Topology, placed []Workload, moves ...Move) (*Topology, []Workload) {
	topology = &Topology{Nodes: slices.Clone(topology.Nodes)}
	placed = slices.Clone(placed)
	for _, m := range moves {
		w := &placed[slices.IndexFunc(placed, func(w Workload) bool { return w.ID == m.ID })]
		for i := range topology.Nodes {
			if n := &topology.Nodes[i]; w.Nodes.Contains(n.ID) {
				n.MemFreeBytes += part(w.MemoryBytes, int64(w.Nodes.Len()))
			}
		}
		topology.Node(m.To).MemFreeBytes -= w.MemoryBytes
		w.Nodes = NewCPUSet(m.To)
		w.CPUs = m.CPUs
	}
	return topology, placed
}

func TestEachMoveOfAPlanIsAnImprovementAndNobodyMovesTwice(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		topology := drawTopology(t)
		placed := drawPlaced(t)
		b := Cautious()
		b.Moves = rapid.IntRange(0, 8).Draw(t, "moves")
		b.Since = time.Duration(rapid.IntRange(0, 30).Draw(t, "minutes since a move")) * time.Minute
		b.Moved = map[string]time.Duration{
			"db-0": time.Duration(rapid.IntRange(0, 48).Draw(t, "hours since db-0 moved")) * time.Hour,
		}
		moves := Plan(topology, placed, b)
		require.Equal(t, moves, Plan(topology, placed, b), "the same question has the same answer")
		require.LessOrEqual(t, len(moves), b.Moves)
		if b.Since < b.Gap {
			require.Empty(t, moves)
		}

		var moved []string
		for _, m := range moves {
			require.NotContains(t, moved, m.ID)
			moved = append(moved, m.ID)
			if m.ID == "db-0" {
				rest := map[bool]time.Duration{true: 4 * time.Hour, false: 24 * time.Hour}[placed[0].Role == "replica"]
				require.GreaterOrEqual(t, b.Moved[m.ID], rest)
			}
			before := NewLedger(topology, placed...).score()
			topology, placed = after(topology, placed, m)
			require.Negative(t, NewLedger(topology, placed...).score().compare(before), "no better after %+v", m)
			require.NotEmpty(t, m.Gain)
			require.NotEmpty(t, m.Cost)
		}
	})
}

func TestPlanningConverges(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		topology := drawTopology(t)
		placed := drawPlaced(t)
		b := Cautious()
		b.Moves = len(placed)
		for range len(placed) + 1 {
			moves := Plan(topology, placed, b)
			if len(moves) == 0 {
				return
			}
			topology, placed = after(topology, placed, moves...)
		}
		require.Empty(t, Plan(topology, placed, b), "still moving")
	})
}

func TestPlanLeavesTheLedgerAlone(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		l := NewLedger(drawTopology(t), drawPlaced(t)...)
		before := fmt.Sprintf("%+v", l)
		b := Cautious()
		b.Moves = 8
		l.Plan(b)
		require.Equal(t, before, fmt.Sprintf("%+v", l))
	})
}

func TestNothingIsPlannedUnlessItIsAskedFor(t *testing.T) {
	topology := fixture(t, "intel-2s")
	full := []Workload{{ID: "a", CPUMillicores: 30000, Nodes: NewCPUSet(0)}, {ID: "b", CPUMillicores: 30000, Nodes: NewCPUSet(0)}}
	require.Empty(t, Plan(topology, full, Budget{}))
	require.Len(t, Plan(topology, full, Cautious()), 1)
}
