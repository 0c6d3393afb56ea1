package integration

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
	"github.com/mooring-dev/mooring/controller/daemon/wiring"
)

// paid is an experiment that has to leave 50 orders paid in a second.
func paid(e *v1alpha1.ChaosExperiment) {
	e.Spec.Metrics = []v1alpha1.MetricGuard{{Name: "orders paid", Query: "sum(rate(paid[1m]))", Min: "50"}}
	lasts(5 * time.Minute)(e)
}

// knows has the world's Prometheus know one value, or not.
func (w *world) knows(v float64, err error) {
	w.query = func(context.Context, string) (float64, error) { return v, err }
	if w.r.Prometheus == nil {
		w.fresh(func(d *wiring.Dependencies) {
			d.Prometheus = func(ctx context.Context, query string) (float64, error) { return w.query(ctx, query) }
		})
	}
}

func TestAMetricEndsTheFaultWhenItDoesNotHold(t *testing.T) {
	w := newWorld(t)
	w.knows(80, nil)
	w.experiment(paid)
	w.chaos("lag")
	require.Equal(t, v1alpha1.ExperimentActive, w.lag().Status.Phase)
	require.Equal(t, ">= 50", w.lag().Status.Metrics[0].Limit)
	w.after(6 * time.Second)
	require.LessOrEqual(t, w.chaos("lag"), renewEvery)
	requireCondition(t, w.lag().Status.Conditions, v1alpha1.SteadyState, metav1.ConditionTrue, "Held", "1 guard limits are met")

	w.knows(20, nil)
	w.after(5 * time.Second)
	w.chaos("lag")
	require.Equal(t, v1alpha1.ExperimentActive, w.lag().Status.Phase, "it is borne for ten seconds")
	w.knows(60, nil)
	w.after(5 * time.Second)
	w.chaos("lag")
	require.Nil(t, w.lag().Status.Metrics[0].OutSince)
	w.knows(30, nil)
	w.after(5 * time.Second)
	w.chaos("lag")
	w.fresh() // another controller goes on from there
	w.knows(30, nil)
	w.after(10 * time.Second)
	w.chaos("lag")
	require.Empty(t, w.agents.inForce())
	e := w.lag()
	require.Equal(t, v1alpha1.ExperimentAborted, e.Status.Phase)
	requireCondition(t, e.Status.Conditions, v1alpha1.SteadyState, metav1.ConditionFalse, lifecycle.ReasonNotSteady,
		`"orders paid" is 30, but must be >= 50`)
	require.Equal(t, "20", e.Status.Metrics[0].Worst)
}

func TestAMetricThatIsNotKnownAnyMoreEndsTheFault(t *testing.T) {
	w := newWorld(t)
	w.knows(80, nil)
	w.experiment(paid)
	w.chaos("lag")
	w.knows(0, errors.New("connection refused"))
	for range 13 {
		require.Len(t, w.agents.inForce(), 1)
		w.after(5 * time.Second)
		w.chaos("lag")
	}

	require.Empty(t, w.agents.inForce())
	requireCondition(t, w.lag().Status.Conditions, v1alpha1.SteadyState, metav1.ConditionFalse, lifecycle.ReasonNotSteady,
		"unavailable for 1m0s", "connection refused")
}

func TestAMetricHasToHoldBeforeTheFault(t *testing.T) {
	for name, c := range map[string]struct {
		value  float64
		err    error
		change change
		reason string
		says   string
	}{
		"low already":  {40, nil, paid, lifecycle.ReasonNotSteady, "is 40 before the fault"},
		"nobody knows": {0, errors.New("the query has no result"), paid, "NotMeasured", "has no result"},
		"too short": {
			80, nil, func(e *v1alpha1.ChaosExperiment) { paid(e); lasts(20 * time.Second)(e) }, "InvalidGuard",
			"needs 25s to detect a violation",
		},
		"over at once": {80, nil, func(e *v1alpha1.ChaosExperiment) {
			paid(e)
			e.Spec.Fault = v1alpha1.Fault{ProcessKill: &v1alpha1.ProcessKill{Signal: "KILL"}}
		}, "InvalidGuard", "completes immediately"},
		"no Prometheus": {0, nil, paid, "NotMeasured", "--prometheus"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.knows(c.value, c.err)
			if name == "no Prometheus" {
				w.fresh()
			}

			w.experiment(c.change)
			w.chaos("lag")
			w.after(lifecycle.StartGrace + time.Second)
			w.chaos("lag")
			require.Equal(t, v1alpha1.ExperimentRefused, w.lag().Status.Phase)
			requireCondition(t, w.lag().Status.Conditions, v1alpha1.TargetsResolved, metav1.ConditionFalse, c.reason, c.says)
			require.Zero(t, w.agents.called("fault"))
		})
	}
}
