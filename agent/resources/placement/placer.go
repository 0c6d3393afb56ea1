package placement

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/node/kubelet"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/agent/node/snapshot"
	"github.com/mooring-dev/mooring/agent/resources/writer"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/agent/system/cri"
	"github.com/mooring-dev/mooring/agent/system/pages"
	"github.com/mooring-dev/mooring/numa"
)

// Options modifies a placement.
type Options struct {
	// Everywhere unpins the instance.
	Everywhere bool
	// DryRun plans and checks the request without changing anything.
	DryRun bool
	// PodUID, if set, must match the instance's pod.
	PodUID string
	// Cores requests dedicated cores (a numa.Cores value), or withdraws that request (CoresShared).
	// If it is empty, the previous request stays.
	Cores string
	// Force starts a migration however long it takes.
	Force bool
	// byReconciler is set if the reconciler requests the pin, and not a user.
	byReconciler bool
	// rebalance marks a move for the NodePool.
	rebalance bool
}

// placer pins and unpins instances. A pin widens the cpuset, migrates the memory and then narrows the cpuset.
type placer struct {
	host        *host.Host
	snapshots   *snapshot.Store
	kubelet     *kubelet.Monitor
	writer      *writer.Writer
	runtimeSync *writer.RuntimeSync
	policy      Policy
	pins        *pinStore
	moves       *moveLog
	cpus        *cpuAllocator
	scheduler   *scheduler
	assignments *assignments
	migrations  *migrations
	migrator    *migrator
	estimator   *estimator
	rebalancer  *rebalancer
	log         *slog.Logger
	runtime     *cri.Runtime
}

// result is the outcome of a pin, with the NUMA nodes that it chose.
type result struct {
	*writer.Outcome
	nodes numa.CPUSet
}

// Place confines an instance to NUMA nodes and blocks until its memory has migrated. See Agent.Place.
func (pl *placer) Place(ctx context.Context, ref, policy string, node *int, o Options) (*writer.Outcome, error) {
	out, err := pl.place(ctx, ref, policy, node, o)
	return out.Outcome, err
}

// enforce implements pinner.
func (pl *placer) enforce(ctx context.Context, in *state.InstanceStatus, node *int) (result, error) {
	return pl.place(ctx, in.ID, placementPolicy(in), node, Options{PodUID: in.PodUID, byReconciler: true})
}

// place implements Place.
func (pl *placer) place(ctx context.Context, ref, policy string, node *int, o Options) (result, error) {
	if o.Everywhere && !o.DryRun {
		if _, in, err := pl.snapshots.Target(ref, o.PodUID); err == nil {
			pl.migrations.interrupt(ctx, &in.Instance)
		}
	}

	p, err := pl.beginPin(ctx, ref, policy, node, o)
	if err != nil || p.migration == nil {
		if err == nil && !o.DryRun {
			pl.syncRuntime(ctx, p.in)
		}
		return result{Outcome: p.out}, err
	}
	defer pl.migrations.finish(&p.in.Instance, p.migration)
	out, err := pl.finishPin(ctx, &p)
	return result{out, p.migration.nodes}, err
}

// Rebalance starts a move that the agent currently proposes, and rejects any other. The memory migrates in the
// background.
func (pl *placer) Rebalance(ctx context.Context, ref string, node int, o Options) (*writer.Outcome, error) {
	o.rebalance = true
	p, err := pl.beginPin(ctx, ref, "", &node, o)
	if err != nil || p.migration == nil {
		return p.out, err
	}

	pl.log.Info("moving instance to rebalance its node pool", "component", "agent", "instance", p.in.ID, "node", node, "node_pool",
		pl.policy.Rules().From)
	go func() {
		defer pl.migrations.finish(&p.in.Instance, p.migration)
		_, err := pl.finishPin(context.Background(), &p)
		if err != nil {
			pl.log.Warn("memory did not migrate on the first attempt", "component", "agent", "instance", p.in.ID, "node", node, "err", err)
		}
		pl.rebalancer.conclude(p.migration, err)
	}()
	return p.out, nil
}

