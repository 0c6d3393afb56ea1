package integration

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func onlyReplicas(z *v1alpha1.InstanceResize) { z.Spec.Target.Role = v1alpha1.Replica }

// promote labels one pod as the primary and the others as replicas.
func (w *world) promote(primary int) {
	w.Helper()
	for i := range 3 {
		pod := w.pod(i)
		pod.Labels["role"] = "replica"
		if i == primary {
			pod.Labels["role"] = "primary"
		}
		w.update(pod)
	}
}

func TestAResizeOfReplicasDoesNotStartOnAPromotedPod(t *testing.T) {
	for _, ready := range []corev1.ConditionStatus{corev1.ConditionTrue, corev1.ConditionFalse} {
		w := newWorld(t)
		k := newKubelets(w)
		w.newResize(onlyReplicas)
		w.resizeTurn("grow")
		w.promote(2)
		pod := w.pod(2)
		pod.Status.Conditions[0].Status = ready
		w.update(pod)

		z := w.turnsOf("grow")
		require.Equal(t, []string{"pg-1"}, k.order)
		requireCondition(t, z.Status.Conditions, v1alpha1.ResizeComplete, metav1.ConditionFalse, "Waiting", `"pg-2" has become the primary`)

		w.promote(0)
		require.Equal(t, v1alpha1.ResizeDone, w.resizeAll().Status.Phase)
		require.Equal(t, []string{"pg-1", "pg-2"}, k.order)
	}
}

func TestAResizeOfReplicasTakesNoMoreCPUFromAPromotedPod(t *testing.T) {
	w, k := needing(t, 0)
	w.newResize(cpu("500m"), onlyReplicas)
	w.resizeTurn("grow")
	w.promote(1)
	z := w.turnsOf("grow")
	require.Equal(t, []string{"800m"}, k.cpus)
	requireCondition(t, z.Status.Conditions, v1alpha1.ResizeComplete, metav1.ConditionFalse, "Waiting", `"pg-1" has become the primary`)

	w.abort()
	require.Equal(t, v1alpha1.ResizeRolledBack, w.resizeAll().Status.Phase)
	require.Equal(t, []string{"800m", "1"}, k.cpus)
}

func TestAResizeThatWaitsForAPromotedPodSurvivesAFailedQuery(t *testing.T) {
	w, k := needing(t, 0)
	w.newResize(cpu("500m"), onlyReplicas)
	w.resizeTurn("grow")
	w.promote(1)
	for range 30 {
		w.after(10 * time.Second)
		w.resizeTurn("grow")
	}

	w.agents.remember = nil
	w.after(10 * time.Second)
	w.resizeTurn("grow")
	require.Equal(t, crdtypes.TargetSoaking, w.resized("grow").Status.Targets[0].State)
	require.Equal(t, []string{"800m"}, k.cpus)
}

func TestAResizeOfReplicasDoesNotShrinkAPodPromotedDuringReclaim(t *testing.T) {
	w := newWorld(t)
	k := newKubelets(w)
	w.agents.nodes["n1"].slow = 3
	w.newResize(onlyReplicas, func(z *v1alpha1.InstanceResize) { z.Spec.Resources.Memory = new(resource.MustParse("512Mi")) })
	w.resizeTurn("grow")
	w.promote(1)
	z := w.turnsOf("grow")
	require.Empty(t, k.order)
	require.Contains(t, z.Status.Targets[0].Message, `"pg-1" has become the primary`)

	w.after(defaultTimeout)
	require.Equal(t, v1alpha1.ResizeRolledBack, w.resizeAll().Status.Phase)
	require.Empty(t, k.order)
}

func TestAResizeOfReplicasThatHasNotStartedSelectsItsTargetsAgain(t *testing.T) {
	w := newWorld(t)
	k := newKubelets(w)
	require.NoError(t, w.kube.Delete(t.Context(), w.pod(2)))
	w.newResize(onlyReplicas, func(z *v1alpha1.InstanceResize) { z.Spec.Suspend = true })
	w.resizeTurn("grow")
	for i, role := range []string{"replica", "primary"} {
		pod := w.pod(i)
		pod.Labels["role"] = role
		w.update(pod)
	}

	z := w.resized("grow")
	z.Spec.Suspend = false
	w.update(z)
	require.Equal(t, v1alpha1.ResizeDone, w.resizeAll().Status.Phase)
	require.Equal(t, []string{"pg-0"}, k.order)
}
