package integration

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/mooring-dev/mooring/cmd/test/kit/fixture"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

// reapplyWorld has a policy with default settings, and the completed resize "grow" from 1Gi to 2Gi.
type reapplyWorld struct {
	*world
	kubelets *kubelets
	// template changes the pods of the fixture.
	template    func(*corev1.Pod)
	recreations int
}

func ownedByStatefulSet(p *corev1.Pod) {
	p.Labels["controller-revision-hash"] = "pg-1111"
	p.OwnerReferences = []metav1.OwnerReference{
		{APIVersion: "apps/v1", Kind: "StatefulSet", Name: "pg", UID: "first", Controller: new(true)},
	}
}

func newReapplyWorld(t *testing.T, template func(*corev1.Pod), change ...func(*v1alpha1.InstanceResize)) *reapplyWorld {
	w := &reapplyWorld{world: newWorld(t), template: template}
	w.kubelets = newKubelets(w.world)
	for i := range 3 {
		pod := w.pod(i)
		template(pod)
		w.update(pod)
	}
	w.newResize(change...)
	w.finish("grow")
	w.kubelets.order = nil
	return w
}

func (w *reapplyWorld) setReapply(on bool) {
	w.changePolicy(func(p *v1alpha1.DatabasePolicySpec) { p.Resize = &v1alpha1.ResizeDefaults{Reapply: &on} })
}

// recreate replaces a pod and lets its agent find it.
func (w *reapplyWorld) recreate(i int, change ...func(*corev1.Pod)) {
	w.Helper()
	require.NoError(w, w.kube.Delete(w.Context(), w.pod(i)))
	pod := fixture.Pod(i)
	w.recreations++
	pod.UID = types.UID(fmt.Sprint("recreated-", w.recreations))
	w.template(pod)
	for _, c := range change {
		c(pod)
	}

	require.NoError(w, w.kube.Create(w.Context(), pod))
	w.seesAnew(i)
	w.kubelets.sync(pod.Name)
}

// attempts returns the resizes that the controller has created.
func (w *reapplyWorld) attempts() (attempts []v1alpha1.InstanceResize) {
	var all v1alpha1.InstanceResizeList
	require.NoError(w, w.kube.List(w.Context(), &all))
	for _, z := range all.Items {
		if len(z.OwnerReferences) > 0 {
			attempts = append(attempts, z)
		}
	}
	return attempts
}

// reapply reconciles the sizes of the policy.
func (w *reapplyWorld) reapply() {
	_, err := w.r.reconcile(w.Context(), key{kindAutoscale, "db", "pg"})
	require.NoError(w, err)
}

// settle reconciles the named resizes and all attempts for several minutes.
func (w *reapplyWorld) settle(names ...string) {
	w.Helper()
	for range 40 {
		for _, name := range names {
			w.reapply()
			w.again(name)
		}

		running := 0
		for _, z := range w.attempts() {
			if z.UID == "" { // the fake API server sets neither
				z.UID = types.UID(z.Name)
				z.CreationTimestamp = metav1.NewTime(w.clock)
				require.NoError(w, w.kube.Update(w.Context(), &z))
			}
			if !lifecycle.ResizeFinished(z.Status.Phase) {
				running++
			}
			w.again(z.Name)
		}

		require.LessOrEqual(w, running, 1, "one pod at a time")
		w.after(5 * time.Second)
	}
}

func (w *reapplyWorld) requireLost(message ...string) {
	w.Helper()
	requireCondition(w.T, w.resized("grow").Status.Conditions, v1alpha1.ResizeKept, metav1.ConditionFalse, reasonTemplateSize, message...)
}

