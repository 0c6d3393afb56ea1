package placement

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/node/kubelet"
	"github.com/mooring-dev/mooring/agent/node/snapshot"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/numa"
)

// CoresShared makes an instance share its CPU cores with others.
const CoresShared = "shared"

// cpuAllocator divides the CPUs of NUMA nodes between dedicated and shared cores.
type cpuAllocator struct {
	host        *host.Host
	kubelet     *kubelet.Monitor
	faults      Faults
	pins        *pinStore
	assignments *assignments
	tracker     *tracker
}

// coreAllocation is the core allocation of a cgroup. The zero value means shared cores.
type coreAllocation struct {
	// requested is the manually requested mode, which overrides the policy. SharedCores means no request.
	requested numa.Cores
	// cpus holds the dedicated CPUs, if any. Other placed instances are excluded from their cores, but
	// unplaced processes and pods can still use them.
	cpus numa.CPUSet
	// why explains why the cgroup uses shared cores although it should have dedicated ones.
	why string
	// divided is set on a machine with one NUMA node if the agent restricted this cpuset because some
	// instance has dedicated cores. The cpuset must be restored afterwards.
	divided bool
}

// reasonUnmanagedCpuset is the reason for shared cores when another process manages the cpuset.
const reasonUnmanagedCpuset = "another process set its CPU list, which the agent does not overwrite"

// wantedCores returns the desired core mode of an instance: the manual request, or else that of its
// policy.
func wantedCores(in *state.InstanceStatus, asked numa.Cores) string {
	if asked == numa.SharedCores && in.Declared.OneNode() {
		return in.Declared.Cores
	}
	return string(asked)
}

// requestedCores converts Options.Cores to the instance's manual core request. An empty value keeps the
// previous request.
func (ca *cpuAllocator) requestedCores(in *state.InstanceStatus, cores string) numa.Cores {
	switch cores {
	case "":
		if asked := ca.assignments.coresOf(in.Cgroup.ID).requested; asked != numa.SharedCores {
			return asked
		}
		_, _, before := ca.pins.previousPin(&in.Instance)
		return before
	case CoresShared:
		return numa.SharedCores
	}
	return numa.Cores(cores)
}

// unmanagedCores returns the core allocation of an instance whose cpuset the agent does not manage. The
// kubelet may have assigned it exclusive CPUs.
func (ca *cpuAllocator) unmanagedCores(in *state.InstanceStatus) (coreAllocation, error) {
	c := coreAllocation{requested: ca.assignments.coresOf(in.Cgroup.ID).requested}
	m, err := ca.kubelet.Assignments()
	if err != nil {
		return c, err
	}

	has, err := numa.ParseCPUSet(in.Resources.CPUs)
	if err == nil && m.Static && ca.kubelet.InPod(&in.Instance) && has.Intersect(m.Shared).Len() == 0 {
		c.cpus = has
	} else {
		c.why = reasonUnmanagedCpuset
	}
	return c, err
}

// markUnmanagedCPUs sets the CPUs of the workloads whose cpuset the agent does not manage, so that those CPUs
// are not dedicated to another instance.
func (ca *cpuAllocator) markUnmanagedCPUs(snap *state.Snapshot, placed []numa.Workload) {
	for i := range placed {
		w := &placed[i]
		in, err := snap.Find(w.ID)
		if err != nil || w.Cores != numa.SharedCores || ca.pins.wrote(&in.Instance, "cpuset.cpus") {
			continue
		}
		if cpus, err := numa.ParseCPUSet(in.Resources.CPUs); err == nil {
			w.CPUs = cpus
		}
	}
}

// allocate returns an instance's CPUs on the given nodes. Those are dedicated cores if requested and
// available, and all shared CPUs otherwise.
func (ca *cpuAllocator) allocate(
	snap *state.Snapshot, in *state.InstanceStatus, t *numa.Topology, on numa.CPUSet,
) (numa.CPUSet, coreAllocation) {
	now := ca.assignments.coresOf(in.Cgroup.ID)
	c := coreAllocation{requested: now.requested}
	w := workload(in)
	w.Nodes = on
	w.Cores = numa.Cores(in.Cores)
	w.CPUs = now.cpus
	if w.Cores != numa.SharedCores {
		c.why = ca.mustShare(snap, in)
		if c.why != "" {
			w.Cores = numa.SharedCores
		}
	}

	var others []numa.Workload
	if len(snap.Nodes) == 1 {
		others = ca.singleNodeWorkloads(snap, t, w.Cores)
	} else {
		others = ca.assignments.confined(snap.Instances)
		if in.Cores != "" {
			ca.markUnmanagedCPUs(snap, others)
		}
	}

	others = slices.DeleteFunc(others, func(w numa.Workload) bool { return w.ID == in.ID })
	cpus, missing := numa.NewLedger(t, others...).CPUs(&w)
	var lacks []string
	for _, m := range missing {
		lacks = append(lacks, fmt.Sprintf("node %d %s", m.Node, m))
	}

	switch {
	case len(lacks) > 0:
		c.why = strings.Join(lacks, ", ")
	case w.Cores != numa.SharedCores:
		c.cpus = cpus
	}
	return cpus, c
}

// mustShare returns why an instance cannot get dedicated cores now, regardless of capacity. It returns
// "" if it can.
func (ca *cpuAllocator) mustShare(snap *state.Snapshot, in *state.InstanceStatus) string {
	if in.Resources.CPUMillicores == 0 {
		return "it has no CPU limit, which determines the number of dedicated cores"
	}
	if id := ca.underFault(snap); id != "" {
		return fmt.Sprintf("waiting for a fault on %s to end, because the fault might have lowered a limit", id)
	}
	return ""
}

