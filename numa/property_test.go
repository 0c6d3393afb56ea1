package numa

import (
	"errors"
	"fmt"
	"math/rand"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

// drawTopology returns machines of every shape, among them nodes without CPUs
// or memory and nodes fuller than empty.
func drawTopology(t *rapid.T) *Topology {
	topology := &Topology{}
	cpu := 0
	threads := rapid.IntRange(1, 2).Draw(t, "threads")
	for id := range rapid.IntRange(1, 6).Draw(t, "nodes") {
		if id > 0 && rapid.IntRange(0, 9).Draw(t, "gap") == 0 {
			continue
		}

		n := Node{ID: id}
		caches := rapid.IntRange(1, 3).Draw(t, "caches")
		sharers := make([][]int, caches)
		var cpus []int
		for core := range rapid.IntRange(0, 8).Draw(t, "cores") {
			n.Cores = append(n.Cores, nil)
			for range threads {
				n.Cores[core] = append(n.Cores[core], cpu)
				sharers[core%caches] = append(sharers[core%caches], cpu)
				cpus = append(cpus, cpu)
				cpu++
			}
		}

		n.CPUs = NewCPUSet(cpus...)
		for _, s := range sharers {
			if len(s) > 0 {
				n.Caches = append(n.Caches, NewCPUSet(s...))
			}
		}

		n.MemTotalBytes = rapid.Int64Range(0, 64).Draw(t, "memory") * gib
		n.MemFreeBytes = rapid.Int64Range(0, n.MemTotalBytes).Draw(t, "free")
		n.HugePages = map[int64]HugePages{2 << 20: {Free: rapid.Int64Range(0, 3).Draw(t, "free huge pages") * 512}}
		n.MemReclaimableBytes = rapid.Int64Range(0, n.MemTotalBytes-n.MemFreeBytes).Draw(t, "cache")
		topology.Nodes = append(topology.Nodes, n)
	}

	for i := range topology.Nodes {
		for range topology.Nodes {
			topology.Nodes[i].Distances = append(topology.Nodes[i].Distances, rapid.IntRange(11, 14).Draw(t, "distance"))
		}
		topology.Nodes[i].Distances[i] = 10
	}
	return topology
}

// drawNewcomer returns an instance that is nowhere yet.
func drawNewcomer(t *rapid.T, id string) Workload {
	return Workload{
		ID:            id,
		CPUMillicores: rapid.Int64Range(0, 9000).Draw(t, "cpu of "+id),
		MemoryBytes:   rapid.Int64Range(0, 70).Draw(t, "memory of "+id) * gib,
		Cores:         rapid.SampledFrom([]Cores{SharedCores, SharedCores, OwnCores, OneThread}).Draw(t, "cores of "+id),
		Cluster:       rapid.SampledFrom([]string{"", "a", "b"}).Draw(t, "cluster of "+id),
		Role:          rapid.SampledFrom([]string{"primary", "replica"}).Draw(t, "role of "+id),
		Apart:         rapid.Bool().Draw(t, "apart of "+id),
		Near:          NewCPUSet(rapid.SliceOfN(rapid.IntRange(0, 6), 0, 2).Draw(t, "devices of "+id)...),
		Blue:          map[int]int64{rapid.IntRange(0, 6).Draw(t, "full for "+id): rapid.Int64Range(2, 4).Draw(t, "parts of "+id)},
	}
}

// drawWorkload returns an instance that may be anywhere, with or without room.
func drawWorkload(t *rapid.T, id string) Workload {
	w := drawNewcomer(t, id)
	w.Nodes = NewCPUSet(rapid.SliceOfN(rapid.IntRange(0, 6), 0, 2).Draw(t, "nodes of "+id)...)
	w.CPUs = NewCPUSet(rapid.SliceOfN(rapid.IntRange(0, 30), 0, 4).Draw(t, "cpus of "+id)...)
	w.HugePages = map[int]int64{
		rapid.IntRange(0, 6).Draw(t, "home of huge pages of "+id): rapid.Int64Range(0, 9).Draw(t, "huge pages of "+id) * gib,
	}
	return w
}

func drawPlaced(t *rapid.T) []Workload {
	var placed []Workload
	for i := range rapid.IntRange(0, 6).Draw(t, "placed") {
		placed = append(placed, drawWorkload(t, fmt.Sprintf("db-%d", i)))
	}
	return placed
}

func forEachPolicy(t *testing.T, check func(t *rapid.T, policy string)) {
	for _, p := range Policies() {
		t.Run(p.Name, rapid.MakeCheck(func(t *rapid.T) { check(t, p.Name) }))
	}
}

// arrive places instances one after another, each where the policy says, and
// calls after for every one that found room. Who is there comes first among the placed.
func arrive(t *rapid.T, topology *Topology, policy string, after func(placed []Workload), there ...Workload) {
	placed := there
	for i := range rapid.IntRange(1, 8).Draw(t, "arrivals") {
		w := drawNewcomer(t, fmt.Sprintf("db-%d", i))
		p, err := Place(topology, placed, Request{Workload: w, Policy: policy})
		if err != nil {
			continue
		}
		w.Nodes = NewCPUSet(p.Mems...)
		w.CPUs = p.CPUs
		placed = append(placed, w)
		after(placed)
	}
}

func TestPlaceIsDeterministicAndIgnoresOrder(t *testing.T) {
	forEachPolicy(t, func(t *rapid.T, policy string) {
		topology := drawTopology(t)
		placed := drawPlaced(t)
		r := Request{Workload: drawWorkload(t, "new"), Policy: policy}
		want, wantErr := Place(topology, placed, r)
		again, againErr := Place(topology, placed, r)
		require.Equal(t, want, again)
		require.Equal(t, wantErr, againErr)

		shuffled := slices.Clone(placed)
		seed := rapid.Int64().Draw(t, "seed")
		rand.New(rand.NewSource(seed)).Shuffle(len(shuffled), func(i, j int) {
			shuffled[i], shuffled[j] = shuffled[j], shuffled[i]
		})
		got, gotErr := Place(topology, shuffled, r)
		require.Equal(t, want, got)
		require.Equal(t, wantErr, gotErr)
	})
}

func TestPlaceStaysWithinItsNodesAndTheirRoom(t *testing.T) {
	forEachPolicy(t, func(t *rapid.T, policy string) {
		topology := drawTopology(t)
		arrive(t, topology, policy, func(placed []Workload) {
			var all CPUSet
			cpu := map[int]int64{}
			memory := map[int]int64{}
			for _, w := range placed {
				parts := int64(w.Nodes.Len())
				require.Positive(t, parts)
				require.Positive(t, w.CPUs.Len())
				require.True(t, parts == 1 || policy == "minimal-nodes")
				for _, id := range w.Nodes.List() {
					node := topology.Node(id)
					require.NotNil(t, node)
					all = all.Union(node.CPUs)
					require.Positive(t, w.CPUs.Intersect(node.CPUs).Len(), "no CPU on node %d", id)
					memory[id] += (w.MemoryBytes + parts - 1) / parts
					if w.Cores == SharedCores {
						cpu[id] += (w.CPUMillicores + parts - 1) / parts
					} else {
						cpu[id] += 1000 * int64(w.CPUs.Intersect(node.CPUs).Len())
					}
				}

				if w.Cores != SharedCores {
					require.GreaterOrEqual(t, int64(w.CPUs.Len())*1000, w.CPUMillicores)
				}
				require.Zero(t, w.CPUs.Minus(all).Len(), "CPUs of another node")
			}

			for _, n := range topology.Nodes {
				require.LessOrEqual(t, cpu[n.ID], int64(n.CPUs.Len())*1000)
				require.LessOrEqual(t, memory[n.ID], n.MemTotalBytes)
			}
		})
	})
}

func TestExclusiveCoresAreDisjoint(t *testing.T) {
	forEachPolicy(t, func(t *rapid.T, policy string) {
		topology := drawTopology(t)
		arrive(t, topology, policy, func(placed []Workload) {
			for _, n := range topology.Nodes {
				for _, core := range n.Cores {
					var on []string
					own := false
					threads := 0
					for _, w := range placed {
						if used := w.CPUs.Intersect(NewCPUSet(core...)).Len(); used > 0 {
							on = append(on, w.ID)
							own = own || w.Cores != SharedCores
							if w.Cores == OneThread {
								threads = used
							}
						}
					}

					require.False(t, own && len(on) > 1, "core %v is shared by %v", core, on)
					require.LessOrEqual(t, threads, 1, "core %v has both threads in use", core)
				}
			}
		})
	})
}

func TestExclusiveCoresAreNotReassigned(t *testing.T) {
	forEachPolicy(t, func(t *rapid.T, policy string) {
		topology := drawTopology(t)
		// Such as what the system keeps for itself, what takes interrupts, and what a kubelet gave to a pod.
		theirs := NewCPUSet(rapid.SliceOfN(rapid.IntRange(0, 40), 1, 8).Draw(t, "CPUs of others")...)
		arrive(t, topology, policy, func(placed []Workload) {
			for _, w := range placed[1:] {
				for i := range topology.Nodes {
					require.Zero(t, wholeCores(&topology.Nodes[i], theirs).Intersect(w.CPUs).Len(), "%s has a core of others", w.ID)
				}
			}
		}, Workload{ID: "others", Cores: OwnCores, CPUs: theirs})
	})
}

func TestThoseApartAreNeverOnOneNode(t *testing.T) {
	forEachPolicy(t, func(t *rapid.T, policy string) {
		arrive(t, drawTopology(t), policy, func(placed []Workload) {
			for i, a := range placed {
				for _, b := range placed[i+1:] {
					if (a.Apart || b.Apart) && a.Cluster != "" && a.Cluster == b.Cluster && a.Role == b.Role {
						require.Zero(t, a.Nodes.Intersect(b.Nodes).Len(), "%s and %s are together", a.ID, b.ID)
					}
				}
			}
		})
	})
}

func TestUnderThePolicyApartNoTwoOfAClusterShareANode(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		arrive(t, drawTopology(t), "apart", func(placed []Workload) {
			for i, a := range placed {
				for _, b := range placed[i+1:] {
					if a.Cluster != "" && a.Cluster == b.Cluster {
						require.Zero(t, a.Nodes.Intersect(b.Nodes).Len(), "%s and %s are together", a.ID, b.ID)
					}
				}
			}
		})
	})
}