func TestReapplyRestoresReplicasBeforeThePrimary(t *testing.T) {
	w := newReapplyWorld(t, ownedByStatefulSet)
	w.recreate(0)
	w.recreate(2)
	w.settle("grow")
	require.Equal(t, []string{"pg-2", "pg-0"}, w.kubelets.order)
	require.Equal(t, []string{"2Gi/2Gi", "2Gi/2Gi"}, []string{w.memory(0), w.memory(2)})
	requireCondition(t, w.resized("grow").Status.Conditions, v1alpha1.ResizeKept, metav1.ConditionTrue, "Kept")

	w.recreate(2)
	w.settle("grow")
	require.Equal(t, "2Gi/2Gi", w.memory(2))
	require.Len(t, w.attempts(), 2, "the attempt for the deleted pod is removed")
}

func TestReapplyUsesTheLastSizeOfEachResource(t *testing.T) {
	w := newReapplyWorld(t, func(*corev1.Pod) {}, func(z *v1alpha1.InstanceResize) {
		z.Spec.Resources.CPU = new(resource.MustParse("2"))
	})
	w.after(time.Minute)
	w.newResize(func(z *v1alpha1.InstanceResize) {
		z.Name = "later"
		z.UID = "ssssssss"
		z.Spec.Resources.Memory = new(resource.MustParse("3Gi"))
	})
	w.finish("later")
	for range 2 {
		w.recreate(1)
		w.settle("grow", "later")
		require.Equal(t, "3Gi/3Gi", w.memory(1))
		require.Equal(t, "2", w.pod(1).Spec.Containers[0].Resources.Limits.Cpu().String())
	}
}

func TestReapplyRemembersTheTemplateSizeOfAPodThatWasResizedAgain(t *testing.T) {
	w := newReapplyWorld(t, func(*corev1.Pod) {})
	w.recreate(1)
	w.settle("grow")
	w.newResize(func(z *v1alpha1.InstanceResize) {
		z.Name = "later"
		z.UID = "ssssssss"
		z.Spec.Resources.Memory = new(resource.MustParse("3Gi"))
	})
	w.finish("later")
	w.recreate(1)
	w.settle("grow", "later")
	require.Equal(t, "3Gi/3Gi", w.memory(1))
}

func TestReapplyLeavesAPodAlone(t *testing.T) {
	const changed = "its owner, template or limits have changed"
	ownedByUnknown := func(p *corev1.Pod) {
		p.OwnerReferences = []metav1.OwnerReference{{APIVersion: "example.com/v1", Kind: "Database", Name: "pg"}}
	}
	for name, c := range map[string]struct {
		template, change func(*corev1.Pod)
		role             v1alpha1.Role
		want             string
	}{
		"new revision": {
			template: ownedByStatefulSet, want: changed,
			change: func(p *corev1.Pod) { p.Labels["controller-revision-hash"] = "pg-2222" },
		},
		"new owner": {
			template: ownedByStatefulSet, want: changed,
			change: func(p *corev1.Pod) { p.OwnerReferences[0].UID = "second" },
		},
		"new limit in the same revision": {
			template: ownedByStatefulSet, want: changed,
			change: func(p *corev1.Pod) {
				p.Spec.Containers[0].Resources.Limits[corev1.ResourceMemory] = resource.MustParse("4Gi")
			},
		},
		"new role": {
			template: ownedByStatefulSet, role: v1alpha1.Replica, want: "does not match the target",
			change: func(p *corev1.Pod) { p.Labels["role"] = "primary" },
		},
		"owner that may react": {
			template: ownedByUnknown, change: func(*corev1.Pod) {}, want: "might recreate it after every resize",
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newReapplyWorld(t, c.template, func(z *v1alpha1.InstanceResize) { z.Spec.Target.Role = c.role })
			w.recreate(1, c.change)
			w.reapply()
			w.again("grow")
			require.Empty(t, w.attempts())
			w.requireLost(c.want)
		})
	}
}

func TestReapplyWaitsUntilTheDryRunPasses(t *testing.T) {
	w := newReapplyWorld(t, ownedByStatefulSet)
	w.kubelets.refuse = func(string, bool) error { return apierrors.NewBadRequest("exceeded quota") }
	w.recreate(1)
	w.settle("grow")
	require.Empty(t, w.attempts())
	w.requireLost("the dry run fails", "exceeded quota")

	w.kubelets.refuse = nil
	w.settle("grow")
	require.Equal(t, "2Gi/2Gi", w.memory(1))
}

