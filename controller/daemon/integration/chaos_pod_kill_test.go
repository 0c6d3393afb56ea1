package integration

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/measure"
	"github.com/mooring-dev/mooring/cmd/test/kit/fixture"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/report"
)

func deletes(e *v1alpha1.ChaosExperiment) {
	e.Spec.Fault = v1alpha1.Fault{PodKill: &v1alpha1.PodKill{}}
	e.Spec.Target = v1alpha1.ChaosTarget{Policy: "pg", Pods: []string{"pg-1"}}
}

// ownedBy has all pods belong to a controller of some kind, and notes what is deleted.
func (w *world) ownedBy(kind string) (deleted *[]types.UID) {
	w.Helper()
	for i := range 3 {
		p := w.pod(i)
		p.OwnerReferences = []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: kind, Name: "pg", UID: "ssssssss", Controller: new(true)}}
		w.update(p)
	}

	deleted = &[]types.UID{}
	w.hooks.Delete = func(ctx context.Context, c client.WithWatch, o client.Object, opts ...client.DeleteOption) error {
		var how client.DeleteOptions
		how.ApplyOptions(opts)
		var pod corev1.Pod
		if err := c.Get(ctx, client.ObjectKeyFromObject(o), &pod); err != nil {
			return err
		}

		require.NotNil(w, how.Preconditions, "another pod of this name could be hit")
		require.True(w, how.GracePeriodSeconds == nil || *how.GracePeriodSeconds > 0, "its successor could start beside it")
		if *how.Preconditions.UID != pod.UID {
			return apierrors.NewConflict(schema.GroupResource{Resource: "pods"}, pod.Name, nil)
		}
		if len(how.DryRun) == 0 {
			*deleted = append(*deleted, pod.UID)
		}
		return c.Delete(ctx, o, opts...)
	}
	return deleted
}

// replace makes another pod of a name.
func (w *world) replace(i int, name, uid string) {
	w.Helper()
	p := fixture.Pod(i)
	p.Name = name
	p.UID = types.UID(uid)
	p.CreationTimestamp = metav1.NewTime(w.clock)
	require.NoError(w, w.kube.Create(w.Context(), p))
}

func TestADeletedPodIsWaitedForUntilAnotherIsReady(t *testing.T) {
	for kind, heir := range map[string]string{"StatefulSet": "pg-1", "ReplicaSet": "pg-x7f"} {
		t.Run(kind, func(t *testing.T) {
			w := newWorld(t)
			deleted := w.ownedBy(kind)
			was := w.pod(1).UID
			w.experiment(deletes)
			w.chaos("lag")
			e := w.lag()
			require.Equal(t, v1alpha1.ExperimentActive, e.Status.Phase)
			require.Equal(t, "pod-kill", e.Status.Fault)
			require.Equal(t, []types.UID{was}, *deleted)
			requireCondition(t, e.Status.Conditions, v1alpha1.EffectObserved, metav1.ConditionTrue, "Deleted")
			w.after(5 * time.Second)
			require.Equal(t, time.Second, w.chaos("lag"))
			require.Equal(t, v1alpha1.ExperimentActive, w.lag().Status.Phase)
			w.replace(1, heir, "bbbbbbbb-1")
			w.after(7 * time.Second)
			w.chaos("lag")
			e = w.lag()
			require.Equal(t, v1alpha1.ExperimentRecovered, e.Status.Phase)
			require.Equal(t, "bbbbbbbb-1", e.Status.Targets[0].Replacement)
			require.Contains(t, e.Status.Targets[0].Message, `"`+heir+`" on node "n1" was ready after 12s`)
			requireCondition(t, e.Status.Conditions, v1alpha1.RecoveryVerified, metav1.ConditionTrue, "Replaced")
			require.Empty(t, e.Finalizers)
			require.Len(t, *deleted, 1)
			require.Zero(t, w.agents.called("fault")+w.agents.called("fault?"), "no agent has a part in it")
		})
	}
}

func TestAPodThatIsNotReplacedFailsTheExperiment(t *testing.T) {
	w := newWorld(t)
	w.ownedBy("StatefulSet")
	w.experiment(deletes)
	w.chaos("lag")
	w.replace(2, "pg-3", "bbbbbbbb-3") // by somebody who made the set larger
	p := w.pod(3)
	p.OwnerReferences = w.pod(0).OwnerReferences
	w.update(p)
	w.after(2 * time.Minute)
	w.chaos("lag")
	e := w.lag()
	require.Equal(t, v1alpha1.ExperimentFailed, e.Status.Phase)
	requireCondition(t, e.Status.Conditions, v1alpha1.RecoveryVerified, metav1.ConditionFalse, "NotReplaced", "pg-1")
}

