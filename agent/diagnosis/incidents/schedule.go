package incidents

import (
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/diagnosis/explain"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
)

// baselineLifetime is the longest time between two diagnoses. Only drifts and forecasts depend on it.
const baselineLifetime = 3 * time.Minute

// schedule decides when one instance is diagnosed.
type schedule struct {
	// baseline is nil while every step needs a diagnosis.
	baseline *baseline
	// renewed is the time of the baseline, and checked the start of the latest step that was compared with it.
	renewed, checked time.Time
}

// due reports whether a diagnosis could have another result than the previous one, which had no warning.
func (s *schedule) due(trends *trendbook.Book, in *state.InstanceStatus, now time.Time) bool {
	if s.baseline == nil {
		return true
	}

	steps := trends.Since(in.ID, s.checked)
	current := trends.Progress(in.ID)
	departed := false
	for i := range steps {
		s.checked = steps[i].Start
		if s.baseline.departs(&steps[i]) {
			departed = true
		}
	}

	// Rules can make a warning of any notice, and thresholds one of a calm step.
	d := in.Declared
	hasRules := d != nil && (d.FindingRules != "" || d.Alerting.Thresholds.Memory+d.Alerting.Thresholds.Connections > 0)
	hasNeighbor := in.Isolation != nil && len(in.Isolation.Neighbors) > 0
	return departed || hasRules || hasNeighbor || hasEvent(&current) || hasStall(&current) || s.outdated(now)
}

// outdated is also true after the clock was set back.
func (s *schedule) outdated(now time.Time) bool {
	return now.Sub(s.renewed) >= baselineLifetime || now.Before(s.renewed) || now.Before(s.checked)
}

// diagnosed takes the result of a diagnosis.
func (s *schedule) diagnosed(h *trendbook.History, page *explain.Page, now time.Time) {
	switch last := &h.Points[len(h.Points)-1]; {
	case !isConclusive(page) || slices.ContainsFunc(page.Findings, matters) || explain.FollowsSchemaChange(h, now):
		s.baseline = nil
	case s.baseline == nil || s.outdated(now):
		*s = schedule{baseline: baselineOf(h.Points), renewed: now, checked: last.Start}
	default:
		s.baseline.supplies = last.Supplies
	}
}

// isConclusive reports whether the absence of findings on a page means anything.
func isConclusive(p *explain.Page) bool { return p.History >= minHistory && len(p.Checked) > 0 }
