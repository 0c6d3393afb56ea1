package executor

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/mooring-dev/mooring/agent/api/change"
)

// ErrOpen means that an operation did not finish and its journal record may still be open. Some changes
// may be applied, so call Undo again. Recover does so at the next start.
var ErrOpen = errors.New("operation is still open")

// Journal stores the open operations. When a method returns nil, its result is durable.
type Journal interface {
	// Append stores a record under id, replacing any open record with that ID.
	Append(id string, record []byte) error
	// Done closes the record. It succeeds if the record is not open.
	Done(id string) error
}

// Executor applies and undoes operations. Use New.
type Executor struct {
	handlers map[change.Class]change.Handler
	journal  Journal
	claims   *claims

	mu      sync.Mutex
	openOps map[string]*openOperation
}

// openOperation is an operation whose journal record may be open.
type openOperation struct {
	op *change.Operation
	// rebooted is true if the node has rebooted since op was applied.
	rebooted bool
	// finished is true if op is fully applied or fully reverted, but its record is not closed. err is the
	// journal's error.
	finished bool
	err      error
}

// New returns an executor with one handler per class. It shares claims with the given executors
// on the same node, so that they cannot change the same target.
func New(handlers map[change.Class]change.Handler, j Journal, beside ...*Executor) *Executor {
	e := &Executor{handlers: handlers, journal: j, claims: &claims{by: map[string]claim{}}, openOps: map[string]*openOperation{}}
	for _, o := range beside {
		e.claims = o.claims
	}
	return e
}

// Prepare checks that op can be applied now and saves the original state in op.Changes. It does not
// modify the node, so it can serve as a dry run. Apply repeats this step.
func (e *Executor) Prepare(op *change.Operation) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	if err := e.check(op); err != nil {
		return err
	}
	return e.prepare(op)
}

// Apply prepares op, journals it, and applies and verifies its changes in order. It saves the original
// state in op.Changes. If a change fails or ctx ends, Apply rolls back, and the error reports both the
// failure and the result of the rollback. ErrOpen means that the rollback is incomplete.
//
// If keep is true, the record stays open until Undo, and Recover reverts op if this process exits first.
// Otherwise Apply closes the record. In that case, ErrOpen may also mean that op is applied but the
// record could not be closed. Recover then reverts op at the next start, unless a later Apply or Undo
// closes the record.
//
// Apply keeps no reference to op.
func (e *Executor) Apply(ctx context.Context, op *change.Operation, keep bool) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	if err := e.check(op); err != nil {
		return err
	}

	// Claim the targets before reading their original state, which is not stable while another executor
	// changes them.
	release, err := e.claim(op)
	if err != nil {
		return err
	}
	defer release()
	if err := e.prepare(op); err != nil {
		return err
	}

	if err := ctx.Err(); err != nil {
		return fmt.Errorf("apply %q (nothing was changed): %w", op.ID, err)
	}

	h := &openOperation{op: op}
	if err := e.record(h); err != nil {
		return fmt.Errorf("apply %q (nothing was changed): %w", op.ID, err)
	}
	if tried, err := e.applyAll(ctx, h); err != nil {
		if rerr := e.revert(h, tried); rerr != nil {
			return fmt.Errorf("apply %q: %w; the rollback also failed: %w", op.ID, err, rerr)
		}
		return fmt.Errorf("apply %q (all changes were rolled back): %w", op.ID, err)
	}

	if keep {
		return nil
	}
	return e.close(h)
}

// applyAll applies the changes of h and then verifies them all. tried is the number of changes to roll
// back on error.
func (e *Executor) applyAll(ctx context.Context, h *openOperation) (tried int, err error) {
	for i, c := range h.op.Changes {
		if err := ctx.Err(); err != nil {
			return i, err
		}
		if err := e.call("apply", c, change.Handler.Apply); err != nil {
			return i + 1, err
		}
	}

	for _, c := range h.op.Changes {
		err := e.call("verify", c, func(h change.Handler, c change.Change) error {
			if v, ok := h.(change.Verifier); ok {
				return v.Verify(c)
			}
			return nil
		})
		if err != nil {
			return len(h.op.Changes), err
		}
	}
	return 0, nil
}

// Undo reverts op in reverse order, each change verified by its handler, and
// closes its record. A change that cannot be reverted does not stop the
// others; the errors are joined and wrap ErrOpen. Undo is idempotent.
//
// For an operation applied with keep, Undo restores the state that Apply saved, not the state in op. An
// operation that is not open, such as an old placement, is journaled again first, so that a crash cannot
// leave it partly reverted.
func (e *Executor) Undo(op *change.Operation) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	h := e.openOps[op.ID]
	if h == nil {
		if err := e.check(op); err != nil {
			return err
		}
		release, err := e.claim(op)
		if err != nil {
			return err
		}
		defer release()
		h = &openOperation{op: op}
	} else if !h.finished {
		return e.revert(h, len(h.op.Changes))
	}

	// The journal may have no record of a closed or finished operation.
	if err := e.record(h); err != nil {
		return fmt.Errorf("roll back %q (nothing was changed): %w", op.ID, err)
	}
	return e.revert(h, len(h.op.Changes))
}

