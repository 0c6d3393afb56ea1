package neighbor

import (
	"fmt"
	"time"

	"github.com/mooring-dev/mooring/agent/state"
)

const (
	// minWaitingThreads is the lowest average number of waiting threads that the sampler can attribute.
	minWaitingThreads = 0.02
	// sampleFor keeps the sampler running between the bursts of a neighbor.
	sampleFor = 10 * time.Second
)

// cpuSample has the most time that the database can have lost to busy CPUs.
func cpuSample(v state.Interval) sample {
	s, t := sampleOf(v), v.Waits()
	s.base = (t.Total() - t.Client).Seconds()
	switch {
	case v.Throttled():
	case v.Calls > 0:
		s.wait = (t.RunQueue + t.Queued).Seconds()
	case v.Running > 0 || !v.HasStatements:
		s.wait, s.base = v.RunDelay.Seconds(), max((v.RunDelay+v.CPU).Seconds(), float64(v.Running)*s.length)
	}
	return s
}

func (d *Detector) judgeCPU(victims []*victim, elapsed time.Duration) {
	var waiting []string
	for _, v := range victims {
		if s := cpuSample(d.pods[v.Pod].Interval); s.material(s.wait) && s.wait >= minWaitingThreads*s.length {
			v.waited = d.now
		}
		if d.now.Sub(v.waited) < sampleFor {
			waiting = append(waiting, v.Pod)
		}
	}
	waits, err := d.node.CPUWaits(waiting)
	for _, v := range victims {
		interval, sampled := d.pods[v.Pod].Interval, shares(waits[v.Pod])
		if err != nil && interval.WaitsForCPU() {
			v.explain(d.now, state.CauseUnknown, err.Error())
		}
		// The sampler also sees background threads, and requests also queue for other reasons.
		s := cpuSample(interval)
		s.behind = sampled.scaled(min(s.wait, sampled.total()*s.length/elapsed.Seconds()))
		d.attribute(v, s, func(sum sample, percent float64) string {
			total := sum.behind.total()
			return fmt.Sprintf("the database waits for a CPU %.0f%% of its time, and this load runs during %.0f%% of that "+
				"wait (database %.0f%%, host %.0f%%)",
				100*total/sum.base, percent, 100*sum.behind[v.Pod]/total, 100*sum.behind[Host]/total)
		})
	}
}
