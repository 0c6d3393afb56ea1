package snapshot

import (
	"fmt"
	"sync"
	"time"
)

// The tick loop is overdue after minOverdue, which is the threshold of the alert MooringAgentStuck, or after
// overdueTicks if that is longer.
const (
	minOverdue   = 30 * time.Second
	overdueTicks = 3
)

// health distinguishes a slow tick loop, whose data is stale, from a stuck one, which a restart can help.
type health struct {
	mu sync.Mutex
	// limit is 0 until the loop starts.
	limit            time.Duration
	ticked, advanced time.Time
	collector        string
}

func (h *health) start(interval time.Duration) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.limit = max(minOverdue, overdueTicks*interval)
}

func (h *health) published() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.ticked = time.Now()
	h.advanced = time.Now()
}

func (h *health) overdue(age time.Duration) bool {
	return h.limit > 0 && !h.ticked.IsZero() && age > h.limit
}

// Advance records that the tick has reached a collector.
func (h *health) Advance(collector string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.collector = collector
	h.advanced = time.Now()
}

// Stale returns an error if the latest snapshot is too old to describe the present.
func (h *health) Stale() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if age := time.Since(h.ticked); h.overdue(age) {
		return fmt.Errorf("the agent's data is stale: it is %v old, and the update has reached collector %q; "+
			"check the agent's CPU usage and log", age.Round(time.Second), h.collector)
	}
	return nil
}

// Stuck returns an error if the tick has stopped advancing.
func (h *health) Stuck() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if age := time.Since(h.advanced); h.overdue(age) {
		return fmt.Errorf("agent loop is stuck: no progress for %v at collector %q", age.Round(time.Second), h.collector)
	}
	return nil
}
