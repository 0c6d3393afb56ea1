package comparison

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/controller/api/query"
)

const (
	// soleRatio is the slowdown from which one statement decides the verdict, although its group stays within the margin.
	soleRatio = 1.4
	// A statement matters if it has minCallShare of its shard's calls, runs more often than a heartbeat, or adds
	// minAddedShare to their time.
	minCallShare  = 0.005
	heartbeatRate = 2
	minAddedShare = 0.05
	// minCommonShare is the part of a shard's steady statements that must still run.
	minCommonShare = 0.8
	// outsideSlack is added to both times of a call with its outside waits, which vary on any shared node.
	outsideSlack = 1e-3
	// blockingSeconds is the mean from which an SQL statement that mostly sleeps does so on purpose.
	blockingSeconds = 0.5
)

// judged is a match with its result.
type judged struct {
	*match
	shift
	seconds callTime
	trend   query.Trend
	// verdict is that of the statement alone. doubt explains an unknown one.
	verdict query.Verdict
	doubt   string
	// added is the own time that it has added to the later period.
	added float64
}

func (c *comparison) checkLatency() {
	var all []*judged
	for _, g := range keysOf(c.before.groups, c.after.groups) {
		all = append(all, c.judgeGroup(g)...)
	}
	all = append(all, c.goneStatements(all)...)

	var found findings
	for _, s := range c.summarize(all) {
		c.report.Statements = append(c.report.Statements, s.StatementChange)
		found.add(s.verdict, "%s", s.describe())
	}
	c.report.Statements = limitedByTrend(c.report.Statements)

	compared := map[string]bool{}
	for _, j := range all {
		if j.isComparable() {
			compared[j.digest] = true
		}
	}
	if len(compared) == 0 {
		found.add(query.Unknown, "no statement has enough calls in both periods")
	}

	for _, g := range keysOf(c.after.groups) {
		c.checkOutsideWaits(&found, g, all)
	}
	for _, shard := range keysOf(c.before.shards) {
		c.checkCommonShare(&found, shard, all)
	}
	c.addCheck(checkLatency, found, fmt.Sprintf("no frequent statement is much slower; statements compared: %d", len(compared)))
}

// judgeGroup also adds the group's totals to the report.
func (c *comparison) judgeGroup(g query.Group) []*judged {
	before := c.before.group(g)
	after := c.after.group(g)

	var all []*judged
	var usual, weighted, shownBefore, shownAfter float64
	for _, m := range c.matchesOf(g) {
		j := c.judge(m)
		all = append(all, j)
		if !m.isComparable() || m.pooled {
			continue
		}

		ratio := j.median
		if j.isSlower() {
			ratio = j.ratio()
		}
		weight := m.before.timed * (j.seconds(m.before.cost) + roundTrip)
		usual += weight
		weighted += weight * ratio
		shownBefore += m.before.timed * j.seconds(m.before.cost)
		shownAfter += m.before.timed * j.seconds(m.after.cost)
	}

	for _, j := range all {
		tolerated := j.ratio() < soleRatio && weighted < margin*usual
		if tolerated || !j.matters(c.before.shard(g), c.after.shard(g)) {
			j.verdict = query.AsGood
		}
	}

	change := query.GroupChange{
		Group:         g,
		Before:        before.total.describe(before.seconds(), before.errorsKnown()),
		After:         after.total.describe(after.seconds(), after.errorsKnown()),
		MembersBefore: before.members(),
		MembersAfter:  after.members(),
	}
	if shownBefore > 0 {
		change.Ratio = shownAfter / shownBefore
	}
	c.report.Groups = append(c.report.Groups, change)
	return all
}

// matters looks at the whole shard, so that monitoring alone cannot decide on an idle replica.
func (j *judged) matters(before, after *activity) bool {
	isFrequent := func(a *activity, u *usage) bool {
		rate := a.rateOf(u)
		return rate > heartbeatRate || rate >= minRate && u.calls >= minCallShare*a.total.calls
	}
	usualTime := (before.total.own() + roundTrip) * after.total.timed
	return isFrequent(before, j.before) || isFrequent(after, j.after) || j.added >= minAddedShare*usualTime && after.isUsed()
}

