package incidents

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/explain"
)

// maxBackdating is how long before its detection a problem counts as found. A finding needs 30 seconds of it.
const maxBackdating = time.Minute

// noEvidence leads to a period that has the evidence of an incident.
func noEvidence(in *Incident) string {
	const outside = "its evidence is from outside this period: "
	if in.Until.IsZero() {
		return outside + "it continues, so diagnose without --at shows it"
	}

	const margin = time.Minute
	end := in.Until.Add(margin).Truncate(time.Second)
	if in.Seen.Before(end) { // the end of a period cannot be in the future
		end = in.Seen
	}
	minutes := int((end.Sub(in.Since) + 2*margin).Minutes())
	return outside + fmt.Sprintf("diagnose --at %s --since %dm shows the whole incident", end.UTC().Format(time.RFC3339), minutes)
}

// recordProblems adds the findings of a diagnosis to the judgments of the steps that show them.
func (m *Monitor) recordProblems(id string, findings []explain.Finding, now time.Time) {
	if !slices.ContainsFunc(findings, matters) {
		return
	}

	m.trends.Judge(id, now.Add(-maxBackdating), func(s *trend.Summary) trend.Judgment {
		j := s.Judgment
		for i := range findings {
			f := &findings[i]
			switch {
			case !overlaps(s, f.Since, cmp.Or(f.Until, f.Latest)):
			case f.Silenced:
				j = j.Plus(trend.Judgment{Evidence: explain.SilencedVerdict, Lasting: true})
			case f.Severity >= explain.Warning && j.Problem(f.Kind, f.Subject) == nil:
				p := trend.Problem{Kind: f.Kind, Subject: f.Subject, Title: f.Title, Digest: f.Digest, Severity: int(f.Severity)}
				j = j.Plus(trend.Judgment{Problems: []trend.Problem{p}})
			}
		}
		return j
	})
}

func matters(f explain.Finding) bool { return f.Severity >= explain.Warning || f.Silenced }

// overlaps reports whether a step has a part of a period. An until of zero leaves it open.
func overlaps(s *trend.Summary, since, until time.Time) bool {
	return s.End().After(since) && (until.IsZero() || s.Start.Before(until))
}

// pastPeriod is the diagnosis of a past period as it is today, with the steps of that period.
type pastPeriod struct {
	explain.Page
	steps []trend.Summary
}

// AsFound gives the page of a past period the problems that were found then. Today's diagnosis has other steps, other
// rules and another baseline, so it contributes only notices and evidence.
func AsFound(page explain.Page, points []trend.Summary, incidents []Incident) explain.Page {
	p := pastPeriod{Page: page}
	for i := range points {
		if overlaps(&points[i], page.From, page.To) {
			p.steps = append(p.steps, points[i])
		}
	}
	incidents = slices.DeleteFunc(slices.Clone(incidents), func(in Incident) bool {
		foundLater := !in.Detected.Add(-maxBackdating).Before(page.To)
		return foundLater && in.Kind != explain.KindRestart // an outage is found when the server returns
	})

	var shown []Incident
	page, shown = worstOf(page, WithoutEffects(incidents))
	var found []explain.Finding
	for i := range shown {
		found = append(found, p.findingOf(&shown[i]))
	}
	found = append(found, p.withoutIncident(incidents)...)
	for i := range found {
		if f := &found[i]; !f.Until.IsZero() {
			p.Retire(f)
		}
	}
	page.Findings = append(found, p.remainder(found)...)
	slices.SortStableFunc(page.Findings, func(a, b explain.Finding) int {
		return cmp.Or(cmp.Compare(b.Severity, a.Severity), cmp.Compare(p.rank(&a), p.rank(&b)))
	})
	return page
}

// rank is the position of a finding's kind in the diagnosis, which puts the most important cause first.
func (p *pastPeriod) rank(f *explain.Finding) int {
	if i := slices.IndexFunc(p.Findings, func(o explain.Finding) bool { return o.Kind == f.Kind }); i >= 0 {
		return i
	}
	return len(p.Findings)
}

// judged merges the judgments of the steps that overlap a part of the period. complete is false if one is missing.
func (p *pastPeriod) judged(since, until time.Time) (j trend.Judgment, complete bool) {
	complete = true
	for i := range p.steps {
		if s := &p.steps[i]; overlaps(s, since, until) {
			j = j.Plus(s.Judgment)
			complete = complete && s.Judgment.Known()
		}
	}
	return j, complete
}

// findingOf returns an incident as the period shows it. The stored evidence is that of its worst moment.
func (p *pastPeriod) findingOf(in *Incident) explain.Finding {
	at := slices.IndexFunc(p.Findings, func(f explain.Finding) bool { return in.matches(&f) })
	if at >= 0 && in.Kind == explain.KindNeighbor { // it has exact times, and may name the pod
		return p.Findings[at]
	}
	startsInside := !in.Since.Before(p.From)
	if startsInside && !in.Until.IsZero() && !in.Until.After(p.To) {
		return in.Finding
	}

	f := explain.Finding{
		Kind: in.Kind, Subject: in.Subject, Title: in.Title, Digest: in.Digest, Cause: in.Cause, Evidence: []string{noEvidence(in)},
	}
	if at >= 0 {
		f = p.Findings[at]
		f.Silenced = false
	}
	f.Since = in.Since
	f.SinceAtLeast = in.SinceAtLeast
	f.Until = in.Until
	f.Severity = in.Severity
	f.Advice = in.Advice
	f.Next = in.Next

	then, _ := p.judged(in.Since, in.Until)
	if problem := then.Problem(in.Kind, in.Subject); problem != nil {
		f.Title = problem.Title
		f.Severity = explain.Severity(problem.Severity)
	}
	if startsInside && f.Digest == in.Digest { // both are read when an incident starts
		f.Plan = in.Plan
		f.Statistics = in.Statistics
	}
	return f
}

// withoutIncident returns the problems that only the steps record, as when the history on disk is turned off.
func (p *pastPeriod) withoutIncident(incidents []Incident) (found []explain.Finding) {
	then, _ := p.judged(p.From, p.To)
	for _, x := range then.Problems {
		if slices.ContainsFunc(incidents, func(in Incident) bool { return in.Kind == x.Kind && in.Subject == x.Subject }) {
			continue
		}
		in := Incident{Finding: explain.Finding{Kind: x.Kind, Subject: x.Subject, Digest: x.Digest}}
		for i := range p.steps {
			if s := &p.steps[i]; s.Judgment.Problem(x.Kind, x.Subject) != nil {
				in.Since = cmp.Or(in.Since, s.Start)
				in.Until = s.End()
			}
		}

		f := in.Finding
		if at := slices.IndexFunc(p.Findings, func(o explain.Finding) bool { return in.matches(&o) }); at >= 0 {
			f = p.Findings[at]
		}
		f.Title = x.Title
		f.Severity = explain.Severity(x.Severity)
		f.Until = cmp.Or(f.Until, in.Until)
		found = append(found, f)
	}
	return found
}

// remainder returns what else the diagnosis has found: notices, and the problems of steps that were never judged.
func (p *pastPeriod) remainder(found []explain.Finding) (rest []explain.Finding) {
	for _, f := range p.Findings {
		repeats := func(o explain.Finding) bool { return (&Incident{Finding: o}).matches(&f) }
		_, judged := p.judged(f.Since, f.Until)
		if slices.ContainsFunc(found, repeats) || judged && f.Severity >= explain.Warning {
			continue
		}
		f.Silenced = f.Silenced && !judged
		p.Retire(&f) // it is not known to continue
		rest = append(rest, f)
	}
	return rest
}
