package placement

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/numa"
)

const (
	// repinInterval is the interval between attempts to pin a widened instance again.
	repinInterval = 30 * time.Second
	// repinMargins is how many of the guard's margins must remain after a shortage, so that the pin lasts.
	repinMargins = 2
)

// widening describes a pin that has given way: the instance keeps its CPUs, and can use the memory of all nodes. The
// kernel still prefers local memory, and moves no page (do_migrate_pages in mm/mempolicy.c). It is immutable.
type widening struct {
	// Nodes are those of the pin.
	Nodes  []int  `json:"nodes"`
	Reason string `json:"reason"`
	// Outgrown is set if the instance's limit does not fit on Nodes. It then reserves no memory there.
	Outgrown bool `json:"outgrown,omitempty"`
}

func (w *widening) home() numa.CPUSet { return numa.NewCPUSet(w.Nodes...) }

// describe explains the widening. tooLong is why no migration ends it, or "".
func (w *widening) describe(tooLong string) string {
	until := "when there is capacity"
	if tooLong != "" {
		until = "when it next starts, because " + tooLong
	}
	return fmt.Sprintf("its pin is widened to the memory of all NUMA nodes, because %s; the agent pins it again %s", w.Reason, until)
}

// giveWay widens a pin and reports that. It returns false if the attempt must be repeated.
func (pl *placer) giveWay(ctx context.Context, in *state.InstanceStatus, w widening) (done bool) {
	wrote, err := pl.allowAllMemory(ctx, in, &w)
	if wrote {
		pl.log.Warn("pin widened to the memory of all NUMA nodes", "component", "agent", "instance", in.ID, "reason", w.Reason)
		pl.syncRuntime(ctx, in)
	}
	if err != nil && !errors.Is(err, cgroup.ErrGone) && ctx.Err() == nil {
		pl.log.Error("cannot widen a pin, so the kernel might kill the instance; free memory on its NUMA node",
			"component", "agent", "instance", in.ID, "reason", w.Reason, "err", err)
	}
	return err == nil
}

// allowAllMemory saves and writes a widening. It leaves alone a cpuset that the agent does not manage.
func (pl *placer) allowAllMemory(ctx context.Context, in *state.InstanceStatus, w *widening) (wrote bool, err error) {
	tx := pl.writer.LockInstance(in.ID)
	defer tx.Unlock()
	managed := in.Declared.Placed() && pl.kubelet.CheckPin(&in.Instance) == nil ||
		pl.runtime.Born(containerOf(&in.Instance)) || pl.pins.wrote(&in.Instance, "cpuset.mems")
	if tx.Closed() || !managed {
		return false, nil
	}

	g, err := pl.host.Open(&in.Instance)
	if err != nil {
		return false, err
	}

	now, errNow := host.ReadCgroup(g)
	_, all, errAll := g.Allowed()
	if err := errors.Join(errNow, errAll); err != nil {
		return false, err
	}
	if !host.SameList(now.MemoryNodes, w.home().String()) || host.SameList(now.MemoryNodes, all) {
		return false, nil // it has moved since the decision, or its parent allows no more
	}

	files, _, err := g.PlanMove("", all)
	if err != nil {
		return false, err
	}

	files = slices.DeleteFunc(files, func(c change.FileChange) bool { return filepath.Base(c.Path) == "cpuset.cpus" })
	if m := pl.migrations.of(in.Cgroup.ID); m != nil {
		m.stop(errors.New(w.Reason))
	}
	if goal, ok := pl.assignments.unfinished(in.Cgroup.ID); ok {
		w.Nodes = goal.List()
	}
	if err := pl.pins.record(&in.Instance, files, false); err != nil {
		return false, err
	}

	if err := pl.pins.recordWidening(&in.Instance, w); err != nil {
		return false, err
	}
	if _, err := pl.pins.write(ctx, tx, in, files, false); err != nil {
		return false, errors.Join(err, pl.pins.recordWidening(&in.Instance, nil))
	}
	return true, nil
}

// checkLimits widens the pins of instances whose limits do not fit on their nodes. It checks each new container and
// each larger limit, regardless of its writer.
func (rc *reconciler) checkLimits(ctx context.Context, snap *state.Snapshot) {
	var placed []numa.Workload
	checked := map[uint64]int64{}
	for _, in := range rc.inYieldOrder(snap) {
		id := in.Cgroup.ID
		limit := in.Resources.MemoryLimitBytes
		if in.Placement == nil || len(snap.Nodes) < 2 {
			continue
		}

		checked[id] = min(limit, rc.assignments.checkedLimit(id))
		_, unfinished := rc.assignments.unfinished(id)
		if checked[id] == limit || unfinished || rc.migrations.of(id) != nil || rc.resizes.Resizing(in.ID) {
			continue
		}
		if placed == nil {
			placed = rc.scheduler.current(snap)
		}

		w := findWorkload(placed, in.ID)
		if w == nil {
			continue
		}
		if err := checkLimit(snap.Nodes, placed, w); err != nil {
			placed = nil
			if !rc.placer.giveWay(ctx, in, widening{Nodes: w.Nodes.List(), Reason: err.Error(), Outgrown: true}) {
				continue
			}
		}
		checked[id] = limit
	}
	rc.assignments.setCheckedLimits(checked)
}

