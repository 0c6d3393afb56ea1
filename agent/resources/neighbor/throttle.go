package neighbor

import (
	"cmp"
	"slices"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// minCapped is the lowest usage that is capped, in the unit of Meter.cost.
const minCapped = 20

// Cap is a temporary limit, in millicores, or in requests or bytes per second.
type Cap struct {
	Meter Meter
	Rate  int64
}

// throttle advances all caps, and records in each finding what is done about it.
func (d *Detector) throttle(rules *state.IsolationRules) map[Key]Cap {
	// The end of one trial empties a window that other caps still need in this step.
	caps := map[Key]Cap{}
	windows := map[*victim]window{}
	for _, v := range d.victims {
		if len(v.active) > 0 {
			windows[v] = v.window
		}
		if rules.Throttle && v.window.countBad() > 0 {
			d.ratesOf(v.Resource) // a cap needs two readings
		}
	}

	for key, findings := range d.named {
		exempt := func(f *finding) string { return whyExempt(rules, key.Resource, d.pods[f.victim.Pod], d.pods[key.Pod]) }
		entitled := slices.DeleteFunc(slices.Clone(findings), func(f *finding) bool { return exempt(f) != "" })
		why := d.advance(key, entitled, windows)
		c := d.caps[key]
		if why == "" {
			caps[key] = Cap{c.meter, int64(c.limit) + 1}
		}

		for _, f := range findings {
			f.setAction(cmp.Or(exempt(f), why))
			if f.Capped && c.confirmed && c.victim == f.victim {
				f.Suspected = false
				f.Action = "the neighbor was capped, and the database became faster"
			}
		}
	}

	for key, c := range d.caps {
		if _, wanted := caps[key]; c.active() && !wanted {
			c.release(d.now, 0, notNeeded)
		}
	}
	return caps
}

func (f *finding) setAction(whyNoCap string) {
	f.Action = "the neighbor was capped"
	f.Capped = whyNoCap == ""
	if whyNoCap != "" {
		f.Action = "the neighbor is not capped: " + whyNoCap
	}
}

// advance starts, adjusts or releases the cap on a neighbor. It returns why there is none, or "".
func (d *Detector) advance(key Key, entitled []*finding, windows map[*victim]window) string {
	c := cmp.Or(d.caps[key], &control{})
	d.caps[key] = c
	switch {
	case len(entitled) == 0:
		return notNeeded
	case d.now.Before(c.blockedUntil):
		return c.blocked
	case slices.ContainsFunc(d.named[key], func(f *finding) bool { return d.node.IsClient(key.Pod, f.victim.Pod) }):
		return "it is a client of the database, or may be one through a gateway"
	case !c.active():
		latest := slices.MaxFunc(entitled, func(a, b *finding) int { return a.seen.Compare(b.seen) })
		return d.startTrial(c, latest, windows[latest.victim])
	case !slices.ContainsFunc(entitled, func(f *finding) bool { return f.victim == c.victim }):
		return notNeeded
	case d.mayStallJournal(key.Pod, c.meter):
		return sharedJournal
	}

	suffers := slices.ContainsFunc(entitled, func(f *finding) bool {
		s := windows[f.victim].last(1)[0]
		return s.bad && s.latency() > highFactor*f.victim.latency.value
	})
	c.advance(d.now, d.ratesOf(key.Resource)[key.Pod][c.meter], windows[c.victim].last(1)[0], suffers)
	return c.blocked
}

const sharedJournal = "it writes to a file system that a database shares, where a cap can stall the journal"

func (d *Detector) mayStallJournal(uid string, m Meter) bool {
	return m.Writes() && d.node.SharesFileSystem(uid, m.Device)
}

func (d *Detector) startTrial(c *control, f *finding, w window) (whyNot string) {
	// Earlier trouble with other pods would distort the comparison.
	first := slices.IndexFunc(w, func(s sample) bool { return s.bad && s.behind[f.uid] > minShare*s.wait })
	exposed := w[max(0, first):].sum()
	meter, rate := d.heaviest(f.neighbor(), f.victim.device)
	switch {
	case d.mayStallJournal(f.uid, meter):
		return sharedJournal
	case exposed.calls < minRequests:
		return "too few requests are measured to judge a cap"
	case !f.seen.Equal(d.now) || meter.cost(rate) < minCapped:
		return notNeeded
	}

	c.blocked = ""
	c.loop = loop{
		meter: meter, limit: firstCap * rate, before: rate, harmful: rate,
		victim: f.victim, exposed: exposed, started: d.now, used: d.now,
	}
	return ""
}

// Failed records that a cap of the last step could not be applied or kept.
func (d *Detector) Failed(key Key) {
	const why = "its container stopped, or the cap failed or was overwritten; see the agent's log"
	d.caps[key].release(d.now, retryAfter, why)
	for _, f := range d.named[key] {
		if f.Capped {
			f.setAction(why)
		}
	}
}
