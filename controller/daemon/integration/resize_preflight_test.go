package integration

import (
	"context"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// mutateResizes changes the pod that the API server returns for pods/resize.
func (w *world) mutateResizes(mutate func(*corev1.Container)) {
	next := w.hooks.SubResourcePatch
	w.hooks.SubResourcePatch = func(
		ctx context.Context, c client.Client, sub string, o client.Object, p client.Patch, opts ...client.SubResourcePatchOption,
	) error {
		err := next(ctx, c, sub, o, p, opts...)
		if sub == "resize" {
			mutate(&o.(*corev1.Pod).Spec.Containers[0])
		}
		return err
	}
}

func (w *world) editPods(edit func(*corev1.Pod)) {
	for i := range 3 {
		pod := w.pod(i)
		edit(pod)
		w.update(pod)
	}
}

func (w *world) createFromYAML(format string, args ...any) {
	var o unstructured.Unstructured
	require.NoError(w, yaml.Unmarshal(fmt.Appendf(nil, format, args...), &o))
	o.SetNamespace("db")
	require.NoError(w, w.kube.Create(w.Context(), &o))
}

func defaultCPULimit(c *corev1.Container) { c.Resources.Limits["cpu"] = resource.MustParse("200m") }

func TestResizeRejectsAChangeThatWasNotRequested(t *testing.T) {
	for message, mutate := range map[string]func(*corev1.Container){
		`the cpu limit of container "server" becomes 200m`: defaultCPULimit,
		`the memory request of container "server" becomes 1Gi`: func(c *corev1.Container) {
			c.Resources.Requests["memory"] = resource.MustParse("1Gi")
		},
		"another field": func(c *corev1.Container) { c.ResizePolicy = []corev1.ContainerResizePolicy{{ResourceName: "cpu"}} },
	} {
		w := newWorld(t)
		k := newKubelets(w)
		w.editPods(func(p *corev1.Pod) { delete(p.Spec.Containers[0].Resources.Limits, "cpu") })
		w.mutateResizes(mutate)
		w.newResize()
		requireResizeRejected(t, w.resizeAll(), "UnrequestedChange", "LimitRange", message)
		require.Empty(t, k.order)
	}
}

func TestLimitRangeThatAppearsDuringAResizeAddsNoLimit(t *testing.T) {
	w := newWorld(t)
	k := newKubelets(w)
	w.newResize(func(z *v1alpha1.InstanceResize) { z.Spec.Suspend = true })
	_, z := w.again("grow")
	w.mutateResizes(defaultCPULimit)
	z.Spec.Suspend = false
	w.update(z)
	requireCondition(t, w.resizeAll().Status.Conditions, v1alpha1.ResizeComplete, metav1.ConditionFalse, "Rejected", "200m")
	require.Empty(t, k.order)
}

func TestQuotaIsAddedUpBeforeTheKubeletResizesAnyMember(t *testing.T) {
	for _, c := range []struct {
		hard          string
		scaleRequests bool
		fits          bool
	}{
		{"limits.memory: 6Gi", false, true},
		{"limits.memory: 5Gi", false, false},
		{"requests.memory: 2Gi", false, true},
		{"requests.memory: 2Gi", true, false},
		{"requests.memory: 3Gi", true, true},
	} {
		s := newScaling(t, fmt.Sprintf("resize: {scaleRequests: %t}", c.scaleRequests))
		s.editPods(func(p *corev1.Pod) { p.Spec.Containers[0].Resources.Requests["memory"] = resource.MustParse("512Mi") })
		s.createFromYAML("{apiVersion: v1, kind: ResourceQuota, metadata: {name: team}, spec: {hard: {%s}}}", c.hard)
		s.newResize()
		z := s.resizeAll()
		if c.fits {
			require.Equal(t, v1alpha1.ResizeDone, z.Status.Phase, "%+v", c)
			continue
		}
		requireResizeRejected(t, z, "ExceedsQuota", `"team"`)
		require.Empty(t, s.kubelets.order)
	}
}

func TestPodLevelResourcesAreRejected(t *testing.T) {
	for _, byAgent := range []bool{false, true} {
		w := newWorld(t)
		newKubelets(w)
		if byAgent {
			resizeByAgents(w)
		}
		w.editPods(func(p *corev1.Pod) { p.Spec.Resources = &corev1.ResourceRequirements{Limits: cpuAndMemory("1", "1Gi")} })
		w.newResize()
		requireResizeRejected(t, w.resizeAll(), "PodLevelResources", "sets memory at the pod level")
	}
}

func TestResizeYieldsOnlyToWhatAVPAControls(t *testing.T) {
	const set = "targetRef: {kind: StatefulSet, name: shop-pg}"
	policies := func(list string) string { return set + ", resourcePolicy: {containerPolicies: [" + list + "]}" }
	ofDeployment := func(p *corev1.Pod) {
		p.Labels["pod-template-hash"] = "pg"
		p.OwnerReferences[0].Kind = "ReplicaSet"
	}
	burstable := func(p *corev1.Pod) { p.Spec.Containers[0].Resources.Requests["memory"] = resource.MustParse("512Mi") }
	signed := func(p *corev1.Pod) {
		p.Annotations = map[string]string{"vpaUpdates": "Pod resources updated by v0: container 0: memory request"}
	}
	for _, c := range []struct {
		name     string
		vpas     []string
		edit     func(*corev1.Pod)
		controls bool
	}{
		{"its StatefulSet", []string{set}, nil, true},
		{"a prefix of its name", []string{"targetRef: {kind: Deployment, name: shop}"}, nil, false},
		{"another kind with its name", []string{"targetRef: {kind: Deployment, name: shop-pg}"}, nil, false},
		{"its Deployment", []string{"targetRef: {kind: Deployment, name: shop}"}, ofDeployment, true},
		{"the owner of its StatefulSet", []string{"targetRef: {kind: Database, name: orders}"}, nil, true},
		{"another custom resource", []string{"targetRef: {kind: Database, name: shop}"}, nil, false},
		{"a namesake", []string{"targetRef: {apiVersion: argoproj.io/v1, kind: Rollout, name: orders}"}, nil, false},
		{"the next owner", []string{"targetRef: {apiVersion: apps.example.com/v1, kind: Group, name: orders}"}, nil, true},
		{"an unknown owner", []string{"targetRef: {kind: Group, name: shop}"}, signed, true},
		{"turned off", []string{set + ", updatePolicy: {updateMode: 'Off'}"}, nil, false},
		{"only new pods", []string{set + ", updatePolicy: {updateMode: Initial}"}, nil, false},
		{"only a sidecar", []string{policies("{containerName: '*', mode: 'Off'}, {containerName: backup}")}, nil, false},
		{"only the server", []string{policies("{containerName: '*', mode: 'Off'}, {containerName: server}")}, nil, true},
		{"only CPU", []string{policies("{containerName: server, controlledResources: [cpu]}")}, nil, false},
		{"a request that follows", []string{policies("{containerName: '*', controlledValues: RequestsOnly}")}, nil, true},
		{"a request that stays", []string{policies("{containerName: '*', controlledValues: RequestsOnly}")}, burstable, false},
		{"the first of two", []string{policies("{containerName: server, mode: 'Off'}"), set}, nil, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newWorld(t)
			newKubelets(w)
			w.editPods(func(p *corev1.Pod) {
				ownedByStatefulSet(p)
				p.OwnerReferences[0].Name = "shop-pg"
				if c.edit != nil {
					c.edit(p)
				}
			})
			w.createFromYAML("{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: shop-pg, " +
				"ownerReferences: [{apiVersion: db.example.com/v1, kind: Database, name: orders, controller: true}]}}")
			for i, spec := range c.vpas {
				w.createFromYAML("{apiVersion: autoscaling.k8s.io/v1, kind: VerticalPodAutoscaler, "+
					"metadata: {name: v%d}, spec: {%s}}", i, spec)
			}

			w.newResize()
			if z := w.resizeAll(); c.controls {
				requireResizeRejected(t, z, "ManagedByVPA", `"v0" controls the memory of container "server"`)
			} else {
				require.Equal(t, v1alpha1.ResizeDone, z.Status.Phase, "%+v", z.Status)
			}
		})
	}
}
