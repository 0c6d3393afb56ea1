package report

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/measure"
)

// rateHistory returns a history with these statement rates in the twelve steps before a short fault and in the
// three that overlap it. Afterwards, the rate is that of the last step before the fault.
func rateHistory(before [12]float64, during float64) Memory {
	m := steady(busyFigures())
	for i := range m.Steps {
		rate := before[min(i, len(before)-1)]
		if i >= len(before) && i < len(before)+3 {
			rate = during
		}
		m.Steps[i].Figures[measure.Rate] = rate
	}
	return m
}

func TestBaselineIsTheLoadAtTheStartOfTheFault(t *testing.T) {
	for name, before := range map[string][12]float64{
		"early burst":           {4, 900, 4, 4, 4, 4, 4, 4, 4, 4, 4, 4},
		"recent burst":          {4, 4, 4, 4, 4, 4, 4, 4, 4, 300, 600, 4},
		"bursts before a start": {18, 52, 0, 0, 8, 25, 0, 0.3, 1.7, 4.6, 4.9, 3.6},
		"idle before a start":   {0, 0, 0, 0, 0, 0, 0, 0, 0.9, 3.9, 3.7, 3.8},
	} {
		t.Run(name, func(t *testing.T) {
			r := shortFault("cpu-burn", rateHistory(before, 3.2), nil)
			require.Equal(t, "undisturbed", r.Verdict.Outcome, r.Verdict.Text)
			require.Equal(t, "Clients of this instance were not affected", titles(r))

			v := shortFault("cpu-burn", rateHistory(before, 1.5), nil).Verdict
			require.Equal(t, Affected, v.Server, v.Text)
			require.Equal(t, Affected, v.Clients, v.Text)
			require.Equal(t, "recovered", v.Outcome, v.Text)
		})
	}
}

func TestUnsteadyLoadDoesNotHideADisturbance(t *testing.T) {
	for name, c := range map[string]struct {
		before [12]float64
		during float64
	}{
		"recurring bursts stop": {[12]float64{90, 2, 2, 90, 2, 2, 90, 2, 2, 90, 2, 2}, 2},
		"brief dip":             {[12]float64{90, 90, 90, 90, 90, 90, 90, 90, 90, 90, 5, 5}, 5},
		"recent increase":       {[12]float64{4, 4, 4, 4, 4, 4, 4, 4, 4, 4, 90, 90}, 4},
		"too few statements":    {[12]float64{90, 90, 90, 90, 90, 90, 90, 90, 0.5, 0.5, 0.5, 0.5}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			v := shortFault("cpu-burn", rateHistory(c.before, c.during), nil).Verdict
			require.Equal(t, Affected, v.Server, v.Text)
			require.NotEqual(t, "undisturbed", v.Outcome, v.Text)
		})
	}
}
