package guard

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/agent/api/measure"
	"github.com/mooring-dev/mooring/agent/api/state"
)

// MemoryDuration is the default soak after a memory decrease. A lack of memory shows later than a lack of CPU.
const MemoryDuration = 2 * time.Minute

// MemoryStepEstimate is about how long a server takes to follow one step of a memory decrease.
const MemoryStepEstimate = 90 * time.Second

const (
	// keptPercent is the share of its CPU limit that an instance keeps in one step.
	keptPercent = 80
	// maxMemoryStall is between the warning and critical thresholds of `mooringctl explain`.
	maxMemoryStall = "10%"
	// cacheWarmup is how long an instance may exceed its limits after a memory decrease.
	cacheWarmup = 30 * time.Second
	// latencyNoise is the normal variation of any p99 latency.
	latencyNoise = time.Millisecond
	// minRateForP99 gives a ten-second step the 100 statements that a p99 needs.
	minRateForP99 = 10
)

// NextCPU returns the next CPU limit on the way from has to want, in millicores. A decrease removes a fifth at a time,
// rounded as runc does where possible. An increase takes one step.
func NextCPU(has, want int64) int64 {
	next := has * keptPercent / 100
	if whole := roundedByRunc(next); whole < has {
		next = whole
	}
	return max(want, next)
}

// AnyMemoryStep is what an agent reports for a server that could need steps, but does not.
const AnyMemoryStep = 100

// MemoryStep returns the step for a server that limits itself to a share of its memory limit. The next limit stays
// above that share by a quarter of the usual margin.
func MemoryStep(ownPercent int64) int32 {
	if ownPercent <= 0 {
		return 0
	}
	return int32(max(1, (100-ownPercent)*3/4))
}

// NextMemory is like NextCPU for a memory limit in bytes, of which a step removes at most stepPercent. 0 means any.
func NextMemory(has, want int64, stepPercent int32) int64 {
	const mebibyte = 1 << 20
	if stepPercent <= 0 {
		return want
	}
	has /= mebibyte
	return max(want, (has-max(1, has*int64(stepPercent)/100))*mebibyte)
}

// SameCPU reports whether a CPU limit that was read back, in millicores, matches the requested one.
func SameCPU(has, asked int64) bool { return has == asked || has == roundedByRunc(asked) }

// roundedByRunc rounds a CPU limit up to 10m, as runc does with the systemd driver
// (https://github.com/opencontainers/runc/issues/4622).
func roundedByRunc(millicores int64) int64 { return (millicores + 9) / 10 * 10 }

// DefaultLimits returns the limits for a CPU or memory decrease without a soak: little throttling or memory stall, and
// at most twice the worst p99 latency of the baseline. After a memory decrease, the cache has time to warm up.
func DefaultLimits(before []measure.Measured, cpu, memory bool) (all []crdtypes.GuardLimit) {
	if cpu {
		all = append(all, crdtypes.GuardLimit{MaxThrottled: fmt.Sprintf("%g%%", 100*state.ThrottledAbove)})
	}

	var window *crdtypes.Duration
	if memory {
		window = new(crdtypes.DurationOf(cacheWarmup))
		if _, known := mean(before, measure.Waiting+"memory"); known {
			all = append(all, crdtypes.GuardLimit{MaxMemoryStall: maxMemoryStall, For: window})
		}
	}

	worst := 0.0
	for i := range before {
		worst = max(worst, before[i].Figures[measure.P99])
	}
	if rate, _ := mean(before, measure.Rate); worst > 0 && rate >= minRateForP99 {
		p99 := 2*time.Duration(worst*float64(time.Second)) + latencyNoise
		all = append(all, crdtypes.GuardLimit{MaxP99: p99.Round(time.Microsecond).String(), For: window})
	}
	return all
}

// Assessment is the result of evaluating all guards of an instance after a change.
type Assessment struct {
	// Broken describes the violations. It is empty if there are none.
	Broken string
	// Enough means that the steps that started after the change cover the longest guard window.
	Enough bool
	// Until is the end of the last of those steps, or the time of the change if there is none.
	Until time.Time
}

// Assess evaluates guards against the measurements since a change, and records the worst values in the guards.
// Missing measurements are not a violation.
func Assess(all []crdtypes.GuardStatus, steps []measure.Measured, since, now time.Time) (Assessment, error) {
	b := Assessment{Until: since}
	var broken []string
	longest := MinWindow
	for i := range all {
		g := &all[i]
		v, err := Evaluate(g, Plan{}.withoutBackgroundBursts(steps), since, now, now)
		if err != nil {
			return b, err
		}

		g.Worst = Worst(g, v.Worst)
		g.Broken = v.Broken != ""
		if g.Broken && !slices.Contains(broken, v.Broken) { // an outage violates several guards in the same way
			broken = append(broken, v.Broken)
		}
		if d, err := g.For.Parse(); err == nil {
			longest = max(longest, d)
		}
	}

	var seen time.Duration
	for i := range steps {
		if !steps[i].Start.Before(since) {
			seen += steps[i].Length()
			b.Until = steps[i].Start.Add(steps[i].Length())
		}
	}

	b.Broken = strings.Join(broken, "; ")
	b.Enough = seen.Seconds() >= tolerance*longest.Seconds()
	return b, nil
}
