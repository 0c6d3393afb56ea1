package trend

import (
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// Interval returns the summary in the form that has the shared judgments.
func (s *Summary) Interval() state.Interval {
	v := state.Interval{
		Length: s.Length, OOMKills: s.OOMKills, Restarted: s.Restarts > 0, Disturbance: s.Disturbance,
		HasStatements: s.Statements, Calls: s.Total.Calls, Time: s.Total.Time, Running: s.InFlight,
		RunDelay: s.Waits[RunQueue].Total, IOTime: max(s.Block.Sum, s.Fsync.Sum),
		HasPressure: s.Waits[IO].Known, IOStall: s.Waits[IO].Total,
	}
	if s.CPU.Known {
		v.HasCgroup = true
		v.CPU = s.CPU.Total
		v.ThrottledTime = s.Waits[Throttled].Total
		v.UsableMillicores = s.Limits.UsableMillicores
	}
	return v
}

// withoutProbe removes the statements of Mooring's own logins from the totals, and from their histogram.
func (s *Summary) withoutProbe(old, now *Sample, took Histogram) {
	const maxFirstCalls = 100
	for _, id := range now.probeDigests {
		before := old.Digest(id)
		d := now.Digest(id)
		if before.ID == "" && d.Calls > maxFirstCalls { // most of them precede old
			continue
		}

		c := d.Counts.minus(before.Counts)
		load := c.setLoad(before.LoadSplit, d.LoadSplit)
		t := &s.Total
		active := Reduced(t.Active(), c.Active())
		t.Calls = Reduced(t.Calls, c.Calls)
		t.Errors = Reduced(t.Errors, c.Errors)
		t.Rows = Reduced(t.Rows, c.Rows)
		t.Busy = Reduced(t.Busy, c.Busy)
		t.Abandoned = Reduced(t.Abandoned, c.Abandoned)
		t.Unfinished = active - t.Busy
		t.Time = t.Time.Minus(c.Time)
		s.LoadSplit = s.LoadSplit.Minus(load)
		took.remove(d.Histogram.minus(before.Histogram))
	}
}

// Digest returns the zero value for a digest that the sample does not list.
func (s *Sample) Digest(id string) Digest {
	for i := range s.Digests {
		if s.Digests[i].ID == id {
			return s.Digests[i]
		}
	}
	return Digest{}
}

// Reduced subtracts down to zero, because totals and digests are not read at the same instant.
func Reduced[T uint64 | time.Duration](a, b T) T { return a - min(a, b) }
