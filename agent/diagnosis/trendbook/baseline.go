package trendbook

import (
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/trend"
)

// BaselineAt is like NewBaseline for the points, and also keeps what their digests cost on earlier days.
func (h *History) BaselineAt(onset time.Time) *trend.Baseline {
	b := trend.NewBaseline(h.Points, onset)
	b.References = h.references()
	return b
}

// Bequest returns the baseline for the successor of a server that has served until the given time.
func (h *History) Bequest(until time.Time) *trend.Baseline {
	if h.Baseline.IsAwaitedAt(until) {
		return h.Baseline
	}

	steps := h.Points
	usualUntil := until
	var digest string
	if kept := h.Baseline; kept != nil && !kept.Awaited && kept.Onset.Before(until) {
		steps = kept.Steps()
		usualUntil = kept.Onset
		digest = kept.Digest
	}

	steps = slices.DeleteFunc(slices.Clone(steps), func(s trend.Summary) bool { return s.End().After(usualUntil) })
	b := trend.NewBaseline(steps, until)
	b.Digest = digest
	b.References = h.references()
	b.Inherited = true
	return b
}
