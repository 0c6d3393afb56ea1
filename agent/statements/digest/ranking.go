package digest

import (
	"cmp"
	"math"
	"slices"
	"time"
)

const (
	// halfLife is the half-life of the time and error scores that rank digests. A latency peak also
	// expires after this time.
	halfLife = time.Hour
	// chooseEvery is how often the top list is recomputed when there are no new digests.
	chooseEvery = 10 * time.Second
	// batchedWeight is the duration that the ranking assumes for a batched call, which is not timed.
	batchedWeight = 10 * time.Microsecond
	// recurringCalls distinguishes the statements of an application from those of a startup or a migration.
	recurringCalls = 5
)

// The reasons for which a digest can be in the top list.
const (
	forTime = iota
	forErrors
	forPeak
	reasons
)

// choose selects the digests to show. A digest keeps its slot for the Sticky period, unless a dominant
// digest needs it or it has stopped. The other slots go to the digests with the most time, the most errors and
// the longest statements.
func (in *instance) choose(now time.Time) {
	if in.Top == in.chosenTop && !in.grown && now.Sub(in.chosen) < chooseEvery {
		return
	}

	in.chosenTop = in.Top
	in.grown = false
	in.chosen = now
	all := make([]*entry, 0, len(in.byKey))
	for _, e := range in.byKey {
		e.decay(now)
		all = append(all, e)
	}

	extra := min(extraSlots, in.Top)
	slots := [reasons]int{forTime: in.Top, forErrors: extra, forPeak: extra}
	keep := make(map[*entry]int, in.shown)
	rank(all, forTime)
	for _, e := range all {
		reason := forTime
		if e.shown && slots[e.reason] > 0 {
			reason = e.reason
		}
		if e.dominant && slots[reason] > 0 {
			keep[e] = reason
			slots[reason]--
		}
	}

	for _, e := range all {
		if _, kept := keep[e]; !kept && e.shown && now.Sub(e.since) < Sticky && slots[e.reason] > 0 {
			keep[e] = e.reason
			slots[e.reason]--
		}
	}

	replaceOneOffs(all, keep, slots[forTime])
	for reason := range reasons {
		rank(all, reason)
		for i, e := range all {
			if slots[reason] == 0 || e.score(reason) == 0 || reason != forTime && i >= extraSlots {
				break
			}
			if _, ok := keep[e]; !ok {
				keep[e] = reason
				slots[reason]--
			}
		}

		if reason == forTime && len(keep) < len(all) {
			in.replaceStopped(all, keep, now)
		}
	}

	for _, e := range all {
		reason, ok := keep[e]
		e.displaced = e.displaced && !ok
		in.show(e, ok, now)
		e.reason = reason
	}
}

// replaceOneOffs gives the slots of digests with few calls to heavier, recurring ones that get none of the free
// slots. Those are sticky, so a slot changes at most twice in that period. ranked is sorted by time.
func replaceOneOffs(ranked []*entry, keep map[*entry]int, free int) {
	lightest := len(ranked) - 1
	for i, e := range ranked {
		if _, kept := keep[e]; kept {
			continue
		}

		free--
		if free >= 0 || e.calls < recurringCalls {
			continue
		}

		for ; lightest > i; lightest-- {
			old := ranked[lightest]
			if reason, kept := keep[old]; kept && reason == forTime && old.calls < recurringCalls && !old.dominant {
				delete(keep, old)
				keep[e] = forTime
				break
			}
		}
	}
}

// rank sorts entries by their score for a reason, highest first.
func rank(all []*entry, reason int) {
	slices.SortFunc(all, func(a, b *entry) int {
		return cmp.Or(cmp.Compare(b.score(reason), a.score(reason)), cmp.Compare(b.time, a.time), cmp.Compare(a.number, b.number))
	})
}

// score returns the value that ranks the digest for a reason. A digest with score 0 is not selected.
func (e *entry) score(reason int) float64 {
	switch reason {
	case forErrors:
		return e.errors
	case forPeak:
		return float64(e.peak)
	}
	return e.time
}

// updateScores adds the counts since the last tick to each digest's scores.
func (in *instance) updateScores(now time.Time) {
	total := in.tickTime()
	for _, e := range in.byKey {
		running := e.running
		e.running = 0
		e.dominant = dominates(e.pending.sum+running, total)
		top, timed := e.pending.highest()
		if !timed && e.pending.batched == 0 && running == 0 {
			continue
		}

		e.decay(now)
		// A digest whose time score was zero becomes eligible now, so recompute the top list.
		in.grown = in.grown || e.time == 0 || e.dominant && !e.shown
		claims := e.addCalls(e.pending.total()+e.pending.batched, now)
		in.grown = in.grown || claims
		// Add one nanosecond, so that a statement with zero duration also counts.
		e.time += float64(e.pending.sum+1) + float64(e.pending.batched)*float64(batchedWeight)
		e.time = max(e.time, float64(running))
		e.errors += float64(e.pending.errors)
		if rank := top - lowestBucket + 1; timed && rank >= e.peak {
			e.peak = rank
			e.peaked = now
		}
	}
}

// decay applies exponential decay to the scores. Very small scores become zero.
func (e *entry) decay(now time.Time) {
	factor := math.Exp2(-float64(now.Sub(e.decayedAt)) / float64(halfLife))
	e.time *= factor
	e.errors *= factor
	e.decayedAt = now
	if e.time < 1e-3 {
		e.time = 0
	}
	if e.errors < 1e-3 {
		e.errors = 0
	}

	if now.Sub(e.peaked) > halfLife {
		e.peak = 0
	}
}

// show adds a digest to the top list or removes it.
func (in *instance) show(e *entry, shown bool, now time.Time) {
	switch {
	case shown == e.shown:
		return
	case shown:
		in.shown++
		e.since = now
	default:
		in.shown--
		e.counted = counts{}
		e.published = nil
	}
	e.shown = shown
}
