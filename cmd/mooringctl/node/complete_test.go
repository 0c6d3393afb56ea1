package node

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestShellsCompleteInstancesAndFaults(t *testing.T) {
	socket := serve(t, &fakeAgent{})
	for args, want := range map[string]string{
		"pin": "orders", "top": "orders", "pin orders": "", "fault start freeze": "orders", "fault stop": "",
	} {
		code, out, errs := ctl(socket, append(append([]string{"__complete"}, strings.Fields(args)...), "")...)
		require.Zero(t, code, errs)
		require.Equal(t, strings.Fields(want+" :4"), strings.Fields(out), args)
	}

	_, out, _ := ctl(socket, "__complete", "fault", "start", "")
	require.Contains(t, out, "net-delay\n")
	code, out, _ := ctl("/nonexistent", "__complete", "pin", "")
	require.Zero(t, code)
	require.Equal(t, ":4\n", out, "without an agent there is nothing to offer")
	root := (&client{}).root()
	for path := range (&client{}).completions() {
		_, rest, err := root.Find(strings.Fields(path))
		require.NoError(t, err)
		require.Empty(t, rest, path)
	}
}

func TestKubectlAndTheShellOfMooringctlCompleteTheOtherTree(t *testing.T) {
	for _, argv := range [][]string{
		{"/usr/bin/kubectl_complete-mooring", "chaos", "work"}, {"mooringctl", "__complete", "kube", "chaos", "work"},
	} {
		code, out, _ := begin(argv...)
		require.Zero(t, code)
		require.Equal(t, "workflow\tRun and manage multi-step chaos workflows\n:4\n", out)
	}

	away := filepath.Join(t.TempDir(), "config")
	require.NoError(t, os.WriteFile(away, []byte(config), 0o600))
	code, out, errs := begin("kubectl_complete-mooring", "--kubeconfig", away, "get", "experiments", "")
	require.Zero(t, code)
	require.Equal(t, ":4\n", out)
	require.NotContains(t, errs, "refused")
}
