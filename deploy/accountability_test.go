package deploy

import (
	"testing"

	"github.com/stretchr/testify/require"
	"helm.sh/helm/v3/pkg/chartutil"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
)

func TestTheChartRecordsUsersByDefault(t *testing.T) {
	defaults, err := chartutil.ReadValuesFile("helm/mooring/values.yaml")
	require.NoError(t, err)
	all, err := chart(t, "mooring-system", defaults)
	require.NoError(t, err)
	requireSameObjects(t, overlay(t, "../components/record-users"), all)
	const name = "ValidatingWebhookConfiguration mooring-users"
	for _, w := range find[*admissionregistrationv1.ValidatingWebhookConfiguration](t, all, name).Webhooks {
		require.Equal(t, admissionregistrationv1.Ignore, *w.FailurePolicy, "a halt must not depend on the controller")
		require.EqualValues(t, 2, *w.TimeoutSeconds)
	}
}

func TestSecureMetricsAreTheSameInChartAndComponent(t *testing.T) {
	enabled := map[string]any{"enabled": true}
	all, err := chart(t, "mooring-system",
		map[string]any{"secureMetrics": true, "serviceMonitor": enabled, "prometheusRule": enabled})
	require.NoError(t, err)
	requireSameObjects(t, overlay(t, "../components/monitoring, ../components/secure-metrics"), all)
}
