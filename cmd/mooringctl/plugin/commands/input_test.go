package commands_test

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/commands/explain"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/plugintest"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func TestNoCommandIgnoresASecondDocument(t *testing.T) {
	path := plugintest.TempFile(t, plugintest.ExperimentText("harmless", "replica", "networkDelay: {delay: 300ms}")+"---\n"+
		plugintest.ExperimentText("kill-primary", "primary", "podKill: {}"))
	c := plugintest.NewCluster(t, interceptor.Funcs{})
	out, _, err := c.Run(t.Context(), "explain", path)
	require.NoError(t, err)
	require.Regexp(t, `(?s)^ChaosExperiment harmless\n.*net-delay.*\n\nChaosExperiment kill-primary\n.*pod-kill`, out)

	out, _, err = c.Run(t.Context(), "explain", path, "-o", "json")
	require.NoError(t, err)
	var list explain.Explanation
	require.NoError(t, json.Unmarshal([]byte(out), &list))
	require.Len(t, list.Parts, 2)

	for _, command := range []string{"plan", "chaos run", "chaos workflow run", "resize -f"} {
		_, _, err := c.Run(t.Context(), append(strings.Fields(command), path)...)
		require.ErrorContains(t, err, path+":9: ChaosExperiment/kill-primary is the second of 2 resources", command)
		require.Equal(t, 2, plugintest.ExitStatus(err))
	}
	var created v1alpha1.ChaosExperimentList
	require.NoError(t, c.List(t.Context(), &created))
	require.Empty(t, created.Items)
}

func TestCommandsValidateFilesOffline(t *testing.T) {
	path := plugintest.TempFile(t, strings.Replace(plugintest.ExperimentText("short", "replica", "freeze: {}"), "1m", "30", 1))
	for _, command := range []string{"explain", "plan", "chaos run"} {
		_, _, err := plugintest.NewCluster(t, interceptor.Funcs{}).Run(t.Context(), append(strings.Fields(command), path)...)
		require.EqualError(t, err, path+":7: spec.duration: 30 needs a unit, such as 30s")
		require.Equal(t, 2, plugintest.ExitStatus(err))
	}
}

func TestCommandsAcceptAnUnquotedDecimal(t *testing.T) {
	path := plugintest.TempFile(t, plugintest.ExperimentText("lossy", "replica", "networkLoss: {percent: 0.5}"))
	c := plugintest.NewCluster(t, interceptor.Funcs{})
	out, warnings, err := c.Run(t.Context(), "explain", path)
	require.NoError(t, err)
	require.Contains(t, out, "0.5")
	require.Contains(t, warnings, "Warning: kubectl apply rejects "+path+":6: spec.fault.networkLoss.percent: 0.5")

	_, _, err = c.Run(t.Context(), "chaos", "run", path)
	require.NoError(t, err)
	var created v1alpha1.ChaosExperimentList
	require.NoError(t, c.List(t.Context(), &created))
	require.Equal(t, "500m", created.Items[0].Spec.Fault.NetworkLoss.Percent.String())
}

func TestFlagsBecomeTheSpec(t *testing.T) {
	c := plugintest.NewCluster(t, interceptor.Funcs{})
	_, _, err := c.Run(t.Context(), "chaos", "run", "--name", "x", "--policy", "orders", "--role", "replica", "--pods", "a,b", "--count",
		"50%", "--fault", "net-delay",
		"--set", "delay=300ms", "--set", "jitter=10ms", "--duration", "20s", "--resume", "--continue", "-n", "bank")
	require.NoError(t, err)
	var x v1alpha1.ChaosExperiment
	require.NoError(t, c.Get(t.Context(), client.ObjectKey{Namespace: "bank", Name: "x"}, &x))
	require.Equal(t, []string{"a", "b"}, x.Spec.Target.Pods)
	require.Equal(t, v1alpha1.Replica, x.Spec.Target.Role)
	require.Equal(t, "50%", x.Spec.Target.Count.String())
	require.Equal(t, 300*time.Millisecond, x.Spec.Fault.NetworkDelay.Delay.Duration)
	require.EqualValues(t, "10ms", *x.Spec.Fault.NetworkDelay.Jitter)
	require.Equal(t, v1alpha1.Resume, x.Spec.OnAgentRestart)
	require.Equal(t, v1alpha1.ContinueUntilDeadline, x.Spec.OnControlLoss)

	_, _, err = c.Run(t.Context(), "resize", "--name", "r", "--policy", "orders", "--cpu", "1500m", "--role", "replica")
	require.NoError(t, err)
	var r v1alpha1.InstanceResize
	require.NoError(t, c.Get(t.Context(), client.ObjectKey{Namespace: "shop", Name: "r"}, &r))
	require.Equal(t, "1500m", r.Spec.Resources.CPU.String())
	require.Nil(t, r.Spec.Resources.Memory, "what was not typed stays as it is")
	require.EqualValues(t, "2m0s", r.Spec.Timeout)
}
