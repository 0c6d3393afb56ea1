package sizing

import (
	"math"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

const (
	// burstShare is the throttled share of a sample from which the limit counts as needed. It is half of what causes
	// growth, so that a decrease stops before the size that would grow again.
	burstShare = state.ThrottledAbove / 2
	// memoryPeriods is for how many periods of ShrinkAfter the model remembers: a day by default.
	memoryPeriods = 96
	// Each recent decrease that had to be reversed makes the next one wait holdFactor times as long.
	holdFactor = 2
	// An increase counts as caused by throttling if it follows within causedWithin.
	causedWithin = time.Minute
)

// cpuNeed models the limit that a load needs. The kernel enforces a quota every 100 ms, so the mean of a sample is only
// a lower bound. Shorter bursts show only as throttling, which therefore counts for decreases as it does for growth.
type cpuNeed struct {
	// used is the usage of each sample, and needed the limit that it called for.
	used, needed peak
	// age is the time at the current limit.
	age time.Duration
	// reversals is a decaying count of the increases that followed a decrease.
	reversals float64
	shrunk    bool
	// lastStarved is the latest throttled sample. floor is the one that caused an increase.
	lastStarved, floor starvation
	// burst is the latest load whose bursts reached the limit. They come at random, so a quiet period proves little.
	burst starvation
}

// starvation records that a usage needed a limit. It is valid for the remaining time.
type starvation struct {
	used, limit int64
	remaining   time.Duration
}

// add records a sample, which counts for length toward a decrease.
func (n *cpuNeed) add(c Config, s *Sample, length time.Duration) {
	memory := memoryPeriods * c.ShrinkAfter
	n.age += length
	n.reversals -= n.reversals * min(1, float64(length)/float64(memory))
	n.lastStarved.remaining -= length
	n.floor.remaining -= length
	n.burst.remaining -= length
	n.used.add(roundUp(s.CPUUsed, cpuUnit), length, memory)
	limit := CPULimit(s.CPUUsed, c.Bursty)
	if w := s.Waits; w.ForCPU >= max(waitingSessions, w.OnCPU) {
		// A busy node lowers usage and hides bursts. Each waiting session could have used a CPU.
		limit = max(limit, min(s.CPULimit, CPULimit(s.CPUUsed+int64(1000*w.ForCPU), c.Bursty)))
	}

	if s.cpu().ThrottledShare() >= burstShare && s.suffers() {
		limit = max(limit, s.CPULimit)
		n.burst = starvation{n.used.highest(c.ShrinkAfter), s.CPULimit, memory}
		if s.throttled() {
			n.lastStarved = starvation{s.CPUUsed, halfAsMuchAgain(s.CPULimit), causedWithin}
		}
	}
	n.needed.add(limit, length, memory)
}

// resized records a change of the limit.
func (n *cpuNeed) resized(c Config, from, to int64) {
	if to > from && n.shrunk {
		n.reversals++
	}
	if last := n.lastStarved; to > from && last.remaining > 0 {
		n.floor = starvation{last.used, min(last.limit, to), memoryPeriods * c.ShrinkAfter}
	}
	n.shrunk = to < from
	n.age = 0
}

// hold returns for how long the need must have been low before a decrease.
func (n *cpuNeed) hold(c Config) time.Duration {
	return c.ShrinkAfter * time.Duration(min(math.Round(math.Pow(holdFactor, n.reversals)), memoryPeriods))
}

// over returns the highest usage of a period, and the limit that would have been enough.
func (n *cpuNeed) over(period time.Duration) (used, limit int64) {
	used = n.used.highest(period)
	limit = n.needed.highest(period)
	for _, s := range []starvation{n.floor, n.burst} {
		if s.remaining > 0 && halfAsMuchAgain(used) >= s.used { // a similar load has similar bursts
			limit = max(limit, s.limit)
		}
	}
	return used, limit
}

func halfAsMuchAgain(millicores int64) int64 { return roundUp(millicores*3/2, cpuUnit) }
