package integration

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// finishFirstTarget runs the resize "grow" until it has verified one instance. Once that has started, it repeats a
// failure, because reported roles expire.
func (w *world) finishFirstTarget(fail func(*world)) {
	for began := w.clock; w.resized("grow").Status.Progress != "1/3"; w.after(5 * time.Second) {
		require.Less(w, w.clock.Sub(began), 5*time.Minute)
		w.resizeTurn("grow")
		fail(w)
	}
}

func TestEachTurnOfAResizeWaitsForTheOthers(t *testing.T) {
	readiness := func(s corev1.ConditionStatus) func(*world) {
		return func(w *world) {
			p := w.pod(0)
			p.Status.Conditions[0].Status = s
			w.update(p)
		}
	}
	fault := func(phase string) func(*world) {
		return func(w *world) {
			w.agents.nodes["n0"].reply.Faults = []*agentpb.Fault{{Uid: "by-hand", Phase: phase, Instance: "db/pg-0/server"}}
		}
	}
	for says, c := range map[string]struct{ lose, back func(*world) }{
		`pod "pg-0" in the same database cluster is not ready`: {
			readiness(corev1.ConditionFalse), readiness(corev1.ConditionTrue),
		},
		`pod "pg-0" in the same database cluster is affected by a fault`: {
			fault("active"), fault("ended"),
		},
		`pod "pg-0" in the same database cluster does not respond to its agent: timeout: no answer within 2s`: {
			func(w *world) { w.says(0, "") }, func(w *world) { w.says(0, "primary") },
		},
		`is labeled as a primary, but its server reports that it is a replica`: {
			func(w *world) { w.says(0, "replica") }, func(w *world) { w.says(0, "primary") },
		},
	} {
		t.Run(says, func(t *testing.T) {
			w := asked(t)
			k := newKubelets(w)
			w.newResize(shrinking)
			w.finishFirstTarget(c.lose)
			for range 3 {
				w.after(waitAgain)
				w.resizeTurn("grow")
				requireCondition(t, w.resized("grow").Status.Conditions, v1alpha1.ResizeComplete, metav1.ConditionFalse, "Waiting",
					`"pg-2" is waiting: `, says)
			}

			require.Equal(t, []string{"pg-1"}, slices.Compact(k.order))
			c.back(w)
			require.Equal(t, v1alpha1.ResizeDone, w.resizeAll().Status.Phase)
		})
	}
}

func TestTheFirstTurnOfAResizeWaitsForTheOthers(t *testing.T) {
	w := newWorld(t)
	k := newKubelets(w)
	notReady(0)(w)
	w.newResize(shrinking)
	w.resizeTurn("grow")
	waits := w.resized("grow")
	requireCondition(t, waits.Status.Conditions, v1alpha1.ResizeComplete, metav1.ConditionFalse, "Waiting",
		`"pg-1" is waiting: pod "pg-0" in the same database cluster is not ready`)
	w.after(waitAgain)
	w.resizeTurn("grow")
	require.Equal(t, waits.ResourceVersion, w.resized("grow").ResourceVersion, "nothing is written while it waits")
	require.Empty(t, k.order)
	p := w.pod(0)
	p.Status.Conditions[0].Status = corev1.ConditionTrue
	w.update(p)
	require.Equal(t, v1alpha1.ResizeDone, w.resizeAll().Status.Phase)
}

func TestResizeDoesNotWaitForUnschedulablePods(t *testing.T) {
	w := newWorld(t)
	newKubelets(w)
	p := w.pod(0)
	p.Spec.NodeName = ""
	p.Status = corev1.PodStatus{Phase: corev1.PodPending}
	w.update(p)
	w.newResize(shrinking, func(z *v1alpha1.InstanceResize) { z.Spec.Target.Pods = []string{"pg-1"} })
	require.Equal(t, v1alpha1.ResizeDone, w.resizeAll().Status.Phase, "it may be what makes room")
}

func TestUnavailableInstanceMayBeResized(t *testing.T) {
	w := asked(t)
	newKubelets(w)
	notReady(0)(w)
	w.says(1, "")
	w.newResize(shrinking, func(z *v1alpha1.InstanceResize) { z.Spec.Target.Pods = []string{"pg-1"} })
	require.Equal(t, v1alpha1.ResizeDone, w.resizeAll().Status.Phase, "it may need the memory to come back")
}

func TestRollbackIgnoresTheDisruptionBudget(t *testing.T) {
	w := asked(t)
	w.halfDone(newKubelets(w))
	w.resizeTurn("first")
	require.Equal(t, crdtypes.TargetResizing, states(w.resized("first"))["pg-2"])
	notReady(0)(w)
	for range 5 {
		w.after(time.Minute)
		w.resizeTurn("first")
	}
	require.Equal(t, v1alpha1.ResizeRolledBack, w.resized("first").Status.Phase)
	require.Equal(t, "1Gi/1Gi", w.memory(1))
}

func TestAResizeWaitsForARoleThatWasKnown(t *testing.T) {
	w := asked(t, withoutLabels)
	k := newKubelets(w)
	w.newResize(shrinking)
	w.finishFirstTarget(func(w *world) {
		// Another controller takes over and has not heard any agent yet.
		for _, n := range w.agents.nodes {
			n.reply.Instances[0].Active = nil
		}
	})
	requireCondition(t, w.resized("grow").Status.Conditions, v1alpha1.ResizeComplete, metav1.ConditionFalse, "Waiting",
		`"pg-2" was a replica, but its role is now unknown`)
	require.Equal(t, []string{"pg-1"}, slices.Compact(k.order))
}

func TestResizeDoesNotWaitForAnUnreportedRole(t *testing.T) {
	w := asked(t, withoutLabels)
	k := newKubelets(w)
	k.refuse = func(pod string, dry bool) error {
		if !dry && pod == "pg-1" {
			policyWith(func(p *v1alpha1.DatabasePolicy) { p.Spec.Probe = nil })(w)
		}
		return nil
	}
	w.newResize(func(z *v1alpha1.InstanceResize) { z.Spec.Approval = v1alpha1.ApprovalPrimary })
	w.resizeTurn("grow")
	w.resizeTurn("grow")
	requireCondition(t, w.resized("grow").Status.Conditions, v1alpha1.ResizeComplete, metav1.ConditionFalse, reasonApproval,
		`instance "pg-0" is waiting for approval`)
	z := w.resized("grow")
	z.Spec.Approved = []string{"pg-0", "pg-2"}
	w.update(z)
	require.Equal(t, v1alpha1.ResizeDone, w.resizeAll().Status.Phase)
}
