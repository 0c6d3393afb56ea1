package integration

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/test/kit/fixture"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/daemon/wiring"
	"github.com/mooring-dev/mooring/controller/resources/resize"
)

// madeAnew puts a pod of the same template in the place of one, of which its agent knows nothing yet.
func (w *world) madeAnew(i int) {
	w.Helper()
	require.NoError(w, w.kube.Delete(w.Context(), w.pod(i)))
	p := fixture.Pod(i)
	p.UID = types.UID("anew-" + p.Name)
	require.NoError(w, w.kube.Create(w.Context(), p))
}

// seesAnew has the agent of a pod that was made anew know its instance.
func (w *world) seesAnew(i int) {
	w.Helper()
	p := w.pod(i)
	in := w.agents.nodes[p.Spec.NodeName].reply.Instances[0]
	in.PodUid = string(p.UID)
	in.Resources = &agentpb.Resources{CpuMillicores: 1000, MemoryLimitBytes: 1 << 30}
}

// again gives a resize that is over a turn.
func (w *world) again(name string) (time.Duration, *v1alpha1.InstanceResize) {
	w.Helper()
	after, err := w.r.reconcile(w.Context(), key{kindResize, "db", name})
	require.NoError(w, err)
	return after, w.resized(name)
}

// finish gives a resize turns until it is done.
func (w *world) finish(name string) {
	w.Helper()
	for range 300 {
		w.resizeTurn(name)
		if w.resized(name).Status.Phase == v1alpha1.ResizeDone {
			return
		}
		w.after(time.Second)
	}
	require.Fail(w, "the resize is not done")
}

func TestRecreatedPodIsReportedOnItsResize(t *testing.T) {
	const lost = "mooring_controller_lost_sizes"
	w := newWorld(t)
	k := newKubelets(w)
	w.newResize()
	require.Equal(t, v1alpha1.ResizeDone, w.resizeAll().Status.Phase)
	after, z := w.again("grow")
	require.Zero(t, after)
	require.Len(t, z.Status.Conditions, 2)

	w.madeAnew(1)
	after, z = w.again("grow")
	require.Equal(t, lookAnewEvery, after, "its agent does not know it yet")
	require.Len(t, z.Status.Conditions, 2)

	w.seesAnew(1)
	writes := len(k.order)
	for len(w.events.Events) > 0 {
		<-w.events.Events
	}
	for range 2 {
		after, z = w.again("grow")
		require.Equal(t, lookAnewEvery, after)
		require.Equal(t, v1alpha1.ResizeDone, z.Status.Phase)
		requireCondition(t, z.Status.Conditions, v1alpha1.ResizeKept, metav1.ConditionFalse, reasonTemplateSize,
			`pod "pg-1" was recreated with the size in its template (memory 1Gi); the resize requested memory 2Gi; the size has not been reapplied yet`)
	}
	require.Len(t, w.events.Events, 1, "told once")
	require.Contains(t, <-w.events.Events, "Warning TemplateSize")
	require.Len(t, k.order, writes)
	require.Equal(t, []float64{1}, w.gauge(lost))
	says, err := resize.LostSizes(t.Context(), w.r.Kube)
	require.NoError(t, err)
	require.Equal(t, map[types.NamespacedName]string{
		{Namespace: "db", Name: "pg-1"}: "was recreated with the size in its template (memory 1Gi); the resize requested memory 2Gi",
	}, says)

	w.newResize(func(z *v1alpha1.InstanceResize) {
		z.Name = "again"
		z.UID = "ssssssss"
		z.Spec.Target.Pods = []string{"pg-1"}
	})
	w.finish("again")
	after, z = w.again("grow")
	require.Zero(t, after)
	requireCondition(t, z.Status.Conditions, v1alpha1.ResizeKept, metav1.ConditionTrue, "Kept")
	require.Empty(t, w.gauge(lost))
}

func TestLastResizeDefinesTheExpectedSize(t *testing.T) {
	w := newWorld(t)
	newKubelets(w)
	w.newResize(func(z *v1alpha1.InstanceResize) { z.Spec.Resources.CPU = new(resource.MustParse("2")) })
	w.finish("grow")
	w.after(time.Minute)
	w.newResize(func(z *v1alpha1.InstanceResize) {
		z.Name = "later"
		z.UID = "ssssssss"
		z.Spec.Resources.Memory = new(resource.MustParse("3Gi"))
	})
	w.finish("later")
	w.madeAnew(2)
	w.seesAnew(2)
	_, z := w.again("grow")
	requireCondition(t, z.Status.Conditions, v1alpha1.ResizeKept, metav1.ConditionFalse, reasonTemplateSize,
		"with the size in its template (cpu 1); the resize requested cpu 2")
	_, z = w.again("later")
	requireCondition(t, z.Status.Conditions, v1alpha1.ResizeKept, metav1.ConditionFalse, reasonTemplateSize,
		"(memory 1Gi); the resize requested memory 3Gi")

	require.NoError(t, w.kube.Delete(t.Context(), w.pod(2)))
	_, z = w.again("later")
	require.Nil(t, z.Status.Targets[1].TemplateSize, "it is gone for good")
}

func TestAPodThatIsMadeAnewWakesTheResizeThatIsOver(t *testing.T) {
	w := newWorld(t)
	newKubelets(w)
	w.newResize()
	w.finish("grow")
	var woken keys
	s := wiring.NewSource(w.r.Reconcilers, &woken)
	s.Leading.Store(true)
	s.Event(nil, w.pod(1))
	require.NotContains(t, woken, key{kindResize, "db", "grow"}, "it is the one that was resized")
	w.madeAnew(1)
	s.Event(nil, w.pod(1))
	require.Contains(t, woken, key{kindResize, "db", "grow"})
}
