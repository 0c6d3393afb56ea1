package deploy

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
)

// TestTheChartRendersTheBase extends this to the chart.
func TestTheSizingTableHasTheShippedResources(t *testing.T) {
	controller := find[*appsv1.Deployment](t, kustomize(t, "base"), "Deployment mooring-controller")
	requests := controller.Spec.Template.Spec.Containers[0].Resources.Requests
	limits := controller.Spec.Template.Spec.Containers[0].Resources.Limits

	row := fmt.Sprintf("| 1,000 | 33,000 | 5,000 | %s | %s | %s | %s |", requests.Cpu(), requests.Memory(), limits.Cpu(), limits.Memory())
	require.Contains(t, read(t, "../docs/reference/installation.md"), row)
}
