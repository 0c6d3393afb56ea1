package explain

import (
	"slices"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/diagnosis/advice"
	"github.com/mooring-dev/mooring/agent/diagnosis/ledger"
	"github.com/mooring-dev/mooring/agent/diagnosis/period"
	"github.com/mooring-dev/mooring/agent/diagnosis/symptom"
	"github.com/mooring-dev/mooring/agent/diagnosis/wording"
)

// KindNeighbor is the kind of a finding that names a noisy neighbor.
const KindNeighbor = "noisy-neighbor"

const kindSuspect = "suspected-neighbor"

// WithNeighbors adds the noisy neighbors in the page's window, and charges them with the waits that they cause. They
// name pods of other namespaces, so the result is only for the node's administrators.
func (p Page) WithNeighbors(s *state.Isolation) Page { return p.withNeighbors(s, true) }

// WithAnonymousNeighbors is like WithNeighbors, but reveals neither a neighbor's name nor its usage or grade.
func (p Page) WithAnonymousNeighbors(s *state.Isolation) Page { return p.withNeighbors(s, false) }

func (p Page) withNeighbors(s *state.Isolation, named bool) Page {
	if s == nil {
		return p
	}

	var neighbors []Finding
	for _, n := range p.episodesOf(s.Neighbors, named) {
		f := Finding{Kind: kindSuspect, Subject: string(n.Resource), Since: n.Since, Until: n.Until}
		if !n.Suspected {
			f.Kind = KindNeighbor
			f.Harm = period.AtRisk().Exposed
			f.Cause = Cause{"neighbor", f.Subject}
		}
		f.Severity = severityOf(f.Harm)
		f.Title, f.Evidence = wording.Neighbor(n, named)
		f.advise(p.reader, advice.ForNeighbor(n.Resource, named))
		neighbors = append(neighbors, f)
	}

	p.Findings = slices.Concat(p.Findings, neighbors)
	if neighbors != nil {
		p.Findings = chargeNeighbors(p.Findings)
	}

	for _, c := range s.Causes {
		if !c.Since.After(p.To) {
			f := Finding{Kind: string(c.Kind), Severity: Notice, Since: c.Since, Subject: string(c.Resource)}
			f.Title = wording.WaitCause(c)
			f.Evidence = []string{c.Evidence}
			f.advise(p.reader, advice.ForWaitCause[c.Kind])
			p.Findings = append(p.Findings, f)
		}
	}
	return p
}

// episodesOf returns the neighbors of the window, the latest first. It joins those that a reader cannot tell apart.
func (p Page) episodesOf(all []state.NoisyNeighbor, named bool) (joined []state.NoisyNeighbor) {
	for _, n := range slices.SortedStableFunc(slices.Values(all), lastEndFirst) {
		i := slices.IndexFunc(joined, func(o state.NoisyNeighbor) bool {
			same := o.Resource == n.Resource && o.Suspected == n.Suspected && (!named || o.Pod == n.Pod)
			return same && (n.Until.IsZero() || !n.Until.Before(o.Since))
		})
		switch {
		case !n.Until.IsZero() && n.Until.Before(p.From) || n.Since.After(p.To):
		case i < 0:
			joined = append(joined, n)
		case n.Since.Before(joined[i].Since):
			joined[i].Since = n.Since
		}
	}
	return joined
}

// lastEndFirst puts the active neighbors before all others.
func lastEndFirst(a, b state.NoisyNeighbor) int {
	if a.Until.IsZero() || b.Until.IsZero() {
		return a.Until.Compare(b.Until)
	}
	return b.Until.Compare(a.Until)
}

// chargeNeighbors continues the ledger beyond the instance, for the ongoing problems.
func chargeNeighbors(all []Finding) (causes []Finding) {
	var booked []*symptom.Symptom
	for _, f := range all {
		s := &symptom.Symptom{Comparison: &period.Comparison{}, Loss: period.Loss{Seconds: f.Charged, Failures: f.failures}}
		switch {
		case !f.Until.IsZero() || f.Severity == Notice || symptom.IsOwn(f.Cause.Holder):
		case f.Kind == KindNeighbor:
			s.Holds = symptom.SharedAccounts[state.SharedResource(f.Subject)]
		default:
			s.Account = symptom.Account(f.Cause.Resource)
		}
		booked = append(booked, s)
	}

	for _, e := range ledger.Charge(booked) {
		f := all[slices.Index(booked, e.Symptom)]
		f.Charged = e.Charged.Seconds
		f.failures = e.Charged.Failures
		for _, s := range e.Effects {
			effect := all[slices.Index(booked, s)]
			f.Severity = max(f.Severity, effect.Severity)
			f.Harm = max(f.Harm, effect.Harm)
			f.Unexplained = effect.Unexplained
			f.Effects = slices.Concat(f.Effects, []string{effect.Kind}, effect.Effects)
			f.Evidence = slices.Concat(f.Evidence, []string{wording.Effect(effect.Title)}, effect.Evidence)
		}
		causes = append(causes, f)
	}

	sortFindings(causes)
	return causes
}
