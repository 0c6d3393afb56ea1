package deploy

import (
	"testing"

	"github.com/stretchr/testify/require"
	rbacv1 "k8s.io/api/rbac/v1"
)

func TestPodKillIsOptIn(t *testing.T) {
	want := byName(split(t, []byte(read(t, "podkill/role.yaml"))))
	require.Len(t, want, 2)
	without, err := chart(t, "mooring-system", nil)
	require.NoError(t, err)
	all, err := chart(t, "mooring-system", map[string]any{"controller": map[string]any{"podKillNamespaces": []any{"shop"}}})
	require.NoError(t, err)
	require.Len(t, all, len(without)+2)
	have := byName(all)
	for name, o := range want {
		typed(t, o)
		require.Equal(t, o, have[name], name)
	}

	role := find[*rbacv1.Role](t, all, "Role mooring-pod-kill")
	require.Equal(t, []rbacv1.PolicyRule{{APIGroups: []string{""}, Resources: []string{"pods"}, Verbs: []string{"delete"}}}, role.Rules)
	binding := find[*rbacv1.RoleBinding](t, all, "RoleBinding mooring-pod-kill")
	require.Equal(t, find[*rbacv1.RoleBinding](t, all, "RoleBinding mooring-controller").Subjects, binding.Subjects)
	require.Equal(t, role.Name, binding.RoleRef.Name)
}
