package trend

import (
	"slices"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// Judgment is what the continuous diagnosis found in an interval. Merging steps blurs their measurements, but keeps
// this, so that the verdict about a past period does not change.
type Judgment struct {
	// Evidence is the verdict apart from problems. It is zero if the interval was not judged.
	Evidence state.Verdict
	// Lasting is true if Evidence is a doubt that has lasted long enough to decide the verdict of any period.
	Lasting bool
	// Problems has the warnings and critical findings, one for each kind and subject. It is shared.
	Problems []Problem
}

// Problem is a finding without its evidence. It names no user, client or statement text.
type Problem struct {
	Kind, Subject, Title, Digest string
	// Severity is an explain.Severity.
	Severity int
}

// Known reports whether the interval was judged.
func (j Judgment) Known() bool { return j.Evidence.Value != "" }

// Problem returns the problem of a kind and subject, or nil.
func (j Judgment) Problem(kind, subject string) *Problem {
	for i := range j.Problems {
		if p := &j.Problems[i]; p.Kind == kind && p.Subject == subject {
			return p
		}
	}
	return nil
}

// Plus adds the judgment of the next interval. The result does not depend on how intervals are grouped.
func (j Judgment) Plus(next Judgment) Judgment {
	if next.weight() > j.weight() {
		j.Evidence = next.Evidence
		j.Lasting = next.Lasting
	}

	if len(next.Problems) > 0 {
		j.Problems = slices.Clone(j.Problems)
	}
	for _, p := range next.Problems {
		switch known := j.Problem(p.Kind, p.Subject); {
		case known == nil:
			j.Problems = append(j.Problems, p)
		case p.Severity >= known.Severity:
			*known = p
		}
	}
	return j
}

// weight ranks the evidence. A brief doubt counts only if nothing shows health.
func (j Judgment) weight() int {
	switch {
	case j.Lasting:
		return 3
	case j.Evidence.Value == state.VerdictHealthy:
		return 2
	case j.Known():
		return 1
	}
	return 0
}
