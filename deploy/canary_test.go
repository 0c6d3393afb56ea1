package deploy

import (
	"testing"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	rbacv1 "k8s.io/api/rbac/v1"
)

func TestTheChartRendersTheCanaryComponent(t *testing.T) {
	for version, components := range map[string]string{
		"v1.30.0": "",
		"v1.16.0": ", ../components/before-1.30, ../components/before-1.30/controller, ../components/before-1.21, " +
			"../components/before-1.19",
	} {
		got, err := chartFor(t, version, "mooring-system", map[string]any{"canary": map[string]any{"enabled": true}})
		require.NoError(t, err)
		requireSameObjects(t, overlay(t, "../components/canary"+components), got)
	}
}

func TestTheCanaryIsUnprivilegedAndGetsOnlyNamedSecrets(t *testing.T) {
	all := own(t, "components: [../components/canary, ../components/openshift, ../components/pod-security-policy]\n")
	pod := find[*appsv1.Deployment](t, all, "Deployment mooring-canary").Spec.Template.Spec
	require.False(t, pod.HostNetwork)
	require.True(t, *pod.SecurityContext.RunAsNonRoot)
	require.Empty(t, pod.Volumes)
	for _, rule := range find[*rbacv1.ClusterRole](t, all, "ClusterRole mooring-canary").Rules {
		require.NotContains(t, rule.Resources, "secrets")
	}

	account := rbacv1.Subject{Kind: "ServiceAccount", Name: pod.ServiceAccountName, Namespace: "mooring-system"}
	for _, name := range []string{"mooring-controller-scc", "mooring-controller-pod-security"} {
		require.Contains(t, find[*rbacv1.RoleBinding](t, all, "RoleBinding "+name).Subjects, account)
	}
	grant := split(t, []byte(read(t, "canary/role.yaml")))
	require.Equal(t, []rbacv1.Subject{account}, find[*rbacv1.RoleBinding](t, grant, "RoleBinding mooring-canary").Subjects)
	require.Equal(t, []rbacv1.PolicyRule{{
		APIGroups: []string{""}, Resources: []string{"secrets"}, ResourceNames: []string{"orders-canary"}, Verbs: []string{"get"},
	}}, find[*rbacv1.Role](t, grant, "Role mooring-canary").Rules)
}
