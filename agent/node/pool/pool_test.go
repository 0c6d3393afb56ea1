package pool

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/mooring-dev/mooring/agent/api/state"
)

const gib = 1 << 30

// two nodes of four processors and 16 GiB each.
func nodes() []state.Node {
	return []state.Node{{ID: 0, CPUs: "0-3", TotalBytes: 16 * gib}, {ID: 1, CPUs: "4-7", TotalBytes: 16 * gib}}
}

func rules(class string) Rules {
	r := Default()
	r.Class = class
	return r
}

// on is an instance that is confined to a NUMA node.
func on(node int, id string, cpu, memory int64) Member {
	return Member{ID: id, CPUMillicores: cpu, MemoryBytes: memory * gib, CPUs: nodes()[node].CPUs, MemoryNodes: fmt.Sprint(node)}
}

func places(t *testing.T, p *state.Pool) map[string]string {
	t.Helper()
	out := map[string]string{}
	for _, s := range p.Places {
		out[fmt.Sprint(s.Node, " ", s.Resource)] = fmt.Sprintf("%d%% %s", 100*s.Committed/s.Capacity, s.Level)
	}
	return out
}

func TestNUMANodeCanBeFullOnAHalfFullMachine(t *testing.T) {
	p, err := New(rules("dedicated"), nodes(), []Member{
		on(0, "a", 2000, 8), on(0, "b", 1700, 5),
		{ID: "everywhere", CPUMillicores: 800, MemoryBytes: 4 * gib, CPUs: "0-7", MemoryNodes: "0-1"},
	})
	require.NoError(t, err)
	require.Equal(t, map[string]string{
		"-1 cpu": "56% free", "-1 memory": "53% free",
		"0 cpu": "102% red", "0 memory": "93% red",
		"1 cpu": "10% free", "1 memory": "12% free",
	}, places(t, p.State()))
}

func TestOnlyCPUIsOvercommitted(t *testing.T) {
	for class, want := range map[string]string{"dedicated": "100% red", "standard": "66% blue", "dense": "33% free"} {
		p, err := New(rules(class), nodes()[:1], []Member{{ID: "a", CPUMillicores: 4000, MemoryBytes: 12 * gib}})
		require.NoError(t, err)
		require.Equal(t, map[string]string{"-1 cpu": want, "-1 memory": "75% blue"}, places(t, p.State()), "one node is the machine")
	}
}

func TestInvalidRulesAreRejected(t *testing.T) {
	require.NoError(t, Default().Check())
	for name, c := range map[string]struct {
		rules Rules
		says  string
	}{
		"a class nobody knows": {rules("cosy"), "dedicated, standard, replica-heavy, dense"},
		"two lines":            {Rules{CPU: []float64{0.5, 0.6}, Memory: Default().Memory}, "three ratios"},
		"out of order":         {Rules{CPU: []float64{0.5, 0.4, 0.6}, Memory: Default().Memory}, "CPU"},
		"blue is nothing":      {Rules{CPU: Default().CPU, Memory: []float64{0, 0.4, 0.6}}, "memory"},
		"more than there is":   {Rules{CPU: Default().CPU, Memory: []float64{0.5, 0.6, 1.1}}, "red <= 1"},
		"percent":              {Rules{CPU: []float64{60, 75, 90}, Memory: Default().Memory}, "in ascending order"},
	} {
		t.Run(name, func(t *testing.T) { require.ErrorContains(t, c.rules.Check(), c.says) })
	}

	_, err := New(Default(), nodes(), nil)
	require.Error(t, err, "no class, no table")
}

func TestHeadroomIsThatOfTheFullestScope(t *testing.T) {
	a := on(0, "a", 1000, 4)
	p, err := New(rules("dedicated"), nodes(), []Member{a, on(0, "b", 1000, 8), on(1, "c", 3000, 2)})
	require.NoError(t, err)
	cpu, memory, err := p.Room(a)
	require.NoError(t, err)
	require.Equal(t, Room{Most: 2600, Node: 0, Red: 0.9}, cpu)
	require.Zero(t, memory.Node)
	require.InDelta(t, 0.88*16*gib-8*gib, memory.Most, 2)
	// On both nodes, the fuller one has room for twice as much as fits there.
	everywhere := Member{ID: "a"}
	cpu, _, err = p.Room(everywhere)
	require.NoError(t, err)
	require.Equal(t, Room{Most: 1200, Node: 1, Red: 0.9}, cpu)
	p, err = New(rules("dedicated"), nodes(), []Member{a, on(0, "b", 4000, 8)})
	require.NoError(t, err)
	cpu, _, err = p.Room(a)
	require.NoError(t, err)
	require.Zero(t, cpu.Most)
}

