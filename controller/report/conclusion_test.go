package report

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/measure"
	"github.com/mooring-dev/mooring/agent/api/verdict"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func withoutBasis(v Verdict) Verdict {
	v.Basis = verdict.Basis{}
	return v
}

// frozen is an experiment that froze orders-1 for some seconds.
func frozen(role Role, seconds int) *v1alpha1.ChaosExperiment {
	e := experiment()
	e.Spec.Fault.Freeze = &v1alpha1.Freeze{}
	e.Status.Fault = "freeze"
	e.Status.EndedAt = micro(noon.Add(time.Duration(seconds) * time.Second))
	e.Status.Targets = e.Status.Targets[:1]
	e.Status.Targets[0].Role = string(role)
	e.Status.Targets[0].EndedAt = e.Status.EndedAt
	return e
}

// serving is the history of an instance with one statement rate before noon, one in the next minute, and one afterwards.
func serving(before, during, after float64, roles ...any) Memory {
	m := Memory{Begin: noon.Add(-time.Hour), Roles: turns(roles...)}
	for at := -120; at < 140; at += 10 {
		f := measure.Figures{measure.Rate: after, measure.Errors: 0, measure.RemoteClients: 0}
		if at < 0 {
			f[measure.Rate] = before
		} else if at < 60 {
			f[measure.Rate] = during
		}
		if f[measure.Rate] > 0 {
			f[measure.P99] = 0.01
		}
		m.Steps = append(m.Steps,
			measure.Measured{Start: noon.Add(time.Duration(at) * time.Second), Step: measure.Step{Seconds: 10, Figures: f}})
	}
	return m
}

// reportOn also stores the verdict in e.
func reportOn(e *v1alpha1.ChaosExperiment, target, other Memory) *Report {
	remember := func(*v1alpha1.ChaosTargetStatus) Memory { return target }
	r := New(e, noon.Add(3*time.Minute), nil, remember, Bystander{Pod: "orders-0", Cluster: "orders", Memory: other})
	e.Status.Verdict = r.Status()
	return r
}

func TestAFailoverScenarioNeedsAPromotion(t *testing.T) {
	paused := serving(100, 0, 100, -900, Primary, 5, Silent, 62, Primary)
	deposed := serving(100, 0, 0, -900, Primary, 5, Silent, 62, Replica)
	replica := serving(0, 0, 0, -900, Replica)
	heir := serving(0, 50, 100, -900, Replica, 20, Primary)

	for name, c := range map[string]struct {
		seconds       int
		target, other Memory
		failover      v1alpha1.FailoverResult
		outcome       string
	}{
		"promoted":            {60, deposed, heir, v1alpha1.FailoverHappened, "recovered"},
		"only a pause":        {60, paused, replica, v1alpha1.FailoverNone, "notRecovered"},
		"between two probes":  {1, serving(100, 100, 100, -900, Primary), replica, v1alpha1.FailoverNone, "notRecovered"},
		"two primaries":       {60, paused, heir, v1alpha1.FailoverNone, "notRecovered"},
		"no login":            {60, serving(100, 0, 100), serving(0, 0, 0), v1alpha1.FailoverUnknown, "unknown"},
		"the heir is unknown": {60, paused, Memory{Missing: "no agent"}, v1alpha1.FailoverUnknown, "unknown"},
	} {
		t.Run(name, func(t *testing.T) {
			e := frozen(Primary, c.seconds)
			e.Spec.Scenario.RequiresFailover = true
			r := reportOn(e, c.target, c.other)

			require.Equal(t, c.outcome, r.Verdict.Outcome, r.Verdict.Text)
			require.Equal(t, c.failover, FailoverOf(e))
			require.Equal(t, c.outcome == "recovered", Judge(e).Succeeds())
			if c.outcome != "recovered" {
				require.NotEqual(t, new(0.0), r.Clusters[0].RecoveryTime.Seconds)
				require.NotEqual(t, new(0.0), r.Clusters[0].DataLoss.Seconds)
			}
		})
	}

	e := frozen(Primary, 60)
	require.Equal(t, "recovered", reportOn(e, paused, replica).Verdict.Outcome, "other scenarios need no failover")
	require.Equal(t, v1alpha1.FailoverNone, FailoverOf(e))

	e.Spec.Scenario.Template = "primary-frozen"
	require.False(t, Judge(e).Succeeds(), "an installed copy of the template lacks the field")
}

