package pool

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/numa"
)

// excess is by how much shares of places are above their yellow lines, all together, and of
// how many places that is so.
func excess(p *Pool) (sum float64, places int) {
	for i := range p.domains {
		for r := range resourceCount {
			if q := &p.domains[i]; p.above(q, r, state.PoolBlue) {
				sum += q.committed[r]/q.capacity[r] - p.thresholds[r][1]
				places++
			}
		}
	}
	return sum, places
}

func TestMovesConverge(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var machine []state.Node
		for i := range rapid.IntRange(2, 4).Draw(t, "nodes") {
			n := state.Node{ID: i, CPUs: fmt.Sprintf("%d-%d", 4*i, 4*i+3), TotalBytes: rapid.Int64Range(1, 16).Draw(t, "memory") * gib}
			if i > 0 && rapid.IntRange(0, 3).Draw(t, "memory only") == 0 {
				n.CPUs = ""
			}
			machine = append(machine, n)
		}

		var members []Member
		for i := range rapid.IntRange(1, 16).Draw(t, "members") {
			n := rapid.SampledFrom(machine)
			members = append(members, Member{
				ID:            fmt.Sprint(i),
				CPUMillicores: rapid.Int64Range(0, 3000).Draw(t, "cpu"),
				MemoryBytes:   rapid.Int64Range(0, 6).Draw(t, "memory") * gib,
				// CPUs of one node and memory of another is what somebody else's hand leaves behind.
				CPUs:        n.Draw(t, "CPUs of").CPUs,
				MemoryNodes: fmt.Sprint(n.Draw(t, "on").ID),
				Order:       rapid.IntRange(0, 2).Draw(t, "order"),
			})
		}

		class := rapid.SampledFrom([]string{"dedicated", "standard", "dense"}).Draw(t, "class")
		been := map[string]bool{}
		look := func() *Pool {
			p, err := New(rules(class), machine, members)
			require.NoError(t, err)
			return p
		}
		for now := look(); len(now.moves()) > 0; {
			move := rapid.SampledFrom(now.moves()).Draw(t, "move")
			require.NotEmpty(t, move.Gain)
			for i := range members {
				if m := &members[i]; m.ID == move.Instance {
					require.Equal(t, fmt.Sprint(move.From), m.MemoryNodes)
					been[m.ID+" on "+m.MemoryNodes] = true
					m.CPUs = machine[move.To].CPUs
					m.MemoryNodes = fmt.Sprint(move.To)
					require.NotEmpty(t, m.CPUs)
					require.False(t, been[m.ID+" on "+m.MemoryNodes], "%+v goes back", move)
				}
			}

			before, places := excess(now)
			now = look()
			after, left := excess(now)
			require.Less(t, after, before, "%+v brings nothing", move)
			require.LessOrEqual(t, left, places, "%+v brings another place above yellow", move)
		}
	})
}

func TestMovesFollowPriority(t *testing.T) {
	primary := on(0, "primary", 1000, 5)
	replica := on(0, "replica", 1000, 8)
	primary.Order = 1
	p, err := New(rules("dedicated"), nodes(), []Member{primary, replica, on(1, "c", 100, 1)})
	require.NoError(t, err)
	moves := p.State().Moves
	require.Len(t, moves, 1)
	require.Equal(t, "replica", moves[0].Instance, "although the primary is smaller")
}

func TestUselessMovesAreNotProposed(t *testing.T) {
	for name, other := range map[string]Member{
		"it has none of what is short": on(0, "idle", 0, 4),
		"its processors are elsewhere": {ID: "crossed", CPUMillicores: 1000, MemoryBytes: gib, CPUs: "4-7", MemoryNodes: "0"},
	} {
		t.Run(name, func(t *testing.T) {
			busy := on(0, "busy", 3500, 1)
			p, err := New(rules("dedicated"), nodes(), []Member{busy, other})
			require.NoError(t, err)
			require.Empty(t, p.State().Moves, "busy itself fits nowhere")
		})
	}
}

func TestMembersOfADatabaseClusterAreNotBroughtTogether(t *testing.T) {
	a := on(0, "a", 1000, 5)
	b := on(0, "b", 1000, 8)
	c := on(1, "c", 100, 1)
	a.Cluster = "shop/orders"
	c.Cluster = "shop/orders"
	p, err := New(rules("dedicated"), nodes(), []Member{a, b, c})
	require.NoError(t, err)
	moves := p.State().Moves
	require.Len(t, moves, 1)
	require.Equal(t, "b", moves[0].Instance, "although a is smaller")
}

