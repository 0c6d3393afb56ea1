package period

import (
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/threshold"
)

// A wait can grow so slowly that the steps never differ enough from the earlier ones. Such a creep shows only against
// an earlier day, of which just the averages of each digest are known.

// creepShare is the part of threshold.UsualAfter in which a statement must have waited.
const creepShare = 0.75

// findCreep returns the latest steps if statements wait much longer in them than on an earlier day, or nil.
func (v *View) findCreep() *Comparison {
	end := v.Steps[v.Last()].End()
	run := Run{firstEndingAfter(v.Steps, end.Add(-threshold.UsualAfter.Time())), v.Last()}
	now := Merge(v.Steps[max(v.First, firstEndingAfter(v.Steps, end.Add(-time.Minute))):])
	c := &Comparison{View: v, Run: run, Now: now, Before: &Step{}, Norm: &Norm{}, Crept: true}

	for i := range now.Digests {
		d, crept := c.creepOf(&now.Digests[i])
		if crept {
			c.Late = append(c.Late, d)
		}
	}
	if c.Late == nil {
		return nil
	}

	// An incident does not end because fewer calls arrive.
	isWatched := func(d Delay) bool { return v.History.Baseline != nil && d.ID == v.History.Baseline.Digest }
	if c.Lost(state.WaitClasses()...) < threshold.AddedLoad.Value() && !slices.ContainsFunc(c.Late, isWatched) {
		return nil
	}

	c.AsChange()
	c.Departed = now.Start
	c.SinceAtLeast = true

	return c
}

// creepOf returns the delay of a digest if it is late now, was late in most of the run, and on the average of a day.
func (c *Comparison) creepOf(d *trend.DigestSummary) (Delay, bool) {
	h := c.View.History
	reference, known := h.Reference(d.ID)
	if !known {
		return Delay{}, false
	}

	usual := reference.Cost
	delay, late := addedWait(d, usual)
	if !late || h.LastDay(d.ID).Mean.Seconds() < threshold.SlowFactor.Value()*usual.Mean.Seconds() {
		return Delay{}, false
	}

	var length time.Duration
	for i := c.Run.From; i <= c.Run.To; i++ {
		s := &c.View.Steps[i]
		if x := s.Digest(d.ID); x != nil && x.Timed() > 0 {
			_, late = addedWait(x, usual)
		}
		if late {
			length += s.Length
		}
	}

	return delay, length.Seconds() >= creepShare*threshold.UsualAfter.Value()
}

// addedWait returns what a digest loses outside a CPU, and whether that alone makes it late.
func addedWait(d *trend.DigestSummary, usual trend.Cost) (Delay, bool) {
	if d.Timed() == 0 || usual.Mean >= jobCall && polls(d) {
		return Delay{}, false
	}

	calls := float64(d.Timed())
	if d.Operation == "insert" { // an import can have the digest of a single row
		calls *= max(1, Ratio(Ratio(d.Rows, d.Calls), usual.Rows))
	}

	waits := d.Waits()
	waits.CPU = 0
	added := max(0, waits.Total()-Seconds(calls*(usual.Mean-usual.CPU).Seconds()))
	delay := Delay{DigestSummary: d, Expected: Seconds(calls * usual.Mean.Seconds()), Lost: waits.Scaled(added)}

	return delay, delay.exceeds(delay.Expected+added, threshold.SlowFactor, threshold.SlowExcess.Time())
}

// usualMean returns the seconds that a call took before the run.
func (c *Comparison) usualMean() float64 {
	if !c.Crept {
		return c.Before.Total.Mean().Seconds()
	}

	usual := max(0, c.Now.Load(c.Now.Total.Active())-c.Lost(state.WaitClasses()...))

	return Ratio(usual, CallRate(c.Now))
}
