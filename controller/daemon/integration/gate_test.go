package integration

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/mooring-dev/mooring/cmd/test/kit/fixture"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
	"github.com/mooring-dev/mooring/controller/daemon/wiring"
)

// snapshotOfWork returns a cache in which the experiments and resizes stay as they are now.
func (w *world) snapshotOfWork() client.Client {
	var experiments v1alpha1.ChaosExperimentList
	var resizes v1alpha1.InstanceResizeList
	require.NoError(w, w.kube.List(w.Context(), &experiments))
	require.NoError(w, w.kube.List(w.Context(), &resizes))

	frozen := fixture.NewClientBuilder(wiring.NewScheme()).WithLists(&experiments, &resizes).Build()
	readerOf := func(o any) client.Reader {
		switch o.(type) {
		case *v1alpha1.ChaosExperiment, *v1alpha1.ChaosExperimentList, *v1alpha1.InstanceResize, *v1alpha1.InstanceResizeList:
			return frozen
		}
		return w.kube
	}

	return interceptor.NewClient(w.kube, interceptor.Funcs{
		Get: func(ctx context.Context, _ client.WithWatch, name client.ObjectKey, o client.Object, how ...client.GetOption) error {
			return readerOf(o).Get(ctx, name, o, how...)
		},
		List: func(ctx context.Context, _ client.WithWatch, list client.ObjectList, how ...client.ListOption) error {
			return readerOf(list).List(ctx, list, how...)
		},
	})
}

func (w *world) secondExperiment() {
	w.experiment(func(e *v1alpha1.ChaosExperiment) {
		e.Name = "second"
		e.UID = "eeeeeeee-0000-4000-8000-000000000002"
	})
}

func TestAStaleCacheHidesNoAdmission(t *testing.T) {
	for _, newLeader := range []bool{false, true} {
		t.Run(fmt.Sprint("an experiment, new leader: ", newLeader), func(t *testing.T) {
			w := newWorld(t)
			w.secondExperiment()
			stale := w.snapshotOfWork() // it lacks the first experiment altogether

			w.experiment()
			w.chaos("lag")
			w.agents.nodes[w.target()].reply.Faults = nil // its agent's status is late too
			if newLeader {
				w.fresh()
				w.r.StartTerm()
			}

			w.r.Kube.Client = stale
			w.chaos("second")
			require.Empty(t, w.agents.inForce())

			var second v1alpha1.ChaosExperiment
			require.NoError(t, w.kube.Get(t.Context(), client.ObjectKey{Namespace: "db", Name: "second"}, &second))
			requireCondition(t, second.Status.Conditions, v1alpha1.TargetsResolved, metav1.ConditionFalse, "ClusterBusy")
		})

		t.Run(fmt.Sprint("a resize, new leader: ", newLeader), func(t *testing.T) {
			w := newWorld(t)
			newKubelets(w)
			w.experiment()
			stale := w.snapshotOfWork()

			w.newResize()
			w.resizeTurn("grow")
			require.True(t, lifecycle.ResizeInProgress(w.resized("grow")))
			if newLeader {
				w.fresh()
				w.r.StartTerm()
			}

			w.r.Kube.Client = stale
			w.chaos("lag")
			require.Empty(t, w.agents.inForce())
			requireCondition(t, w.lag().Status.Conditions, v1alpha1.TargetsResolved, metav1.ConditionFalse, "Resizing")
		})
	}
}

func TestALeaseIsRenewedBeforeTheCacheShowsTheAdmission(t *testing.T) {
	w := newWorld(t)
	w.experiment()
	w.r.Kube.Client = w.snapshotOfWork()
	w.chaos("lag")

	w.after(5 * time.Second)
	w.chaos("lag")
	require.Equal(t, 2, w.agents.called("fault"))
}