// finishPin migrates the memory of a started pin and then narrows its cpuset.
func (pl *placer) finishPin(ctx context.Context, p *pinning) (*writer.Outcome, error) {
	var left int64
	var err error
	if !pl.migrator.canSkipMigration(p) {
		pl.syncRuntime(ctx, p.in)
		left, err = pl.migrate(p)
	} else {
		err = pl.moveCPUs(p)
	}
	if errors.Is(err, pages.ErrFull) && p.migration.ctx.Err() == nil {
		return nil, pl.rollBack(p, err)
	}

	out, err := pl.endPin(*p, left, err)
	if err != nil {
		return nil, pl.leaveCPUsNearMemory(p, err)
	}

	pl.syncRuntime(ctx, p.in)
	if err := pl.migrator.sweep(p, out); err != nil {
		return nil, err
	}
	return out, nil
}

// pinning is the state of a pin in progress.
type pinning struct {
	in    *state.InstanceStatus
	group *cgroup.Group
	// migration is nil if no memory needs to move. out is then the final result.
	migration *migration
	out       *writer.Outcome
	// resumed is set if an earlier attempt started the pin.
	resumed bool
	// manual is set if a user requested the pin.
	manual bool
	// cores is the desired core allocation.
	cores coreAllocation
	// previousMems lists the memory nodes before the pin.
	previousMems string
	estimate     estimate
	// stray is the memory that the cgroup counted on other nodes before the pin.
	stray int64
	// widen holds the writes before the migration, deferred those halfway through it, and narrow those after it.
	widen, deferred, narrow []change.FileChange
}

