package comparison

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/controller/api/query"
)

const (
	// New failures need minFailures, and a z-score of countScore.
	minFailures = 5
	countScore  = 2.5
	// They matter from minErrorShare of the calls. From largeErrorShare, they do so however many failed before.
	minErrorShare   = 0.001
	largeErrorShare = 0.005
	// doubtfulErrorShare is too many to pass, even if they can still be chance.
	doubtfulErrorShare = 0.003
)

// excess compares a number of failures with the number that the earlier period predicts.
type excess struct {
	observed float64
	expected float64
	// calls is the later exposure, and scale its ratio to the earlier one.
	calls float64
	scale float64
	// slices counts those with failures.
	slices int
}

func excessOf(before, after *usage) excess {
	e := excess{
		observed: after.errors,
		expected: usualErrorShare(before) * after.calls,
		calls:    after.calls,
		scale:    after.calls / cmp.Or(before.calls, after.calls, 1),
	}
	for _, c := range after.slices {
		if c.errors > 0 {
			e.slices++
		}
	}
	return e
}

// usualErrorShare omits a single burst, such as the start of the change, which would hide new errors.
func usualErrorShare(u *usage) float64 {
	usual := u.cost
	for _, c := range u.slices {
		if len(u.slices) >= minSlices && c.errors >= minFailures && 2*c.errors > u.errors {
			usual = u.minus(c)
		}
	}
	return usual.errors / max(1, usual.calls)
}

func (e excess) added() float64 { return e.observed - e.expected }

func (e excess) share() float64 { return e.added() / max(1, e.calls) }

func (e excess) isSignificant() bool {
	variance := e.observed*e.scale + e.expected
	return e.added() >= minFailures && e.added() >= countScore*math.Sqrt(variance)
}

func (e excess) verdict() query.Verdict {
	grown := e.observed >= largeRatio*e.expected
	matters := e.share() >= minErrorShare && (grown || e.share() >= largeErrorShare)
	switch {
	case matters && e.isSignificant() && e.slices > 1:
		return query.Worse
	case matters && e.isSignificant(), grown && e.share() >= doubtfulErrorShare && e.added() >= 2:
		return query.Unknown
	}
	return query.AsGood
}

func (c *comparison) checkErrors() {
	c.addErrorCodes()

	var found findings
	for _, g := range keysOf(c.after.groups) {
		c.checkGroupErrors(&found, g)
	}

	before := c.before.front().total
	after := c.after.front().total
	if after.calls == 0 {
		found.add(query.Unknown, "no statement was answered")
	}
	c.addCheck(checkErrors, found, fmt.Sprintf("%.0f of %.0f calls failed, and %.0f of %.0f before",
		after.errors, after.calls, before.errors, before.calls))
}

// checkGroupErrors expects each statement to fail as often as it did, so that another mix adds no errors.
func (c *comparison) checkGroupErrors(found *findings, g query.Group) {
	before := c.before.group(g)
	after := c.after.group(g)
	if !after.isUsed() {
		return
	}
	if !after.errorsKnown() {
		found.add(query.Unknown, "errors on the %s are unknown, because its replies are encrypted or compressed: "+
			"set spec.statements.tlsText or spec.probe in the policy", g)
	}

	total := excessOf(&before.total, &after.total)
	byStatement := excessOf(&before.reportedErrors, &after.reportedErrors).expected
	var worst excess
	var culprit string
	for _, m := range c.matchesOf(g) {
		if m.pooled {
			continue
		}

		e := excessOf(m.before, m.after)
		byStatement += e.expected
		if e.added() > worst.added() {
			worst = e
			culprit = quoted(m.digest, c.after.statements[m.digest].GetText())
		}
	}
	total.expected = byStatement

	// A rare statement that now fails is lost among the calls of the others.
	verdict := total.verdict()
	if worst.verdict() == query.Worse && worst.share() >= largeErrorShare {
		verdict = query.Worse
	}
	if verdict == query.AsGood {
		return
	}
	if !before.errorsKnown() {
		verdict = query.Unknown
	}

	share := total.observed / max(1, total.calls)
	usual := c.onEarlierDays(func(day periodPair) (alike, known bool) {
		was := usualErrorShare(&day.before.group(g).total)
		became := usualErrorShare(&day.after.group(g).total)
		return became > margin*was && margin*became >= share, day.after.group(g).total.calls >= minCalls
	})
	if usual != query.Worse {
		verdict = usual
	}

	message := fmt.Sprintf("%s of the calls on the %s fail, instead of %s", units.Percent(share), g,
		units.Percent(total.expected/max(1, total.calls)))
	if culprit != "" {
		message += ", most often " + culprit
	}
	if len(c.report.Errors) > 0 {
		message += "; the main new code is " + c.report.Errors[0].Code
	}
	found.add(verdict, "%s", message)
}

func (a *activity) errorCodes() map[string]uint64 {
	codes := map[string]uint64{}
	for _, s := range a.steps {
		for code, count := range s.GetErrorCodes() {
			codes[code] += count
		}
	}
	return codes
}

func (c *comparison) addErrorCodes() {
	before := c.before.all.errorCodes()
	after := c.after.all.errorCodes()
	scale := c.after.all.total.calls / max(1, c.before.all.total.calls)
	added := func(code string) float64 { return float64(after[code]) - largeRatio*scale*float64(before[code]) }

	codes := slices.SortedFunc(maps.Keys(after), func(a, b string) int {
		return cmp.Or(cmp.Compare(added(b), added(a)), cmp.Compare(a, b))
	})
	for _, code := range limited(codes, maxListed) {
		if before[code] == 0 || added(code) >= minFailures {
			c.report.Errors = append(c.report.Errors, query.ErrorChange{Code: code, Before: before[code], After: after[code]})
		}
	}
}

// checkConnections judges failed logins, and connections that ended in a failure.
func (c *comparison) checkConnections() {
	var found findings
	for _, shard := range keysOf(c.after.shards) {
		before := c.before.shard(shard)
		after := c.after.shard(shard)

		e := excessOf(&before.failures, &after.failures)
		if before.isUsed() {
			e.expected *= max(1, after.rate()/before.rate())
		}
		if !e.isSignificant() || e.observed < largeRatio*e.expected {
			continue
		}

		verdict := c.onEarlierDays(func(day periodPair) (alike, known bool) {
			was := usualErrorShare(&day.before.shard(shard).failures)
			became := usualErrorShare(&day.after.shard(shard).failures)
			return became > margin*was && margin*became >= e.observed/e.calls, day.after.shard(shard).seconds() > 0
		})

		lasting := e.slices > 1 && 2*e.slices >= len(after.failures.slices)
		switch {
		case lasting:
		case e.added() < minErrorShare*after.total.calls:
			continue
		case verdict == query.Worse:
			verdict = query.Unknown
		}
		found.add(verdict, "%.0f logins or connections to the %s failed, instead of %.0f", e.observed, shard, e.expected)
	}

	c.addCheck(checkConnections, found, fmt.Sprintf("%.0f logins or connections failed, and %.0f before",
		c.after.all.failures.errors, c.before.all.failures.errors))
}