func (c *comparison) judge(m *match) *judged {
	j := &judged{match: m, seconds: c.measureOf(m), trend: query.TrendSame, verdict: query.AsGood}
	if !m.isComparable() {
		j.added = m.after.own() * max(1, m.after.timed)
		j.trend = "" // it has too few calls to be listed
		if m.before.calls == 0 && m.after.suffices() {
			j.trend = query.TrendNew
		}
		return j
	}

	j.shift = shiftOf(m.before, m.after, j.seconds)
	j.added = (j.seconds(m.after.cost) - j.seconds(m.before.cost)) * max(1, m.after.timed)

	switch {
	case 2*m.after.errors > m.after.calls && 2*m.before.errors < m.before.calls:
		j.trend = query.TrendFailing // the time of a failure says nothing, and the errors have a check of their own
	case j.isSlower() || j.erratic:
		c.explainSlowdown(j)
	case c.slowerThanUsual(j):
		j.setDoubt("it is slower than at this time of earlier days, on which it became faster")
		j.mean = max(j.mean, largeRatio)
	case j.isFaster():
		j.trend = query.TrendFaster
	case max(j.mean, 1/j.mean) >= largeRatio:
		j.trend = query.TrendVarying
	}
	return j
}

func (j *judged) setDoubt(doubt string) {
	j.trend = query.TrendUncertain
	j.verdict = query.Unknown
	j.doubt = doubt
}

// measureOf omits the sleep of a statement that waits on purpose, because that depends only on other clients.
func (c *comparison) measureOf(m *match) callTime {
	wire := state.Engine(c.after.group(m.group).last().timeline.GetEngine()).Wire()
	mayBlock := wire == state.WireRedis || wire == state.WireMongoDB || m.before.own() >= blockingSeconds
	if mayBlock && m.before.perCall(asleep) > m.before.awake() {
		return cost.awake
	}
	return cost.own
}

// explainSlowdown sets the verdict of a slower statement.
func (c *comparison) explainSlowdown(j *judged) {
	before := c.before.group(j.group)
	after := c.after.group(j.group)
	busier := after.rate() >= margin*before.finalRate() && before.isUsed()
	addedWork := (j.after.work() - j.before.work()) * max(1, j.after.timed)
	onlyWaits := 2*addedWork < j.added

	usual := c.onEarlierDays(func(day periodPair) (alike, known bool) {
		was, became, known := j.on(day)
		return slowdown(became, j.seconds(j.after.cost)) < margin && slowdown(was, became) >= minMedianRatio, known
	})

	usualRise := c.onEarlierDays(func(day periodPair) (alike, known bool) {
		was, became, known := j.on(day)
		return slowdown(was, became) >= minMedianRatio && j.ratio() < margin*slowdown(was, became), known
	})

	switch {
	case usual == query.AsGood:
		j.trend = query.TrendUsual
	case usualRise == query.AsGood:
		j.setDoubt("it also rose at this time of earlier days, from a lower level")
	case usual == query.Unknown:
		j.setDoubt("it was as slow at this time of some earlier days")
	case !j.isSlower():
		j.setDoubt("only some intervals are slow")
		j.mean = max(j.mean, largeRatio)
	case j.pooled || !agentpb.IsStatement(j.digest) && busier:
		j.setDoubt("their mix may have changed")
	case busier && onlyWaits && !hasLessCPU(before, after):
		j.setDoubt("it mostly waits longer, under " + times(after.rate()/before.rate()) + " the traffic")
	default:
		j.trend = query.TrendSlower
		j.verdict = query.Worse
	}
}

// on returns the seconds of a call in both periods of an earlier day.
func (j *judged) on(day periodPair) (was, became float64, known bool) {
	digest := cmp.Or(j.former, j.digest)
	before := day.before.group(j.group).statement(digest)
	after := day.after.group(j.group).statement(digest)
	return j.seconds(before.cost), j.seconds(after.cost), min(before.timed, after.timed) >= minCalls
}

// slowerThanUsual reports whether the end of a daily peak hides a slowdown.
func (c *comparison) slowerThanUsual(j *judged) bool {
	const minDays = 2

	days := 0
	for _, day := range c.earlier {
		was, became, known := j.on(day)
		if !known {
			continue
		}
		if slowdown(was, j.seconds(j.before.cost)) >= margin || slowdown(became, j.seconds(j.after.cost)) < largeRatio {
			return false
		}
		days++
	}
	return days >= minDays
}

func hasLessCPU(before, after *activity) bool {
	was := before.last().GetCpuLimitMillicores()
	is := after.last().GetCpuLimitMillicores()
	return is > 0 && (was == 0 || is < was)
}

