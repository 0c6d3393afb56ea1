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
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/agent/resources/writer"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/agent/system/cri"
	"github.com/mooring-dev/mooring/numa"
)

const (
	// maxMoveTime is the longest migration that starts unless a user forces it.
	maxMoveTime = 10 * time.Minute
	// maxCPUsFirstTime is the longest migration that the CPUs precede. That keeps new memory from the old nodes, but
	// makes most accesses remote at first.
	maxCPUsFirstTime = time.Minute
)

var errTooLong = errors.New("more than the limit of " + units.Estimate(maxMoveTime))

// check returns an error that wraps errTooLong if a migration must be forced.
func (e estimate) check() error {
	if e.moving > maxMoveTime {
		return fmt.Errorf("%v, %w", e, errTooLong)
	}
	return nil
}

// postponedPin is a manual pin that takes effect when the instance's container starts again.
type postponedPin struct {
	Nodes []int      `json:"nodes"`
	Cores numa.Cores `json:"cores,omitempty"`
	// PodUID and Container identify it to the runtime.
	PodUID    string `json:"podUid,omitempty"`
	Container string `json:"container,omitempty"`
}

func (p *postponedPin) String() string {
	return fmt.Sprintf("its pin to %s waits until its container or service restarts, because the migration would take too long",
		host.DescribeNodes(numa.NewCPUSet(p.Nodes...)))
}

// nearMemory returns a placement on the node that has the instance's memory, in place of one that is too slow to reach. It
// returns nil if choose rejects that node, or the migration is still too long.
func nearMemory(
	nodes []state.Node, memory *footprint, slow *numa.Placement, choose func(node *int) (numa.Placement, error),
) *numa.Placement {
	node := memory.fullestNode(nodes)
	if memory.moveTo([]int{node}).check() != nil {
		return nil
	}
	near, err := choose(&node)
	if err != nil {
		return nil
	}
	near.Reasons = []string{fmt.Sprintf("node %d has its memory, and is selected instead of %s, for which %v",
		node, host.DescribeNodes(numa.NewCPUSet(slow.Mems...)), memory.moveTo(slow.Mems).check())}
	return &near
}

// postpone answers a request whose migration is too long. It saves a manual pin for the next start, and changes no
// cpuset. A policy needs no record, because it places every new container. The caller holds the node lock.
func (pl *placer) postpone(p *pinning, to numa.CPUSet, o Options, why error) (*writer.Outcome, error) {
	switch {
	case o.rebalance:
		return nil, reject.Refused(fmt.Errorf("move %q to %s: %w", p.in.ID, host.DescribeNodes(to), why))
	case o.byReconciler:
		return nil, reject.Refused(fmt.Errorf("it is placed when it next starts, because for %s, %w", host.DescribeNodes(to), why))
	}

	next := &postponedPin{Nodes: to.List(), Cores: p.cores.requested, PodUID: p.in.PodUID, Container: p.in.Container}
	result := "is pinned"
	if o.DryRun {
		result = "would be pinned"
	} else if err := pl.pins.recordPostponed(&p.in.Instance, next); err != nil {
		return nil, reject.Refused(fmt.Errorf("save the pin of %q (nothing was changed): %w", p.in.ID, err))
	}

	return &writer.Outcome{Instance: p.in.ID, Resources: p.in.Resources, Reasons: []string{
		why.Error(),
		fmt.Sprintf("it %s to %s when its container or service next restarts; to migrate now, use --force", result, host.DescribeNodes(to)),
	}}, nil
}

// recordPostponed saves a pin for an instance's next container. The caller holds the node lock.
func (ps *pinStore) recordPostponed(in *state.Instance, next *postponedPin) error {
	if err := ps.recordInitialLocked(in); err != nil {
		return err
	}

	pins, i, err := ps.pinsWith(in)
	if err != nil {
		return err
	}

	pins[i].Postponed = next
	if err := ps.save(pins); err != nil {
		return err
	}

	ps.assignments.setPostponed(in.Cgroup.ID, next)
	return nil
}

// hasPostponed reports whether a pin waits for the next start of a container.
func (ps *pinStore) hasPostponed(c cri.Container) bool {
	pins, _ := readPins(ps.host.StateDir()) // saving the next pin reports an error
	return slices.ContainsFunc(pins, func(p pin) bool {
		return p.Postponed != nil && c == cri.Container{PodUID: p.Postponed.PodUID, Name: p.Postponed.Container}
	})
}

// deferCPUs keeps the CPUs near the memory until half of it has migrated, if that takes long or has failed before.
func (p *pinning) deferCPUs() {
	if !p.estimate.mostlyRemote() || !p.resumed && p.estimate.moving <= maxCPUsFirstTime {
		return
	}

	var first []change.FileChange
	for _, c := range p.widen {
		if filepath.Base(c.Path) == "cpuset.cpus" {
			p.deferred = append(p.deferred, c)
		} else {
			first = append(first, c)
		}
	}
	p.widen = first
}

// migrate moves the memory of a pin, and its deferred CPUs. It returns the bytes that could not move.
func (pl *placer) migrate(p *pinning) (left int64, err error) {
	deferred := len(p.deferred) > 0
	p.migration.halfway = func() error { return pl.moveCPUs(p) }

	left, err = pl.migrator.migrate(&p.in.Instance, p.group, p.migration)
	if err != nil || left > maxSyncBytes {
		return left, err
	}

	pl.moves.recordDuration(p.estimate, time.Since(p.migration.began))
	if err := pl.moveCPUs(p); err != nil || !deferred {
		return left, err
	}
	// Until its CPUs moved, the server allocated on the old nodes. On cgroup v1, no counter shows that memory.
	return pl.migrator.migrate(&p.in.Instance, p.group, p.migration)
}

// moveCPUs applies the writes that deferCPUs has held back, if there are any.
func (pl *placer) moveCPUs(p *pinning) error {
	if len(p.deferred) == 0 {
		return nil
	}

	tx := pl.writer.LockInstance(p.in.ID)
	err := context.Cause(p.migration.ctx)
	var out *writer.Outcome
	if err == nil {
		out, err = pl.pins.write(context.Background(), tx, p.in, p.deferred, false)
	}

	tx.Unlock()
	if err != nil {
		return err
	}

	p.widen = append(p.widen, p.deferred...)
	p.deferred = nil
	p.out.Changes = append(p.out.Changes, out.Changes...)
	pl.syncRuntime(context.Background(), p.in)
	return nil
}

// leaveCPUsNearMemory gives an instance whose pin has failed the CPUs on the side that has most of its memory. It returns
// the error to report.
func (pl *placer) leaveCPUsNearMemory(p *pinning, why error) error {
	if p.migration.ctx.Err() != nil || errors.Is(why, cgroup.ErrGone) {
		return why
	}

	memory := pl.estimator.measure(p.migration.ctx, pl.snapshots.Latest().Nodes, &p.in.Instance)
	if !memory.moveTo(p.migration.nodes.List()).mostlyRemote() {
		return errors.Join(why, pl.moveCPUs(p))
	}
	if _, err := pl.restoreCPUs(p); err != nil {
		return errors.Join(why, fmt.Errorf("restore its previous CPUs: %w", err))
	}

	pl.syncRuntime(context.Background(), p.in)
	return fmt.Errorf("%w; it stays on its previous CPUs, near most of its memory", why)
}