func TestPlaceNeverMovesAnInstanceBecauseAnotherCame(t *testing.T) {
	forEachPolicy(t, func(t *rapid.T, policy string) {
		topology := drawTopology(t)
		arrive(t, topology, policy, func(placed []Workload) {
			for _, o := range placed {
				again, err := Place(topology, placed, Request{Workload: o, Policy: policy})
				require.NoError(t, err, "%s no longer fits where it is", o.ID)
				require.Equal(t, o.Nodes, NewCPUSet(again.Mems...), "%s would move", o.ID)
				require.Equal(t, o.CPUs, again.CPUs, "%s would get other CPUs", o.ID)
			}
		})
	})
}

func TestReturningInstanceGetsTheSamePlacement(t *testing.T) {
	forEachPolicy(t, func(t *rapid.T, policy string) {
		topology := drawTopology(t)
		placed := drawPlaced(t)
		l := NewLedger(topology, placed...)
		r := Request{Workload: drawNewcomer(t, "new"), Policy: policy}
		first, err := l.Place(&r)
		if err != nil {
			return
		}

		there := r.Workload
		there.Nodes = NewCPUSet(first.Mems...)
		there.CPUs = first.CPUs
		l.Add(there)
		l.Remove("new")
		second, err := l.Place(&r)
		require.NoError(t, err)
		require.Equal(t, first, second)
	})
}

