package chaos_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/mooring-dev/mooring/chaos"
	"github.com/mooring-dev/mooring/cmd/mooringctl/kube/internal/plugintest"
	"github.com/mooring-dev/mooring/cmd/mooringctl/kube/internal/specflags"
	"github.com/mooring-dev/mooring/controller/v1alpha1"
)

func TestEveryScenarioOfTheLibraryRuns(t *testing.T) {
	all := plugintest.Scenarios(t)
	c := plugintest.NewCluster(t, interceptor.Funcs{}, all...)
	for _, o := range all {
		template, ok := o.(*v1alpha1.ChaosTemplate)
		require.True(t, ok)
		t.Run(template.Name, func(t *testing.T) {
			k, err := specflags.KindOf(template.Spec.Experiment.Fault)
			require.NoError(t, err)
			params := map[string]chaos.Param{}
			for _, p := range k.Params {
				params[p.Name] = p
			}
			args := []string{"chaos", "run", "--template", template.Name, "--policy", "orders", "--name", template.Name}
			for _, ask := range template.Spec.Ask {
				require.Contains(t, params, ask)
				_, _, err := c.Run(t.Context(), args...)
				require.Equal(t, 2, plugintest.ExitStatus(err))
				require.ErrorContains(t, err, "requires "+specflags.ExampleOf(params[ask]))
				args = append(args, "--set", ask+"="+params[ask].Example)
			}
			out, _, err := c.Run(t.Context(), args...)
			require.NoError(t, err)
			require.Contains(t, out, "Emergency steps:\n  1. ")
			var x v1alpha1.ChaosExperiment
			require.NoError(t, c.Get(t.Context(), client.ObjectKeyFromObject(template), &x))
			require.Equal(t, template.Experiment("orders"), x.Spec)
		})
	}
}

func TestFlagsCountMoreThanTheTemplate(t *testing.T) {
	c := plugintest.NewCluster(t, interceptor.Funcs{}, plugintest.Scenarios(t)...)
	_, _, err := c.Run(t.Context(), "chaos", "run", "--name", "x", "--template", "replica-behind", "--policy", "orders", "--set", "delay=5s", "--set", "replication=false",
		"--duration", "10s", "--role", "primary", "--cluster", "a", "--count", "2", "--pods", "a-0,a-1", "--guard", "max-errors=2%", "--resume", "--on-container-restart", "resume")
	require.NoError(t, err)
	var x v1alpha1.ChaosExperiment
	require.NoError(t, c.Get(t.Context(), client.ObjectKey{Namespace: "shop", Name: "x"}, &x))
	require.Equal(t, 5*time.Second, x.Spec.Fault.NetworkDelay.Delay.Duration)
	require.False(t, x.Spec.Fault.NetworkDelay.Replication)
	require.Equal(t, 10*time.Second, x.Spec.Duration.Duration)
	require.Equal(t, v1alpha1.Primary, x.Spec.Target.Role)
	require.Equal(t, "a", x.Spec.Target.Cluster)
	require.Equal(t, "2", x.Spec.Target.Count.String())
	require.Equal(t, []string{"a-0", "a-1"}, x.Spec.Target.Pods)
	require.Equal(t, []v1alpha1.Guard{{Of: v1alpha1.GuardOthers, GuardLimit: v1alpha1.GuardLimit{MaxErrors: "2%"}}}, x.Spec.Guards)
	require.Equal(t, v1alpha1.Resume, x.Spec.OnAgentRestart)
	require.Equal(t, v1alpha1.Resume, x.Spec.OnContainerRestart)
	require.Equal(t, "replica-behind", x.Spec.Scenario.Template)

	_, _, err = c.Run(t.Context(), "chaos", "run", "--name", "y", "--template", "replica-behind", "--policy", "orders", "--guard", "none", "--on-container-restart", "end")
	require.NoError(t, err)
	require.NoError(t, c.Get(t.Context(), client.ObjectKey{Namespace: "shop", Name: "y"}, &x))
	require.Empty(t, x.Spec.Guards)
	require.Equal(t, v1alpha1.End, x.Spec.OnContainerRestart)
	_, _, err = c.Run(t.Context(), "chaos", "run", "--template", "replica-behind", "--policy", "orders", "--set", "percent=1")
	require.Equal(t, 2, plugintest.ExitStatus(err))
	require.ErrorContains(t, err, "net-delay has no such parameter")
}

func TestTemplatesAreListedAndShown(t *testing.T) {
	c := plugintest.NewCluster(t, interceptor.Funcs{}, plugintest.Scenarios(t)...)
	out, _, err := c.Run(t.Context(), "chaos", "templates")
	require.NoError(t, err)
	require.Regexp(t, `shop +primary-frozen +freeze +1m +A primary that hangs`, out)
	out, _, err = c.Run(t.Context(), "chaos", "templates", "hot-digest-slow")
	require.NoError(t, err)
	for _, says := range []string{
		"Hypothesis:\n  The application tolerates", "Expected result:", "  1. Stop the fault", "Experiment:\n  duration: 1m0s\n", "    statementDelay:",
		"--template hot-digest-slow --policy POLICY --set 'statement=select * from accounts where id = ?'\n", "\n  --set delay=100ms  latency added", "--set replication=true",
	} {
		require.Contains(t, out, says)
	}
	for _, args := range [][]string{{"chaos", "templates", "ghost"}, {"chaos", "run", "--template", "ghost", "--policy", "orders"}} {
		_, _, err = c.Run(t.Context(), args...)
		require.Equal(t, 1, plugintest.ExitStatus(err))
		require.ErrorContains(t, err, "connection-storm, connections-refused")
		require.ErrorContains(t, err, "kubectl apply -n shop -k deploy/scenarios")
	}
	out, errs, err := c.Run(t.Context(), "chaos", "templates", "-n", "bank")
	require.NoError(t, err)
	require.Empty(t, out)
	require.Contains(t, errs, "kubectl apply -n bank -k deploy/scenarios")
}
