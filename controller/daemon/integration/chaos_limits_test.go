package integration

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

// waiting is an experiment of its own name that waits up to an hour for others.
func waiting(name string, priority int32) func(*v1alpha1.ChaosExperiment) {
	hour := crdtypes.Duration("1h")
	return func(e *v1alpha1.ChaosExperiment) {
		e.Name = name
		e.UID = types.UID(name + experimentUID)
		e.Spec.Priority = priority
		e.Spec.StartingDeadline = &hour
		e.Spec.Target.Policy = "pg"
	}
}

func (w *world) phase(name string) v1alpha1.ExperimentPhase {
	w.Helper()
	w.chaos(name)
	var e v1alpha1.ChaosExperiment
	require.NoError(w, w.kube.Get(w.Context(), types.NamespacedName{Namespace: "db", Name: name}, &e))
	return e.Status.Phase
}

func TestHighestPriorityStartsFirst(t *testing.T) {
	w := newWorld(t)
	one := int32(1)
	w.configured(v1alpha1.ChaosConfig{MaxActive: &one})
	w.experiment()
	w.chaos("lag")
	w.experiment(waiting("low", 0))
	w.after(time.Second)
	w.experiment(waiting("high", 5))
	require.Equal(t, v1alpha1.ExperimentPending, w.phase("low"))
	require.Equal(t, v1alpha1.ExperimentPending, w.phase("high"))
	e := w.lag()
	e.Spec.Abort = true
	w.update(e)
	w.chaos("lag")
	require.Equal(t, v1alpha1.ExperimentAborted, w.lag().Status.Phase)
	require.Equal(t, v1alpha1.ExperimentPending, w.phase("low"), "it came first, and another one is more important")
	require.Equal(t, v1alpha1.ExperimentActive, w.phase("high"))
	w.after(time.Hour + time.Minute)
	require.Equal(t, v1alpha1.ExperimentRefused, w.phase("low"), "it waits no longer than it was told to")
}

func TestHourlyExperimentLimit(t *testing.T) {
	w := newWorld(t)
	two := int32(2)
	w.configured(v1alpha1.ChaosConfig{MaxPerHour: &two})
	for _, name := range []string{"a", "b"} {
		e := w.experiment(waiting(name, 0), lasts(10*time.Second))
		require.Equal(t, v1alpha1.ExperimentActive, w.phase(name))
		w.after(time.Minute)
		w.phase(name)
		require.NoError(t, w.kube.Delete(t.Context(), e), "what is deleted was begun all the same")
		w.chaos(name)
	}

	w.experiment(waiting("c", 0))
	require.Equal(t, v1alpha1.ExperimentPending, w.phase("c"))
	w.after(50 * time.Minute)
	require.Equal(t, v1alpha1.ExperimentPending, w.phase("c"))
	w.after(9 * time.Minute)
	require.Equal(t, v1alpha1.ExperimentActive, w.phase("c"))
}

func TestGradesAndLengthsThatAreAllowed(t *testing.T) {
	minute := crdtypes.Duration("1m")
	for name, c := range map[string]struct {
		grade   v1alpha1.Grade
		config  v1alpha1.ChaosConfig
		lasts   time.Duration
		refused string
	}{
		"its grade": {
			v1alpha1.GradeNormal, v1alpha1.ChaosConfig{Allow: []v1alpha1.ChaosRule{{Grades: []v1alpha1.Grade{v1alpha1.GradeNormal}}}},
			time.Minute, "",
		},
		"another grade": {
			v1alpha1.GradeCore, v1alpha1.ChaosConfig{Allow: []v1alpha1.ChaosRule{{Grades: []v1alpha1.Grade{v1alpha1.GradeNormal}}}},
			time.Minute, `grade "Core"`,
		},
		"no grade": {
			"", v1alpha1.ChaosConfig{Allow: []v1alpha1.ChaosRule{{Grades: []v1alpha1.Grade{v1alpha1.GradeNormal}}}}, time.Minute,
			`grade "none"`,
		},
		"long enough": {"", v1alpha1.ChaosConfig{MaxDuration: &minute}, time.Minute, ""},
		"too long":    {"", v1alpha1.ChaosConfig{MaxDuration: &minute}, time.Minute + time.Second, "maxDuration of MooringConfig"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.configured(c.config)
			p := w.policyObject()
			p.Spec.Grade = c.grade
			w.update(p)
			w.experiment(lasts(c.lasts))
			w.chaos("lag")
			if c.refused == "" {
				require.Equal(t, v1alpha1.ExperimentActive, w.lag().Status.Phase)
				return
			}

			require.Equal(t, v1alpha1.ExperimentRefused, w.lag().Status.Phase)
			reason := "NotAllowed"
			if c.config.MaxDuration != nil {
				reason = "TooLong"
			}
			requireCondition(t, w.lag().Status.Conditions, v1alpha1.TargetsResolved, metav1.ConditionFalse, reason, c.refused)
		})
	}
}

func TestSuspendedExperimentStartsWhenResumed(t *testing.T) {
	w := newWorld(t)
	w.experiment(func(e *v1alpha1.ChaosExperiment) { e.Spec.Suspend = true })
	w.chaos("lag")
	require.Equal(t, v1alpha1.ExperimentPending, w.lag().Status.Phase)
	requireCondition(t, w.lag().Status.Conditions, v1alpha1.TargetsResolved, metav1.ConditionUnknown, lifecycle.ReasonSuspended,
		"unset spec.suspend")
	w.after(2 * time.Hour)
	e := w.lag()
	e.Spec.Suspend = false
	w.update(e)
	// An agent that is just being connected to is waited for, however old the experiment is.
	for _, n := range w.agents.nodes {
		n.err = &fleet.Error{Reason: fleet.Connecting}
	}

	w.chaos("lag")
	require.Equal(t, v1alpha1.ExperimentPending, w.lag().Status.Phase)
	for _, n := range w.agents.nodes {
		n.err = nil
	}

	w.after(time.Second)
	w.chaos("lag")
	require.Equal(t, v1alpha1.ExperimentActive, w.lag().Status.Phase)
}
