package snapshot

import (
	"context"
	"log/slog"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// indicators lists the indicators of pressure on an instance. Each is a wait time divided by the elapsed time
// or by the number of statements. It triggers when it exceeds both an absolute minimum and a multiple of
// its baseline.
var indicators = []struct {
	name string
	of   func(in *state.InstanceStatus, at time.Time) (waited time.Duration, over float64)
	// The minimum is a fraction of time for memory pressure, and a duration for latency. It filters out
	// the normal variation of fast statements.
	minimum, factor float64
}{
	{"memory pressure", func(in *state.InstanceStatus, at time.Time) (time.Duration, float64) {
		if in.Usage == nil || in.Usage.Group == nil || in.Usage.Group.Pressure == nil {
			return 0, 0
		}
		return in.Usage.Group.Pressure.Memory.Some, float64(at.UnixNano())
	}, 0.1, 2},
	{"statement latency", func(in *state.InstanceStatus, _ time.Time) (waited time.Duration, over float64) {
		for _, o := range in.Operations {
			waited += o.Sum
			over += float64(o.Count)
		}
		return waited, over
	}, float64(time.Millisecond), 3},
}

// Backpressure pauses memory migration or reclaim while the instance shows memory pressure or slow statements.
type Backpressure struct {
	snapshots *Store
	log       *slog.Logger
	id        string
	last      *state.Snapshot
	// The value of each indicator during the last tick, and its baseline.
	current, baseline []float64
}

// Backpressure starts to monitor an instance. Its averages so far are the baseline.
func (st *Store) Backpressure(id string, log *slog.Logger) *Backpressure {
	c := &Backpressure{
		snapshots: st,
		log:       log,
		id:        id,
		last:      st.Latest(),
		current:   make([]float64, len(indicators)),
		baseline:  make([]float64, len(indicators)),
	}
	if in := c.find(c.last); in != nil {
		for i, s := range indicators {
			if waited, over := s.of(in, c.last.Time); over > 0 {
				c.baseline[i] = float64(waited) / over
			}
		}
	}
	return c
}

// Wait returns immediately unless the latest snapshot shows that the instance is affected. It then pauses for a full
// tick. If the pause does not help, the measured values become the new baseline.
func (c *Backpressure) Wait(ctx context.Context) {
	if c.snapshots.Latest() == c.last {
		return
	}

	why := c.check()
	if why == "" {
		return
	}

	c.log.Info("memory migration or reclaim paused", "component", "agent", "instance", c.id, "reason", why)
	for range 2 {
		select {
		case <-c.snapshots.Next():
			c.check()
		case <-ctx.Done():
			return
		}
	}

	for i := range indicators {
		c.baseline[i] = max(c.baseline[i], c.current[i])
	}
}

func (c *Backpressure) find(s *state.Snapshot) *state.InstanceStatus {
	if s == nil {
		return nil
	}
	in, err := s.Find(c.id)
	if err != nil {
		return nil // the instance was removed or is not discovered at the moment
	}
	return in
}

// check compares the latest snapshot with the previous one. It returns the name of the first indicator
// that triggers, or "".
func (c *Backpressure) check() string {
	before := c.last
	now := c.snapshots.Latest()
	c.last = now
	was := c.find(before)
	is := c.find(now)
	if was == nil || is == nil {
		return ""
	}

	sign := ""
	for i, s := range indicators {
		waited, over := s.of(is, now.Time)
		waitedBefore, overBefore := s.of(was, before.Time)
		c.current[i] = 0
		if over > overBefore {
			c.current[i] = float64(waited-waitedBefore) / (over - overBefore)
		}
		if sign == "" && c.current[i] > s.minimum && c.current[i] > s.factor*c.baseline[i] {
			sign = s.name
		}
	}
	return sign
}