// grant gives a node what a rejection says it lacks, and nothing more.
func grant(topology *Topology, placed []Workload, r Rejection) (*Topology, []Workload) {
	more := &Topology{Nodes: slices.Clone(topology.Nodes)}
	rest := []Workload{}
	n := more.Node(r.Node)
	for _, w := range placed {
		if slices.Contains(r.Leave, w.ID) {
			n.MemFreeBytes += part(w.MemoryBytes, int64(w.Nodes.Len()))
			continue
		}
		// Who may run on all CPUs, and needs them, is not to take the new ones.
		if w.CPUs.Len() == 0 && !w.yields() {
			for _, o := range topology.Nodes {
				w.CPUs = w.CPUs.Union(runsOn(&o, &w))
			}
		}
		rest = append(rest, w)
	}

	n.MemTotalBytes += r.MemoryBytes
	n.MemFreeBytes += r.MemoryBytes
	n.Cores = slices.Clone(n.Cores)
	for i := range max(r.OwnCPUs, (r.CPUMillicores+999)/1000) {
		cpu := 1000 + int(i)
		n.Cores = append(n.Cores, []int{cpu})
		n.CPUs = n.CPUs.Union(NewCPUSet(cpu))
	}
	return more, rest
}

func TestARejectedNodeFitsWithExactlyWhatItLacked(t *testing.T) {
	forEachPolicy(t, func(t *rapid.T, policy string) {
		topology := drawTopology(t)
		placed := drawPlaced(t)
		r := Request{Workload: drawWorkload(t, "new"), Policy: policy}
		_, err := Place(topology, placed, r)
		if err == nil {
			return
		}
		var none *NoRoomError
		require.True(t, errors.As(err, &none))
		require.ErrorContains(t, err, `"new"`)
		require.Len(t, none.Rejections, len(topology.Nodes))
		for i, rejection := range none.Rejections {
			node := topology.Nodes[i]
			require.Equal(t, node.ID, rejection.Node)
			require.ErrorContains(t, err, fmt.Sprintf("node %d %s", node.ID, rejection))
			if rejection.NoCPUs || rejection.NoMemory {
				require.True(t, node.CPUs.Len() == 0 || node.MemTotalBytes == 0)
				continue
			}
			r.Node = &node.ID
			more, rest := grant(topology, placed, rejection)
			_, err := Place(more, rest, r)
			require.NoError(t, err, "it had %+v in addition", rejection)

			if rejection.MemoryBytes > 0 {
				rejection.MemoryBytes--
				more, rest = grant(topology, placed, rejection)
				_, err = Place(more, rest, r)
				require.Error(t, err, "a byte less was enough")
			}
		}
	})
}

