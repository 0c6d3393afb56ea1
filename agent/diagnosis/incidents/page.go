package incidents

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/diagnosis/explain"
)

const (
	// maxAdded limits the incidents that WithIncidents adds to a page.
	maxAdded = 20
	// longIncident is the length from which an incident's worst moment may say little about a window.
	longIncident = 30 * time.Minute
)

// WithIncidents completes a page that ends now with the incidents of its window. By itself, a page has only the latest
// episode of each rule, with times and evidence as coarse as its steps.
func WithIncidents(p explain.Page, incidents []Incident) explain.Page {
	p.Findings = slices.Clone(p.Findings)
	incidents = WithoutEffects(incidents)
	slices.Reverse(incidents)
	for i := range p.Findings {
		f := &p.Findings[i]
		incidents = slices.DeleteFunc(incidents, func(in Incident) bool { return in.isEffectOf(f) })
		at := slices.IndexFunc(incidents, func(in Incident) bool {
			return in.matches(f) && !in.hasNewBlocker(f) && !in.isOutlastedBy(f)
		})
		if at < 0 || f.Severity < explain.Warning && f.Until.IsZero() && !f.Silenced { // a notice continues no incident
			continue
		}
		switch in := incidents[at]; {
		case f.Kind == explain.KindNeighbor: // it has exact times, and may name the pod
		case f.Until.IsZero():
			f.Since = in.Since
			f.SinceAtLeast = in.SinceAtLeast
			if in.overshadows(f) {
				in.lendWorst(f, "now")
			}
		case in.length() > longIncident:
			f.Since = in.Since
			f.SinceAtLeast = in.SinceAtLeast
			f.Until = in.Until
			in.lendWorst(f, "in this window")
		default:
			in.Until = cmp.Or(in.Until, f.Until)
			*f = in.Finding
		}
		incidents = slices.Delete(incidents, at, at+1)
	}

	p, incidents = worstOf(p, incidents)
	for _, in := range incidents {
		// What the page itself finds wrong now stays first.
		at := len(p.Findings)
		for ; at > 0; at-- {
			if f := &p.Findings[at-1]; f.Severity >= in.Severity || f.Severity >= explain.Warning && f.Until.IsZero() {
				break
			}
		}
		p.Findings = slices.Insert(p.Findings, at, in.Finding)
	}
	for i := range p.Findings {
		if f := &p.Findings[i]; !f.Until.IsZero() {
			p.Retire(f)
		}
	}
	return p
}

// lendWorst gives a finding the severity and the title that lists show for its incident. Its own become evidence.
func (in *Incident) lendWorst(f *explain.Finding, when string) {
	if f.Title == in.Title && f.Severity == in.Severity {
		return
	}

	own := fmt.Sprintf("that was its worst; %s (%s): %s", when, f.Severity, f.Title)
	f.Evidence = slices.Insert(slices.Clone(f.Evidence), f.ChainLines, own)
	f.Title = in.Title
	f.Severity = in.Severity
}

// worstOf returns the incidents for which a page has space, and notes on it how many are left out.
func worstOf(p explain.Page, incidents []Incident) (explain.Page, []Incident) {
	if n := len(incidents) - maxAdded; n > 0 {
		p.NotMeasured = append(slices.Clip(p.NotMeasured), fmt.Sprintf("%d smaller incidents are not shown: choose a shorter window", n))
	}
	return p, Worst(incidents, maxAdded)
}

// isOutlastedBy reports whether f is a lock wait that continues after the incident's blocker has ended.
func (in *Incident) isOutlastedBy(f *explain.Finding) bool {
	return f.Until.IsZero() && !in.Until.IsZero() && in.Blocking != nil && f.Blocking == nil
}
