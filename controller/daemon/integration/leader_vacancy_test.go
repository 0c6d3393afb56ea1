package integration

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/controller/api/faultspec"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/leader"
)

const weekend = 63 * time.Hour

// returns has a controller lead again after a time in which none has.
func returns(w *world, after time.Duration) {
	w.Helper()
	left := w.clock
	w.after(after)
	w.fresh()
	w.r.Term.ObserveLeader(left)
	w.r.StartTerm()
	require.NoError(w, w.r.Term.FindResumed(w.Context(), w.kube))
}

// TestStaleRequestsDoNotStartAfterAnOutage is about what was asked for while no controller was there, and
// the moment in which one comes back.
func TestStaleRequestsDoNotStartAfterAnOutage(t *testing.T) {
	t.Run("an experiment", func(t *testing.T) {
		for after, phase := range map[time.Duration]v1alpha1.ExperimentPhase{
			faultspec.LateStart: v1alpha1.ExperimentActive,
			weekend:             v1alpha1.ExperimentRefused,
		} {
			w := newWorld(t)
			w.experiment()
			returns(w, after)
			w.chaos("lag")
			require.Equal(t, phase, w.lag().Status.Phase, after)
			if phase == v1alpha1.ExperimentRefused {
				requireCondition(t, w.lag().Status.Conditions, v1alpha1.TargetsResolved, metav1.ConditionFalse, "TooLate", "63h0m0s ago")
			}
		}
	})
	t.Run("an experiment that waited when the last controller went", func(t *testing.T) {
		for after, phase := range map[time.Duration]v1alpha1.ExperimentPhase{
			time.Hour: v1alpha1.ExperimentActive,
			weekend:   v1alpha1.ExperimentRefused,
		} {
			w := newWorld(t)
			for _, n := range w.agents.nodes {
				n.err = &fleet.Error{Reason: fleet.Connecting}
			}

			w.experiment(waiting("lag", 0))
			w.chaos("lag")
			require.Equal(t, v1alpha1.ExperimentPending, w.lag().Status.Phase)
			for _, n := range w.agents.nodes {
				n.err = nil
			}

			returns(w, after)
			w.chaos("lag")
			require.Equal(t, phase, w.lag().Status.Phase, after)
		}
	})
	t.Run("an experiment that was let begin", func(t *testing.T) {
		for after, phase := range map[time.Duration]v1alpha1.ExperimentPhase{
			faultspec.LateStart: v1alpha1.ExperimentActive,
			weekend:             v1alpha1.ExperimentRefused,
		} {
			w := suspendedWorld(t)
			w.letBegin()
			returns(w, after)
			w.chaos("lag")
			require.Equal(t, phase, w.lag().Status.Phase, after)
			if phase == v1alpha1.ExperimentRefused {
				requireCondition(t, w.lag().Status.Conditions, v1alpha1.TargetsResolved, metav1.ConditionFalse, leader.ReasonTooLate,
					"during the last 63h0m0s, while no controller was running: create it again")
			}
		}
	})
	t.Run("a resize", func(t *testing.T) {
		for after, phase := range map[time.Duration]v1alpha1.ResizePhase{
			faultspec.LateStart: v1alpha1.ResizeRunning,
			weekend:             v1alpha1.ResizeRefused,
		} {
			w := newWorld(t)
			newKubelets(w)
			w.newResize()
			returns(w, after)
			w.resizeTurn("grow")
			require.Equal(t, phase, w.resized("grow").Status.Phase, after)
		}
	})
	t.Run("a workflow", func(t *testing.T) {
		for after, phase := range map[time.Duration]v1alpha1.WorkflowPhase{
			faultspec.LateStart: v1alpha1.WorkflowRunning,
			weekend:             v1alpha1.WorkflowFailed,
		} {
			w := newWorld(t)
			w.workflow([]v1alpha1.WorkflowStep{{Name: "first", Run: []string{"slow"}}})
			returns(w, after)
			o, _ := w.march()
			require.Equal(t, phase, o.Status.Phase, after)
		}
	})
}

// suspendedWorld has an experiment that a controller knows to be suspended.
func suspendedWorld(t *testing.T) *world {
	w := newWorld(t)
	w.experiment(func(e *v1alpha1.ChaosExperiment) { e.Spec.Suspend = true })
	w.chaos("lag")
	require.Equal(t, v1alpha1.ExperimentPending, w.lag().Status.Phase)
	return w
}

func (w *world) letBegin() {
	w.Helper()
	e := w.lag()
	e.Spec.Suspend = false
	w.update(e)
}

func TestExperimentResumedUnderALeaderStarts(t *testing.T) {
	w := suspendedWorld(t)
	returns(w, weekend)
	w.chaos("lag")
	w.after(weekend)
	w.letBegin()
	w.chaos("lag")
	require.Equal(t, v1alpha1.ExperimentActive, w.lag().Status.Phase)
}

