package placement

import (
	"fmt"
	"slices"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/agent/resources/admission"
	"github.com/mooring-dev/mooring/numa"
)

// scheduler chooses the NUMA nodes of an instance.
type scheduler struct {
	host        *host.Host
	policy      Policy
	capacity    *admission.Ledger
	cpus        *cpuAllocator
	assignments *assignments
	migrator    *migrator
}

// choose runs the placement policy against the current state of all instances. ignoreCPU skips the check of
// CPU demand, because the pool's thresholds have admitted the instance and may overcommit CPUs.
func (sc *scheduler) choose(
	snap *state.Snapshot, in *state.InstanceStatus, policy string, node *int, ignoreCPU bool,
) (numa.Placement, error) {
	t, err := sc.cpus.availableTopology(&in.Instance)
	if err != nil {
		return numa.Placement{}, err
	}
	placed := sc.placed(snap)
	sc.anticipateMoves(snap, placed, in.ID)
	r := numa.Request{Workload: workload(in), Policy: policy, Node: node}
	r.Near = t.Near(in.DataDevice.String())
	r.MemoryBytes = max(r.MemoryBytes, sc.capacity.ReservedMemory(in.ID))
	if err := sc.addHugePages(&r.Workload, in); err != nil {
		return numa.Placement{}, reject.Refused(fmt.Errorf("place %q: %w", in.ID, err))
	}
	fewest := node == nil && policy == state.NUMAMinimalNodes && host.Declared(in).NUMA == policy
	if fewest && in.Resources.MemoryLimitBytes == 0 {
		return numa.Placement{}, reject.Refused(fmt.Errorf("%q has no memory limit, so the agent cannot determine how many NUMA nodes it needs: set a limit, or set numa: None in its policy", in.ID))
	}
	r.Cores = numa.Cores(in.Cores)
	r.CPUs = sc.assignments.coresOf(in.Cgroup.ID).cpus
	if r.Cores != numa.SharedCores {
		if why := sc.cpus.mustShare(snap, in); why != "" {
			return numa.Placement{}, reject.Refused(fmt.Errorf("place %q on dedicated cores: %s", in.ID, why))
		}
		sc.cpus.markUnmanagedCPUs(snap, placed)
	}
	home := sc.assignments.reusableNodes(in, node, fewest)
	if sc.cpus.partitionsSingleNode(snap, in) && (node == nil || *node == snap.Nodes[0].ID) {
		// Skip the memory check: the memory is already on the only node.
		home = numa.NewCPUSet(snap.Nodes[0].ID)
		r.MemoryBytes = 0
		r.InUse = nil
		r.HugePages = nil
		r.UntouchedHugePages = nil
	}
	if p, ok := fitsPreviousNodes(t, &r, home); ok {
		var c coreAllocation
		p.CPUs, c = sc.cpus.allocate(snap, in, t, numa.NewCPUSet(p.Mems...))

		p.Own = c.cpus.Len() > 0
		if c.why != "" {
			return p, reject.Refused(fmt.Errorf("place %q on dedicated cores: %s", in.ID, c.why))
		}

		return p, nil
	}
	if node == nil {
		r.Blue, err = sc.aboveBlue(snap, in)
		if err != nil {
			return numa.Placement{}, err
		}
	}
	if ignoreCPU && r.Cores == numa.SharedCores {
		r.CPUMillicores = 0
		for i := range placed {
			placed[i].CPUMillicores = 0
		}
	}
	p, err := numa.Place(t, placed, r)
	if err != nil {
		return p, reject.Refused(err)
	}
	if len(p.Mems) > 1 && in.Declared.OneNode() {
		return p, reject.Refused(fmt.Errorf("no single NUMA node has capacity for %q, but its DatabasePolicy %q requires one (placement policy %s chose nodes %s)",
			in.ID, in.Declared.Policy, p.Policy, numa.NewCPUSet(p.Mems...)))
	}
	return p, nil
}

// chooseWithFallback is like choose, but falls back to shared cores if dedicated ones are unavailable.
func (sc *scheduler) chooseWithFallback(
	snap *state.Snapshot, in *state.InstanceStatus, policy string, node *int, ignoreCPU bool,
) (numa.Placement, error) {
	p, err := sc.choose(snap, in, policy, node, ignoreCPU)
	if err != nil && in.Cores != "" {
		shares := *in
		shares.Cores = ""
		p, err = sc.choose(snap, &shares, policy, node, ignoreCPU)
	}
	return p, err
}

// resumed returns the placement of an unfinished pin, or nil if the request starts a new one. It does
// not check capacity again, because some memory has already moved. A manual request resumes a pin only
// if it names the same node. A single-node policy does not resume a multi-node pin.
func (sc *scheduler) resumed(snap *state.Snapshot, in *state.InstanceStatus, node *int, byReconciler bool) (*numa.Placement, error) {
	begun, ok := sc.assignments.unfinished(in.Cgroup.ID)
	if !ok || !byReconciler && (node == nil || !begun.Equal(numa.NewCPUSet(*node))) || begun.Len() > 1 && in.Declared.OneNode() {
		return nil, nil
	}

	t, err := sc.cpus.availableTopology(&in.Instance)
	if err != nil {
		return nil, err
	}
	if gone := begun.Minus(t.NodeIDs()); gone.Len() > 0 {
		return nil, reject.Refused(fmt.Errorf("NUMA node %d, the target of the pin of %q, no longer exists", gone.First(), in.ID))
	}

	cpus, cores := sc.cpus.allocate(snap, in, t, begun)
	p := &numa.Placement{
		CPUs:    cpus,
		Own:     cores.cpus.Len() > 0,
		Mems:    begun.List(),
		Reasons: []string{fmt.Sprintf("resuming its pin to %s", host.DescribeNodes(begun))},
	}
	if cores.why != "" {
		p.Reasons = append(p.Reasons, "it uses shared cores: "+cores.why)
	}
	return p, nil
}

