package executor

import (
	"fmt"
	"slices"
	"sync"

	"github.com/mooring-dev/mooring/agent/api/change"
)

// HeldError means that another operation has claimed a target, because it is about to change the target
// or will restore it later.
type HeldError struct {
	// Target is the resource that both operations change.
	Target string
	// ID, Kind and Instance identify the other operation.
	ID, Kind, Instance string
}

func (e *HeldError) Error() string {
	return fmt.Sprintf("%s is in use by operation %q (%s on %q) until that operation is rolled back", e.Target, e.ID, e.Kind, e.Instance)
}

// claims records which operation owns each target. Several executors can share it.
type claims struct {
	mu sync.Mutex
	by map[string]claim
}

// claim identifies the owner of a target. Operation IDs are unique only within one executor.
type claim struct {
	owner              *Executor
	id, kind, instance string
}

// take claims every target of op for e, or none.
func (c *claims) take(e *Executor, op *change.Operation) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.checkFreeLocked(e, op); err != nil {
		return err
	}
	for i := range op.Changes {
		c.by[op.Changes[i].Target()] = claim{e, op.ID, op.Kind, op.Instance}
	}
	return nil
}

// checkFree checks for conflicting claims without claiming anything.
func (c *claims) checkFree(e *Executor, op *change.Operation) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.checkFreeLocked(e, op)
}

// checkFreeLocked returns a HeldError if another operation has claimed a target of op. The caller holds mu.
func (c *claims) checkFreeLocked(e *Executor, op *change.Operation) error {
	for i := range op.Changes {
		target := op.Changes[i].Target()
		if h, ok := c.by[target]; ok && (h.owner != e || h.id != op.ID) && !slices.Contains(op.InsteadOf, h.id) {
			return &HeldError{Target: target, ID: h.id, Kind: h.kind, Instance: h.instance}
		}
	}
	return nil
}

// drop releases the claims of one operation of e.
func (c *claims) drop(e *Executor, id string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for target, h := range c.by {
		if h.owner == e && h.id == id {
			delete(c.by, target)
		}
	}
}
