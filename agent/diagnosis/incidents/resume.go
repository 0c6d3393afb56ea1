package incidents

import (
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/explain"
)

// MaxInterruption is the longest time without an agent after which an incident can continue.
const MaxInterruption = explain.MaxInterruption

// confirmAfter requires two steps, because a finding outlasts its problem by one.
const confirmAfter = trend.Step * 3 / 2

// Stored completes an incident that was read from the history with its variant without texts.
func (in Incident) Stored(plain Incident) Incident {
	in.plain, in.chain = plain.Finding, in.Blocking
	return in
}

// interruption is the start of an instance's measurements, with the incidents that were active before it.
type interruption struct {
	end    time.Time
	active []Incident
}

// Resume takes the incidents that were active when the previous agent stopped. Each continues if the first
// measurements show its problem again.
func (m *Monitor) Resume(x trend.Identity, active []Incident) {
	m.interruptions.Store(x.Key, interruption{x.First, active})
}

// interruptionOf returns the zero value once the restored steps have left the window of the diagnosis.
func (m *Monitor) interruptionOf(key string) interruption {
	stored, _ := m.interruptions.Load(key)
	gap, _ := stored.(interruption)
	return gap
}

func (m *Monitor) expireInterruptions(now time.Time) {
	for key, gap := range m.interruptions.Range {
		if now.Sub(gap.(interruption).end).Abs() > MaxInterruption {
			m.interruptions.Delete(key)
		}
	}
}

// bridge dates each finding that continues an incident from the start of that, and returns the episodes with those
// incidents. It makes notices of the findings that only the previous agent has seen. measured is the end of the steps.
func (gap interruption) bridge(findings []explain.Finding, e episodes, measured time.Time) episodes {
	for i := range findings {
		f := &findings[i]
		at := slices.IndexFunc(gap.active, func(in Incident) bool { return in.matches(f) })
		switch {
		case !f.Until.IsZero() && !f.Until.After(gap.end), at >= 0 && measured.Sub(gap.end) <= confirmAfter:
			f.Severity = explain.Notice
		case at < 0 || f.Severity < explain.Warning || f.Since.Sub(gap.end) > trend.MaxGap:
		case gap.active[at].hasNewBlocker(f):
			f.Since = later(f.Since, gap.end)
		default:
			in := gap.active[at]
			f.Since, f.SinceAtLeast = in.Since, in.SinceAtLeast
			if !slices.ContainsFunc(e, func(known Incident) bool { return known.ID() == in.ID() }) {
				e = append(slices.Clip(e), in)
			}
		}
	}
	return e
}

// unconfirmed returns the findings of the incidents for which the new measurements are still too short. They stay open
// meanwhile.
func (gap interruption) unconfirmed(measured time.Time) (all []explain.Finding) {
	if measured.Sub(gap.end) > confirmAfter {
		return nil
	}
	for _, in := range gap.active {
		all = append(all, in.plain)
	}
	return all
}
