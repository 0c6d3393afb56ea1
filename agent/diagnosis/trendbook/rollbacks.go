package trendbook

import (
	"slices"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
)

const (
	// minCommitRate is above the transactions of the probe and of health checks, per second.
	minCommitRate = 5
	// minAttempts is the share of the usual transactions that clients must still attempt.
	minAttempts = 0.2
	// minPages is the fewest pages that one reading of the counters has for each call of a step, if calls read tables.
	minPages = 2
)

// WithheldRollbacks returns PostgreSQL's rollbacks in each point, with an estimate of those that it withholds. From
// version 15, a session publishes its counts only after it has read a table (pgstat_report_stat), which a statement
// that fails in the parser does not. Such failures show as requests that continue while commits and reads stop.
func WithheldRollbacks(points []trend.Summary) []uint64 {
	all := make([]uint64, len(points))
	var commitRates []float64
	var suspects []int
	var readsNothing bool
	for i := range points {
		p := &points[i]
		for _, c := range p.Reported.Codes {
			if c.Code == state.CodeRollback {
				all[i] = c.Count
			}
		}
		if rate := p.Rate(p.Activity.Commits); rate >= minCommitRate {
			commitRates = append(commitRates, rate)
		}

		if !attemptsInVain(p, all[i], commitRates) {
			suspects = nil
			readsNothing = false
			continue
		}

		// Not every step has a reading of the pages, so one that has few also confirms the earlier steps.
		pages := p.Activity.CacheHits + p.Activity.CacheMisses
		suspects = append(suspects, i)
		readsNothing = readsNothing || pages > 0 && pages < minPages*p.Total.Calls
		for ; readsNothing && len(suspects) > 0; suspects = suspects[1:] {
			s := &points[suspects[0]]
			all[suspects[0]] = s.Total.Calls - s.Activity.Commits
		}
	}
	return all
}

// attemptsInVain reports whether many unread requests end no transaction, and are not part of a long one. It sorts the
// earlier rates of commits.
func attemptsInVain(s *trend.Summary, rollbacks uint64, earlier []float64) bool {
	if !s.Activity.HasCommits || !s.ErrorsUnknown() || s.Rate(s.Activity.Commits+rollbacks) >= minCommitRate ||
		s.Sessions.Holder(state.HeldSnapshot) != nil || len(earlier) == 0 {
		return false
	}
	slices.Sort(earlier)
	return s.Rate(s.Total.Calls) >= max(2*minCommitRate, minAttempts*earlier[len(earlier)/2])
}
