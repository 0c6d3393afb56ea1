package guard

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/agent/api/measure"
)

func soakOf(d crdtypes.Duration, limits ...crdtypes.GuardLimit) *crdtypes.Soak {
	return &crdtypes.Soak{Duration: d, Limits: limits}
}

func TestPlanGuards(t *testing.T) {
	baseline := func(throttled float64) []measure.Measured {
		return steps(noon, measure.Figures{measure.Rate: 100, measure.P99: 0.01, measure.Waiting + "throttled": throttled})
	}
	p99 := crdtypes.GuardLimit{MaxP99: "300%"}
	lag := crdtypes.GuardLimit{MaxReplicationDelay: lasting("5s")}
	for name, c := range map[string]struct {
		plan     Plan
		baseline []measure.Measured
		limits   []string
		err      error
	}{
		"increase":               {plan: Plan{}},
		"defaults":               {plan: Plan{LowersCPU: true}, baseline: baseline(0), limits: []string{"10%", "21ms"}},
		"soak replaces defaults": {plan: Plan{Soak: soakOf("1m", p99), LowersCPU: true}, baseline: baseline(0.5), limits: []string{"30ms"}},
		"no limit applies to a decrease": {
			plan: Plan{Soak: soakOf("1m", lag), LowersMemory: true}, baseline: baseline(0), limits: []string{"21ms"},
		},
		"no limit applies to an increase":    {plan: Plan{Soak: soakOf("1m", lag)}, baseline: baseline(0)},
		"CPU decrease without a baseline":    {plan: Plan{LowersCPU: true}, err: ErrNoBaseline},
		"memory decrease without a baseline": {plan: Plan{LowersMemory: true}, err: ErrNoBaseline},
		"default guard already violated": {
			plan: Plan{LowersCPU: true}, baseline: baseline(0.5),
			err: &BaselineViolation{crdtypes.GuardThrottled, "throttled 50% for 10s (limit: 10%)", true},
		},
		"user's guard already violated": {
			plan: Plan{Soak: soakOf("1m", crdtypes.GuardLimit{MaxP99: "5ms"})}, baseline: baseline(0),
			err: &BaselineViolation{crdtypes.GuardP99, "p99 10ms for 10s (limit: 5ms)", false},
		},
	} {
		t.Run(name, func(t *testing.T) {
			guards, err := c.plan.Guards(c.baseline, noon.Add(10*time.Second))
			require.Equal(t, c.err, err)
			var limits []string
			for _, g := range guards {
				limits = append(limits, g.Limit)
			}
			require.Equal(t, c.limits, limits)
		})
	}
}

func TestDecide(t *testing.T) {
	at := func(seconds int) time.Time { return noon.Add(time.Duration(seconds) * time.Second) }
	healthy := func(n int) []measure.Measured { return steps(noon, slices.Repeat([]measure.Figures{quiet}, n)...) }
	cpu := Plan{LowersCPU: true}
	memory := Plan{LowersMemory: true}
	long := Plan{Soak: soakOf("5m")}
	overlapping := steps(at(-5), slow, quiet)
	const violation = "p99 200ms for 10s (limit: 50ms)"
	for name, c := range map[string]struct {
		o                    Observation
		unguarded, noHistory bool
		now                  int
		want                 Action
		violation            string
	}{
		"no complete step yet":     {o: Observation{Plan: cpu}, now: 9, want: Wait},
		"intermediate size":        {o: Observation{Plan: long, Steps: healthy(1)}, now: 10, want: NextStep},
		"final CPU size":           {o: Observation{Plan: cpu, Final: true, Steps: healthy(1)}, now: 10, want: Verified},
		"memory soak running":      {o: Observation{Plan: memory, Final: true, Steps: healthy(11)}, now: 119, want: Wait},
		"memory soak finished":     {o: Observation{Plan: memory, Final: true, Steps: healthy(12)}, now: 120, want: Verified},
		"last step incomplete":     {o: Observation{Plan: memory, Final: true, Steps: healthy(11)}, now: 120, want: Verified},
		"end of soak not measured": {o: Observation{Plan: memory, Final: true, Steps: healthy(3)}, now: 120, want: Wait},
		"extended soak": {
			o: Observation{Plan: cpu, Final: true, MinDuration: time.Minute, Steps: healthy(5)}, now: 59, want: Wait,
		},
		"violation": {
			o: Observation{Plan: long, Final: true, Steps: steps(noon, quiet, slow)}, now: 20, want: RollBack, violation: violation,
		},
		"step overlaps a CPU decrease":    {o: Observation{Plan: cpu, Steps: overlapping}, now: 15, want: RollBack, violation: violation},
		"step overlaps a memory decrease": {o: Observation{Plan: memory, Steps: overlapping}, now: 15, want: NextStep},
		"step overlaps a fault":           {o: Observation{Plan: cpu, FaultEnded: at(1), Steps: overlapping}, now: 15, want: NextStep},
		"gap at the limit":                {o: Observation{Plan: long, Final: true, Steps: healthy(1)}, now: 130, want: Wait},
		"gap over the limit":              {o: Observation{Plan: long, Final: true, Steps: healthy(1)}, now: 131, want: RollBack},
		"agent restarted":                 {o: Observation{Plan: cpu, HistoryStart: at(500)}, now: 600, want: Wait},
		"agent unreachable":               {o: Observation{Plan: long, Final: true}, noHistory: true, now: 400, want: Wait},
		"no guards and no measurements":   {o: Observation{Plan: memory, Final: true}, unguarded: true, now: 120, want: Wait},
		"unmonitored increase": {
			o: Observation{Final: true, MinDuration: 3 * time.Minute}, unguarded: true, now: 180, want: Verified,
		},
	} {
		t.Run(name, func(t *testing.T) {
			c.o.Since = noon
			if !c.unguarded {
				c.o.Guards = []crdtypes.GuardStatus{{Figure: crdtypes.GuardP99, Limit: "50ms", For: "10s"}}
			}
			if !c.noHistory && c.o.HistoryStart.IsZero() {
				c.o.HistoryStart = at(-3600)
			}
			d, err := Decide(&c.o, at(c.now))
			require.NoError(t, err)
			require.Equal(t, c.want, d.Action)
			require.Equal(t, c.violation, d.Violation)
		})
	}
}

func TestDecideRejectsInvalidInput(t *testing.T) {
	_, err := Decide(&Observation{Plan: Plan{Soak: soakOf("soon")}, Final: true}, noon)
	require.ErrorContains(t, err, "not a duration")
	_, err = Decide(&Observation{Guards: []crdtypes.GuardStatus{{Figure: "iops"}}}, noon)
	require.ErrorContains(t, err, `unknown guard metric "iops"`)
}
