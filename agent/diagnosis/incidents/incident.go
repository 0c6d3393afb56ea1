package incidents

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/explain"
)

const (
	// maxRecent limits the ended incidents of an instance in memory.
	maxRecent = 24
	// resumeWithin is how long after its end an incident can continue. Rules tolerate one step without the problem.
	resumeWithin = trend.Step
	// maxSplit is how far into a lock finding a new blocker starts a new incident. A hot row has one in every step.
	maxSplit = time.Minute
	// nearlyAsBad is the share of the worst harm from which a finding with more evidence describes an incident better.
	nearlyAsBad = 0.9
)

// Incident is one episode of a warning or critical finding, with the evidence from its worst moment. It identifies
// users and clients.
type Incident struct {
	explain.Finding
	// Detected is when the incident was first found, and Seen when it was last updated.
	Detected time.Time `json:",omitzero"`
	Seen     time.Time

	// plain is the finding as explained without statement texts, and chain the latest blocker chain.
	plain      explain.Finding
	chain      *state.Blocking
	statistics statistics
	plan       plan
}

// ID is unique for an instance, and does not change.
func (in Incident) ID() string {
	return fmt.Sprint(in.Since.UnixMilli(), "/", in.Kind, "/", in.Subject)
}

// WithoutTexts returns an incident of the Monitor without statement texts.
func (in Incident) WithoutTexts() Incident {
	in.Title = in.plain.Title
	in.Evidence = in.plain.Evidence
	in.Next = in.plain.Next
	in.Blocking = in.plain.Blocking
	in.Advice = in.plain.Advice
	in.ChainLines = in.plain.ChainLines
	in.Plan = nil
	return in
}

// Interrupted ends an incident that was active when it was last stored.
func (in Incident) Interrupted() Incident {
	if in.Until.IsZero() {
		in.Until = in.Seen
		in.Evidence = append(slices.Clip(in.Evidence), "recording stopped during this incident, so it may have lasted longer")
	}
	return in
}

func (in Incident) length() time.Duration { return cmp.Or(in.Until, in.Seen).Sub(in.Since) }

// Worst sorts incidents by descending severity and length, and returns the first n.
func Worst(all []Incident, n int) []Incident {
	slices.SortStableFunc(all, func(a, b Incident) int {
		return cmp.Or(cmp.Compare(b.Severity, a.Severity), cmp.Compare(b.length(), a.length()))
	})
	return all[:min(n, len(all))]
}

// matches reports whether f is the same problem at the same time.
func (in *Incident) matches(f *explain.Finding) bool {
	return in.Kind == f.Kind && in.Subject == f.Subject &&
		(in.Until.IsZero() || f.Since.Before(in.Until.Add(resumeWithin))) && (f.Until.IsZero() || !f.Until.Before(in.Since))
}

// isEffectOf reports whether an incident was recorded until f was recognized as its cause.
func (in *Incident) isEffectOf(f *explain.Finding) bool {
	return slices.Contains(f.Effects, in.Kind) && in.Blocking == nil && !in.Until.IsZero() && f.Severity >= explain.Warning &&
		f.Since.Sub(in.Since) <= trend.MaxGap && (f.Until.IsZero() || in.Until.Sub(f.Until) <= trend.MaxGap)
}

// WithoutEffects returns the incidents that no other explains.
func WithoutEffects(all []Incident) []Incident {
	return slices.DeleteFunc(slices.Clone(all), func(in Incident) bool {
		return slices.ContainsFunc(all, func(cause Incident) bool { return in.isEffectOf(&cause.Finding) })
	})
}

// hasNewBlocker reports whether f is a wait for another session, which started after this incident's last one.
func (in *Incident) hasNewBlocker(f *explain.Finding) bool {
	was := in.chain
	is := f.Blocking
	if was == nil || is == nil || !is.Time.Add(-is.Longest).After(was.Time) {
		return false
	}
	return was.Chain[0].ID != is.Chain[0].ID || was.Chain[0].Client != is.Chain[0].Client
}

