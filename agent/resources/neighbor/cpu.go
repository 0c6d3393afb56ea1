package neighbor

import (
	"fmt"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

const (
	// minWaitingThreads is the lowest average number of waiting threads that the sampler can attribute.
	minWaitingThreads = 0.02
	// sampleFor keeps the sampler running between the bursts of a neighbor.
	sampleFor = 10 * time.Second
	// Queued time counts whole kernel ticks, so statements miss about maxWakeUp. Clients notice it from minWakeUp.
	minWakeUp = 100 * time.Microsecond
	maxWakeUp = 4 * time.Millisecond
	// A named workload dominates the wait or uses at least minMillicores. If none dominates, the named ones and the
	// victim use groupMillicores and have groupShare of the wait.
	minMillicores   = 80
	groupMillicores = 750
	groupShare      = 2.0 / 3
)

// cpuSample has the most time that the database can have lost to busy CPUs. delay is the wait of all its threads.
func cpuSample(v state.Interval, delay float64) sample {
	s := sampleOf(v)
	t := v.Waits()
	s.base = (t.Total() - t.Client).Seconds()
	switch {
	case v.Throttled(), v.Saturated():
	case v.HasStatements:
		s.wait = (t.RunQueue + t.Queued).Seconds()
		// A short statement mostly waits before the server wakes up to read it.
		wakeUps := min(max(0, delay-s.wait), s.calls*maxWakeUp.Seconds())
		s.spent += wakeUps
		whole := s
		whole.wait = s.wait + wakeUps
		whole.base = max(s.base+wakeUps, delay+v.CPU.Seconds())
		// Its base includes background work, which must not hide a wait that the statements show.
		if wakeUps > 0 && wakeUps >= s.calls*minWakeUp.Seconds() && (whole.material(whole.wait) || !s.material(s.wait)) {
			return whole
		}
	default:
		s.wait = v.RunDelay.Seconds()
		s.base = (v.RunDelay + v.CPU).Seconds()
	}
	return s
}

func (d *Detector) judgeCPU(victims []*victim, elapsed time.Duration) {
	var waiting []string
	for _, v := range victims {
		interval := d.pods[v.Pod].Interval
		if s := cpuSample(interval, interval.RunDelay.Seconds()); s.material(s.wait) && s.wait >= minWaitingThreads*s.length {
			v.waited = d.now
		}
		if d.now.Sub(v.waited) < sampleFor {
			waiting = append(waiting, v.Pod)
		}
	}

	waits, err := d.node.CPUWaits(waiting)
	for _, v := range victims {
		interval := d.pods[v.Pod].Interval
		sampled := shares(waits[v.Pod])
		if err != nil && interval.WaitsForCPU() {
			v.explain(d.now, state.CauseUnknown, err.Error())
		}

		// The sampler also sees background threads, and requests also queue for other reasons.
		delay := sampled.total() * interval.Length.Seconds() / elapsed.Seconds()
		s := cpuSample(interval, delay)
		s.behind = sampled.scaled(min(s.wait, delay))
		d.attribute(v, s, func(sum sample, percent float64) string {
			total := sum.behind.total()
			return fmt.Sprintf("the database waits for a CPU %.0f%% of its time, and this load runs during %.0f%% of that "+
				"wait (database %.0f%%, host %.0f%%)",
				100*total/sum.base, percent, 100*sum.behind[v.Pod]/total, 100*sum.behind[Host]/total)
		})
	}
}

// withoutLight omits the pods of workloads that use less than minMillicores, unless they dominate the wait. A database
// also waits behind light pods, and chance decides which of them the samples show.
func (d *Detector) withoutLight(v *victim, uids []string, dominates func(uid string) bool) []string {
	used := shares{}
	for _, uid := range uids {
		if !dominates(uid) {
			used[d.workloadOf(v, uid)] += d.ratesOf(state.SharedCPU)[uid][Meter{}]
		}
	}

	return slices.DeleteFunc(uids, func(uid string) bool { return !dominates(uid) && used[d.workloadOf(v, uid)] < minMillicores })
}

// busyTogether reports whether the pods and the victim keep a CPU busy, and explain the wait.
func (d *Detector) busyTogether(v *victim, uids []string, behind shares) bool {
	rates := d.ratesOf(state.SharedCPU)
	millicores := rates[v.Pod][Meter{}]
	wait := behind[v.Pod]
	for _, uid := range uids {
		millicores = millicores + rates[uid][Meter{}]
		wait = wait + behind[uid]
	}

	return millicores >= groupMillicores && wait >= groupShare*behind.total()
}
