package integration

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

// turnsOf gives a resize turns for a while and returns it.
func (w *world) turnsOf(name string) *v1alpha1.InstanceResize {
	w.Helper()
	for range 30 {
		w.resizeTurn(name)
		w.after(time.Second)
	}
	return w.resized(name)
}

func TestTheFirstAndEachOtherTurnIsApproved(t *testing.T) {
	w := newWorld(t)
	k := newKubelets(w)
	w.newResize(func(z *v1alpha1.InstanceResize) { z.Spec.Approval = v1alpha1.ApprovalEach })
	for i, next := range []string{"pg-1", "pg-2", "pg-0"} {
		z := w.turnsOf("grow")
		require.Equal(t, next, z.Status.Next)
		require.Len(t, k.order, i)
		requireCondition(t, z.Status.Conditions, v1alpha1.ResizeComplete, metav1.ConditionFalse, reasonApproval, next)
		after := z.DeepCopy()
		after.Spec.Approved = append(after.Spec.Approved, next)
		w.submit("alice", z, after)
		w.update(after)
	}

	z := w.turnsOf("grow")
	require.Equal(t, v1alpha1.ResizeDone, z.Status.Phase)
	require.Empty(t, z.Status.Next)
	for _, x := range z.Status.Targets {
		require.Equal(t, "alice", x.ApprovedBy, x.Pod)
	}
}

func TestAPrimaryIsApprovedOrSwitchedOver(t *testing.T) {
	w := newWorld(t)
	k := newKubelets(w)
	p := w.policyObject()
	p.Spec.Resize = &v1alpha1.ResizeDefaults{Approval: v1alpha1.ApprovalPrimary}
	w.update(p)
	w.newResize(func(z *v1alpha1.InstanceResize) { z.Spec.Approval = v1alpha1.ApprovalNone })
	z := w.turnsOf("grow")
	require.Equal(t, []string{"pg-1", "pg-2"}, k.order)
	require.Equal(t, "pg-0", z.Status.Next, "the policy asks for more than the resize")
	requireCondition(t, z.Status.Conditions, v1alpha1.ResizeComplete, metav1.ConditionFalse, reasonApproval, `primary "pg-0"`,
		"or switch over first")
	for i, role := range []string{"replica", "primary"} {
		pod := w.pod(i)
		pod.Labels["role"] = role
		w.update(pod)
	}
	require.Equal(t, v1alpha1.ResizeDone, w.turnsOf("grow").Status.Phase)
}

func TestASuspendedResizeHasNoFurtherTurn(t *testing.T) {
	w := newWorld(t)
	k := newKubelets(w)
	w.newResize()
	w.resizeTurn("grow")
	require.Equal(t, []string{"pg-1"}, k.order)
	suspend := func(yes bool) {
		z := w.resized("grow")
		z.Spec.Suspend = yes
		w.update(z)
	}
	suspend(true)
	z := w.turnsOf("grow")
	require.Equal(t, []string{"pg-1"}, k.order)
	require.Equal(t, crdtypes.TargetVerified, states(z)["pg-1"], "whose turn it is goes on")
	requireCondition(t, z.Status.Conditions, v1alpha1.ResizeComplete, metav1.ConditionFalse, lifecycle.ReasonSuspended)
	suspend(false)
	require.Equal(t, v1alpha1.ResizeDone, w.turnsOf("grow").Status.Phase)
}

func TestAPolicysSoakIsForResizesWithoutOne(t *testing.T) {
	w := newWorld(t)
	newKubelets(w)
	p := w.policyObject()
	p.Spec.Resize = &v1alpha1.ResizeDefaults{Soak: &crdtypes.Soak{Duration: "45s"}}
	w.update(p)
	w.newResize()
	began := w.clock
	require.Equal(t, v1alpha1.ResizeDone, w.resizeAll().Status.Phase)
	require.GreaterOrEqual(t, w.clock.Sub(began), 3*45*time.Second)
}

// TestASoakGoesOnAfterAnUpgrade is about a resize that another release has begun, which did not
// note what holds, or whose definition had no room for it.
func TestASoakGoesOnAfterAnUpgrade(t *testing.T) {
	for _, own := range []*crdtypes.Soak{{Duration: "45s"}, nil} {
		w := newWorld(t)
		newKubelets(w)
		w.newResize(func(z *v1alpha1.InstanceResize) { z.Spec.Soak = &crdtypes.Soak{Duration: "45s"} })
		for w.resized("grow").Status.Targets == nil || states(w.resized("grow"))["pg-1"] != crdtypes.TargetSoaking {
			w.resizeTurn("grow")
			w.after(time.Second)
		}

		z := w.resized("grow")
		z.Spec.Soak = own
		w.update(z)
		z.Status.Soak = nil
		require.NoError(t, w.kube.Status().Update(t.Context(), z))
		began := w.clock
		require.Equal(t, v1alpha1.ResizeDone, w.resizeAll().Status.Phase)
		require.Equal(t, own != nil, w.clock.Sub(began) > 2*45*time.Second)
	}
}

func TestEarlyResizeApproverSurvivesFailover(t *testing.T) {
	w := newWorld(t)
	newKubelets(w)
	w.newResize(func(z *v1alpha1.InstanceResize) { z.Spec.Approval = v1alpha1.ApprovalEach })
	z := w.turnsOf("grow")
	after := z.DeepCopy()
	after.Spec.Approved = []string{"pg-0", "pg-1", "pg-2"}
	w.submit("alice", z, after)
	w.update(after)
	w.resizeTurn("grow")
	w.fresh()
	z = w.resizeAll()
	require.Equal(t, v1alpha1.ResizeDone, z.Status.Phase)
	for _, x := range z.Status.Targets {
		require.Equal(t, "alice", x.ApprovedBy, x.Pod)
	}
}
