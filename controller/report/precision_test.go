package report

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
)

func TestPrecisionOfDowntime(t *testing.T) {
	for _, c := range []struct{ measured, limit, shown, comparison string }{
		{"1m23.239s", "5m", "83 s", "is within the limit of 5 min"},
		{"18.449s", "10s", "18.4 s", "exceeds the limit of 10 s"},
		{"40ms", "0s", "0.04 s", "exceeds the limit of 0 s"},
		{"1m0.001s", "1m", "60.001 s", "exceeds the limit of 1 min"},
		{"1m23.4s", "83.2s", "83.4 s", "exceeds the limit of 83.2 s"},
		{"1m23.6s", "83.7s", "83.6 s", "is within the limit of 83.7 s"},
	} {
		t.Run(c.measured, func(t *testing.T) {
			measured, err := time.ParseDuration(c.measured)
			require.NoError(t, err)
			e := failover()
			e.Status.Canary.Downtime.Total.Duration = measured
			*e.Spec.Canary.Objectives.MaxDowntime = crdtypes.Duration(c.limit)
			_, data, err := reportWith(e, slowed(0)).Pack(Pages.Experiment)
			require.NoError(t, err)
			r, err := Read(data)
			require.NoError(t, err)

			_, texts := outline(t, pageOf(t, r))
			require.Contains(t, texts, "The canary measured "+c.shown+" of write downtime")
			require.Contains(t, texts, "Write downtime (RTO)\n"+c.shown+"\n")
			require.Contains(t, texts, "write downtime of "+c.shown+" "+c.comparison)
			require.Contains(t, texts, c.shown+" (measured)")
			var workflow strings.Builder
			step := DrillStep{Experiments: []DrillExperiment{{Verdict: r.Status()}}}
			require.NoError(t, Pages.Workflow(&Drill{Steps: []DrillStep{step}}, &workflow))
			require.Contains(t, workflow.String(), c.shown+" (measured)")

			require.Equal(t, measured, r.Canary.Downtime.Total.Duration, "stored values are not rounded")
			require.EqualValues(t, c.measured, *r.Status().RecoveryTime)
		})
	}
}
