package trendbook

import (
	"slices"

	"github.com/mooring-dev/mooring/agent/api/trend"
)

// MemorySpan is the time that the steps in memory cover.
const MemorySpan = (finePoints + coarse*perCoarse) * trend.Step

// Restore adds what earlier agents have stored of an instance before Identity.First. Both lists are chronological.
func (b *Book) Restore(id string, steps []trend.Summary, days []Day) {
	var k trend.Packer
	var restored []*trend.PackedStep
	for _, s := range steps {
		if steps[len(steps)-1].End().Sub(s.End()) >= finePoints*trend.Step {
			s = coarseStepOf([]trend.Summary{s})
		}
		restored = append(restored, k.Pack(s))
	}

	b.mu.Lock()
	defer b.mu.Unlock()
	r := b.rings[id]
	if r == nil {
		return
	}

	var all profile
	for _, day := range slices.Concat(days, r.days) {
		all.open(day.From).join(day)
	}

	r.days = all
	if len(restored) > 0 { // an instance is restored again if its key changes
		r.restored = restored
	}
}

// HistoryWithRestored is like History, but starts with the restored steps. They are good enough as a baseline, and too
// coarse for guards.
func (b *Book) HistoryWithRestored(id string) (History, error) { return b.history(id, true) }

// Days returns History.Days.
func (b *Book) Days(id string) []Day {
	b.mu.Lock()
	defer b.mu.Unlock()
	if r := b.rings[id]; r != nil {
		return r.days.clone()
	}
	return nil
}
