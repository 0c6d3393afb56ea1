package node

import (
	"bytes"
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"
)

func begin(argv ...string) (code int, stdout, stderr string) {
	var out, errs bytes.Buffer
	code = Main("dev", argv, &out, &errs)
	return code, out.String(), errs.String()
}

func TestTheProgramsNameChoosesTheTree(t *testing.T) {
	for _, name := range []string{"kubectl-mooring", "/usr/bin/kubectl_mooring", `kubectl-mooring.exe`} {
		code, out, _ := begin(name, "--help")
		require.Zero(t, code)
		require.Contains(t, out, "kubectl mooring [command]")
		require.Contains(t, out, "chaos")
		require.NotContains(t, out, "--socket")
	}

	code, out, _ := begin("/bin/mooringctl", "--help")
	require.Zero(t, code)
	require.Contains(t, out, "--socket")
	require.Contains(t, out, "kube ")
	code, out, _ = begin("mooringctl", "kube", "chaos", "run", "--help")
	require.Zero(t, code)
	require.Contains(t, out, "mooringctl kube chaos run")
	require.Contains(t, out, "--set delay=")
}

func TestThePluginsErrorsCarryItsNameAndStatus(t *testing.T) {
	code, _, errs := begin("kubectl-mooring", "chaos", "run", "--policy", "p")
	require.Equal(t, 2, code)
	require.Contains(t, errs, "kubectl mooring: chaos run:")
	code, _, errs = begin("mooringctl", "kube", "frobnicate")
	require.Equal(t, 2, code)
	require.Contains(t, errs, "frobnicate")
	missing := filepath.Join(t.TempDir(), "none")
	code, _, errs = begin("kubectl-mooring", "instances", "--kubeconfig", missing)
	require.Equal(t, 1, code)
	require.Contains(t, errs, "kubeconfig")
	require.NoError(t, os.WriteFile(missing, []byte(config), 0o600))
	code, _, errs = begin("kubectl-mooring", "instances", "--kubeconfig", missing)
	require.Equal(t, 1, code)
	require.Contains(t, errs, "cannot reach the API server")
	t.Setenv("KUBECONFIG", filepath.Join(t.TempDir(), "none"))
	code, _, errs = begin("kubectl-mooring", "chaos", "halt")
	require.Equal(t, 1, code)
	require.Contains(t, errs, "set KUBECONFIG")
	require.Contains(t, errs, "mooringctl fault stop --all")
}

func TestCtrlCIsNoWrongUsage(t *testing.T) {
	var errs bytes.Buffer
	cmd := &cobra.Command{SilenceErrors: true, SilenceUsage: true, RunE: func(*cobra.Command, []string) error { return context.Canceled }}
	require.Equal(t, 1, execute(cmd, "kubectl mooring", nil, &errs))
	require.Equal(t, "kubectl mooring: interrupted\n", errs.String())
}

// config names an API server that is not there.
const config = `apiVersion: v1
kind: Config
current-context: c
contexts: [{name: c, context: {cluster: c, user: u}}]
clusters: [{name: c, cluster: {server: "https://127.0.0.1:1"}}]
users: [{name: u, user: {token: x}}]
`

func TestCertsAreMadeOnceAndPrintedAsSecrets(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "certs")
	code, out, errs := begin("mooringctl", "certs", "--out", dir)
	require.Zero(t, code, errs)
	require.Contains(t, out, "ca.key outside the cluster")
	code, _, errs = begin("mooringctl", "certs", "--out", dir)
	require.Equal(t, 1, code)
	require.Contains(t, errs, "use --renew to replace them")
	secrets := func(args ...string) map[string]corev1.Secret {
		code, out, errs := begin(append([]string{"mooringctl", "certs", "--out", dir, "-o", "yaml"}, args...)...)
		require.Zero(t, code, errs)
		all := map[string]corev1.Secret{}
		for _, doc := range strings.Split(strings.TrimPrefix(out, "---\n"), "\n---\n") {
			var s corev1.Secret
			require.NoError(t, yaml.UnmarshalStrict([]byte(doc), &s))
			all[s.Name] = s
		}
		require.Len(t, all, 2)
		return all
	}
	first := secrets()
	again := secrets()
	renewed := secrets("--renew")
	require.Equal(t, first, again, "printing changes nothing")
	for name := range first {
		require.NotEqual(t, first[name].Data["tls.key"], renewed[name].Data["tls.key"])
		require.Equal(t, first[name].Data["ca.crt"], renewed[name].Data["ca.crt"])
	}

	code, out, errs = begin("mooringctl", "certs", "--out", dir, "-o", "json")
	require.Zero(t, code, errs)
	var list corev1.SecretList
	require.NoError(t, json.Unmarshal([]byte(out), &list))
	require.Equal(t, renewed[list.Items[0].Name], list.Items[0])
	for args, says := range map[string]string{
		"--out " + dir + " --renew --new-ca": "one at a time",
		"--days 0 --out x":                   "at least 1",
		"":                                   "--out",
		"--out x -o pdf":                     "pdf",
		"extra":                              "extra",
	} {
		code, _, errs := begin(append([]string{"mooringctl", "certs"}, strings.Fields(args)...)...)
		require.Equal(t, 2, code, args)
		require.Contains(t, errs, says)
	}

	code, _, errs = begin("mooringctl", "certs", "--out", filepath.Join(dir, "nothing"), "--renew")
	require.Equal(t, 1, code)
	require.Contains(t, errs, "no such file")
}
