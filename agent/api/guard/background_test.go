package guard

import (
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/agent/api/measure"
	"github.com/mooring-dev/mooring/agent/api/state"
)

func TestABackgroundBurstStopsNoResize(t *testing.T) {
	const (
		waiting = measure.Load + "run_queue"
		onCPU   = measure.Load + "cpu"
	)
	for name, c := range map[string]struct {
		figures measure.Figures
		broken  bool
	}{
		"idle server":               {measure.Figures{measure.Rate: 0, waiting: 0}, false},
		"health checks":             {measure.Figures{measure.Rate: 1, waiting: 0.004, onCPU: 0.001}, false},
		"replica that keeps up":     {measure.Figures{measure.Rate: 0, waiting: 0, measure.Lag: 0.1}, false},
		"delayed statements":        {measure.Figures{measure.Rate: 50, waiting: 0.3}, true},
		"queued requests":           {measure.Figures{measure.Rate: 50, waiting: 0, measure.Load + "queued": 0.3}, true},
		"the burst is a statement":  {measure.Figures{measure.Rate: 0.1, waiting: 0.02, onCPU: 0.02}, true},
		"a statement is running":    {measure.Figures{measure.Rate: 0, waiting: 0, measure.OldestRunning: 3}, true},
		"replica that falls behind": {measure.Figures{measure.Rate: 0, waiting: 0, measure.Lag: 4}, true},
		"work without a pause": {
			measure.Figures{measure.Rate: 0, waiting: 0, measure.CPU: 0.2, measure.Waiting + "throttled": 0.8}, true,
		},
		"statements without waits":    {measure.Figures{measure.Rate: 50, waiting: 0, measure.Load + "unattributed": 0.005}, true},
		"statements are not measured": {measure.Figures{}, true},
	} {
		t.Run(name, func(t *testing.T) {
			f := measure.Figures{measure.CPU: 0.03, measure.Waiting + "throttled": 0.1}
			maps.Copy(f, c.figures)
			burst := steps(noon, f)
			now := noon.Add(10 * time.Second)
			guards := []crdtypes.GuardStatus{{Figure: crdtypes.GuardThrottled, Limit: "10%", For: "10s"}}

			_, err := Plan{LowersCPU: true}.Guards(burst, now)
			require.Equal(t, c.broken, err != nil, "before the decrease: %v", err)
			after, err := Assess(guards, burst, noon, now)
			require.NoError(t, err)
			require.Equal(t, c.broken, after.Broken != "", "after the decrease: %s", after.Broken)

			experiment, err := Evaluate(&guards[0], burst, noon, now, now)
			require.NoError(t, err)
			require.NotEmpty(t, experiment.Broken, "any throttling stops a fault")
		})
	}
}

func TestOnlyALongStatementThatNeedsTheCPUStopsADecrease(t *testing.T) {
	const step = 10 * time.Second
	for name, c := range map[string]struct {
		active    *state.TimeSplit
		throttled float64
		want      Action
	}{
		"it waits for a lock":                 {&state.TimeSplit{Asleep: step}, 0.3, Verified},
		"it computes":                         {&state.TimeSplit{CPU: step / 2, RunQueue: step / 2}, 0.3, RollBack},
		"another one waits for the CPU":       {&state.TimeSplit{Asleep: step, RunQueue: step / 10}, 0.3, RollBack},
		"no wait class, briefly throttled":    {&state.TimeSplit{Unattributed: step}, 0.03, Verified},
		"no wait class, throttled for long":   {&state.TimeSplit{Unattributed: step}, 0.3, RollBack},
		"an older agent, throttled for long":  {nil, 0.3, RollBack},
		"an older agent, throttled for short": {nil, 0.03, Verified},
	} {
		burst := steps(noon, measure.Figures{
			measure.CPU:                   0.05,
			measure.Waiting + "throttled": c.throttled,
			measure.Load + "run_queue":    0,
			measure.Rate:                  0,
			measure.OldestRunning:         60,
		})
		burst[0].Elapsed = c.active
		require.Equal(t, c.want, decideCPU(t, Plan{}, burst), name)
	}
}

func TestLongBackgroundWorkStopsADecreaseOnlyOnAPossibleReplica(t *testing.T) {
	vacuum := measure.Figures{measure.CPU: 0.3, measure.Waiting + "throttled": 0.7, measure.Load + "run_queue": 0, measure.Rate: 0}
	require.Equal(t, Verified, decideCPU(t, Plan{NoUpstream: true}, steps(noon, vacuum)))
	require.Equal(t, RollBack, decideCPU(t, Plan{}, steps(noon, vacuum)))
	vacuum[measure.Lag] = 0.1
	require.Equal(t, Verified, decideCPU(t, Plan{}, steps(noon, vacuum)))
}

// The server has 80 transactions per second, which wait whenever it is throttled.
func TestAShortJobNeitherPassesNorFailsASize(t *testing.T) {
	step := func(inside, outside, throttled float64) measure.Figures {
		return measure.Figures{
			measure.Rate:                  80,
			measure.CPU:                   inside + outside,
			measure.Load + "cpu":          inside,
			measure.Load + "run_queue":    throttled,
			measure.Waiting + "throttled": throttled,
		}
	}
	usual := step(0.04, 0.02, 0)
	job := step(0.04, 0.035, 0.08)
	edge := step(0.04, 0.021, 0.02)
	for name, c := range map[string]struct {
		after []measure.Figures
		want  Action
	}{
		"autovacuum is running":           {[]measure.Figures{job}, Wait},
		"autovacuum has ended":            {[]measure.Figures{job, usual}, Verified},
		"it spans two steps":              {[]measure.Figures{edge, job, usual}, Verified},
		"the job does not end":            {[]measure.Figures{job, job, job, job}, RollBack},
		"the usual load is throttled":     {[]measure.Figures{edge, edge}, RollBack},
		"the usual load is far too large": {[]measure.Figures{step(0.04, 0.02, 0.5)}, RollBack},
		"statements cause the burst":      {[]measure.Figures{step(0.06, 0.02, 0.08)}, RollBack},
	} {
		all := steps(noon.Add(-Baseline), append(slices.Repeat([]measure.Figures{usual}, 6), c.after...)...)
		require.Equal(t, c.want, decideCPU(t, Plan{}, all), name)
	}
}

// decideCPU decides on the last step of a CPU decrease that was applied at noon.
func decideCPU(t *testing.T, p Plan, all []measure.Measured) Action {
	p.LowersCPU = true
	guards := []crdtypes.GuardStatus{{Figure: crdtypes.GuardThrottled, Limit: "10%", For: "10s"}}
	last := &all[len(all)-1]
	d, err := Decide(&Observation{Plan: p, Guards: guards, Since: noon, Final: true, Steps: all}, last.Start.Add(last.Length()))
	require.NoError(t, err)
	return d.Action
}
