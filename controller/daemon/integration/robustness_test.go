package integration

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
	"github.com/mooring-dev/mooring/controller/daemon/wiring"
)

func TestWorkflowWithAMismatchedStatusEnds(t *testing.T) {
	pause := crdtypes.Duration("1m")
	for name, change := range map[string]func(*v1alpha1.ChaosWorkflowStatus){
		"no time":              func(s *v1alpha1.ChaosWorkflowStatus) { s.Steps[1].StartedAt = nil },
		"an end that has none": func(s *v1alpha1.ChaosWorkflowStatus) { s.Steps[2].State = v1alpha1.StepDone },
		"another experiment":   func(s *v1alpha1.ChaosWorkflowStatus) { s.Steps[1].Experiments[0].Name = "lag" },
		"one experiment more": func(s *v1alpha1.ChaosWorkflowStatus) {
			s.Steps[1].Experiments = append(s.Steps[1].Experiments, v1alpha1.StepExperiment{Name: "x"})
		},
		"a step that is gone": func(s *v1alpha1.ChaosWorkflowStatus) { s.Steps = s.Steps[:2] },
		"a step that is not there": func(s *v1alpha1.ChaosWorkflowStatus) {
			s.Steps = append(s.Steps, v1alpha1.WorkflowStepStatus{Name: "x", State: v1alpha1.StepRunning})
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.workflow([]v1alpha1.WorkflowStep{
				{Name: "all", Parallel: []v1alpha1.ParallelStep{{Name: "break", Run: []string{"slow"}}, {Name: "rest", Pause: &pause}}},
			})
			o, _ := w.march()
			require.Equal(t, v1alpha1.WorkflowRunning, o.Status.Phase)
			change(&o.Status)
			require.NoError(t, w.kube.Status().Update(t.Context(), o))
			o, _ = w.march()
			require.Equal(t, v1alpha1.WorkflowFailed, o.Status.Phase)
			requireCondition(t, o.Status.Conditions, v1alpha1.WorkflowComplete, metav1.ConditionFalse, lifecycle.ReasonForged,
				"create the workflow again")
		})
	}
}

func TestResizeWithoutOriginalSizesEnds(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*v1alpha1.ResizeTargetStatus)
		// aborted is how it ends where somebody aborts it.
		aborted v1alpha1.ResizePhase
	}{
		"its size":       {func(x *v1alpha1.ResizeTargetStatus) { x.From = nil }, v1alpha1.ResizeFailed},
		"a part of that": {func(x *v1alpha1.ResizeTargetStatus) { x.From.Memory = nil }, v1alpha1.ResizeFailed},
		"when it began":  {func(x *v1alpha1.ResizeTargetStatus) { x.StartedAt = nil }, v1alpha1.ResizeRolledBack},
		"all of its story": {
			func(x *v1alpha1.ResizeTargetStatus) { *x = v1alpha1.ResizeTargetStatus{Pod: x.Pod, State: x.State} }, v1alpha1.ResizeFailed,
		},
	} {
		t.Run(name, func(t *testing.T) {
			for _, abort := range []bool{false, true} {
				w := newWorld(t)
				newKubelets(w)
				w.newResize()
				w.resizeTurn("grow")
				z := w.resized("grow")
				require.Equal(t, crdtypes.TargetResizing, z.Status.Targets[0].State)
				c.change(&z.Status.Targets[0])
				require.NoError(t, w.kube.Status().Update(t.Context(), z))
				if abort {
					w.abort()
					require.Equal(t, c.aborted, w.resizeAll().Status.Phase)
					continue
				}

				z = w.resizeAll()
				require.Equal(t, v1alpha1.ResizeFailed, z.Status.Phase)
				requireCondition(t, z.Status.Conditions, v1alpha1.ResizeComplete, metav1.ConditionFalse, lifecycle.ReasonForged, "pg-1")
			}
		})
	}
}

func TestAnExperimentThatIsDeletedByForceLeavesNoFault(t *testing.T) {
	w := newWorld(t)
	w.experiment(func(e *v1alpha1.ChaosExperiment) { e.Spec.OnControlLoss = v1alpha1.ContinueUntilDeadline })
	w.chaos("lag")
	require.Len(t, w.agents.inForce(), 1)
	e := w.lag()
	require.Equal(t, 1, retained(w.r.Experiments, "injector", "renewed"))
	e.Finalizers = nil
	w.update(e)
	require.NoError(t, w.kube.Delete(t.Context(), e))
	var woken keys
	s := wiring.NewSource(w.r.Reconcilers, &woken)
	s.Leading.Store(true)
	s.Event(e, nil)
	for _, k := range woken {
		_, err := w.r.reconcile(t.Context(), k)
		require.NoError(t, err)
	}

	require.Empty(t, w.agents.inForce())
	require.Zero(t, retained(w.r.Experiments, "injector", "renewed"), "nor anything in memory")
}

func TestEventsAreCoalesced(t *testing.T) {
	w := newWorld(t)
	queues := wiring.NewQueues()
	defer queues.ShutDown()
	s := wiring.NewSource(w.r.Reconcilers, queues)
	s.Leading.Store(true)
	e := w.experiment(ofDrill)
	c := &v1alpha1.MooringConfig{ObjectMeta: metav1.ObjectMeta{Name: v1alpha1.ConfigName}}
	for range 50_000 {
		s.Event(e, e)
		s.Event(c, c)
	}
	require.Equal(t, 3, queues.Len(), "the experiment, its workflow and the settings")
}

func TestPanicDoesNotBlockOtherReconciles(t *testing.T) {
	w := newWorld(t)
	w.experiment()
	turn := func() error {
		_, err := w.r.Attempt(t.Context(), key{kindChaos, "db", "lag"}.wired())
		return err
	}
	w.hooks.List = func(context.Context, client.WithWatch, client.ObjectList, ...client.ListOption) error {
		panic("in a list")
	}
	require.ErrorContains(t, turn(), "in a list")
	w.hooks.List = nil
	w.agents.hook = func(string, *agentpb.ApplyRequest) error { panic("beside it") }
	require.ErrorContains(t, turn(), "beside it")
	w.agents.hook = nil
	w.after(time.Second)
	require.NoError(t, turn(), "nothing is held by a turn that came to no end")
	require.Equal(t, v1alpha1.ExperimentActive, w.lag().Status.Phase)
}
