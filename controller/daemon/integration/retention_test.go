package integration

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/cmd/test/kit/fixture"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/retention"
)

// generated returns the metadata of an object that the plugin created years ago.
func (w *world) generated(name string) metav1.ObjectMeta {
	return metav1.ObjectMeta{
		Namespace: "db", Name: name, GenerateName: "x-", UID: types.UID(name), Annotations: map[string]string{},
		CreationTimestamp: metav1.NewTime(w.clock.AddDate(-3, 0, 0)),
	}
}

func (w *world) storeWithStatus(o client.Object) {
	withStatus := o.DeepCopyObject().(client.Object)
	require.NoError(w, w.kube.Create(w.Context(), o))

	withStatus.SetResourceVersion(o.GetResourceVersion())
	require.NoError(w, w.kube.Status().Update(w.Context(), withStatus))
}

func (w *world) existsAfterDays(days int, o client.Object) bool {
	w.clock = w.clock.AddDate(0, 0, days)
	require.NoError(w, w.r.Retention.Collect(w.Context()))

	err := w.kube.Get(w.Context(), client.ObjectKeyFromObject(o), o)
	require.NoError(w, client.IgnoreNotFound(err))
	return err == nil
}

func (w *world) archivedDrill(name string) *v1alpha1.ChaosExperiment {
	e := fixture.Experiment(w.clock)
	e.ObjectMeta = w.generated(name)
	e.Status.Phase = v1alpha1.ExperimentRecovered
	e.Status.Targets = []v1alpha1.ChaosTargetStatus{{Pod: "pg-1", FaultUID: "f"}}
	e.Status.ReportURL = "s3://reports/drill.html"
	return e
}

func TestWhichExperimentsExpire(t *testing.T) {
	type experiment = v1alpha1.ChaosExperiment

	for name, c := range map[string]struct {
		change  func(*experiment)
		expires bool
	}{
		"an archived drill": {func(*experiment) {}, true},
		"a rejected one":    {func(e *experiment) { e.Status = v1alpha1.ChaosExperimentStatus{Phase: v1alpha1.ExperimentRefused} }, true},
		"the only report":   {func(e *experiment) { e.Status.ReportURL = "" }, false},
		"an unfinished one": {func(e *experiment) { e.Status.Phase = v1alpha1.ExperimentActive }, false},
		"a chosen name":     {func(e *experiment) { e.GenerateName = "" }, false},
		"an applied one":    {func(e *experiment) { e.Annotations[corev1.LastAppliedConfigAnnotation] = "{}" }, false},
		"one of Flux":       {func(e *experiment) { e.Labels = map[string]string{"kustomize.toolkit.fluxcd.io/name": "db"} }, false},
		"an exported copy":  {func(e *experiment) { e.Annotations[kube.UIDAnnotation] = "other" }, false},
		"a kept one":        {func(e *experiment) { e.Annotations[retention.KeepAnnotation] = "yes" }, false},
		"a schedule's run":  {func(e *experiment) { e.OwnerReferences = []metav1.OwnerReference{{Kind: "ChaosSchedule"}} }, false},
		"a released name": {func(e *experiment) {
			e.GenerateName = ""
			e.Annotations[retention.KeepAnnotation] = "false"
		}, true},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			e := w.archivedDrill("drill")
			c.change(e)
			w.storeWithStatus(e)

			require.True(t, w.existsAfterDays(0, e), "an upgrade deletes nothing")
			require.True(t, w.existsAfterDays(399, e))
			require.Equal(t, !c.expires, w.existsAfterDays(1, e))
		})
	}
}

func TestAWorkflowExpiresOnlyWithTheReportsOfItsExperiments(t *testing.T) {
	w := newWorld(t)
	workflow := &v1alpha1.ChaosWorkflow{ObjectMeta: w.generated("drill")}
	workflow.Status.Phase = v1alpha1.WorkflowAborted
	workflow.Status.ReportURL = "s3://reports/drill.html"
	w.storeWithStatus(workflow)

	step := w.archivedDrill("step")
	step.OwnerReferences = []metav1.OwnerReference{*metav1.NewControllerRef(workflow, v1alpha1.GroupVersion().WithKind("ChaosWorkflow"))}
	step.Status.ReportURL = ""
	w.storeWithStatus(step)

	require.True(t, w.existsAfterDays(0, workflow))
	require.True(t, w.existsAfterDays(500, workflow))

	w.configured(v1alpha1.ChaosConfig{})
	c := w.configObject()
	c.Spec.Retention = v1alpha1.RetentionConfig{Days: new(int32(600)), DeleteUnarchived: true}
	w.update(c)

	require.True(t, w.existsAfterDays(0, workflow), "a longer period also protects what has already finished")
	require.False(t, w.existsAfterDays(100, workflow))
}

func TestTheResizesThatASizeDependsOnDoNotExpire(t *testing.T) {
	w := newWorld(t)
	size := resource.MustParse("2")

	resized := func(name, podUID string, resources v1alpha1.ResizeResources) *v1alpha1.InstanceResize {
		w.after(time.Hour)
		z := &v1alpha1.InstanceResize{ObjectMeta: w.generated(name)}
		z.Spec.Target.Policy = "pg"
		z.Spec.Resources = resources
		z.Status.Phase = v1alpha1.ResizeDone
		z.Status.Targets = []v1alpha1.ResizeTargetStatus{
			{Pod: "pg-1", UID: podUID, State: crdtypes.TargetVerified, FinishedAt: kube.MicroTime(w.clock)},
		}
		w.storeWithStatus(z)
		return z
	}

	running := string(w.pod(1).UID)
	memory := v1alpha1.ResizeResources{Memory: &size}
	stays := map[*v1alpha1.InstanceResize]bool{}
	stays[resized("of-an-earlier-pod", "gone", memory)] = false
	stays[resized("last-cpu", "gone", v1alpha1.ResizeResources{CPU: &size})] = true
	stays[resized("first", running, memory)] = true
	stays[resized("between", running, memory)] = false
	stays[resized("last", running, memory)] = true

	require.NoError(t, w.r.Retention.Collect(t.Context()))
	for z, want := range stays {
		require.Equal(t, want, w.existsAfterDays(400, z), z.Name)
	}

	require.NoError(t, w.kube.Delete(t.Context(), w.pod(1)))
	require.NoError(t, w.kube.Delete(t.Context(), fixture.Policy()))
	for z := range stays {
		require.False(t, w.existsAfterDays(0, z), z.Name)
	}
}
