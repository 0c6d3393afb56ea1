package comparison

import (
	"maps"
	"math"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/controller/api/query"
)

// addTransition adds the interruptions, and the series of all three periods.
func (c *comparison) addTransition() {
	gap := query.Span{From: c.report.Before.To, To: c.report.After.From}
	transition := newPeriod(c.Members, query.Span{}, func(m *Member) *agentpb.Timeline { return m.Transition })

	interrupted := slices.ContainsFunc(c.changes, func(x query.Change) bool {
		return interrupts(x) && !x.Time.Before(c.Before.To) && x.Time.Before(c.After.From)
	})
	if interrupted && c.After.Length() >= trend.MaxGap {
		for _, shard := range keysOf(c.before.shards) {
			c.addInterruption(shard, transition.shard(shard))
		}
	}

	c.report.Series = c.before.front().series()
	for _, p := range transition.front().series() {
		middle := p.From.Add(p.Length() / 2)
		if middle.After(gap.From) && middle.Before(gap.To) {
			c.report.Series = append(c.report.Series, p)
		}
	}
	c.report.Series = append(c.report.Series, c.after.front().series()...)
}

// addInterruption counts the calls of all roles, because clients can stay on a demoted primary for a while.
func (c *comparison) addInterruption(shard query.Group, during *activity) {
	before := c.before.shard(shard)
	if !before.isUsed() {
		return
	}

	// The steps at the edges count whole.
	span := query.Span{From: c.Before.To, To: c.After.From}
	for _, s := range during.steps {
		if s.From.Before(span.From) {
			span.From = s.From
		}
		if s.To.After(span.To) {
			span.To = s.To
		}
	}

	rate := before.rate()
	if c.after.shard(shard).isUsed() {
		rate = min(rate, c.after.shard(shard).rate())
	}

	transition := query.Span{From: c.Before.To, To: c.After.From}
	lost := span.Length().Seconds() - during.total.calls/rate
	i := query.Interruption{
		Group:             shard,
		Span:              transition,
		LostSeconds:       math.Round(min(max(0, lost), transition.Length().Seconds())),
		Errors:            uint64(math.Round(max(0, excessOf(&before.total, &during.total).added()))),
		FailedConnections: uint64(during.failures.errors),
	}
	harmed := i.LostSeconds > 0 || i.Errors+i.FailedConnections > 0
	if harmed || shard.Shard == "" {
		c.report.Interruptions = append(c.report.Interruptions, i)
	}
}

// series adds up the rates of the members in each slice.
func (a *activity) series() []query.Point {
	type sum struct {
		query.Span
		cost
		seconds float64
		blind   bool
	}
	type key struct {
		slice  int64
		member *Member
	}

	sums := map[key]*sum{}
	for _, s := range a.steps {
		if !s.GetStatements() {
			continue
		}

		k := key{a.sliceOf(s), s.member}
		if sums[k] == nil {
			sums[k] = &sum{Span: s.Span}
		}
		sums[k].To = s.To
		sums[k].cost = sums[k].plus(costOf(s.GetDetail().GetTotal()))
		sums[k].seconds += s.Span.Length().Seconds()
		sums[k].blind = sums[k].blind || s.errorsUnknown()
	}

	points := map[int64]*query.Point{}
	blind := map[int64]bool{}
	for k, s := range sums {
		if points[k.slice] == nil {
			total := a.total.slices[k.slice]
			points[k.slice] = &query.Point{Span: s.Span, OwnSeconds: total.own(), OutsideSeconds: total.outside()}
		}

		p := points[k.slice]
		p.From = slices.MinFunc([]time.Time{p.From, s.From}, time.Time.Compare)
		p.To = slices.MaxFunc([]time.Time{p.To, s.To}, time.Time.Compare)
		p.CallsPerSecond += s.calls / s.seconds
		p.ErrorsPerSecond += s.errors / s.seconds
		blind[k.slice] = blind[k.slice] || s.blind
	}

	var all []query.Point
	for _, slice := range slices.Sorted(maps.Keys(points)) {
		p := *points[slice]
		if blind[slice] {
			p.ErrorsPerSecond = -1
		}
		if p.CallsPerSecond == 0 {
			p.OwnSeconds = -1
			p.OutsideSeconds = -1
		}
		all = append(all, p)
	}
	return all
}
