package period

import (
	"cmp"
	"slices"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/database/locktree"
	"github.com/mooring-dev/mooring/agent/diagnosis/threshold"
)

// Waits returns the time of finished and running statements by wait class.
func Waits(s *Step) state.TimeSplit { return cmp.Or(s.LoadSplit, s.Total.Time) }

// completeTimes gives all statement time of a step the wait class that explains it. It modifies no shared list.
func completeTimes(s *Step) {
	s.LoadSplit = Waits(s)
	if s.Activity.LoginTime > 0 { // logins are in the split, but not among the calls
		d := Digest(s, state.DigestNone)
		logins := d.Time.Scaled(min(d.Busy, s.Activity.LoginTime))
		s.Total.Time = s.Total.Time.Minus(logins)
		s.LoadSplit = s.LoadSplit.Minus(logins)
	}

	addUncounted(s)
	queued := s.Interval().QueuedForCPU()
	unknown := estimateUnattributed(s)
	if queued == 0 && s.LoadSplit.Unattributed <= s.LoadSplit.Total()/100 {
		return // it is not worth a copy of the digests
	}

	complete := func(t state.TimeSplit) state.TimeSplit {
		estimate := unknown.Scaled(t.Unattributed)
		t.Unattributed = 0
		return t.Plus(estimate).WithQueuedForCPU(queued)
	}
	s.Total.Time = complete(s.Total.Time)
	s.LoadSplit = complete(s.LoadSplit)
	s.Digests = slices.Clone(s.Digests)
	for i := range s.Digests {
		d := &s.Digests[i]
		d.Time = complete(d.Time)
		if d.Load != nil {
			d.Load = new(complete(*d.Load))
		}
	}
}

// estimateUnattributed splits the time of pooled threads and parallel workers by the counters of the cgroup, as far
// as no statement reports them.
func estimateUnattributed(s *Step) state.TimeSplit {
	known := s.LoadSplit
	counted := state.TimeSplit{
		CPU: s.CPU.Total, RunQueue: max(s.Waits[trend.RunQueue].Total, s.Waits[trend.Throttled].Total),
		Client: s.Waits[trend.Client].Total,
	}.Minus(known)
	counted.Unattributed = max(0, known.Unattributed-counted.Total())
	if whole := s.Interval(); whole.Saturated() || whole.Throttled() { // the server then queues work itself
		counted.RunQueue = counted.RunQueue + counted.Unattributed
		counted.Unattributed = 0
	}
	return counted
}

// addUncounted adds the time that a step's splits lack. The probe counts a request inside unread TLS only when it
// ends, and not every probe reports splits.
func addUncounted(s *Step) {
	unsplit := s.LoadSplit.Total() == 0
	if !unsplit && len(s.Running) == 0 {
		return
	}

	s.Digests = slices.Clone(s.Digests)
	if unsplit {
		s.LoadSplit.Unattributed = max(0, s.Total.Active())
		for i := range s.Digests {
			s.Digests[i].Time = s.Digests[i].Time.Scaled(max(0, s.Digests[i].Active()))
		}
	}

	counted := func(r state.RunningStatement) bool { return Digest(s, r.Digest).Load != nil }
	for _, r := range slices.DeleteFunc(slices.Clone(s.Running), counted) {
		age := min(r.Age, s.Length)
		added := state.TimeSplit{Client: age}
		if !r.Blocked {
			cpu := min(age, max(0, s.CPU.Total-s.LoadSplit.CPU))
			added = state.TimeSplit{CPU: cpu, Asleep: age - cpu}
		}
		if s.Digest(r.Digest) == nil {
			s.Digests = append(s.Digests, trend.DigestSummary{ID: r.Digest, Operation: r.Operation})
		}

		d := s.Digest(r.Digest)
		d.Load = new(d.Waits().Plus(added))
		d.Unfinished = d.Unfinished + age
		s.LoadSplit = s.LoadSplit.Plus(added)
		s.Total.Unfinished = s.Total.Unfinished + age
	}
}

// ServerWaits is what the server's wait events say about a period.
type ServerWaits struct {
	Family locktree.Family
	// Load is the family's average number of sessions.
	Load   float64
	Events []state.NamedLoad
}

// ServerWaitsOf returns the largest family of waits.
func ServerWaitsOf(s *Step) (w ServerWaits) {
	loads := map[locktree.Family]float64{}
	for _, l := range s.NamedLoad {
		if l.Dimension != state.LoadByWait {
			continue
		}
		if f := locktree.FamilyOf(l.Name); f != locktree.NoFamily {
			w.Events = append(w.Events, l)
			loads[f] += s.Load(l.Time)
			if loads[f] > w.Load {
				w.Family = f
				w.Load = loads[f]
			}
		}
	}

	// A commit keeps its locks while it waits. In a group commit, only the leader shows what it waits for.
	queued := w.Family == locktree.RowLock || w.Family == locktree.Commit
	if queued && loads[locktree.Standby] >= min(w.Load/2, threshold.BusyLoad.Value()) {
		w.Family = locktree.Standby
	}
	return w
}
