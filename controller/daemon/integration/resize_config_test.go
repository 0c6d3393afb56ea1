package integration

import (
	"context"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

// resizesAre sets what holds for all resizes of the cluster.
func (w *world) resizesAre(c v1alpha1.ResizeConfig) {
	w.Helper()
	o := &v1alpha1.MooringConfig{ObjectMeta: metav1.ObjectMeta{Name: v1alpha1.ConfigName}}
	if w.kube.Get(w.Context(), client.ObjectKeyFromObject(o), o) != nil {
		require.NoError(w, w.kube.Create(w.Context(), o))
	}
	o.Spec.Resize = c
	w.update(o)
}

func TestAllResizesAreSuspendedAtOnce(t *testing.T) {
	w := newWorld(t)
	k := newKubelets(w)
	w.newResize()
	w.resizeTurn("grow")
	w.resizesAre(v1alpha1.ResizeConfig{Suspend: true})
	z := w.turnsOf("grow")
	require.Equal(t, []string{"pg-1"}, slices.Compact(k.order))
	require.Equal(t, crdtypes.TargetVerified, states(z)["pg-1"], "whose turn it is goes on")
	requireCondition(t, z.Status.Conditions, v1alpha1.ResizeComplete, metav1.ConditionFalse, lifecycle.ReasonSuspended,
		"spec.resize.suspend of MooringConfig")
	w.resizeTurn("grow")
	require.Equal(t, z.ResourceVersion, w.resized("grow").ResourceVersion, "nothing is written while it waits")
	w.resizesAre(v1alpha1.ResizeConfig{})
	require.Equal(t, v1alpha1.ResizeDone, w.resizeAll().Status.Phase)
}

func TestAbortRollsBackDuringGlobalSuspension(t *testing.T) {
	w := newWorld(t)
	newKubelets(w)
	w.newResize()
	w.resizeTurn("grow")
	w.resizesAre(v1alpha1.ResizeConfig{Suspend: true, MaxActive: new(int32(1))})
	w.turnsOf("grow")
	w.abort()
	require.Equal(t, v1alpha1.ResizeRolledBack, w.resizeAll().Status.Phase)
	require.Equal(t, "1Gi/1Gi", w.memory(1))
}

// suspended is an API server that knows already what the cache does not.
type suspended struct{ client.Reader }

func (s suspended) Get(ctx context.Context, name client.ObjectKey, o client.Object, opts ...client.GetOption) error {
	if c, ok := o.(*v1alpha1.MooringConfig); ok {
		c.Spec.Resize.Suspend = true
		return nil
	}
	return s.Reader.Get(ctx, name, o, opts...)
}

func TestEachTurnReadsGlobalSuspensionUncached(t *testing.T) {
	w := newWorld(t)
	k := newKubelets(w)
	w.r.Kube.Live = suspended{w.kube}
	w.newResize()
	w.resizeTurn("grow")
	requireCondition(t, w.resized("grow").Status.Conditions, v1alpha1.ResizeComplete, metav1.ConditionFalse, "Waiting",
		"spec.resize.suspend")
	require.Empty(t, k.order)
}

func TestConcurrentResizesAreLimited(t *testing.T) {
	w := newWorld(t)
	k := newKubelets(w)
	w.resizesAre(v1alpha1.ResizeConfig{MaxActive: new(int32(1))})
	other := &v1alpha1.InstanceResize{ObjectMeta: metav1.ObjectMeta{Namespace: "elsewhere", Name: "x", UID: "other"}}
	require.NoError(t, w.kube.Create(t.Context(), other))
	set := func(phase v1alpha1.ResizePhase, s crdtypes.ResizeState) {
		other.Status = v1alpha1.InstanceResizeStatus{Phase: phase, Targets: []v1alpha1.ResizeTargetStatus{{Pod: "p", State: s}}}
		require.NoError(t, w.kube.Status().Update(t.Context(), other))
	}
	set(v1alpha1.ResizeRunning, crdtypes.TargetVerified)
	w.newResize()
	z := w.turnsOf("grow")
	requireCondition(t, z.Status.Conditions, v1alpha1.ResizeComplete, metav1.ConditionFalse, "Waiting",
		"has reached spec.resize.maxActive of MooringConfig: 1")
	require.Empty(t, k.order)
	set(v1alpha1.ResizeRunning, crdtypes.TargetPending)
	w.resizeTurn("grow")
	require.Equal(t, []string{"pg-1"}, slices.Compact(k.order), "one that waits itself does not count")
	set(v1alpha1.ResizeRunning, crdtypes.TargetVerified)
	require.Equal(t, v1alpha1.ResizeDone, w.resizeAll().Status.Phase, "who has begun goes on")
}
