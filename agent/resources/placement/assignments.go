package placement

import (
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/numa"
)

// assignments holds the intended placement of each cgroup, by cgroup ID. pinStore saves it. It is safe for concurrent use.
type assignments struct {
	mu sync.Mutex
	// goals holds the target nodes of unfinished pins.
	goals map[uint64]numa.CPUSet
	// manual holds the manually pinned cgroups.
	manual map[uint64]bool
	// homes holds the last nodes of instances whose policy allows several.
	homes map[uint64]numa.CPUSet
	cores map[uint64]coreAllocation
	// lost explains why a manual pin did not survive a container restart.
	lost map[uint64]string
	// widened holds the pins that have given way, until a new pin is complete.
	widened map[uint64]*widening
	// postponed holds the manual pins that wait for the next container.
	postponed map[uint64]*postponedPin
	// checked holds the memory limits that the reconciler has compared with the ledger. It is not saved.
	checked map[uint64]int64
}

func newAssignments() *assignments {
	return &assignments{
		goals: map[uint64]numa.CPUSet{}, manual: map[uint64]bool{}, homes: map[uint64]numa.CPUSet{},
		cores: map[uint64]coreAllocation{}, lost: map[uint64]string{}, widened: map[uint64]*widening{},
		postponed: map[uint64]*postponedPin{},
	}
}

// unfinished returns the target nodes of a cgroup's unfinished pin.
func (as *assignments) unfinished(cgroupID uint64) (nodes numa.CPUSet, ok bool) {
	as.mu.Lock()
	defer as.mu.Unlock()
	nodes, ok = as.goals[cgroupID]
	return nodes, ok
}

// setGoal sets the target nodes of an unfinished pin. An empty set clears them.
func (as *assignments) setGoal(cgroupID uint64, nodes numa.CPUSet) {
	as.mu.Lock()
	defer as.mu.Unlock()
	if nodes.Len() == 0 {
		delete(as.goals, cgroupID)
		return
	}
	as.goals[cgroupID] = nodes
}

// setManual records whether a cgroup was pinned manually.
func (as *assignments) setManual(cgroupID uint64, was bool) {
	as.mu.Lock()
	defer as.mu.Unlock()
	delete(as.manual, cgroupID)
	delete(as.lost, cgroupID)
	if was {
		as.manual[cgroupID] = true
	}
}

func (as *assignments) isManual(cgroupID uint64) bool {
	as.mu.Lock()
	defer as.mu.Unlock()
	return as.manual[cgroupID]
}

// setLost records why a cgroup has lost its manual pin.
func (as *assignments) setLost(cgroupID uint64, why string) {
	as.mu.Lock()
	defer as.mu.Unlock()
	as.lost[cgroupID] = why
}

func (as *assignments) whyLost(cgroupID uint64) string {
	as.mu.Lock()
	defer as.mu.Unlock()
	return as.lost[cgroupID]
}

// wideningOf returns nil unless a cgroup's pin has given way.
func (as *assignments) wideningOf(cgroupID uint64) *widening {
	as.mu.Lock()
	defer as.mu.Unlock()
	return as.widened[cgroupID]
}

func (as *assignments) setWidening(cgroupID uint64, w *widening) {
	as.mu.Lock()
	defer as.mu.Unlock()
	delete(as.widened, cgroupID)
	if w != nil {
		as.widened[cgroupID] = w
	}
}

func (as *assignments) postponedOf(cgroupID uint64) *postponedPin {
	as.mu.Lock()
	defer as.mu.Unlock()
	return as.postponed[cgroupID]
}

func (as *assignments) setPostponed(cgroupID uint64, p *postponedPin) {
	as.mu.Lock()
	defer as.mu.Unlock()
	delete(as.postponed, cgroupID)
	if p != nil {
		as.postponed[cgroupID] = p
	}
}

// outgrown reports whether a cgroup has outgrown its nodes, and has no new ones yet.
func (as *assignments) outgrown(cgroupID uint64) bool {
	w := as.wideningOf(cgroupID)
	_, unfinished := as.unfinished(cgroupID)
	return w != nil && w.Outgrown && !unfinished
}

func (as *assignments) checkedLimit(cgroupID uint64) int64 {
	as.mu.Lock()
	defer as.mu.Unlock()
	return as.checked[cgroupID]
}

func (as *assignments) setCheckedLimits(limits map[uint64]int64) {
	as.mu.Lock()
	defer as.mu.Unlock()
	as.checked = limits
}