func TestReapplyStopsAfterARollback(t *testing.T) {
	w := newReapplyWorld(t, ownedByStatefulSet)
	w.recreate(0)
	w.recreate(1)
	w.kubelets.stuck["pg-1"] = corev1.PodCondition{
		Type: corev1.PodResizePending, Status: corev1.ConditionTrue, Reason: corev1.PodReasonInfeasible,
	}
	w.settle("grow")
	require.Equal(t, []string{"pg-1", "pg-1"}, w.kubelets.order, "one attempt and its rollback, and none on the primary")
	w.requireLost("ended as RolledBack", "delete it to retry")

	delete(w.kubelets.stuck, "pg-1")
	require.NoError(t, w.kube.Delete(t.Context(), &w.attempts()[0]))
	w.settle("grow")
	require.Equal(t, []string{"2Gi/2Gi", "2Gi/2Gi"}, []string{w.memory(0), w.memory(1)})
}

// newApprovingWorld has a policy that requires an approval for the primary.
func newApprovingWorld(t *testing.T) *reapplyWorld {
	w := newReapplyWorld(t, ownedByStatefulSet)
	w.changePolicy(func(p *v1alpha1.DatabasePolicySpec) {
		p.Resize = &v1alpha1.ResizeDefaults{Approval: v1alpha1.ApprovalPrimary}
	})
	return w
}

func TestReapplyNeedsANewApprovalAndCanBeTurnedOff(t *testing.T) {
	w := newApprovingWorld(t)
	w.recreate(0)
	w.settle("grow")
	require.Equal(t, "pg-0", w.attempts()[0].Status.Next)

	w.setReapply(false)
	w.settle("grow")
	require.Empty(t, w.attempts())
	require.Empty(t, w.kubelets.order)
}

func TestReapplyDoesNotOverwriteANewerSize(t *testing.T) {
	w := newApprovingWorld(t)
	w.recreate(0)
	w.settle("grow")
	w.newResize(func(z *v1alpha1.InstanceResize) {
		z.Name = "later"
		z.UID = "ssssssss"
		z.Spec.Resources.Memory = new(resource.MustParse("3Gi"))
		z.Spec.Approved = []string{"pg-0"}
	})
	w.finish("later")
	attempt := w.attempts()[0]
	attempt.Spec.Approved = []string{"pg-0"}
	require.NoError(t, w.kube.Update(t.Context(), &attempt))
	w.settle() // before the policy can prune it
	require.Equal(t, v1alpha1.ResizeRefused, w.attempts()[0].Status.Phase)
	require.Equal(t, "3Gi/3Gi", w.memory(0))
}

func TestReapplyResizesAReplicaWhileThePrimaryAwaitsApproval(t *testing.T) {
	w := newApprovingWorld(t)
	w.recreate(0)
	w.settle("grow")
	w.recreate(1)
	w.settle("grow")
	require.Equal(t, []string{"pg-1"}, w.kubelets.order)
}

func TestLostSizeShowsThePatchToTheOwner(t *testing.T) {
	const patch = `kubectl patch -n db statefulset pg --type strategic -p '{"spec":{"template":{"spec":{"containers":` +
		`[{"name":"server","resources":{"limits":{"memory":"2Gi"},"requests":{"memory":"2Gi"}}}]}}}}'`
	w := newReapplyWorld(t, ownedByStatefulSet)
	w.setReapply(false)
	w.recreate(1)
	for len(w.events.Events) > 0 {
		<-w.events.Events
	}

	_, z := w.again("grow")
	require.Equal(t, patch, z.Status.Targets[0].OwnerPatch)
	w.requireLost("spec.resize.reapply", patch)
	require.Contains(t, <-w.events.Events, patch)
}

