package integration

import (
	"testing"

	"github.com/stretchr/testify/require"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func TestDecimalMemoryIsVerifiedWith64KPages(t *testing.T) {
	const rounded = 7_999_979_520
	w := newWorld(t)
	resizeByAgents(w)
	w.agents.late = func(node string, _ *agentpb.ApplyRequest) error {
		w.cgroupOf(node).MemoryLimitBytes &^= 64<<10 - 1
		return nil
	}
	w.newResize(func(z *v1alpha1.InstanceResize) { z.Spec.Resources.Memory = new(resource.MustParse("8G")) })
	require.Equal(t, v1alpha1.ResizeDone, w.resizeAll().Status.Phase)
	require.EqualValues(t, rounded, w.cgroupOf("n1").MemoryLimitBytes)
}

func TestCPUResizeIsRejectedWithoutACPUQuota(t *testing.T) {
	for _, agents := range []bool{false, true} {
		w := newWorld(t)

		newKubelets(w)
		if agents {
			resizeByAgents(w)
		}

		w.cgroupOf("n1").CpuMillicores = 0
		w.newResize(cpu("2"), resizeDryRun)
		z := w.resizeAll()
		requireResizeRejected(t, z, "NoCPUQuota", "pg-1", "exclusive CPUs", "cpuCFSQuota")

		require.NoError(t, w.kube.Delete(t.Context(), z))
		w.newResize()
		require.Equal(t, v1alpha1.ResizeDone, w.resizeAll().Status.Phase, "memory can be resized")
	}
}

func TestAgentResizesPodsOfAKubeletOlderThanTheAPIServer(t *testing.T) {
	w := newWorld(t)
	k := newKubelets(w)
	k.refuse = func(pod string, _ bool) error {
		if pod != "pg-2" {
			return nil
		}
		return apierrors.NewInvalid(schema.GroupKind{Kind: "Pod"}, pod, field.ErrorList{
			field.Forbidden(field.NewPath("spec"), "Pod running on node without support for resize"),
		})
	}
	w.newResize()
	require.Equal(t, v1alpha1.ResizeDone, w.resizeAll().Status.Phase)
	require.Equal(t, []string{"pg-1", "pg-0"}, k.order)
	require.EqualValues(t, 2<<30, w.cgroupOf("n2").MemoryLimitBytes)
}
