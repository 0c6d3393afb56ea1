package integration

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// givenAway is a world in which pg-1 shrinks, others are given what that leaves on its node, and
// everything is to be taken back because pg-2 cannot shrink.
func givenAway(t *testing.T, qos corev1.PodQOSClass) (*world, *kubelets) {
	w := newWorld(t)
	k := newKubelets(w)
	for i := range 3 {
		pod := w.pod(i)
		pod.Status.QOSClass = qos
		if qos == corev1.PodQOSBurstable {
			pod.Spec.Containers[0].Resources.Requests[corev1.ResourceCPU] = resource.MustParse("100m")
		}
		w.update(pod)
	}

	k.full = map[string]resource.Quantity{"pg-1": resource.MustParse("512Mi")}
	k.stuck["pg-2"] = corev1.PodCondition{
		Type:    corev1.PodResizeInProgress,
		Status:  corev1.ConditionTrue,
		Reason:  "Error",
		Message: "usage above limit",
	}
	return w, k
}

func TestLimitRollsBackOnAFullNode(t *testing.T) {
	w, k := givenAway(t, corev1.PodQOSBurstable)
	w.newResize(shrinking)
	z := w.resizeAll()
	require.Equal(t, v1alpha1.ResizeRolledBack, z.Status.Phase, "%+v", z.Status.Targets)
	require.Equal(t, "1Gi/1Gi", w.memory(1), "both are asked for")
	require.EqualValues(t, 1<<30, w.agents.nodes["n1"].reply.Instances[0].Resources.MemoryLimitBytes)
	require.Contains(t, z.Status.Targets[0].Message,
		"the requests will be updated when the node has capacity: kubelet: PodResizePending Deferred: no room")
	require.Equal(t, "100m", w.pod(1).Spec.Containers[0].Resources.Requests.Cpu().String(), "it never went with its limit")
	require.NotContains(t, k.order, "pg-0")

	w, k = givenAway(t, corev1.PodQOSBurstable)
	k.full = nil
	w.newResize(shrinking)
	z = w.resizeAll()
	require.Equal(t, v1alpha1.ResizeRolledBack, z.Status.Phase)
	require.Equal(t, "1Gi/1Gi", w.memory(1))
	require.NotContains(t, z.Status.Targets[0].Message, "when the node has capacity")
}

func TestRequestsThatTheServerTurnsDownStay(t *testing.T) {
	w, k := givenAway(t, corev1.PodQOSBurstable)
	k.full = nil
	asked := 0
	k.refuse = func(pod string, dry bool) error {
		if pod != "pg-1" || dry {
			return nil
		}

		asked++
		if asked < 3 { // its new limit, and its former one
			return nil
		}

		return apierrors.NewForbidden(schema.GroupResource{Resource: "pods"}, pod, errors.New("exceeded quota"))
	}
	w.newResize(shrinking)
	z := w.resizeAll()
	require.Equal(t, v1alpha1.ResizeRolledBack, z.Status.Phase, "%+v", z.Status.Targets)
	require.Equal(t, "1Gi/512Mi", w.memory(1))
	require.Contains(t, z.Status.Targets[0].Message, "the requests are unchanged: ")
	require.Contains(t, z.Status.Targets[0].Message, "exceeded quota")
}

func TestLimitsAndRequestsChangeTogetherIfRequired(t *testing.T) {
	w, k := givenAway(t, corev1.PodQOSBurstable)
	k.full = nil
	asked := 0
	k.refuse = func(pod string, dry bool) error {
		if pod != "pg-1" || dry {
			return nil
		}

		asked++
		if asked == 2 {
			return apierrors.NewForbidden(schema.GroupResource{Resource: "pods"}, pod,
				errors.New("memory max limit to request ratio per Container is 1"))
		}

		return nil
	}
	w.newResize(shrinking)
	require.Equal(t, v1alpha1.ResizeRolledBack, w.resizeAll().Status.Phase)
	require.Equal(t, "1Gi/1Gi", w.memory(1))
}

func TestAGuaranteedPodWaitsForRoomAndItsPlanSaysSo(t *testing.T) {
	w, _ := givenAway(t, corev1.PodQOSGuaranteed)
	w.newResize(shrinking, func(z *v1alpha1.InstanceResize) {
		z.Name = "plan"
		z.UID = "plan"
		z.Spec.DryRun = true
	})
	w.resizeTurn("plan")
	require.Contains(t, w.resized("plan").Status.Targets[0].Message,
		"the pod is Guaranteed, so other pods can use the released resources immediately")
	w.newResize()
	w.resizeTurn("grow")
	require.NotContains(t, w.resized("grow").Status.Targets[1].Message, "Guaranteed", "who grows gives up nothing")
	require.NoError(t, w.kube.Delete(t.Context(), w.resized("grow")))

	w, k := givenAway(t, corev1.PodQOSGuaranteed)
	w.newResize(shrinking)
	z := w.resizeAll()
	require.Equal(t, v1alpha1.ResizeFailed, z.Status.Phase)
	require.Contains(t, z.Status.Targets[0].Message,
		"failed to roll back to memory 1Gi: kubelet: PodResizePending Deferred: no room; the kubelet will retry when the node has capacity")
	k.full = nil
	k.sync("pg-1")
	w.after(time.Second)
	require.EqualValues(t, 1<<30, w.agents.nodes["n1"].reply.Instances[0].Resources.MemoryLimitBytes)
}
