package budget

import (
	"maps"
	"sync"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// Ledger has the budgets of a node's servers. It is safe for concurrent use.
type Ledger struct {
	// Latest returns the current snapshot, or nil. Without it, budgets limit only time, and admit no login.
	Latest func() *state.Snapshot

	mu      sync.Mutex
	budgets map[string]*Budget
}

// Of returns the budget of an instance.
func (l *Ledger) Of(id string) *Budget {
	l.mu.Lock()
	defer l.mu.Unlock()
	if b := l.budgets[id]; b != nil {
		return b
	}

	if l.budgets == nil {
		l.budgets = map[string]*Budget{}
	}
	maps.DeleteFunc(l.budgets, func(_ string, b *Budget) bool { return b.status() == nil })
	l.budgets[id] = New(func() *state.InstanceStatus { return l.Status(id) })
	return l.budgets[id]
}

// Status returns the latest measurements of an instance, or nil.
func (l *Ledger) Status(id string) *state.InstanceStatus {
	if l.Latest == nil {
		return nil
	}
	snap := l.Latest()
	for i := 0; snap != nil && i < len(snap.Instances); i++ {
		if snap.Instances[i].ID == id {
			return &snap.Instances[i]
		}
	}
	return nil
}
