package placement

import (
	"errors"
	"fmt"
	"slices"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/numa"
)

// memoryTopology returns the memory sizes and the huge page pools of a snapshot's NUMA nodes.
func memoryTopology(nodes []state.Node) *numa.Topology {
	t := &numa.Topology{}
	for _, n := range nodes {
		pools := map[int64]numa.HugePages{}
		for _, p := range n.HugePages {
			if p.TotalBytes > 0 {
				pools[p.PageBytes] = numa.HugePages{Total: p.TotalBytes / p.PageBytes, Free: p.FreeBytes / p.PageBytes}
			}
		}
		t.Nodes = append(t.Nodes, numa.Node{ID: n.ID, MemTotalBytes: n.TotalBytes, HugePages: pools})
	}
	return t
}

// hasHugePages reports whether the machine has a huge page pool.
func hasHugePages(nodes []state.Node) bool {
	return slices.ContainsFunc(nodes, func(n state.Node) bool {
		return slices.ContainsFunc(n.HugePages, func(p state.HugePages) bool { return p.TotalBytes > 0 })
	})
}

// ledgerWithout returns the ledger in which one instance looks for capacity.
func ledgerWithout(t *numa.Topology, placed []numa.Workload, id string) *numa.Ledger {
	l := numa.NewLedger(t, placed...)
	l.Remove(id)
	return l
}

// findWorkload returns the element of placed with the given ID, or nil.
func findWorkload(placed []numa.Workload, id string) *numa.Workload {
	if i := slices.IndexFunc(placed, func(w numa.Workload) bool { return w.ID == id }); i >= 0 {
		return &placed[i]
	}
	return nil
}

// checkLimit returns an error if w's memory limit does not fit on its nodes with those of the other instances. A
// workload on all nodes always fits, because its pin withholds no memory.
func checkLimit(nodes []state.Node, placed []numa.Workload, w *numa.Workload) error {
	available := ledgerWithout(memoryTopology(nodes), placed, w.ID).MaxMemory(w.Nodes)
	if w.MemoryBytes <= available || w.Nodes.Len() >= host.UsableNodes(nodes) {
		return nil
	}
	return fmt.Errorf("a memory limit of %s exceeds the %s that other pinned instances and huge pages leave on NUMA %s",
		units.Memory(w.MemoryBytes), units.Memory(available), host.DescribeNodes(w.Nodes))
}

// CheckMemory implements capacity.Pins. It only decides: the reconciler moves the instance once its limit has grown.
func (sc *scheduler) CheckMemory(snap *state.Snapshot, in *state.InstanceStatus, want cgroup.Size) error {
	now := *in
	now.Placement = sc.assignments.placement(snap.Nodes, in)
	if len(sc.assignments.confined([]state.InstanceStatus{now})) == 0 || sc.assignments.outgrown(in.Cgroup.ID) {
		return nil
	}

	placed := sc.placed(snap)
	w := findWorkload(placed, in.ID)
	if w == nil {
		return nil
	}

	sc.anticipateMoves(snap, placed, in.ID)
	w.MemoryBytes = *want.MemoryBytes
	if want.CPUMillicores != nil {
		w.CPUMillicores = *want.CPUMillicores
	}

	shortage := checkLimit(snap.Nodes, placed, w)
	if shortage == nil {
		return nil
	}
	if _, err := sc.destination(snap, in, placed, *w); err != nil {
		return fmt.Errorf("%w, and it cannot move (%s): request less, or shrink, move or unpin an instance there",
			shortage, units.OneLine(err))
	}
	return nil
}

// anticipateMoves charges the instances whose admitted growth needs other nodes to those nodes, so that the same
// capacity is not promised twice.
func (sc *scheduler) anticipateMoves(snap *state.Snapshot, placed []numa.Workload, except string) {
	for i := range snap.Instances {
		in := &snap.Instances[i]
		w := findWorkload(placed, in.ID)
		checked := sc.assignments.checkedLimit(in.Cgroup.ID)
		if w == nil || in.ID == except || checked == 0 || w.MemoryBytes <= checked || checkLimit(snap.Nodes, placed, w) == nil {
			continue
		}
		if to, err := sc.destination(snap, in, placed, *w); err == nil {
			w.Nodes = to
		}
	}
}

// destination returns the nodes that an instance's policy chooses for w, which does not fit where it is.
func (sc *scheduler) destination(
	snap *state.Snapshot, in *state.InstanceStatus, placed []numa.Workload, w numa.Workload,
) (to numa.CPUSet, err error) {
	switch {
	case sc.assignments.isManual(in.Cgroup.ID):
		return to, errors.New("it is pinned manually")
	case !in.Declared.Placed():
		return to, errors.New("no DatabasePolicy places it")
	}
	if err := sc.cpus.kubelet.CheckPin(&in.Instance); err != nil {
		return to, err
	}
	t, err := sc.cpus.availableTopology(&in.Instance)
	if err != nil {
		return to, err
	}
	if err := sc.addHugePages(&w, in); err != nil {
		return to, err
	}

	w.Blue, err = sc.aboveBlue(snap, in)
	if err != nil {
		return to, err
	}

	w.Near = t.Near(in.DataDevice.String())
	// Place counts huge page pools as foreign usage, which it ignores on the workload's current nodes.
	ordinary := &numa.Topology{Nodes: slices.Clone(t.Nodes)}
	for i := range ordinary.Nodes {
		ordinary.Nodes[i].MemTotalBytes = t.Nodes[i].OrdinaryBytes()
	}
	r := numa.Request{Workload: w, Policy: placementPolicy(in)}
	p, err := numa.Place(ordinary, placed, r)
	if err != nil {
		// A resize can overcommit CPUs, so the CPU limits of others must not keep an instance from its memory.
		r.Cores = numa.SharedCores
		r.CPUs = numa.CPUSet{}
		placed = slices.Clone(placed)
		for i := range placed {
			placed[i].CPUMillicores = 0
		}
		p, err = numa.Place(ordinary, placed, r)
	}
	return numa.NewCPUSet(p.Mems...), err
}

// addHugePages adds an instance's touched and untouched huge pages to its workload.
func (sc *scheduler) addHugePages(w *numa.Workload, in *state.InstanceStatus) (err error) {
	w.UntouchedHugePages, err = sc.migrator.untouchedHugePages(&in.Instance)
	if err != nil {
		return err
	}

	w.HugePages, err = sc.migrator.hugePagesOf(&in.Instance)
	return err
}