func TestPodsThatWouldNotComeBackAreNotDeleted(t *testing.T) {
	for name, c := range map[string]struct {
		owner  string
		change change
		reason string
		phase  v1alpha1.ExperimentPhase
	}{
		"unowned": {"", deletes, "Unowned", v1alpha1.ExperimentRefused},
		"unowned, and it is known": {
			"", func(e *v1alpha1.ChaosExperiment) { deletes(e); e.Spec.Fault.PodKill.Unowned = true }, "Resolved",
			v1alpha1.ExperimentActive,
		},
		"static": {
			"Node", func(e *v1alpha1.ChaosExperiment) { deletes(e); e.Spec.Fault.PodKill.Unowned = true }, "Static",
			v1alpha1.ExperimentRefused,
		},
		"a dry run": {
			"StatefulSet", func(e *v1alpha1.ChaosExperiment) { deletes(e); e.Spec.DryRun = true }, "DryRun", v1alpha1.ExperimentDryRun,
		},
		"more than the cluster may lose": {"StatefulSet", func(e *v1alpha1.ChaosExperiment) {
			deletes(e)
			two(e)
			e.Spec.Target.Pods = nil
		}, "TooManyAffected", v1alpha1.ExperimentRefused},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			deleted := w.ownedBy(c.owner)
			if c.owner == "" {
				p := w.pod(1)
				p.OwnerReferences = nil
				w.update(p)
			}

			w.experiment(c.change)
			w.chaos("lag")
			e := w.lag()
			require.Equal(t, c.phase, e.Status.Phase, "%v", e.Status.Conditions)
			require.Equal(t, c.reason, e.Status.Conditions[0].Reason)
			require.Equal(t, c.phase == v1alpha1.ExperimentActive, len(*deleted) == 1)
		})
	}
}

func TestWithoutTheRightToDeletePodsItIsRefused(t *testing.T) {
	w := newWorld(t)
	w.ownedBy("StatefulSet")
	w.hooks.Delete = func(context.Context, client.WithWatch, client.Object, ...client.DeleteOption) error {
		return apierrors.NewForbidden(schema.GroupResource{Resource: "pods"}, "pg-1", nil)
	}
	w.experiment(deletes)
	w.chaos("lag")
	require.Equal(t, v1alpha1.ExperimentRefused, w.lag().Status.Phase)
	requireCondition(t, w.lag().Status.Conditions, v1alpha1.TargetsResolved, metav1.ConditionFalse, "NotDeletable", "forbidden",
		`grant it in namespace "db" with deploy/podkill/role.yaml or the chart value controller.podKillNamespaces`)
}

func TestAnAnswerThatWasLostIsNotTakenForARefusal(t *testing.T) {
	w := newWorld(t)
	deleted := w.ownedBy("StatefulSet")
	w.experiment(deletes)
	remove := w.hooks.Delete
	w.hooks.Delete = func(ctx context.Context, c client.WithWatch, o client.Object, opts ...client.DeleteOption) error {
		err := remove(ctx, c, o, opts...)
		if len(*deleted) > 0 {
			return apierrors.NewTimeoutError("the answer was lost", 1)
		}
		return err
	}
	_, err := w.r.reconcile(t.Context(), key{kindChaos, "db", "lag"})
	require.ErrorContains(t, err, `delete pod "pg-1"`)
	require.Equal(t, v1alpha1.ChaosPending, w.lag().Status.Targets[0].State)
	w.chaos("lag")
	require.Equal(t, v1alpha1.ChaosActive, w.lag().Status.Targets[0].State)
	require.Len(t, *deleted, 1)
}

