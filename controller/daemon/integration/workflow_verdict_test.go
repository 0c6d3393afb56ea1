package integration

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/controller/api/faultspec"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/report"
)

// drilled is a workflow whose one experiment is over, by its fault, and whose databases still
// answer a tenth of their statements, or are well again, when its report is due.
func drilled(t *testing.T, slowFor time.Duration, change ...func(*v1alpha1.ChaosWorkflowSpec)) *world {
	w := newWorld(t)
	w.workflow([]v1alpha1.WorkflowStep{{Name: "first", Run: []string{"slow"}}, {Name: "second", Run: []string{"frozen"}}}, change...)
	w.march()
	w.chaos("payday.first.slow")
	w.agents.remember = past(w.clock, w.clock.Add(slowFor))
	w.after(time.Minute)
	for _, n := range w.agents.nodes {
		for _, f := range n.reply.Faults {
			f.Hits = 7
			w.agents.endFault(f, "deadline")
		}
	}

	w.chaos("payday.first.slow")
	require.Equal(t, v1alpha1.ExperimentRecovered, w.born()["payday.first.slow"].Status.Phase)
	return w
}

func TestAStepFailsWhoseDatabasesDidNotRecover(t *testing.T) {
	w := drilled(t, time.Hour)
	o, after := w.march()
	require.Equal(t, verdictAgain, after)
	require.Equal(t, v1alpha1.WorkflowRunning, o.Status.Phase, "that the fault is over says nothing of the databases")
	w.after(report.Watched)
	w.chaos("payday.first.slow")
	o, _ = w.march()
	require.Equal(t, v1alpha1.WorkflowFailed, o.Status.Phase)
	require.Contains(t, o.Status.Steps[0].Message, "databases did not recover from payday.first.slow: 1 of 1 targets had not recovered")
	require.Equal(t, v1alpha1.OutcomeNotRecovered, o.Status.Steps[0].Experiments[0].Outcome)
	require.Len(t, w.born(), 1, "nothing more is broken")
}

func TestAStepIsDoneWhoseDatabasesRecovered(t *testing.T) {
	w := drilled(t, 80*time.Second)
	w.march()
	w.after(report.Watched)
	w.chaos("payday.first.slow")
	o, _ := w.march()
	require.Equal(t, v1alpha1.StepDone, o.Status.Steps[0].State, o.Status.Steps[0].Message)
	require.Len(t, w.born(), 2)
}

func TestAStepWhoseTimeIsUpWaitsForTheVerdictAllTheSame(t *testing.T) {
	limit := crdtypes.Duration("70s")
	w := drilled(t, time.Hour, func(s *v1alpha1.ChaosWorkflowSpec) { s.Steps[0].Timeout = &limit })
	w.after(report.Watched)
	o, after := w.march()
	require.Equal(t, verdictAgain, after)
	require.Equal(t, v1alpha1.StepRunning, o.Status.Steps[0].State)
	w.chaos("payday.first.slow")
	o, _ = w.march()
	require.NotContains(t, o.Status.Steps[0].Message, "not finished within")
	require.Equal(t, v1alpha1.StepFailed, o.Status.Steps[0].State)
}

func TestAWorkflowDoesNotWaitForAVerdictForEver(t *testing.T) {
	w := drilled(t, time.Hour)
	w.march()
	w.after(faultspec.VerdictWithin)
	o, _ := w.march()
	require.Equal(t, v1alpha1.StepFailed, o.Status.Steps[0].State)
	require.Contains(t, o.Status.Steps[0].Experiments[0].Message, "it is unknown whether the databases recovered")
}

func TestAWorkflowThatIsAbortedWaitsForNoVerdict(t *testing.T) {
	w := drilled(t, time.Hour)
	o, _ := w.march()
	o.Spec.Abort = true
	require.NoError(t, w.kube.Update(t.Context(), o))
	o, _ = w.march()
	require.Equal(t, v1alpha1.WorkflowAborted, o.Status.Phase)
	var e v1alpha1.ChaosExperiment
	require.NoError(t, client.IgnoreNotFound(w.kube.Get(t.Context(), types.NamespacedName{Namespace: "db", Name: "payday.first.slow"}, &e)))
	require.False(t, e.Spec.Abort, "there is nothing left to abort")
}
