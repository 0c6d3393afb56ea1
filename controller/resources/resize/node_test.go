package resize

import (
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"
)

// An older agent has sent the shares of 8 CPUs to the runtime, for a pod that requests 4.
func TestNodeCountsTheRequestsThatTheKubeletReports(t *testing.T) {
	for status, want := range map[string]int64{
		"{}": 2000,
		"{containerStatuses: [{name: server, allocatedResources: {cpu: 4}, resources: {requests: {cpu: 4}, limits: {cpu: 8}}}]}": 2000,
		"{containerStatuses: [{name: server, allocatedResources: {cpu: 4}, resources: {requests: {cpu: 8}, limits: {cpu: 8}}}]}": 0,
		"{allocatedResources: {cpu: 4}, resources: {requests: {cpu: 5}}}":                                                        1000,
	} {
		var n node
		require.NoError(t, yaml.Unmarshal([]byte("status: {allocatable: {cpu: 16}}"), &n.Node))
		require.NoError(t, yaml.Unmarshal([]byte(`
- {spec: {containers: [{name: server, resources: {requests: {cpu: 4}}}]}, status: `+status+`}
- {spec: {containers: [{name: server, resources: {requests: {cpu: 10}}}]}}`), &n.pods))
		free, _ := n.free(corev1.ResourceCPU)
		require.Equal(t, want, free, status)
	}
}
