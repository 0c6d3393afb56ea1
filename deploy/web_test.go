package deploy

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	appsv1 "k8s.io/api/apps/v1"
	networkingv1 "k8s.io/api/networking/v1"
	rbacv1 "k8s.io/api/rbac/v1"
)

func TestThePageNeedsOneFlagAndTwoRules(t *testing.T) {
	const (
		deployment = "Deployment mooring-controller"
		role       = "ClusterRole mooring-controller"
	)
	all := overlay(t, "../components/page")
	byChart, err := chart(t, "mooring-system", map[string]any{"controller": map[string]any{"page": true}})
	require.NoError(t, err)
	want := byName(kustomize(t, "base"))
	have := byName(all)
	for name, o := range byName(byChart) {
		require.Equal(t, have[name], o, name)
		if name != deployment && name != role {
			require.Equal(t, want[name], o, name)
		}
	}

	const flag = "--page=127.0.0.1:9753"
	name, _, _ := strings.Cut(flag[2:], "=")
	require.True(t, flags(t, "../cmd/mooring-controller")[name])
	args := find[*appsv1.Deployment](t, kustomize(t, "base"), deployment).Spec.Template.Spec.Containers[0].Args
	require.Equal(t, append(args, flag), find[*appsv1.Deployment](t, all, deployment).Spec.Template.Spec.Containers[0].Args)
	before := find[*rbacv1.ClusterRole](t, kustomize(t, "base"), role).Rules
	require.Equal(t, append(before,
		rbacv1.PolicyRule{APIGroups: []string{"authentication.k8s.io"}, Resources: []string{"tokenreviews"}, Verbs: []string{"create"}},
		rbacv1.PolicyRule{
			APIGroups: []string{"authorization.k8s.io"},
			Resources: []string{"subjectaccessreviews"},
			Verbs:     []string{"create"},
		},
	), find[*rbacv1.ClusterRole](t, all, role).Rules)
}

func TestPrometheusNeedsOneFlagAndOnePort(t *testing.T) {
	const (
		deployment = "Deployment mooring-controller"
		network    = "NetworkPolicy mooring-controller"
	)
	all := overlay(t, "../components/prometheus-guards")
	byChart, err := chart(t, "mooring-system",
		map[string]any{"controller": map[string]any{"prometheus": "http://prometheus-operated.monitoring:9090"}})
	require.NoError(t, err)
	want := byName(kustomize(t, "base"))
	have := byName(all)
	for name, o := range byName(byChart) {
		require.Equal(t, have[name], o, name)
		if name != deployment && name != network {
			require.Equal(t, want[name], o, name)
		}
	}

	args := find[*appsv1.Deployment](t, all, deployment).Spec.Template.Spec.Containers[0].Args
	require.Equal(t, "--prometheus=http://prometheus-operated.monitoring:9090", args[len(args)-1])
	require.True(t, flags(t, "../cmd/mooring-controller")["prometheus"])
	ports := find[*networkingv1.NetworkPolicy](t, all, network).Spec.Egress[0].Ports
	require.EqualValues(t, 9090, ports[len(ports)-1].Port.IntVal)
}

// TestWebhookFailsOpen compares both ways to install it, too.
func TestWebhookFailsOpen(t *testing.T) {
	all := overlay(t, "../components/webhook")
	byChart, err := chart(t, "mooring-system", map[string]any{"controller": map[string]any{"webhook": true}})
	require.NoError(t, err)
	have := byName(all)
	want := byName(kustomize(t, "base"))
	changed := []string{
		"Deployment mooring-controller", "NetworkPolicy mooring-controller", "ClusterRole mooring-controller", "Role mooring-controller",
	}
	for name, o := range byName(byChart) {
		require.Equal(t, have[name], o, name)
		if want[name] != nil && !slices.Contains(changed, name) {
			require.Equal(t, want[name], o, name)
		}
	}

	require.Len(t, have, len(want)+2)
	args := find[*appsv1.Deployment](t, all, "Deployment mooring-controller").Spec.Template.Spec.Containers[0].Args
	require.Equal(t, "--webhook=:9754", args[len(args)-1])
	require.True(t, flags(t, "../cmd/mooring-controller")["webhook"])
	for _, w := range find[*admissionregistrationv1.ValidatingWebhookConfiguration](t, all,
		"ValidatingWebhookConfiguration mooring-webhook").Webhooks {
		require.Equal(t, admissionregistrationv1.Ignore, *w.FailurePolicy)
		require.Equal(t, admissionregistrationv1.SideEffectClassNone, *w.SideEffects)
		for _, r := range w.Rules {
			require.Equal(t, []string{"mooring.dev"}, r.APIGroups, "nobody else's objects wait for a controller")
		}
	}
}
