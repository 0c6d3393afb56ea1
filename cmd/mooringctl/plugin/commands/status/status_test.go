package status_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/plugintest"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func TestStatusShowsEverythingOnOneScreen(t *testing.T) {
	live := plugintest.Experiment("live")
	live.Status.Phase = v1alpha1.ExperimentActive
	over := plugintest.Experiment("over")
	over.Status.Phase = v1alpha1.ExperimentRecovered
	objects := append(plugintest.SystemObjects(), plugintest.Policy(), live, over,
		&v1alpha1.InstanceResize{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "grow"}})
	out, _, err := plugintest.NewCluster(t, interceptor.Funcs{}, objects...).Run(t.Context(), "status")
	require.NoError(t, err)
	for _, says := range []string{
		"leader mooring-controller-a", "1 of 3 ready", "v0.2.0", "CrashLoopBackOff back-off", "AgentMissing: 1 of 2", "live", "grow",
	} {
		require.Contains(t, out, says)
	}
	require.NotContains(t, out, " over ")
}

func TestStatusSaysWhenNobodyLeads(t *testing.T) {
	objects := plugintest.SystemObjects()
	lease, ok := objects[3].(*coordinationv1.Lease)
	require.True(t, ok)
	lease.Spec.RenewTime = &metav1.MicroTime{Time: time.Now().Add(-time.Minute)}
	out, _, err := plugintest.NewCluster(t, interceptor.Funcs{}, objects...).Run(t.Context(), "status")
	require.NoError(t, err)
	require.Contains(t, out, "no leader: mooring-controller-a has not renewed the lease")
}

func TestStatusWithDatabaseAccessOnly(t *testing.T) {
	c := plugintest.NewCluster(t,
		interceptor.Funcs{List: func(ctx context.Context, w client.WithWatch, l client.ObjectList, o ...client.ListOption) error {
			if _, pods := l.(*corev1.PodList); pods {
				return plugintest.Forbidden("", "pods", "list")
			}
			return w.List(ctx, l, o...)
		}}, plugintest.Policy())
	out, errs, err := c.Run(t.Context(), "status")
	require.NoError(t, err)
	require.Contains(t, out, "orders")
	require.Contains(t, errs, "mooring-doctor")
}
