// Package sizing decides how much CPU, memory and disk space an instance needs. It reads no clock and has no side
// effects, so the agent, tests and the simulation share it. The controller applies bounds, schedules and modes.
package sizing

import (
	"fmt"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
)

// Config contains the settings of the instance's policy.
type Config struct {
	state.AutoscalePolicy
	// Engine has the advice for a server that cannot use more.
	Engine state.Engine
	// Bursty keeps more CPU headroom.
	Bursty bool
}

// Isolation describes how other pods and the node's isolation affect the instance. NoisyNeighbor covers all resources
// but the CPU.
type Isolation struct{ CPUNeighbor, NoisyNeighbor, Capped, AtIOLimit bool }

// Sample contains the measurements of one interval.
type Sample struct {
	// Length is 0 if the interval was not measured.
	Length time.Duration
	// CPULimit, CPUUsed and CPUThrottled are in millicores. The kernel sums throttled time over all CPUs.
	CPULimit, CPUUsed, CPUThrottled int64
	// CPUUsable is the most that the server can use, or 0 without such a ceiling.
	CPUUsable int64

	// MemoryLimit and MemoryUsed, which includes the page cache, are in bytes.
	MemoryLimit, MemoryUsed int64
	Memory
	// KilledAt is the container's own limit if that has caused an OOM kill, and otherwise 0.
	KilledAt int64
	// Server is what the server last reported about its cache.
	Server state.ServerCache

	// StatementsKnown tells an idle server from one whose statements are not measured.
	StatementsKnown bool
	// Statements and Finished cover the statements that ended. Waits includes those that are running.
	Statements uint64
	Finished   state.TimeSplit
	Waits      Waits
	// FallsBehind means that the instance is a replica whose lag grows.
	FallsBehind bool

	Isolation       Isolation
	Fault, Resizing bool
}

// cpu returns one second with the sample's CPU usage, for the judgments that all features share.
func (s *Sample) cpu() state.Interval {
	return state.Interval{
		CPU: time.Duration(s.CPUUsed) * time.Millisecond, ThrottledTime: time.Duration(s.CPUThrottled) * time.Millisecond,
	}
}

func (s *Sample) throttled() bool { return s.CPUThrottled > 0 && s.cpu().Throttled() }

// History is what Decide keeps of earlier samples. The zero value is empty.
type History struct {
	cpu    cpuHistory
	memory memoryHistory
	// afterFault is what remains of faultRecovery.
	afterFault time.Duration
}

// Decision is the size that an instance needs.
type Decision struct{ CPU, Memory state.Demand }

// faultRecovery is how long measurements are ignored after a fault, because its backlog looks like demand.
const faultRecovery = 30 * time.Second

// Decide returns the size that an instance needs after a sample, and the history that replaces h.
func Decide(c Config, h History, s Sample) (Decision, History) {
	h.afterFault = max(0, h.afterFault-s.Length)
	if s.Fault {
		h.afterFault = faultRecovery
	}
	if h.afterFault == 0 {
		h.memory.kill.add(&s)
	}

	var d state.Demand
	switch {
	case h.afterFault > 0:
		d = keep(state.DemandExperiment, "a fault affects the instance or has just ended")
	case s.Length <= 0:
		d = keep(state.DemandNotMeasured, "the agent has no current measurements of the instance's cgroup")
	case s.Resizing:
		d = keep(state.DemandResizing, "a resize or a memory migration is in progress on the node")
	case s.Isolation.Capped:
		d = keep(state.DemandIsolationCap, "the instance is capped to protect another database")
	default:
		decision := Decision{CPU: h.cpu.decide(c, &s), Memory: h.memory.decide(c, &s)}
		if used := h.cpu.need.used.highest(c.ShrinkAfter); used > 0 {
			decision.CPU.Need = CPULimit(used, c.Bursty)
		}
		decision.Memory.Need = h.memory.least(&s)
		return decision, h
	}

	h.cpu.shortage = cpuShortage{}
	h.memory.shortage = memoryShortage{}
	return Decision{CPU: d, Memory: d}, h
}

func keep(reason state.DemandReason, evidence string) state.Demand {
	return state.Demand{Reason: reason, Evidence: evidence}
}

func steady() state.Demand { return keep(state.DemandSteady, "usage fits the limit") }

func atIOLimit() state.Demand {
	return keep(state.DemandIOLimit, "the instance is at an I/O limit of its policy")
}

func want(size int64, reason state.DemandReason, format string, args ...any) state.Demand {
	return state.Demand{Wanted: size, Reason: reason, Evidence: fmt.Sprintf(format, args...)}
}

// interference reports whether statements are slow for a reason that no size can change.
func (i Isolation) interference() (state.Demand, bool) {
	if i.CPUNeighbor || i.NoisyNeighbor {
		return keep(state.DemandNoisyNeighbor, "another pod on the node slows down the instance"), true
	}
	return atIOLimit(), i.AtIOLimit
}

// streak returns how long a condition has been true without interruption.
func streak(before, length time.Duration, condition bool) time.Duration {
	if !condition {
		return 0
	}
	return before + length
}

func formatBytes(n float64) string { return units.RoundedBytes(n, 1) }
