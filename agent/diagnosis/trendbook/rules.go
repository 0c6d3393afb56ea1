package trendbook

import (
	"slices"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/locktree"
)

// These are the kinds and default thresholds of package explain's findings about one session.
const (
	kindLock           = "lock-shaped-wait"
	lastingLock        = 5 * time.Second
	kindTransaction    = "old-transaction"
	lastingTransaction = 5 * time.Minute
)

// SeverityFor returns the severity of the first rule for a kind of finding that a session causes, or "". An unknown
// user, application or digest matches no rule that names one.
func SeverityFor(rules []state.FindingRule, kind string, s state.Session) string {
	for _, r := range rules {
		if r.Kind == kind && strings.HasPrefix(s.Digest, r.Digest) &&
			(r.User == "" || r.User == s.User) && (r.Application == "" || r.Application == s.Application) {
			return r.Severity
		}
	}
	return ""
}

// withoutExcused omits the blockers and old transactions that the policy excuses while there are others, because a
// step keeps only the worst of each.
func withoutExcused(in *state.InstanceStatus) *state.InstanceStatus {
	if in.Declared == nil || in.Declared.FindingRules == "" || in.Sessions == nil {
		return in
	}

	rules := in.Declared.FindingRules.List()
	out := *in
	s := *in.Sessions
	excused := func(kind string, x state.Session) bool {
		severity := SeverityFor(rules, kind, x)
		return severity == state.Silenced || severity == "notice"
	}
	old := func(x state.Session) bool { return x.TransactionAge >= lastingTransaction }
	others := slices.DeleteFunc(slices.Clone(s.List), func(x state.Session) bool { return old(x) && excused(kindTransaction, x) })
	if slices.ContainsFunc(others, old) {
		s.List = others
	}

	if b := s.Blocking; b != nil {
		rest := state.Blocking{Time: b.Time, Guess: b.Guess, Waiting: b.Waiting}
		for _, tree := range locktree.Trees(b.Chain) {
			if excused(kindLock, tree[0].Session) {
				rest.Waiting -= locktree.Waiting(tree)
				continue
			}
			rest.Chain = append(rest.Chain, tree...)
			for _, l := range tree[1:] {
				rest.Longest = min(b.Longest, max(rest.Longest, l.Age))
			}
		}

		if rest.Longest >= lastingLock && len(rest.Chain) < len(b.Chain) {
			s.Blocking = &rest
			s.Notes = append(slices.Clip(s.Notes), "more blockers, which the policy's spec.findings excuses")
		}
	}

	out.Sessions = &s
	return &out
}