// checkOutsideWaits reports the waits that clients feel, although the server is not their cause. Those on another
// node are a result of the change.
func (c *comparison) checkOutsideWaits(found *findings, g query.Group, all []*judged) {
	before := c.before.group(g)
	after := c.after.group(g)
	if !before.total.suffices() || !after.total.suffices() || !after.isUsed() {
		return
	}

	// The waits of the statements in common, so that a new job that streams its rows does not count.
	var earlier, later usage
	for _, j := range all {
		if j.group == g && j.isComparable() && !j.pooled {
			earlier.addAll(j.before)
			later.addAll(j.after)
		}
	}

	own := later.own() + outsideSlack
	s := shiftOf(&earlier, &later, func(x cost) float64 { return own + x.outside() })
	if !s.higher || s.median < largeRatio {
		return
	}

	usual := c.onEarlierDays(func(day periodPair) (alike, known bool) {
		then := day.after.group(g).total
		return slowdown(own+then.outside(), own+later.outside()) < margin, then.timed >= minCalls
	})
	if usual == query.AsGood {
		return
	}

	verdict := query.Unknown
	holder := "CPUs that other pods use"
	node := after.last().member.Node
	if later.perCall(onClient) > later.perCall(contended) {
		holder = "their clients"
	} else if !slices.ContainsFunc(before.steps, func(s step) bool { return s.member.Node == node }) {
		verdict = usual
		holder = "CPUs on the new node " + node
	}
	found.add(verdict, "statements on the %s wait %s per call for %s, instead of %s",
		g, units.Seconds(later.outside()), holder, units.Seconds(earlier.outside()))
}

// goneStatements returns the steady statements that a shard no longer runs in any form.
func (c *comparison) goneStatements(all []*judged) []*judged {
	type key struct {
		shard  query.Group
		digest string
	}
	runs := map[key]bool{}
	for _, j := range all {
		runs[key{shardOf(j.group), j.digest}] = true
		runs[key{shardOf(j.group), j.former}] = true
	}

	var gone []*judged
	for _, g := range keysOf(c.before.groups) {
		before := c.before.group(g)
		after := c.after.group(g)
		unlistedRate := after.rateOf(after.statement(state.DigestOther))

		for _, digest := range slices.Sorted(maps.Keys(before.statements)) {
			u := before.statements[digest]
			rate := before.rateOf(u)
			expected := rate * c.after.shard(g).seconds()
			if before.isSteady(u) && !runs[key{shardOf(g), digest}] && expected >= minCalls && 2*unlistedRate < rate {
				m := &match{group: g, digest: digest, before: u, after: &usage{}}
				gone = append(gone, &judged{match: m, trend: query.TrendGone, verdict: query.AsGood, added: u.own() * u.timed})
			}
		}
	}
	return gone
}

// checkCommonShare requires most of a shard's usual work to have been compared.
func (c *comparison) checkCommonShare(found *findings, shard query.Group, all []*judged) {
	timeOf := func(u *usage) float64 { return (u.own() + roundTrip) * u.timed }

	compared := map[string]bool{}
	runs := map[string]bool{}
	var newTime float64
	for _, j := range all {
		if shardOf(j.group) != shard {
			continue
		}

		if j.trend != query.TrendGone {
			runs[cmp.Or(j.former, j.digest)] = true
		}

		switch {
		case j.isComparable():
			compared[cmp.Or(j.former, j.digest)] = true
		case j.trend == query.TrendNew:
			newTime += timeOf(j.after)
		}
	}

	var steadyTime, commonTime, goneTime float64
	for g, before := range c.before.groups {
		for digest, u := range before.statements {
			if shardOf(g) != shard || !u.suffices() {
				continue
			}
			if !runs[digest] && u.calls >= minCallShare*before.total.calls {
				goneTime += timeOf(u)
			}
			if !before.isSteady(u) {
				continue
			}

			steadyTime += timeOf(u)
			if compared[digest] {
				commonTime += timeOf(u)
			}
		}
	}

	after := c.after.shard(shard)
	switch {
	case !c.before.shard(shard).isUsed():
	case commonTime < minCommonShare*steadyTime:
		found.add(query.Unknown, "only %.0f%% of the usual statement time on the %s has enough calls to be compared",
			100*commonTime/steadyTime, shard)
	case goneTime > minCallShare*steadyTime && newTime > (1-minCommonShare)*timeOf(&after.total):
		found.add(query.Unknown, "new statements take %.0f%% of the time on the %s, and may replace some that are gone",
			min(100, 100*newTime/timeOf(&after.total)), shard)
	}
}

func times(ratio float64) string { return units.Number(ratio) + " times" }