// beginPin runs the steps before the migration: it validates the pin, chooses the nodes and widens the
// cpuset.
func (pl *placer) beginPin(ctx context.Context, ref, policy string, node *int, o Options) (p pinning, err error) {
	ref = pl.snapshots.ResolveID(ref)
	memory := new(footprint)
	if !o.Everywhere {
		snap, in, err := pl.snapshots.Target(ref, o.PodUID)
		if err != nil {
			return p, err
		}
		memory = pl.estimator.measure(ctx, snap.Nodes, &in.Instance)
	}
	tx := pl.writer.LockInstance(ref)
	defer tx.Unlock()
	if tx.Closed() {
		return p, reject.ErrClosing
	}

	ctx, err = reject.IfCanceled(ctx)
	if err != nil {
		return p, err
	}

	snap, in, err := pl.snapshots.Target(ref, o.PodUID)
	if err != nil {
		return p, err
	}
	if o.byReconciler && !pl.assignments.needsPlacement(snap.Nodes, in) {
		return p, reject.Refused(errUnpinned)
	}
	var move *moveRecord
	if o.rebalance {
		move, err = pl.rebalancer.checkMove(snap, in, *node)
		if err != nil {
			return p, err
		}

		policy = placementPolicy(in)
		if !o.DryRun {
			// Record a rejection as a failure, so that this instance does not block the moves of others.
			defer func() {
				if err != nil {
					pl.moves.end(in.ID, err)
				}
			}()
		}
	}
	if err := snapshot.Require("pin", snap); err != nil {
		return p, err
	}
	if !o.byReconciler {
		pl.kubelet.BeginPass()
	}
	if err := pl.kubelet.CheckPin(&in.Instance); err != nil {
		return p, err
	}
	wants := *in // copy, because the snapshot is shared
	in = &wants
	p.in = &wants

	p.group, err = pl.host.Open(&in.Instance)
	if err != nil {
		return p, reject.Refused(err)
	}

	if o.Everywhere {
		p.out, err = pl.unpin(ctx, tx, &p, o.DryRun)
		return p, err
	}
	if err := pl.kubelet.CheckPinLasts(&in.Instance); err != nil {
		return p, err
	}
	p.manual = !o.byReconciler && !o.rebalance
	choose := pl.scheduler.chooseWithFallback
	if o.Cores != "" || o.rebalance { // an explicit core request or a rebalancing move must not fall back to shared cores
		choose = pl.scheduler.choose
	}
	p.cores.requested = pl.cpus.requestedCores(in, o.Cores)
	in.Cores = wantedCores(in, p.cores.requested)
	p.cores.divided = pl.cpus.partitionsSingleNode(snap, in)
	where, err := pl.scheduler.resumed(snap, in, node, o.byReconciler)
	p.resumed = where != nil
	if where == nil && err == nil {
		var chosen numa.Placement
		chosen, err = choose(snap, in, policy, node, o.rebalance)
		where = &chosen
	}
	if err != nil {
		return p, err
	}
	if tooLong := memory.moveTo(where.Mems).check(); tooLong != nil && !p.resumed && !o.Force {
		var near *numa.Placement
		if node == nil {
			near = nearMemory(snap.Nodes, memory, where, func(node *int) (numa.Placement, error) {
				return choose(snap, in, policy, node, false)
			})
		}
		if near == nil {
			p.out, err = pl.postpone(&p, numa.NewCPUSet(where.Mems...), o, tooLong)
			return p, err
		}
		where = near
	}
	p.estimate = memory.moveTo(where.Mems)
	if where.Own {
		p.cores.cpus = where.CPUs
	} else if p.cores.requested != numa.SharedCores && o.Cores != "" {
		return p, reject.Refused(fmt.Errorf("pin %q to dedicated cores: %s", in.ID, strings.Join(where.Reasons, "; ")))
	}
	to := numa.NewCPUSet(where.Mems...)

	p.widen, p.narrow, err = p.group.PlanMove(where.CPUs.String(), to.String())
	if err != nil {
		return p, reject.Refused(fmt.Errorf("plan pin of %q: %w", in.ID, err))
	}

	now, err := pl.host.Stat(&in.Instance)
	if err != nil {
		return p, fmt.Errorf("read cgroup of %q: %w", in.ID, err)
	}
	p.previousMems = now.MemoryNodes
	p.stray = bytesOutside(where.Mems, now)
	// The ledger releases dedicated cores when the pin starts, so the instance cannot stay on them.
	if own := pl.assignments.coresOf(in.Cgroup.ID).cpus; own.Len() == 0 || !host.SameList(own.String(), now.CPUs) {
		p.deferCPUs()
	}
	if !p.resumed {
		// On cgroup v1, stray includes page cache, which does not migrate.
		if err := pl.migrator.checkCapacity(p.group, to, min(p.stray, now.MemoryInUseBytes)); err != nil {
			return p, reject.Refused(fmt.Errorf("pin %q: %w", in.ID, err))
		}
	}
	if o.DryRun {
		p.out, err = pl.pins.write(ctx, tx, in, p.finalWrites(), true)
		where.Reasons = append(where.Reasons, p.estimate.String())
	} else {
		if move != nil {
			if err := pl.moves.begin(move); err != nil {
				return p, err
			}
		}
		err = pl.widen(ctx, tx, &p, to)
	}
	if err == nil {
		p.out.Reasons = where.Reasons
		if b := Balancing(pl.host); !b.OK {
			p.out.Reasons = append(p.out.Reasons, b.Detail)
		}
	}
	return p, err
}

// finalWrites returns the writes of a pin, without the temporary widening of cpuset.mems.
func (p *pinning) finalWrites() []change.FileChange {
	return slices.Concat(slices.DeleteFunc(slices.Clone(p.widen), func(c change.FileChange) bool {
		return filepath.Base(c.Path) == "cpuset.mems"
	}), p.deferred, p.narrow)
}

// unpin lets an instance use all CPUs and memory nodes again. No memory moves.
func (pl *placer) unpin(ctx context.Context, tx *writer.Tx, p *pinning, dryRun bool) (*writer.Outcome, error) {
	files, err := p.group.PlanPin("", "")
	if err != nil {
		return nil, reject.Refused(fmt.Errorf("plan pin of %q: %w", p.in.ID, err))
	}
	if saved, err := pl.pins.find(&p.in.Instance); err == nil { // there is no record if the agent never pinned it
		files = append(files, saved.restoreMemoryMigrate()...)
	}

	out, err := pl.pins.write(ctx, tx, p.in, files, dryRun)
	if err != nil || dryRun {
		return out, err
	}
	// Cancel a migration that started after place interrupted the last one. It would confine the
	// instance again.
	if m := pl.migrations.of(p.in.Cgroup.ID); m != nil {
		m.stop(errUnpinned)
	}

	if err := pl.pins.forget(&p.in.Instance); err != nil {
		pl.log.Warn("cannot delete the record of a removed pin", "component", "agent", "instance", p.in.ID, "err", err)
	}
	return out, nil
}

