package numa

import (
	"fmt"
	"slices"
	"strings"
)

// Workload describes a database instance for placement.
type Workload struct {
	ID string
	// CPUMillicores and MemoryBytes are the resources to reserve: the limits, or the expected usage if
	// there are no limits. Zero reserves nothing. A request with a negative value is rejected.
	CPUMillicores int64
	MemoryBytes   int64
	// Nodes are the NUMA nodes that the workload is pinned to. Each is charged an equal part. Empty
	// means not pinned.
	Nodes CPUSet
	// InUse is the used memory in bytes by node number, including nodes outside Nodes. Placement prefers
	// a node that requires little migration. If InUse is nil, the workload is assumed to use its whole
	// reservation.
	InUse map[int]int64
	// HugePages is the hugetlbfs memory in bytes by node number, in addition to MemoryBytes and InUse. A
	// target node needs enough free huge pages, or memory to allocate them from. This also applies to a
	// pinned workload whose huge pages have not migrated yet.
	HugePages map[int]int64
	// UntouchedHugePages is the hugetlbfs memory that is mapped but not allocated yet, in bytes by page size. It needs
	// free pages in the pools of the workload's nodes. A size that is fully allocated has the value 0.
	UntouchedHugePages map[int64]int64
	// Cores selects shared or dedicated cores.
	Cores Cores
	// CPUs is the current CPU set. Empty means all CPUs of Nodes. Dedicated CPUs are reserved even if
	// Nodes is empty, so a Workload can also represent CPUs that the kubelet assigned exclusively.
	CPUs CPUSet
	// Cluster is the database cluster, and Role is the role in it, such as "primary". Each is empty if
	// unknown.
	Cluster, Role string
	// Apart forbids sharing a node with a workload of the same cluster and role. Workloads that already
	// share a node can stay.
	Apart bool
	// Alone is like Apart, but applies to all roles. The apart policy sets it in the request, so that it
	// also affects later placements.
	Alone bool
	// Near contains the nodes of the workload's disk or network device (see Topology.Near). Placement
	// prefers nodes close to them, but never rejects or moves a workload for this reason.
	Near CPUSet
	// Blue lists the nodes that the whole workload would push above their blue threshold (package
	// agent/node/pool). The value is the number of equal parts needed for one part to stay below it.
	// Placement prefers other nodes, but never rejects or moves a workload for this reason. Plan never
	// moves the workload to these nodes.
	Blue map[int]int64
}

// Cores is the CPU allocation mode of a workload.
type Cores string

// The CPU allocation modes.
const (
	// SharedCores shares cores with other workloads.
	SharedCores Cores = ""
	// OwnCores dedicates whole cores, which no other placed workload uses. They are taken from the
	// shared cores, as long as the remainder covers all reservations. They are never taken from a
	// workload without a CPU reservation, because its demand is unknown.
	OwnCores Cores = "own"
	// OneThread is OwnCores with one thread of each core in use, the others idle.
	OneThread Cores = "one-thread"
)

// Request is a placement request for one workload.
type Request struct {
	Workload
	// Policy is the name of one of the Policies. Empty means SingleNode.
	Policy string
	// Node requests a specific node. If it is nil, the policy chooses.
	Node *int
}

// Placement is the location chosen for a workload.
type Placement struct {
	Policy string
	// Node is the NUMA node, or the first one if there are several.
	Node int
	// CPUs and Mems are the CPUs it may run on and the nodes it may take
	// memory from; neither is ever empty.
	CPUs CPUSet
	Mems []int
	// Own is true if CPUs consists of dedicated cores.
	Own bool
	// Reasons explains the choice, with one sentence per node, in node order.
	Reasons []string
}

// SingleNode is the policy that keeps CPUs and memory on one node.
const SingleNode = "single-node"

// Policy chooses among the nodes that have enough capacity. Every policy keeps a workload on its current
// node if it fits there.
type Policy struct {
	Name string
	Help string
	// why completes the phrase "selected ..." in Placement.Reasons.
	why string
	// rank returns a node's sort key. The lowest key wins, and then the lowest node number.
	rank func(l *Ledger, node int, w *Workload) rank
	// several allows multiple nodes if no single node has enough capacity.
	several bool
	// alone sets Workload.Alone.
	alone bool
}

// rank is a sort key that is compared lexicographically.
type rank [7]int64

func (r rank) less(o rank) bool {
	for i := range r {
		if r[i] != o[i] {
			return r[i] < o[i]
		}
	}
	return false
}

// policies lists all policies in display order.
var policies = [...]Policy{singleNode, minimalNodes, spread, apart, pack}

// Policies returns the table of policies in the order in which they are shown.
func Policies() []Policy { return slices.Clone(policies[:]) }

// find returns the policy of that name, or nil.
func find(name string) *Policy {
	if name == "" {
		name = SingleNode
	}
	for i := range policies {
		if policies[i].Name == name {
			return &policies[i]
		}
	}
	return nil
}

// Place chooses nodes and CPUs for a request, without side effects. If placed contains the workload
// itself, its reservation counts as available. If the request does not fit, the error is a *NoRoomError
// that lists what each node lacks.
func Place(t *Topology, placed []Workload, r Request) (Placement, error) {
	if r.Node != nil {
		node := t.Node(*r.Node)
		if node == nil {
			return Placement{}, fmt.Errorf("NUMA node %d does not exist: this machine has %s", *r.Node, nodesText(t))
		}
		// Restrict the topology to the requested node.
		t = &Topology{Nodes: []Node{*node}}
	}

	others := slices.DeleteFunc(slices.Clone(placed), func(w Workload) bool { return w.ID == r.ID })
	l := NewLedger(t, others...)
	for i := range l.accounts {
		a := &l.accounts[i]
		a.others = max(0, a.others-r.InUse[a.node.ID])
	}

	p, err := l.Place(&r)
	if err != nil && r.Node != nil {
		return Placement{}, fmt.Errorf("requested NUMA node %d: %w", *r.Node, err)
	}
	return p, err
}

func policyNames() string {
	names := make([]string, len(policies))
	for i, p := range policies {
		names[i] = p.Name
	}
	return strings.Join(names, ", ")
}

func nodesText(t *Topology) string {
	ids := t.NodeIDs()
	if ids.Len() == 1 {
		return "only node " + ids.String()
	}
	return "nodes " + ids.String()
}
