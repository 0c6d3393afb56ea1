package admission

import (
	"fmt"
	"slices"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/node/pool"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/numa"
)

// GrowthOptions relaxes the checks of CheckGrowth.
type GrowthOptions struct {
	// AboveRed allows a limit above the red threshold.
	AboveRed bool
	// GivesBack marks a rollback to the instance's previous limits, which skips the capacity checks.
	GivesBack bool
	// Unlimited allows a limit of 0, which removes the limit.
	Unlimited bool
}

// CheckGrowth rejects a size that is invalid, exceeds the machine or the instance's NUMA nodes, or crosses a red
// threshold. The caller holds the writer's node lock.
func (le *Ledger) CheckGrowth(snap *state.Snapshot, in *state.InstanceStatus, want cgroup.Size, o GrowthOptions) error {
	lines := le.policy.Rules().Class != ""
	if err := checkSize(snap, in, want, o.GivesBack, o.Unlimited); err != nil || o.GivesBack || !lines && len(snap.Nodes) < 2 {
		return err
	}

	now := *in
	in = &now
	le.readLimits(in, resourceSet{cpu: true, memory: true})
	grows := resourceSet{
		cpu:    larger(want.CPUMillicores, in.Resources.CPUMillicores),
		memory: larger(want.MemoryBytes, in.Resources.MemoryLimitBytes),
	}
	if grows == (resourceSet{}) {
		return nil
	}

	if !lines {
		return le.checkPin(snap, in, want, grows)
	}

	p, err := le.Pool(snap.Nodes, le.reread(snap, grows))
	if err != nil {
		return fmt.Errorf("resize %q: compute the node's pool usage: %w", in.ID, err)
	}

	cpu, memory, err := p.Room(le.Member(in))
	if err != nil {
		return fmt.Errorf("resize %q: compute the node's pool usage: %w", in.ID, err)
	}

	for _, c := range []struct {
		want *int64
		has  int64
		room pool.Room
		text func(int64) string
		of   string
	}{
		{want.CPUMillicores, in.Resources.CPUMillicores, cpu, units.CPU, "CPU"},
		{want.MemoryBytes, in.Resources.MemoryLimitBytes, memory, units.Memory, "memory"},
	} {
		if !larger(c.want, c.has) || *c.want <= c.room.Most {
			continue
		}
		if o.AboveRed {
			le.log.Warn("resize exceeds the red threshold; allowed by request", "component", "agent", "instance", in.ID, "resource", c.of,
				"old", c.text(c.has), "new", c.text(*c.want), "room", c.text(c.room.Most))
			continue
		}

		room := fmt.Sprintf("the maximum is %s", c.text(c.room.Most))
		if c.room.Most <= c.has {
			room = fmt.Sprintf("it cannot grow beyond its current %s", c.text(c.has))
		}
		if c.room.Reserved > 0 {
			room += fmt.Sprintf(" (%s reserved for resizes in progress)", c.text(c.room.Reserved))
		}
		if node, ok := p.Elsewhere(le.grown(in, want)); ok && c.room.Node != state.AllNodes {
			room += fmt.Sprintf("; NUMA node %d has enough capacity", node)
		}

		return reject.Because(agentpb.Rejection_ABOVE_RED_LINE, "; see `mooringctl pool`, or pass --above-red to override",
			reject.NoRoom(fmt.Errorf("resize %q: a %s limit of %s would put %s above its red line threshold of %.0f%%: %s",
				in.ID, c.of, c.text(*c.want), host.DescribePlace(c.room.Node), 100*c.room.Red, room)))
	}
	return le.checkPin(snap, in, want, grows)
}

// CheckStart is CheckGrowth for a container in which no server runs, and which the pool therefore does not count yet.
func (le *Ledger) CheckStart(snap *state.Snapshot, in state.InstanceStatus, want cgroup.Size, o GrowthOptions) error {
	with := *snap
	others := slices.DeleteFunc(slices.Clone(snap.Instances), func(old state.InstanceStatus) bool { return old.ID == in.ID })
	with.Instances = append(others, in)
	return le.CheckGrowth(&with, &in, want, o)
}

// grown is like Member, but raises the instance's limits to the requested size.
func (le *Ledger) grown(in *state.InstanceStatus, want cgroup.Size) pool.Member {
	m := le.Member(in)
	if want.CPUMillicores != nil {
		m.CPUMillicores = max(m.CPUMillicores, *want.CPUMillicores)
	}
	if want.MemoryBytes != nil {
		m.MemoryBytes = max(m.MemoryBytes, *want.MemoryBytes)
	}
	return m
}

