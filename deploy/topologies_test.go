package deploy

import (
	"testing"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	rbacv1 "k8s.io/api/rbac/v1"
)

func TestNodeTopologiesNeedOneFlagAndOneRule(t *testing.T) {
	const (
		deployment = "Deployment mooring-controller"
		role       = "ClusterRole mooring-controller"
	)
	all := overlay(t, "../components/node-topologies")
	byChart, err := chart(t, "mooring-system", map[string]any{"controller": map[string]any{"nodeTopologies": true}})
	require.NoError(t, err)
	want := byName(kustomize(t, "base"))
	have := byName(all)
	for name, o := range byName(byChart) {
		require.Equal(t, have[name], o, name)
		if name != deployment && name != role {
			require.Equal(t, want[name], o, name)
		}
	}

	flag := "--node-topologies"
	require.True(t, flags(t, "../cmd/mooring-controller")[flag[2:]])
	args := find[*appsv1.Deployment](t, kustomize(t, "base"), deployment).Spec.Template.Spec.Containers[0].Args
	require.NotContains(t, args, flag)
	require.Equal(t, append(args, flag), find[*appsv1.Deployment](t, all, deployment).Spec.Template.Spec.Containers[0].Args)
	before := find[*rbacv1.ClusterRole](t, kustomize(t, "base"), role).Rules
	require.Equal(t, append(before, rbacv1.PolicyRule{
		APIGroups: []string{"topology.node.k8s.io"},
		Resources: []string{"noderesourcetopologies"},
		Verbs:     []string{"list", "create", "patch", "delete"},
	}), find[*rbacv1.ClusterRole](t, all, role).Rules)
}
