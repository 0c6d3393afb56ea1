package injector

import (
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/node/keeper"
)

// watchdogChanges returns the changes that need a watchdog, because the kernel cannot expire them.
func (f *activeFault) watchdogChanges() []change.Change {
	return slices.DeleteFunc(slices.Clone(f.op.Changes), func(c change.Change) bool {
		return c.File == nil && c.Stall == nil && c.Process == nil && c.Command == nil && c.Table == nil
	})
}

// arm starts a watchdog process if any change of f needs one.
func (ma *Manager) arm(f *activeFault) error {
	changes := f.watchdogChanges()
	if len(changes) == 0 {
		return nil
	}
	if err := keeper.Arm(keeperDir(ma.host), ma.host.CgroupRoot(), f.UID,
		keeper.Duty{Changes: changes, Deadline: f.watchdogDeadline()}); err != nil {
		return fmt.Errorf("arm the watchdog for %s on %q (nothing was changed): %w", f.Kind, f.Instance, err)
	}
	return nil
}

// watchdogDeadline returns when the watchdog rolls the fault back. It includes the lease, which a crashed
// agent cannot enforce.
func (f *activeFault) watchdogDeadline() time.Duration {
	if f.leaseUntil == 0 {
		return f.op.Deadline
	}
	return min(f.op.Deadline, f.leaseUntil+watchdogGrace)
}

// keeperDir returns the directory of the watchdogs' marker files.
func keeperDir(h *host.Host) string { return filepath.Join(h.StateDir(), "keepers") }
