package resize

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/test/kit/fixture"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

func TestRejectedResizeNamesThePodOnce(t *testing.T) {
	no := rejected("pg-1", status.Error(codes.FailedPrecondition, `resize "db/pg-1/server": 600Mi is in use`))
	require.Equal(t, `pod "pg-1" cannot be resized: 600Mi is in use`, no.Message)
}

func TestMergedRejectionIsTransientOnlyIfAllAre(t *testing.T) {
	soon := kube.RejectTransient("NotChecked", "soon")
	final := kube.Reject("NoLimit", "final")
	require.Nil(t, mergeRejections([]*kube.Rejection{nil, nil}))
	require.Equal(t, &kube.Rejection{Reason: "NotChecked", Message: "soon; soon", Transient: true},
		mergeRejections([]*kube.Rejection{soon, nil, soon}))
	require.Equal(t, &kube.Rejection{Reason: "NoLimit", Message: "soon; final"}, mergeRejections([]*kube.Rejection{soon, final}))
}

func TestStepsComeToAnEnd(t *testing.T) {
	size := func(cpu string) *v1alpha1.ResizeResources {
		return &v1alpha1.ResizeResources{CPU: new(resource.MustParse(cpu))}
	}
	for _, c := range []struct {
		from, to string
		n        int
	}{{"4", "1", 7}, {"1", "4", 1}, {"1", "1", 1}, {"1m", "100u", 1}, {"300u", "200u", 1}, {"10m", "1500u", 5}} {
		all := stepsTo(size(c.from), size(c.to), 0)
		require.Len(t, all, c.n, "%v", c)
		require.True(t, equalSize(all[len(all)-1], size(c.to)))
	}
}

func TestStaleKubeletConditionIsIgnored(t *testing.T) {
	pod := fixture.Pod(1)
	memory := resource.MustParse("2Gi")
	pod.Generation = 2
	c := corev1.PodCondition{
		Type:    corev1.PodResizePending,
		Status:  corev1.ConditionTrue,
		Reason:  corev1.PodReasonInfeasible,
		Message: "Node didn't have enough capacity: memory, requested: 8589934592, capacity: 4294967296",
	}
	for generation, says := range map[int64]string{1: "waiting for the kubelet", 2: "kubelet: PodResizePending Infeasible: " + c.Message} {
		c.ObservedGeneration = generation
		pod.Status.Conditions = []corev1.PodCondition{c}
		done, text, final := actuated(pod, pod.Spec.Containers[0].Name, &v1alpha1.ResizeResources{Memory: &memory}, time.Now())
		require.False(t, done)
		require.Equal(t, says, text)
		require.Equal(t, generation == 2, final)
	}
}

func TestOnlyPageRoundingCountsAsTheRequestedMemory(t *testing.T) {
	const rounded = 7_999_979_520
	want := &v1alpha1.ResizeResources{Memory: new(resource.MustParse("8G"))}
	require.Equal(t, "8G", effectiveSize(&agentpb.Resources{MemoryLimitBytes: rounded}, want).Memory.String())
	require.False(t, inKernel(&agentpb.Resources{MemoryLimitBytes: rounded - 64<<10}, want))
	require.False(t, inKernel(&agentpb.Resources{MemoryLimitBytes: rounded + 64<<10}, want))
}
