package integration

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

func guarded(all ...v1alpha1.Guard) change {
	return func(e *v1alpha1.ChaosExperiment) { e.Spec.Guards = all }
}

// watchful is a world whose agents remember that their instances answered as ever.
func watchful(t *testing.T) *world {
	w := newWorld(t)
	w.agents.remember = past(time.Time{}, time.Time{})
	return w
}

// slowFrom has the instance of one node be slow from a time on.
func (w *world) slowFrom(node string, at time.Time) {
	steady := past(time.Time{}, time.Time{})
	slow := past(at, at.Add(time.Hour))
	w.agents.remember = func(n string, r *agentpb.HistoryRequest) (*agentpb.HistoryReply, error) {
		if n == node {
			return slow(n, r)
		}
		return steady(n, r)
	}
}

func TestAGuardEndsTheFaultWhenAnotherInstanceSuffers(t *testing.T) {
	w := watchful(t)
	w.experiment(guarded(v1alpha1.Guard{Of: v1alpha1.GuardOthers, GuardLimit: crdtypes.GuardLimit{MaxP99: "300%"}}), lasts(5*time.Minute))
	w.chaos("lag")
	e := w.lag()
	require.Equal(t, v1alpha1.ExperimentActive, e.Status.Phase)
	require.Len(t, e.Status.Guards, 2, "the two that are no targets")
	for _, g := range e.Status.Guards {
		require.NotEqual(t, e.Status.Targets[0].Pod, g.Pod)
		require.Equal(t, "15ms", g.Limit)
	}
	w.after(15 * time.Second)
	require.LessOrEqual(t, w.chaos("lag"), renewEvery)
	requireCondition(t, w.lag().Status.Conditions, v1alpha1.SteadyState, metav1.ConditionTrue, "Held", "2 guard limits are met")

	w.slowFrom("n0", w.clock)
	w.after(20 * time.Second)
	w.fresh() // another controller comes to the same judgement
	w.chaos("lag")
	require.Empty(t, w.agents.inForce())
	e = w.lag()
	require.Equal(t, v1alpha1.ExperimentAborted, e.Status.Phase)
	requireCondition(t, e.Status.Conditions, v1alpha1.SteadyState, metav1.ConditionFalse, lifecycle.ReasonNotSteady,
		`pod "pg-0": p99 1s for 20s (limit: 15ms)`)
	requireCondition(t, e.Status.Conditions, v1alpha1.FaultActive, metav1.ConditionFalse, lifecycle.ReasonNotSteady, "by a guard")
	requireCondition(t, e.Status.Conditions, v1alpha1.RecoveryVerified, metav1.ConditionTrue, "Verified")
	require.True(t, e.Status.Guards[0].Broken)
	require.Equal(t, "1s", e.Status.Guards[0].Worst)
	require.False(t, e.Status.Guards[1].Broken)
}

func TestAGuardThatHoldsLetsTheFaultLast(t *testing.T) {
	w := watchful(t)
	half := intstr.FromString("50%")
	w.experiment(guarded(v1alpha1.Guard{Of: v1alpha1.GuardTargets, GuardLimit: crdtypes.GuardLimit{MinRate: &half}}), goesOn)
	w.chaos("lag")
	for range 3 {
		w.after(15 * time.Second)
		require.LessOrEqual(t, w.chaos("lag"), renewEvery, "also where no lease is to be renewed")
	}

	w.after(15 * time.Second)
	w.agents.endFault(w.agents.fault(w.target()), "deadline")
	w.chaos("lag")
	e := w.lag()
	require.Equal(t, v1alpha1.ExperimentRecovered, e.Status.Phase)
	requireCondition(t, e.Status.Conditions, v1alpha1.SteadyState, metav1.ConditionTrue, "Held")
	require.Equal(t, "100/s", e.Status.Guards[0].Worst)
}

func TestGuardNeedsMeasurements(t *testing.T) {
	w := watchful(t)
	w.experiment(guarded(v1alpha1.Guard{GuardLimit: crdtypes.GuardLimit{MaxErrors: "1%"}}), lasts(5*time.Minute))
	w.chaos("lag")
	w.after(5 * time.Second)
	w.chaos("lag")
	w.agents.remember = nil
	w.after(55 * time.Second)
	w.chaos("lag")
	require.Equal(t, v1alpha1.ExperimentActive, w.lag().Status.Phase)
	w.fresh() // one that takes over waits as long: agents are only being connected to
	w.after(15 * time.Second)
	w.chaos("lag")
	require.Equal(t, v1alpha1.ExperimentActive, w.lag().Status.Phase)
	w.after(65 * time.Second)
	w.chaos("lag")
	require.Empty(t, w.agents.inForce())
	requireCondition(t, w.lag().Status.Conditions, v1alpha1.SteadyState, metav1.ConditionFalse, lifecycle.ReasonNotSteady,
		"no measurements were received for 1m5s")
}