// TestADrillDoesNotGoOnDaysLater is about the next step of a workflow, which was to begin while no
// controller was there.
func TestADrillDoesNotGoOnDaysLater(t *testing.T) {
	minute := crdtypes.Duration("1m")
	next := v1alpha1.WorkflowStep{Name: "next", Run: []string{"frozen"}}
	for name, c := range map[string]struct {
		first     v1alpha1.WorkflowStep
		change    func(*v1alpha1.ChaosWorkflowSpec)
		meanwhile func(*v1alpha1.ChaosWorkflowSpec)
	}{
		"after experiments": {first: v1alpha1.WorkflowStep{Name: "first", Run: []string{"slow"}}},
		"after a pause":     {first: v1alpha1.WorkflowStep{Name: "first", Pause: &minute}},
		"after steps at once": {first: v1alpha1.WorkflowStep{Name: "first", Parallel: []v1alpha1.ParallelStep{
			{Name: "break", Run: []string{"slow"}}, {Name: "rest", Pause: &minute},
		}}},
		"after databases were well": {first: v1alpha1.WorkflowStep{Name: "first", Settled: &v1alpha1.Settled{Policy: "pg"}}},
		"after an approval": {
			first:     v1alpha1.WorkflowStep{Name: "first", Approval: &v1alpha1.Approval{Question: "Well?"}},
			meanwhile: func(s *v1alpha1.ChaosWorkflowSpec) { s.Approved = []string{"first"} },
		},
		"after it was suspended": {
			first:     v1alpha1.WorkflowStep{Name: "first", Pause: &minute},
			change:    func(s *v1alpha1.ChaosWorkflowSpec) { s.Suspend = true },
			meanwhile: func(s *v1alpha1.ChaosWorkflowSpec) { s.Suspend = false },
		},
	} {
		for _, away := range []time.Duration{faultspec.LateStart, weekend} {
			t.Run(name+", "+away.String(), func(t *testing.T) {
				w := newWorld(t)
				w.workflow([]v1alpha1.WorkflowStep{c.first, next}, func(s *v1alpha1.ChaosWorkflowSpec) {
					s.OnFailure = v1alpha1.FailureContinue
					if c.change != nil {
						c.change(s)
					}
				})
				o, _ := w.march()
				if c.meanwhile != nil {
					c.meanwhile(&o.Spec)
					w.update(o)
				}

				before := len(w.born())
				returns(w, away)
				o, _ = w.march()
				if away < weekend {
					require.False(t, o.Status.Phase.Over(), "%+v", o.Status)
					return
				}

				require.Equal(t, v1alpha1.WorkflowFailed, o.Status.Phase)
				requireCondition(t, o.Status.Conditions, v1alpha1.WorkflowComplete, metav1.ConditionFalse, leader.ReasonTooLate,
					"if you still need it")
				require.Len(t, w.born(), before)
			})
		}
	}
}

func TestADrillThatIsReleasedDaysLaterWaitsForOthers(t *testing.T) {
	minute := crdtypes.Duration("1m")
	w := twoClusters(t, v1alpha1.WorkflowStep{Name: "first", Pause: &minute}, hit("frozen"))
	o, _ := w.march()
	o.Spec.Suspend = true
	w.update(o)
	w.after(time.Minute)
	o, _ = w.march()
	require.Equal(t, v1alpha1.WorkflowSuspended, o.Status.Phase)
	returns(w, weekend)
	o.Spec.Suspend = false
	w.update(o)
	w.experiment(named("pg-1"))
	w.chaos("lag")
	w.requireStepWaits(lagIsAtWork)
	w.requireStepWaits(lagIsAtWork)
}

func TestADrillThatHasNothingMoreToBeginIsFinishedDaysLater(t *testing.T) {
	w := newWorld(t)
	w.workflow([]v1alpha1.WorkflowStep{{Name: "first", Run: []string{"slow"}}})
	w.march()
	returns(w, weekend)
	w.over(w.born()["payday.first.slow"])
	o, _ := w.march()
	require.Equal(t, v1alpha1.WorkflowSucceeded, o.Status.Phase)
}

// TestAStepThatWasNotedBeginsNoExperimentDaysLater has a controller go between its note and its deed.
func TestAStepThatWasNotedBeginsNoExperimentDaysLater(t *testing.T) {
	w := newWorld(t)
	w.workflow([]v1alpha1.WorkflowStep{{Name: "first", Run: []string{"slow"}}})
	_, err := w.r.reconcile(t.Context(), key{kindWorkflow, "db", "payday"})
	require.NoError(t, err)
	require.Len(t, w.payday().Status.Steps, 1)
	returns(w, weekend)
	o, _ := w.march()
	require.Equal(t, v1alpha1.WorkflowFailed, o.Status.Phase)
	require.Empty(t, w.born())
}
