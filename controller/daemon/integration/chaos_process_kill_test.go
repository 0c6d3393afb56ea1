package integration

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
)

func kills(e *v1alpha1.ChaosExperiment) {
	e.Spec.Fault = v1alpha1.Fault{ProcessKill: &v1alpha1.ProcessKill{Signal: "KILL"}}
}

func TestInstantFaultSucceeds(t *testing.T) {
	w := newWorld(t)
	w.experiment(kills)
	w.chaos("lag")
	e := w.lag()
	require.Equal(t, v1alpha1.ExperimentRecovered, e.Status.Phase)
	require.Equal(t, "process-kill signal=KILL", e.Status.Fault)
	requireCondition(t, e.Status.Conditions, v1alpha1.EffectObserved, metav1.ConditionTrue, "Hits")
	requireCondition(t, e.Status.Conditions, v1alpha1.RecoveryVerified, metav1.ConditionUnknown, "NotRecoverable", "cannot be rolled back")
	require.Empty(t, e.Status.Targets[0].Message)
	require.False(t, e.Status.Targets[0].Recovered)
	require.Equal(t, 1, w.agents.called("fault"))
}

func TestAServerIsKilledOnceWhereTheAnswerWasLost(t *testing.T) {
	w := newWorld(t)
	w.agents.late = func(_ string, r *agentpb.ApplyRequest) error {
		if r.GetDryRun() || w.agents.called("fault") > 1 {
			return nil
		}
		return &fleet.Error{Reason: fleet.Connecting}
	}
	w.experiment(kills, resumes)
	for range 3 {
		w.chaos("lag")
		w.after(time.Second)
	}

	require.Len(t, w.agents.nodes[w.lag().Status.Targets[0].Node].reply.Faults, 1)
	requireCondition(t, w.lag().Status.Conditions, v1alpha1.RecoveryVerified, metav1.ConditionUnknown, "NotRecoverable")
}
