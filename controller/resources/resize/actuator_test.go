package resize

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/types"
	"pgregory.net/rapid"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/cmd/test/kit/fixture"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// qualityOf is the quality of service that Kubernetes gives a pod (ComputePodQOS in
// pkg/apis/core/v1/helper/qos), which never changes. All containers here have some limit.
func qualityOf(pod *corev1.Pod) corev1.PodQOSClass {
	for _, c := range pod.Spec.Containers {
		for _, name := range []corev1.ResourceName{corev1.ResourceCPU, corev1.ResourceMemory} {
			limit, ok := c.Resources.Limits[name]
			if request := c.Resources.Requests[name]; !ok || request.Cmp(limit) != 0 {
				return corev1.PodQOSBurstable
			}
		}
	}
	return corev1.PodQOSGuaranteed
}

// amounts are the requests and limits of all containers, in one spelling.
func amounts(pod *corev1.Pod) (all []int64) {
	for _, c := range pod.Spec.Containers {
		for _, l := range []corev1.ResourceList{c.Resources.Requests, c.Resources.Limits} {
			all = append(all, l.Cpu().MilliValue(), l.Memory().Value())
		}
	}
	return all
}

// TestAPodKeepsItsQualityOfServiceAtEachStep resizes pods of any shape, and takes that back from any
// of the steps.
func TestAPodKeepsItsQualityOfServiceAtEachStep(t *testing.T) {
	api := fixture.Client(fixture.Pod(1))
	api.Client = interceptor.NewClient(api.Client.(client.WithWatch), interceptor.Funcs{
		SubResourcePatch: func(ctx context.Context, c client.Client, _ string, o client.Object, p client.Patch,
			opts ...client.SubResourcePatchOption) error {
			if len(opts) > 0 { // a dry run
				return nil
			}
			return c.Patch(ctx, o, p)
		},
	})
	ac := &actuator{kube: api}
	current := func() *corev1.Pod {
		var pod corev1.Pod
		require.NoError(t, api.Get(t.Context(), types.NamespacedName{Namespace: "db", Name: "pg-1"}, &pod))
		return &pod
	}
	rapid.Check(t, func(rt *rapid.T) {
		cpu := func(name string, most int64) *resource.Quantity {
			return resource.NewMilliQuantity(rapid.Int64Range(1, most).Draw(rt, name), resource.DecimalSI)
		}
		memory := func(name string, most int64) *resource.Quantity {
			return resource.NewQuantity(rapid.Int64Range(1, most>>20).Draw(rt, name)<<20, resource.BinarySI)
		}
		container := func(name string) corev1.Container {
			limits := corev1.ResourceList{
				corev1.ResourceCPU:    *cpu(name+" CPU", 4000),
				corev1.ResourceMemory: *memory(name+" memory", 8<<30),
			}
			requests := limits.DeepCopy()
			if rapid.Bool().Draw(rt, name+" asks for less CPU") {
				requests[corev1.ResourceCPU] = *cpu(name+" CPU request", limits.Cpu().MilliValue())
			}
			if rapid.Bool().Draw(rt, name+" asks for less memory") {
				requests[corev1.ResourceMemory] = *memory(name+" memory request", limits.Memory().Value())
			}
			return corev1.Container{Name: name, Resources: corev1.ResourceRequirements{Limits: limits, Requests: requests}}
		}
		pod := current()
		pod.Spec.Containers = []corev1.Container{container("server"), container("beside")}
		before := amounts(pod)
		class := qualityOf(pod)
		require.NoError(rt, api.Update(t.Context(), pod))
		pod.Status.QOSClass = class
		require.NoError(rt, api.Status().Update(t.Context(), pod))

		want := &v1alpha1.ResizeResources{}
		asks := rapid.IntRange(1, 3).Draw(rt, "asks for")
		if asks&1 != 0 {
			want.CPU = cpu("new CPU", 4000)
		}
		if asks&2 != 0 {
			want.Memory = memory("new memory", 8<<30)
		}
		from, no := sizeOf(pod, "server", want)
		require.Nil(rt, no)
		if no := resizable(pod, &v1alpha1.ResizeTargetStatus{Container: "server", From: from}, want); no != nil {
			require.Equal(rt, "BelowRequest", no.Reason)
			return
		}
		looks := func() {
			now := current()
			require.Equal(rt, class, qualityOf(now))
			for _, c := range now.Spec.Containers {
				for name, request := range c.Resources.Requests {
					require.LessOrEqual(rt, request.Cmp(c.Resources.Limits[name]), 0, "%s of %s", name, c.Name)
				}
			}
			require.Equal(rt, before[4:], amounts(now)[4:], "the other container is left alone")
		}
		steps := stepsTo(from, want, 0)
		for _, to := range steps[:rapid.IntRange(1, len(steps)).Draw(rt, "steps")] {
			require.NoError(rt, ac.patchLimits(t.Context(), current(),
				&v1alpha1.ResizeTargetStatus{Container: "server"}, to, false, false))
			looks()
			require.True(rt, hasLimits(current(), "server", to))
		}
		x := &v1alpha1.ResizeTargetStatus{
			Pod:       "pg-1",
			Container: "server",
			State:     crdtypes.TargetRollingBack,
			Method:    methodKubelet,
			From:      from,
		}
		require.NoError(rt, ac.patchLimits(t.Context(), current(), x, from, requestsLast(x, current()), false))
		looks()
		z := &v1alpha1.InstanceResize{}
		z.Spec.Resources = *want
		_, _, err := ac.restoreRequests(t.Context(), z, x, current(), "")
		require.NoError(rt, err)
		looks()
		require.Equal(rt, before, amounts(current()), "all is as it was")
	})
}