// drawMembers are instances on one node or on both.
func drawMembers(t *rapid.T) []Member {
	var members []Member
	for i := range rapid.IntRange(0, 12).Draw(t, "members") {
		m := on(rapid.IntRange(0, 1).Draw(t, "node"), fmt.Sprint(i), rapid.Int64Range(0, 4000).Draw(t, "cpu"),
			rapid.Int64Range(0, 8).Draw(t, "memory"))
		if rapid.Bool().Draw(t, "everywhere") {
			m.CPUs = ""
			m.MemoryNodes = "0-1"
		}
		members = append(members, m)
	}
	return members
}

func TestHeadroomEndsAtTheRedThreshold(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		members := append(drawMembers(t), on(1, "me", 10, 1))
		p, err := New(rules("standard"), nodes(), members)
		require.NoError(t, err)
		cpu, memory, err := p.Room(members[len(members)-1])
		require.NoError(t, err)
		red := func(more, bytes int64) bool {
			me := &members[len(members)-1]
			me.CPUMillicores = cpu.Most + more
			me.MemoryBytes = memory.Most + bytes
			p, err := New(rules("standard"), nodes(), members)
			require.NoError(t, err)
			s := p.State()
			for _, q := range s.Places {
				if q.Level == state.PoolRed && (q.Node == 1 || q.Node == state.AllNodes) &&
					(q.Resource == state.PoolCPU && cpu.Most > 0 || q.Resource == state.PoolMemory && memory.Most > 0) {
					return true
				}
			}
			return false
		}
		require.False(t, red(0, 0), "%+v %+v", cpu, memory)
		if cpu.Most > 0 {
			require.True(t, red(2, 0))
		}

		if memory.Most > 0 {
			require.True(t, red(0, 64<<10))
		}
	})
}

func TestTheSmallestMoveThatHelpsIsProposed(t *testing.T) {
	for name, c := range map[string]struct {
		members []Member
		want    []state.PoolMove
	}{
		"nothing is above yellow": {[]Member{on(0, "a", 2000, 8)}, nil},
		"the smallest that helps": {
			[]Member{on(0, "big", 1000, 8), on(0, "mid", 1000, 5), on(0, "tiny", 10, 1), on(1, "c", 100, 1)},
			[]state.PoolMove{
				{Instance: "mid", From: 0, To: 1, Gain: "memory committed on node 0 falls from 88% to 56% (yellow threshold 80%)"},
			},
		},
		"the largest where none is enough": {
			[]Member{on(0, "big", 1000, 12), on(0, "b", 500, 4), on(0, "c", 500, 3), on(1, "d", 100, 8)},
			[]state.PoolMove{
				{Instance: "c", From: 0, To: 1, Gain: "memory committed on node 0 falls from 119% to 100% (yellow threshold 80%)"},
			},
		},
		"no room elsewhere":              {[]Member{on(0, "a", 1000, 15), on(1, "b", 1000, 15)}, nil},
		"who is everywhere stays so":     {[]Member{{ID: "a", MemoryBytes: 31 * gib}}, nil},
		"new ones stop at the blue line": {[]Member{on(0, "a", 100, 8), on(0, "b", 100, 7), on(1, "c", 100, 5)}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			p, err := New(rules("dedicated"), nodes(), c.members)
			require.NoError(t, err)
			require.Equal(t, c.want, p.State().Moves)
		})
	}
}

func TestAMoveNeverFillsItsTarget(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		members := drawMembers(t)
		p, err := New(rules("standard"), nodes(), members)
		require.NoError(t, err)
		for _, m := range p.State().Moves {
			moved := append([]Member(nil), members...)
			for i := range moved {
				if moved[i].ID == m.Instance {
					moved[i].CPUs = nodes()[m.To].CPUs
					moved[i].MemoryNodes = fmt.Sprint(m.To)
				}
			}

			after, err := New(rules("standard"), nodes(), moved)
			require.NoError(t, err)
			for _, q := range after.State().Places {
				require.False(t, q.Node == m.To && q.Level != state.PoolFree, "%+v", q)
			}
		}
	})
}

// BenchmarkRoom is one decision about a resize among 200 instances; it is to take less
// than 1 ms.
func BenchmarkRoom(b *testing.B) {
	var members []Member
	for i := range 200 {
		members = append(members, on(i%2, fmt.Sprint(i), 100, 1))
	}

	for b.Loop() {
		p, err := New(rules("dense"), nodes(), members)
		if err != nil {
			b.Fatal(err)
		}
		if _, _, err := p.Room(members[0]); err != nil {
			b.Fatal(err)
		}
	}
}
