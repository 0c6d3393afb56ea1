package integration

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

// resizeByAgents simulates an API server without pods/resize.
func resizeByAgents(w *world) {
	newKubelets(w).refuse = func(string, bool) error { return errors.New("the server could not find the requested resource") }
}

func (w *world) memoryQuota(hard string) *corev1.ResourceQuota {
	q := &corev1.ResourceQuota{
		ObjectMeta: metav1.ObjectMeta{Namespace: "db", Name: "team"},
		Spec:       corev1.ResourceQuotaSpec{Hard: corev1.ResourceList{corev1.ResourceLimitsMemory: resource.MustParse(hard)}},
	}
	require.NoError(w, w.kube.Create(w.Context(), q))
	return q
}

func (w *world) cgroupOf(node string) *agentpb.Resources {
	return w.agents.nodes[node].reply.Instances[0].Resources
}

func resizeOfPods(name string, pods ...string) func(*v1alpha1.InstanceResize) {
	return func(z *v1alpha1.InstanceResize) {
		z.Name = name
		z.UID = types.UID(name)
		z.Spec.Target.Pods = pods
	}
}

func requireResizeRejected(t *testing.T, z *v1alpha1.InstanceResize, reason string, says ...string) {
	t.Helper()
	require.Equal(t, v1alpha1.ResizeRefused, z.Status.Phase, "%+v", z.Status)
	requireCondition(t, z.Status.Conditions, v1alpha1.ResizeAccepted, metav1.ConditionFalse, reason, says...)
}

func TestResizeByAgentsRespectsResourceQuota(t *testing.T) {
	t.Run("all targets fit exactly", func(t *testing.T) {
		w := newWorld(t)
		resizeByAgents(w)
		w.memoryQuota("6Gi")
		w.newResize()
		require.Equal(t, v1alpha1.ResizeDone, w.resizeAll().Status.Phase)
	})
	t.Run("each target fits but not all", func(t *testing.T) {
		w := newWorld(t)
		resizeByAgents(w)
		w.memoryQuota("5Gi")
		w.newResize(resizeDryRun)
		requireResizeRejected(t, w.resizeAll(), "ExceedsQuota", "3Gi more limits.memory", `"team" allows 5Gi and 3Gi is in use`)
	})
	t.Run("an earlier resize is only in a cgroup", func(t *testing.T) {
		w := newWorld(t)
		resizeByAgents(w)
		w.memoryQuota("5Gi")
		w.cgroupOf("n0").MemoryLimitBytes = 3 << 30
		w.newResize(resizeOfPods("grow", "pg-1"))
		requireResizeRejected(t, w.resizeAll(), "ExceedsQuota", "5Gi is in use (2Gi of it by resizes")
	})
	t.Run("an earlier resize is not reported yet", func(t *testing.T) {
		w := newWorld(t)
		resizeByAgents(w)
		w.memoryQuota("4Gi")
		w.newResize(resizeOfPods("first", "pg-2"))
		w.resizeTurn("first")
		require.Equal(t, v1alpha1.ResizeDone, w.resized("first").Status.Phase)
		w.cgroupOf("n2").MemoryLimitBytes = 1 << 30
		w.newResize(resizeOfPods("grow", "pg-1"))
		requireResizeRejected(t, w.resizeAll(), "ExceedsQuota")
	})
	t.Run("another resize starts after the dry run", func(t *testing.T) {
		w := newWorld(t)
		resizeByAgents(w)
		w.memoryQuota("5Gi")
		other := w.pod(0)
		other.Labels["cluster"] = "ledger"
		w.update(other)
		w.newResize(resizeOfPods("grow", "pg-0"), func(z *v1alpha1.InstanceResize) { z.Spec.Suspend = true })
		w.resizeTurn("grow")
		w.agents.hook = func(node string, r *agentpb.ApplyRequest) error {
			if node == "n1" && !r.GetDryRun() {
				return status.Error(codes.Unavailable, "slow")
			}
			return nil
		}
		w.newResize(resizeOfPods("first", "pg-1", "pg-2"))
		w.resizeTurn("first")
		require.Equal(t, map[string]crdtypes.ResizeState{"pg-1": "Resizing", "pg-2": "Pending"}, states(w.resized("first")))
		z := w.resized("grow")
		z.Spec.Suspend = false
		w.update(z)
		requireResizeRejected(t, w.resizeAll(), "ExceedsQuota")
		require.EqualValues(t, 1<<30, w.cgroupOf("n0").MemoryLimitBytes)
	})
	t.Run("the quota is lowered during the resize", func(t *testing.T) {
		w := newWorld(t)
		resizeByAgents(w)
		q := w.memoryQuota("6Gi")
		w.agents.late = func(_ string, r *agentpb.ApplyRequest) error {
			if !r.GetDryRun() {
				q.Spec.Hard[corev1.ResourceLimitsMemory] = resource.MustParse("4Gi")
				w.update(q)
			}
			return nil
		}
		w.newResize()
		z := w.resizeAll()
		require.Equal(t, v1alpha1.ResizeRolledBack, z.Status.Phase)
		requireCondition(t, z.Status.Conditions, v1alpha1.ResizeComplete, metav1.ConditionFalse, "ExceedsQuota")
		require.EqualValues(t, 1<<30, w.cgroupOf("n1").MemoryLimitBytes)
	})
	t.Run("the size of another database is unknown", func(t *testing.T) {
		w := newWorld(t)
		resizeByAgents(w)
		w.memoryQuota("100Gi")
		delete(w.agents.nodes, "n0")
		w.newResize(resizeOfPods("grow", "pg-1"))
		w.after(lifecycle.StartGrace + time.Second)
		requireResizeRejected(t, w.resizeAll(), "NotChecked", `pod "pg-0" is unknown`)
	})
}

