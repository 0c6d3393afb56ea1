package deploy

import (
	"testing"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
)

func TestSocketLoginsAreOptIn(t *testing.T) {
	const agent = "DaemonSet mooring-agent"
	all := overlay(t, "../components/socket-logins")
	byChart, err := chart(t, "mooring-system", map[string]any{"agent": map[string]any{"socketLogins": true}})
	require.NoError(t, err)
	have := byName(all)
	for name, o := range byName(byChart) {
		require.Equal(t, have[name], o, name)
	}

	before := find[*appsv1.DaemonSet](t, kustomize(t, "base"), agent)
	capabilities := before.Spec.Template.Spec.Containers[0].SecurityContext.Capabilities
	require.NotContains(t, capabilities.Add, corev1.Capability("SETUID"))
	capabilities.Add = append(capabilities.Add, "SETUID")
	require.Equal(t, before, find[*appsv1.DaemonSet](t, all, agent), "and nothing else")
}
