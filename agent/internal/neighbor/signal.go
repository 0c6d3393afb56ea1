package neighbor

import (
	"time"

	"github.com/mooring-dev/mooring/agent/state"
)

const (
	// minRequests is the size of the smallest sample.
	minRequests = 5
	// minAddedWait keeps a baseline near zero from turning noise into a finding.
	minAddedWait      = 200 * time.Microsecond
	minAddedRoundTrip = 5 * time.Millisecond
	// baselineSamples is the length of the baseline's moving average.
	baselineSamples = 60
)

// signal tracks how long one database waits for one resource.
type signal struct {
	resource state.SharedResource
	// pending gathers ticks until they make a sample. estimated is state.Interval.Estimated of the latest sample.
	pending   state.Interval
	estimated bool
	// wait is the latest sample, per request, and sampled is its time.
	wait    time.Duration
	sampled time.Time
	// baseline and latency are the usual wait and the usual total time, from so many samples.
	baseline, latency time.Duration
	samples           int
	// bad and good count consecutive samples.
	bad, good int
}

// needs returns how many samples make a baseline, and how many confirm a change. Round-trip samples are rare.
func (s *signal) needs() (baseline, change int) {
	if s.resource == state.SharedNetwork {
		return 2, 2
	}
	return 8, 3
}

func (s *signal) suffers() bool {
	_, change := s.needs()
	return s.bad >= change
}

func (s *signal) recovered() bool {
	_, change := s.needs()
	return s.good >= 2*change
}

// next returns the wait and the total time per request since the previous sample.
func (s *signal) next(p *Pod) (wait, latency time.Duration, ok bool) {
	if s.resource == state.SharedNetwork {
		return p.RoundTrip, 0, p.RoundTrip > 0
	}
	v := s.pending.Plus(p.Interval)
	if s.pending = v; v.Calls < minRequests {
		return 0, 0, false
	}
	s.pending, s.estimated = state.Interval{}, v.Estimated()
	if v.Restarted {
		return 0, 0, false
	}
	spent, requests := v.Waits(), time.Duration(v.Calls)
	wait = spent.Disk
	if s.resource == state.SharedCPU {
		if v.LimitMayExplainWait() {
			return s.baseline, s.latency, s.samples > 0 // such a sample counts as usual
		}
		wait = spent.RunQueue
	}
	return wait / requests, spent.Total() / requests, true
}

// observe takes a sample if there is one. The baseline is frozen while a neighbor explains the wait. Otherwise it
// follows a lasting change slowly.
func (s *signal) observe(now time.Time, p *Pod, explained bool) {
	wait, latency, ok := s.next(p)
	if !ok {
		return
	}
	s.wait, s.sampled = wait, now
	threshold := 2*s.baseline + max(minAddedWait, s.latency/10)
	if s.resource == state.SharedNetwork {
		threshold += minAddedRoundTrip
	}
	weight := baselineSamples
	if learned, _ := s.needs(); s.samples >= learned && wait > threshold {
		s.bad, s.good = s.bad+1, 0
		wait, latency = threshold, s.latency
	} else {
		s.bad, s.good = 0, s.good+1
		s.samples = min(s.samples+1, baselineSamples)
		weight = s.samples
	}
	if !explained {
		s.baseline += (wait - s.baseline) / time.Duration(weight)
		s.latency += (latency - s.latency) / time.Duration(weight)
	}
}
