package placement

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/node/kubelet"
	"github.com/mooring-dev/mooring/numa"
)

// refreshManualPin calls refreshCPUs for an instance without a placement policy if it is pinned manually, and
// reports whether it is.
func (rc *reconciler) refreshManualPin(ctx context.Context, nodes []state.Node, in *state.InstanceStatus) bool {
	on := numa.NewCPUSet(in.Placement.Nodes()...)
	if on.Len() == 0 || !rc.assignments.isManual(in.Cgroup.ID) {
		return false
	}
	rc.refreshCPUs(ctx, rc.tracker.of(in), nodes, in, on)
	return true
}

// cpuRefreshInterval is the interval between checks of an instance's CPUs. With the static CPU manager some CPUs
// are always unavailable, so the check would otherwise run at every tick.
const cpuRefreshInterval = 10 * time.Minute

// refreshCPUs updates the CPUs of a placed instance without moving its memory. It adds CPUs that came
// online or are no longer dedicated. With the static CPU manager it also removes CPUs that are now
// exclusive to another pod, because a concurrent runtime update can overwrite the kubelet's list with an
// old one.
func (rc *reconciler) refreshCPUs(ctx context.Context, h *tracked, nodes []state.Node, in *state.InstanceStatus, on numa.CPUSet) {
	lacks := func(n state.Node) bool {
		all, errAll := numa.ParseCPUSet(n.CPUs)
		has, errHas := numa.ParseCPUSet(in.Resources.CPUs)
		return on.Contains(n.ID) && errAll == nil && errHas == nil && all.Minus(has).Len() > 0
	}
	warn := func(why string) {
		rc.log.Warn("cannot update the instance's CPUs to match its NUMA nodes", "component", "agent", "instance", in.ID, "err", why)
	}
	if rc.host.Cgroups().Version() == 1 && h.cpus != in.Resources.CPUs {
		h.cpus = in.Resources.CPUs
		if err := rc.pins.recordOffline(&in.Instance); err != nil {
			warn(units.OneLine(err))
		}
	}

	if rc.allocationPaused {
		return
	}

	k := rc.kubelet.State()
	changed := h.fingerprint != rc.fingerprint || in.OwnCPUs != "" && !host.SameList(in.OwnCPUs, in.Resources.CPUs)
	if !changed && (time.Since(h.cpusCheckedAt) < cpuRefreshInterval && h.cpusCheckedAt.After(k.Since) ||
		(k.Static == nil || !*k.Static) && !slices.ContainsFunc(nodes, lacks)) {
		return
	}

	h.cpusCheckedAt = time.Now()
	h.fingerprint = rc.fingerprint
	wrote, err := rc.writeCPUs(ctx, in, on)
	if wrote {
		rc.placer.syncRuntime(ctx, in)
	}
	if errors.Is(err, kubelet.ErrNoAnswer) {
		h.cpusCheckedAt = time.Time{}
	}

	why := units.OneLine(err)
	if why != "" && why != h.cpusErr {
		warn(why)
	}
	h.cpusErr = why
}

// writeCPUs sets an instance's cpuset to its allowed CPUs on the given nodes, and reports whether that
// changed it. It does not write if another process manages the cpuset or no CPU is allowed. It never
// changes parent cgroups, which other pods share.
func (rc *reconciler) writeCPUs(ctx context.Context, in *state.InstanceStatus, on numa.CPUSet) (wrote bool, err error) {
	tx := rc.writer.LockInstance(in.ID)
	defer tx.Unlock()
	if tx.Closed() || rc.migrations.of(in.Cgroup.ID) != nil {
		return false, nil
	}
	if !rc.pins.wrote(&in.Instance, "cpuset.cpus") {
		if in.Cores == "" && in.OwnCPUs == "" {
			return false, nil
		}
		c, err := rc.cpus.unmanagedCores(in)
		if err == nil {
			err = rc.pins.recordCores(&in.Instance, c)
		}
		return false, err
	}

	t, err := rc.kubelet.TopologyFor(&in.Instance)
	if err != nil {
		return false, err
	}

	g, err := rc.host.Open(&in.Instance)
	if err != nil {
		return false, err
	}

	now, err := host.ReadCgroup(g)
	if err != nil {
		return false, err
	}

	above, err := parentCPUs(g)
	if err != nil {
		return false, err
	}

	has, err := numa.ParseCPUSet(now.CPUs)
	all := host.CPUsOf(t, on)
	may, cores := rc.cpus.allocate(rc.snapshots.Latest(), in, t.Only(above), on)
	moved := now.MemoryNodes != on.String() && rc.assignments.wideningOf(in.Cgroup.ID) == nil
	if err != nil || may.Len() == 0 || moved {
		return false, err
	}
	if err := rc.pins.recordCores(&in.Instance, cores); err != nil {
		return false, err
	}

	if !may.Equal(has) {
		if err := rc.placer.setCPUs(ctx, tx, in, g, may, on); err != nil {
			return false, err
		}
		wrote = true
	}
	if less := all.Minus(above); rc.host.Cgroups().Version() == 1 && less.Len() > 0 {
		err = fmt.Errorf("the parent cgroups of %s lack CPUs %s, because cgroup v1 adds newly online CPUs only to the root cgroup: add them to cpuset.cpus of each parent, starting at the top",
			in.Cgroup.Paths["cpuset"], less)
	}
	return wrote, err
}

