package guard

import (
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/util/intstr"
	"pgregory.net/rapid"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/agent/api/measure"
)

var noon = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

// steps are ten seconds each, from a time on; one that is nil is missing.
func steps(from time.Time, all ...measure.Figures) []measure.Measured {
	var out []measure.Measured
	for i, f := range all {
		if f != nil {
			out = append(out,
				measure.Measured{Start: from.Add(time.Duration(i) * 10 * time.Second), Step: measure.Step{Seconds: 10, Figures: f}})
		}
	}
	return out
}

// figures are those of an instance with clients.
func figures(rate, p99, errors float64) measure.Figures {
	f := measure.Figures{measure.Rate: rate, measure.Errors: errors}
	if rate > 0 {
		f[measure.P99] = p99
	}
	return f
}

var (
	quiet  = figures(100, 0.01, 0)
	slow   = figures(80, 0.2, 0)
	halted = figures(0, 0, 0)
)

func percent(s string) *intstr.IntOrString { v := intstr.FromString(s); return &v }

func number(n int32) *intstr.IntOrString { v := intstr.FromInt32(n); return &v }

func lasting(d crdtypes.Duration) *crdtypes.Duration {
	return &d
}

func TestLimitsFollowFromTheMinuteBefore(t *testing.T) {
	before := steps(noon, figures(90, 0.008, 0), figures(110, 0.012, 0))
	lag := steps(noon, measure.Figures{measure.Lag: 1})
	idle := steps(noon, halted, halted)
	for name, c := range map[string]struct {
		guard  crdtypes.GuardLimit
		before []measure.Measured
		limit  string // empty: not about this instance
		busy   bool
	}{
		"a time":                     {crdtypes.GuardLimit{MaxP99: "50ms"}, before, "50ms", true},
		"a share of the time before": {crdtypes.GuardLimit{MaxP99: "300%"}, before, "30ms", true},
		"a time of clients that pause": {
			crdtypes.GuardLimit{MaxP99: "50ms"}, steps(noon, figures(90, 0.008, 0), halted), "50ms", false,
		},
		"a time without clients":            {crdtypes.GuardLimit{MaxP99: "50ms"}, idle, "50ms", false},
		"a share of a time that nobody had": {crdtypes.GuardLimit{MaxP99: "300%"}, idle, "", false},
		"a share of failures":               {crdtypes.GuardLimit{MaxErrors: "0.5%"}, before, "0.5%", true},
		"a rate":                            {crdtypes.GuardLimit{MinRate: number(20)}, before, "20", true},
		"a share of the rate before":        {crdtypes.GuardLimit{MinRate: percent("50%")}, before, "50", true},
		"a share of nothing":                {crdtypes.GuardLimit{MinRate: percent("50%")}, idle, "", false},
		"time held back": {
			crdtypes.GuardLimit{MaxThrottled: "10%"}, steps(noon, measure.Figures{measure.Waiting + "throttled": 0}), "10%", false,
		},
		"a delay":                            {crdtypes.GuardLimit{MaxReplicationDelay: lasting("30s")}, lag, "30s", false},
		"a delay of one that is not replica": {crdtypes.GuardLimit{MaxReplicationDelay: lasting("30s")}, before, "", true},
	} {
		t.Run(name, func(t *testing.T) {
			s, about, err := NewGuard(&c.guard, c.before)
			require.NoError(t, err)
			require.Equal(t, c.limit != "", about)
			if about {
				require.Equal(t, c.limit, s.Limit)
				require.Equal(t, c.busy, s.Busy)
				require.Equal(t, crdtypes.Duration("10s"), s.For)
			}
		})
	}
}

func TestInvalidGuards(t *testing.T) {
	before := steps(noon, quiet)
	for name, c := range map[string]struct {
		guard  crdtypes.GuardLimit
		before []measure.Measured
		says   string
	}{
		"no figure": {crdtypes.GuardLimit{}, before, "specifies no limit"},
		"statements that nobody times": {
			crdtypes.GuardLimit{MaxP99: "50ms"}, steps(noon, measure.Figures{measure.CPU: 1}), "latency is not measured",
		},
		"a rate that nobody counts": {
			crdtypes.GuardLimit{MinRate: percent("50%")}, steps(noon, measure.Figures{measure.CPU: 1}), "latency is not measured",
		},
		"a time in words":                 {crdtypes.GuardLimit{MaxP99: "soon"}, before, "not a duration"},
		"a time of nothing":               {crdtypes.GuardLimit{MaxP99: "0s"}, before, "not a positive duration"},
		"a share in words":                {crdtypes.GuardLimit{MaxP99: "some%"}, before, "not a percentage"},
		"failures as a number":            {crdtypes.GuardLimit{MaxErrors: "5"}, before, "not a percentage"},
		"a shorter time than is measured": {crdtypes.GuardLimit{MaxP99: "1s", For: lasting("1s")}, before, "between 10s"},
		"a longer time than is looked at": {crdtypes.GuardLimit{MaxP99: "1s", For: lasting("10m")}, before, "and 5m"},
	} {
		t.Run(name, func(t *testing.T) {
			_, about, err := NewGuard(&c.guard, c.before)
			require.ErrorContains(t, err, c.says)
			require.False(t, about)
		})
	}
}

