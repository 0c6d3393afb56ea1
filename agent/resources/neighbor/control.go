package neighbor

import (
	"math"
	"time"
)

const (
	// These are fractions of the neighbor's rate before the cap.
	firstCap   = 0.75
	trialCut   = 0.25
	lowestCap  = 0.25
	highestCap = 1.25
	fastRaise  = 0.03
	slowRaise  = 0.004
	// A trial is judged after trialFor by its last verdictSamples. Latency must have fallen to improvedTo.
	trialFor       = 8 * time.Second
	verdictSamples = 4
	improvedTo     = 0.85
	// The wait for the resource must have fallen to relievedTo, because latency also changes for other reasons.
	relievedTo = 0.75
	// A trial that lowers the wait only to easedTo is repeated once, because the neighbor may have grown during it.
	easedTo = 0.9
	// The request rate must stay at keptRate, within chanceDeviations standard deviations.
	keptRate         = 0.9
	chanceDeviations = 2.5
	// settleSamples is how many samples a queue gets to drain after a cut.
	settleSamples = 2
	// floorSamples is how long a cap stays at its lowest without a recovery. It then needs a new trial.
	floorSamples = 300
	// unusedFor releases a cap that the neighbor does not reach.
	unusedFor = 6 * time.Second
	// clearedFor is how long a pod is left alone after a failed trial. It doubles with each further one.
	clearedFor   = 10 * time.Minute
	maxDoublings = 7
	// retryAfter follows a cap that could not be applied.
	retryAfter = time.Minute
)

// Reasons why a neighbor is not capped.
const (
	notNeeded    = "a cap is not needed at present"
	notConfirmed = "it was not confirmed, because a trial cap did not clearly help the database"
	repeating    = "the database was only slightly faster during a short trial cap, which may be repeated once"
	rechecking   = "the cap was released to check that it still helps"
)

// control is the state of the caps on one resource of one neighbor.
type control struct {
	loop
	failedTrials int
	// repeated is true until the repetition of a trial has been judged.
	repeated bool
	// No new cap starts before blockedUntil, for the reason in blocked.
	blockedUntil time.Time
	blocked      string
}

// loop is the feedback loop of one cap. It is zero after the release.
type loop struct {
	meter Meter
	// before is the neighbor's rate without the cap. harmful is the last limit at which the victim suffered.
	limit, before, harmful float64
	// victim judges the cap. exposed is how it did without the cap, and capped how it has done since.
	victim  *victim
	exposed sample
	capped  window
	// used is when the neighbor last came near the limit.
	started, used time.Time
	confirmed     bool
	// samples counts since the last cut.
	samples int
}

func (c *control) active() bool { return c != nil && c.limit > 0 }

func (c *control) release(now time.Time, block time.Duration, why string) {
	c.victim.window = nil // the next trial must not be compared with this cap
	c.loop = loop{}
	c.blockedUntil = now.Add(block)
	c.blocked = why
}

// advance takes the neighbor's rate, the victim's latest sample, and whether any victim still suffers.
func (c *control) advance(now time.Time, rate float64, s sample, suffers bool) {
	s.bad = suffers
	s.behind = nil
	c.capped = append(c.capped.last(2*verdictSamples-1), s)
	c.samples = c.samples + 1
	if rate >= c.limit/2 {
		c.used = now
	}

	switch {
	case now.Sub(c.used) >= unusedFor || c.limit > highestCap*c.before:
		c.release(now, 0, notNeeded)
	case c.confirmed:
		c.adjust(now)
	default:
		c.try(now)
	}
}

// try lowers the cap until its effect is clear, and then keeps or releases it.
func (c *control) try(now time.Time) {
	switch after := c.capped.last(verdictSamples).sum(); {
	case now.Sub(c.started) < trialFor:
		if c.samples >= settleSamples && c.capped.last(1).sum().latency() > c.exposed.latency()/2 {
			c.cut(c.limit - trialCut*c.before)
		}
	case c.faster(after) && c.keepsThroughput(after):
		c.confirmed = true
		c.failedTrials = 0
		c.victim.window = nil
		c.repeated = false
	case !c.repeated && c.eased(after) && c.keepsThroughput(after):
		c.release(now, unusedFor, repeating)
		c.repeated = true
	default:
		c.release(now, clearedFor<<min(c.failedTrials, maxDoublings), notConfirmed)
		c.failedTrials++
		c.repeated = false
	}
}

func (c *control) faster(s sample) bool {
	return s.latency() <= improvedTo*c.exposed.latency() && c.waitFellTo(s, relievedTo)
}

func (c *control) eased(s sample) bool {
	return s.latency() < c.exposed.latency() && c.waitFellTo(s, easedTo)
}

func (c *control) waitFellTo(s sample, fraction float64) bool {
	return s.calls > 0 && s.wait/s.calls <= fraction*c.exposed.wait/c.exposed.calls
}

// keepsThroughput detects a cap that lowers latency by slowing down a client. Requests arrive at random before
// the cap too, so it tests how they divide between the two periods.
func (c *control) keepsThroughput(s sample) bool {
	share := keptRate * s.length / (keptRate*s.length + c.exposed.length)
	expected := share * (s.calls + c.exposed.calls)
	return s.calls >= expected-chanceDeviations*math.Sqrt(expected*(1-share))
}

func (c *control) cut(limit float64) {
	if floor := lowestCap * c.before; c.limit > floor {
		c.harmful = c.limit
		c.limit = max(floor, limit)
		c.samples = 0
	}
}

// adjust cuts the limit quickly while a victim suffers, and raises it slowly otherwise.
func (c *control) adjust(now time.Time) {
	switch bad, lately := c.capped.last(minBadSamples).countBad(), c.capped.sum(); {
	case lately.calls == 0:
		c.release(now, 0, notNeeded)
	case lately.latency() > c.exposed.latency() && c.capped.last(verdictSamples).sum().latency() > c.exposed.latency(),
		bad > 0 && c.samples >= floorSamples:
		c.release(now, unusedFor, rechecking)
	case bad == 0 && c.limit < 0.8*c.harmful:
		c.limit += fastRaise * c.before
	case bad == 0:
		c.limit += slowRaise * c.before
	case bad > 1 && c.samples > settleSamples:
		c.cut(0.85 * c.limit)
	}
}
