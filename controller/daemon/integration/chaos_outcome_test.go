package integration

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/faultspec"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
)

func TestCommandFaultReportsOnlyItsRevert(t *testing.T) {
	w := newWorld(t)
	for _, n := range w.agents.nodes {
		n.reply.Capabilities = append(n.reply.Capabilities, &agentpb.Capability{Name: "custom-command", Ok: true})
	}

	w.experiment(func(e *v1alpha1.ChaosExperiment) {
		e.Spec.Fault = v1alpha1.Fault{CustomCommand: &v1alpha1.CustomCommand{Command: "cut"}}
	})
	w.chaos("lag")
	require.Equal(t, v1alpha1.ExperimentActive, w.lag().Status.Phase, "%v", w.lag().Status.Conditions)
	w.agents.endFault(w.agents.fault(w.target()), "deadline")
	w.chaos("lag")
	requireCondition(t, w.lag().Status.Conditions, v1alpha1.RecoveryVerified, metav1.ConditionTrue, "Reverted", "cannot verify")
}

func TestFaultLeftoversFailTheExperiment(t *testing.T) {
	for name, leave := range map[string]func(f *agentpb.Fault){
		"residue":      func(f *agentpb.Fault) { f.Residue = []string{"cgroup.freeze: was 0, is 1"} },
		"not verified": func(f *agentpb.Fault) { f.Verified = false },
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.experiment()
			w.chaos("lag")
			f := w.agents.fault(w.target())
			w.agents.endFault(f, "deadline")
			leave(f)
			w.chaos("lag")
			e := w.lag()
			require.Equal(t, v1alpha1.ExperimentFailed, e.Status.Phase)
			requireCondition(t, e.Status.Conditions, v1alpha1.RecoveryVerified, metav1.ConditionFalse, "Residue")
			require.False(t, e.Status.Targets[0].Recovered)
		})
	}

	t.Run("a stuck undo is waited for", func(t *testing.T) {
		w := newWorld(t)
		w.experiment()
		w.chaos("lag")
		f := w.agents.fault(w.target())
		f.Phase = "stuck"
		f.Error = "qdisc busy"
		w.after(2 * time.Minute)
		w.chaos("lag")
		require.Equal(t, v1alpha1.ExperimentRecovering, w.lag().Status.Phase)
		require.Equal(t, v1alpha1.ChaosStuck, w.lag().Status.Targets[0].State)
		requireCondition(t, w.lag().Status.Conditions, v1alpha1.RecoveryVerified, metav1.ConditionFalse, "Recovering", "qdisc busy")
	})
	t.Run("a fault that did not last was not carried out as asked", func(t *testing.T) {
		w := newWorld(t)
		w.experiment()
		w.chaos("lag")
		f := w.agents.fault(w.target())
		w.agents.endFault(f, "ended early")
		f.Error = "its process was killed"
		w.chaos("lag")
		require.Equal(t, v1alpha1.ExperimentFailed, w.lag().Status.Phase)
		requireCondition(t, w.lag().Status.Conditions, v1alpha1.FaultActive, metav1.ConditionFalse, "EndedEarly", "its process was killed")
		requireCondition(t, w.lag().Status.Conditions, v1alpha1.RecoveryVerified, metav1.ConditionTrue, "Verified")
	})
	t.Run("a fault that somebody stopped on the node was not carried out as asked", func(t *testing.T) {
		w := newWorld(t)
		w.experiment()
		w.chaos("lag")
		w.agents.endFault(w.agents.fault(w.target()), "stopped")
		w.chaos("lag")
		require.Equal(t, v1alpha1.ExperimentFailed, w.lag().Status.Phase)
		requireCondition(t, w.lag().Status.Conditions, v1alpha1.FaultActive, metav1.ConditionFalse, "StoppedOnNode")
	})
}

func TestFaultWithoutHitsIsNotASuccess(t *testing.T) {
	w := newWorld(t)
	w.experiment()
	w.chaos("lag")
	requireCondition(t, w.lag().Status.Conditions, v1alpha1.EffectObserved, metav1.ConditionFalse, "NoHits", "no hits yet")
	require.Equal(t, v1alpha1.ExperimentActive, w.lag().Status.Phase)
	w.after(time.Minute)
	w.agents.endFault(w.agents.fault(w.target()), "deadline")
	w.chaos("lag")
	e := w.lag()
	require.Equal(t, v1alpha1.ExperimentRecovered, e.Status.Phase)
	says := "the fault had no hits on " + e.Status.Targets[0].Pod + ": this run is inconclusive"
	requireCondition(t, e.Status.Conditions, v1alpha1.EffectObserved, metav1.ConditionFalse, "NoHits", says)
}

func TestANodeThatNeverComesBackIsNotWaitedForWithoutEnd(t *testing.T) {
	aborted := func(w *world) { e := w.lag(); e.Spec.Abort = true; w.update(e) }
	for name, c := range map[string]struct {
		change    change
		meanwhile func(*world)
		overBy    time.Duration
	}{
		"over by its deadline": {lasts(9 * time.Minute), func(*world) {}, 9*time.Minute + faultspec.StartAllowance},
		"over by its lease":    {lasts(9 * time.Minute), aborted, faultspec.Lease},
		"aborted, and without lease": {
			func(e *v1alpha1.ChaosExperiment) { goesOn(e); lasts(9 * time.Minute)(e) }, aborted, 9*time.Minute + faultspec.StartAllowance,
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.experiment(c.change)
			w.chaos("lag")
			w.agents.nodes[w.target()].err = &fleet.Error{Node: w.target(), Reason: fleet.Unreachable}
			c.meanwhile(w)
			w.chaos("lag")
			w.after(c.overBy + silentFor)
			w.chaos("lag")
			require.Equal(t, v1alpha1.ExperimentRecovering, w.lag().Status.Phase)
			w.after(time.Second)
			w.r.StartTerm()
			w.chaos("lag")
			require.Equal(t, v1alpha1.ExperimentRecovering, w.lag().Status.Phase, "another controller has only begun to listen")
			w.after(silentFor + time.Second)
			w.chaos("lag")
			require.Equal(t, v1alpha1.ExperimentFailed, w.lag().Status.Phase)
			requireCondition(t, w.lag().Status.Conditions, v1alpha1.RecoveryVerified, metav1.ConditionUnknown, "AgentSilent",
				"cannot be reached")
			require.Empty(t, w.lag().Finalizers)
		})
	}
}

func TestASilentAgentIsWaitedForPastTheDeadline(t *testing.T) {
	w := newWorld(t)
	w.experiment()
	w.chaos("lag")
	node := w.target()
	n := w.agents.nodes[node]
	n.err = &fleet.Error{Node: node, Reason: fleet.Unreachable}
	w.after(2 * time.Minute)
	require.NotZero(t, w.chaos("lag"))
	require.Equal(t, v1alpha1.ExperimentRecovering, w.lag().Status.Phase)
	require.Contains(t, w.lag().Status.Targets[0].Message, "has not reported the result")
	n.err = nil
	w.agents.endFault(w.agents.fault(node), "deadline")
	w.chaos("lag")
	require.Equal(t, v1alpha1.ExperimentRecovered, w.lag().Status.Phase)
}
