package integration

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/test/kit/fixture"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/report"
)

func allowsWiderOutage(e *v1alpha1.ChaosExperiment) { e.Spec.AllowWiderOutage = true }

// startLong starts a fault of ten minutes, by default on the replica pg-1.
func (w *world) startLong(changes ...change) {
	w.Helper()
	w.experiment(append([]change{anyRole, named("pg-1"), lasts(10 * time.Minute)}, changes...)...)
	require.Equal(w, v1alpha1.ExperimentActive, w.phase("lag"))
}

// phaseAfter reconciles the experiment now and every five seconds for a period, each time with a new controller.
func (w *world) phaseAfter(d time.Duration) v1alpha1.ExperimentPhase {
	w.Helper()
	for w.chaos("lag"); d > 0; d -= renewEvery {
		w.after(renewEvery)
		w.fresh()
		w.chaos("lag")
	}
	return w.lag().Status.Phase
}

func (w *world) nodeBecomes(name string, ready corev1.ConditionStatus) {
	w.Helper()
	n := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name}}
	require.NoError(w, client.IgnoreAlreadyExists(w.kube.Create(w.Context(), n)))
	require.NoError(w, w.kube.Get(w.Context(), types.NamespacedName{Name: name}, n))
	n.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: ready, LastTransitionTime: metav1.NewTime(w.clock)}}
	require.NoError(w, w.kube.Status().Update(w.Context(), n))
}

func (w *world) podBecomesReady(i int) {
	p := w.pod(i)
	p.Status.Conditions[0].Status = corev1.ConditionTrue
	w.update(p)
}

func (w *world) deletePod(i int) { require.NoError(w, w.kube.Delete(w.Context(), w.pod(i))) }

// addMembers creates ready replicas.
func (w *world) addMembers(numbers ...int) {
	for _, i := range numbers {
		require.NoError(w, w.kube.Create(w.Context(), fixture.Pod(i)))
	}
}

func (w *world) takeEvents() (all []string) {
	for len(w.events.Events) > 0 {
		all = append(all, <-w.events.Events)
	}
	return all
}

func TestASecondFailureStopsTheFault(t *testing.T) {
	const (
		tooMany = "TooManyAffected"
		unready = `pod "db/pg-2" has been unavailable since 2026-03-01T12:00:00Z; cluster "orders" has `
	)
	for name, c := range map[string]struct {
		before, during  func(*world)
		target          string
		grace           time.Duration
		reason, message string
	}{
		"unready pod": {nil, notReady(2), "pg-1", 15 * time.Second, tooMany, unready + "3 instances and at most 1"},
		"deleted pod": {
			nil, func(w *world) { w.deletePod(2) }, "pg-1", 15 * time.Second, tooMany, unready + "3 instances and at most 1",
		},
		"during a failover": {nil, notReady(2), "pg-0", time.Minute, tooMany, "1 targets (pg-0), 1 not ready (pg-2)"},
		"crash loop during a failover": {nil, func(w *world) {
			notReady(2)(w)
			p := w.pod(2)
			p.Status.ContainerStatuses[0].State = corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "CrashLoopBackOff"}}
			w.update(p)
		}, "pg-0", 15 * time.Second, tooMany, "1 targets (pg-0), 1 not ready (pg-2)"},
		"unresponsive server": {policyWith(func(p *v1alpha1.DatabasePolicy) { p.Spec.Probe = &v1alpha1.ActiveProbe{} }), func(w *world) {
			w.agents.nodes["n2"].reply.Instances[0].Active = &agentpb.Active{Up: new(false)}
		}, "pg-1", time.Minute, tooMany, "1 not responding (pg-2)"},
		"in addition to a member that was down": {func(w *world) { w.addMembers(3, 4); notReady(4)(w) }, notReady(2),
			"pg-1", 15 * time.Second, tooMany, unready + "5 instances and at most 2"},
		"the new pod replaces the target": {nil, func(w *world) { w.deletePod(1); w.deletePod(0); w.addMembers(3) },
			"pg-1", 15 * time.Second, tooMany, "1 targets (pg-3), 1 not ready (pg-0)"},
		"node, within the limit": {mayHitTwo, func(w *world) { w.nodeBecomes("n2", corev1.ConditionUnknown) }, "pg-0", 15 * time.Second,
			"NodeNotReady", `node "n2", which runs pod "pg-2" of database cluster "orders", stopped being ready at 2026-03-01T12:00:00Z`},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			if c.before != nil {
				c.before(w)
			}

			w.startLong(named(c.target), goesOn)
			require.Equal(t, renewEvery, w.chaos("lag"), "the check also runs without a lease to renew")
			c.during(w)
			require.Equal(t, v1alpha1.ExperimentActive, w.phaseAfter(c.grace-renewEvery))
			w.takeEvents()
			require.Equal(t, v1alpha1.ExperimentAborted, w.phaseAfter(renewEvery))
			require.Empty(t, w.agents.inForce())
			e := w.lag()
			requireCondition(t, e.Status.Conditions, v1alpha1.WithinBlastRadius, metav1.ConditionFalse, c.reason, c.message)
			requireCondition(t, e.Status.Conditions, v1alpha1.FaultActive, metav1.ConditionFalse, "WiderOutage")
			message := meta.FindStatusCondition(e.Status.Conditions, v1alpha1.WithinBlastRadius).Message
			require.Equal(t, "Warning "+c.reason+" "+message, w.takeEvents()[0])
			w.after(report.Watched + time.Minute)
			w.chaos("lag")
			require.Contains(t, w.lag().Status.Verdict.Message, "Stopped early because of a wider outage: ")
			require.Contains(t, w.lag().Status.Verdict.Message, c.message)
		})
	}
}

