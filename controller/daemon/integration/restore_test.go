package integration

import (
	"testing"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// oneOfEachKind creates an experiment, a resize and a workflow, changes their metadata, and reconciles them.
func oneOfEachKind(t *testing.T, change func(client.Object)) (*world, func() []client.Object) {
	w := newWorld(t)
	newKubelets(w)
	w.experiment()
	w.newResize()
	w.workflow(approvedSteps)
	all := func() []client.Object { return []client.Object{w.lag(), w.resized("grow"), w.payday()} }
	for _, o := range all() {
		change(o)
		w.update(o)
	}

	w.chaos("lag")
	w.resizeTurn("grow")
	w.march()
	return w, all
}

func TestRestoredWorkDoesNotRun(t *testing.T) {
	for _, restored := range []func(client.Object){
		func(o client.Object) { o.SetAnnotations(map[string]string{kube.UIDAnnotation: "earlier"}) },
		func(o client.Object) { o.SetLabels(map[string]string{"velero.io/restore-name": "monday"}) },
	} {
		w, _ := oneOfEachKind(t, restored)
		requireCondition(t, w.lag().Status.Conditions, v1alpha1.TargetsResolved, metav1.ConditionFalse, "Restored")
		requireCondition(t, w.resized("grow").Status.Conditions, v1alpha1.ResizeAccepted, metav1.ConditionFalse, "Restored")
		requireCondition(t, w.payday().Status.Conditions, v1alpha1.WorkflowComplete, metav1.ConditionFalse, "Restored")
		require.Empty(t, w.agents.calls)
	}
}

func TestNewAndEarlierWorkIsMarked(t *testing.T) {
	w, all := oneOfEachKind(t, func(client.Object) {})
	for range 2 {
		for _, o := range all() {
			require.Equal(t, map[string]string{kube.UIDAnnotation: string(o.GetUID())}, o.GetAnnotations())
			o.SetAnnotations(nil)
			w.update(o)
		}
		w.r.MarkOriginals(t.Context())
	}
}