// Two of five are gone: a third would be more than less than half.
func TestADeletedPodIsLostUntilAnotherIsMade(t *testing.T) {
	for name, c := range map[string]struct {
		kind  string
		heir  string
		phase v1alpha1.ExperimentPhase
	}{
		"none is made":              {"StatefulSet", "", v1alpha1.ExperimentRefused},
		"one is made":               {"StatefulSet", "pg-1", v1alpha1.ExperimentActive},
		"one of another name":       {"StatefulSet", "pg-7", v1alpha1.ExperimentRefused},
		"one whose names are drawn": {"ReplicaSet", "pg-7", v1alpha1.ExperimentActive},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.replace(3, "pg-3", "bbbbbbbb-3")
			w.replace(4, "pg-4", "bbbbbbbb-4")
			w.ownedBy(c.kind)
			w.after(time.Second)
			w.experiment(deletes, two, named("pg-1", "pg-2"), ofDrill)
			w.chaos("lag")
			require.Equal(t, v1alpha1.ExperimentActive, w.lag().Status.Phase)
			w.after(time.Second)
			if c.heir != "" {
				p := fixture.Pod(1)
				p.Name = c.heir
				p.UID = "cccccccc-1"
				p.CreationTimestamp = metav1.NewTime(w.clock)
				p.OwnerReferences = w.pod(0).OwnerReferences
				require.NoError(t, w.kube.Create(t.Context(), p))
			}

			w.experiment(ofDrill, func(e *v1alpha1.ChaosExperiment) {
				e.Name = "other"
				e.UID = "eeeeeeee-0000-4000-8000-000000000002"
				e.Spec.Target = v1alpha1.ChaosTarget{Policy: "pg", Pods: []string{"pg-0"}}
			})
			w.chaos("other")
			var other v1alpha1.ChaosExperiment
			require.NoError(t, w.kube.Get(t.Context(), types.NamespacedName{Namespace: "db", Name: "other"}, &other))
			require.Equal(t, c.phase, other.Status.Phase, "%v", other.Status.Conditions)
			if c.phase == v1alpha1.ExperimentRefused {
				requireCondition(t, other.Status.Conditions, v1alpha1.TargetsResolved, metav1.ConditionFalse, "TooManyAffected",
					"affected by another fault")
			}
		})
	}
}

// A controller may die between any two of its writes. Its successor deletes no second pod.
func TestAPodIsDeletedOnceWhateverBecomesOfTheController(t *testing.T) {
	for name, late := range map[string]time.Duration{"soon": time.Second, "late": startWindow + time.Second} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			deleted := w.ownedBy("StatefulSet")
			w.experiment(deletes)
			writes := 0
			w.hooks.SubResourcePatch = func(ctx context.Context, c client.Client, sub string, o client.Object, p client.Patch,
				opts ...client.SubResourcePatchOption) error {
				writes++
				if writes == 2 { // the one after the deletion
					return errCrash
				}

				return c.SubResource(sub).Patch(ctx, o, p, opts...)
			}
			_, err := w.r.reconcile(t.Context(), key{kindChaos, "db", "lag"})
			require.ErrorIs(t, err, errCrash)
			require.Len(t, *deleted, 1)
			require.Equal(t, v1alpha1.ChaosPending, w.lag().Status.Targets[0].State)
			w.fresh()
			w.replace(1, "pg-1", "bbbbbbbb-1")
			w.after(late)
			w.chaos("lag")
			require.Equal(t, v1alpha1.ExperimentRecovered, w.lag().Status.Phase, "%v", w.lag().Status)
			require.Len(t, *deleted, 1)
		})
	}
	t.Run("not at all, where the successor comes late", func(t *testing.T) {
		w := newWorld(t)
		deleted := w.ownedBy("StatefulSet")
		w.experiment(deletes)
		remove := w.hooks.Delete
		w.hooks.Delete = func(ctx context.Context, c client.WithWatch, o client.Object, opts ...client.DeleteOption) error {
			var how client.DeleteOptions

			how.ApplyOptions(opts)
			if len(how.DryRun) == 0 {
				panic(errCrash)
			}

			return remove(ctx, c, o, opts...)
		}
		require.Panics(t, func() { w.chaos("lag") })
		w.hooks.Delete = remove
		w.fresh()
		w.after(startWindow + time.Second)
		w.chaos("lag")
		require.Equal(t, v1alpha1.ExperimentFailed, w.lag().Status.Phase)
		require.Empty(t, *deleted)
	})
}

func TestTheReportOfADeletedPodHasItsFigures(t *testing.T) {
	w := newWorld(t)
	w.ownedBy("StatefulSet")
	w.experiment(deletes)
	w.agents.remember = func(_ string, r *agentpb.HistoryRequest) (*agentpb.HistoryReply, error) {
		if r.GetInstance() == "" {
			return nil, status.Error(codes.FailedPrecondition, "no history yet of \"\"")
		}
		return past(w.clock, w.clock)("", r)
	}
	w.chaos("lag")
	w.replace(1, "pg-1", "bbbbbbbb-1")
	w.after(7 * time.Second)
	w.chaos("lag")
	require.Equal(t, v1alpha1.ExperimentRecovered, w.lag().Status.Phase)
	w.after(report.Watched)
	w.chaos("lag")
	r := w.stored()
	require.Empty(t, r.Missing)
	require.InDelta(t, 100, r.Targets[0].Before[measure.Rate], 1e-9)
}
