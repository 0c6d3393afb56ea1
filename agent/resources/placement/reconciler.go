package placement

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/node/kubelet"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/agent/node/snapshot"
	"github.com/mooring-dev/mooring/agent/resources/writer"
	"github.com/mooring-dev/mooring/numa"
)

// pinner confines an instance to a NUMA node. If node is nil, it resumes an unfinished pin or lets the policy choose.
type pinner interface {
	enforce(ctx context.Context, in *state.InstanceStatus, node *int) (result, error)
}

// reconciler keeps instances on the NUMA nodes and CPUs that their policy or pin requires.
type reconciler struct {
	host        *host.Host
	snapshots   *snapshot.Store
	kubelet     *kubelet.Monitor
	writer      *writer.Writer
	watcher     *writer.Watcher
	faults      Faults
	resizes     Resizes
	pins        *pinStore
	cpus        *cpuAllocator
	placer      *placer
	scheduler   *scheduler
	assignments *assignments
	migrations  *migrations
	migrator    *migrator
	estimator   *estimator
	tracker     *tracker
	log         *slog.Logger

	pinner pinner
	// known holds the cgroup ID of each instance at the last pass.
	known map[string]uint64
	// fingerprint identifies the CPU allocation at the last pass. allocationPaused postpones allocation
	// changes while a fault is active.
	fingerprint      string
	allocationPaused bool
}

// Reconcile places the instances that are not where they should be. It must run on the goroutine that owns the
// writer.Watcher, and not on the tick goroutine.
func (rc *reconciler) Reconcile(ctx context.Context, snap *state.Snapshot) {
	wanted := map[string]bool{}
	moved := false
	rc.kubelet.BeginPass()
	rc.restorePins(ctx, snap)
	rc.fingerprint = rc.cpus.fingerprint(snap)
	rc.allocationPaused = rc.fingerprint != "" && rc.cpus.underFault(snap) != ""
	for i := range snap.Instances {
		in := &snap.Instances[i]
		if ctx.Err() != nil {
			continue
		}
		if len(snap.Nodes) == 1 {
			wanted[in.ID] = rc.reconcileCores(ctx, snap, in)
			continue
		}
		if rc.reconcileWidened(ctx, snap, in) {
			wanted[in.ID] = true
			continue
		}

		if !rc.assignments.needsPlacement(snap.Nodes, in) {
			wanted[in.ID] = rc.refreshManualPin(ctx, snap.Nodes, in)
			continue
		}

		wanted[in.ID] = true
		moved = rc.reconcileOne(ctx, snap, in) || moved
	}

	rc.checkLimits(ctx, snap)
	rc.placer.publishPlaces(snap.Nodes, snap.Instances)
	rc.tracker.forget(wanted)
	if moved {
		rc.snapshots.Refresh(ctx)
	}
}

// reconcileOne places an instance if that is required and allowed, and reports whether it did.
func (rc *reconciler) reconcileOne(ctx context.Context, snap *state.Snapshot, in *state.InstanceStatus) bool {
	h := rc.tracker.of(in)
	if h.work != nil {
		return h.await(time.Millisecond)
	}
	if rc.migrations.of(in.Cgroup.ID) != nil {
		return false // another pin is in progress
	}
	if on, ok := rc.assignments.inPlace(snap.Nodes, in, in.Resources); ok && in.Err == "" {
		rc.tracker.recordInPlace(h, on)
		rc.pins.recordHome(in, on)
		rc.pins.recordInitial(in)
		rc.watchCpuset(h, in)
		rc.refreshCPUs(ctx, h, snap.Nodes, in, on)
		return rc.finishMigration(ctx, h, in, on)
	}

	now := time.Now()
	if now.Before(h.conflict.Until()) || now.Before(h.next) {
		return false
	}
	if uid, ok := rc.faults.ActiveOn(in.ID); ok {
		rc.tracker.wait(h, fmt.Sprintf("waiting for fault %q to end", uid), now)
		return false
	}
	if in.Cgroup.Shared == "" {
		// The snapshot can predate the reconciler's last change.
		if r, err := rc.host.Stat(&in.Instance); err == nil {
			if on, ok := rc.assignments.inPlace(snap.Nodes, in, r); ok {
				rc.tracker.recordInPlace(h, on)
				return false
			}

			// An instance that has outgrown its nodes is still on them. Do not count that as an
			// overwrite.
			on, ok := host.ConfinedTo(snap.Nodes, in, r)
			if same := ok &&
				on.Equal(h.nodes); !same && !rc.poolMayHaveChanged(h, in, r) && rc.tracker.rewritten(h, now, r, rc.watcher.Last(in.ID)) {
				rc.log.Error("placement suspended", "component", "agent", "instance", in.ID, "policy", h.policy, "err", h.err)
				return h.begin(func() func() bool {
					rc.placer.unrestrictMems(ctx, in)
					return func() bool { return false }
				})
			}
		}
	}

	to, err := rc.targetNodes(snap.Nodes, h, in)
	if err != nil {
		rc.tracker.recordFailure(h, err, now)
		return false
	}
	if !rc.assignments.needsPlacement(snap.Nodes, in) {
		return false // it was pinned manually to a node that no longer exists
	}

	var node *int
	// A MinimalNodes instance may have outgrown its nodes, so let its policy choose. The policy keeps
	// the current nodes if they are large enough.
	if to.Len() == 1 && host.Declared(in).NUMA != state.NUMAMinimalNodes {
		node = new(to.First())
	}

	var previous *int
	if node == nil {
		previous = rc.pins.previousNode(in)
	}

	return h.begin(func() func() bool {
		out, err := rc.pinner.enforce(ctx, in, cmp.Or(node, previous))
		if previous != nil && errors.Is(err, reject.ErrRefused) && !errors.Is(err, errMovedBack) {
			out, err = rc.pinner.enforce(ctx, in, nil) // other instances have filled its previous node
		}
		return func() bool { return rc.recordResult(ctx, h, in, out, err) }
	})
}

