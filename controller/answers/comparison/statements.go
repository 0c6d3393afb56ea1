package comparison

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
	"github.com/mooring-dev/mooring/controller/api/query"
)

const (
	// maxPerTrend limits the statements of a report.
	maxPerTrend = 15
	// quotedBytes is the length of a statement in a message.
	quotedBytes = 80
)

// statementSum is a statement on all groups of a role in which it has one trend.
type statementSum struct {
	query.StatementChange
	before  cost
	after   cost
	added   float64
	verdict query.Verdict
	doubt   string
}

// summarize returns the statements in the order of a report.
func (c *comparison) summarize(all []*judged) []*statementSum {
	type key struct {
		digest string
		role   string
		trend  query.Trend
	}
	byKey := map[key]*statementSum{}

	var sums []*statementSum
	for _, j := range all {
		if j.trend == "" {
			continue
		}

		k := key{j.digest, j.group.Role, j.trend}
		if byKey[k] == nil {
			byKey[k] = c.newSum(j)
			sums = append(sums, byKey[k])
		}
		byKey[k].add(j)
	}

	for _, s := range sums {
		s.Before = s.before.describe(c.before.group(s.Groups[0]).seconds(), c.before.all.errorsKnown())
		s.After = s.after.describe(c.after.group(s.Groups[0]).seconds(), c.after.all.errorsKnown())
		if slices.Contains([]query.Trend{query.TrendSlower, query.TrendUncertain, query.TrendUsual, query.TrendFaster}, s.Trend) {
			s.Cause = s.mainCause().String()
		}
	}

	slices.SortStableFunc(sums, compareSums)
	return sums
}

func (c *comparison) newSum(j *judged) *statementSum {
	return &statementSum{
		verdict: query.AsGood,
		StatementChange: query.StatementChange{
			Digest:       j.digest,
			Text:         cmp.Or(c.after.statements[j.digest].GetText(), c.before.statements[j.digest].GetText()),
			FormerDigest: j.former,
			FormerText:   c.before.statements[j.former].GetText(),
			Trend:        j.trend,
		},
	}
}

func (s *statementSum) add(j *judged) {
	if !slices.Contains(s.Groups, j.group) {
		s.Groups = append(s.Groups, j.group)
	}
	s.before = s.before.plus(j.before.cost)
	s.after = s.after.plus(j.after.cost)
	s.added += j.added

	if j.verdict != query.AsGood {
		s.verdict = j.verdict
		s.doubt = j.doubt
	}
}

func (s *statementSum) mainCause() cause {
	change := func(x cause) float64 { return math.Abs(s.after.perCall(x) - s.before.perCall(x)) }

	main := onCPU
	for x := range ownCauses {
		if change(x) > change(main) {
			main = x
		}
	}
	return main
}

// compareSums puts the statement that does more work before those that wait for it, and a shard's before a gateway's.
func compareSums(a, b *statementSum) int {
	trends := []query.Trend{
		query.TrendSlower, query.TrendFailing, query.TrendUncertain, query.TrendUsual, query.TrendFaster,
		query.TrendNew, query.TrendGone, query.TrendVarying, query.TrendSame,
	}
	rank := func(s *statementSum) int {
		switch {
		case s.verdict == query.AsGood:
			return 3
		case s.Groups[0].Role == query.RoleGateway:
			return 2
		case s.Cause == queued.String():
			return 1
		}
		return 0
	}
	weight := func(s *statementSum) float64 {
		if s.Trend == query.TrendSame {
			return s.after.own() * s.after.timed
		}
		return math.Abs(s.added)
	}

	return cmp.Or(
		cmp.Compare(slices.Index(trends, a.Trend), slices.Index(trends, b.Trend)),
		cmp.Compare(rank(a), rank(b)),
		cmp.Compare(weight(b), weight(a)),
	)
}

func (s *statementSum) describe() string {
	text := fmt.Sprintf("%s takes %s instead of %s on the %s", quoted(s.Digest, s.Text),
		units.Seconds(s.After.OwnSeconds), units.Seconds(s.Before.OwnSeconds), s.Where())
	if s.doubt != "" {
		return text + ", but " + s.doubt
	}
	return text + ", because of more " + s.CauseText()
}

// quoted adds the digest to a text that is not complete.
func quoted(digest, text string) string {
	short := sqltext.Shorten(query.StatementLabel(digest, text), quotedBytes)
	if strings.Contains(short, sqltext.Omission) {
		return fmt.Sprintf(`"%s" (digest %s)`, short, digest)
	}
	return `"` + short + `"`
}

func limitedByTrend(all []query.StatementChange) []query.StatementChange {
	listed := map[query.Trend]int{}
	return slices.DeleteFunc(all, func(s query.StatementChange) bool {
		listed[s.Trend]++
		return listed[s.Trend] > maxPerTrend
	})
}
