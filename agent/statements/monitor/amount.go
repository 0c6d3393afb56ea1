package monitor

import (
	"cmp"
	"maps"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// amount is an increase of a digest's counters. It has fractions, so that small estimates add up.
type amount struct {
	calls, batched, errors, rows float64
	buckets                      map[int]float64
	split                        state.TimeSplit
	// sum is the exact increase of the duration. The split is read at another instant.
	sum time.Duration
}

// increases returns what each digest has counted between two readings.
func increases(before, after []state.Digest) map[digestLife]*amount {
	earlier := make(map[digestLife]*state.Digest, len(before))
	for i := range before {
		earlier[lifeOf(&before[i])] = &before[i]
	}

	since := func(now, old uint64) float64 { return float64(now - min(now, old)) }
	all := make(map[digestLife]*amount, len(after))
	for i := range after {
		d := &after[i]
		old := cmp.Or(earlier[lifeOf(d)], &state.Digest{})
		a := &amount{
			calls: since(d.Duration.Count, old.Duration.Count), batched: since(d.Batched, old.Batched),
			errors: since(d.Errors, old.Errors), rows: since(d.Rows, old.Rows), buckets: map[int]float64{},
			split: d.Time.Minus(old.Time), sum: max(0, d.Duration.Sum-old.Duration.Sum),
		}
		for bucket, n := range d.Duration.Native {
			a.buckets[bucket] = since(n, old.Duration.Native[bucket])
		}
		all[lifeOf(d)] = a
	}
	return all
}

func (a *amount) mean() time.Duration { return time.Duration(float64(a.split.Total()) / a.calls) }

// add adds a multiple of the counts of o, with the given time.
func (a *amount) add(o *amount, factor float64, split state.TimeSplit) {
	a.calls += factor * o.calls
	a.batched += factor * o.batched
	a.errors += factor * o.errors
	a.rows += factor * o.rows
	a.split = a.split.Plus(split)
	if a.buckets == nil {
		a.buckets = map[int]float64{}
	}
	for bucket, n := range o.buckets {
		a.buckets[bucket] += factor * n
	}
}

// addTo and takeFrom modify a digest, but not the histogram that it shares.
func (a *amount) addTo(d *state.Digest) {
	native := map[int]uint64{}
	maps.Copy(native, d.Duration.Native)
	for bucket, n := range a.buckets {
		native[bucket] += uint64(n)
		d.Duration.Count += uint64(n)
	}

	d.Duration.Native = native
	d.Duration.Sum += a.split.Total()
	d.Time = d.Time.Plus(a.split)
	d.Batched += uint64(a.batched)
	d.Errors += uint64(a.errors)
	d.Rows += uint64(a.rows)
}

func (a *amount) takeFrom(d *state.Digest) {
	d.Duration.Native = maps.Clone(d.Duration.Native)
	for bucket, n := range d.Duration.Native {
		taken := min(n, uint64(a.buckets[bucket]))
		d.Duration.Native[bucket] -= taken
		d.Duration.Count -= taken
	}
	d.Duration.Sum = max(0, d.Duration.Sum-a.sum)
	d.Time = d.Time.Minus(a.split)
}

// shareOf gives a part of a sample its share of each class of the measured time.
func shareOf(measured, part, whole state.TimeSplit) state.TimeSplit {
	of := func(c state.WaitClass) time.Duration {
		own := part.Of(c)
		all := whole.Of(c)
		if all == 0 {
			own = part.Total()
			all = max(1, whole.Total())
		}
		return time.Duration(float64(measured.Of(c)) * float64(own) / float64(all))
	}
	return state.TimeSplit{
		CPU: of(state.WaitCPU), RunQueue: of(state.WaitRunQueue), Queued: of(state.WaitQueued), Disk: of(state.WaitDisk),
		Client: of(state.WaitClient), Asleep: of(state.WaitAsleep), Unattributed: of(state.WaitUnattributed),
	}
}
