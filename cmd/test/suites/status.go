package main

import (
	"cmp"
	"slices"
	"time"
)

// status is what the recorded results say about a suite in the current work tree.
type status struct {
	suite
	fingerprint string
	// missing names the needs that are not met.
	missing []string
	// last is the newest valid result or, without one, the newest outdated one.
	last *result
	// failures counts the valid results that failed, so that a pass on a later attempt does not hide them.
	failures int
	// estimate is the duration of the last pass, or else that in the table.
	estimate time.Duration
}

func statusOf(s suite, tree checkout, files snapshot, results []result) status {
	st := status{suite: s, estimate: s.duration()}
	var identities []string
	for _, n := range s.needs {
		identity, met := n.check(tree)
		if !met {
			st.missing = append(st.missing, n.name)
		}
		identities = append(identities, identity)
	}

	st.fingerprint = files.fingerprint(s, identities)
	for _, r := range results {
		if r.Suite != s.name {
			continue
		}

		valid := r.Fingerprint == st.fingerprint
		if valid || !st.valid() {
			st.last = &r
		}
		if r.Passed {
			st.estimate = r.duration()
		} else if valid {
			st.failures++
		}
	}
	return st
}

func (s status) valid() bool  { return s.last != nil && s.last.Fingerprint == s.fingerprint }
func (s status) passed() bool { return s.valid() && s.last.Passed }

// pending lists the suites without a valid pass. Known failures come last, so that a resumed run makes progress.
func pending(all []status) []status {
	rest := slices.DeleteFunc(slices.Clone(all), status.passed)
	slices.SortStableFunc(rest, func(a, b status) int { return cmp.Compare(a.failures, b.failures) })
	return rest
}

func timeFor(rest []status) time.Duration {
	var total time.Duration
	for _, s := range rest {
		total += s.estimate
	}
	return total
}
