package comparison

import (
	"fmt"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/controller/api/query"
)

const (
	// minMeasured is about six steps.
	minMeasured = 55 * time.Second
	// enoughCalls without an error exclude 1% of errors, with a confidence of 95%.
	enoughCalls = 300
	// minTrafficShare is the part of its calls that a shard must keep.
	minTrafficShare = 0.2
)

// checkHistory requires the history of every member.
func (c *comparison) checkHistory() {
	var found findings
	names := map[string]bool{}
	for _, m := range c.Members {
		names[m.Name] = true
		if m.Gap != "" {
			found.add(query.Unknown, "the history of %s is missing: %s", m.Name, m.Gap)
		} else if m.Before.GetIncomplete() || m.After.GetIncomplete() {
			found.add(query.Unknown, "a part of the history of %s cannot be read from its node's disk", m.Name)
		}
	}

	for _, shard := range keysOf(c.after.shards) {
		after := c.after.shard(shard)
		canBeTimed := state.Engine(after.last().timeline.GetEngine()).Wire() != ""
		if after.seconds() == 0 && canBeTimed {
			found.add(query.Unknown, "statements on the %s were not measured: check the agent with `kubectl mooring doctor`", shard)
		} else if after.seconds() == 0 {
			c.note("the engine of the %s has no statements that Mooring can read", shard)
		}
	}
	c.addCheck(checkHistory, found, fmt.Sprintf("members with a history: %d", len(names)))
}

// checkTraffic requires enough calls to show a regression. Their absence is no evidence.
func (c *comparison) checkTraffic() {
	before := c.before.front()
	after := c.after.front()

	var found findings
	switch {
	case before.timed < minMeasured:
		found.add(query.Unknown, "only %s were measured before, and a comparison needs a minute", before.timed.Round(time.Second))
	case !before.isUsed():
		found.add(query.Unknown, "there was almost no traffic before: %.0f calls in %s", before.total.calls,
			before.timed.Round(time.Second))
	case after.timed < minMeasured:
		found.add(query.Unknown, "only %s have been measured since, and a comparison needs a minute", after.timed.Round(time.Second))
	case after.total.calls > 0 && min(len(before.total.slices), len(after.total.slices)) < minSlices:
		found.add(query.Unknown, "this history has steps of %s, and each period needs %d: choose longer periods",
			max(before.width, after.width), minSlices)
	default:
		for _, shard := range keysOf(c.before.shards) {
			c.checkShardTraffic(&found, shard)
		}
		if len(found) == 0 && after.total.calls < enoughCalls {
			found.add(query.Unknown, "%.0f calls are too few to exclude new errors, which takes %d", after.total.calls, enoughCalls)
		}
	}

	c.addCheck(checkTraffic, found, fmt.Sprintf("%s calls per second, and %s before",
		units.Number(after.rate()), units.Number(before.rate())))
}

func (c *comparison) checkShardTraffic(found *findings, shard query.Group) {
	before := c.before.shard(shard)
	after := c.after.shard(shard)
	if !before.isUsed() {
		return
	}

	usual := c.onEarlierDays(func(day periodPair) (alike, known bool) {
		then := day.after.shard(shard)
		return 2*after.rate() >= then.rate(), then.seconds() > 0
	})
	silence := after.longestSilence(c.After)

	switch {
	case after.total.calls == 0:
		found.add(query.Unknown, "no statement reaches the %s, after %s per second before", shard, units.Number(before.rate()))
	case after.rate() < minTrafficShare*before.rate() && usual != query.AsGood:
		found.add(query.Unknown, "the calls on the %s have fallen from %s to %s per second",
			shard, units.Number(before.rate()), units.Number(after.rate()))
	case silence >= trend.MaxGap && silence > 2*before.longestSilence(c.before.measured()):
		found.add(query.Unknown, "no statement was seen on the %s for %s", shard, silence.Round(time.Second))
	case after.total.calls < min(enoughCalls, before.total.calls/2):
		found.add(query.Unknown, "%.0f calls on the %s are too few to exclude new errors", after.total.calls, shard)
	}
}

// longestSilence allows for the steps that reach beyond the edges of the span.
func (a *activity) longestSilence(span query.Span) time.Duration {
	var longest time.Duration
	answered := span.From.Add(a.width)
	for _, s := range a.steps {
		if s.GetCalls() > 0 && s.To.After(answered) {
			longest = max(longest, s.From.Sub(answered))
			answered = s.To
		}
	}
	return max(longest, span.To.Sub(answered)-a.width)
}
