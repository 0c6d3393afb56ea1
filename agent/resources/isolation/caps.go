package isolation

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"sync"
	"time"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/executor"
	"github.com/mooring-dev/mooring/agent/node/keeper"
	"github.com/mooring-dev/mooring/agent/resources/neighbor"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
)

// capLease is how long a cap outlasts its last renewal. Tests extend it.
var capLease = 15 * time.Second

// activeCap is a cap that may be in the kernel.
type activeCap struct {
	// op has the first value. Later ones are only in the watchdog's marker, which recovery also reads, because
	// the journal would have to sync a disk that is overloaded.
	op     *change.Operation
	cgroup string
	// duty has the current value last, after the one that it replaced.
	duty keeper.Duty
	// ending is set once a release was attempted.
	ending bool
}

// capper applies caps. Only instances is safe for concurrent use.
type capper struct {
	node     *node
	files    cgroup.Files
	executor *executor.Executor
	log      *slog.Logger
	active   map[neighbor.Key]*activeCap
	// instances maps the keys of active to the IDs of the capped databases.
	instances sync.Map
}

func (c *capper) markers() string { return filepath.Join(c.node.host.StateDir(), "keepers") }

// sync makes want the active caps. It returns those that failed, and the errors of releases, which it will retry.
func (c *capper) sync(want map[neighbor.Key]neighbor.Cap) (failed []neighbor.Key, err error) {
	// Finding a target takes a while, and the trials of several neighbors must start together.
	applied := map[neighbor.Key]bool{}
	targets := map[neighbor.Key]chan string{}
	for key, limit := range want {
		if c.active[key] == nil {
			found := make(chan string, 1)
			targets[key] = found
			go func() { found <- c.target(key, limit.Meter) }()
		}
	}

	for key, limit := range want {
		var err error
		if target := targets[key]; target != nil {
			err = c.start(key, <-target, limit)
		} else {
			err = c.renew(key, limit)
		}
		if err != nil {
			c.log.Warn("cannot cap a noisy neighbor", "pod", key.Pod, "resource", key.Resource, "err", err)
			failed = append(failed, key)
		} else {
			applied[key] = true
		}
	}

	for key := range c.active {
		if !applied[key] {
			err = errors.Join(err, c.release(key))
		}
	}
	return failed, err
}

// target returns the cgroup to cap. That is a container on cgroup v1, where disk limits are not inherited and a pod's
// quota must cover its containers'. A database's CPU cap is also on the container, where resizes expect a fault's.
func (c *capper) target(key neighbor.Key, m neighbor.Meter) string {
	pod := c.node.cgroups[key.Pod]
	if c.node.host.Cgroups().Version() == 2 && (key.Resource == state.SharedDisk || c.node.instances[key.Pod] == nil) {
		return pod
	}

	leaves := c.node.leaves(pod)
	before := map[string]float64{}
	for _, leaf := range leaves {
		before[leaf] = c.node.usageOf(key.Resource, leaf)[m]
	}

	busiest := ""
	highest := 0.0
	for try := 0; busiest == "" && try < 10; try++ { // an overloaded disk can complete nothing for a while
		time.Sleep(300 * time.Millisecond)
		for _, leaf := range leaves {
			if used := c.node.usageOf(key.Resource, leaf)[m] - before[leaf]; used > highest {
				busiest = leaf
				highest = used
			}
		}
	}
	return busiest
}

func (c *capper) plan(dir string, limit neighbor.Cap) (change.FileChange, error) {
	tree := c.node.host.Cgroups()
	if limit.Meter.Device == "" {
		return tree.PlanCPULimit(dir, limit.Rate)
	}
	file, value := cgroup.DiskLimit(tree.Version(), limit.Meter.Device, ioMaxKeys[limit.Meter.Limit], limit.Rate)
	return tree.PlanWrite(dir, file, value)
}

// start arms the watchdog and then applies the cap.
func (c *capper) start(key neighbor.Key, dir string, limit neighbor.Cap) error {
	h := c.node.host
	if dir == "" {
		return errors.New("none of its containers is busy")
	}

	f, err := c.plan(dir, limit)
	if err != nil {
		return err
	}

	op := &change.Operation{
		ID: fmt.Sprint("neighbor-cap-", time.Now().UnixNano()), Kind: "cap", Instance: key.Pod, BootID: h.BootID(),
		Changes: []change.Change{{Class: change.File, File: &f}}, Deadline: h.Uptime() + capLease,
	}
	ctx, cancel := context.WithTimeout(context.Background(), capLease)
	defer cancel()
	if err := c.executor.Prepare(op); err != nil {
		return err
	}

	f.New = cgroup.Tighten(f)
	a := &activeCap{op: op, cgroup: dir, duty: keeper.Duty{Changes: op.Changes, Deadline: op.Deadline}}
	if err := keeper.Arm(c.markers(), h.CgroupRoot(), op.ID, a.duty); err != nil {
		return err
	}

	c.active[key] = a
	if in := c.node.instances[key.Pod]; in != nil {
		c.instances.Store(key, in.ID)
	}

	c.log.Info("capping a noisy neighbor", "pod", key.Pod, "change", op.Changes[0].String())
	return c.executor.Apply(ctx, op, true)
}

// renew extends the lease and adjusts the value. The watchdog learns a value before the kernel does.
func (c *capper) renew(key neighbor.Key, limit neighbor.Cap) error {
	a := c.active[key]
	now := c.node.host.Uptime()
	current := a.duty.Changes[len(a.duty.Changes)-1]
	if a.ending || now >= a.duty.Deadline {
		return errors.New("its lease has expired")
	}

	f, err := c.plan(a.cgroup, limit)
	if err := errors.Join(err, c.files.Verify(current)); err != nil {
		return err
	}

	f.Old = current.File.Old
	f.CgroupID = current.File.CgroupID
	f.New = cgroup.Tighten(f)
	next := change.Change{Class: change.File, File: &f}
	a.duty = keeper.Duty{Changes: []change.Change{current, next}, Deadline: now + capLease}
	if err := keeper.Replace(c.markers(), a.op.ID, a.duty); err != nil || f.New == current.File.New {
		return err
	}
	return c.files.Apply(next)
}

// release keeps the watchdog armed until the original value is back.
func (c *capper) release(key neighbor.Key) error {
	a := c.active[key]
	a.ending = true
	for _, written := range a.duty.Changes {
		if err := c.files.Revert(written); err != nil {
			return fmt.Errorf("release a cap: %w", err)
		}
	}
	if err := errors.Join(keeper.Disarm(c.markers(), a.op.ID), c.executor.GiveUp(a.op.ID)); err != nil {
		return fmt.Errorf("release a cap: %w", err)
	}

	delete(c.active, key)
	c.instances.Delete(key)
	c.log.Info("cap released", "pod", key.Pod, "resource", key.Resource)
	return nil
}
