package agent

import (
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/mooring-dev/mooring/agent/state"
	"github.com/mooring-dev/mooring/numa"
)

// confinedTo returns the NUMA nodes whose memory, and none but whose CPUs, an instance may
// use; each has some of its CPUs. For one that is to be on one node, several are no place.
func confinedTo(nodes []state.Node, in *state.InstanceStatus, r state.Resources) (numa.CPUSet, bool) {
	on, errNodes := numa.ParseCPUSet(r.MemoryNodes)
	cpus, errCPUs := numa.ParseCPUSet(r.CPUs)
	if errors.Join(errNodes, errCPUs) != nil || on.Len() == 0 || on.Len() > 1 && in.Declared.OneNode() {
		return numa.CPUSet{}, false
	}
	known := 0
	for _, n := range nodes {
		if !on.Contains(n.ID) {
			continue
		}
		own, err := numa.ParseCPUSet(n.CPUs)
		if err != nil || own.Intersect(cpus).Len() == 0 {
			return numa.CPUSet{}, false
		}
		cpus = cpus.Minus(own)
		known++
	}
	return on, known == on.Len() && cpus.Len() == 0
}

// inPlace is confinedTo for an instance that is to be confined: to any nodes that are enough
// for it, unless a pin to certain ones was not finished.
func (a *Agent) inPlace(nodes []state.Node, in *state.InstanceStatus, r state.Resources) (numa.CPUSet, bool) {
	on, ok := confinedTo(nodes, in, r)
	if begun, unfinished := a.moves.unfinished(in.Cgroup.ID); unfinished {
		return on, ok && on.Equal(begun)
	}
	return on, ok && (declared(in).NUMA != state.NUMAMinimalNodes || a.serves(nodes, in, r, on))
}

// serves says whether an instance that is to be on as few nodes as will do may stay on these.
// They have to be large enough for it, which nobody can say without a memory limit: what it uses
// may be little since it has just begun. That others have come since, or left, does not count:
// moving costs a copy of its memory. All nodes that there are is where it was before anybody
// placed it, so that is its place only if fewer are too small, or had no room when it was placed.
func (a *Agent) serves(nodes []state.Node, in *state.InstanceStatus, r state.Resources, on numa.CPUSet) bool {
	if r.MemoryLimitBytes == 0 {
		return false
	}
	now := *in
	now.Resources = r
	w := workload(&now)
	own := slices.DeleteFunc(slices.Clone(nodes), func(n state.Node) bool { return !on.Contains(n.ID) })
	if fewest(own, w) > on.Len() {
		return false // others are larger than these
	}
	least := fewest(nodes, w)
	return on.Len() == least || on.Len() > least && (on.Len() < usable(nodes) || on.Equal(a.moves.home(in.Cgroup.ID)))
}

// usable returns how many NUMA nodes have both CPUs and memory: an instance on these is everywhere.
func usable(nodes []state.Node) (n int) {
	for _, node := range nodes {
		if node.CPUs != "" && node.TotalBytes > 0 {
			n++
		}
	}
	return n
}

// stillOn returns the nodes that are asked for and have an instance's memory already: those where it
// was last if it is to be on the fewest that will do, or the one that it is on, where only its CPUs
// are to be others.
func (a *Agent) stillOn(in *state.InstanceStatus, node *int, fewest bool) numa.CPUSet {
	on := numa.NewCPUSet(in.Placement.Nodes()...)
	switch {
	case fewest:
		return a.moves.home(in.Cgroup.ID)
	case node != nil && on.Equal(numa.NewCPUSet(*node)):
		return on
	}
	return numa.CPUSet{}
}

// comesBack has a request be for the nodes where the instance was last, and says whether they
// are large enough for it alone. Who has come there since does not count: whatever has been
// written to its cpuset, its memory is there.
func comesBack(t *numa.Topology, r *numa.Request, home numa.CPUSet) (numa.Placement, bool) {
	if home.Len() == 0 {
		return numa.Placement{}, false
	}
	r.Nodes = home
	p, err := numa.Place(t, nil, *r)
	return p, err == nil && home.Equal(numa.NewCPUSet(p.Mems...))
}

// fewest returns how many NUMA nodes an instance takes that has the machine to itself, and more
// than there are where it is larger than that. It has an equal part on each, as package numa
// has it.
func fewest(nodes []state.Node, w numa.Workload) int {
	for parts := 1; parts <= len(nodes); parts++ {
		able := 0
		for _, n := range nodes {
			cpus, err := numa.ParseCPUSet(n.CPUs)
			if err == nil && cpus.Len() > 0 && int64(cpus.Len()*parts)*1000 >= w.CPUMillicores && n.TotalBytes*int64(parts) >= w.MemoryBytes {
				able++
			}
		}
		if able >= parts {
			return parts
		}
	}
	return len(nodes) + 1
}

// placement derives where an instance is from what it may use: it is placed when its memory is
// on one node of several, or when its policy or somebody by hand has confined it to some of them:
// others do that, too, and not to place it. What is reported is what the kernel holds it to. Only
// a policy can say that all nodes are a place. Whom a policy had on several is there still when
// that changes: nothing is unpinned. The only node of a machine is a place while its CPUs are divided.
func (a *Agent) placement(nodes []state.Node, in *state.InstanceStatus) *state.Placement {
	if len(nodes) == 1 && a.moves.coresOf(in.Cgroup.ID).divided {
		return &state.Placement{Policy: placementPolicy(in), Node: nodes[0].ID}
	}
	if len(nodes) < 2 {
		return nil
	}
	if home := a.moves.home(in.Cgroup.ID); home.Len() > 1 && home.Len() < usable(nodes) && sameCPUs(in.Resources.MemoryNodes, home.String()) {
		return placementOn(home)
	}
	if n, err := strconv.Atoi(strings.TrimSpace(in.Resources.MemoryNodes)); err == nil {
		return &state.Placement{Policy: placementPolicy(in), Node: n}
	}
	on, ok := confinedTo(nodes, in, in.Resources)
	everywhere := on.Len() == usable(nodes)
	if declared(in).NUMA != state.NUMAMinimalNodes {
		ok = ok && !everywhere && a.moves.isByHand(in.Cgroup.ID)
	} else if everywhere {
		_, ok = a.inPlace(nodes, in, in.Resources)
	}
	if !ok {
		return nil
	}
	return placementOn(on)
}

func placementOn(nodes numa.CPUSet) *state.Placement {
	p := &state.Placement{Policy: numa.SingleNode, Node: nodes.First()}
	if nodes.Len() > 1 {
		p.Policy, p.Others = state.NUMAMinimalNodes, nodes.List()[1:]
	}
	return p
}

// placementPolicy is how the NUMA node of an instance that is to have one is chosen. One
// without a declaration is there since a pin by hand was not finished.
func placementPolicy(in *state.InstanceStatus) string {
	if in.Declared.Placed() {
		return in.Declared.NUMA
	}
	return numa.SingleNode
}
