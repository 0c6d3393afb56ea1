package period

import (
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/database/locktree"
	"github.com/mooring-dev/mooring/agent/diagnosis/threshold"
)

// Some sessions wait by design, as the candidates of a leader election do. They are removed from the history, so that
// they neither count as harm nor hide it.

// isStanding reports whether a digest waits by design. A statement that used to finish promptly never does.
func (v *View) isStanding(id string) bool {
	if v.kept != nil && v.kept.wasPrompt(id) {
		return false
	}

	var elected bool
	var prompt uint64
	var asleep, serving time.Duration
	var load, firstLoad float64
	for i := range v.Steps {
		s := &v.Steps[i]
		d := Digest(s, id)
		sleeps := d.Operation == "select" && 2*d.Waits().Asleep > d.Active()
		elected = elected || slices.Contains(s.Sessions.Advisory, id) || isCandidate(s, id)
		load = max(load, s.Load(d.Active()))
		if asleep < 2*trend.Step {
			firstLoad = load
		}
		if d.BeforeBusy.Seconds() < float64(d.BeforeCalls) { // it may have been too fast to be listed
			prompt = max(prompt, d.BeforeCalls)
		}

		if d.Mean() < time.Second {
			prompt += d.Timed()
		}
		if s.Total.Calls > 0 {
			serving += s.Length
			if sleeps {
				asleep += s.Length
			}
		}
	}

	habitual := asleep >= max(serving*2/3, time.Minute) && load < firstLoad+1
	return !state.IsSpecialDigest(id) && max(float64(prompt), load) < threshold.StandingSessions.Value() && (elected || habitual)
}

// isCandidate reports whether a query waits for a session that has done nothing since it ran the same query.
func isCandidate(s *Step, id string) bool {
	b := s.Sessions.Blocking
	holds := func(l state.ChainLink) bool { return l.State != state.SessionRunning && l.Digest == id }
	asks := func(r state.RunningStatement) bool { return r.Digest == id && r.Operation == "select" }
	return b != nil && slices.ContainsFunc(b.Chain, holds) && slices.ContainsFunc(s.Running, asks)
}

func (v *View) removeStandingWaits() {
	standing := map[string]bool{}
	examine := func(id string) {
		if _, ok := standing[id]; !ok {
			standing[id] = v.isStanding(id)
		}
	}
	// The step in progress may be the first to show the wait.
	v.Steps = append(v.Steps, v.Current)
	for i := range v.Steps {
		for _, r := range v.Steps[i].Running {
			examine(r.Digest)
		}
		for _, id := range v.Steps[i].Sessions.Advisory {
			examine(id)
		}
	}

	v.Steps = v.Steps[:v.Last()]
	// Inside TLS, or for a wait that is older than the agent, the only sign of harm is a fall in the calls.
	standing[""] = CallRate(&v.Steps[v.Last()]) >= newNorm(v.Steps, median).Rate()/2
	v.StandingDigests = standing
	v.Standing = Run{v.Last(), -1}
	for i := range v.Steps {
		if n := removeStanding(&v.Steps[i], standing); n > 0 {
			v.Standing = Run{min(v.Standing.From, i), i}
			v.StandingSessions = n
		}
	}

	removeStanding(&v.Current, standing)
	v.Blocking = withoutStanding(v.Blocking, standing)
}

// removeStanding modifies a step, but not the lists that it shares. It returns the number of removed sessions.
func removeStanding(s *Step, standing map[string]bool) (sessions int) {
	var unnamed int
	for _, id := range s.Sessions.Advisory {
		if standing[id] {
			sessions++
		}
		if standing[id] && id == "" {
			unnamed++
		}
	}

	running := slices.DeleteFunc(slices.Clone(s.Running), func(r state.RunningStatement) bool {
		if state.IsSpecialDigest(r.Digest) {
			unnamed--
			return unnamed >= 0
		}
		return standing[r.Digest]
	})
	sessions = max(sessions, len(s.Running)-len(running))
	if sessions == 0 {
		return 0
	}

	s.Running = running
	s.InFlight = max(0, s.InFlight-sessions)
	s.OldestInFlight = 0
	if len(running) > 0 {
		s.OldestInFlight = running[0].Age
	}

	s.Sessions.Blocking = withoutStanding(s.Sessions.Blocking, standing)
	s.NamedLoad = slices.DeleteFunc(slices.Clone(s.NamedLoad), func(l state.NamedLoad) bool {
		return l.Dimension == state.LoadByWait && locktree.FamilyOf(l.Name) == locktree.Advisory
	})
	s.Digests = slices.DeleteFunc(slices.Clone(s.Digests), func(d trend.DigestSummary) bool {
		if standing[d.ID] {
			s.Total.Busy = max(0, s.Total.Busy-d.Busy)
			s.Total.Unfinished = s.Total.Unfinished - d.Unfinished
			s.Total.Abandoned -= min(s.Total.Abandoned, d.Abandoned)
			s.Total.Time = s.Total.Time.Minus(d.Time)
			s.LoadSplit = s.LoadSplit.Minus(d.Waits())
		}
		return standing[d.ID]
	})
	return sessions
}

// withoutStanding removes the trees of a chain that have only standing waiters.
func withoutStanding(b *state.Blocking, standing map[string]bool) *state.Blocking {
	if b == nil {
		return nil
	}

	kept := state.Blocking{Time: b.Time, Guess: b.Guess, Waiting: b.Waiting}
	for _, tree := range locktree.Trees(b.Chain) {
		if len(tree) > 1 && !slices.ContainsFunc(tree[1:], func(l state.ChainLink) bool {
			return !standing[l.Digest] || l.Digest == "" && locktree.FamilyOf(l.Wait) != locktree.Advisory
		}) {
			kept.Waiting -= locktree.Waiting(tree)
			continue
		}
		kept.Chain = append(kept.Chain, tree...)
		for _, l := range tree[1:] {
			kept.Longest = min(b.Longest, max(kept.Longest, l.Age))
		}
	}

	switch len(kept.Chain) {
	case 0:
		return nil
	case len(b.Chain):
		return b
	}
	return &kept
}
