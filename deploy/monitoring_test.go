package deploy

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
)

// overlay renders the base with components, which are named as seen from an overlay, in a
// copy of this directory.
func overlay(t *testing.T, components string) []object {
	t.Helper()
	return own(t, "resources: [../base]\ncomponents: ["+components+"]\n")
}

// own renders a kustomization of a user's, in a directory beside the others.
func own(t *testing.T, kustomization string) []object {
	t.Helper()
	root := t.TempDir()
	for _, dir := range []string{"base", "crds", "components", "monitoring", "overlays", "uninstall"} {
		require.NoError(t, os.CopyFS(filepath.Join(root, dir), os.DirFS(dir)))
	}
	require.NoError(t, os.Mkdir(filepath.Join(root, "mine"), 0o755))
	require.NoError(t, os.WriteFile(filepath.Join(root, "mine/kustomization.yaml"), []byte(kustomization), 0o644))
	return renderOnce(kustomization, func() []object { return runKustomize(t, filepath.Join(root, "mine")) })
}

func TestMonitoringMatchesInHelmAndKustomize(t *testing.T) {
	all, err := chart(t, "mooring-system", map[string]any{
		"serviceMonitor": map[string]any{"enabled": true},
		"prometheusRule": map[string]any{"enabled": true},
		"dashboards":     map[string]any{"enabled": true},
	})
	require.NoError(t, err)
	want := byName(overlay(t, "../components/monitoring, ../monitoring/dashboards"))
	have := byName(all)
	found := 0
	for name, o := range want {
		kind := o.text("kind")
		if kind != "ConfigMap" && !foreign(o) {
			continue
		}

		found++
		require.Equal(t, o, have[name], name)
		require.Equal(t, "mooring", o.at("metadata", "labels").(map[string]any)["app.kubernetes.io/part-of"], name)
		if kind == "ConfigMap" {
			data := typed(t, o).(*corev1.ConfigMap)
			require.Equal(t, "1", data.Labels["grafana_dashboard"])
			for file, text := range data.Data {
				require.Equal(t, read(t, "monitoring/dashboards/"+file), text)
				require.Less(t, len(text), 250<<10, "kubectl apply could not keep its annotation")
			}
		}
	}

	require.Equal(t, len(files(t, "monitoring/dashboards", "*.json"))+3, found)
	require.NotEmpty(t, want["PrometheusRule mooring"].at("spec", "groups"))
	require.False(t, strings.Contains(read(t, "components/monitoring/rules.yaml"), "{{`"), "the object is not a template")
}

func TestMonitoringScrapesTheAgentsWithAToken(t *testing.T) {
	for name, c := range map[string]struct{ kustomization, tlsSetting string }{
		"with the controller": {"resources: [../base]\ncomponents: [../components/monitoring]\n", "ca"},
		"agents only": {
			"resources: [../overlays/agent-only]\ncomponents: [../components/monitoring, ../components/monitoring/agent-only]\n",
			"insecureSkipVerify",
		},
	} {
		all := own(t, c.kustomization)
		endpoints := byName(all)["ServiceMonitor mooring-agent"].at("spec", "endpoints").([]any)
		endpoint := object(endpoints[0].(map[string]any))
		require.Equal(t, "https", endpoint.text("scheme"), name)
		require.Contains(t, endpoint.at("tlsConfig"), c.tlsSetting, name)
		require.NotContains(t, endpoints[1], "bearerTokenSecret", "%s: no token is sent without TLS", name)

		token := find[*corev1.Secret](t, all, "Secret "+endpoint.text("bearerTokenSecret", "name"))
		binding := find[*rbacv1.ClusterRoleBinding](t, all, "ClusterRoleBinding mooring-metrics")
		require.Equal(t, binding.Subjects[0].Name, token.Annotations[corev1.ServiceAccountNameKey], name)

		agent := find[*appsv1.DaemonSet](t, all, "DaemonSet mooring-agent").Spec.Template
		require.Equal(t, "true", agent.Labels["mooring.dev/metrics-tls"], name)
		require.NotContains(t, strings.Join(agent.Spec.Containers[0].Args, " "), "--metrics-tls-dir", "%s: plain scrapes work", name)
	}
}
