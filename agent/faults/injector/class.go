package injector

import (
	"errors"
	"fmt"
	"time"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
)

// The handler of a change class implements change.Handler and those of the following interfaces that apply to it.
// TestEveryClassHasItsBehavior lists them for each class.

// observer reads what a change affects, before the fault and after its rollback. Every lasting class needs it.
type observer interface {
	// observe names the subject and describes its state. The error wraps errTargetGone if it no longer exists.
	observe(c change.Change) (subject string, lines []string, err error)
}

// hitCounter reports how often a change has taken effect.
type hitCounter interface {
	Hits(c change.Change) (uint64, error)
}

// cleaner is a handler whose Revert also removes what an earlier agent left without a journal record.
// It is called before the baseline is read.
type cleaner interface {
	Revert(c change.Change) error
	// cleanupName names that step in error messages.
	cleanupName() string
}

// deactivator can stop the effect of a change quickly, ahead of a slow rollback.
type deactivator interface {
	// deactivate can return a function that waits for the slow part. It is called without the Manager's lock.
	deactivate(c change.Change) (drain func() error, err error)
}

// earlyEnder is a handler whose changes can end without the agent.
type earlyEnder interface {
	// Ended returns why a change has ended, or "" while it is active.
	Ended(c change.Change) string
}

// containerBound is a handler whose changes can end with the target's container.
type containerBound interface {
	endedWith(c change.Change, target container) bool
}

// overwritable is a handler that keeps a value which another process set during the fault. That is not residue.
type overwritable interface {
	setByOthers(c change.Change, observed []string) bool
}

// Renewer is a handler whose rules expire in the kernel unless their lease is renewed.
type Renewer interface {
	Renew(lease time.Duration) error
}

// container is the current state of the container that a fault targets.
type container struct {
	cgroupID uint64
	removed  bool
	// group is nil if the cgroup cannot be opened.
	group *cgroup.Group
}

// exited reports whether no process is left. The runtime removes the cgroup a moment later.
func (c container) exited() bool {
	if c.group == nil {
		return c.removed
	}
	procs, err := c.group.Procs()
	return errors.Is(err, cgroup.ErrGone) || err == nil && len(procs) == 0
}

// removedWith reports whether the container's cgroup and the subject of a change are both gone.
func removedWith(h observer, c change.Change, target container) bool {
	if !target.removed {
		return false
	}
	_, _, err := h.observe(c)
	return errors.Is(err, errTargetGone)
}

// markGone wraps errTargetGone around an error that matches gone.
func markGone(err, gone error) error {
	if errors.Is(err, gone) {
		return fmt.Errorf("%w: %w", errTargetGone, err)
	}
	return err
}

// hitsOnce is the hitCounter of changes that take effect exactly once.
type hitsOnce struct{}

func (hitsOnce) Hits(change.Change) (uint64, error) { return 1, nil }
