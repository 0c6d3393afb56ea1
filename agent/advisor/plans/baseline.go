package plans

import (
	"cmp"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// baselineEvery makes the period of a workload 12 to 24 hours long, so that it has both the day and the night.
const baselineEvery = 12 * time.Hour

// counts are those of a digest since a time.
type counts struct {
	since time.Time
	calls uint64
	rows  uint64
	busy  time.Duration
}

func countsOf(d *state.Digest) counts {
	return counts{
		since: d.Since,
		calls: d.Calls(),
		rows:  d.Rows,
		busy:  d.Duration.Sum,
	}
}

// baseline has the counts of all digests at one time. Without them, it stands for the start of the counters.
type baseline struct {
	time   time.Time
	counts map[string]counts
}

// baselines has the start of the current period, and that of the next.
type baselines struct {
	current baseline
	next    baseline
}

func (b *baselines) advance(in *state.InstanceStatus, now time.Time) {
	if b.next.time.IsZero() {
		b.next.time = now
	}
	if in.Statements == nil || now.Sub(b.next.time) < baselineEvery {
		return
	}

	b.current = b.next
	b.next = baseline{time: now, counts: map[string]counts{}}
	for i := range in.Statements.Digests {
		d := &in.Statements.Digests[i]
		b.next.counts[d.ID] = countsOf(d)
	}
}

// traffic is a digest with its counts in the period.
type traffic struct {
	*state.Digest
	counts
}

// since returns the digests that have had calls in the period, the heaviest first.
func (b baseline) since(in *state.InstanceStatus, now time.Time) (all []traffic, period time.Duration) {
	if in.Statements == nil {
		return nil, 0
	}

	start := now
	for i := range in.Statements.Digests {
		d := &in.Statements.Digests[i]
		u := traffic{d, countsOf(d)}
		if !d.Since.IsZero() && d.Since.Before(start) {
			start = d.Since
		}

		was := b.counts[d.ID]
		if was.since.Equal(u.since) && was.calls <= u.calls {
			u.calls -= was.calls
			u.rows -= was.rows
			u.busy -= was.busy
		}
		if u.calls > 0 {
			all = append(all, u)
		}
	}

	if b.counts != nil {
		start = b.time
	}
	slices.SortStableFunc(all, func(a, b traffic) int { return cmp.Compare(b.busy, a.busy) })
	return all, max(time.Second, now.Sub(start))
}