// recordResult records the result of a placement, and reports whether it succeeded.
func (rc *reconciler) recordResult(ctx context.Context, h *tracked, in *state.InstanceStatus, out result, err error) bool {
	if err != nil {
		first := rc.tracker.recordFailure(h, err, time.Now())
		if first && ctx.Err() == nil {
			rc.log.Warn("instance is not placed as its policy requires", "component", "agent", "instance", in.ID, "policy", h.policy,
				"err", err)
		}
		return false
	}

	// Record the chosen nodes, because another process may already have overwritten the cpuset.
	rc.pins.recordHome(in, out.nodes)
	rc.tracker.placed(h, out.nodes)
	rc.log.Info("instance placed by policy", "component", "agent", "instance", in.ID, "policy", h.policy,
		"cpus", out.Resources.CPUs, "mems", out.Resources.MemoryNodes, "reasons", strings.Join(out.Reasons, "; "))
	return true
}

// finishMigration migrates the memory that an earlier placement left on other nodes, once for each confined
// cgroup.
func (rc *reconciler) finishMigration(ctx context.Context, h *tracked, in *state.InstanceStatus, on numa.CPUSet) bool {
	if h.migrated || in.Cgroup.Shared != "" || time.Now().Before(h.next) {
		return false
	}

	return h.begin(func() func() bool {
		err := rc.migrator.migrateRemainder(in, on, func() error {
			return rc.estimator.measure(ctx, rc.snapshots.Latest().Nodes, &in.Instance).moveTo(on.List()).check()
		})
		if errors.Is(err, errTooLong) {
			rc.log.Warn("remote memory stays until the instance restarts", "component", "agent", "instance", in.ID, "err", err)
			err = nil
		}
		if err == nil {
			err = rc.pins.recordMigrated(&in.Instance, on)
		}

		return func() bool {
			rc.tracker.recordMigration(h, err == nil, time.Now())
			if err != nil && ctx.Err() == nil {
				rc.log.Warn("cannot migrate the memory of a placed instance", "component", "agent", "instance", in.ID, "node", on.String(),
					"err", err)
			}
			return false
		}
	})
}

// targetNodes returns the target nodes of an unfinished pin, or else the instance's last nodes. It discards a
// target with a node that is missing or has no online CPU, so that the policy can choose again.
func (rc *reconciler) targetNodes(nodes []state.Node, h *tracked, in *state.InstanceStatus) (numa.CPUSet, error) {
	gone := func(on numa.CPUSet) bool {
		return slices.ContainsFunc(on.List(), func(id int) bool {
			return !slices.ContainsFunc(nodes, func(n state.Node) bool { return n.ID == id && n.CPUs != "" })
		})
	}
	if begun, ok := rc.assignments.unfinished(in.Cgroup.ID); ok && !gone(begun) {
		return begun, nil
	} else if ok {
		tx := rc.writer.Lock()
		defer tx.Unlock()
		if err := rc.pins.recordGoal(&in.Instance, numa.CPUSet{}); err != nil {
			return begun, fmt.Errorf("cancel the pin to %s, which no longer exists: %w", host.DescribeNodes(begun), err)
		}
	}

	if gone(h.nodes) {
		return numa.CPUSet{}, nil
	}
	return h.nodes, nil
}

