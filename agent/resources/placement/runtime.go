package placement

import (
	"context"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/system/cri"
	"github.com/mooring-dev/mooring/numa"
)

// syncRuntime sends an instance's current cpuset to the container runtime. Otherwise the runtime would
// restore the old memory nodes at the next resize. The kernel would then move all memory synchronously,
// which blocks cgroup changes on the whole machine.
func (pl *placer) syncRuntime(ctx context.Context, in *state.InstanceStatus) {
	now := *in
	var err error

	now.Resources, err = pl.host.Stat(&in.Instance)
	if err == nil {
		pl.publishPlaces(pl.snapshots.Latest().Nodes, []state.InstanceStatus{now})
	}

	if err := pl.runtimeSync.Sync(ctx, &in.Instance, true, pl.runtime.Tell); err != nil {
		pl.log.Error("limits changed unexpectedly during a pin", "component", "cri", "instance", in.ID, "err", err)
	}
}

// publishPlaces passes the cpusets of containers with a placement policy to cri.Runtime, which also
// applies them to restarted containers.
func (pl *placer) publishPlaces(nodes []state.Node, instances []state.InstanceStatus) {
	all := map[cri.Container]cri.Place{}
	for i := range instances {
		in := &instances[i]
		c := containerOf(&in.Instance)
		if c.PodUID == "" || c.Name == "" {
			continue
		}
		if len(nodes) == 1 || !in.Declared.Placed() { // with one NUMA node, starting on all CPUs misplaces no memory
			all[c] = cri.Place{}
			continue
		}

		p, ok := pl.currentCpuset(nodes, in, in.Resources)
		if ok && p != pl.runtime.Now(c) {
			// Read again: either the cpuset has changed, or the snapshot predates the last pin.
			r, err := pl.host.Stat(&in.Instance)
			p, ok = pl.currentCpuset(nodes, in, r)
			ok = ok && err == nil
		}
		if ok {
			all[c] = p
		}
	}
	pl.runtime.Keep(all, time.Now())
}

// currentCpuset returns the current cpuset, which the container runtime must preserve. ok is false if the
// instance was never pinned or has exited.
func (pl *placer) currentCpuset(nodes []state.Node, in *state.InstanceStatus, r state.Resources) (p cri.Place, ok bool) {
	_, settled := pl.assignments.inPlace(nodes, in, r)
	_, unfinished := pl.assignments.unfinished(in.Cgroup.ID)
	known := pl.runtime.Now(containerOf(&in.Instance)).CPUs != ""
	return cri.Place{CPUs: r.CPUs, Mems: r.MemoryNodes, Passing: !settled}, r.CPUs != "" && (settled || unfinished || known)
}

// admitRestart reports whether a container can start on its previous nodes. Otherwise it starts unpinned, and the
// reconciler places it. The runtime is waiting, so this takes no lock.
func (pl *placer) admitRestart(r cri.Restart) bool {
	snap := pl.snapshots.Latest()
	on, err := numa.ParseCPUSet(r.Place.Mems)
	// How many huge pages a server needs is unknown until it has mapped them.
	if err != nil || snap == nil || r.HugePages && hasHugePages(snap.Nodes) || pl.pins.hasPostponed(r.Container) {
		return false
	}

	var others []numa.Workload
	for i := range snap.Instances {
		if in := &snap.Instances[i]; in.Placement != nil && containerOf(&in.Instance) != r.Container {
			others = append(others, workload(in))
		}
	}
	if checkLimit(snap.Nodes, others, &numa.Workload{Nodes: on, MemoryBytes: r.MemoryBytes}) != nil {
		return false
	}

	memory, err := readNodeMemory(pl.host, snap.Nodes)
	return err == nil && !memory.nearlyFull(on)
}

func containerOf(in *state.Instance) cri.Container {
	return cri.Container{PodUID: in.PodUID, Name: in.Container}
}