func TestMoreRoomNeverMakesARequestImpossible(t *testing.T) {
	forEachPolicy(t, func(t *rapid.T, policy string) {
		topology := drawTopology(t)
		placed := drawPlaced(t)
		r := Request{Workload: drawWorkload(t, "new"), Policy: policy}
		if _, err := Place(topology, placed, r); err != nil {
			return
		}

		_, err := Place(topology, placed[:len(placed)/2], r)
		require.NoError(t, err, "fewer instances must not make less room")
		more, _ := grant(topology, nil, Rejection{
			Node:        rapid.SampledFrom(topology.Nodes).Draw(t, "larger").ID,
			MemoryBytes: rapid.Int64Range(0, gib).Draw(t, "more memory"),
		})
		_, err = Place(more, placed, r)
		require.NoError(t, err, "more memory must not make less room")
	})
}

func TestOneNodeIsTakenWheneverOneHasRoom(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		topology := drawTopology(t)
		placed := drawPlaced(t)
		r := Request{Workload: drawNewcomer(t, "new")}
		_, alone := Place(topology, placed, r)
		r.Policy = "minimal-nodes"
		p, err := Place(topology, placed, r)
		require.Equal(t, alone == nil, err == nil && len(p.Mems) == 1)
	})
}

func TestDeviceLocalityIsOnlyAPreference(t *testing.T) {
	for _, policy := range []string{SingleNode, "pack"} {
		t.Run(policy, rapid.MakeCheck(func(t *rapid.T) {
			topology := drawTopology(t)
			placed := drawPlaced(t)
			r := Request{Workload: drawNewcomer(t, "new"), Policy: policy}
			r.Blue = nil // which goes before
			p, err := Place(topology, placed, r)
			l := NewLedger(topology, placed...)
			chosen := slices.IndexFunc(topology.Nodes, func(n Node) bool { return err == nil && n.ID == p.Node })
			for i := range topology.Nodes {
				one := r
				one.Node = &topology.Nodes[i].ID
				if _, none := Place(topology, placed, one); none == nil {
					require.NoError(t, err)
					require.LessOrEqual(t, l.deviceDistance(chosen, &r.Workload), l.deviceDistance(i, &r.Workload))
				}
			}

			r.Near = CPUSet{}
			_, without := Place(topology, placed, r)
			require.Equal(t, without == nil, err == nil)
		}))
	}
}

