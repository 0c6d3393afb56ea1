package placement

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/agent/system/pages"
	"github.com/mooring-dev/mooring/numa"
)

// migrateBack migrates memory from the full target nodes back to the instance's other previous nodes, until
// each has its original share. Target nodes that are new to the instance come first and are emptied
// completely: the last destination takes the remainder. It returns the bytes that could not move.
func (mg *migrator) migrateBack(p *pinning, before map[int]int64) (left int64, err error) {
	had, err := numa.ParseCPUSet(p.previousMems)
	if err != nil {
		return 0, fmt.Errorf("read its previous memory nodes: %w", err)
	}

	to := had.Minus(p.migration.nodes).List()
	var errs []error
	for _, full := range slices.Concat(p.migration.nodes.Minus(had).List(), p.migration.nodes.Intersect(had).List()) {
		var stays int64
		for i, node := range to {
			rest := i == len(to)-1 && !had.Contains(full)
			stays, err = mg.moveBack(p, full, node, func(now map[int]int64) bool {
				return !rest && shareOn(node, now) >= shareOn(node, before)
			})
			if err != nil {
				errs = append(errs, fmt.Errorf("migrate its memory back to node %d: %w", node, err))
			}
		}
		left += stays
	}
	return left, errors.Join(errs...)
}

// moveBack migrates memory from a full node to another node, until enough returns true or that node is
// full too. Cancellation of the pin is not an error.
func (mg *migrator) moveBack(p *pinning, full, node int, enough func(now map[int]int64) bool) (left int64, err error) {
	c := mg.snapshots.Backpressure(p.in.ID, mg.log)
	var looked time.Time
	mover := pages.Mover{ProcRoot: mg.host.ProcRoot(), To: node, From: &full, Before: func(ctx context.Context) error {
		if time.Since(looked) > progressInterval {
			now, err := p.group.Stat()
			if err != nil {
				return fmt.Errorf("read back memory: %w", err)
			}
			if enough(now.NodeBytes) {
				return errEnough
			}
			if err := mg.checkNodeMemory(node, 0); err != nil {
				return err
			}
			looked = time.Now()
		}

		c.Wait(ctx)
		return nil
	}}
	for range maxPasses {
		pids, perr := p.group.Procs()
		if perr != nil {
			return left, fmt.Errorf("list processes: %w", perr)
		}

		left, err = mover.Move(p.migration.ctx, pids)
		mg.log.Info("memory migrated back", "component", "agent", "instance", p.in.ID, "node", node, "left", left, "err",
			units.OneLine(err))
		switch {
		case errors.Is(err, errEnough), p.migration.ctx.Err() != nil:
			return 0, nil
		case errors.Is(err, pages.ErrFull), err == nil && left == 0:
			return left, err
		}
	}
	return left, err
}

var (
	// errEnough stops moveBack when enough memory has moved.
	errEnough = errors.New("the node's original share of memory is restored")
	// errMovedBack marks the error of a pin whose migration was rolled back.
	errMovedBack = errors.New("its memory was migrated back")
)

// rollBack reverts a pin whose target nodes are full. It first restores the previous CPUs. It then
// migrates the memory back in small batches, so that other instances on those nodes can grow. Finally it
// restores the previous cpuset.mems, unless the kernel would have to move too much memory synchronously.
//
// The pin stays unfinished until then. If the agent restarts, it resumes the pin, and rolls it back
// again if the nodes are still full.
func (pl *placer) rollBack(p *pinning, why error) error {
	p.migration.rollingBack.Store(true)
	why = fmt.Errorf("pin %q to %s: %w", p.in.ID, host.DescribeNodes(p.migration.nodes), why)
	before, err := pl.restoreCPUs(p)
	if err != nil {
		err = fmt.Errorf("restore its previous CPUs: %w", err)
	} else {
		pl.syncRuntime(context.Background(), p.in)
		var left int64
		left, err = pl.migrator.migrateBack(p, before)
		err = errors.Join(err, pl.restoreMems(p, left))
		pl.syncRuntime(context.Background(), p.in)
	}

	if errors.Is(err, cgroup.ErrGone) {
		return pl.pinEnded(p, err)
	}

	err = reject.Refused(errors.Join(why, err))
	if _, unfinished := pl.assignments.unfinished(p.in.Cgroup.ID); unfinished {
		return err // the next attempt repeats the rollback
	}
	return reject.Mark(errMovedBack, err)
}

// pinEnded cancels the pin of an instance that has stopped, and returns the error to report.
func (pl *placer) pinEnded(p *pinning, err error) error {
	pl.assignments.setGoal(p.in.Cgroup.ID, numa.CPUSet{})
	return reject.Refused(fmt.Errorf("pin %q: the instance stopped during the pin: %w", p.in.ID, err))
}