func TestJudge(t *testing.T) {
	p99 := crdtypes.GuardStatus{Figure: crdtypes.GuardP99, Limit: "50ms", For: "10s", Busy: true}
	patient := p99
	patient.For = "30s"
	idle := p99
	idle.Busy = false
	rate := crdtypes.GuardStatus{Figure: crdtypes.GuardRate, Limit: "50", For: "10s", Busy: true}
	failures := crdtypes.GuardStatus{Figure: crdtypes.GuardErrors, Limit: "5%", For: "10s", Busy: true}
	delay := crdtypes.GuardStatus{Figure: crdtypes.GuardReplicationDelay, Limit: "5s", For: "10s"}
	const held = measure.Waiting + "throttled"
	throttled := crdtypes.GuardStatus{Figure: crdtypes.GuardThrottled, Limit: "10%", For: "10s"}
	at := func(seconds int) time.Time { return noon.Add(time.Duration(seconds) * time.Second) }
	for name, c := range map[string]struct {
		guard crdtypes.GuardStatus
		steps []measure.Measured
		now   time.Time
		says  string // empty: it holds
		worst string
	}{
		"it goes on":                    {p99, steps(noon, quiet, quiet), at(20), "", "10ms"},
		"it is slow":                    {p99, steps(noon, quiet, slow), at(20), "p99 200ms for 10s (limit: 50ms)", "200ms"},
		"it was slow before the fault":  {p99, steps(at(-20), slow, slow, quiet), at(10), "", "10ms"},
		"it was slow for a moment":      {patient, steps(noon, slow, slow, quiet, slow), at(40), "", "200ms"},
		"it is slow for long":           {patient, steps(noon, quiet, slow, slow, slow), at(40), "for 30s", "200ms"},
		"a gap ends what was":           {patient, steps(noon, slow, slow, nil, nil, slow), at(50), "", "200ms"},
		"it answers nothing":            {p99, steps(noon, quiet, halted), at(20), "no statement was answered for 10s", "10ms"},
		"it answers nothing, as before": {idle, steps(noon, halted, halted), at(20), "", ""},
		"it answers nothing for long, as ever": {
			idle, steps(noon, halted, halted, halted, halted, halted, halted, halted, halted), at(80), "", "",
		},
		"it became a primary": {
			delay, steps(noon, measure.Figures{measure.Lag: 1}, quiet, quiet, quiet, quiet, quiet, quiet, quiet), at(80), "", "1s",
		},
		"it answers less": {
			rate, steps(noon, quiet, figures(49, 0.01, 0)), at(20), "rate 49/s for 10s (limit: 50/s)", "49/s",
		},
		"it answers enough": {rate, steps(noon, figures(50, 0.01, 0)), at(10), "", "50/s"},
		"statements fail": {
			failures, steps(noon, figures(100, 0.01, 6)), at(10), "errors 6% for 10s (limit: 5%)", "6%",
		},
		"few fail": {failures, steps(noon, figures(100, 0.01, 5)), at(10), "", "5%"},
		"its limit holds it back": {
			throttled, steps(noon, measure.Figures{held: 0.2, measure.CPU: 0.6}), at(10), "throttled 25% for 10s (limit: 10%)", "25%",
		},
		"of many processors some wait": {
			throttled, steps(noon, measure.Figures{held: 0.2, measure.CPU: 11.8}, measure.Figures{held: 0, measure.CPU: 0}), at(20), "",
			"1.667%",
		},
		"it is behind":                 {delay, steps(noon, measure.Figures{measure.Lag: 6}), at(10), "6s for 10s", "6s"},
		"nothing is measured yet":      {p99, nil, at(60), "", ""},
		"nothing is measured":          {p99, nil, at(61), "no measurements were received for 1m1s", ""},
		"nothing is measured any more": {p99, steps(noon, quiet), at(71), "no measurements were received for 1m1s", "10ms"},
		"its statements are not timed anymore": {
			p99, steps(noon, quiet, measure.Figures{measure.CPU: 1}), at(75), "no measurements were received", "10ms",
		},
	} {
		t.Run(name, func(t *testing.T) {
			v, err := Evaluate(&c.guard, c.steps, noon, noon, c.now)
			require.NoError(t, err)
			if c.says == "" {
				require.Empty(t, v.Broken)
			}
			require.Contains(t, v.Broken, c.says)
			require.Equal(t, c.worst, FormatValue(c.guard.Figure, v.Worst))
		})
	}
}

func TestWorstValueIsKept(t *testing.T) {
	rate := crdtypes.GuardStatus{Figure: crdtypes.GuardRate}
	for _, v := range []float64{70, 50.5, 60, math.NaN()} {
		rate.Worst = Worst(&rate, v)
	}
	require.Equal(t, "50.5/s", rate.Worst)
	p99 := crdtypes.GuardStatus{Figure: crdtypes.GuardP99}
	for _, v := range []float64{0.001, 0.2, 0.1, math.NaN()} {
		p99.Worst = Worst(&p99, v)
	}
	require.Equal(t, "200ms", p99.Worst)
}

// TestGuardHoldsOnUnchangedLoad: a guard that follows from what was measured holds for as
// long as that goes on, whatever the figures are.
func TestGuardHoldsOnUnchangedLoad(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		f := figures(rapid.Float64Range(0.2, 1e6).Draw(t, "rate"), rapid.Float64Range(1e-5, 1e3).Draw(t, "p99"), 0)
		f[measure.Errors] = f[measure.Rate] * rapid.Float64Range(0, 0.01).Draw(t, "failing")
		for _, g := range []crdtypes.GuardLimit{{MaxP99: "101%"}, {MaxErrors: "1.001%"}, {MinRate: percent("99%")}} {
			s, about, err := NewGuard(&g, steps(noon, f, f))
			require.NoError(t, err)
			if !about {
				continue
			}
			v, err := Evaluate(&s, steps(noon, f, f, f), noon, noon, noon.Add(30*time.Second))
			require.NoError(t, err)
			require.Empty(t, v.Broken, "%v of %v", s, f)
		}
	})
}
