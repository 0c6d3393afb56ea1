package integration

import (
	"context"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/cmd/test/kit/fixture"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// deleteStoredSizes returns the DatabaseSize as a backup has it.
func (w *world) deleteStoredSizes() *v1alpha1.DatabaseSize {
	var stored v1alpha1.DatabaseSize
	require.NoError(w, w.kube.Get(w.Context(), client.ObjectKey{Namespace: "db", Name: "pg"}, &stored))
	require.Empty(w, stored.OwnerReferences)
	require.NoError(w, w.kube.Delete(w.Context(), &stored))
	stored.ResourceVersion = ""
	return &stored
}

// recreatePolicy deletes the policy and all resizes, and creates the policy from its spec.
func (w *world) recreatePolicy() {
	old := w.policyObject()
	require.NoError(w, w.kube.Delete(w.Context(), old))
	require.NoError(w, w.kube.DeleteAllOf(w.Context(), &v1alpha1.InstanceResize{}, client.InNamespace("db")))
	p := fixture.Policy()
	p.UID = "recreated"
	p.CreationTimestamp = metav1.NewTime(w.clock)
	p.Spec = old.Spec
	require.NoError(w, w.kube.Create(w.Context(), p))
}

func TestStoredSizeOutlivesItsPolicy(t *testing.T) {
	for name, lose := range map[string]func(*modeledCluster){
		"a prune": func(c *modeledCluster) { c.recreatePolicy() },
		"a prune after an upgrade from status.sizes": func(c *modeledCluster) {
			c.deleteStoredSizes()
			c.deleteResizes()
			c.fresh()
			c.run(1)
			c.recreatePolicy()
		},
		"a restore of resized pods, then the policy, then the sizes": func(c *modeledCluster) {
			backup := c.deleteStoredSizes()
			c.setTemplate("1536Mi")
			c.recreate(0, 1, 2)
			c.editPods(func(p *corev1.Pod) { p.Labels["velero.io/restore-name"] = "monday" })
			c.setTemplate("1Gi")
			c.recreatePolicy()
			c.run(2)
			require.NoError(c, c.kube.Create(c.Context(), backup))
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := grownCluster(t)
			lose(c)
			c.run(2)
			c.recreate(0, 1, 2)
			c.run(1)
			c.requireServing("1536Mi")
			require.Zero(t, c.exits(0))
			require.Equal(t, "1536Mi", c.policyObject().Status.Sizes[0].Memory.Limit.String())
		})
	}
}

func TestStoredSizeIsNotInherited(t *testing.T) {
	for name, change := range map[string]func(*modeledCluster){
		"by another engine": func(c *modeledCluster) { c.configure("engine: redis") },
		"after autoscaling was removed": func(c *modeledCluster) {
			c.configure("autoscale: null")
			c.run(1)
			c.configure("autoscale: {mode: Grow, memory: {min: 256Mi, max: 4Gi}}")
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := grownCluster(t)
			change(c)
			c.recreatePolicy()
			c.recreate(1)
			c.run(3)
			require.Equal(t, "1Gi/1Gi", c.memory(1))
		})
	}
}

func TestStatusKeepsSizesWithoutTheCRD(t *testing.T) {
	c := grownCluster(t)
	c.hooks.Get = func(ctx context.Context, api client.WithWatch, key client.ObjectKey, o client.Object, _ ...client.GetOption) error {
		if _, ok := o.(*v1alpha1.DatabaseSize); ok {
			return &meta.NoKindMatchError{}
		}
		return api.Get(ctx, key, o)
	}
	c.deleteResizes()
	c.fresh()
	c.recreate(0)
	c.run(8)
	c.requireServing("1536Mi")
	var events string
	for len(c.events.Events) > 0 {
		events += <-c.events.Events
	}
	require.Equal(t, 1, strings.Count(events, "SizesNotStored"))
}

func TestReappliedSizeOutlivesItsPolicyAndItsResize(t *testing.T) {
	w := newReapplyWorld(t, ownedByStatefulSet, soaks("30s"), func(z *v1alpha1.InstanceResize) {
		z.Spec.Resources.CPU = new(resource.MustParse("2"))
	})
	w.reapply()
	w.recreatePolicy()
	w.fresh()
	w.recreate(1, func(p *corev1.Pod) { p.OwnerReferences[0].UID = "restored" })
	w.reapply()
	w.settle()
	require.Equal(t, "2Gi/2Gi", w.memory(1))
	require.EqualValues(t, 2000, w.cgroupOf("n1").CpuMillicores)
	require.Nil(t, w.attempts()[0].Spec.Soak, "the size has passed its soak")
}

func TestReappliedGrowthDoesNotWaitForAFailedReplica(t *testing.T) {
	w := newReapplyWorld(t, ownedByStatefulSet)
	w.recreate(0)
	w.recreate(1)
	w.loseNode(1)
	w.settle("grow")
	require.Equal(t, []string{"pg-0"}, w.kubelets.order)
}

func TestReappliedGrowthPrecedesTheServer(t *testing.T) {
	c := newModeledCluster(t, "autoscale: null", "resize: {reapply: true}")
	c.newResize()
	c.run(5)
	c.nodes[0].memory = gi * 3 / 2
	c.recreate(0)
	c.run(2)
	c.requireServing("2Gi")
	require.Zero(t, c.exits(0))
}

func TestPodFromABackupDoesNotCountAsTheTemplate(t *testing.T) {
	w := newReapplyWorld(t, ownedByStatefulSet)
	w.recreate(1, func(p *corev1.Pod) {
		p.Labels["velero.io/restore-name"] = "monday"
		p.Spec.Containers[0].Resources = w.pod(0).Spec.Containers[0].Resources
	})
	w.settle("grow")
	w.newResize(resizeOfPods("later"), func(z *v1alpha1.InstanceResize) { z.Spec.Resources.Memory = new(resource.MustParse("3Gi")) })
	w.finish("later")
	w.recreate(1)
	w.settle("later")
	require.Equal(t, "3Gi/3Gi", w.memory(1))
}
