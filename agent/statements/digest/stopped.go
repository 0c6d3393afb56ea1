package digest

import "time"

// A migration or an import leaves digests that are heavy and never run again. These rules pass their places to the
// statements that run now, without letting those that only pause enter and leave the top list all the time.
const (
	// A digest has stopped after stoppedAfter without a call, or after 1/patienceDivisor of the time for which it has run.
	stoppedAfter    = 20 * time.Second
	patienceDivisor = 20
	// steadyAfter distinguishes the statements of an application from the bursts of a migration.
	steadyAfter = 10 * time.Second
	// The heaviest 1/retainedDivisor of the list stays although it has stopped, as a nightly job does.
	retainedDivisor = 10
	// maxTurnovers is how many times the whole list can be replaced in this way within the Sticky period.
	maxTurnovers = 3
)

// turnover counts the digests that have lost their slots because they had stopped.
type turnover struct {
	since time.Time
	count int
}

func (t *turnover) allow(top int, now time.Time) bool {
	if now.Sub(t.since) >= Sticky {
		*t = turnover{since: now}
	}
	if t.count >= maxTurnovers*top {
		return false
	}

	t.count++
	return true
}

func (e *entry) hasStopped(now time.Time) bool {
	return now.Sub(e.active) >= max(stoppedAfter, 2*e.pause, e.active.Sub(e.created)/patienceDivisor)
}

func (e *entry) isSteady() bool {
	return e.calls >= recurringCalls && e.ran.Sub(e.created) >= steadyAfter
}

// addCalls reports whether they give the digest a new claim to a slot.
func (e *entry) addCalls(calls uint64, now time.Time) (claims bool) {
	wasOneOff := e.calls < recurringCalls
	wasSteady := e.isSteady()
	if e.displaced {
		e.pause = max(e.pause, now.Sub(e.ran))
	}

	e.calls += calls
	e.ran = now
	return !e.shown && (e.displaced || wasOneOff && e.calls >= recurringCalls || !wasSteady && e.isSteady())
}

// replaceStopped gives the slots of digests that have stopped to steady ones, however light. A digest that runs again
// after it has lost its slot in this way replaces any lighter one. ranked is sorted by time.
func (in *instance) replaceStopped(ranked []*entry, keep map[*entry]int, now time.Time) {
	var listed, stopped []*entry
	for _, e := range ranked[min(len(ranked), in.Top/retainedDivisor):] {
		reason, kept := keep[e]
		if !kept || reason != forTime || e.dominant {
			continue
		}
		if e.hasStopped(now) {
			stopped = append(stopped, e)
		} else {
			listed = append(listed, e)
		}
	}

	for _, e := range ranked {
		_, kept := keep[e]
		holdsSlot := e.shown && e.reason == forTime
		if kept || e.hasStopped(now) || !holdsSlot && !e.displaced && !e.isSteady() {
			continue
		}

		var old *entry
		switch {
		case len(stopped) > 0:
			old = stopped[len(stopped)-1]
			if old.shown && !e.shown && !in.turnover.allow(in.Top, now) {
				continue
			}
			old.displaced = old.displaced || old.shown
			stopped = stopped[:len(stopped)-1]
		case e.displaced && len(listed) > 0 && listed[len(listed)-1].time < e.time:
			old = listed[len(listed)-1]
			listed = listed[:len(listed)-1]
		default:
			continue
		}

		delete(keep, old)
		keep[e] = forTime
	}
}
