package incidents

import (
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/explain"
)

// evidenceOf returns the evidence of an instance with its latest steps, and records it in them. It reads the whole
// history only at first, and after the clock was set back.
func (m *Monitor) evidenceOf(in *state.InstanceStatus, kept *trend.Baseline, now time.Time) *explain.Evidence {
	e := m.evidence[in.ID]
	if e == nil || e.End().IsZero() || e.End().After(now) {
		h, _ := m.trends.HistoryWithRestored(in.ID) // a new instance has no steps
		e = &explain.Evidence{}
		for i := 0; i < len(h.Points)-1; i++ {
			e.Add(in.Engine, &h.Points[i])
		}
	}

	m.trends.Judge(in.ID, e.End(), func(s *trend.Summary) trend.Judgment {
		e.Add(in.Engine, s)
		return s.Judgment.Plus(e.Judgment(kept))
	})
	return e
}

// problem returns the title of the most important open finding, or "".
func (t *tracker) problem() string {
	var worst *tracked
	for _, x := range t.byKind {
		switch {
		case !x.Until.IsZero(), !x.Recovered.IsZero():
		case worst == nil, x.severity > worst.severity:
			worst = x
		case x.severity == worst.severity && worst.Kind != t.leading && (x.Kind == t.leading || x.Kind < worst.Kind):
			worst = x
		}
	}

	if worst == nil {
		return ""
	}
	return worst.Title
}

// withProbe returns a diagnosis with the latest result of the probe. d is shared, and can be nil.
func withProbe(d *state.Diagnosis, in *state.InstanceStatus) *state.Diagnosis {
	if d == nil {
		return nil
	}
	current := explain.WithProbe(d.Verdict, in)
	if current == d.Verdict {
		return d
	}
	changed := *d
	changed.Verdict = current
	return &changed
}
