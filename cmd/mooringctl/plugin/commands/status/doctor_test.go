package status_test

import (
	"testing"

	"github.com/stretchr/testify/require"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/plugintest"
)

func TestDoctorShowsWhatANodeCanDoAndWhatIsWrong(t *testing.T) {
	c := plugintest.NewCluster(t, interceptor.Funcs{}, append(plugintest.SystemObjects(), plugintest.Policy())...)
	c.Metrics.Text = plugintest.MetricsPage
	out, _, err := c.Run(t.Context(), "doctor", "n1")
	require.NoError(t, err)
	for _, says := range []string{
		"version v0.2.0", "statement probe tracepoint", "journal was damaged", "stuck: its snapshot is 40s", "freeze on shop/orders-1",
	} {
		require.Contains(t, out, says)
	}
	require.Regexp(t, `Available:\n  freeze\n`, out)
	require.Regexp(t, `Problems:\n  io-error +refused by the kernel`, out)
	require.Regexp(t, `Switched off:\n  audit +start the agent with --records\n`, out)
	require.Regexp(t, `\nVerdict: 4 problems found; 1 option switched off\n$`, out)
	require.NotContains(t, out, "policy shop/orders", "the instance that is not ready is on n2")

	t.Run("an agent that does not answer", func(t *testing.T) {
		c.Metrics = plugintest.MetricsReader{Err: apierrors.NewServiceUnavailable("dial tcp: refused")}
		out, _, err := c.Run(t.Context(), "doctor", "n2")
		require.Equal(t, 1, plugintest.ExitStatus(err))
		require.ErrorContains(t, err, "is not responding on port 9750")
		require.Contains(t, out, "CrashLoopBackOff")
		require.Contains(t, out, "policy shop/orders")
		require.Contains(t, out, "no agent is ready on n2")
		require.Contains(t, out, "Verdict: 2 problems found, and some checks could not run")
	})
	t.Run("garbage", func(t *testing.T) {
		c.Metrics = plugintest.MetricsReader{Text: "<html>"}
		_, _, err := c.Run(t.Context(), "doctor", "n1")
		require.ErrorContains(t, err, "read metrics")
	})
	t.Run("no agent there", func(t *testing.T) {
		_, _, err := c.Run(t.Context(), "doctor", "n9")
		require.ErrorContains(t, err, `no agent on node "n9" (2 on other nodes)`)
	})
	t.Run("no agent anywhere", func(t *testing.T) {
		_, _, err := plugintest.NewCluster(t, interceptor.Funcs{}).Run(t.Context(), "doctor", "n1")
		require.ErrorContains(t, err, "check that Mooring is installed there")
	})
}