// inYieldOrder lists primaries and manual pins last, because the first instances of an overcommitted node leave it.
func (rc *reconciler) inYieldOrder(snap *state.Snapshot) []*state.InstanceStatus {
	var first, last []*state.InstanceStatus
	for i := range snap.Instances {
		in := &snap.Instances[i]
		if host.Declared(in).Role == state.RolePrimary || rc.assignments.isManual(in.Cgroup.ID) {
			last = append(last, in)
		} else {
			first = append(first, in)
		}
	}
	return append(first, last...)
}

// reconcileWidened schedules a new pin for a widened instance when there is capacity. It reports whether the instance
// stays widened for now.
func (rc *reconciler) reconcileWidened(ctx context.Context, snap *state.Snapshot, in *state.InstanceStatus) bool {
	w := rc.assignments.wideningOf(in.Cgroup.ID)
	if _, unfinished := rc.assignments.unfinished(in.Cgroup.ID); w == nil || unfinished {
		return false
	}

	h := rc.tracker.of(in)
	now := time.Now()
	if h.work != nil {
		h.await(time.Millisecond)
		return true
	}
	if h.widening != w {
		// Old kernels reuse the ID of a removed cgroup. The saved pin also has its path.
		if _, err := rc.pins.find(&in.Instance); err != nil {
			rc.assignments.setWidening(in.Cgroup.ID, nil)
			return false
		}
	}

	rc.tracker.recordWidened(h, w, now)
	rc.refreshCPUs(ctx, h, snap.Nodes, in, w.home())
	_, underFault := rc.faults.ActiveOn(in.ID)
	if underFault || now.Before(h.repinAt) || rc.tracker.suspended(in) {
		return true
	}

	err := rc.scheduleRepin(ctx, snap, in, w)
	rc.tracker.recordRepin(h, err, now)
	if err != nil {
		rc.log.Debug("pin stays widened", "component", "agent", "instance", in.ID, "err", err)
		return true
	}
	return false
}

// scheduleRepin starts a pin to the instance's own nodes or, if it does not fit there, to those that its policy chooses.
func (rc *reconciler) scheduleRepin(ctx context.Context, snap *state.Snapshot, in *state.InstanceStatus, was *widening) error {
	// Measuring is expensive and needs no lock, so the capacity is checked before and after it.
	if err := rc.withRepinTarget(snap, in, was, func(numa.CPUSet) error { return nil }); err != nil {
		return err
	}
	memory := rc.estimator.measure(ctx, snap.Nodes, &in.Instance)
	return rc.withRepinTarget(snap, in, was, func(to numa.CPUSet) error {
		if err := memory.moveTo(to.List()).check(); err != nil {
			return err
		}
		return rc.pins.recordGoal(&in.Instance, to)
	})
}

// withRepinTarget calls use under the node lock, if some nodes have capacity for a widened instance.
func (rc *reconciler) withRepinTarget(snap *state.Snapshot, in *state.InstanceStatus, was *widening, use func(numa.CPUSet) error) error {
	tx := rc.writer.Lock()
	defer tx.Unlock()
	if tx.Closed() || rc.assignments.wideningOf(in.Cgroup.ID) != was || rc.migrations.of(in.Cgroup.ID) != nil {
		return errors.New("its pin has changed")
	}
	if in.Err != "" {
		return errors.New(in.Err)
	}

	placed := rc.scheduler.placed(snap)
	w := workload(in)
	w.Nodes = was.home()
	if err := rc.scheduler.addHugePages(&w, in); err != nil {
		return err
	}

	memory, err := readNodeMemory(rc.host, snap.Nodes)
	if err != nil {
		return err
	}

	to := w.Nodes
	if checkLimit(snap.Nodes, placed, &w) != nil || ledgerWithout(memory.Topology, placed, in.ID).MissingHugePages(&w) > 0 {
		to, err = rc.scheduler.destination(snap, in, placed, w)
		if err != nil {
			return err
		}
	}

	g, err := rc.host.Open(&in.Instance)
	if err != nil {
		return err
	}

	huge, err := rc.migrator.hugePagesNeeded(g, to)
	if err != nil {
		return err
	}

	arriving := huge + min(bytesOutside(to.List(), in.Resources), in.Resources.MemoryInUseBytes)
	available, margin := memory.headroom(to)
	if !was.Outgrown {
		margin *= repinMargins
	}
	if available-arriving < margin {
		return fmt.Errorf("too little memory is available on NUMA %s", host.DescribeNodes(to))
	}
	return use(to)
}