// home returns the nodes saved by setHome, or an empty set.
func (as *assignments) home(cgroupID uint64) numa.CPUSet {
	as.mu.Lock()
	defer as.mu.Unlock()
	return as.homes[cgroupID]
}

func (as *assignments) setHome(cgroupID uint64, nodes numa.CPUSet) {
	as.mu.Lock()
	defer as.mu.Unlock()
	delete(as.homes, cgroupID)
	if nodes.Len() > 0 {
		as.homes[cgroupID] = nodes
	}
}

func (as *assignments) coresOf(cgroupID uint64) coreAllocation {
	as.mu.Lock()
	defer as.mu.Unlock()
	return as.cores[cgroupID]
}

func (as *assignments) setCores(cgroupID uint64, c coreAllocation) {
	as.mu.Lock()
	defer as.mu.Unlock()
	delete(as.cores, cgroupID)
	if c.requested != numa.SharedCores || c.cpus.Len() > 0 || c.why != "" || c.divided {
		as.cores[cgroupID] = c
	}
}

// needsPlacement reports whether an instance must be confined to NUMA nodes, because of its policy or an
// unfinished pin. It is always false on a machine with one NUMA node.
func (as *assignments) needsPlacement(nodes []state.Node, in *state.InstanceStatus) bool {
	if len(nodes) < 2 {
		return false
	}
	_, unfinished := as.unfinished(in.Cgroup.ID)
	return unfinished || in.Declared.Placed()
}

// inCPUPartition reports whether an instance takes part in CPU partitioning on a machine with one NUMA node.
// There the agent writes cpusets only while some instance has dedicated cores. It then divides the CPUs
// among the instances with a placement policy or a manual pin.
func (as *assignments) inCPUPartition(in *state.InstanceStatus) bool {
	return in.Cgroup.Shared == "" && (in.Declared.Placed() || as.isManual(in.Cgroup.ID))
}

// whyImmovable returns why NodePool rebalancing must not move an instance, or "" if it may.
func (as *assignments) whyImmovable(in *state.InstanceStatus) string {
	switch {
	case !in.Declared.OneNode():
		return "no DatabasePolicy places it on a single NUMA node"
	case as.isManual(in.Cgroup.ID):
		return "it is pinned manually; unpin it to allow moves"
	}
	return ""
}

// confined returns the workloads of the instances that are confined to NUMA nodes.
func (as *assignments) confined(all []state.InstanceStatus) []numa.Workload {
	var placed []numa.Workload
	for i := range all {
		in := all[i]
		if in.Cgroup.Shared != "" || in.MonitoredOnly() && !as.isManual(in.Cgroup.ID) {
			continue
		}
		// Use the target nodes: during a migration, the cpuset also includes the previous ones.
		if begun, ok := as.unfinished(in.Cgroup.ID); ok {
			in.Placement = placementOn(begun)
		} else if widened := as.wideningOf(in.Cgroup.ID); widened != nil {
			in.Placement = placementOn(widened.home())
		}

		if in.Placement != nil {
			w := workload(&in)
			as.addDedicatedCores(&w, &in)
			if as.outgrown(in.Cgroup.ID) {
				w.MemoryBytes = 0
				w.InUse = nil
			}
			placed = append(placed, w)
		}
	}
	return placed
}

// addDedicatedCores adds an instance's dedicated CPUs to its workload.
func (as *assignments) addDedicatedCores(w *numa.Workload, in *state.InstanceStatus) {
	c := as.coresOf(in.Cgroup.ID)
	if c.cpus.Len() == 0 {
		return
	}

	w.CPUs = c.cpus
	w.Cores = numa.Cores(in.Cores)
	if w.Cores == numa.SharedCores {
		w.Cores = numa.OwnCores // they stay dedicated until the reconciler releases them
	}
}

// describeCores sets the dedicated-core status of an instance in a snapshot.
func (as *assignments) describeCores(in *state.InstanceStatus) {
	c := as.coresOf(in.Cgroup.ID)
	in.Cores = wantedCores(in, c.requested)
	in.OwnCPUs = c.cpus.String()
	switch {
	case in.Cores == "" || in.OwnCPUs != "":
	case c.why != "":
		in.CoresErr = c.why
	default:
		in.CoresErr = "dedicated cores are not assigned yet"
	}
}