// worsens reports whether f has evidence at least as serious as the incident's.
func (in *Incident) worsens(f *explain.Finding) bool {
	weight := func(b *state.Blocking) (confirmed int, waited time.Duration) {
		switch {
		case b == nil:
			return 0, 0
		case b.Guess:
			return 1, time.Duration(b.Waiting) * b.Longest
		}
		return 2, time.Duration(b.Waiting) * b.Longest
	}
	wasConfirmed, wasWaited := weight(in.Blocking)
	confirmed, waited := weight(f.Blocking)
	order := cmp.Or(cmp.Compare(confirmed, wasConfirmed), cmp.Compare(waited, wasWaited), cmp.Compare(f.Severity, in.Severity))
	if order != 0 {
		return order > 0
	}

	// Some causes are noticed late, such as a new plan.
	explainsMore := len(f.Evidence) > len(in.Evidence) && f.Harm > nearlyAsBad*in.Harm
	return explainsMore || cmp.Or(cmp.Compare(f.Harm, in.Harm), cmp.Compare(f.Charged, in.Charged)) >= 0
}

// overshadows reports whether the incident of an open finding was worse at an earlier moment. A lock wait is left as
// it is, because its title counts the sessions of its chain.
func (in *Incident) overshadows(f *explain.Finding) bool {
	open := in.Until.IsZero() && f.Until.IsZero() && f.Severity >= explain.Warning
	return open && in.Blocking == nil && f.Blocking == nil && in.Digest == f.Digest && in.matches(f) && !in.worsens(f)
}

// episodes are the recent incidents of one instance, oldest first.
type episodes []Incident

// observe returns the episodes with the findings of one diagnosis. plain returns the same findings without texts.
func (e episodes) observe(findings []explain.Finding, plain func() []explain.Finding, now time.Time) episodes {
	e = slices.Clone(e)
	for i := range findings {
		f := &findings[i]
		if f.Severity < explain.Warning {
			continue
		}

		in := e.incidentFor(f, now)
		if in == nil {
			continue
		}
		if in.worsens(f) {
			in.plain = plain()[i]
			in.Title = f.Title
			in.Evidence = f.Evidence
			in.Next = f.Next
			in.Blocking = f.Blocking
			if in.Digest != f.Digest {
				in.Statistics = nil
				in.Plan = nil
			}

			in.User = f.User
			in.Application = f.Application
			in.Digest = f.Digest
			in.Advice = f.Advice
			in.Cause = f.Cause
			in.ChainLines = f.ChainLines
			in.Charged = f.Charged
			in.Unexplained = f.Unexplained
			in.Harm = f.Harm
		}

		in.Effects = slices.Compact(slices.Sorted(slices.Values(slices.Concat(in.Effects, f.Effects))))
		in.Severity = max(in.Severity, f.Severity)
		in.Until = f.Until
		in.Seen = now
		in.chain = cmp.Or(f.Blocking, in.chain)
		in.Latest = f.Latest
	}
	return e
}

// withWorstTitles gives open findings the titles of their incidents, unless they have eased to a lower severity.
func (e episodes) withWorstTitles(findings []explain.Finding) []explain.Finding {
	findings = slices.Clone(findings)
	for i := range findings {
		f := &findings[i]
		at := slices.IndexFunc(e, func(in Incident) bool { return in.Severity == f.Severity && in.overshadows(f) })
		if at >= 0 {
			f.Title = e[at].Title
		}
	}
	return findings
}

// incidentFor returns the incident that f starts or updates, or nil.
func (e *episodes) incidentFor(f *explain.Finding, now time.Time) *Incident {
	// The evidence of an ended finding fades as it leaves the window.
	faded := !f.Until.IsZero() && now.Sub(f.Until) > endDelay
	fresh := Incident{Finding: *f, Detected: now}
	for i := len(*e) - 1; i >= 0; i-- {
		in := &(*e)[i]
		if !in.matches(f) {
			continue
		}
		if in.hasNewBlocker(f) && in.Since.Sub(f.Since) < maxSplit {
			in.Until = in.chain.Time.Add(time.Second)
			fresh.Since = f.Blocking.Time.Add(-f.Blocking.Longest)
			fresh.SinceAtLeast = false
			break
		}

		if !in.Until.IsZero() && !f.Until.IsZero() && (faded || !f.Until.After(in.Until)) {
			return nil
		}
		return in
	}

	if faded {
		return nil
	}

	*e = append(*e, fresh)
	return &(*e)[len(*e)-1]
}

// expire returns the episodes after ending those that were not seen now, without the old ones.
func (e episodes) expire(now time.Time) (kept episodes) {
	for i, in := range e {
		if in.Until.IsZero() && !in.Seen.Equal(now) {
			in.Until = in.Seen
			if in.Latest.After(in.Since) {
				in.Until = in.Latest
			}
		}
		if in.Until.IsZero() || now.Sub(in.Seen) < Retention && len(e)-i <= maxRecent {
			kept = append(kept, in)
		}
	}
	return kept
}