func TestExpectedEffectsDoNotStopTheFault(t *testing.T) {
	for name, run := range map[string]func(*world){
		"the target and its node fail": func(w *world) {
			w.startLong()
			notReady(1)(w)
			w.nodeBecomes("n1", corev1.ConditionFalse)
		},
		"the target is recreated under another name": func(w *world) {
			w.startLong()
			w.deletePod(1)
			w.phaseAfter(time.Minute)
			w.addMembers(3)
			notReady(3)(w)
		},
		"a failover restarts both replicas": func(w *world) {
			w.startLong(named("pg-0"))
			for i := range 3 {
				notReady(i)(w)
			}
			w.phaseAfter(55 * time.Second)
			w.podBecomesReady(1)
			w.podBecomesReady(2)
		},
		"the deposed primary keeps its label, and one of five fails": func(w *world) {
			w.addMembers(3, 4)
			w.startLong(named("pg-0"))
			promoted := w.pod(1)
			promoted.Labels["role"] = "primary"
			w.update(promoted)
			notReady(2)(w)
		},
		"readiness flaps": func(w *world) {
			w.startLong()
			for range 3 {
				notReady(2)(w)
				w.nodeBecomes("n0", corev1.ConditionFalse)
				w.phaseAfter(10 * time.Second)
				w.podBecomesReady(2)
				w.nodeBecomes("n0", corev1.ConditionTrue)
				w.phaseAfter(renewEvery)
			}
		},
		"a brief failure does not add to a lasting one": func(w *world) {
			w.addMembers(3, 4)
			w.startLong()
			notReady(2)(w)
			w.phaseAfter(time.Minute)
			notReady(3)(w)
			w.phaseAfter(10 * time.Second)
			w.podBecomesReady(3)
		},
		"a member was down, and then its node": func(w *world) {
			mayHitTwo(w)
			notReady(2)(w)
			w.startLong()
			w.nodeBecomes("n2", corev1.ConditionUnknown)
		},
		"a node was down, and then its member": func(w *world) {
			w.nodeBecomes("n2", corev1.ConditionUnknown)
			w.after(time.Second)
			w.startLong()
			notReady(2)(w)
		},
		"a new member is joining": func(w *world) {
			w.startLong()
			w.addMembers(3)
			notReady(3)(w)
		},
		"a member of another cluster fails": func(w *world) {
			other := fixture.Pod(3)
			other.Labels["cluster"] = "ledger"
			require.NoError(w, w.kube.Create(w.Context(), other))
			w.startLong()
			notReady(3)(w)
			w.nodeBecomes("n3", corev1.ConditionUnknown)
		},
		"the same workflow step targets another member": func(w *world) {
			mayHitTwo(w)
			w.startLong(ofDrill)
			w.experiment(waiting("other", 0), ofDrill, named("pg-2"), lasts(10*time.Minute))
			require.Equal(w, v1alpha1.ExperimentActive, w.phase("other"))
			notReady(2)(w)
			w.nodeBecomes("n2", corev1.ConditionUnknown)
		},
		"the same workflow step causes a failover": func(w *world) {
			mayHitTwo(w)
			w.startLong(ofDrill)
			w.experiment(waiting("other", 0), ofDrill, anyRole, named("pg-0"), lasts(10*time.Minute))
			require.Equal(w, v1alpha1.ExperimentActive, w.phase("other"))
			notReady(2)(w)
			w.phaseAfter(55 * time.Second)
			w.podBecomesReady(2)
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			run(w)
			require.Equal(t, v1alpha1.ExperimentActive, w.phaseAfter(2*time.Minute))
			requireCondition(t, w.lag().Status.Conditions, v1alpha1.WithinBlastRadius, metav1.ConditionTrue, "WithinLimit")
		})
	}
}

