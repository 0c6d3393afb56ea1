package incidents

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/explain"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
)

// node has one instance, and records each change of its findings.
type node struct {
	*Monitor
	now     time.Time
	in      state.InstanceStatus
	changes []string
}

func newNode() *node {
	n := &node{Monitor: NewMonitor(trendbook.NewBook()), now: time.Unix(1e9, 0)}
	n.in.ID = "shop/orders-0/pg"
	n.in.Resources.CPUMillicores = 1000
	return n
}

// run advances the time, with the given throttling in each step.
func (n *node) run(t testing.TB, length, throttled time.Duration) {
	for range length / trend.Step {
		n.now = n.now.Add(trend.Step)
		n.in.Resources.CPUUsage += 5 * time.Second
		n.in.Resources.CPUThrottled += throttled
		snap := &state.Snapshot{Time: n.now, Instances: []state.InstanceStatus{n.in}}
		n.trends.Add(snap)
		n.Update(t.Context(), snap)
		n.Report(snap)
		is := "unknown"
		if d := snap.Instances[0].Diagnosis; d != nil {
			is = "none"
			if d.Silenced != nil {
				is = "silenced"
			}

			for _, f := range d.Findings {
				is = fmt.Sprint(f.Kind, " ", f.Severity)
				if !f.Until.IsZero() {
					is = "ended"
				}

				require.NotContains(t, f.Title, "payroll")
			}
		}
		if len(n.changes) == 0 || n.changes[len(n.changes)-1] != is {
			n.changes = append(n.changes, is)
		}
	}
}

func TestAFindingStartsEscalatesAndEndsOnce(t *testing.T) {
	n := newNode()
	n.run(t, 2*time.Minute, 0)
	n.run(t, 20*time.Second, 9*time.Second) // too short
	n.run(t, 2*time.Minute, 0)
	for _, throttled := range []time.Duration{time.Second, 9 * time.Second, time.Second, 9 * time.Second} {
		n.run(t, time.Minute, throttled)
		n.run(t, time.Minute, 0)
	}
	n.run(t, Retention, 0)
	require.Equal(t, []string{"unknown", "none", "cpu-throttled warning", "cpu-throttled critical", "ended", "none"}, n.changes)
}

func TestAPeriodicProblemStopsFlapping(t *testing.T) {
	n := newNode()
	for range 10 {
		n.run(t, 9*time.Minute, 0)
		n.run(t, time.Minute, time.Second)
	}
	require.Equal(t, []string{"unknown", "none", "cpu-throttled warning", "ended", "cpu-throttled warning"}, n.changes)
}

func TestANeighborIsNotNamed(t *testing.T) {
	n := newNode()
	n.in.Isolation = &state.Isolation{Neighbors: []state.NoisyNeighbor{{Pod: "hr/payroll", Resource: state.SharedCPU}}}
	n.run(t, time.Minute, 0)
	require.Equal(t, []string{"unknown", "noisy-neighbor warning"}, n.changes)
}

func TestALastingWarningDoesNotStayCritical(t *testing.T) {
	tr := newTracker()
	start := time.Unix(1e9, 0)
	after := func(d time.Duration, s explain.Severity) string {
		tr.observe([]explain.Finding{{Kind: explain.KindLock, Severity: s}}, "", start.Add(d))
		return tr.diagnosis(state.Verdict{}).Findings[0].Severity
	}
	require.Equal(t, "critical", after(0, explain.Critical))
	require.Equal(t, "critical", after(time.Minute, explain.Warning))
	require.Equal(t, "warning", after(easeDelay, explain.Warning))
}

func TestARuleAppliesInTheNextStep(t *testing.T) {
	n := newNode()
	n.run(t, 2*time.Minute, 0)
	n.run(t, time.Minute, 9*time.Second)
	for _, severity := range []string{"warning", "critical", state.Silenced} {
		rule := state.FindingRule{Kind: explain.KindThrottled, Severity: severity}
		n.in.Declared = &state.Declared{FindingRules: state.NewFindingRules(rule)}
		n.run(t, trend.Step, 9*time.Second)
		require.Contains(t, n.changes[len(n.changes)-1], severity)
	}
	require.NotZero(t, n.Incidents(n.in.ID)[0].Until)
}

func TestAnIncidentKeepsItsFirstMeasuredStatistics(t *testing.T) {
	var e episodes
	n := newNode()
	found := []explain.Finding{{Kind: explain.KindHeavy, Severity: explain.Warning, Digest: "d"}}
	for _, line := range []string{"unknown", "a scan", "after the fix"} {
		n.Statistics = func(string, state.Engine, string) ([]string, bool) { return []string{line}, line != "unknown" }
		e = e.observe(found, func() []explain.Finding { return found }, n.now)
		n.recordStatistics(e, &trendbook.History{}, n.now)
	}
	require.Equal(t, []string{"server statistics: a scan"}, e[0].Message().GetEvidence())
	require.Equal(t, e[0].Statistics, e[0].WithoutTexts().Statistics)
}

func TestACauseReplacesItsEffect(t *testing.T) {
	var e episodes
	tr := newTracker()
	now := time.Unix(1e9, 0)
	for _, f := range []explain.Finding{
		{Kind: explain.KindThrottled, Severity: explain.Warning, Since: now},
		{Kind: explain.KindCalls, Severity: explain.Warning, Since: now, Effects: []string{explain.KindThrottled}},
	} {
		found := []explain.Finding{f}
		now = now.Add(trend.Step)
		tr.observe(found, "", now)
		e = e.observe(found, func() []explain.Finding { return found }, now).expire(now)
		require.Equal(t, f.Effects == nil, tr.byKind[explain.KindThrottled].Until.IsZero())
		require.Equal(t, found, WithIncidents(explain.Page{}, e).Findings)
	}

	e[0].Since = now.Add(-time.Hour)
	require.Len(t, WithoutEffects(e), 2, "it is much older than the cause")
}
