package deploy

import (
	"testing"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
)

func TestExtenderMatchesInHelmAndKustomize(t *testing.T) {
	all := overlay(t, "../components/extender")
	byChart, err := chart(t, "mooring-system", map[string]any{"controller": map[string]any{"extender": true}})
	require.NoError(t, err)
	have := byName(all)
	for name, o := range byName(byChart) {
		require.Equal(t, have[name], o, name)
	}

	require.Contains(t, byName(byChart), "Service mooring-extender")
	require.Len(t, have, len(kustomize(t, "base"))+1)
	args := find[*appsv1.Deployment](t, all, "Deployment mooring-controller").Spec.Template.Spec.Containers[0].Args
	require.Subset(t, args, []string{"--extender=:9755", "--extender-tls-dir=/etc/mooring/extender"})
	known := flags(t, "../cmd/mooring-controller")
	require.True(t, known["extender"] && known["extender-tls-dir"])
}
