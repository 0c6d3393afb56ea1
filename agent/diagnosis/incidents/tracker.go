package incidents

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/ordering"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/diagnosis/explain"
)

const (
	// A finding ends when it has been absent for endDelay. If it returns within Retention, it is probably
	// periodic, and recurringEndDelay applies.
	endDelay          = 2 * time.Minute
	recurringEndDelay = 15 * time.Minute
	// Retention is also how long a finding is reported after its end.
	Retention = time.Hour
	// A critical finding that has been only a warning for easeDelay becomes one, so that its alert ends.
	easeDelay = 5 * time.Minute
)

// tracker has the findings of one instance by kind. They start immediately, because explain already requires a
// minimum duration.
type tracker struct {
	byKind map[string]*tracked
	// silenced has the time at which each kind was last seen silenced.
	silenced map[string]time.Time
	leading  string
	rules    state.FindingRules
}

type tracked struct {
	state.Finding
	severity explain.Severity
	// lastWorst is when it was last seen with this severity.
	lastSeen, lastWorst time.Time
	endDelay            time.Duration
}

func newTracker() *tracker {
	return &tracker{byKind: map[string]*tracked{}, silenced: map[string]time.Time{}}
}

func (t *tracker) empty() bool { return len(t.byKind)+len(t.silenced) == 0 }

// observe takes the findings of a diagnosis, most important first.
func (t *tracker) observe(findings []explain.Finding, rules state.FindingRules, now time.Time) {
	t.setRules(rules)
	var leading string
	for _, f := range findings {
		seen := cmp.Or(f.Until, now)
		if now.Sub(seen) >= endDelay {
			continue
		}
		if f.Silenced {
			t.silenced[f.Kind] = ordering.Latest(t.silenced[f.Kind], seen)
		}
		if f.Severity < explain.Warning {
			continue
		}

		x := t.byKind[f.Kind]
		switch {
		case x == nil:
			x = &tracked{Finding: state.Finding{Kind: f.Kind, Since: f.Since}, endDelay: endDelay}
		case !x.Until.IsZero():
			x = &tracked{Finding: state.Finding{Kind: f.Kind, Since: ordering.Latest(f.Since, x.Until)}, endDelay: recurringEndDelay}
		}
		if f.Severity > x.severity || seen.Sub(x.lastWorst) >= easeDelay {
			x.severity = f.Severity
			x.Severity = f.Severity.String()
			x.Title = f.Title
			x.Digest = f.Digest
		}

		if f.Severity == x.severity && seen.After(x.lastWorst) {
			if seen.Minute() != x.lastWorst.Minute() { // each new title costs a write of the policy's status
				x.Title = f.Title
				x.Digest = f.Digest
			}
			x.lastWorst = seen
		}

		t.byKind[f.Kind] = x
		x.lastSeen = ordering.Latest(x.lastSeen, seen)
		leading = cmp.Or(leading, f.Kind)
	}

	t.leading = cmp.Or(leading, t.leading)
	t.markRecovered(findings)
	for _, f := range findings {
		for _, kind := range f.Effects {
			reported := slices.ContainsFunc(findings, func(o explain.Finding) bool {
				return o.Kind == kind && o.Severity >= explain.Warning
			})
			replaced := !reported && f.Until.IsZero() && (f.Severity >= explain.Warning || f.Silenced)
			if x := t.byKind[kind]; replaced && x != nil && x.endDelay == endDelay { // only once, so that it cannot flap
				x.Until = x.lastSeen
			}
		}
	}
}

// markRecovered closes the findings whose problems have ended, although their alerts continue.
func (t *tracker) markRecovered(findings []explain.Finding) {
	isOpen := func(f explain.Finding) bool { return f.Severity >= explain.Warning && f.Until.IsZero() }
	for kind, x := range t.byKind {
		x.Recovered = x.lastSeen
		if slices.ContainsFunc(findings, func(f explain.Finding) bool { return f.Kind == kind && isOpen(f) }) {
			x.Recovered = time.Time{}
		}
	}
	if i := slices.IndexFunc(findings, isOpen); i >= 0 {
		t.leading = findings[i].Kind
	}
}

// setRules forgets the kinds that changed rules concern, so that the change applies without any delay.
func (t *tracker) setRules(rules state.FindingRules) {
	if rules == t.rules {
		return
	}
	for _, r := range append(t.rules.List(), rules.List()...) {
		delete(t.byKind, r.Kind)
		delete(t.silenced, r.Kind)
	}
	t.rules = rules
}

func (t *tracker) expire(now time.Time) {
	maps.DeleteFunc(t.silenced, func(_ string, seen time.Time) bool { return now.Sub(seen) >= endDelay })
	for kind, x := range t.byKind {
		if absent := now.Sub(x.lastSeen); absent >= Retention {
			delete(t.byKind, kind)
		} else if absent >= x.endDelay {
			x.Until = x.lastSeen
		}
	}
}

func (t *tracker) diagnosis(evidence state.Verdict) *state.Diagnosis {
	d := &state.Diagnosis{Leading: t.leading, Silenced: slices.Sorted(maps.Keys(t.silenced))}
	for _, kind := range slices.Sorted(maps.Keys(t.byKind)) {
		d.Findings = append(d.Findings, t.byKind[kind].Finding)
	}
	d.Verdict = explain.WithFindings(evidence, t.problem(), len(d.Silenced) > 0)
	d.Verdict.Measured = "" // figures would change the status in every step
	return d
}
