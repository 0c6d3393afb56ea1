package chaos_test

import (
	"testing"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/mooring-dev/mooring/cmd/mooringctl/kube/internal/plugintest"
	"github.com/mooring-dev/mooring/controller/v1alpha1"
)

func TestHaltSetsTheSwitchAndWaits(t *testing.T) {
	c := plugintest.NewCluster(t, interceptor.Funcs{})
	out, _, err := c.Run(t.Context(), "chaos", "halt", "--timeout", "100ms")
	require.Equal(t, 3, plugintest.ExitStatus(err), "nobody carries it out: %v", err)
	require.Contains(t, out, "kill switch is on")
	var x v1alpha1.MooringConfig
	require.NoError(t, c.Get(t.Context(), client.ObjectKey{Name: v1alpha1.ConfigName}, &x))
	require.True(t, x.Spec.Chaos.Halt)
	out, _, err = c.Run(t.Context(), "status")
	require.NoError(t, err)
	require.Contains(t, out, "halted in the whole cluster")

	x.Status.Conditions = []metav1.Condition{{Type: v1alpha1.Halted, Status: metav1.ConditionTrue, Reason: "Halted", Message: "no active faults"}}
	require.NoError(t, c.Update(t.Context(), &x))
	out, _, err = c.Run(t.Context(), "chaos", "halt")
	require.NoError(t, err)
	require.Contains(t, out, "no active faults")

	_, _, err = c.Run(t.Context(), "chaos", "halt", "--off")
	require.NoError(t, err)
	require.NoError(t, c.Get(t.Context(), client.ObjectKey{Name: v1alpha1.ConfigName}, &x))
	require.False(t, x.Spec.Chaos.Halt)
}
