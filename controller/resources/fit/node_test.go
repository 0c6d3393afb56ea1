package fit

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
		var node corev1.Node
		var pods []corev1.Pod
		require.NoError(t, yaml.Unmarshal([]byte("status: {allocatable: {cpu: 16}}"), &node))
		require.NoError(t, yaml.Unmarshal([]byte(`
- {spec: {containers: [{name: server, resources: {requests: {cpu: 4}}}]}, status: `+status+`}
- {spec: {containers: [{name: server, resources: {requests: {cpu: 10}}}]}}`), &pods))
		n := NewNode(&node)
		for i := range pods {
			n.Add(NewPod(&pods[i]))
		}
		require.Equal(t, want, n.Unrequested(corev1.ResourceCPU), status)
	}
}
