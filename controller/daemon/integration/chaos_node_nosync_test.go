package integration

import (
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func TestARestartWithoutSyncNamesTheOtherPods(t *testing.T) {
	sync := false
	noSync := &v1alpha1.NodeFault{Sync: &sync, Accept: v1alpha1.Damage}
	run := func(t *testing.T, f v1alpha1.Fault, dryRun bool) v1alpha1.ChaosExperimentStatus {
		w := nodeWorld(t)
		require.NoError(t, w.kube.Create(t.Context(), &corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{Namespace: "logs", Name: "collector", UID: "collector"}, Spec: corev1.PodSpec{NodeName: "n1"},
		}))
		w.experiment(ofNode(f), func(e *v1alpha1.ChaosExperiment) { e.Spec.DryRun = dryRun })
		w.chaos("lag")
		return w.lag().Status
	}
	others := []string{"logs/collector", "shop/pg-1"}
	t.Run("in a dry run", func(t *testing.T) {
		status := run(t, v1alpha1.Fault{NodeRestart: noSync}, true)
		require.Equal(t, v1alpha1.ExperimentDryRun, status.Phase)
		require.Equal(t, others, status.Targets[0].OtherPods)
	})
	t.Run("in a real run", func(t *testing.T) {
		status := run(t, v1alpha1.Fault{NodeRestart: noSync}, false)
		require.Equal(t, others, status.Targets[0].OtherPods)
		require.Equal(t, "node-restart accept=damage sync=false", status.Fault)
	})
	t.Run("a restart with sync names none", func(t *testing.T) {
		status := run(t, restart(), true)
		require.Empty(t, status.Targets[0].OtherPods)
	})
	for message, f := range map[string]v1alpha1.Fault{
		"set accept=damage":        {NodeRestart: &v1alpha1.NodeFault{Sync: &sync}},
		`unknown parameter "sync"`: {NodePowerOff: noSync},
	} {
		t.Run(message, func(t *testing.T) {
			status := run(t, f, true)
			require.Equal(t, v1alpha1.ExperimentRefused, status.Phase)
			require.Contains(t, status.Conditions[0].Message, message)
		})
	}
}
