package report

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/measure"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// reportOf returns the report of a fault on one target, which starts at noon.
func reportOf(fault string, lasted time.Duration, target Memory, others ...Bystander) *Report {
	e := experiment()
	e.Status.Fault = fault
	e.Status.Targets = e.Status.Targets[:1]
	e.Status.EndedAt = micro(noon.Add(lasted))
	return New(e, noon.Add(5*time.Minute), nil, func(*v1alpha1.ChaosTargetStatus) Memory { return target }, others...)
}

// cutOff is the history of a primary whose client sends ten statements a second, and gets no answer for a while after
// noon. The outage starts offset seconds into a step.
func cutOff(offset, outage int) Memory {
	m := Memory{Begin: noon.Add(-time.Hour), Roles: turns(-3000, Primary)}
	for start := -120 - offset; start < 150; start += 10 {
		answered := 0
		for second := start; second < start+10; second++ {
			if second < 0 || second >= outage {
				answered += 10
			}
		}

		f := busyFigures()
		f[measure.Rate] = float64(answered) / 10
		f[measure.Lag] = 0
		if answered == 0 {
			f[measure.Retransmissions] = 2
			delete(f, measure.P99)
		}
		m.Steps = append(m.Steps,
			measure.Measured{Start: noon.Add(time.Duration(start) * time.Second), Step: measure.Step{Seconds: 10, Figures: f}})
	}
	return m
}

func TestATotalOutageAtAnyOffsetAgreesWithItsClient(t *testing.T) {
	for _, c := range []struct{ fault, outage int }{{30, 55}, {30, 30}, {20, 20}, {12, 12}, {8, 8}} {
		for offset := range 10 {
			t.Run(fmt.Sprint(c, offset), func(t *testing.T) {
				r := reportOf("net-loss percent=100", time.Duration(c.fault)*time.Second, cutOff(offset, c.outage))

				rto := r.Clusters[0].RecoveryTime
				require.NotNil(t, rto.Seconds, rto.Text)
				require.GreaterOrEqual(t, *rto.Seconds, float64(c.outage))
				require.LessOrEqual(t, *rto.Seconds, float64(c.outage+10))
				require.NotEqual(t, Unaffected, r.Verdict.Clients)

				during := r.Targets[0].During
				require.Zero(t, during[measure.Rate])
				for _, f := range []measure.Figure{measure.P99, measure.RoundTrip, measure.Lag} {
					require.Equal(t, "not measured", f.Text(during))
				}

				if c.outage >= 20 {
					require.Contains(t, r.Verdict.Text, "fell from 10 to 0.")
				} else {
					require.NotRegexp(t, `fell from 10 to [1-9][0-9.]*\.( |$)`, r.Verdict.Text)
				}
			})
		}
	}
}

func TestBlockedWritesAreAnOutage(t *testing.T) {
	normal := busyFigures()
	normal[measure.OldestRunning] = 0.01
	normal[measure.Abandoned] = 0

	for name, blocked := range map[string]measure.Figures{
		"clients wait":    {measure.OldestRunning: 17},
		"clients cancel":  {measure.P99: 2.18},
		"clients give up": {measure.Abandoned: 2},
	} {
		primary := Bystander{Pod: "orders-0", Node: "n0", Cluster: "orders", Memory: history(normal, blocked, -3, 30)}
		primary.Roles = turns(-3000, Primary)
		standby := steady(unusedFigures())
		standby.Roles = turns(-3000, Replica)

		r := reportOf("freeze", 30*time.Second, standby, primary)
		rto := r.Clusters[0].RecoveryTime
		require.GreaterOrEqual(t, *rto.Seconds, 30.0, name)
		require.Contains(t, rto.Text, "blocked", name)
		require.Equal(t, Affected, r.Verdict.Clients, name)
	}
}

func TestAReportDoesNotAdviseAgainstItsFault(t *testing.T) {
	advice := func(fault string) (all string) {
		m := history(busyFigures(), measure.Figures{measure.P99: 5, measure.Waiting + "throttled": 2}, -3, 30)
		m.Findings = []Diagnosed{{Finding: Finding{Title: "waiting for a CPU", Next: "raise the CPU limit"}, Since: noon}}
		for _, f := range reportOf(fault, 30*time.Second, m).Targets[0].Findings {
			all += f.Title + ": " + f.Next + "\n"
		}
		return all
	}

	require.Contains(t, advice("freeze"), "the fault suspended the server")
	require.NotContains(t, advice("freeze"), "CPU")
	require.NotContains(t, advice("cpu-throttle cpu=0.1"), "raise")
	require.Contains(t, advice("net-delay delay=50ms"), "raise the CPU limit, or test")
}