// restorePins reapplies manual pins to restarted containers that no policy places. That is cheap,
// because they have little memory yet. If other instances have used the capacity meanwhile, the
// container stays unpinned.
func (rc *reconciler) restorePins(ctx context.Context, snap *state.Snapshot) {
	known := map[string]uint64{}
	for i := range snap.Instances {
		in := &snap.Instances[i]
		known[in.ID] = in.Cgroup.ID
		if rc.known[in.ID] == in.Cgroup.ID || in.Declared.Placed() && len(snap.Nodes) != 1 {
			continue
		}

		on, byHand, cores := rc.pins.previousPin(&in.Instance)
		if !byHand || on.Len() == 0 {
			continue
		}

		err := rc.restorePin(ctx, snap, in, on)
		if errors.Is(err, kubelet.ErrNoAnswer) {
			delete(known, in.ID) // the next pass tries again
			continue
		}
		if err != nil {
			rc.assignments.setLost(in.Cgroup.ID, fmt.Sprintf("its manual pin to %s was lost when its container restarted; pin it again: %s",
				host.DescribeNodes(on), units.OneLine(err)))
			rc.log.Warn("manual pin was lost when the container restarted; pin the instance again",
				"component", "agent", "instance", in.ID, "node", on.String(), "err", err)
			continue
		}
		rc.assignments.setCores(in.Cgroup.ID, coreAllocation{requested: cores})
	}
	rc.known = known
}

// restorePin schedules a pin to the instance's previous node, or to the currently best nodes if it had
// several. Later placements immediately count the instance on those nodes.
func (rc *reconciler) restorePin(ctx context.Context, snap *state.Snapshot, in *state.InstanceStatus, on numa.CPUSet) error {
	if len(snap.Nodes) == 1 {
		return rc.pins.recordRestart(&in.Instance, numa.NewCPUSet(snap.Nodes[0].ID))
	}

	memory := rc.estimator.measure(ctx, snap.Nodes, &in.Instance)
	tx := rc.writer.Lock()
	defer tx.Unlock()
	policy := numa.SingleNode
	node := new(on.First())
	if on.Len() > 1 {
		policy = state.NUMAMinimalNodes
		node = nil
	}

	// Skip the CPU check for the same node: the instance ran there before, and the pool may overcommit
	// CPUs.
	chosen, err := rc.scheduler.choose(snap, in, policy, node, on.Len() == 1)
	if err != nil {
		return err
	}
	if err := memory.moveTo(chosen.Mems).check(); err != nil {
		return err
	}

	g, err := rc.host.Open(&in.Instance)
	if err != nil {
		return err
	}

	now, err := rc.host.Stat(&in.Instance)
	if err != nil {
		return fmt.Errorf("read cgroup: %w", err)
	}

	to := numa.NewCPUSet(chosen.Mems...)
	if err := rc.migrator.checkCapacity(g, to, min(bytesOutside(chosen.Mems, now), now.MemoryInUseBytes)); err != nil {
		return err
	}

	rc.assignments.setGoal(in.Cgroup.ID, to)
	return nil
}

// poolMayHaveChanged reports whether a confined instance's CPUs changed only because the kubelet's shared pool
// changed, or whether that is unknown. The kubelet then rewrites each shared cpuset once, which is not a conflict.
// Kubelets up to 1.21 also rewrite an unchanged pool every ten seconds, which is a conflict.
func (rc *reconciler) poolMayHaveChanged(h *tracked, in *state.InstanceStatus, r state.Resources) bool {
	has, err := numa.ParseCPUSet(r.CPUs)
	if err != nil || !h.confined || !rc.kubelet.InPod(&in.Instance) || !host.SameList(r.MemoryNodes, h.nodes.String()) {
		return false
	}

	m, err := rc.kubelet.Assignments()
	if err != nil {
		return true // the pin fails for the same reason, and its next attempt decides
	}
	if !m.Static || m.Shared.Equal(h.shared) || has.Minus(m.Shared).Len() > 0 {
		return false
	}

	rc.tracker.mu.Lock()
	defer rc.tracker.mu.Unlock()
	h.shared = m.Shared
	h.confined = false
	return true
}

// watchCpuset starts to record which processes write the cpuset of a placed instance.
func (rc *reconciler) watchCpuset(h *tracked, in *state.InstanceStatus) {
	if !rc.watcher.Enabled() || h.watched {
		return
	}

	h.watched = true
	err := func() error {
		g, err := rc.host.Open(&in.Instance)
		if err != nil {
			return err
		}

		files, err := g.PlanPin("", "")
		if err != nil {
			return err
		}

		var paths []string
		for _, f := range files {
			paths = append(paths, f.Path)
		}
		return rc.watcher.Watch(in.ID, paths...)
	}()
	if err != nil {
		rc.log.Warn("cannot identify processes that overwrite this placement", "component", "agent", "instance", in.ID, "err", err)
	}
}