func TestBlockedGrowthSuggestsANode(t *testing.T) {
	all := []Member{on(0, "a", 1000, 4), on(0, "b", 1000, 10), on(1, "c", 1000, 4)}
	for name, c := range map[string]struct {
		grown Member
		node  int
		ok    bool
	}{
		"the other node has room":         {on(0, "a", 1000, 7), 1, true},
		"it would be above its blue line": {on(0, "a", 1000, 8), 0, false},
		"it has no room for the CPU":      {on(0, "a", 3000, 7), 0, false},
		"who is on both cannot go":        {Member{ID: "a", MemoryBytes: 7 * gib, MemoryNodes: "0-1"}, 0, false},
		"the other node is full":          {on(1, "c", 1000, 5), 0, false},
	} {
		t.Run(name, func(t *testing.T) {
			p, err := New(rules("dedicated"), nodes(), all)
			require.NoError(t, err)
			node, ok := p.Elsewhere(c.grown)
			require.Equal(t, c.ok, ok)
			if ok {
				require.Equal(t, c.node, node)
			}
		})
	}

	// With others on both nodes the machine as a whole is too full.
	all = []Member{
		on(0, "a", 100, 4), on(0, "b", 100, 12), {ID: "d", CPUMillicores: 100, MemoryBytes: 6 * gib, CPUs: "4-7", MemoryNodes: "1"},
	}
	p, err := New(rules("dedicated"), nodes(), all)
	require.NoError(t, err)
	_, ok := p.Elsewhere(on(0, "a", 100, 5))
	require.True(t, ok, "23 of 32 GiB")
	p.thresholds[memory] = []float64{0.7, 0.705, 0.71}
	_, ok = p.Elsewhere(on(0, "a", 100, 5))
	require.False(t, ok)
}

func TestANewcomerKnowsWhichNodesItWouldBringAboveBlue(t *testing.T) {
	p, err := New(rules("dedicated"), nodes(), []Member{on(0, "a", 1000, 8)})
	require.NoError(t, err)
	for name, c := range map[string]struct {
		cpu, memory int64
		want        map[int]int64
	}{
		"it fits on both":            {1000, 3, map[int]int64{}},
		"half of it fits":            {1000, 4, map[int]int64{0: 2}},
		"not even that":              {100, 20, map[int]int64{0: 3, 1: 2}},
		"it has too many processors": {2000, 1, map[int]int64{0: 2}},
	} {
		t.Run(name, func(t *testing.T) {
			above, err := p.AboveBlue(Member{ID: "new", CPUMillicores: c.cpu, MemoryBytes: c.memory * gib})
			require.NoError(t, err)
			require.Equal(t, c.want, above)
		})
	}
}

func TestMemberIsCountedOnce(t *testing.T) {
	p, err := New(rules("dedicated"), nodes(), []Member{on(0, "a", 1000, 8), on(1, "b", 1000, 8)})
	require.NoError(t, err)
	above, err := p.AboveBlue(on(0, "a", 1000, 8))
	require.NoError(t, err)
	require.Equal(t, map[int]int64{1: 3}, above)
}

// TestRecentlyMovedInstanceStays has package numa place newcomers by these lines.
func TestRecentlyMovedInstanceStays(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var machine []state.Node
		topology := &numa.Topology{}
		for i := range rapid.IntRange(2, 4).Draw(t, "nodes") {
			cpus := numa.NewCPUSet(4*i, 4*i+1, 4*i+2, 4*i+3)
			machine = append(machine, state.Node{ID: i, CPUs: cpus.String(), TotalBytes: 16 * gib})
			topology.Nodes = append(topology.Nodes, numa.Node{ID: i, CPUs: cpus, MemTotalBytes: 16 * gib, MemFreeBytes: 16 * gib})
		}

		var members []Member
		var placed []numa.Workload
		for i := range rapid.IntRange(1, 16).Draw(t, "newcomers") {
			m := Member{
				ID:            fmt.Sprint(i),
				CPUMillicores: rapid.Int64Range(0, 3000).Draw(t, "cpu"),
				MemoryBytes:   rapid.Int64Range(0, 9).Draw(t, "memory") * gib,
				Cluster:       rapid.SampledFrom([]string{"", "orders"}).Draw(t, "cluster"),
			}
			p, err := New(rules("dedicated"), machine, members)
			require.NoError(t, err)
			above, err := p.AboveBlue(m)
			require.NoError(t, err)
			r := numa.Request{Policy: rapid.SampledFrom(numa.Policies()).Draw(t, "policy").Name, Workload: numa.Workload{
				ID: m.ID, CPUMillicores: m.CPUMillicores, MemoryBytes: m.MemoryBytes, Cluster: m.Cluster, Blue: above,
			}}
			there, err := numa.Place(topology, placed, r)
			if err != nil {
				continue
			}

			r.Nodes = numa.NewCPUSet(there.Mems...)
			m.CPUs = there.CPUs.String()
			m.MemoryNodes = r.Nodes.String()
			members = append(members, m)
			placed = append(placed, r.Workload)
			p, err = New(rules("dedicated"), machine, members)
			require.NoError(t, err)
			for _, move := range p.State().Moves {
				require.NotEqual(t, m.ID, move.Instance, "%+v", move)
			}
		}
	})
}
