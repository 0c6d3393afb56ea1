package explain

import (
	"cmp"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/diagnosis/ledger"
	"github.com/mooring-dev/mooring/agent/diagnosis/period"
	"github.com/mooring-dev/mooring/agent/diagnosis/symptom"
	"github.com/mooring-dev/mooring/agent/diagnosis/threshold"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
)

// Departure says whether the open findings depend on a baseline. The caller keeps that in trendbook.History.Baseline,
// because the problem would otherwise become usual.
type Departure struct {
	// Onset is the start of an open warning or critical finding that only a comparison shows, or zero.
	Onset time.Time
	// Digest is the usual statement that loses the most time, or "".
	Digest string
	// FromKept is true if that finding was compared with the kept baseline.
	FromKept bool
	// Accepted is true if the policy has made a notice of such a finding.
	Accepted bool
	// Returned is true if the latest measurements are like those of the kept baseline.
	Returned bool
}

// add takes a cause with its finding. A comparison with the kept baseline has priority, and then the earliest.
func (d *Departure) add(e *ledger.Entry, f *Finding) {
	if !f.Until.IsZero() {
		return
	}

	for _, s := range slices.Concat([]*symptom.Symptom{e.Symptom}, e.Effects) {
		// The baseline of a problem that is as old as the first measurements has no usual steps.
		kept := s.UsesKeptBaseline() || s.View.History.Baseline != nil && !s.Norm.Known()
		switch {
		case !s.Changed:
		case f.Severity < Warning:
			d.Accepted = d.Accepted || severityOf(f.Harm) >= Warning
		case d.Onset.IsZero(), kept && !d.FromKept, kept == d.FromKept && s.Departed.Before(d.Onset):
			d.Onset = s.Departed
			d.FromKept = kept
			d.Digest = cmp.Or(mostDelayed(s.View.Slowdown), mostDelayed(s.Comparison))
		}
	}
}

func mostDelayed(c *period.Comparison) string {
	if c == nil || !c.Until.IsZero() {
		return ""
	}
	d := period.Largest(c.Late, func(d *period.Delay) float64 { return d.Lost.Total().Seconds() })
	if d.DigestSummary == nil || state.IsSpecialDigest(d.ID) {
		return ""
	}
	return d.ID
}

// FollowsSchemaChange reports whether the schema or a plan has changed so recently that a slowdown which hardly adds any
// load may still become a finding.
func FollowsSchemaChange(h *trendbook.History, now time.Time) bool {
	for i := len(h.Points) - 1; i >= 0 && now.Sub(h.Points[i].End()) < threshold.EventAge.Time(); i-- {
		if period.ChangesPlans(&h.Points[i]) {
			return true
		}
	}
	return false
}
