package integration

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// tomorrow plans an experiment for 24 hours after its creation.
func tomorrow(e *v1alpha1.ChaosExperiment) {
	e.Spec.StartAt = &metav1.Time{Time: e.CreationTimestamp.Add(24 * time.Hour)}
}

func TestAnExperimentWaitsForItsStartTime(t *testing.T) {
	w := newWorld(t)
	w.experiment(tomorrow)
	require.Equal(t, time.Minute, w.chaos("lag"))
	requireCondition(t, w.lag().Status.Conditions, v1alpha1.TargetsResolved, metav1.ConditionUnknown, "Scheduled",
		"starts at 2026-03-02T12:00:00Z")

	w.after(time.Second)
	w.experiment(waiting("today", 0), kills)
	require.Equal(t, v1alpha1.ExperimentRecovered, w.phase("today"), "a planned experiment does not block the cluster")

	w.after(24*time.Hour - 2*time.Second)
	require.Equal(t, time.Second, w.chaos("lag"))
	require.Empty(t, w.agents.inForce())
	w.after(time.Second)
	require.Equal(t, v1alpha1.ExperimentActive, w.phase("lag"))
}

func TestAMissedStartTimeIsNotMadeUpLater(t *testing.T) {
	const (
		active  = v1alpha1.ExperimentActive
		refused = v1alpha1.ExperimentRefused
	)
	for name, c := range map[string]struct {
		late     time.Duration
		deadline *crdtypes.Duration
		want     v1alpha1.ExperimentPhase
	}{
		"five minutes":            {5 * time.Minute, nil, active},
		"longer":                  {5*time.Minute + time.Second, nil, refused},
		"within startingDeadline": {time.Hour, new(crdtypes.Duration("1h")), active},
		"after startingDeadline":  {2 * time.Hour, new(crdtypes.Duration("1h")), refused},
	} {
		for _, seenBefore := range []bool{true, false} {
			w := newWorld(t)
			w.experiment(tomorrow, func(e *v1alpha1.ChaosExperiment) { e.Spec.StartingDeadline = c.deadline })
			if seenBefore {
				w.chaos("lag")
			}
			returns(w, 24*time.Hour+c.late)
			require.Equal(t, c.want, w.phase("lag"), name)
			if c.want == refused {
				requireCondition(t, w.lag().Status.Conditions, v1alpha1.TargetsResolved, metav1.ConditionFalse, "TooLate",
					"spec.startAt (2026-03-02T12:00:00Z)")
			}
		}
	}
}

func TestADryRunIgnoresTheStartTime(t *testing.T) {
	w := newWorld(t)
	w.experiment(tomorrow, dryRun)
	require.Equal(t, v1alpha1.ExperimentDryRun, w.phase("lag"))
}

func TestAPlannedExperimentWarnsOnlyAboutLastingProblems(t *testing.T) {
	w := newWorld(t)
	e := w.experiment(tomorrow)
	notReady(0)(w)
	review := w.ask(e, nil)
	require.True(t, review.Allowed)
	require.Empty(t, review.Warnings)

	const warning = `policy "pg" does not allow experiments: set spec.chaos.allow in the policy`
	w.changePolicy(func(p *v1alpha1.DatabasePolicySpec) { p.Chaos.Allow = false })
	review = w.ask(e, nil)
	require.True(t, review.Allowed)
	require.Equal(t, []string{warning}, review.Warnings)
	require.Equal(t, v1alpha1.ExperimentPending, w.phase("lag"))
	requireCondition(t, w.lag().Status.Conditions, v1alpha1.TargetsResolved, metav1.ConditionUnknown, "Scheduled", "; warning: "+warning)
}

func TestPriorityDecidesBetweenExperimentsWithOneStartTime(t *testing.T) {
	plan := func() *world {
		w := newWorld(t)
		for name, priority := range map[string]int32{"low": 0, "high": 5} {
			w.experiment(waiting(name, priority), tomorrow)
			require.Equal(t, v1alpha1.ExperimentPending, w.phase(name))
		}
		w.after(24 * time.Hour)

		return w
	}

	w := plan()
	require.Equal(t, v1alpha1.ExperimentPending, w.phase("low"))
	require.Equal(t, v1alpha1.ExperimentActive, w.phase("high"))

	w = plan()
	w.after(30 * time.Second)
	require.Equal(t, v1alpha1.ExperimentActive, w.phase("low"), "an experiment that is never checked blocks no other")
}
