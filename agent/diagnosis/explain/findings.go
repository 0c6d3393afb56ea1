package explain

import (
	"cmp"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/diagnosis/advice"
	"github.com/mooring-dev/mooring/agent/diagnosis/ledger"
	"github.com/mooring-dev/mooring/agent/diagnosis/period"
	"github.com/mooring-dev/mooring/agent/diagnosis/symptom"
	"github.com/mooring-dev/mooring/agent/diagnosis/threshold"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
	"github.com/mooring-dev/mooring/agent/diagnosis/wording"
)

// severityOf is the only source of a severity, other than the policy.
func severityOf(harm float64) Severity {
	switch {
	case harm >= threshold.HarmCritical.Value():
		return Critical
	case harm >= threshold.HarmWarning.Value():
		return Warning
	}
	return Notice
}

// findingsOf returns one finding for each cause, the most important first.
func findingsOf(v *period.View, reader advice.Reader) (all []Finding, departure Departure) {
	rules := v.History.Rules.List()
	ruled := func(s *symptom.Symptom) Severity {
		who := state.Session{User: s.Session.User, Application: s.Session.Application, Digest: s.Digest}
		return ruleSeverities[trendbook.SeverityFor(rules, s.Kind, who)]
	}
	var symptoms []*symptom.Symptom
	texts := map[*symptom.Symptom]*wording.Text{}
	for _, detect := range catalog {
		detect(v, func(s *symptom.Symptom, t *wording.Text) {
			s.Excused = ruled(s) == Notice
			symptoms = append(symptoms, s)
			texts[s] = t
		})
	}

	for _, e := range ledger.Settle(symptoms) {
		f := findingOf(&e)
		f.Title, f.Evidence = wording.Finding(&e, texts)
		f.Next = reader.Next(e.Advice)
		f.ChainLines = texts[e.Symptom].ChainLines
		for _, effect := range e.Effects {
			f.Severity = max(f.Severity, ruled(effect))
		}

		f.adjust(rules)
		departure.add(&e, &f)
		if !v.Identify {
			f.User = ""
			f.Application = ""
			f.Blocking = nil
		}
		all = append(all, f)
	}

	sortFindings(all)
	departure.Returned = v.HasReturned()
	return all, departure
}

func findingOf(e *ledger.Entry) Finding {
	f := Finding{
		Kind: e.Kind, Subject: e.Subject, Digest: e.Digest, Advice: e.Advice,
		Since: e.Since, SinceAtLeast: e.SinceAtLeast, Until: e.Until, Latest: e.End().End(),
		User: e.Session.User, Application: e.Session.Application, Blocking: e.Chain,
		Cause:    Cause{Holder: e.Holder, Resource: string(e.Account)},
		Severity: severityOf(e.Harm.Share()), Harm: e.Harm.Share(), Charged: e.Charged.Seconds, Unexplained: e.Unexplained,
		failures: e.Charged.Failures, impact: e.Load,
	}
	for _, effect := range e.Effects {
		if effect.Kind != f.Kind && !slices.Contains(f.Effects, effect.Kind) {
			f.Effects = append(f.Effects, effect.Kind)
		}
	}
	return f
}

// sortFindings ranks the findings of one severity by what is charged to them, with those that have ended last.
func sortFindings(all []Finding) {
	ended := func(f *Finding) int { return f.Until.Compare(time.Time{}) }
	weight := func(f *Finding) float64 { return period.Loss{Seconds: f.Charged, Failures: f.failures}.Weight() }
	slices.SortStableFunc(all, func(a, b Finding) int {
		return cmp.Or(
			cmp.Compare(b.Severity, a.Severity), cmp.Compare(ended(&a), ended(&b)), cmp.Compare(weight(&b), weight(&a)),
			cmp.Compare(b.Harm, a.Harm), cmp.Compare(b.impact, a.impact))
	})
}

// changesOf lists the changes of the window in the order of time.
func changesOf(v *period.View, findings []Finding) []state.Change {
	all := slices.Clone(v.Window.Changes)
	for _, f := range findings {
		if f.Severity < Warning {
			continue
		}
		for _, c := range v.Arrivals(f.Since) {
			if c.Time.After(v.From) && !slices.Contains(all, c) {
				all = append(all, c)
			}
		}
	}

	for i := range all {
		all[i].Detail = v.ChangeText(all[i])
	}

	slices.SortStableFunc(all, func(a, b state.Change) int { return a.Time.Compare(b.Time) })
	return all
}