func TestWhereEveryMemberWritesTheCanaryShowsTheTakeover(t *testing.T) {
	for resumed, want := range map[time.Duration]v1alpha1.FailoverResult{
		8 * time.Second:  v1alpha1.FailoverHappened,
		61 * time.Second: v1alpha1.FailoverUnknown,
	} {
		e := frozen("", 60)
		e.Spec.Canary = &v1alpha1.Canary{Service: "orders"}
		e.Status.Canary = &v1alpha1.CanaryStatus{
			Phase:    v1alpha1.CanaryCompleted,
			Downtime: &v1alpha1.WriteDowntime{Total: metav1.Duration{Duration: resumed}},
			Timeline: []v1alpha1.FailoverEvent{{Step: v1alpha1.StepFirstWrite, Time: *micro(noon.Add(resumed))}},
		}
		require.Equal(t, want, reportOn(e, serving(100, 0, 100), serving(100, 200, 100)).Verdict.Failover)
	}
}

func TestRecoveredNeedsTheClients(t *testing.T) {
	left := serving(4, 0, 0, -900, Replica)
	for outcome, other := range map[string]Memory{
		"notRecovered": serving(50, 50, 50, -900, Primary),
		"recovered":    serving(50, 54, 54, -900, Primary),
		"unknown":      {Missing: "no agent"},
	} {
		e := frozen(Replica, 60)
		e.Status.Fault = "statement-error"
		r := reportOn(e, left, other)

		require.Equal(t, outcome, r.Verdict.Outcome, r.Verdict.Text)
		require.Equal(t, outcome != "recovered", strings.Contains(r.Verdict.Text, "fell from 4 to 0 and stayed there"))
	}
}

func TestAFrozenReplicaWithoutClientsIsNotUndisturbed(t *testing.T) {
	primary := serving(50, 50, 50, -900, Primary)

	r := reportOn(frozen(Replica, 21), serving(0, 0, 0, -900, Replica, 4, Silent, 24, Replica), primary)
	require.Equal(t, "recovered", r.Verdict.Outcome, r.Verdict.Text)
	require.Equal(t, Affected, r.Verdict.Server)

	r = reportOn(frozen(Replica, 21), serving(0, 0, 0), primary)
	require.Equal(t, "unknown", r.Verdict.Outcome)
	require.Contains(t, r.Verdict.Headline(), "Scope: orders-1 of policy orders. Not checked: Effect on orders-1")
}

func TestFindingsNameTheirMeasure(t *testing.T) {
	stalled := of(0, func(s *measure.Step) { s.Figures[measure.Rate] = 0 })
	require.Contains(t, fmt.Sprint(stalled.Targets[0].Findings), "answered for at least")

	slow := of(3, func(s *measure.Step) { s.Figures[measure.Lag] = 9 })
	require.Contains(t, fmt.Sprint(slow.Targets[0].Findings), "measured by replication lag]")
}

func TestTheComparisonHasTheChartsOfItsReports(t *testing.T) {
	r := reportOn(frozen(Replica, 60), serving(100, 0, 100), Memory{})
	require.NotContains(t, r.Targets[0].During, measure.P99)

	var page strings.Builder
	require.NoError(t, Pages.Beside("a", "b", r, r).Render(&page))
	require.Contains(t, page.String(), "Statement latency; first run at most 10 ms; second run at most 10 ms")
}