// widen saves a pin for the next agent and for Uninstall, and then applies the writes that precede the
// migration.
func (pl *placer) widen(ctx context.Context, tx *writer.Tx, p *pinning, to numa.CPUSet) (err error) {
	p.migration, err = pl.migrations.begin(&p.in.Instance, to)
	if err != nil {
		return err
	}

	p.migration.expect(p.estimate)
	defer func() {
		if err != nil {
			p.migration.all.Store(0) // nothing has moved
			pl.migrations.finish(&p.in.Instance, p.migration)
		}
	}()
	if err := pl.pins.record(&p.in.Instance, p.finalWrites(), p.manual); err != nil {
		return reject.Refused(fmt.Errorf("save the pin of %q (nothing was changed): %w", p.in.ID, err))
	}
	if err := pl.pins.recordGoal(&p.in.Instance, to); err != nil {
		return reject.Refused(fmt.Errorf("save the pin of %q (nothing was changed): %w", p.in.ID, err))
	}
	if err := pl.pins.recordCores(&p.in.Instance, p.cores); err != nil {
		return reject.Refused(fmt.Errorf("save the cores of %q (nothing was changed): %w", p.in.ID, err))
	}

	p.out, err = pl.pins.write(ctx, tx, p.in, p.widen, false)
	if err != nil {
		err = errors.Join(err, pl.pins.recordCores(&p.in.Instance, coreAllocation{requested: p.cores.requested, divided: p.cores.divided}))
		if p.resumed {
			return err // keep the target, so that the pin is retried
		}
		return errors.Join(err, pl.pins.recordGoal(&p.in.Instance, numa.CPUSet{}))
	}

	return nil
}

// errInUse means that pages could not migrate. The kernel cannot move pages that are pinned for device
// I/O, which can last as long as the server runs.
var errInUse = errors.New("the pages were busy during every migration attempt")

// endPin removes the previous nodes from cpuset.mems after a successful migration. Otherwise it returns
// an error that describes the current state.
func (pl *placer) endPin(p pinning, left int64, err error) (*writer.Outcome, error) {
	tx := pl.writer.LockInstance(p.in.ID)
	defer tx.Unlock()
	to := host.DescribeNodes(p.migration.nodes)
	switch {
	case p.migration.ctx.Err() != nil:
		return nil, fmt.Errorf("pin %q: its memory has not migrated to %s: %w", p.in.ID, to, context.Cause(p.migration.ctx))
	case errors.Is(err, cgroup.ErrGone):
		return nil, pl.pinEnded(&p, err)
	case err == nil && left > maxSyncBytes:
		err = errInUse
	}

	if err != nil {
		return nil, fmt.Errorf("pin %q: %dMi of its memory has not migrated to %s, so it can still use its previous nodes; the agent will retry: %w",
			p.in.ID, left>>20, to, err)
	}

	out, err := pl.pins.write(context.Background(), tx, p.in, p.narrow, false)
	if err != nil {
		return nil, err
	}
	if err := pl.pins.recordDone(&p.in.Instance, p.migration.nodes); err != nil {
		pl.log.Warn("cannot record the pin as complete", "component", "agent", "instance", p.in.ID, "err", err)
	}

	out.Changes = append(p.out.Changes, out.Changes...)
	out.Reasons = p.out.Reasons
	return out, nil
}

// setCPUs saves and writes new CPUs for an instance that stays on its nodes. The caller holds the
// instance lock and the node lock.
func (pl *placer) setCPUs(ctx context.Context, tx *writer.Tx, in *state.InstanceStatus, g *cgroup.Group, cpus, on numa.CPUSet) error {
	files, _, err := g.PlanMove(cpus.String(), on.String())
	if err != nil {
		return err
	}
	if err := pl.pins.record(&in.Instance, files, false); err != nil {
		return err
	}
	_, err = pl.pins.write(ctx, tx, in, files, false)
	return err
}