func TestResizeByAgentsRespectsLimitRange(t *testing.T) {
	w := newWorld(t)
	resizeByAgents(w)
	require.NoError(t, w.kube.Create(t.Context(), &corev1.LimitRange{
		ObjectMeta: metav1.ObjectMeta{Namespace: "db", Name: "sizes"},
		Spec: corev1.LimitRangeSpec{Limits: []corev1.LimitRangeItem{
			{Type: corev1.LimitTypeContainer, Max: corev1.ResourceList{corev1.ResourceMemory: resource.MustParse("1536Mi")}},
		}},
	}))
	w.newResize(resizeDryRun)
	requireResizeRejected(t, w.resizeAll(), "OutsideLimitRange", `"sizes" sets a maximum of 1536Mi per Container`)
}

func TestUnreadableQuotasPreventOnlyGrowthByAgents(t *testing.T) {
	for _, c := range []struct {
		agents bool
		memory string
		phase  v1alpha1.ResizePhase
	}{{true, "2Gi", v1alpha1.ResizeRefused}, {true, "512Mi", v1alpha1.ResizeDryRun}, {false, "2Gi", v1alpha1.ResizeDryRun}} {
		w := newWorld(t)

		newKubelets(w)
		if c.agents {
			resizeByAgents(w)
		}

		w.hooks.List = func(ctx context.Context, cl client.WithWatch, list client.ObjectList, opts ...client.ListOption) error {
			switch list.(type) {
			case *corev1.ResourceQuotaList, *corev1.LimitRangeList:
				return errors.New("forbidden")
			}
			return cl.List(ctx, list, opts...)
		}
		w.newResize(resizeDryRun, func(z *v1alpha1.InstanceResize) { z.Spec.Resources.Memory = new(resource.MustParse(c.memory)) })
		w.after(lifecycle.StartGrace + time.Second)
		require.Equal(t, c.phase, w.resizeAll().Status.Phase, "%+v", c)
	}
}

func TestNodePoolCanForbidAboveRed(t *testing.T) {
	for _, agents := range []bool{false, true} {
		w := newWorld(t)

		newKubelets(w)
		if agents {
			resizeByAgents(w)
		}

		pooled(w, func(p *v1alpha1.NodePool) { p.Spec.ForbidAboveRed = true })
		most := int64(1500 << 20)
		aboveRed := func(z *v1alpha1.InstanceResize) { z.Spec.AboveRed = true }
		redLine(w, "n1", &most)
		w.newResize(aboveRed)
		z := w.resizeAll()
		requireResizeRejected(t, z, reasonAboveRed, "NodePool forbids aboveRed")
		require.NotContains(t, z.Status.Conditions[0].Message, "--above-red")

		require.NoError(t, w.kube.Delete(t.Context(), z))
		redLine(w, "n2", &most) // a node outside the pool
		w.newResize(aboveRed)
		require.Equal(t, v1alpha1.ResizeDone, w.resizeAll().Status.Phase)
	}
}