// restoreCPUs restores an instance's previous CPUs, and returns its memory by node from before the pin.
func (pl *placer) restoreCPUs(p *pinning) (before map[int]int64, err error) {
	tx := pl.writer.LockInstance(p.in.ID)
	defer tx.Unlock()
	if err := context.Cause(p.migration.ctx); err != nil {
		return nil, err
	}

	saved, err := pl.pins.find(&p.in.Instance)
	if err != nil {
		return nil, err
	}
	if p.resumed {
		p.loadWrites(saved)
	}
	if _, err = pl.pins.write(context.Background(), tx, p.in, p.undoWrites("cpuset.cpus"), false); err == nil {
		err = pl.pins.recordCores(&p.in.Instance, coreAllocation{requested: p.cores.requested}) // the reconciler reallocates dedicated cores
	}
	return saved.Before, err
}

// restoreMems restores an instance's previous cpuset.mems and ends the pin. left is the memory that
// could not leave the full nodes.
func (pl *placer) restoreMems(p *pinning, left int64) error {
	tx := pl.writer.LockInstance(p.in.ID)
	defer tx.Unlock()
	if err := context.Cause(p.migration.ctx); err != nil {
		return err
	}
	now, err := pl.host.Stat(&p.in.Instance)
	if err != nil {
		return fmt.Errorf("read back %q: %w", p.in.ID, err)
	}
	had, err := numa.ParseCPUSet(p.previousMems)
	if err != nil {
		return fmt.Errorf("read its previous memory nodes: %w", err)
	}

	left = max(left, bytesOutside(had.List(), now))
	if left > maxSyncBytes {
		err = fmt.Errorf("%dMi of its memory remains on %s, which it can continue to use", left>>20, host.DescribeNodes(p.migration.nodes))
	} else if _, err = pl.pins.write(context.Background(), tx, p.in, p.undoWrites("cpuset.mems", memoryMigrateFile), false); err != nil {
		return fmt.Errorf("restore its previous memory nodes: %w", err)
	}

	return errors.Join(err, pl.pins.recordGoal(&p.in.Instance, numa.CPUSet{}))
}

// loadWrites loads the writes of an earlier attempt from the saved pin, because a resumed attempt does not
// see the original values.
func (p *pinning) loadWrites(saved *pin) {
	p.widen = nil
	for _, f := range saved.Files {
		had := cmp.Or(f.Prior, f.Old)
		p.widen = append(p.widen, change.FileChange{Path: f.Path, CgroupID: f.CgroupID, Old: had, New: f.New})
		if filepath.Base(f.Path) == "cpuset.mems" && had != "" {
			p.previousMems = had
		}
	}
}

// undoWrites returns the writes that revert p.widen for the given files.
func (p *pinning) undoWrites(files ...string) []change.FileChange {
	var back []change.FileChange
	for _, c := range slices.Backward(p.widen) {
		if slices.Contains(files, filepath.Base(c.Path)) {
			back = append(back, change.FileChange{Path: c.Path, CgroupID: c.CgroupID, New: c.Old})
		}
	}
	return back
}

// shareOn returns the fraction of an instance's memory that is on a node.
func shareOn(node int, bytes map[int]int64) float64 {
	var all int64
	for _, n := range bytes {
		all += n
	}
	return float64(bytes[node]) / float64(max(1, all))
}

// unrestrictMems removes the agent's cpuset.mems restriction while placement is suspended. The competing
// writer might reset only the CPUs, as kubelets up to 1.21 do. The server would then run on all nodes,
// but could run out of memory on one. No memory moves.
func (pl *placer) unrestrictMems(ctx context.Context, in *state.InstanceStatus) {
	wrote, err := func() (bool, error) {
		tx := pl.writer.LockInstance(in.ID)
		defer tx.Unlock()
		if tx.Closed() || !pl.pins.wrote(&in.Instance, "cpuset.mems") {
			return false, nil
		}

		g, err := pl.host.Open(&in.Instance)
		if err != nil {
			return false, err
		}

		files, err := g.PlanPin("", "")
		if err != nil {
			return false, err
		}

		files = slices.DeleteFunc(files, func(c change.FileChange) bool { return filepath.Base(c.Path) != "cpuset.mems" })
		out, err := pl.pins.write(ctx, tx, in, files, false)
		return err == nil && len(out.Changes) > 0, err
	}()
	if wrote {
		pl.syncRuntime(ctx, in)
	}

	if err != nil && !errors.Is(err, cgroup.ErrGone) {
		pl.log.Warn("placement is suspended, but the instance is still restricted to the memory of some NUMA nodes", "component", "agent",
			"instance", in.ID, "err", err)
	}
}