// An admission that held the lock during its lists would block the one that starts within them.
func TestAnAdmissionThatIsOvertakenDuringAListChecksAgain(t *testing.T) {
	w := newWorld(t)
	newKubelets(w)
	w.experiment(named("pg-1"))
	w.newResize(func(z *v1alpha1.InstanceResize) { z.Spec.Target.Pods = []string{"pg-1"} })

	overtaken := false
	w.r.Kube.Live = interceptor.NewClient(w.kube, interceptor.Funcs{
		List: func(ctx context.Context, c client.WithWatch, list client.ObjectList, how ...client.ListOption) error {
			_, ofPods := list.(*corev1.PodList)
			selective := new(client.ListOptions).ApplyOptions(how).LabelSelector != nil
			if ofPods && selective && !overtaken {
				overtaken = true
				w.chaos("lag")
				w.agents.nodes["n1"].reply.Faults = nil // its agent's status is late
			}
			return c.List(ctx, list, how...)
		},
	})

	w.resizeTurn("grow")
	require.True(t, overtaken)

	z := w.resized("grow")
	require.False(t, lifecycle.ResizeInProgress(z))
	requireCondition(t, z.Status.Conditions, v1alpha1.ResizeComplete, metav1.ConditionFalse, lifecycle.ReasonWaiting,
		"waiting for experiment")
}

// readCount counts requests, and the objects in their replies.
type readCount struct{ requests, objects int }

func (n *readCount) of(c client.WithWatch) client.WithWatch {
	return interceptor.NewClient(c, interceptor.Funcs{
		Get: func(ctx context.Context, c client.WithWatch, name client.ObjectKey, o client.Object, how ...client.GetOption) error {
			n.add(1)
			return c.Get(ctx, name, o, how...)
		},
		List: func(ctx context.Context, c client.WithWatch, list client.ObjectList, how ...client.ListOption) error {
			err := c.List(ctx, list, how...)
			n.add(meta.LenList(list))
			return err
		},
	})
}

var counting sync.Mutex

func (n *readCount) add(objects int) {
	counting.Lock()
	defer counting.Unlock()

	n.requests++
	n.objects += objects
}

// addFinishedWork creates experiments and resizes that ended a day ago.
func (w *world) addFinishedWork(n int) {
	for i := range n {
		old := fixture.Experiment(w.clock.Add(-24 * time.Hour))
		old.Name = fmt.Sprint("old-", i)
		old.UID = types.UID(old.Name)
		require.NoError(w, w.kube.Create(w.Context(), old))

		old.Status.Phase = v1alpha1.ExperimentRecovered
		require.NoError(w, w.kube.Status().Update(w.Context(), old))

		z := &v1alpha1.InstanceResize{ObjectMeta: metav1.ObjectMeta{Namespace: "db", Name: old.Name}}
		z.Spec.Target.Policy = "other"
		require.NoError(w, w.kube.Create(w.Context(), z))

		z.Status.Phase = v1alpha1.ResizeDone
		require.NoError(w, w.kube.Status().Update(w.Context(), z))
	}
}

func TestFinishedWorkCostsNoRead(t *testing.T) {
	for name, act := range map[string]func(*world){
		"growth": func(w *world) {
			w.newResize()
			w.finish("grow")
			require.Equal(w, v1alpha1.ResizeDone, w.resized("grow").Status.Phase)
		},
		"an experiment and the kill switch": func(w *world) {
			w.experiment()
			w.chaos("lag")
			require.Len(w, w.agents.inForce(), 1)

			c := w.configObject()
			c.Spec.Chaos.Halt = true
			w.update(c)
			w.config()
			require.True(w, w.lag().Spec.Abort)
		},
		"autoscaling and events": func(w *world) {
			_, err := w.r.reconcile(w.Context(), key{kindAutoscale, "db", "pg"})
			require.NoError(w, err)

			s := wiring.NewSource(w.r.Reconcilers, &keys{})
			s.Leading.Store(true)
			s.Agent("n1")
			s.Event(nil, w.pod(1))
		},
	} {
		t.Run(name, func(t *testing.T) {
			reads := func(finished int) (live, cached readCount) {
				w := newWorld(t)
				newKubelets(w)
				w.addFinishedWork(finished)
				w.configured(v1alpha1.ChaosConfig{MaxActive: new(int32(5)), MaxPerHour: new(int32(5))})

				c := w.configObject()
				c.Spec.Resize.MaxActive = new(int32(5))
				w.update(c)

				w.r.Kube.Live = live.of(w.kube)
				w.r.Kube.Client = cached.of(w.kube)
				act(w)
				return live, cached
			}

			live, cached := reads(3)
			moreLive, moreCached := reads(30)
			require.Equal(t, live, moreLive)
			require.Equal(t, cached, moreCached)
		})
	}
}
