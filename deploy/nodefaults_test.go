package deploy

import (
	"testing"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
)

func TestNodeFaultsAreOptIn(t *testing.T) {
	const agent = "DaemonSet mooring-agent"
	all := overlay(t, "../components/node-faults")
	byChart, err := chart(t, "mooring-system", map[string]any{"agent": map[string]any{"nodeFaults": []any{"node-isolate", "node-restart"}}})
	require.NoError(t, err)
	want := byName(kustomize(t, "base"))
	have := byName(all)
	for name, o := range byName(byChart) {
		require.Equal(t, have[name], o, name)
		if name != agent {
			require.Equal(t, want[name], o, name)
		}
	}

	before := find[*appsv1.DaemonSet](t, kustomize(t, "base"), agent).Spec.Template.Spec.Containers[0]
	after := find[*appsv1.DaemonSet](t, all, agent).Spec.Template.Spec.Containers[0]
	for _, flag := range after.Args[len(before.Args):] {
		require.Regexp(t, "^--(node-faults|sys-root)=", flag)
	}

	require.True(t, flags(t, "../cmd/mooring-agent")["node-faults"])
	require.Equal(t, append(before.SecurityContext.Capabilities.Add, corev1.Capability("SYS_BOOT")), after.SecurityContext.Capabilities.Add)
	require.False(t, *after.SecurityContext.Privileged)
}