func TestBlueThresholdIsOnlyAPreference(t *testing.T) {
	forEachPolicy(t, func(t *rapid.T, policy string) {
		topology := drawTopology(t)
		placed := drawPlaced(t)
		r := Request{Workload: drawNewcomer(t, "new"), Policy: policy}
		r.Cluster = "" // to keep one apart goes before
		for _, n := range topology.Nodes {
			r.Blue[n.ID] = rapid.Int64Range(0, 3).Draw(t, "parts for a node")
		}

		p, err := Place(topology, placed, r)
		for _, n := range topology.Nodes {
			one := r
			one.Node = &n.ID
			if _, none := Place(topology, placed, one); none == nil && r.Blue[n.ID] < 2 {
				require.NoError(t, err)
				require.Less(t, r.Blue[p.Node], int64(2), "node %d would stay below", n.ID)
			}
		}

		r.Blue = nil
		_, without := Place(topology, placed, r)
		require.Equal(t, without == nil, err == nil)
	})
}

func TestHugePagesOfSeveralNewcomersHaveRoomBesideAllElse(t *testing.T) {
	forEachPolicy(t, func(t *rapid.T, policy string) {
		topology := drawTopology(t)
		l := NewLedger(topology)
		for i := range rapid.IntRange(1, 6).Draw(t, "arrivals") {
			r := Request{Workload: drawNewcomer(t, fmt.Sprintf("db-%d", i)), Policy: policy}
			r.HugePages = map[int]int64{99: rapid.Int64Range(0, 20).Draw(t, "huge pages that come") * gib}
			if p, err := l.Place(&r); err == nil {
				r.Nodes = NewCPUSet(p.Mems...)
				r.CPUs = p.CPUs
				l.Add(r.Workload)
			}
		}

		for _, n := range topology.Nodes {
			left := n.MemFreeBytes + n.MemReclaimableBytes
			toMake := -n.HugePages[2<<20].Free * (2 << 20)
			for _, w := range l.placed {
				if w.Nodes.Contains(n.ID) {
					left -= part(w.MemoryBytes, int64(w.Nodes.Len()))
					toMake += part(w.HugePages[99], int64(w.Nodes.Len()))
				}
			}
			require.GreaterOrEqual(t, left, max(0, toMake), "node %d", n.ID)
		}
	})
}

func TestARunningInstanceStaysWithItsMemoryWhereverThatHasRoom(t *testing.T) {
	forEachPolicy(t, func(t *rapid.T, policy string) {
		topology := drawTopology(t)
		placed := drawPlaced(t)
		r := Request{Workload: drawNewcomer(t, "running"), Policy: policy}
		r.Cluster = "" // to keep one apart goes before
		home := rapid.SampledFrom(topology.Nodes).Draw(t, "home").ID
		r.InUse = map[int]int64{home: r.MemoryBytes - r.MemoryBytes/10, home + 1: r.MemoryBytes / 10}
		alone := r
		alone.Node = &home
		if _, err := Place(topology, placed, alone); err != nil || r.MemoryBytes == 0 {
			return
		}

		p, err := Place(topology, placed, r)
		require.NoError(t, err)
		require.Equal(t, []int{home}, p.Mems)
	})
}

