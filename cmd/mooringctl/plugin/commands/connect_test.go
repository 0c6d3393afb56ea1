package commands_test

import (
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/spf13/pflag"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/commands"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/plugintest"
	"github.com/mooring-dev/mooring/cmd/test/kit/contract"
)

func idToken(expires int64) string {
	return "e30." + base64.RawURLEncoding.EncodeToString(fmt.Appendf(nil, `{"exp":%d}`, expires)) + ".x"
}

func TestCommandsConnectAsKubectlDoes(t *testing.T) {
	var last atomic.Pointer[http.Request]
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		last.Store(r)
		w.WriteHeader(http.StatusUnauthorized)
	}))
	defer server.Close()
	valid := idToken(99999999999)
	kubeconfig := plugintest.TempFile(t, fmt.Sprintf(`
current-context: c
contexts: [{name: c, context: {cluster: c, user: static}}]
clusters: [{name: c, cluster: {server: %[1]q, insecure-skip-tls-verify: true}}]
users:
- {name: static, user: {token: stored}}
- {name: oidc, user: {auth-provider: {name: oidc, config: {client-id: a, idp-issuer-url: %[1]q, id-token: %[2]q}}}}
- {name: expired, user: {auth-provider: {name: oidc, config: {client-id: b, idp-issuer-url: %[1]q, id-token: %[3]q}}}}
`, server.URL, valid, idToken(1)))
	run := func(args string) error {
		last.Store(nil)
		cmd := commands.Command("kubectl mooring", "v1", io.Discard, io.Discard)
		cmd.SetArgs(append(strings.Fields(args), "--kubeconfig", kubeconfig, "--request-timeout", "0"))
		return cmd.ExecuteContext(t.Context())
	}
	file := plugintest.TempFile(t, plugintest.SuspendedExperiment)
	for _, command := range []string{"chaos halt", "chaos run " + file, "resize --policy p --cluster a --cpu 1", "install --registry r"} {
		for flags, want := range map[string]http.Header{
			// The user agent is also the field manager.
			"":              {"Authorization": {"Bearer stored"}, "User-Agent": {"mooringctl"}},
			"--user oidc":   {"Authorization": {"Bearer " + valid}},
			"--token given": {"Authorization": {"Bearer given"}},
			"--as dba --as-group a --as-group b --as-uid 7 --as-user-extra scope=x --as-user-extra scope=y": {
				"Impersonate-User":        {"dba"},
				"Impersonate-Group":       {"a", "b"},
				"Impersonate-Uid":         {"7"},
				"Impersonate-Extra-Scope": {"x", "y"},
			},
		} {
			err := run(command + " " + flags)
			require.NotNil(t, last.Load(), "%s %s: %v", command, flags, err)
			for name, values := range want {
				require.Equal(t, values, last.Load().Header[name], "%s %s", command, flags)
			}
		}
	}

	require.ErrorContains(t, run("chaos halt -s "+server.URL+"/other"), "rejected your credentials")
	require.Regexp(t, "^/other/", last.Load().URL.Path)
	require.ErrorContains(t, run("chaos halt --user expired"), "cannot log in: No valid id-token")
	require.ErrorContains(t, run("chaos halt --as dba --as-user-extra scope"), "use KEY=VALUE")
	require.ErrorContains(t, run("chaos halt --cluster prod"), "unknown flag: --cluster")
}

func TestNoCommandShadowsOrListsAConnectionFlag(t *testing.T) {
	root := commands.Command("kubectl mooring", "v1", io.Discard, io.Discard)
	for path, cmd := range contract.Commands("", root) {
		root.PersistentFlags().VisitAll(func(f *pflag.Flag) {
			if f.Hidden {
				require.Same(t, f, cmd.Flag(f.Name), "%s --%s", path, f.Name)
			}
		})
		require.NotContains(t, cmd.UsageString(), "--as-group", path)
	}
}
