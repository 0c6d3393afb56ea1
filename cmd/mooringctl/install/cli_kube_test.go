//go:build kube

package install_test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/mooringctl/install"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/commands"
)

func TestRealAPIServerGitOps(t *testing.T) {
	server := install.StartAPIServer(t)
	t.Chdir(t.TempDir())
	mooring := func(args ...string) string {
		var out, errOut strings.Builder
		cmd := commands.Command("kubectl mooring", "v1.0.0", &out, &errOut)
		cmd.SetArgs(append(args, "--kubeconfig", server.Kubeconfig, "--request-timeout", "5m"))
		require.NoError(t, cmd.ExecuteContext(t.Context()), "%s%s", &out, &errOut)
		return out.String()
	}

	server.Apply(t, mooring("install", "--registry", "registry.example.com", "--webhook", "--dry-run", "-o", "yaml"))
	require.Contains(t, mooring("install", "--certificates-only"), "have new certificates")
	require.Equal(t, "No changes.\n", mooring("install", "--certificates-only"))

	// The simulated pods have no address, so their capabilities cannot be read.
	out := mooring("install")
	require.NotRegexp(t, "created|keeps your changes", out)
	require.Regexp(t, `\nnode1: unknown: .*\nnode2: unknown: .*\nMooring v1.0.0 is ready in namespace mooring-system.\n$`, out)
	require.Regexp(t, `(?s)\nnode1: restored.*\nValidatingWebhookConfiguration/mooring-webhook deleted\n.*`+
		`\nMooring is uninstalled.\n$`, mooring("uninstall"))

	files, err := os.ReadDir(".")
	require.NoError(t, err)
	require.Empty(t, files)
}

func TestOlderAPIServersWithDailyCommands(t *testing.T) {
	install.ForEachOlderInstallation(t, func(t *testing.T, server *install.APIServer, webhook bool, stopController func()) {
		// Most of these commands also fail because there is no agent or database, so only their output is checked.
		mooring := func(args string) string {
			var out strings.Builder
			cmd := commands.Command("kubectl mooring", "v1.0.0", &out, &out)
			cmd.SetArgs(append(strings.Fields(args), "-n", "shop", "--kubeconfig", server.Kubeconfig))
			err := cmd.ExecuteContext(t.Context())
			t.Logf("%s\n%s%v", args, &out, err)
			return fmt.Sprint(&out, err)
		}
		const run = "chaos run --fault freeze --policy orders --duration 1m --watch"
		require.Contains(t, mooring("status"), "orders")
		require.Contains(t, mooring("doctor node1"), "mooring-agent-")
		require.Contains(t, mooring(run), "Refused")
		require.Contains(t, mooring("resize --policy orders --memory 2Gi --dry-run"), "ended as Refused: NoMatch")
		require.Contains(t, mooring("diagnose --policy orders"), `no database instance is known in policy "orders"`)

		stopController()
		require.Contains(t, mooring("sessions --request-timeout 10s"), "the controller did not reply")
		if webhook {
			require.Contains(t, mooring(run), "the API server cannot reach the controller")
		}
		require.Contains(t, mooring("chaos abort waiting"), "abort requested for experiment waiting")
		require.Contains(t, mooring("chaos halt --timeout 1s"), "kill switch is on")
	})
}
