package sizing

import (
	"testing"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// serve runs 100 short statements a second, which need a fifth of the limit.
func (in *instance) serve(length time.Duration) Decision {
	in.StatementsKnown = true
	in.Statements = 100
	in.Waits = Waits{OnCPU: 0.1}
	in.CPUUsed = 400
	in.CPUThrottled = 0
	return in.run(length)
}

func (in *instance) reachLimit() {
	in.CPUUsed = 2000
	in.CPUThrottled = 800
	in.Waits.ForCPU = 1
}

func TestOnlyALastingBackgroundJobCausesGrowth(t *testing.T) {
	in := newInstance()
	for range 3 {
		in.serve(time.Minute)
		in.reachLimit()
		requireDemand(t, in.run(8*time.Second).CPU, backgroundWork, 0)
		in.Statements = 500
		in.Waits.OnCPU = 0.5
		requireDemand(t, in.run(backlogFor).CPU, backgroundWork, 0)
		requireDemand(t, in.serve(time.Second).CPU, state.DemandSteady, 0)
	}

	in.reachLimit()
	requireDemand(t, in.run(backgroundFor).CPU, backgroundWork, 0)
	requireDemand(t, in.run(2*time.Second).CPU, state.DemandThrottled, 4000)
}

func TestWorkForStatementsIsNoBackgroundJob(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*Sample)
		reason state.DemandReason
	}{
		"more statements":    {func(s *Sample) { s.Statements = 500 }, state.DemandThrottled},
		"a worse plan":       {func(s *Sample) { s.Waits.OnCPU = 1.7 }, state.DemandThrottled},
		"a parallel query":   {func(s *Sample) { s.Waits.OnCPU = 0.6 }, state.DemandThrottled},
		"unknown statements": {func(s *Sample) { s.StatementsKnown = false }, state.DemandThrottled},
		"replication":        {func(s *Sample) { s.FallsBehind = true }, state.DemandReplicaLag},
	} {
		t.Run(name, func(t *testing.T) {
			in := newInstance()
			in.serve(time.Minute)
			in.reachLimit()
			c.change(&in.Sample)
			requireDemand(t, in.run(2*time.Second).CPU, c.reason, 4000)
		})
	}
}

func TestRepeatedJobsCannotHideLastingThrottling(t *testing.T) {
	in := newInstance()
	in.serve(time.Minute)
	in.reachLimit()
	var d Decision
	for second := range 25 {
		in.Waits.OnCPU = 1.7
		if second%4 == 0 {
			in.Waits.OnCPU = 0.1
		}
		d = in.run(time.Second)
	}
	requireDemand(t, d.CPU, state.DemandThrottled, 4000)
}

func TestOneSampleOutsideStatementsDoesNotDelayGrowth(t *testing.T) {
	for name, c := range map[string]struct {
		// These are the cores that statements use in the first two samples at the limit. They usually use 1.
		first, second float64
		reason        state.DemandReason
		wanted        int64
	}{
		"new clients log in, then work": {1.3, 1.95, state.DemandThrottled, 4000},
		"a job, then its backlog":       {0.3, 1.7, backgroundWork, 0},
	} {
		t.Run(name, func(t *testing.T) {
			in := newInstance()
			in.StatementsKnown = true
			in.Statements = 15
			in.Waits = Waits{OnCPU: 1}
			in.CPUUsed = 1020
			in.CPUThrottled = 0
			in.run(time.Minute)
			in.reachLimit()
			in.Waits.OnCPU = c.first
			requireDemand(t, in.run(time.Second).CPU, backgroundWork, 0)
			in.Waits.OnCPU = c.second
			requireDemand(t, in.run(time.Second).CPU, c.reason, c.wanted)
		})
	}
}
