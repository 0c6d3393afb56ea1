package adopt_test

import (
	"context"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/mooring-dev/mooring/cmd/mooringctl/manifest"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/plugintest"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func TestAdoptPrintsThenCreatesAndNeverOverwrites(t *testing.T) {
	c := plugintest.WithoutPolicies(t, interceptor.Funcs{})
	out, errs, err := c.Run(t.Context(), "adopt")
	require.NoError(t, err)
	require.Contains(t, errs, "skipped docs-0: its pods have no label")
	require.NotContains(t, out, "chaos")
	documents, err := manifest.Parse("output", []byte(out))
	require.NoError(t, err)
	require.Len(t, documents, 1)
	_, err = documents[0].Decode()
	require.NoError(t, err)
	var p v1alpha1.DatabasePolicy
	key := client.ObjectKey{Namespace: "shop", Name: "orders"}
	require.Error(t, c.Get(t.Context(), key, &p))

	out, errs, err = c.Run(t.Context(), "adopt", "orders", "--apply", "--allow-chaos", "--probe-secret", "login", "--tls-text=false")
	require.NoError(t, err)
	require.Equal(t, "policy shop/orders created\n", out)
	require.Contains(t, errs, "--resource-name=login")
	require.NoError(t, c.Get(t.Context(), key, &p))
	require.True(t, p.Spec.Chaos.Allow)
	require.Equal(t, "login", p.Spec.Probe.SecretRef.Name)
	require.Equal(t, new(false), p.Spec.Statements.TLSText)

	out, errs, err = c.Run(t.Context(), "adopt", "orders", "--apply", "--numa", "Pack")
	require.NoError(t, err)
	require.Empty(t, out)
	require.Contains(t, errs, "already covered by policy orders")
	var after v1alpha1.DatabasePolicy
	require.NoError(t, c.Get(t.Context(), key, &after))
	require.Equal(t, p, after)
}

func TestAdoptLetsFluxTakeOverThePolicy(t *testing.T) {
	var manager string
	c := plugintest.WithoutPolicies(t,
		interceptor.Funcs{Create: func(_ context.Context, _ client.WithWatch, _ client.Object, opts ...client.CreateOption) error {
			manager = (&client.CreateOptions{}).ApplyOptions(opts).FieldManager
			return nil
		}})
	_, _, err := c.Run(t.Context(), "adopt", "orders", "--apply")
	require.NoError(t, err)
	require.Equal(t, "kubectl-mooring", manager)
}

func TestAdoptErrors(t *testing.T) {
	c := plugintest.WithoutPolicies(t,
		interceptor.Funcs{Create: func(context.Context, client.WithWatch, client.Object, ...client.CreateOption) error {
			return plugintest.Forbidden(v1alpha1.GroupName, "databasepolicies", "create")
		}})
	for args, want := range map[string]struct {
		status  int
		message string
	}{
		"-A":                                     {2, "use -n"},
		"--numa sideways":                        {2, "SingleNode"},
		"--probe-secret a;b":                     {2, "secretRef.name"},
		"--probe-secret a --probe-socket-user b": {2, "not both"},
		"ghost":                                  {1, `no database cluster "ghost"`},
		"docs-0":                                 {1, "cannot generate"},
		"--apply":                                {1, "mooring-operator"},
	} {
		_, _, err := c.Run(t.Context(), strings.Fields("adopt "+args)...)
		require.ErrorContains(t, err, want.message, args)
		require.Equal(t, want.status, plugintest.ExitStatus(err), args)
	}
}