// GiveUp closes an operation's record without reverting it. Use it to make the changes permanent, or
// when another operation has replaced one that could not be reverted.
func (e *Executor) GiveUp(id string) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	h := e.openOps[id]
	if h == nil {
		return nil
	}
	return e.close(h)
}

// claim reserves the targets of op. The returned function releases them unless op is still open, in
// which case Executor.close releases them later.
func (e *Executor) claim(op *change.Operation) (release func(), err error) {
	if err := e.claims.take(e, op); err != nil {
		return nil, err
	}
	return func() {
		if e.openOps[op.ID] == nil {
			e.claims.drop(e, op.ID)
		}
	}, nil
}

// prepare saves the original state in the changes of a validated operation. The caller holds mu.
func (e *Executor) prepare(op *change.Operation) error {
	for i := range op.Changes {
		c := &op.Changes[i]
		err := e.call("prepare", *c, func(h change.Handler, _ change.Change) error { return h.Prepare(c) })
		if err != nil {
			return fmt.Errorf("prepare %q: %w", op.ID, err)
		}
	}
	return nil
}

// check rejects an operation that is invalid or conflicts with another one.
func (e *Executor) check(op *change.Operation) error {
	if err := op.Validate(); err != nil {
		return err
	}

	e.closeFinished()
	if e.openOps[op.ID] != nil {
		return fmt.Errorf("operation %q is already open: roll it back first", op.ID)
	}

	taken := map[string]*openOperation{}
	for _, h := range e.openOps {
		for _, c := range h.op.Changes {
			taken[c.Target()] = h
		}
	}

	for _, c := range op.Changes {
		if e.handlers[c.Class] == nil {
			return fmt.Errorf("operation %q: no handler for class %q", op.ID, c.Class)
		}
		h := taken[c.Target()]
		if h == nil {
			continue
		}
		if h.finished {
			return fmt.Errorf("%s: operation %q cannot be closed in the journal: %w", c.Target(), h.op.ID, h.err)
		}
		return &HeldError{Target: c.Target(), ID: h.op.ID, Kind: h.op.Kind, Instance: h.op.Instance}
	}
	return e.claims.checkFree(e, op)
}

// record copies the operation of h, marks it as open and writes it to the journal.
func (e *Executor) record(h *openOperation) error {
	op, data, err := h.op.Clone()
	if err != nil {
		return err
	}

	h.op = op
	h.finished = false
	h.err = nil
	e.openOps[op.ID] = h
	if err := e.journal.Append(op.ID, data); err != nil {
		h.finished = true
		h.err = err
		return fmt.Errorf("write to journal: %w", err)
	}
	return nil
}

// revert reverts the first n changes of h in reverse order, and closes its record.
func (e *Executor) revert(h *openOperation, n int) error {
	var errs []error
	for i := n - 1; i >= 0; i-- {
		if h.rebooted && !h.op.Changes[i].Class.SurvivesReboot() {
			continue
		}
		if err := e.call("revert", h.op.Changes[i], change.Handler.Revert); err != nil {
			errs = append(errs, err)
		}
	}

	if len(errs) > 0 {
		return fmt.Errorf("roll back %q: %w: %w", h.op.ID, ErrOpen, errors.Join(errs...))
	}
	return e.close(h)
}

// close closes the record of a finished operation and releases its claims.
func (e *Executor) close(h *openOperation) error {
	h.finished = true

	h.err = e.journal.Done(h.op.ID)
	if h.err != nil {
		return fmt.Errorf("close %q in journal: %w: %w", h.op.ID, ErrOpen, h.err)
	}

	delete(e.openOps, h.op.ID)
	e.claims.drop(e, h.op.ID)
	return nil
}

// closeFinished retries closing the records of finished operations.
func (e *Executor) closeFinished() {
	for _, h := range e.openOps {
		if h.finished {
			// The error is saved in h and reported to operations on the same targets.
			_ = e.close(h)
		}
	}
}

// call runs one step of c's handler. It converts a panic to an error, so that a handler bug cannot
// prevent the rollback.
func (e *Executor) call(step string, c change.Change, do func(change.Handler, change.Change) error) (err error) {
	defer func() {
		if v := recover(); v != nil {
			err = fmt.Errorf("panic: %v", v)
		}
		if err != nil {
			err = fmt.Errorf("%s %s: %w", step, c.Target(), err)
		}
	}()
	h := e.handlers[c.Class]
	if h == nil {
		return fmt.Errorf("no handler for class %q", c.Class)
	}
	return do(h, c)
}
