package simulate

import (
	"math/rand/v2"

	"github.com/mooring-dev/mooring/numa"
)

// Way is a strategy for placing instances on NUMA nodes.
type Way struct {
	Name string
	Help string
	// choose returns the node for w, or -1 if none fits. home is w's current node, or -1 for a new
	// instance.
	choose func(m *machine, w *numa.Workload, home int) int
	// planned enables one rebalancing move per machine and day.
	planned bool
}

// Ways returns all strategies in display order.
func Ways() []Way {
	return []Way{
		{
			"mooring", "the single-node policy, plus the best move from `mooringctl plan` on each machine once a day (a manual step)",
			byPolicy(numa.SingleNode), true,
		},
		{"single-node", "only the single-node policy, which is the agent's default", byPolicy(numa.SingleNode), false},
		{"pack", "only the pack policy", byPolicy("pack"), false},
		{"best fit by CPU", "the node with the fewest free CPUs that are sufficient; memory from any node", bestFitByCPU, false},
		{
			"kubelet", "Topology Manager with single-numa-node and static CPU and memory managers: the first node with capacity",
			kubelet, false,
		},
		{"random", "any node with enough CPUs; memory from any node", anyNode, false},
	}
}

// byPolicy returns a choose function that uses a policy of package numa.
func byPolicy(policy string) func(m *machine, w *numa.Workload, home int) int {
	return func(m *machine, w *numa.Workload, home int) int {
		r := &m.request
		r.Workload = *w
		r.Policy = policy
		r.Nodes = numa.CPUSet{}
		if home >= 0 {
			r.Nodes = m.sets[home]
		}
		nodes, _ := m.ledger.Choose(r)
		return nodes.First()
	}
}

func bestFitByCPU(m *machine, w *numa.Workload, home int) int {
	if home >= 0 {
		return m.stay(w, home)
	}
	best := -1
	for i, free := range m.cpu {
		if free >= w.CPUMillicores && (best < 0 || free < m.cpu[best]) {
			best = i
		}
	}
	return best
}

// kubelet models the Topology Manager, which picks the narrowest set of nodes and then the lowest
// numbers (pkg/kubelet/cm/topologymanager/bitmask, IsNarrowerThan). A pod with exclusive CPUs cannot be
// resized in place, so it is recreated.
func kubelet(m *machine, w *numa.Workload, home int) int {
	for i, free := range m.cpu {
		if home < 0 && free >= w.CPUMillicores && m.memory[i] >= w.MemoryBytes {
			return i
		}
	}
	return -1
}

func anyNode(m *machine, w *numa.Workload, home int) int {
	if home >= 0 {
		return m.stay(w, home)
	}

	var able []int
	for i, free := range m.cpu {
		if free >= w.CPUMillicores {
			able = append(able, i)
		}
	}
	if len(able) == 0 {
		return -1
	}
	return able[m.random.IntN(len(able))]
}

// stay returns home if that node has enough free CPU, otherwise -1.
func (m *machine) stay(w *numa.Workload, home int) int {
	if m.cpu[home] >= w.CPUMillicores {
		return home
	}
	return -1
}

// machine is one simulated machine.
type machine struct {
	ledger *numa.Ledger
	sets   []numa.CPUSet // each node as a set, shared by all machines
	// cpu and memory are the free capacity of each node. total contains their sums.
	cpu, memory []int64
	total       *total
	lastMove    int // hour of the last move
	random      *rand.Rand
	request     numa.Request // reused to avoid allocations
}

// total is a machine's free capacity as the scheduler sees it. The totals of all machines are stored in
// one slice for cache efficiency, because each arrival scans them.
type total struct {
	cpu, memory int64
	tried       int // number of the last arrival that the machine rejected
}
