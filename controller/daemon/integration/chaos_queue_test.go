package integration

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/mooring-dev/mooring/controller/api/faultspec"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

// ofDrill makes an experiment one of a workflow.
func ofDrill(e *v1alpha1.ChaosExperiment) {
	e.OwnerReferences = []metav1.OwnerReference{{
		APIVersion: v1alpha1.GroupVersion().String(), Kind: "ChaosWorkflow", Name: "payday", UID: "wwwwwwww", Controller: new(true),
	}}
}

// requireWaits checks that an experiment has not begun for another one.
func (w *world) requireWaits(name, says string) {
	w.Helper()
	require.Equal(w, v1alpha1.ExperimentPending, w.phase(name))
	var e v1alpha1.ChaosExperiment
	require.NoError(w, w.kube.Get(w.Context(), types.NamespacedName{Namespace: "db", Name: name}, &e))
	requireCondition(w.T, e.Status.Conditions, v1alpha1.TargetsResolved, metav1.ConditionFalse, reasonClusterBusy, says)
}

func TestOneExperimentAtATimeBreaksADatabaseCluster(t *testing.T) {
	w := newWorld(t)
	mayHitTwo(w)
	w.experiment(named("pg-1"))
	w.chaos("lag")
	w.experiment(waiting("patient", 0), named("pg-2"))
	w.experiment(waiting("hasty", 0), named("pg-2"), func(e *v1alpha1.ChaosExperiment) { e.Spec.StartingDeadline = nil })
	require.Equal(t, v1alpha1.ExperimentRefused, w.phase("hasty"))
	for range 3 {
		w.requireWaits("patient", `experiment "db/lag" is in progress in database cluster "orders"`)
		w.fresh()
		w.after(time.Second)
	}

	require.Len(t, w.agents.inForce(), 1)
	w.agents.endFault(w.agents.fault("n1"), "deadline")
	w.chaos("lag")
	require.Equal(t, v1alpha1.ExperimentActive, w.phase("patient"))
}

func TestAnotherDatabaseClusterIsNotWaitedFor(t *testing.T) {
	w := newWorld(t)
	mayHitTwo(w)
	p := w.pod(2)
	p.Labels["cluster"] = "ledger"
	w.update(p)
	w.experiment(named("pg-1"))
	w.chaos("lag")
	w.experiment(waiting("other", 0), named("pg-2"), anyRole)
	require.Equal(t, v1alpha1.ExperimentActive, w.phase("other"))
}

func TestOldestQueuedExperimentStartsFirst(t *testing.T) {
	w := newWorld(t)
	w.experiment(named("pg-1"))
	w.chaos("lag")
	for _, name := range []string{"first", "second"} {
		w.after(time.Second)
		w.experiment(waiting(name, 0), named("pg-1"))
		w.requireWaits(name, `"db/lag" is in progress`)
	}

	w.agents.endFault(w.agents.fault("n1"), "deadline")
	w.chaos("lag")
	w.fresh()
	w.requireWaits("second", `experiment "db/first" is also waiting for database cluster "orders" and is ahead in the queue`)
	notReady(1)(w)
	w.requireWaits("second", "is ahead in the queue")
	require.Equal(t, v1alpha1.ExperimentPending, w.phase("first"), "its target is not well again yet")
	w.requireWaits("second", "is ahead in the queue")
	p := w.pod(1)
	p.Status.Conditions[0].Status = "True"
	w.update(p)
	w.requireWaits("second", "is ahead in the queue")
	require.Equal(t, v1alpha1.ExperimentActive, w.phase("first"))
	w.requireWaits("second", `"db/first" is in progress`)
}

// TestExpiredExperimentDoesNotBlockTheQueue is about the moment in which a controller comes back and has not
// looked at every experiment yet.
func TestExpiredExperimentDoesNotBlockTheQueue(t *testing.T) {
	w := newWorld(t)
	w.experiment(named("pg-1"))
	w.chaos("lag")
	w.experiment(waiting("forgotten", 0), named("pg-1"))
	w.requireWaits("forgotten", `"db/lag" is in progress`)
	w.agents.endFault(w.agents.fault("n1"), "deadline")
	w.chaos("lag")
	returns(w, weekend)
	w.experiment(waiting("new", 0), named("pg-1"))
	require.Equal(t, v1alpha1.ExperimentActive, w.phase("new"))
	require.Equal(t, v1alpha1.ExperimentRefused, w.phase("forgotten"))
}

func TestExperimentsOfOneWorkflowBreakADatabaseClusterTogether(t *testing.T) {
	w := newWorld(t)
	mayHitTwo(w)
	w.experiment(named("pg-1"), ofDrill)
	w.chaos("lag")
	w.experiment(waiting("stranger", 9), named("pg-2"))
	w.requireWaits("stranger", `"db/lag" is in progress`)
	w.experiment(waiting("beside", 0), named("pg-2"), ofDrill)
	require.Equal(t, v1alpha1.ExperimentActive, w.phase("beside"), "its workflow is at work there already")
	require.Len(t, w.agents.inForce(), 2)
}

// TestOnlyOneOfTwoAdmittedExperimentsStarts has a controller that was replaced write its last word after the next one
// has put another experiment on record.
func TestOnlyOneOfTwoAdmittedExperimentsStarts(t *testing.T) {
	w := newWorld(t)
	mayHitTwo(w)
	for i, name := range []string{"early", "late"} {
		e := w.experiment(waiting(name, 0))
		pod := w.pod(i + 1)
		e.Status.Phase = v1alpha1.ExperimentPending
		e.Status.Deadline = kube.MicroTime(w.clock.Add(e.Spec.Duration.Duration + faultspec.StartAllowance))
		e.Status.Targets = []v1alpha1.ChaosTargetStatus{{
			Pod: pod.Name, UID: string(pod.UID), Node: pod.Spec.NodeName, Instance: "db/" + pod.Name + "/server", Cluster: "orders",
			State: v1alpha1.ChaosPending, FaultUID: lifecycle.FaultUID(e.UID, string(pod.UID)),
		}}
		require.NoError(t, w.kube.Status().Update(t.Context(), e))
		w.after(time.Second)
	}

	require.Equal(t, v1alpha1.ExperimentFailed, w.phase("late"))
	require.Equal(t, v1alpha1.ExperimentActive, w.phase("early"))
	require.Len(t, w.agents.inForce(), 1)
}
