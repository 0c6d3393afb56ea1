package integration

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// ownPods gives the pods an owner that is not marked as their controller, as ob-operator does.
func (w *world) ownPods(apiVersion, kind string) {
	for i := range 3 {
		pod := w.pod(i)
		pod.OwnerReferences = []metav1.OwnerReference{{APIVersion: apiVersion, Kind: kind, Name: "orders", UID: "owner"}}
		w.update(pod)
	}
}

func resizeDryRun(z *v1alpha1.InstanceResize) { z.Spec.DryRun = true }

func TestResizeIsRejectedIfTheOperatorWouldDeleteThePod(t *testing.T) {
	for _, c := range []struct{ apiVersion, kind, remedy string }{
		{"workloads.kubeblocks.io/v1", "InstanceSet", "OpsRequest"},
		{"workloads.kubeblocks.io/v1", "Instance", "OpsRequest"},
		{"oceanbase.oceanbase.com/v1alpha1", "OBServer", "OBCluster"},
	} {
		for _, dryRun := range []bool{true, false} {
			w := newWorld(t)
			k := newKubelets(w)
			w.ownPods(c.apiVersion, c.kind)
			w.newResize(func(z *v1alpha1.InstanceResize) { z.Spec.DryRun = dryRun })
			z := w.resizeAll()
			require.Equal(t, v1alpha1.ResizeRefused, z.Status.Phase)
			requireCondition(t, z.Status.Conditions, v1alpha1.ResizeAccepted, metav1.ConditionFalse, "WouldRestart",
				c.kind+` "orders"`, c.remedy, "ignoreOperator")
			require.Empty(t, k.order)
		}
	}
}

func TestOperatorsDoNotSeeResizesByTheAgent(t *testing.T) {
	w := newWorld(t)
	resizeByAgents(w)
	w.ownPods("workloads.kubeblocks.io/v1", "InstanceSet")
	w.newResize()
	began := w.clock
	z := w.resizeAll()
	require.Equal(t, v1alpha1.ResizeDone, z.Status.Phase)
	require.Nil(t, meta.FindStatusCondition(z.Status.Conditions, v1alpha1.ResizeOperatorConflict))
	require.Less(t, w.clock.Sub(began), ownerObservation)
}

func TestResizeWarnsOfOperatorsThatReactLater(t *testing.T) {
	for _, c := range []struct{ apiVersion, kind, reason, remedy string }{
		{"planetscale.com/v2", "VitessShard", "RestartsLater", "VitessCluster"},
	} {
		w := newWorld(t)
		newKubelets(w)
		w.ownPods(c.apiVersion, c.kind)
		w.newResize(resizeDryRun)
		z := w.resizeAll()
		require.Equal(t, v1alpha1.ResizeDryRun, z.Status.Phase)
		requireCondition(t, z.Status.Conditions, v1alpha1.ResizeOperatorConflict, metav1.ConditionTrue, c.reason, c.kind, c.remedy)
		close(w.events.Events)
		warnings := 0
		for event := range w.events.Events {
			if strings.HasPrefix(event, "Warning "+c.reason) {
				warnings++
			}
		}
		require.Equal(t, 1, warnings)
	}
}

func TestOnlyTheFirstPodOfAnUnknownOwnerIsObserved(t *testing.T) {
	for _, c := range []struct {
		apiVersion, kind string
		observed         bool
	}{
		{"db.example.com/v1", "Database", true},
		{"oceanbase.oceanbase.com/v1alpha1", "OBServer", true},
		{"apps/v1", "StatefulSet", false},
		{"postgresql.cnpg.io/v1", "Cluster", false},
	} {
		t.Run(c.kind, func(t *testing.T) {
			w := newWorld(t)
			k := newKubelets(w)
			w.ownPods(c.apiVersion, c.kind)
			w.newResize(func(z *v1alpha1.InstanceResize) { z.Spec.IgnoreOperator = c.kind == "OBServer" })
			w.resizeTurn("grow")
			w.resizeTurn("grow")
			if c.observed {
				w.after(ownerObservation - time.Second)
				w.fresh()
				w.resizeTurn("grow")
				require.Equal(t, []string{"pg-1"}, k.order)
				requireCondition(t, w.resized("grow").Status.Conditions, v1alpha1.ResizeComplete, metav1.ConditionFalse,
					reasonRunning, "1m0s", c.kind)
			}

			began := w.clock
			require.Equal(t, v1alpha1.ResizeDone, w.resizeAll().Status.Phase)
			require.Less(t, w.clock.Sub(began), 5*time.Second)
		})
	}
}

func TestResizeStopsIfTheOwnerReactsToTheFirstPod(t *testing.T) {
	for name, c := range map[string]struct {
		react  func(w *world)
		reason string
	}{
		"deleted": {func(w *world) { require.NoError(w, w.kube.Delete(w.Context(), w.pod(1))) }, "PodReplaced"},
		"terminating": {func(w *world) {
			pod := w.pod(1)
			pod.Finalizers = []string{"example.com/slow"}
			w.update(pod)
			require.NoError(w, w.kube.Delete(w.Context(), pod))
		}, "PodReplaced"},
		"reverted": {func(w *world) {
			pod := w.pod(1)
			pod.Spec.Containers[0].Resources.Limits["memory"] = resource.MustParse("1Gi")
			w.update(pod)
		}, "Changed"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			k := newKubelets(w)
			w.ownPods("db.example.com/v1", "Database")
			w.newResize()
			w.resizeTurn("grow")
			w.resizeTurn("grow")
			w.after(30 * time.Second)
			c.react(w)
			z := w.resizeAll()
			require.Equal(t, v1alpha1.ResizeFailed, z.Status.Phase)
			requireCondition(t, z.Status.Conditions, v1alpha1.ResizeComplete, metav1.ConditionFalse, c.reason, "pg-1")
			require.Equal(t, []string{"pg-1"}, slices.Compact(k.order))
		})
	}
}

func TestUnknownOperatorIsTriedOnOneMemberAtATime(t *testing.T) {
	w := newWorld(t)
	k := newKubelets(w)
	w.ownPods("db.example.com/v1", "Database")
	w.newResize(resizeOfPods("first", "pg-0", "pg-1"))
	w.newResize(resizeOfPods("grow", "pg-2"))
	for range 3 {
		w.resizeTurn("first")
		w.resizeTurn("grow")
	}

	require.Equal(t, []string{"pg-1"}, slices.Compact(k.order))
	w.finish("first")
	w.finish("grow")
}
