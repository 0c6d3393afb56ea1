package get_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/plugintest"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func TestInstancesShowsWantedSizes(t *testing.T) {
	p := plugintest.Policy()
	p.Status.Autoscale = []v1alpha1.AutoscaleStatus{{
		Pod: "orders-0", VolumeFullAt: new(metav1.Date(2027, 1, 2, 3, 0, 0, 0, time.UTC)),
		Volume: &v1alpha1.ScalingStatus{Reason: "Steady", Evidence: "40% is free"},
		CPU: &v1alpha1.ScalingStatus{
			Current: new(resource.MustParse("1")), Wanted: new(resource.MustParse("4")),
			Reason: "Throttled", Evidence: "60% was throttled", Obstacle: "ExceedsQuota", Message: "ask for more",
		},
	}}
	out, _, err := plugintest.NewCluster(t, interceptor.Funcs{}, p).Run(t.Context(), "instances")
	require.NoError(t, err)
	require.Regexp(t, `orders-0 +cpu +1 +4 +Throttled +60% was throttled +ExceedsQuota: ask for more`, out)
	require.Contains(t, out, "40% is free; full at 2027-01-02T03:00:00Z")
}
