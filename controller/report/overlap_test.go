package report

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/measure"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// broken is the memory of an instance that was as slow in each of some spans, in seconds after noon, as
// it is by a fault.
func broken(spans ...span) Memory {
	m := Memory{Begin: noon.Add(-time.Hour)}
	for at := -600.0; at < 140; at += 10 {
		f := measure.Figures{measure.Rate: 800, measure.P99: 0.009}
		for _, s := range spans {
			if at >= s.from && at < s.to {
				f[measure.P99] = 0.2
			}
		}
		m.Steps = append(m.Steps,
			measure.Measured{Start: noon.Add(time.Duration(at) * time.Second), Step: measure.Step{Seconds: 10, Figures: f}})
	}
	return m
}

func TestBaselineExcludesOtherExperiments(t *testing.T) {
	other := func(from, to int) Other {
		return Other{"first", noon.Add(time.Duration(from) * time.Second), noon.Add(time.Duration(to) * time.Second)}
	}
	for name, c := range map[string]struct {
		m       Memory
		beside  []Other
		want    RecoveryState
		missing string
	}{
		"one shortly before": {broken(span{-100, -70}, span{0, 60}), []Other{other(-100, -80)}, Recovered, ""},
		"one until it began": {broken(span{-200, 0}, span{0, 60}), []Other{other(-200, 0)}, Recovered, ""},
		"others all the time": {
			broken(span{-600, 60}), []Other{other(-900, -300), other(-280, -20)}, Unknown, "Baseline of orders-1",
		},
		"one as soon as it was over":    {broken(span{0, 140}), []Other{other(65, 130)}, Unknown, "Recovery of orders-1: experiment first"},
		"a later one that was brief":    {broken(span{0, 140}), []Other{other(62, 70)}, Unknown, "Recovery of orders-1: experiment first"},
		"one side by side":              {broken(span{0, 140}), []Other{other(0, 61)}, NotYet, ""},
		"one that it did not suffer by": {broken(span{0, 60}), []Other{other(70, 140)}, Recovered, ""},
	} {
		t.Run(name, func(t *testing.T) {
			e := experiment()
			e.Status.Targets = e.Status.Targets[:1]
			r := New(e, noon.Add(3*time.Minute), c.beside, func(*v1alpha1.ChaosTargetStatus) Memory { return c.m })
			require.Equal(t, c.want, r.Targets[0].Recovery.State)
			if c.missing == "" {
				require.Empty(t, r.Missing)
			} else {
				require.Len(t, r.Missing, 1)
				require.Contains(t, r.Missing[0], c.missing)
				require.Equal(t, "unknown", r.Verdict.Outcome)
			}
			require.GreaterOrEqual(t, r.Targets[0].Steps[0].End(), r.From, "no more is shown for it")
		})
	}
}

func TestAReportReachesBackPastOthers(t *testing.T) {
	e := experiment()
	require.Equal(t, noon.Add(-2*time.Minute), Reach(e, nil))
	require.Equal(t, noon.Add(-2*time.Minute), Reach(e, []Other{
		{"long ago", noon.Add(-time.Hour), noon.Add(-50 * time.Minute)}, {"later", noon.Add(time.Minute), noon.Add(2 * time.Minute)},
	}))
	require.Equal(t, noon.Add(-10*time.Minute), Reach(e, []Other{{"before", noon.Add(-4 * time.Minute), noon.Add(-150 * time.Second)}}))
}

func TestAMissingPrimaryAfterALaterExperimentIsUnknown(t *testing.T) {
	e := experiment()
	e.Status.Targets = e.Status.Targets[:1]
	e.Status.Targets[0].Role = "primary"
	demoted := went(100, 0, 0, 0, -900, Primary, 8, Replica)
	outcome := func(beside ...Other) string {
		remember := func(*v1alpha1.ChaosTargetStatus) Memory { return demoted }
		return New(e, noon.Add(3*time.Minute), beside, remember).Verdict.Outcome
	}
	require.Equal(t, "notRecovered", outcome())
	require.Equal(t, "unknown", outcome(Other{"next", noon.Add(62 * time.Second), noon.Add(70 * time.Second)}))
}
