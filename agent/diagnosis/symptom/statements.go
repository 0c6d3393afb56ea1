package symptom

import (
	"slices"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/diagnosis/advice"
	"github.com/mooring-dev/mooring/agent/diagnosis/period"
	"github.com/mooring-dev/mooring/agent/diagnosis/threshold"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
)

// Slower is a usual statement that spends longer on a CPU.
type Slower struct {
	Symptom
	Delay period.Delay
}

// FindSlower finds a Slower.
func FindSlower(v *period.View) *Slower {
	c := v.Slowdown
	lost := c.Lost(state.WaitCPU)
	if lost <= 0 {
		return nil
	}

	d := period.Largest(c.Late, func(d *period.Delay) float64 { return d.Lost.CPU.Seconds() })
	if !matters(c, lost) && !shiftOf(c, d.DigestSummary, false).isDistinct() {
		return nil
	}

	s := Symptom{
		Comparison: c, Kind: KindSlowDigest, Subject: d.ID, Digest: d.ID, Account: Execution, Vague: true,
		Loss: period.Loss{Seconds: lost}, Advice: adviseOnCost(c, d.ID, advice.ForSplit(d.Waits())),
	}
	if 2*lost < c.Lost(state.WaitClasses()...) { // any wait leaves the CPU caches cold
		s.Behind = delays(c).scaled(2)
	}
	if v.History.IsNew(d.ID, c.Since) {
		s.Kind = KindNewDigest
	}

	s.findSender(d.ID)
	return &Slower{s, *d}
}

// Drift is a statement whose cost has grown too slowly for a slowdown to show it.
type Drift struct {
	Symptom
	Change trendbook.Drift
}

// FindDrift finds the largest Drift.
func FindDrift(v *period.View) *Drift {
	if v.Window.Load(v.Window.Total.Active()) < threshold.HeavyLoad.Value() {
		return nil
	}

	drifts := v.History.Drifts(v.To)
	if len(drifts) == 0 || v.Slowdown != nil && v.Slowdown.Victim(state.WaitCPU).ID == drifts[0].Digest {
		return nil
	}

	d := drifts[0]
	if 2*v.Creep.Lost(state.WaitDisk) >= d.Added && v.Creep.Victim(state.WaitDisk).ID == d.Digest {
		return nil // it is a DiskWait
	}

	s := Symptom{
		Comparison: v.Whole(), Kind: KindHeavy, Subject: d.Digest, Digest: d.Digest, Account: Cost, Holder: byStatement,
		Load: d.Added, Holds: Shares{CPU: period.Share(d.Added, UsedCores(&v.Window))}, Advice: advice.CheckGrowth,
	}
	s.Since = d.Since
	s.SinceAtLeast = false
	if d.Added >= threshold.SecondLoad.Value() {
		s.Loss = period.AtRisk()
	}
	return &Drift{s, d}
}

// FindLongRunning finds the oldest running statement. Its own time is harm only as part of a slowdown.
func FindLongRunning(v *period.View) *Symptom {
	running := v.Running()
	if len(running) == 0 || running[0].Age < threshold.RunningLong.Time() {
		return nil
	}

	r := running[0]
	s := &Symptom{
		Comparison: v.Compare(period.Run{From: v.Last(), To: v.Last()}), Kind: KindRunning, Subject: r.Digest,
		Digest: r.Digest, Account: Statement, Vague: true, Advice: advice.CheckRunning,
	}
	s.Since = v.Latest().End().Add(-r.Age)
	s.SinceAtLeast = false
	s.findSender(r.Digest)
	if r.Blocked {
		s.Behind = all(Replies)
	} else if c := v.Slowdown; c != nil && slices.ContainsFunc(c.Late, func(d period.Delay) bool { return d.ID == r.Digest }) {
		s.Behind = delays(c)
	}

	// Redis reads no other request meanwhile, so nothing else shows the wait.
	works := period.Digest(s.Now, r.Digest).Waits().Share(state.WaitCPU) >= threshold.AddedShare.Value()
	if v.Engine.Wire() == state.WireRedis && works {
		s.Loss.Exposed = 1
		s.Holds = all(Server, Errors)
	}
	// The server confirms that an unread request is at work, and it may be one that is usually fast.
	if x := s.Now.Sessions.Unread; r.Digest == state.DigestTLS && x != nil && x.Wait != string(state.WaitAsleep) {
		s.Loss = s.Loss.Plus(period.AtRisk(), 1)
	}
	return s
}
