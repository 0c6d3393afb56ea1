package writer

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
)

// retryUndo is the delay before a failed rollback is retried.
const retryUndo = 5 * time.Second

// revertIfUnchanged reverts a limit only if it still has the value that the agent wrote. A different value was
// set on purpose by another process. Cpusets are always reverted, because they cannot be compared: after
// an empty list is written, the file reads back as a non-empty list.
type revertIfUnchanged struct{ cgroup.Files }

func (y revertIfUnchanged) Revert(c change.Change) error {
	y.Yield = !isCpuset(c.File.Path)
	return y.Files.Revert(c)
}

// Recover rolls back the interrupted changes in the given journal records. A change whose writes had all completed
// stays, because the database may already use it. A reclaim step or a cap is always rolled back.
func (wr *Writer) Recover(records [][]byte) error {
	var partial [][]byte
	var replaced []string // IDs of operations that a completed one superseded
	var errs []error
	for _, r := range slices.Backward(records) {
		op, err := change.Decode(r)
		if err != nil {
			return err // not expected: recovery has already decoded this record once
		}

		wr.units.Invalidate(op.Instance)
		done := op.BootID == wr.host.BootID() && op.Kind != kindReclaim && op.Deadline == 0 && complete(op)
		if done {
			wr.log.Info("operation was complete", "component", "agent", "uid", op.ID, "kind", op.Kind, "instance", op.Instance)
			replaced = append(replaced, op.InsteadOf...)
		}
		if done || slices.Contains(replaced, op.ID) {
			errs = append(errs, wr.journal.Done(op.ID))
			continue
		}
		partial = append(partial, r)
	}

	slices.Reverse(partial)
	undone, err := wr.rollback.Recover(partial, wr.host.BootID())
	for _, op := range undone {
		wr.logRollback(op)
	}

	for _, r := range partial {
		op, derr := change.Decode(r)
		if derr == nil && !slices.ContainsFunc(undone, func(u *change.Operation) bool { return u.ID == op.ID }) {
			wr.retryRollback(op, err)
		}
	}
	return errors.Join(append(errs, err)...)
}

// complete reports whether every file of op already has its new value.
func complete(op *change.Operation) bool {
	for _, c := range op.Changes {
		if c.File == nil {
			return false
		}
		b, err := os.ReadFile(c.File.Path)
		if err != nil || strings.TrimSpace(string(b)) != strings.TrimSpace(c.File.New) {
			return false
		}
	}
	return true
}

// superseded returns the interrupted operations that no longer need a rollback, because the new
// operation overwrites all of their remaining files. The caller holds the node lock.
func (wr *Writer) superseded(by *change.Operation) (ids []string) {
	for id, op := range wr.interrupted {
		rest := slices.DeleteFunc(slices.Clone(op.Changes), func(c change.Change) bool { return !needsRollback(c.File) })
		if !slices.ContainsFunc(rest, func(c change.Change) bool {
			return !slices.ContainsFunc(by.Changes, func(n change.Change) bool { return n.File.Path == c.File.Path })
		}) {
			ids = append(ids, id)
		}
	}
	return ids
}

// needsRollback reports whether an interrupted write still needs a rollback. It uses the same rules as the type
// revertIfUnchanged.
func needsRollback(f *change.FileChange) bool {
	now, err := cgroup.Read(*f)
	if err != nil {
		return !errors.Is(err, cgroup.ErrGone)
	}
	ours := isCpuset(f.Path) || cgroup.Same(*f, now, f.New)
	return ours && !cgroup.Same(*f, now, f.Old)
}

func isCpuset(path string) bool { return strings.HasPrefix(filepath.Base(path), "cpuset.") }

// abandon stops retrying the rollback of the given operations. The caller holds the node lock.
func (wr *Writer) abandon(ids []string) error {
	var errs []error
	for _, id := range ids {
		errs = append(errs, wr.rollback.GiveUp(id))
		wr.forgetInterrupted(id)
	}
	return errors.Join(errs...)
}

func (wr *Writer) forgetInterrupted(id string) {
	delete(wr.interrupted, id)
	wr.notesMu.Lock()
	defer wr.notesMu.Unlock()
	delete(wr.notes, id)
}

// retryRollback records why the rollback of an interrupted operation failed, and schedules a retry.
// Except during Recover, the caller holds the node lock.
func (wr *Writer) retryRollback(op *change.Operation, why error) {
	wr.interrupted[op.ID] = op
	wr.notesMu.Lock()
	defer wr.notesMu.Unlock()
	wr.notes[op.ID] = fmt.Sprintf("interrupted %s of %q is not rolled back yet: %s", op.Kind, op.Instance, units.OneLine(why))
	time.AfterFunc(retryUndo, func() {
		wr.mu.Lock()
		defer wr.mu.Unlock()
		if wr.closed || wr.interrupted[op.ID] == nil {
			return
		}
		if err := wr.rollback.Undo(op); err != nil {
			wr.retryRollback(op, err)
			return
		}

		wr.units.Invalidate(op.Instance)
		wr.logRollback(op)
		wr.forgetInterrupted(op.ID)
	})
}

func (wr *Writer) logRollback(op *change.Operation) {
	wr.log.Info("operation rolled back", "component", "agent", "uid", op.ID, "kind", op.Kind, "instance", op.Instance, "reason",
		"recovered")
}

// Notes describes the interrupted changes that are not rolled back yet, and those that systemd has not recorded.
func (wr *Writer) Notes() []string {
	wr.notesMu.Lock()
	defer wr.notesMu.Unlock()
	return append(slices.Sorted(maps.Values(wr.notes)), wr.units.notes()...)
}
