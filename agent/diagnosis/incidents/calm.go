package incidents

import (
	"cmp"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/explain"
)

// These bounds are below those of any finding. A step that exceeds one only costs a diagnosis.
const (
	// calmFactor is relative to the baseline.
	calmFactor = 1.3
	// calmSessions and calmThreads are average numbers that may be added.
	calmSessions = 0.03
	calmThreads  = 0.04
	// calmAge applies to statements, transactions and replication.
	calmAge = time.Second
	// calmConsumption is the share of a supply's remainder that may be used up.
	calmConsumption = 0.01
)

// measure is a figure of a step that rises with some problem.
type measure struct {
	of func(*trend.Summary) float64
	// A step is calm if it exceeds calmFactor times the baseline by at most slack, and is below a ceiling other than 0.
	slack, ceiling float64
}

func waitFor(w trend.Wait) func(*trend.Summary) float64 {
	return func(s *trend.Summary) float64 { return s.Load(s.Waits[w].Total) }
}

func memoryShare(s *trend.Summary) float64 {
	if s.Limits.MemoryBytes == 0 {
		return 0
	}
	return float64(s.Limits.MemoryInUse) / float64(s.Limits.MemoryBytes)
}

func idlePerTransaction(s *trend.Summary) float64 {
	return s.Total.Idle.Seconds() / float64(max(1, s.Activity.Transactions))
}

var measures = [...]measure{
	{of: waitFor(trend.IO), slack: calmThreads, ceiling: state.DiskBoundAbove / 2},
	{of: waitFor(trend.Memory), slack: calmThreads, ceiling: calmThreads},
	{of: waitFor(trend.Client), slack: calmSessions, ceiling: calmThreads},
	{of: memoryShare, slack: 1, ceiling: 0.85},
	{of: func(s *trend.Summary) float64 { return s.Interval().ThrottledShare() }, ceiling: state.ThrottledAbove / 2},
	{of: func(s *trend.Summary) float64 { return s.Load(s.CPU.Total) }, slack: calmThreads},
	{of: func(s *trend.Summary) float64 { return s.Load(s.Total.Idle) }, slack: calmSessions},
	{of: idlePerTransaction, slack: 0.01},
	{of: func(s *trend.Summary) float64 { return s.Load(s.Activity.TransactionTime) }, slack: calmSessions},
	{of: func(s *trend.Summary) float64 { return s.Fsync.Mean().Seconds() }, slack: 0.001, ceiling: 0.008},
	{of: func(s *trend.Summary) float64 { return s.Block.Mean().Seconds() }, slack: 0.001, ceiling: 0.015},
	{of: func(s *trend.Summary) float64 { return s.Activity.RoundTrip.Seconds() }, slack: 0.02},
	{of: func(s *trend.Summary) float64 { return s.Rate(s.Total.Errors) }},
	{of: func(s *trend.Summary) float64 { return s.Rate(s.Reported.Count) }},
	{of: func(s *trend.Summary) float64 { return s.Rate(s.Activity.Rollbacks) }},
	{of: func(s *trend.Summary) float64 { return s.Rate(s.Activity.Logins) }, slack: 1},
	{of: func(s *trend.Summary) float64 { return s.Rate(uint64(s.Activity.Retransmissions)) }, slack: 0.15},
	{of: func(s *trend.Summary) float64 { return s.Rate(s.Lost.Uncounted) }},
	{of: func(s *trend.Summary) float64 { return s.Rate(s.Activity.Connections.Unused) }, slack: 0.15},
	{of: func(s *trend.Summary) float64 { return s.Rate(s.EndedStreams()) }},
}

// baseline is what the monitor keeps of a history, to recognize the steps that need no diagnosis.
type baseline struct {
	measures [len(measures)]float64
	// mean is the seconds of a call, and digests has that of each digest that matters.
	mean     float64
	digests  map[string]float64
	supplies []state.Supply
}

// baselineOf takes the better quartile of each figure, so that a gradual change departs from it too.
func baselineOf(points []trend.Summary) *baseline {
	values := make([]float64, len(points))
	last := &points[len(points)-1]
	quartile := func(of func(*trend.Summary) float64) float64 {
		for i := range points {
			values[i] = of(&points[i])
		}
		slices.Sort(values)
		return values[len(values)/4]
	}
	b := &baseline{digests: map[string]float64{}, supplies: last.Supplies}
	for i, m := range measures {
		b.measures[i] = quartile(m.of)
	}

	meanOf := func(c trend.Counts) float64 { return c.Mean().Seconds() }
	b.mean = quartile(func(s *trend.Summary) float64 { return meanOf(s.Total) })
	for _, d := range last.Digests {
		if last.Load(d.Active()) < calmSessions/trend.StepDigests {
			continue
		}
		b.digests[d.ID] = quartile(func(s *trend.Summary) float64 {
			return meanOf(cmp.Or(s.Digest(d.ID), &trend.DigestSummary{}).Counts)
		})
	}
	return b
}

// lostSessions returns the time that calls take beyond their usual means, as a whole or digest by digest.
func (b *baseline) lostSessions(s *trend.Summary) float64 {
	lost := func(c *trend.Counts, mean float64) float64 {
		return max(0, s.Load(max(c.Busy, c.Active()))-calmFactor*mean*s.Rate(c.Timed()))
	}
	var sum float64
	for i := range s.Digests {
		sum += lost(&s.Digests[i].Counts, b.digests[s.Digests[i].ID])
	}
	return max(sum, lost(&s.Total, b.mean))
}

// departs reports whether a step could contribute to a warning.
func (b *baseline) departs(s *trend.Summary) bool {
	for i, m := range measures {
		if v := m.of(s); v > calmFactor*b.measures[i]+m.slack || m.ceiling > 0 && v >= m.ceiling {
			return true
		}
	}
	return b.lostSessions(s) > calmSessions || hasEvent(s) || hasStall(s) || slices.ContainsFunc(s.Supplies, b.dwindles)
}

func (b *baseline) dwindles(now state.Supply) bool {
	was, _ := (&trend.Summary{Supplies: b.supplies}).Supply(now.Kind, now.Name)
	remainder := was.Limit - was.Used
	if was.Limit == 0 {
		remainder = was.Used
	}
	return now.Overflows > 0 || now.Limit != was.Limit || float64(now.Used-was.Used) > calmConsumption*float64(remainder)
}

func hasEvent(s *trend.Summary) bool {
	return s.Restarts+len(s.Changes)+len(s.Sessions.Access) > 0 || s.OOMKills > 0 || s.Disturbance != 0 ||
		explain.LogsProblem(s) ||
		s.Total.Abandoned+s.Activity.FailedLogins+s.Activity.FailedConnections()+s.Activity.Deadlocks > 0
}

// hasStall reports whether a step shows something that is a problem even if it is usual.
func hasStall(s *trend.Summary) bool {
	const calmLocalShare = 0.9
	r := &s.Replication
	x := &s.Sessions
	return max(s.OldestInFlight, s.OldestTransaction, r.Delay, r.Silence) >= calmAge || r.Stopped || r.ProbeFailing ||
		x.Blocking != nil || x.Oldest != nil || x.Unread != nil || x.Standby != "" || len(x.Holders) > 0 ||
		s.PoolWaiting+s.Unaccepted > 0 || s.Limits.LocalKnown && s.Limits.LocalShare < calmLocalShare ||
		s.Interval().WaitsForCPU() || s.Interval().Saturated() || s.HungVolume.Unanswered > 0
}
