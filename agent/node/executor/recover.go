package executor

import (
	"errors"
	"fmt"
	"slices"

	"github.com/mooring-dev/mooring/agent/api/change"
)

// Recover reverts the operations that a previous process left open, newest first. Call it once, before
// any Apply, with the journal's open records in order. bootID is the current boot ID. For an operation
// from an earlier boot, only changes that survive a reboot are reverted.
//
// It returns the fully reverted operations and the joined errors of the others. Those stay open, and
// Undo may retry them. An unreadable record is left in the journal.
func (e *Executor) Recover(records [][]byte, bootID string) (undone []*change.Operation, err error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	var errs []error
	for i, data := range slices.Backward(records) {
		op, err := change.Decode(data)
		if err != nil {
			errs = append(errs, fmt.Errorf("skipped journal record %d: %w", i, err))
			continue
		}

		h := &openOperation{op: op, rebooted: op.BootID != bootID}
		e.openOps[op.ID] = h
		// A conflicting claim can only come from another recovered record, and both are reverted.
		_ = e.claims.take(e, op)
		if err := e.revert(h, len(h.op.Changes)); err != nil {
			errs = append(errs, err)
		}
		if h.finished {
			undone = append(undone, op)
		}
	}
	return undone, errors.Join(errs...)
}
