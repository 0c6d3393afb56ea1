package experiment

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/mooring-dev/mooring/cmd/test/kit/fixture"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func TestStoredZeroGracePeriodBecomesOneSecond(t *testing.T) {
	pod := fixture.Pod(1)
	api := fixture.Client(pod)
	var deletions []client.DeleteOptions
	api.Client = interceptor.NewClient(api.Client.(client.WithWatch), interceptor.Funcs{
		Delete: func(ctx context.Context, c client.WithWatch, o client.Object, opts ...client.DeleteOption) error {
			deletions = append(deletions, *new(client.DeleteOptions).ApplyOptions(opts))
			return c.Delete(ctx, o, opts...)
		},
	})
	e := fixture.Experiment(time.Now())
	e.Spec.Fault = v1alpha1.Fault{PodKill: &v1alpha1.PodKill{GracePeriodSeconds: new(int64)}}
	require.NoError(t, deletePod(t.Context(), api, e, &v1alpha1.ChaosTargetStatus{Pod: pod.Name, UID: string(pod.UID)}, false))
	require.Len(t, deletions, 1)
	require.Empty(t, deletions[0].DryRun)
	require.EqualValues(t, 1, *deletions[0].GracePeriodSeconds)
	require.Equal(t, pod.UID, *deletions[0].Preconditions.UID)
}