// inPlace returns an instance's NUMA nodes, and reports whether they satisfy its policy. During an
// unfinished pin, only the target nodes do.
func (as *assignments) inPlace(nodes []state.Node, in *state.InstanceStatus, r state.Resources) (numa.CPUSet, bool) {
	on, ok := host.ConfinedTo(nodes, in, r)
	if begun, unfinished := as.unfinished(in.Cgroup.ID); unfinished {
		return on, ok && on.Equal(begun)
	}
	return on, ok && (host.Declared(in).NUMA != state.NUMAMinimalNodes || as.canStayOn(nodes, in, r, on))
}

// canStayOn reports whether an instance with the MinimalNodes policy can stay on the given nodes. They must
// be large enough for its memory limit; usage is no substitute, because it is low after a start. Other
// instances are ignored, because a move copies all memory.
//
// An unplaced instance also spans all nodes. That counts as a placement only if fewer nodes are too
// small, or lacked capacity when the instance was placed.
func (as *assignments) canStayOn(nodes []state.Node, in *state.InstanceStatus, r state.Resources, on numa.CPUSet) bool {
	if r.MemoryLimitBytes == 0 {
		return false
	}

	now := *in
	now.Resources = r
	w := workload(&now)
	own := slices.DeleteFunc(slices.Clone(nodes), func(n state.Node) bool { return !on.Contains(n.ID) })
	if minNodes(own, w) > on.Len() {
		return false // these nodes are too small
	}

	least := minNodes(nodes, w)
	return on.Len() == least || on.Len() > least && (on.Len() < host.UsableNodes(nodes) || on.Equal(as.home(in.Cgroup.ID)))
}

// reusableNodes returns the nodes that already hold an instance's memory and match the request. With the
// MinimalNodes policy, those are its last nodes. Otherwise it is the requested node, if the instance is
// already there and only its CPUs change.
func (as *assignments) reusableNodes(in *state.InstanceStatus, node *int, fewest bool) numa.CPUSet {
	on := numa.NewCPUSet(in.Placement.Nodes()...)
	switch {
	case fewest:
		return as.home(in.Cgroup.ID)
	case node != nil && on.Equal(numa.NewCPUSet(*node)):
		return on
	}
	return numa.CPUSet{}
}

// placement derives an instance's placement from its effective cpuset, or returns nil if it is not
// placed. A restriction to one of several memory nodes always counts.
//
// A restriction to several nodes counts only if a policy or a manual pin requested it, because other
// components also restrict cpusets. It still counts after the policy changes, because that unpins
// nothing. The set of all nodes counts only if a policy chose it. On a machine with one NUMA node, an
// instance counts as placed while the CPUs are partitioned.
func (as *assignments) placement(nodes []state.Node, in *state.InstanceStatus) *state.Placement {
	if len(nodes) == 1 && as.coresOf(in.Cgroup.ID).divided {
		return &state.Placement{Policy: placementPolicy(in), Node: nodes[0].ID}
	}
	if len(nodes) < 2 {
		return nil
	}
	if home := as.home(in.Cgroup.ID); home.Len() > 1 && home.Len() < host.UsableNodes(nodes) &&
		host.SameList(in.Resources.MemoryNodes, home.String()) {
		return placementOn(home)
	}

	if n, err := strconv.Atoi(strings.TrimSpace(in.Resources.MemoryNodes)); err == nil {
		return &state.Placement{Policy: placementPolicy(in), Node: n}
	}

	minimal := host.Declared(in).NUMA == state.NUMAMinimalNodes
	if !minimal && !as.isManual(in.Cgroup.ID) {
		return nil
	}

	on, ok := host.ConfinedTo(nodes, in, in.Resources)
	everywhere := on.Len() == host.UsableNodes(nodes)
	if !minimal {
		ok = ok && !everywhere
	} else if everywhere {
		_, ok = as.inPlace(nodes, in, in.Resources)
	}
	if !ok {
		return nil
	}
	return placementOn(on)
}

func placementOn(nodes numa.CPUSet) *state.Placement {
	p := &state.Placement{Policy: numa.SingleNode, Node: nodes.First()}
	if nodes.Len() > 1 {
		p.Policy = state.NUMAMinimalNodes
		p.Others = nodes.List()[1:]
	}
	return p
}

// placementPolicy returns the policy that chooses an instance's NUMA nodes. It defaults to
// numa.SingleNode, for an undeclared instance with an unfinished manual pin.
func placementPolicy(in *state.InstanceStatus) string {
	if in.Declared.Placed() {
		return in.Declared.NUMA
	}
	return numa.SingleNode
}