// TestTheNodesOfASetAreTheNearest compares with all sets of the same size.
func TestTheNodesOfASetAreTheNearest(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		topology := drawTopology(t)
		r := Request{Workload: Workload{ID: "new", CPUMillicores: 12000, MemoryBytes: 40 * gib}, Policy: "minimal-nodes"}
		p, err := Place(topology, nil, r)
		if err != nil || len(p.Mems) != 2 {
			return
		}

		apart := func(a, b int) int { return max(topology.Nodes[a].Distances[b], topology.Nodes[b].Distances[a]) }
		index := func(id int) int {
			return slices.IndexFunc(topology.Nodes, func(n Node) bool { return n.ID == id })
		}
		has := func(n Node) bool {
			return n.CPUs.Len() >= 6 && n.MemFreeBytes+n.MemReclaimableBytes >= 20*gib
		}
		for i, a := range topology.Nodes {
			for j, b := range topology.Nodes[:i] {
				if has(a) && has(b) {
					require.LessOrEqual(t, apart(index(p.Mems[0]), index(p.Mems[1])), apart(i, j))
				}
			}
		}
	})
}

func TestAnExplicitNodeIsTheOneOrAnError(t *testing.T) {
	forEachPolicy(t, func(t *rapid.T, policy string) {
		topology := drawTopology(t)
		placed := drawPlaced(t)
		node := rapid.IntRange(-1, 7).Draw(t, "explicit")
		p, err := Place(topology, placed, Request{Workload: drawWorkload(t, "new"), Policy: policy, Node: &node})
		if err == nil {
			require.Equal(t, node, p.Node)
			require.Equal(t, []int{node}, p.Mems)
			return
		}
		require.ErrorContains(t, err, fmt.Sprintf("node %d", node))
	})
}

func TestAbsurdSizesDoNotWrapAround(t *testing.T) {
	topology := &Topology{Nodes: []Node{{CPUs: NewCPUSet(0), Cores: [][]int{{0}}, MemTotalBytes: gib, MemFreeBytes: gib}}}
	const most = int64(^uint64(0) >> 1)
	there := NewCPUSet(0)
	placed := []Workload{
		{ID: "a", CPUMillicores: most, MemoryBytes: most, Nodes: there},
		{ID: "b", CPUMillicores: most, MemoryBytes: most, Nodes: there},
	}
	forEachPolicy(t, func(t *rapid.T, policy string) {
		for _, cores := range []Cores{SharedCores, OwnCores} {
			_, err := Place(topology, placed,
				Request{Workload: Workload{ID: "new", CPUMillicores: most, MemoryBytes: most, Cores: cores}, Policy: policy})
			require.ErrorContains(t, err, "node 0 lacks ")
		}
		_, err := Place(topology, placed, Request{Workload: Workload{ID: "new"}, Policy: policy})
		require.ErrorContains(t, err, "node 0 lacks ")
		_, err = Place(topology, nil, Request{Workload: Workload{ID: "new", CPUMillicores: 1000, MemoryBytes: gib}, Policy: policy})
		require.NoError(t, err)
	})
}

func TestTiesAreBrokenByNodeNumber(t *testing.T) {
	node := func(id, cpu int) Node {
		return Node{ID: id, CPUs: NewCPUSet(cpu), MemTotalBytes: gib, MemFreeBytes: gib}
	}
	topology := &Topology{Nodes: []Node{node(3, 0), node(5, 1)}}
	forEachPolicy(t, func(t *rapid.T, policy string) {
		p, err := Place(topology, nil, Request{Workload: Workload{ID: "new"}, Policy: policy})
		require.NoError(t, err)
		require.Equal(t, 3, p.Node)
	})
}
