package canary

import (
	"cmp"
	"slices"
	"time"
)

// minStall is the shortest gap between acknowledged writes that counts as downtime when no write failed.
const minStall = 2 * time.Second

// clockMargin allows for the clock of the target's node, from which the start of the fault comes.
const clockMargin = time.Second

// An outage lasts from one acknowledged write, or one successful login, to the next.
type outage struct {
	span
	// paused is the part in which the canary did not run and the database may have been available.
	paused  time.Duration
	ongoing bool
}

// outages returns all periods of downtime in order. A gap is downtime if an attempt failed in it, or if it lasted for
// stall. blind lists the pauses of the canary process that could hide an outage or look like one. The writer must
// have stopped.
func (l *ledger) outages(attempts []attempt, stall time.Duration) (all []outage, blind []span) {
	var acks []attempt
	var failures []time.Duration
	for _, a := range attempts {
		if a.outcome == acknowledged {
			acks = append(acks, a)
		} else {
			failures = append(failures, a.sent)
		}
	}

	slices.SortFunc(acks, func(a, b attempt) int { return cmp.Compare(a.done, b.done) })
	slices.Sort(failures)
	failedIn := func(from, to time.Duration) bool {
		i, _ := slices.BinarySearch(failures, from)
		return i < len(failures) && failures[i] < to
	}
	acks = append(acks, attempt{sent: l.lastTick, done: l.lastTick}) // ends the last gap
	for i := 1; i < len(acks); i++ {
		gap := outage{span: span{acks[i-1].done, acks[i].done}, ongoing: i == len(acks)-1}
		if gap.length() < interval*3/2 {
			continue
		}

		for _, pause := range l.pauses {
			overlap := gap.overlap(pause)
			downBefore := failedIn(gap.start, pause.start) || pause.start-gap.start >= suspectAfter
			if downAfter := gap.end-pause.end >= suspectAfter; overlap == 0 || downBefore && downAfter {
				continue
			}
			gap.paused += overlap
			if overlap >= minStall {
				blind = append(blind, pause)
			}
		}

		// Count only the failures from before acks[i] was sent. That write succeeded, so from then on
		// the database was only slow.
		if failedIn(gap.start, acks[i].sent) || gap.length()-gap.paused-acks[i].overhead >= stall {
			all = append(all, gap)
		}
	}
	return all, blind
}

func longestFirst(a, b outage) int { return cmp.Compare(b.length(), a.length()) }

// blindSpot returns the longest time without an acknowledged write from just before the fault until the last outage,
// or until the end of the fault if there was none. Outages themselves do not count.
func (l *ledger) blindSpot(fault span, outages []outage) (longest time.Duration) {
	period := span{fault.start - clockMargin, fault.end}
	if len(outages) > 0 {
		period.end = max(fault.start, outages[len(outages)-1].start)
	}

	var acks []time.Duration
	for _, a := range l.attempts {
		if a.outcome == acknowledged {
			acks = append(acks, a.done)
		}
	}

	slices.Sort(acks)
	for i := 1; i < len(acks); i++ {
		gap := span{acks[i-1], acks[i]}
		if gap.overlap(period) > 0 && !slices.ContainsFunc(outages, func(o outage) bool { return o.span == gap }) {
			longest = max(longest, gap.length())
		}
	}
	return longest
}