// reconcileCores applies an instance's CPU allocation on a machine with one NUMA node. It reports
// whether the instance needs further tracking.
func (rc *reconciler) reconcileCores(ctx context.Context, snap *state.Snapshot, in *state.InstanceStatus) bool {
	c := rc.assignments.coresOf(in.Cgroup.ID)
	if !c.divided && c.cpus.Len() == 0 && (rc.fingerprint == "" || !rc.assignments.inCPUPartition(in)) {
		return false
	}

	h := rc.tracker.of(in)
	now := time.Now()
	same := h.fingerprint == rc.fingerprint && now.Sub(h.cpusCheckedAt) < cpuRefreshInterval &&
		h.cpusCheckedAt.After(rc.kubelet.State().Since)
	if same || rc.allocationPaused || in.Err != "" || now.Before(h.next) {
		return true
	}

	var err error
	if rc.host.Cgroups().Version() == 1 {
		err = rc.pins.recordOffline(&in.Instance)
	}

	var wrote bool
	if err == nil {
		wrote, err = rc.writeShare(ctx, h, snap, *in)
	}
	if wrote {
		rc.placer.syncRuntime(ctx, in)
	}
	if err != nil {
		h.cpusCheckedAt = time.Time{}
		if rc.tracker.recordFailure(h, err, now) && ctx.Err() == nil {
			rc.log.Warn("cannot assign the required CPUs to the instance", "component", "agent", "instance", in.ID, "err", err)
		}
	}
	return true
}

// writeShare assigns an instance its dedicated cores or the shared CPUs, and reports whether its cpuset
// changed.
func (rc *reconciler) writeShare(ctx context.Context, h *tracked, snap *state.Snapshot, in state.InstanceStatus) (wrote bool, err error) {
	tx := rc.writer.LockInstance(in.ID)
	defer tx.Unlock()
	if tx.Closed() || rc.migrations.of(in.Cgroup.ID) != nil {
		return false, nil
	}
	h.cpusCheckedAt = time.Now()
	h.fingerprint = rc.fingerprint
	g, err := rc.host.Open(&in.Instance)
	if err != nil {
		return false, err
	}
	// The snapshot can predate a manual pin.
	was := rc.assignments.coresOf(in.Cgroup.ID)
	in.Cores = wantedCores(&in, was.requested)

	in.Resources, err = host.ReadCgroup(g)
	if err != nil {
		return false, err
	}

	has, errHas := numa.ParseCPUSet(in.Resources.CPUs)
	t, err := rc.cpus.availableTopology(&in.Instance)
	if err := errors.Join(errHas, err); err != nil {
		return false, err
	}
	on := numa.NewCPUSet(snap.Nodes[0].ID)
	all := host.CPUsOf(t, on)
	if was.divided && !has.Equal(h.share) && all.Minus(has).Len() == 0 && !rc.poolMayHaveChanged(h, &in, in.Resources) &&
		rc.tracker.rewritten(h, h.cpusCheckedAt, in.Resources, rc.watcher.Last(in.ID)) {
		rc.log.Error("placement suspended", "component", "agent", "instance", in.ID, "policy", h.policy, "err", h.err)
	}
	if why := rc.cpus.whyUnmanaged(snap, &in); why != "" {
		if !rc.tracker.suspended(&in) {
			rc.tracker.placed(h, on)
		}
		return false, rc.recordUnmanaged(&in, why)
	}
	may := all
	cores := coreAllocation{requested: was.requested}
	if rc.assignments.inCPUPartition(&in) {
		may, cores = rc.cpus.allocate(snap, &in, t, on)
	}
	cores.divided = cores.cpus.Len() > 0 || !may.Equal(all)
	switch {
	case may.Len() == 0: // wait until the instance that has all CPUs releases some
		return false, nil
	case !cores.divided && !was.divided && was.cpus.Len() == 0:
	case !cores.divided && !rc.assignments.isManual(in.Cgroup.ID):
		out, err := rc.placer.unpin(ctx, tx, &pinning{in: &in, group: g}, false)
		if err != nil {
			return false, err
		}
		wrote = len(out.Changes) > 0
	default:
		// Save the state first, so that the next agent knows that the cpuset is still restricted.
		if err := rc.pins.recordCores(&in.Instance,
			coreAllocation{requested: cores.requested, cpus: cores.cpus, divided: true}); err != nil {
			return false, err
		}

		wrote = !may.Equal(has)
		if wrote {
			if err := rc.placer.setCPUs(ctx, tx, &in, g, may, on); err != nil {
				return false, errors.Join(err,
					rc.pins.recordCores(&in.Instance, coreAllocation{requested: cores.requested, why: units.OneLine(err), divided: true}))
			}
		}
	}

	h.share = may
	if cores.divided {
		rc.watchCpuset(h, &in)
	}

	rc.tracker.placed(h, on)
	return wrote, rc.pins.recordCores(&in.Instance, cores)
}

// recordUnmanaged records the core allocation of an instance whose cpuset the agent must not write. The caller
// holds the node lock.
func (rc *reconciler) recordUnmanaged(in *state.InstanceStatus, why string) error {
	c, err := rc.cpus.unmanagedCores(in)
	if err != nil {
		return err
	}
	if in.Cores == "" {
		c.cpus = numa.CPUSet{}
	}
	c.why = why
	c.divided = rc.assignments.coresOf(in.Cgroup.ID).divided && rc.pins.wrote(&in.Instance, "cpuset.cpus")
	return rc.pins.recordCores(&in.Instance, c)
}