// checkSize rejects invalid sizes. It also rejects sizes larger than the machine, unless the request restores
// a previous size. A limit of 0 means unlimited and must be allowed explicitly.
func checkSize(snap *state.Snapshot, in *state.InstanceStatus, want cgroup.Size, restoring, allowUnlimited bool) error {
	if want.CPUMillicores == nil && want.MemoryBytes == nil {
		return reject.Invalid(fmt.Errorf("resize %q: specify a CPU limit, a memory limit or both", in.ID))
	}
	if len(snap.Nodes) == 0 {
		return reject.Refused(
			fmt.Errorf("resize %q: cannot read the machine's capacity; see the topology collector in `mooringctl status`", in.ID))
	}

	var cpus, memory int64
	for _, n := range snap.Nodes {
		set, err := numa.ParseCPUSet(n.CPUs)
		if err != nil {
			return fmt.Errorf("read CPUs of node %d: %w", n.ID, err)
		}
		cpus += int64(set.Len())
		memory += n.TotalBytes
	}

	if c := want.CPUMillicores; c != nil {
		switch {
		case *c < 10 && !(allowUnlimited && *c == 0):
			return reject.Invalid(fmt.Errorf("resize %q: a CPU limit of %dm is below the kernel's minimum of 10m", in.ID, *c))
		case *c > cpus*1000 && !restoring:
			return noRoom(agentpb.Rejection_ABOVE_NODE,
				fmt.Errorf("resize %q: a limit of %s is more than this machine has (%s)",
					in.ID, units.CPU(*c), units.CPU(cpus*1000)))
		}
	}

	if m := want.MemoryBytes; m != nil {
		switch {
		case *m < 0, *m == 0 && !allowUnlimited:
			return reject.Invalid(fmt.Errorf("resize %q: a memory limit of %d bytes is invalid", in.ID, *m))
		case *m > memory && !restoring:
			return noRoom(agentpb.Rejection_ABOVE_NODE,
				fmt.Errorf("resize %q: a memory limit of %s is more than this machine has (%s)",
					in.ID, units.Memory(*m), units.Memory(memory)))
		}
	}
	return nil
}

// checkPin rejects growth that an instance's NUMA nodes cannot hold. CPUs can be overcommitted, because a shortage
// kills nothing.
func (le *Ledger) checkPin(snap *state.Snapshot, in *state.InstanceStatus, want cgroup.Size, grows resourceSet) error {
	err := checkNUMACapacity(snap.Nodes, in, want, grows)
	if err != nil || !grows.memory || le.pins == nil || len(snap.Nodes) < 2 {
		return err
	}
	if err := le.pins.CheckMemory(snap, in, want); err != nil {
		return noRoom(agentpb.Rejection_ABOVE_NUMA_NODE, fmt.Errorf("resize %q: %w", in.ID, err))
	}
	return nil
}

// checkNUMACapacity rejects a limit that exceeds the NUMA nodes that an instance is confined to. Instances with
// the MinimalNodes policy are exempt, because they expand to more nodes.
func checkNUMACapacity(nodes []state.Node, in *state.InstanceStatus, want cgroup.Size, grows resourceSet) error {
	on, ok := host.ConfinedTo(nodes, in, in.Resources)
	if !ok || on.Len() == host.UsableNodes(nodes) || host.Declared(in).NUMA == state.NUMAMinimalNodes {
		return nil
	}

	var cpu, memory int64
	for _, n := range nodes {
		if on.Contains(n.ID) {
			cpus, err := numa.ParseCPUSet(n.CPUs)
			if err != nil {
				return fmt.Errorf("read CPUs of node %d: %w", n.ID, err)
			}
			cpu = cpu + 1000*int64(cpus.Len())
			memory = memory + n.TotalBytes
		}
	}

	asked := ""
	has := ""
	switch {
	case grows.cpu && *want.CPUMillicores > cpu:
		asked = units.CPU(*want.CPUMillicores)
		has = units.CPU(cpu)
	case grows.memory && *want.MemoryBytes > memory:
		asked = units.Memory(*want.MemoryBytes)
		has = units.Memory(memory)
	default:
		return nil
	}

	return noRoom(agentpb.Rejection_ABOVE_NUMA_NODE, fmt.Errorf(
		"resize %q: a limit of %s exceeds the %s of %s, where it is: set numa: MinimalNodes in its DatabasePolicy, "+
			"or %s", in.ID, asked, has, "NUMA "+host.DescribeNodes(on), unpinAdvice(in)))
}

// unpinAdvice needs a shell on the node only outside Kubernetes.
func unpinAdvice(in *state.InstanceStatus) string {
	if in.Pod == "" {
		return "unpin it (`mooringctl pin --node all`), resize it, and pin it with the minimal-nodes policy"
	}
	return "unpin it first (`kubectl mooring unpin " + in.Pod + " -n " + in.Namespace + "`)"
}

func noRoom(reason agentpb.Rejection_Reason, err error) error {
	return reject.Because(reason, "", reject.NoRoom(err))
}

// larger reports whether a limit grows. For an unlimited instance (0), any limit is a reduction.
func larger(want *int64, has int64) bool { return want != nil && has != 0 && *want > has }
