package chaos_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/plugintest"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func TestRunSetsTheStartTimeAndAllowsAWiderOutage(t *testing.T) {
	c := plugintest.NewCluster(t, interceptor.Funcs{})
	run := func(at string) error {
		_, _, err := c.Run(t.Context(), "chaos", "run", "--name", "x", "--policy", "orders", "--fault", "freeze", "--duration", "2s",
			"--allow-wider-outage", "--start-at", at)
		return err
	}
	for _, at := range []string{"22:00", "2099-03-06T22:00:00", "2020-03-06T22:00:00Z"} {
		require.ErrorContains(t, run(at), "specify a future time with its UTC offset", at)
	}

	require.NoError(t, run("2099-03-06T22:00:00+01:00"))
	var x v1alpha1.ChaosExperiment
	require.NoError(t, c.Get(t.Context(), client.ObjectKey{Namespace: "shop", Name: "x"}, &x))
	require.Equal(t, time.Date(2099, 3, 6, 21, 0, 0, 0, time.UTC), x.Spec.StartAt.UTC())
	require.True(t, x.Spec.AllowWiderOutage)
}
