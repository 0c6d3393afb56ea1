package integration

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/operators"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/daemon/wiring"
)

var cloudNativePG = schema.GroupVersion{Group: "postgresql.cnpg.io", Version: "v1"}

// operatorResources has the phases of a Cluster and its Backup.
type operatorResources struct {
	cluster, backup string
	err             error
}

func (w *world) changePods(change func(int, *corev1.Pod)) {
	for i := range 3 {
		pod := w.pod(i)
		change(i, pod)
		w.update(pod)
	}
}

func (w *world) underCloudNativePG() *operatorResources {
	r := &operatorResources{cluster: "Cluster in healthy state", backup: "completed"}
	w.mapper.Add(cloudNativePG.WithKind("Cluster"), meta.RESTScopeNamespace)
	w.mapper.Add(cloudNativePG.WithKind("Backup"), meta.RESTScopeNamespace)
	w.changePods(func(_ int, pod *corev1.Pod) {
		maps.Copy(pod.Labels, map[string]string{"cnpg.io/cluster": "ledger", "cnpg.io/podRole": "instance"})
	})

	w.hooks.Get = func(ctx context.Context, c client.WithWatch, key client.ObjectKey, o client.Object, how ...client.GetOption) error {
		u, ok := o.(*unstructured.Unstructured)
		if !ok || u.GetKind() != "Cluster" || key.Name != "ledger" {
			return c.Get(ctx, key, o, how...)
		}
		u.Object["status"] = map[string]any{"phase": r.cluster}
		return r.err
	}
	w.hooks.List = func(ctx context.Context, c client.WithWatch, l client.ObjectList, how ...client.ListOption) error {
		u, ok := l.(*unstructured.UnstructuredList)
		if !ok || u.GetKind() != "BackupList" {
			return c.List(ctx, l, how...)
		}
		u.Items = []unstructured.Unstructured{{Object: map[string]any{
			"metadata": map[string]any{"namespace": "db", "name": "nightly"},
			"spec":     map[string]any{"cluster": map[string]any{"name": "ledger"}},
			"status":   map[string]any{"phase": r.backup},
		}}}
		return r.err
	}
	return r
}

func TestTheWorkOfAnOperatorExcludesFaultsAndDecreases(t *testing.T) {
	for says, start := range map[string]func(*operatorResources){
		"Upgrading cluster": func(r *operatorResources) { r.cluster = "Upgrading cluster" },
		"Backup nightly":    func(r *operatorResources) { r.backup = "running" },
	} {
		t.Run(says+" before", func(t *testing.T) {
			w := newWorld(t)
			r := w.underCloudNativePG()
			w.requirePlan(w.plan(), "DryRun")
			start(r)
			w.requirePlan(w.plan(), "Maintenance", says, "--accept-risk maintenance")
			w.requirePlan(w.plan(accepting(v1alpha1.RiskMaintenance)), "DryRun", "accepted risk", says)
		})
		t.Run(says+" later", func(t *testing.T) {
			w := newWorld(t)
			r := w.underCloudNativePG()
			w.startLong()
			r.cluster = "Failing over" // which the fault can cause
			require.Equal(t, v1alpha1.ExperimentActive, w.phaseAfter(renewEvery))
			start(r)
			require.Equal(t, v1alpha1.ExperimentAborted, w.phaseAfter(renewEvery))
		})
		t.Run(says+" and a decrease", func(t *testing.T) {
			w := watchful(t)
			newKubelets(w)
			start(w.underCloudNativePG())
			w.newResize(shrinking, resizeOfPods("waits", "pg-1"))
			w.resizeTurn("waits")
			requireCondition(t, w.resized("waits").Status.Conditions, v1alpha1.ResizeComplete, metav1.ConditionFalse, reasonWaits, says)
			require.Equal(t, "1Gi/1Gi", w.memory(1))
		})
	}
}

func TestAnOperatorThatCannotBeReadMayBeAtWork(t *testing.T) {
	w := newWorld(t)
	w.underCloudNativePG().err = errors.New("forbidden")
	w.requirePlan(w.plan(), "Maintenance", "it is unknown", "ClusterRole")
}

func TestTheServersAreAskedForBackups(t *testing.T) {
	w := newWorld(t)
	w.agents.backups = map[string]string{"n2": "a backup is running"}
	w.requirePlan(w.plan(), "Maintenance", `in pod "pg-2", a backup is running`)
}

func TestRevisionsAreComparedWhoeverOwnsThePods(t *testing.T) {
	label := func(key string) func(*corev1.Pod) { return func(pod *corev1.Pod) { pod.Labels[key] = "b" } }
	for name, c := range map[string]struct {
		apiVersion, kind string
		update           func(*corev1.Pod)
	}{
		"CloudNativePG": {"postgresql.cnpg.io/v1", "Cluster", func(pod *corev1.Pod) { pod.Spec.Containers[0].Image = "new" }},
		"KubeBlocks":    {"workloads.kubeblocks.io/v1", "InstanceSet", label("controller-revision-hash")},
		"TiDB Operator": {"core.pingcap.com/v1alpha1", "TiKV", label("pingcap.com/instance-revision-hash")},
		"another":       {"apps.kruise.io/v1beta1", "StatefulSet", label("controller-revision-hash")},
		"Vitess": {"planetscale.com/v2", "VitessShard", func(pod *corev1.Pod) {
			pod.Annotations = map[string]string{"rollout.planetscale.com/scheduled": ""}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.changePods(func(_ int, pod *corev1.Pod) {
				pod.OwnerReferences = []metav1.OwnerReference{
					{APIVersion: c.apiVersion, Kind: c.kind, Name: "pg", UID: "o", Controller: new(true)},
				}
				pod.CreationTimestamp = metav1.NewTime(w.clock)
			})
			w.requirePlan(w.plan(), "DryRun")

			pod := w.pod(2)
			c.update(pod)
			w.update(pod)
			w.requirePlan(w.plan(), "Maintenance", "rolling update")

			cached, err := wiring.Strip(pod)
			require.NoError(t, err)
			require.Equal(t, operators.PodRevision(pod), operators.PodRevision(cached.(*corev1.Pod)))
		})
	}
}

func TestARolloutOfOneStatefulSetForEachPod(t *testing.T) {
	w := newWorld(t)
	set := w.inStatefulSet(3)
	set.strategy = "OnDelete"
	w.changePods(func(i int, pod *corev1.Pod) { pod.OwnerReferences[0].Name = fmt.Sprint("set", i) })
	w.after(time.Hour)
	set.revision = "b"
	w.requirePlan(w.plan(), "DryRun")
	w.updateTo("b", 2)
	w.requirePlan(w.plan(), "Maintenance", `"set0"`)
	w.after(time.Hour)
	w.requirePlan(w.plan(), "DryRun") // it was left unfinished

	w.changePods(func(_ int, pod *corev1.Pod) {
		pod.Labels["postgres-operator.crunchydata.com/cluster"] = "ledger"
		pod.Labels["postgres-operator.crunchydata.com/data"] = "postgres"
	})
	w.requirePlan(w.plan(), "Maintenance") // this operator continues by itself
	w.updateTo("b", 0)
	w.updateTo("b", 1)
	w.requirePlan(w.plan(), "DryRun")
}
