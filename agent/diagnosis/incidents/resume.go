package incidents

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/ordering"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/explain"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
)

// MaxInterruption is the longest time without an agent after which an incident can continue.
const MaxInterruption = explain.MaxInterruption

// confirmAfter requires two steps, because a finding outlasts its problem by one.
const confirmAfter = trend.Step * 3 / 2

// Stored completes an incident that was read from the history with its variant without texts.
func (in Incident) Stored(plain Incident) Incident {
	in.plain = plain.Finding
	in.chain = in.Blocking
	return in
}

// interruption is the start of an instance's measurements, with the incidents that were active before it.
type interruption struct {
	end    time.Time
	active []Incident
}

// CanContinueAt reports whether a stored incident was still active shortly before an agent's first measurements.
func (in Incident) CanContinueAt(first time.Time) bool {
	return in.Until.IsZero() && first.Sub(in.Seen) < MaxInterruption
}

// Resume takes the previous agent's incidents of the last Retention. One that was active continues if the first
// measurements show its problem again.
func (m *Monitor) Resume(x trendbook.Identity, recent []Incident) {
	var active []Incident
	ended := map[string]state.Finding{}
	for _, in := range recent {
		if in.CanContinueAt(x.First) {
			active = append(active, in)
		}

		until := in.Interrupted().Until
		if until.After(ended[in.Kind].Until) {
			ended[in.Kind] = state.Finding{
				Kind: in.Kind, Severity: in.Severity.String(), Title: in.plain.Title, Digest: in.Digest,
				Since: in.Since, Recovered: until, Until: until,
			}
		}
	}

	m.interruptions.Store(x.Key, interruption{x.First, active})
	if len(ended) > 0 {
		m.earlier.Store(x.Key, ended)
	}
}

// addEarlier completes a diagnosis with the findings that ended under the previous agent. Like tracker.setRules, it
// omits the kinds that the policy adjusts.
func (m *Monitor) addEarlier(d *state.Diagnosis, key string, rules state.FindingRules, now time.Time) {
	stored, found := m.earlier.Load(key)
	if !found {
		return
	}

	for kind, f := range stored.(map[string]state.Finding) {
		known := slices.ContainsFunc(d.Findings, func(own state.Finding) bool { return own.Kind == kind })
		adjusted := slices.ContainsFunc(rules.List(), func(r state.FindingRule) bool { return r.Kind == kind })
		if !known && !adjusted && now.Sub(f.Until) < Retention {
			d.Findings = append(d.Findings, f)
		}
	}

	slices.SortFunc(d.Findings, func(a, b state.Finding) int { return cmp.Compare(a.Kind, b.Kind) })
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

	for key, stored := range m.earlier.Range {
		ended := slices.Collect(maps.Values(stored.(map[string]state.Finding)))
		if !slices.ContainsFunc(ended, func(f state.Finding) bool { return now.Sub(f.Until) < Retention }) {
			m.earlier.Delete(key)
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
			f.Since = ordering.Latest(f.Since, gap.end)
		default:
			in := gap.active[at]
			f.Since = in.Since
			f.SinceAtLeast = in.SinceAtLeast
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