// aboveBlue returns the NUMA nodes that the instance would push above their blue threshold, for
// numa.Workload.Blue. It returns nil if the machine has no thresholds.
func (sc *scheduler) aboveBlue(snap *state.Snapshot, in *state.InstanceStatus) (map[int]int64, error) {
	if sc.policy.Rules().Class == "" || len(snap.Nodes) < 2 {
		return nil, nil
	}

	now := sc.capacity.Current(snap)
	for i := range now {
		// Use the target nodes: during a migration, the cpuset also includes the previous ones.
		if goal, ok := sc.assignments.unfinished(now[i].Cgroup.ID); ok {
			now[i].Resources.MemoryNodes = goal.String()
		}
	}

	p, err := sc.capacity.Pool(snap.Nodes, now)
	if err != nil {
		return nil, fmt.Errorf("place %q: compute the node's pool usage: %w", in.ID, err)
	}
	return p.AboveBlue(sc.capacity.Member(in))
}

// current returns the instances that are confined to NUMA nodes. It reads their cgroups again, because
// the snapshot can predate the last placement.
func (sc *scheduler) current(snap *state.Snapshot) []numa.Workload {
	now := slices.Clone(snap.Instances)
	for i := range now {
		if now[i].Cgroup.Shared != "" {
			continue
		}
		if r, err := sc.host.Stat(&now[i].Instance); err == nil {
			now[i].Resources = r
			now[i].Err = ""
			now[i].Placement = sc.assignments.placement(snap.Nodes, &now[i])
		}
	}
	return sc.assignments.confined(now)
}

// placed is like current, and adds what the instances will take later: reserved growth and huge pages.
func (sc *scheduler) placed(snap *state.Snapshot) []numa.Workload {
	placed := sc.current(snap)
	for i := range placed {
		in, err := snap.Find(placed[i].ID)
		if err != nil {
			continue // not expected: the ID comes from this snapshot
		}
		if !sc.assignments.outgrown(in.Cgroup.ID) {
			placed[i].MemoryBytes = max(placed[i].MemoryBytes, sc.capacity.ReservedMemory(in.ID))
		}
		if hasHugePages(snap.Nodes) {
			// One unreadable server must not block the placement of all others.
			placed[i].UntouchedHugePages, _ = sc.migrator.untouchedHugePages(&in.Instance)
		}

		// Huge pages that have yet to migrate need capacity that still appears free.
		if _, unfinished := sc.assignments.unfinished(in.Cgroup.ID); unfinished {
			if huge, err := sc.migrator.hugePagesOf(&in.Instance); err == nil { // an error means that the instance has exited
				placed[i].HugePages = huge
			}
		}
	}
	return placed
}

// fitsPreviousNodes sets the request's nodes to the instance's last nodes, and reports whether they are large
// enough. It ignores other instances, because the memory is already there, even if the cpuset was
// overwritten.
func fitsPreviousNodes(t *numa.Topology, r *numa.Request, home numa.CPUSet) (numa.Placement, bool) {
	if home.Len() == 0 {
		return numa.Placement{}, false
	}
	r.Nodes = home
	p, err := numa.Place(t, nil, *r)
	return p, err == nil && home.Equal(numa.NewCPUSet(p.Mems...))
}

// minNodes returns the minimum number of NUMA nodes that a workload needs on an empty machine, or
// len(nodes)+1 if it does not fit. Like package numa, it splits the workload evenly.
func minNodes(nodes []state.Node, w numa.Workload) int {
	for parts := 1; parts <= len(nodes); parts++ {
		able := 0
		for _, n := range nodes {
			cpus, err := numa.ParseCPUSet(n.CPUs)
			if err == nil && cpus.Len() > 0 && int64(cpus.Len()*parts)*1000 >= w.CPUMillicores &&
				n.TotalBytes*int64(parts) >= w.MemoryBytes {
				able++
			}
		}
		if able >= parts {
			return parts
		}
	}
	return len(nodes) + 1
}

// workload returns an instance's resource demand: its limits, or its memory in use if it has no limit.
// Huge pages are not included; see hugePages.
func workload(in *state.InstanceStatus) numa.Workload {
	w := numa.Workload{
		ID:            in.ID,
		CPUMillicores: in.Resources.CPUMillicores,
		MemoryBytes:   in.Resources.MemoryLimitBytes,
		InUse:         inUseByNode(in.Resources),
	}
	if w.MemoryBytes == 0 {
		w.MemoryBytes = in.Resources.MemoryInUseBytes
	}

	w.Nodes = numa.NewCPUSet(in.Placement.Nodes()...)
	if in.Declared != nil {
		w.Cluster = host.ClusterOf(in)
		w.Role = in.Declared.Role
		w.Alone = in.Declared.NUMA == state.NUMAApart
	}
	return w
}

// inUseByNode estimates the unreclaimable memory on each node. It splits the total in proportion to the
// kernel's per-node counters, which include page cache on cgroup v1.
func inUseByNode(r state.Resources) map[int]int64 {
	var all int64
	for _, bytes := range r.NodeBytes {
		all += bytes
	}
	if all == 0 {
		return r.NodeBytes
	}

	used := map[int]int64{}
	for node, bytes := range r.NodeBytes {
		used[node] = int64(float64(r.MemoryInUseBytes) * float64(bytes) / float64(all))
	}
	return used
}
