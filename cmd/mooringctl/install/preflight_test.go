package install

import (
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
)

func TestTalosHasNoNodeFaults(t *testing.T) {
	nodes := make([]corev1.Node, 2)
	nodes[0].Status.NodeInfo.OSImage = "Ubuntu 24.04 LTS"
	require.NoError(t, checkBootCapability(nodes))
	nodes[1].Name = "worker-2"
	nodes[1].Status.NodeInfo.OSImage = "Talos (v1.13.0)"
	require.ErrorContains(t, checkBootCapability(nodes), "node worker-2 runs Talos")
}