// underFault returns an instance that has an active fault, now or in the snapshot, or "". A fault can
// lower a CPU limit. Cores must not be reallocated then: they would still be missing when the fault
// ends, and for a long time if the agent has stopped.
func (ca *cpuAllocator) underFault(snap *state.Snapshot) string {
	for i := range snap.Instances {
		id := snap.Instances[i].ID
		_, now := ca.faults.ActiveOn(id)
		if now || slices.ContainsFunc(snap.Faults, func(f state.Fault) bool { return f.Instance == id && f.Phase != state.FaultEnded }) {
			return id
		}
	}
	return ""
}

// fingerprint returns a fingerprint of all CPU allocations and demands. It returns "" if no instance has or
// wants dedicated cores.
func (ca *cpuAllocator) fingerprint(snap *state.Snapshot) string {
	own := false
	var b strings.Builder
	for i := range snap.Instances {
		in := &snap.Instances[i]
		c := ca.assignments.coresOf(in.Cgroup.ID)
		own = own || in.Cores != "" || c.cpus.Len() > 0
		if in.Placement != nil {
			fmt.Fprintf(&b, "%d %v %d %s %s\n", in.Cgroup.ID, in.Placement.Nodes(), in.Resources.CPUMillicores, in.Cores, c.cpus)
		}
	}

	if !own {
		return ""
	}
	if len(snap.Nodes) == 1 {
		b.WriteString(ca.singleNodeFingerprint(snap))
	}
	return b.String()
}

// availableTopology returns the topology available to an instance, restricted to the CPUs of its parent cgroup. It
// ignores errors from the cgroup, because planning the pin reports them.
func (ca *cpuAllocator) availableTopology(in *state.Instance) (*numa.Topology, error) {
	t, err := ca.kubelet.TopologyFor(in)
	if err != nil {
		return nil, err
	}

	g, err := ca.host.Open(in)
	if err != nil {
		return t, nil
	}
	if above, err := parentCPUs(g); err == nil && above.Len() > 0 {
		t = t.Only(above)
	}
	return t, nil
}

// parentCPUs returns the CPUs of the parent cgroup.
func parentCPUs(g *cgroup.Group) (numa.CPUSet, error) {
	cpus, _, err := g.Allowed()
	if err != nil {
		return numa.CPUSet{}, err
	}
	return numa.ParseCPUSet(cpus)
}

// partitionsSingleNode reports whether the machine has one NUMA node and dedicated cores are in use or requested. A
// pinned instance might then get only some of the CPUs.
func (ca *cpuAllocator) partitionsSingleNode(snap *state.Snapshot, in *state.InstanceStatus) bool {
	return len(snap.Nodes) == 1 && (in.Cores != "" || ca.fingerprint(snap) != "")
}

// singleNodeFingerprint extends the fingerprint with the current cpusets, for a machine with one NUMA node. No
// other check would notice a changed cpuset there, because the instance stays on its node.
func (ca *cpuAllocator) singleNodeFingerprint(snap *state.Snapshot) string {
	var b strings.Builder
	fmt.Fprintln(&b, snap.Nodes[0].CPUs)
	for i := range snap.Instances {
		if in := &snap.Instances[i]; ca.assignments.inCPUPartition(in) {
			fmt.Fprintln(&b, in.Cgroup.ID, in.Resources.CPUMillicores, in.Cores, in.Resources.CPUs, ca.tracker.suspended(in))
		}
	}
	return b.String()
}

// singleNodeWorkloads returns the workloads that compete for the CPUs of t on a machine with one NUMA node. It
// omits instances to which the kubelet assigned other CPUs. how is the core mode of the instance being
// placed.
func (ca *cpuAllocator) singleNodeWorkloads(snap *state.Snapshot, t *numa.Topology, how numa.Cores) []numa.Workload {
	on := numa.NewCPUSet(snap.Nodes[0].ID)
	var all []numa.Workload
	for i := range snap.Instances {
		in := &snap.Instances[i]
		has, err := numa.ParseCPUSet(in.Resources.CPUs)
		if err != nil || !ca.assignments.inCPUPartition(in) || has.Intersect(host.CPUsOf(t, on)).Len() == 0 {
			continue
		}

		w := workload(in)
		w.Nodes = on
		ca.assignments.addDedicatedCores(&w, in)
		// whyUnmanaged queries the kubelet, so skip it if the result is known or not needed.
		leaves := ca.assignments.coresOf(in.Cgroup.ID).divided && !ca.tracker.suspended(in) && ca.pins.wrote(&in.Instance, "cpuset.cpus")
		if how != numa.SharedCores && w.Cores == numa.SharedCores && !leaves && ca.whyUnmanaged(snap, in) != "" {
			w.CPUs = has
		}
		all = append(all, w)
	}
	return all
}

// whyUnmanaged returns why the agent must not write an instance's cpuset.cpus, or "" if it may. A list of
// all available CPUs counts as the default, not as another process's setting.
func (ca *cpuAllocator) whyUnmanaged(snap *state.Snapshot, in *state.InstanceStatus) string {
	if ca.tracker.suspended(in) {
		return ca.tracker.why(in)
	}

	t, err := ca.availableTopology(&in.Instance)
	if err := errors.Join(err, snapshot.Require("pin", snap), ca.kubelet.CheckPinLasts(&in.Instance),
		ca.kubelet.CheckPin(&in.Instance)); err != nil {
		return units.OneLine(err)
	}

	has, err := numa.ParseCPUSet(in.Resources.CPUs)
	if (err != nil || host.CPUsOf(t, t.NodeIDs()).Minus(has).Len() > 0) && !ca.pins.wrote(&in.Instance, "cpuset.cpus") {
		return reasonUnmanagedCpuset
	}
	return ""
}
