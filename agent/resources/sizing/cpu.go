package sizing

import (
	"cmp"
	"fmt"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

const (
	// A throttled instance grows after growAfter if it uses saturatedPercent of its limit. Otherwise it grows after
	// burstsFor, because one short burst can span two samples. These are two and four ticks, one of which may be early.
	growAfter        = 1500 * time.Millisecond
	burstsFor        = 3500 * time.Millisecond
	saturatedPercent = 80
	// An instance also grows if its limit is full for busyFor.
	busyFor = 10 * time.Second
	// reportFor is how long a finding outlasts its evidence, so that the controller sees it.
	reportFor = 10 * time.Second
	// safeFactor times the need is reached in one decrease. Below that, bursts may show, so each step is observed.
	safeFactor = 2
)

// Reasons to keep the size. The cause of notThrottled may be a neighbor that has not been identified.
const (
	notThrottled   state.DemandReason = "NotThrottled"
	backgroundWork state.DemandReason = "BackgroundWork"
)

type cpuHistory struct {
	limit    int64
	shortage cpuShortage
	need     cpuNeed
	usual    usualLoad
	job      backgroundJob
}

// cpuShortage is the evidence that is valid only for one limit.
type cpuShortage struct {
	starved, busy time.Duration
	// finding is reported for the remaining findingFor.
	finding    state.Demand
	findingFor time.Duration
}

func (h *cpuHistory) decide(c Config, s *Sample) state.Demand {
	if s.CPULimit <= 0 {
		return keep(state.DemandNoLimit, "the cgroup has no CPU quota: the pod has no CPU limit, or has exclusive CPUs")
	}
	if s.CPULimit != h.limit { // part of this sample was measured at the previous limit
		h.need.resized(c, h.limit, s.CPULimit)
		h.limit = s.CPULimit
		h.shortage = cpuShortage{}
		return steady()
	}

	interference, disturbed := s.Isolation.interference()
	pileUp := h.usual.add(s)
	atLimit := s.throttled() || CPUFull(s.CPUUsed, h.limit)
	if disturbed || pileUp { // waiting lowers usage
		h.need.add(c, s, 0)
	} else {
		h.need.add(c, s, s.Length)
	}

	shortJob, mistaken := h.job.add(s)
	h.shortage.starved = max(h.shortage.starved, mistaken)
	h.shortage.add(c, s, shortJob)
	switch {
	case h.shortage.findingFor > 0:
		return h.shortage.finding
	case disturbed:
		return interference
	case pileUp, atLimit && s.waitsElsewhere():
		return s.Waits.cause()
	case atLimit && !s.suffers():
		return keep(backgroundWork, "the instance is at its limit, but no statement is delayed and no probe shows growing lag")
	case atLimit && shortJob:
		return keep(backgroundWork, "work outside statements has reached the limit, for less than "+backgroundFor.String())
	}

	if d := h.decrease(c); d.Wanted > 0 {
		return d
	}
	if !atLimit && s.Waits.dominates(s.Waits.waiting()) {
		return s.Waits.cause()
	}
	return steady()
}

// decrease returns a lower limit, if the model allows one.
func (h *cpuHistory) decrease(c Config) state.Demand {
	step := roundUp(Smaller(h.limit), cpuUnit)
	if h.need.age < c.ShrinkAfter || step >= h.limit {
		return state.Demand{}
	}
	hold := h.need.hold(c)
	used, need := h.need.over(hold)
	if need > step {
		return state.Demand{}
	}
	return want(min(step, safeFactor*need), state.DemandLowUsage,
		"usage peaked at %dm in the last %v, which needs at least %dm", used, hold, need)
}

// usable returns the part of a CPU limit that the server can use.
func (s *Sample) usable(limit int64) int64 { return min(limit, cmp.Or(s.CPUUsable, limit)) }

func (s *Sample) saturated() bool { return 100*s.CPUUsed >= saturatedPercent*s.CPULimit }

// add records a finding if the instance needs more CPU. A neighbor does not matter: it cannot use up this quota.
func (h *cpuShortage) add(c Config, s *Sample, shortJob bool) {
	h.findingFor -= s.Length
	if s.Isolation.AtIOLimit {
		*h = cpuShortage{finding: atIOLimit(), findingFor: reportFor} // not measured in every sample
	}
	if h.findingFor > 0 && h.finding.Reason == state.DemandIOLimit {
		return
	}

	again := h.starved > 0 // one long sample is not enough
	helps := s.suffers() && !s.waitsElsewhere() && !shortJob
	h.starved = streak(h.starved, s.Length, helps && s.throttled())
	h.busy = streak(h.busy, s.Length, helps && CPUFull(s.CPUUsed, s.usable(s.CPULimit)))
	var d state.Demand
	switch {
	case again && h.starved >= growAfter && s.saturated():
		// The limit hides the demand, and each resize takes seconds, so the step is large.
		d = throttled(s, min(max(CPULimit(s.CPUUsed+s.CPUThrottled, c.Bursty), 2*s.CPULimit), 4*s.CPULimit))
	case again && h.starved >= burstsFor:
		d = throttled(s, 2*s.CPULimit)
	case h.busy >= busyFor:
		d = want(max(CPULimit(s.CPULimit, c.Bursty), halfAsMuchAgain(s.CPULimit)), state.DemandNearLimit,
			"usage exceeded %d%% of the limit for %v", busyPercent, busyFor)
	default:
		return
	}

	d.Wanted = s.usable(d.Wanted)
	if s.CPUUsable > 0 && s.CPUUsable <= s.CPULimit {
		sizing := c.Engine.Sizing()
		d = keep(state.DemandServerLimit, sizing.CPUCeiling(s.CPUUsable)+": "+sizing.CPUAdvice)
	}
	if h.findingFor <= 0 || d.Reason == state.DemandServerLimit || d.Wanted > h.finding.Wanted { // each change causes a status message
		h.finding = d
	}
	h.findingFor = reportFor
}

func throttled(s *Sample, size int64) state.Demand {
	reason := state.DemandThrottled
	effect := "the effect on statements is unknown"
	if s.FallsBehind {
		reason = state.DemandReplicaLag
		effect = "the replica is falling behind"
	} else if total := s.Waits.total(); total > 0 {
		effect = fmt.Sprintf("statements waited for a CPU for %.0f%% of their time", 100*s.Waits.ForCPU/total)
	}
	return want(size, reason, "%.0f%% of the CPU demand was throttled; %s", 100*s.cpu().ThrottledShare(), effect)
}