func TestAnExperimentCanAllowAWiderOutage(t *testing.T) {
	w := newWorld(t)
	w.startLong(allowsWiderOutage)
	notReady(2)(w)
	w.nodeBecomes("n2", corev1.ConditionUnknown)
	require.Equal(t, v1alpha1.ExperimentActive, w.phaseAfter(2*time.Minute))
	require.Nil(t, meta.FindStatusCondition(w.lag().Status.Conditions, v1alpha1.WithinBlastRadius))
}

func TestATemplateCanAllowAWiderOutage(t *testing.T) {
	template := v1alpha1.ChaosTemplate{Spec: v1alpha1.ChaosTemplateSpec{Experiment: v1alpha1.TemplateExperiment{AllowWiderOutage: true}}}
	require.True(t, template.Experiment("pg").AllowWiderOutage)
}

func TestAStepNamesTheWiderOutage(t *testing.T) {
	w := newWorld(t)
	w.workflow([]v1alpha1.WorkflowStep{{Name: "first", Run: []string{"slow"}}})
	w.march()
	w.chaos("payday.first.slow")
	w.nodeBecomes("n0", corev1.ConditionUnknown)
	w.after(15 * time.Second)
	require.Equal(t, v1alpha1.ExperimentAborted, w.phase("payday.first.slow"))
	o, _ := w.march()
	require.Equal(t, v1alpha1.WorkflowFailed, o.Status.Phase)
	require.Contains(t, o.Status.Steps[0].Message, `is Aborted: stopping the fault: node "n0", which runs pod "pg-0"`)
}

func TestNodeIsolationChecksEveryClusterOnTheNode(t *testing.T) {
	w := nodeWorld(t)
	fail := func(i int) {
		var pod corev1.Pod
		require.NoError(t, w.kube.Get(t.Context(), types.NamespacedName{Namespace: "shop", Name: fmt.Sprint("pg-", i)}, &pod))
		pod.Status.Conditions[0].Status = corev1.ConditionFalse
		w.update(&pod)
	}
	w.startLong(ofNode(v1alpha1.Fault{NodeIsolate: &v1alpha1.NodeFault{}}))
	notReady(1)(w)
	fail(1)
	w.nodeBecomes("n1", corev1.ConditionUnknown)
	require.Equal(t, v1alpha1.ExperimentActive, w.phaseAfter(2*time.Minute))
	fail(2)
	require.Equal(t, v1alpha1.ExperimentAborted, w.phaseAfter(time.Minute))
	requireCondition(t, w.lag().Status.Conditions, v1alpha1.WithinBlastRadius, metav1.ConditionFalse, "TooManyAffected", `pod "shop/pg-2"`)
}

func TestANodeIsReadOnlyAfterItChanges(t *testing.T) {
	w := newWorld(t)
	w.nodeBecomes("n2", corev1.ConditionTrue)
	w.startLong()
	w.chaos("lag")
	w.hooks.Get = func(ctx context.Context, c client.WithWatch, key client.ObjectKey, o client.Object, opts ...client.GetOption) error {
		if _, whole := o.(*corev1.Node); whole {
			return errors.New("timeout")
		}
		return c.Get(ctx, key, o, opts...)
	}
	w.chaos("lag")
	requireCondition(t, w.lag().Status.Conditions, v1alpha1.WithinBlastRadius, metav1.ConditionTrue, "WithinLimit")
	require.NoError(t, w.kube.Patch(t.Context(), &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "n2"}},
		client.RawPatch(types.MergePatchType, []byte(`{"spec":{"unschedulable":true}}`))))
	require.Equal(t, v1alpha1.ExperimentActive, w.phase("lag"))
	requireCondition(t, w.lag().Status.Conditions, v1alpha1.WithinBlastRadius, metav1.ConditionUnknown, "NotChecked",
		`read node "n2": timeout`)
	notReady(2)(w)
	require.Equal(t, v1alpha1.ExperimentAborted, w.phaseAfter(15*time.Second), "the pods are still checked")
}