func TestGuardReasonIsKept(t *testing.T) {
	w := watchful(t)
	w.experiment(guarded(v1alpha1.Guard{GuardLimit: crdtypes.GuardLimit{MaxP99: "300%"}}), lasts(5*time.Minute))
	w.chaos("lag")
	w.slowFrom("n0", w.clock)
	w.after(20 * time.Second)
	w.hooks.SubResourcePatch = func(context.Context, client.Client, string, client.Object, client.Patch,
		...client.SubResourcePatchOption) error {
		return errCrash
	}
	_, err := w.r.reconcile(t.Context(), key{kindChaos, "db", "lag"})
	require.ErrorIs(t, err, errCrash)
	require.Empty(t, w.agents.inForce(), "it is ended all the same")
	w.hooks.SubResourcePatch = nil
	w.chaos("lag")
	require.Equal(t, v1alpha1.ExperimentAborted, w.lag().Status.Phase)
	requireCondition(t, w.lag().Status.Conditions, v1alpha1.SteadyState, metav1.ConditionFalse, lifecycle.ReasonNotSteady)
}

func TestGuardsAreAskedForOncePerStep(t *testing.T) {
	w := watchful(t)
	w.experiment(guarded(v1alpha1.Guard{GuardLimit: crdtypes.GuardLimit{MaxErrors: "1%"}},
		v1alpha1.Guard{GuardLimit: crdtypes.GuardLimit{MaxP99: "1s"}}))
	w.chaos("lag")
	require.Equal(t, 2, w.agents.called("history"), "each instance once, for both guards")
	for range 10 {
		w.after(time.Second)
		w.chaos("lag") // as when its agent has news
	}
	require.Equal(t, 6, w.agents.called("history"))
}

func TestInvalidGuardsAreRejected(t *testing.T) {
	for name, c := range map[string]struct {
		change       change
		before       func(*world)
		reason, says string
	}{
		"a fault that is over at once": {
			func(e *v1alpha1.ChaosExperiment) {
				guarded(v1alpha1.Guard{GuardLimit: crdtypes.GuardLimit{MaxErrors: "1%"}})(e)
				e.Spec.Fault = v1alpha1.Fault{ProcessKill: &v1alpha1.ProcessKill{}}
			}, nil, "InvalidGuard", "process-kill cannot be stopped",
		},
		"a lag by a wrong clock": {
			func(e *v1alpha1.ChaosExperiment) {
				guarded(v1alpha1.Guard{GuardLimit: crdtypes.GuardLimit{MaxReplicationDelay: jitter("10s")}})(e)
				e.Spec.Fault = v1alpha1.Fault{
					ClockSkew: &v1alpha1.ClockSkew{Accept: v1alpha1.Damage, Offset: metav1.Duration{Duration: time.Minute}},
				}
			}, func(w *world) {
				for _, n := range w.agents.nodes {
					n.reply.Capabilities = append(n.reply.Capabilities, &agentpb.Capability{Name: "clock-skew", Ok: true})
				}
			}, "InvalidGuard", "would be skewed by the clock offset",
		},
		"no others": {
			func(e *v1alpha1.ChaosExperiment) {
				anyRole(e)
				guarded(v1alpha1.Guard{GuardLimit: crdtypes.GuardLimit{MaxErrors: "1%"}})(e)
			}, func(w *world) {
				p := w.policyObject()
				p.Spec.ClusterLabel = "alone"
				p.Spec.Chaos.MaxAffected = percentage("100%")
				w.update(p)
				for i := range 3 {
					pod := w.pod(i)
					pod.Labels["alone"] = pod.Name
					w.update(pod)
				}
			}, "InvalidGuard", "of: Targets",
		},
		"a state that is not steady": {
			guarded(v1alpha1.Guard{
				GuardLimit: crdtypes.GuardLimit{MaxP99: "100ms"},
			}), func(w *world) { w.slowFrom("n0", w.clock.Add(-time.Hour)) }, lifecycle.ReasonNotSteady,
			`pod "pg-0" already violates a guard`,
		},
		"an older agent": {
			guarded(v1alpha1.Guard{GuardLimit: crdtypes.GuardLimit{MaxErrors: "1%"}}), func(w *world) { w.agents.remember = nil },
			"NotMeasured", "upgrade it",
		},
		"a fault that is over before anybody noticed": {
			func(e *v1alpha1.ChaosExperiment) {
				guarded(v1alpha1.Guard{GuardLimit: crdtypes.GuardLimit{MaxErrors: "1%"}})(e)
				lasts(20 * time.Second)(e)
			}, nil, "InvalidGuard", "needs 25s to detect a violation",
		},
		"a time that the server does not know": {
			guarded(v1alpha1.Guard{Of: v1alpha1.GuardTargets, GuardLimit: crdtypes.GuardLimit{MaxP99: "1s"}}), nil, "InvalidGuard",
			"net-delay adds latency before statements reach the server",
		},
		"an instance without a delay": {
			guarded(v1alpha1.Guard{GuardLimit: crdtypes.GuardLimit{MinRate: percentage("some%")}}), nil, "NotMeasured", "not a percentage",
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := watchful(t)
			if c.before != nil {
				c.before(w)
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

func percentage(s string) *intstr.IntOrString { v := intstr.FromString(s); return &v }

func TestADryRunShowsTheLimits(t *testing.T) {
	w := watchful(t)
	w.experiment(guarded(v1alpha1.Guard{GuardLimit: crdtypes.GuardLimit{MaxP99: "300%"}}), dryRun)
	w.chaos("lag")
	require.Equal(t, v1alpha1.ExperimentDryRun, w.lag().Status.Phase)
	require.Len(t, w.lag().Status.Guards, 2)
}