func TestGrowthIsReappliedWithoutWaitingForTheServer(t *testing.T) {
	w := newReapplyWorld(t, ownedByStatefulSet, func(z *v1alpha1.InstanceResize) {
		z.Spec.Approval = v1alpha1.ApprovalPrimary
		z.Spec.Approved = []string{"pg-0"}
	})
	w.recreate(0, func(p *corev1.Pod) { p.Status.Conditions[0].Status = corev1.ConditionFalse })
	w.settle("grow")
	require.Equal(t, "2Gi/2Gi", w.memory(0))
}

func TestADecreaseIsReappliedOnlyOnRequest(t *testing.T) {
	w := newReapplyWorld(t, ownedByStatefulSet)
	w.after(time.Minute)
	w.newResize(func(z *v1alpha1.InstanceResize) {
		z.Name = "less"
		z.UID = "ssssssss"
		z.Spec.Resources.Memory = new(resource.MustParse("768Mi"))
		z.Spec.Target.Pods = []string{"pg-1"}
	})
	w.finish("less")
	w.recreate(1)
	w.settle("less")
	require.Empty(t, w.attempts())
	requireCondition(t, w.resized("less").Status.Conditions, v1alpha1.ResizeKept, metav1.ConditionFalse, reasonTemplateSize,
		"it is a decrease")

	w.setReapply(true)
	w.settle("less")
	require.Equal(t, "768Mi/768Mi", w.memory(1))
}

func TestTheCacheIsReappliedAfterTheLimit(t *testing.T) {
	w := newReapplyWorld(t, ownedByStatefulSet)
	for _, n := range w.agents.nodes {
		n.cache = 1 << 30
	}
	w.after(time.Minute)
	w.newResize(func(z *v1alpha1.InstanceResize) {
		z.Name = "cache"
		z.UID = "ssssssss"
		z.Spec.Resources.Memory = new(resource.MustParse("3Gi"))
		z.Spec.Cache = v1alpha1.CacheFollow
	})
	w.finish("cache")
	node := w.agents.nodes["n1"]
	require.EqualValues(t, 1536<<20, node.cache)

	node.cache = 512 << 20
	w.recreate(1, func(p *corev1.Pod) { p.Status.Conditions[0].Status = corev1.ConditionFalse })
	w.settle("cache")
	require.Equal(t, "3Gi/3Gi", w.memory(1))
	require.EqualValues(t, 512<<20, node.cache)

	pod := w.pod(1)
	pod.Status.Conditions[0].Status = corev1.ConditionTrue
	w.update(pod)
	w.settle("cache")
	require.EqualValues(t, 1536<<20, node.cache)
	require.Len(t, w.attempts(), 2)
}

func TestAPlanSaysIfGrowthWillNotLast(t *testing.T) {
	ownedBy := func(version, kind string) func(*world) {
		return func(w *world) { w.setOwner(1, version, kind) }
	}
	withSettings := func(d v1alpha1.ResizeDefaults) func(*world) {
		return func(w *world) { w.changePolicy(func(p *v1alpha1.DatabasePolicySpec) { p.Resize = &d }) }
	}
	const lost = "a recreated pod starts with the size in its template, because "
	for want, prepare := range map[string]func(*world){
		"^$":                                 ownedBy("apps/v1", "StatefulSet"),
		lost + "its ReplicaSet gives it":     ownedBy("apps/v1", "ReplicaSet"),
		lost + "its operator may react":      ownedBy("example.com/v1", "Database"),
		lost + "spec.resize.reapply":         withSettings(v1alpha1.ResizeDefaults{Reapply: new(false)}),
		lost + "the policy requires another": withSettings(v1alpha1.ResizeDefaults{Approval: v1alpha1.ApprovalEach}),
	} {
		w := newWorld(t)
		newKubelets(w)
		prepare(w)
		w.newResize(func(z *v1alpha1.InstanceResize) {
			z.Spec.DryRun = true
			z.Spec.Target.Pods = []string{"pg-1"}
		})
		require.Regexp(t, want, w.resizeAll().Status.Targets[0].Warning)
	}
}
