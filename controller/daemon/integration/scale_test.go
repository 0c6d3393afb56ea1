package integration

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/cmd/test/kit/fixture"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/daemon/wiring"
)

// policiesWokenBy returns the names of the policies that an event enqueues.
func (w *world) policiesWokenBy(old, new any) (names []string) {
	var woken keys
	s := wiring.NewSource(w.r.Reconcilers, &woken)
	s.Leading.Store(true)
	s.Event(old, new)

	for _, k := range woken {
		if k.kind == kindPolicy {
			names = append(names, k.name)
		}
	}
	return names
}

func TestAnEventReachesOnlyThePoliciesThatItConcerns(t *testing.T) {
	for _, others := range []int{5, 50} {
		w := newWorld(t)
		for i := range others {
			p := fixture.Policy()
			p.Name = fmt.Sprint("other-", i)
			p.Spec.Selector.MatchLabels = map[string]string{"app": p.Name}
			require.NoError(t, w.kube.Create(t.Context(), p))
		}

		job := fixture.Pod(9)
		job.Labels = map[string]string{"job-name": "report"}
		require.Empty(t, w.policiesWokenBy(job, nil))

		failed := fixture.Pod(1)
		failed.Status.Phase = corev1.PodFailed
		require.Equal(t, []string{"pg"}, w.policiesWokenBy(w.pod(1), nil))
		require.Equal(t, []string{"pg"}, w.policiesWokenBy(failed, nil))

		primary := &corev1.Service{ObjectMeta: metav1.ObjectMeta{Namespace: "db", Name: "pg-rw"}}
		elsewhere := primary.DeepCopy()
		primary.Spec.Selector = map[string]string{"role": "primary"}
		elsewhere.Spec.Selector = job.Labels
		require.Equal(t, []string{"pg"}, w.policiesWokenBy(nil, primary))
		require.Empty(t, w.policiesWokenBy(primary, primary))
		require.Empty(t, w.policiesWokenBy(nil, elsewhere))

		var p v1alpha1.DatabasePolicy
		require.NoError(t, w.kube.Get(t.Context(), client.ObjectKeyFromObject(fixture.Policy()), &p))
		p.Status.Routes = []v1alpha1.Route{{Kind: v1alpha1.RouteService, Name: "pg-rw", LostAt: new(metav1.NewTime(w.clock))}}
		require.NoError(t, w.kube.Status().Update(t.Context(), &p))
		require.Equal(t, []string{"pg"}, w.policiesWokenBy(primary, elsewhere))
		require.Equal(t, []string{"pg"}, w.policiesWokenBy(job, nil))
	}
}

// addDatabases adds databases with three pods, a pooler and two Services each, and lets the index follow the cache.
func (w *world) addDatabases(n int) {
	for i := range n {
		name := fmt.Sprint("other-", i)
		labels := map[string]string{"tier": "postgres", "cnpg.io/cluster": name}

		p := fixture.Policy()
		p.Name = name
		p.Spec.Selector.MatchLabels = labels

		selecting := &corev1.Service{ObjectMeta: metav1.ObjectMeta{Namespace: "db", Name: name}}
		listing := selecting.DeepCopy()
		selecting.Spec.Selector = labels
		listing.Name += "-config"

		objects := []client.Object{p, selecting, listing}
		for j := range 4 {
			pod := fixture.Pod(j)
			pod.Name = fmt.Sprint(name, "-", j)
			pod.UID = types.UID(pod.Name)
			pod.Spec.NodeName = name
			pod.Labels = maps.Clone(labels)
			if j == 3 {
				pod.Labels["cnpg.io/podRole"] = "pooler"
				pod.Spec.NodeName = "poolers"
			}
			objects = append(objects, pod)
		}

		for _, o := range objects {
			require.NoError(w, w.kube.Create(w.Context(), o))
		}
	}

	for _, list := range []client.ObjectList{&corev1.PodList{}, &corev1.ServiceList{}, &v1alpha1.DatabasePolicyList{}} {
		require.NoError(w, w.kube.List(w.Context(), list))
		require.NoError(w, meta.EachListItem(list, func(o runtime.Object) error {
			w.r.Inventory.Selection.Observe(nil, o)
			return nil
		}))
	}
	w.r.Inventory.Selection.CompleteWhen(func() bool { return true })
}

func TestAPolicyCostsTheSameInAnyNamespace(t *testing.T) {
	cost := func(others int) (first readCount, allocations float64) {
		w := newWorld(t)
		w.addDatabases(others)

		reconcile := func(k key) {
			_, err := w.r.reconcile(t.Context(), k)
			require.NoError(t, err)
		}

		w.r.Kube.Client = first.of(w.kube)
		for i := range 3 {
			reconcile(key{kind: kindNode, name: fmt.Sprint("n", i)})
		}
		reconcile(key{kindPolicy, "db", "pg"})

		w.r.Kube.Client = w.kube
		return first, testing.AllocsPerRun(5, func() { reconcile(key{kindPolicy, "db", "pg"}) })
	}

	reads, allocations := cost(20)
	moreReads, moreAllocations := cost(200)
	require.Equal(t, reads, moreReads)
	require.InEpsilon(t, allocations, moreAllocations, 0.1)
}

func TestAnEventCostsTheSameInAnyNamespace(t *testing.T) {
	policy := func(w *world, name string) *v1alpha1.DatabasePolicy {
		p := &v1alpha1.DatabasePolicy{}
		require.NoError(w, w.kube.Get(w.Context(), client.ObjectKey{Namespace: "db", Name: name}, p))
		return p
	}

	object := func(w *world, name string, o client.Object) client.Object {
		require.NoError(w, w.kube.Get(w.Context(), client.ObjectKey{Namespace: "db", Name: name}, o))
		return o
	}

	for name, c := range map[string]struct {
		created func(*world) client.Object
		woken   []string
	}{
		"a policy": {
			func(w *world) client.Object { return policy(w, "other-1") },
			[]string{"autoscale other-1", "node other-1", "node poolers", "policy other-1"},
		},
		"a conflicting policy": {
			func(w *world) client.Object {
				p := policy(w, "other-1")
				p.Name = "copy"
				return p
			},
			[]string{"autoscale copy", "node other-1", "node poolers", "policy copy", "policy other-1"},
		},
		"a pooler": {
			func(w *world) client.Object { return object(w, "other-2-3", &corev1.Pod{}) },
			[]string{"node poolers", "policy other-2"},
		},
		"a Service": {
			func(w *world) client.Object { return object(w, "other-3", &corev1.Service{}) },
			[]string{"policy other-3"},
		},
		"another Service without a selector": {
			func(w *world) client.Object { return object(w, "other-3-config", &corev1.Service{}) },
			nil,
		},
	} {
		for _, others := range []int{5, 50} {
			w := newWorld(t)
			w.addDatabases(others)

			var woken keys
			s := wiring.NewSource(w.r.Reconcilers, &woken)
			s.Leading.Store(true)
			s.Event(nil, c.created(w))

			var names []string
			for _, k := range woken {
				names = append(names, string(k.kind)+" "+k.name)
			}

			slices.Sort(names)
			require.Equal(t, c.woken, slices.Compact(names), name)
		}
	}
}
