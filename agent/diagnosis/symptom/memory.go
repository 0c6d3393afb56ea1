package symptom

import (
	"cmp"
	"math"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/advice"
	"github.com/mooring-dev/mooring/agent/diagnosis/period"
	"github.com/mooring-dev/mooring/agent/diagnosis/threshold"
)

// MemoryUse is the share of the memory limit that cannot be reclaimed.
func MemoryUse(s *period.Step) float64 {
	return period.Share(s.Limits.MemoryInUse, s.Limits.MemoryBytes)
}

// MemoryShortage is memory that is nearly used up, that stalls tasks, or whose limit was lowered.
type MemoryShortage struct {
	Symptom
	Near, Lowered bool
}

func isLowered(c *period.Comparison) bool {
	limit := func(s *period.Step) int64 { return cmp.Or(s.Limits.MemoryBytes, math.MaxInt64) }
	return c.Before.Limits.Known && limit(c.Now) < limit(c.Before)
}

// FindMemoryShortage finds a MemoryShortage.
func FindMemoryShortage(v *period.View) *MemoryShortage {
	nearFrom := cmp.Or(v.History.Owner.Thresholds.Memory, threshold.MemoryNear.Value())
	near := func(s *period.Step) bool { return MemoryUse(s) >= nearFrom }
	stalls := func(s *period.Step) bool { return Stalled(s, trend.Memory) >= threshold.MemoryStall.Value() }
	c := v.Episode(func(s *period.Step) bool { return near(s) || stalls(s) })
	if slow := v.Slowdown; slow != nil && isLowered(slow) && hasMoreIO(slow) {
		c = slow
	}
	if c == nil {
		return nil
	}

	m := &MemoryShortage{Near: near(c.Now), Lowered: isLowered(c), Symptom: Symptom{
		Comparison: c, Kind: KindMemory, Account: Memory, Holder: byLimit, Advice: advice.ReduceMemory,
	}}
	m.Loss.Exposed = Stalled(c.Now, trend.Memory)
	if MemoryUse(c.Now) >= max(nearFrom, threshold.MemoryCritical.Value()) {
		m.Loss.Exposed = 1
	} else if m.Near {
		m.Loss = m.Loss.Plus(period.AtRisk(), 1)
	}

	switch shrank := m.Lowered || m.Near && c.Norm.Known(); {
	case shrank && stalls(c.Now): // reclaim appears as CPU time
		m.Holds = all(Disk, DiskDemand, CPU, Execution, Cost, Background)
	case shrank:
		m.Holds = all(DiskDemand)
	case !m.Near: // slow reads of evicted pages also count as stalls
		m.Behind = all(Disk)
	}
	return m
}

// FindOOMKill finds a kill for lack of memory, and the statement whose calls had worked the longest.
func FindOOMKill(v *period.View) *Symptom {
	const allocating = 50 * time.Millisecond
	c := v.Event(func(s *period.Step) bool { return s.OOMKills > 0 })
	if c == nil {
		return nil
	}

	s := &Symptom{
		Comparison: c, Kind: KindOOM, Holder: byLimit, Advice: advice.RaiseMemory,
		// Reclaim precedes a kill, and recovery follows it.
		Loss: period.Loss{Exposed: 1}, Holds: all(Memory, Patience, Logins, Errors, NewWork, Cost, Background, DiskDemand),
	}
	around := period.Merge(v.Steps[max(0, c.Run.From-1) : c.Run.To+1])
	s.Digest = period.Largest(around.Digests, func(d *trend.DigestSummary) float64 {
		unfinished := d.Abandoned+d.Errors > 0 || d.Unfinished > 0
		if !unfinished || state.IsSpecialDigest(d.ID) {
			return 0
		}
		return period.Ratio(d.Active()-d.Waits().Asleep, max(1, d.Calls)) - float64(allocating)
	}).ID
	if s.Digest != "" {
		s.Holder = byStatement
		s.Advice = advice.ShrinkStatement
		s.findSender(s.Digest)
	}
	return s
}

// FindRemoteMemory finds a pinned instance whose memory is on another NUMA node.
func FindRemoteMemory(v *period.View) *Symptom {
	c := v.Episode(func(s *period.Step) bool {
		return s.Limits.LocalKnown && !s.Limits.LocalWithCache && s.Limits.LocalShare < threshold.LocalShare.Value()
	})
	if c == nil {
		return nil
	}
	s := &Symptom{Comparison: c, Kind: KindRemote, Loss: period.AtRisk(), Advice: advice.MigrateMemory}
	if o := v.History.Owner; o.Policy != "" || o.Kubelet {
		s.Advice = advice.CheckPlacement
	}
	return s
}
