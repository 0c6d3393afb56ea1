package install_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/commands/install"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/plugintest"
)

func TestInstallDryRunNeedsNoClusterAndPrintsNoKey(t *testing.T) {
	c := &plugintest.Cluster{ConnectErr: errors.New("no kubeconfig")}
	out, notes, err := c.Run(t.Context(),
		"install", "--registry", "registry.example.com", "--records", "--page=false", "--dry-run", "-o", "yaml")
	require.NoError(t, err)
	require.True(t, strings.HasPrefix(out, "---\napiVersion: v1\nkind: Namespace\n"))
	require.Contains(t, out, "image: registry.example.com/mooring-agent:v1\n")
	require.Contains(t, out, "- --records=stdout\n")
	require.NotContains(t, out, "--page=")
	require.NotContains(t, out, "\nkind: Secret\n")
	require.NotContains(t, out, "PRIVATE KEY")
	require.Contains(t, notes, "kubectl mooring install --certificates-only")
}

func TestInstallRejectsInvalidCommandLines(t *testing.T) {
	for line, want := range map[string]string{
		"install --dry-run":                     "--registry is required",
		"install --registry r -o yaml":          "-o yaml requires --dry-run",
		"install --registry r -n platform":      "--system-namespace platform",
		"install --certificates-only --webhook": "cannot be combined",
		"install --diff --dry-run":              "--diff cannot be combined",
		"uninstall --timeout 0s":                "--timeout must be positive",
		"uninstall -o json":                     "omit -o json",
	} {
		_, _, err := (&plugintest.Cluster{ConnectErr: errors.New("no kubeconfig")}).Run(t.Context(), strings.Fields(line)...)
		require.ErrorContains(t, err, want, line)
		require.Equal(t, 2, plugintest.ExitStatus(err), line)
	}
}

func TestInstallPrintsWhatEachNodeCannotDo(t *testing.T) {
	const (
		available = "# TYPE mooring_capability gauge\nmooring_capability{name=\"limits-of-pods\"} 1\n" +
			"mooring_capability{name=\"service-stop\"} 0\n"
		missing = "mooring_capability{name=\"net-delay\"} 0\n"
		off     = "mooring_capability{name=\"audit\"} 0\n" +
			"mooring_capability_info{name=\"audit\",detail=\"start the agent with --records\"} 1\n"
		doctor = " (details: kubectl mooring doctor n1)"
	)
	api := plugintest.NewCluster(t, interceptor.Funcs{}, plugintest.AgentPod("n1", true),
		&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "n2"}})
	for metrics, want := range map[string]string{
		available:                 "all capabilities available",
		available + off:           "all capabilities available, except those switched off: audit",
		available + missing:       "unavailable: net-delay" + doctor,
		available + missing + off: "unavailable: net-delay; switched off: audit" + doctor,
		"":                        "unknown: the agent has not reported its capabilities yet" + doctor,
	} {
		var out strings.Builder
		c := &plugin.Client{Name: "kubectl mooring", Out: &out, SystemNamespace: "mooring-system", RequestTimeout: time.Hour}
		require.NoError(t,
			install.PrintNodeCapabilities(t.Context(), c, &plugin.Session{WithWatch: api, Pods: plugintest.MetricsReader{Text: metrics}}))
		require.Equal(t, "n1: "+want+"\nn2: no agent runs on this node\n", out.String())
	}
}
