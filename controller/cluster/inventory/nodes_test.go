package inventory

import (
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/mooring-dev/mooring/agent/node/pool"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func TestAgentCauseOmitsTheOperation(t *testing.T) {
	for message, want := range map[string]string{
		`resize "db/pg-1/server": 600Mi is in use`:        "600Mi is in use",
		`fault "f-1": delay: must be positive`:            "delay: must be positive",
		`prepare freeze on "db/pg-1/server": not allowed`: "not allowed",
		`open "/data": permission denied`:                 `open "/data": permission denied`,
		`blocked by fault "f-2": still active`:            `blocked by fault "f-2": still active`,
	} {
		require.Equal(t, want, AgentCause(status.Error(codes.FailedPrecondition, message)))
	}
}

func TestAgentsKnowEachDensity(t *testing.T) {
	var classes []string
	for _, c := range pool.Classes() {
		classes = append(classes, c.Name)
	}
	var told []string
	for _, d := range []v1alpha1.Density{v1alpha1.Dedicated, v1alpha1.Standard, v1alpha1.ReplicaHeavy, v1alpha1.Dense} {
		told = append(told, PoolThresholds(&v1alpha1.NodePool{Spec: v1alpha1.NodePoolSpec{Density: d}}).GetClass())
	}
	require.Equal(t, classes, told)
}
