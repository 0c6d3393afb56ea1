package chaos_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/plugintest"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func TestRerunCopiesOnlyTheSpec(t *testing.T) {
	past := plugintest.Experiment("past")
	past.Spec.Guards = []v1alpha1.Guard{{GuardLimit: crdtypes.GuardLimit{MaxErrors: "2%"}}}
	want := *past.Spec.DeepCopy()
	past.Spec.Abort = true
	past.Spec.Suspend = true
	past.Spec.StartAt = new(metav1.Unix(1, 0))
	past.Labels = map[string]string{"schedule": "nightly"}
	past.Annotations = map[string]string{"ticket": "7"}
	past.Finalizers = []string{"mooring.dev/fault"}
	past.OwnerReferences = []metav1.OwnerReference{{Kind: "ChaosSchedule", Name: "nightly"}}
	past.Status = v1alpha1.ChaosExperimentStatus{Phase: v1alpha1.ExperimentAborted, RequestedBy: "olga"}
	generated := past.DeepCopy()
	generated.Name = "freeze-abcde"
	generated.GenerateName = "freeze-"
	var created *v1alpha1.ChaosExperiment
	c := plugintest.NewCluster(t,
		interceptor.Funcs{Create: func(_ context.Context, _ client.WithWatch, o client.Object, _ ...client.CreateOption) error {
			created = o.(*v1alpha1.ChaosExperiment).DeepCopy()
			return nil
		}}, past, generated)
	for _, tc := range []struct {
		args []string
		meta metav1.ObjectMeta
	}{
		{[]string{"past"}, metav1.ObjectMeta{Namespace: "shop", GenerateName: "past-"}},
		{[]string{"past", "--name", "again"}, metav1.ObjectMeta{Namespace: "shop", Name: "again"}},
		{[]string{"freeze-abcde"}, metav1.ObjectMeta{Namespace: "shop", GenerateName: "freeze-"}},
	} {
		_, _, err := c.Run(t.Context(), append([]string{"chaos", "rerun"}, tc.args...)...)
		require.NoError(t, err)
		require.Equal(t, &v1alpha1.ChaosExperiment{ObjectMeta: tc.meta, Spec: want}, created)
	}
}

func TestRerunOfADryRunInjectsNoFault(t *testing.T) {
	past := plugintest.Experiment("past")
	past.Spec.DryRun = true
	past.Status.Phase = v1alpha1.ExperimentDryRun
	out, _, err := plugintest.NewCluster(t, plugintest.Controller(t, past.Status), past).Run(t.Context(), "chaos", "rerun", "past",
		"-o", "yaml")
	require.NoError(t, err)
	require.Contains(t, out, "dryRun: true")
}

func TestRerunErrors(t *testing.T) {
	active := plugintest.Experiment("active")
	newer := plugintest.Experiment("newer")
	past := plugintest.Experiment("past")
	active.Status.Phase = v1alpha1.ExperimentActive
	newer.Status.Phase = v1alpha1.ExperimentRecovered
	past.Status.Phase = v1alpha1.ExperimentRecovered
	hooks := plugintest.Controller(t, plugintest.ExperimentStatus(v1alpha1.ExperimentRefused))
	hooks.Get = func(ctx context.Context, w client.WithWatch, key client.ObjectKey, o client.Object, _ ...client.GetOption) error {
		if err := w.Get(ctx, key, o); err != nil || key.Name != "newer" {
			return err
		}
		return unstructured.SetNestedField(o.(*unstructured.Unstructured).Object, true, "spec", "newGuard")
	}
	c := plugintest.NewCluster(t, hooks, active, newer, past)
	for name, message := range map[string]string{
		"ghost":  `"ghost" in namespace "shop"`,
		"active": "experiment active is still Active: run `kubectl mooring wait experiment active -n shop` first",
		"newer":  `unknown field "newGuard"; upgrade this CLI`,
		"past":   "ended as Refused",
	} {
		_, _, err := c.Run(t.Context(), "chaos", "rerun", name, "--watch")
		require.ErrorContains(t, err, message)
		require.Equal(t, 1, plugintest.ExitStatus(err))
	}
}
