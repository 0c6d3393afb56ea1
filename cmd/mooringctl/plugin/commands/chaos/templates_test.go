package chaos_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
	"sigs.k8s.io/yaml"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/chaos"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/plugintest"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/specflags"
	"github.com/mooring-dev/mooring/controller/api/faultspec"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func TestEveryScenarioOfTheLibraryRuns(t *testing.T) {
	all := plugintest.Scenarios(t)
	c := plugintest.NewCluster(t, interceptor.Funcs{})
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
			want := template.Experiment("orders")
			for _, ask := range template.Spec.Ask {
				require.Contains(t, params, ask)
				_, _, err := c.Run(t.Context(), args...)
				require.Equal(t, 2, plugintest.ExitStatus(err))
				require.ErrorContains(t, err, "requires "+specflags.ExampleOf(params[ask]))
				args = append(args, "--set", ask+"="+params[ask].Example)
				if ask == "accept" { // no template has an example of it
					require.NoError(t, faultspec.Set(&want.Fault, ask, params[ask].Example))
				}
			}

			out, _, err := c.Run(t.Context(), args...)
			require.NoError(t, err)
			require.Contains(t, out, "Emergency steps:\n  1. ")
			var x v1alpha1.ChaosExperiment
			require.NoError(t, c.Get(t.Context(), client.ObjectKeyFromObject(template), &x))
			require.Equal(t, want, x.Spec)
		})
	}
}

func TestFlagsOverrideTheTemplate(t *testing.T) {
	c := plugintest.NewCluster(t, interceptor.Funcs{}, plugintest.Scenarios(t)...)
	_, _, err := c.Run(t.Context(), "chaos", "run", "--name", "x", "--template", "replica-behind", "--policy", "orders", "--set",
		"delay=5s", "--set", "replication=false",
		"--duration", "10s", "--role", "primary", "--cluster", "a", "--count", "2", "--pods", "a-0,a-1", "--guard", "max-errors=2%",
		"--resume", "--on-container-restart", "resume")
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
	require.Equal(t, []v1alpha1.Guard{{Of: v1alpha1.GuardOthers, GuardLimit: crdtypes.GuardLimit{MaxErrors: "2%"}}}, x.Spec.Guards)
	require.Equal(t, v1alpha1.Resume, x.Spec.OnAgentRestart)
	require.Equal(t, v1alpha1.Resume, x.Spec.OnContainerRestart)
	require.Equal(t, "replica-behind", x.Spec.Scenario.Template)

	_, _, err = c.Run(t.Context(), "chaos", "run", "--name", "y", "--template", "replica-behind", "--policy", "orders", "--guard", "none",
		"--on-container-restart", "end")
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
		"Hypothesis:\n  The application tolerates", "Expected result:", "  1. Stop the fault", "Experiment:\n  duration: 1m0s\n",
		"    statementDelay:",
		"--template hot-digest-slow --policy POLICY --set 'statement=select * from accounts where id = ?'\n",
		"\n  --set delay=100ms  latency added", "--set replication=true",
	} {
		require.Contains(t, out, says)
	}

	for _, args := range [][]string{{"chaos", "templates", "ghost"}, {"chaos", "run", "--template", "ghost", "--policy", "orders"}} {
		_, _, err = c.Run(t.Context(), args...)
		require.Equal(t, 1, plugintest.ExitStatus(err))
		require.ErrorContains(t, err, "connection-storm, connections-refused")
	}

	out, _, err = c.Run(t.Context(), "chaos", "templates", "-n", "bank")
	require.NoError(t, err)
	require.Regexp(t, `\(built-in\) +primary-frozen +freeze +1m`, out)
	out, _, err = c.Run(t.Context(), "chaos", "templates", "primary-frozen", "-n", "bank")
	require.NoError(t, err)
	require.Contains(t, out, "chaos run -n bank --template primary-frozen")
	out, _, err = c.Run(t.Context(), "__complete", "chaos", "run", "-n", "bank", "--template", "")
	require.NoError(t, err)
	require.Contains(t, out, "\nprimary-frozen\n")
}

func TestTemplateInTheNamespaceOverridesTheBuiltinOne(t *testing.T) {
	own := plugintest.Scenarios(t)[2].(*v1alpha1.ChaosTemplate)
	own.Name = "primary-frozen"
	own.Spec.Proves = "Our own."
	run := []string{"chaos", "run", "--template", "primary-frozen", "--policy", "orders"}
	c := plugintest.NewCluster(t, interceptor.Funcs{}, own)
	out, _, err := c.Run(t.Context(), run...)
	require.NoError(t, err)
	require.Contains(t, out, "Our own.")
	require.NotContains(t, out, "built-in")
	out, _, err = c.Run(t.Context(), append(run, "-n", "bank")...)
	require.NoError(t, err)
	require.Contains(t, out, "using the built-in template primary-frozen\n")
	out, _, err = c.Run(t.Context(), "chaos", "templates")
	require.NoError(t, err)
	require.Equal(t, 1, strings.Count(out, " primary-frozen "), out)
	require.Regexp(t, `shop +primary-frozen .* Our own`, out)

	unreadable := interceptor.Funcs{Get: func(context.Context, client.WithWatch, client.ObjectKey, client.Object,
		...client.GetOption) error {
		return plugintest.Forbidden(v1alpha1.GroupName, "chaostemplates", "get")
	}}
	_, _, err = plugintest.NewCluster(t, unreadable, own).Run(t.Context(), run...)
	require.ErrorContains(t, err, "get chaostemplates")
}

func TestBuiltinTemplatesNeedNoCluster(t *testing.T) {
	c := plugintest.NewCluster(t, interceptor.Funcs{})
	c.ConnectErr = errors.New("must not connect")
	out, _, err := c.Run(t.Context(), "chaos", "templates", "--builtin", "-o", "yaml")
	require.NoError(t, err)
	var printed v1alpha1.ChaosTemplateList
	require.NoError(t, yaml.UnmarshalStrict([]byte(out), &printed))
	want := plugintest.Scenarios(t)
	require.Len(t, printed.Items, len(want))
	for i := range want {
		want[i].SetNamespace("")
		require.Equal(t, want[i], &printed.Items[i])
	}

	out, _, err = c.Run(t.Context(), "chaos", "templates", "--builtin", "primary-frozen")
	require.NoError(t, err)
	require.Contains(t, out, "A primary that hangs")
	_, _, err = c.Run(t.Context(), "chaos", "templates", "--builtin", "ghost")
	require.EqualError(t, err, "there is no built-in template \"ghost\": to list them, run `kubectl mooring chaos templates --builtin`")
}
