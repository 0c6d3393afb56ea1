package incidents

import (
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/diagnosis/explain"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
)

// Plans is plans.Tracker.Evidence.
type Plans func(id, digest string, since time.Time) (lines []string, ddl string)

// plan is what is known about the plans of a digest.
type plan struct {
	digest, ddl string
	lines       []string
}

func (m *Monitor) planOf(f *explain.Finding, h *trendbook.History) plan {
	p := plan{digest: f.Digest}
	if m.Plans != nil && f.Digest != "" && f.Until.IsZero() && !slices.Contains(notAboutCost, f.Kind) {
		p.lines, p.ddl = m.Plans(h.ID, f.Digest, f.Since)
	}
	return p
}

func (p plan) addTo(f *explain.Finding, h *trendbook.History, kubectl bool) {
	if p.lines != nil && p.digest == f.Digest {
		f.AddPlan(h, kubectl, p.lines, p.ddl)
	}
}

// AddPlans adds the plans and the index advice to the ongoing findings about a statement.
func (m *Monitor) AddPlans(findings []explain.Finding, h *trendbook.History, kubectl bool) {
	for i := range findings {
		m.planOf(&findings[i], h).addTo(&findings[i], h, kubectl)
	}
}

// recordPlans keeps an incident's advice after the index has been created.
func (m *Monitor) recordPlans(e episodes, h *trendbook.History, now time.Time) {
	for i := range e {
		in := &e[i]
		if !in.Seen.Equal(now) {
			continue
		}
		if p := m.planOf(&in.Finding, h); p.lines != nil && (p.ddl != "" || in.plan.ddl == "" || p.digest != in.plan.digest) {
			in.plan = p
		}
		in.plan.addTo(&in.Finding, h, false)
	}
}
