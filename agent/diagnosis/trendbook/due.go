package trendbook

import (
	"time"

	"github.com/mooring-dev/mooring/agent/api/trend"
)

// MinStep is the age at which a step ends. The margin keeps jitter from adding a whole tick.
const MinStep = trend.Step - trend.Step/20

// StepEnds reports whether a snapshot with the given time would end a step of an instance, or start its first.
func (b *Book) StepEnds(id string, at time.Time) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	r := b.rings[id]
	return r == nil || at.Sub(r.last.Time) >= MinStep
}
