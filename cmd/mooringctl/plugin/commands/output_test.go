package commands_test

import (
	"context"
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/commands"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/plugintest"
	"github.com/mooring-dev/mooring/controller/answers/web/document"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/report"
)

// leaves are the paths of all commands that do something.
func leaves(cmd *cobra.Command) (paths []string) {
	for _, sub := range cmd.Commands() {
		if sub.Name() == "completion" || sub.Name() == "help" {
			continue
		}
		_, path, _ := strings.Cut(sub.CommandPath(), "mooring ")
		if !sub.HasSubCommands() || sub.Name() == "resize" {
			paths = append(paths, path)
		}
		paths = append(paths, leaves(sub)...)
	}
	return paths
}

func TestEveryCommandHasJSONAndNothingElseForPrograms(t *testing.T) {
	drill := &v1alpha1.ChaosWorkflow{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "drill"},
		Spec: v1alpha1.ChaosWorkflowSpec{Steps: []v1alpha1.WorkflowStep{
			{Name: "look", Approval: &v1alpha1.Approval{Question: "Well?"}},
		}}}
	drill.Status.Phase = v1alpha1.WorkflowWaiting
	done := drill.DeepCopy()
	done.Name = "done"
	done.Status.Phase = v1alpha1.WorkflowSucceeded
	done.Status.Report = "done-report"
	data, err := report.NewDrill(done, time.Now(), nil).Pack(document.WriteWorkflow)
	require.NoError(t, err)
	practised := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "done-report"}, BinaryData: data}
	args := map[string]string{
		"status":                 "-A",
		"get":                    "instances",
		"describe":               "experiment slow",
		"wait":                   "experiment past",
		"plan":                   "../../../../deploy/examples/slow-replica.yaml",
		"adopt":                  "--apply",
		"explain":                "../../../../deploy/examples/payday-drill.yaml",
		"install":                "--registry registry.example.com/mooring --dry-run",
		"instances":              "",
		"advise":                 "",
		"capacity":               "",
		"doctor":                 "n1",
		"resize":                 "../../../../deploy/examples/instanceresize.yaml",
		"top":                    "--interval 2ms",
		"sessions":               "",
		"incidents":              "",
		"diagnose":               "",
		"inspect":                "",
		"query-plan":             "orders-0 0123456789abcdef",
		"records":                "",
		"index-plan":             "",
		"login":                  "orders --dry-run",
		"numa":                   "",
		"pin":                    "orders-0 --dry-run",
		"unpin":                  "orders-0 --dry-run",
		"resize approve":         "grow orders-0",
		"resize suspend":         "grow",
		"resize resume":          "grow",
		"resize abort":           "grow",
		"chaos run":              "../../../../deploy/examples/slow-replica.yaml --watch",
		"chaos list":             "",
		"chaos abort":            "slow",
		"chaos report":           "lag",
		"chaos compare":          "lag lag",
		"chaos halt":             "--off",
		"compare":                "",
		"chaos import":           "-f ../../importer/testdata/mesh-delay.yaml --policy orders",
		"chaos templates":        "primary-frozen",
		"chaos rerun":            "past",
		"chaos workflow run":     "../../../../deploy/examples/payday-drill.yaml",
		"chaos workflow list":    "",
		"chaos workflow watch":   "done",
		"chaos workflow approve": "drill look",
		"chaos workflow abort":   "drill",
		"chaos workflow report":  "done",
	}
	for _, path := range leaves(commands.New(&plugin.Client{Name: "kubectl mooring"}, "v1")) {
		if path == "uninstall" || path == "ui" {
			continue // it has no result to print and rejects -o
		}

		t.Run(path, func(t *testing.T) {
			require.Contains(t, args, path, "a command without -o json?")
			objects := append(plugintest.BusyCluster(), append(plugintest.SystemObjects(),
				append(plugintest.Scenarios(t), append(plugintest.ExperimentWithReport(t, "lag", 0.5), drill, done, practised)...)...)...)
			c := plugintest.NewCluster(t, finishImmediately(), objects...)
			c.Metrics.Text = plugintest.MetricsPage
			out, _, err := c.Run(t.Context(), append(strings.Fields(path+" "+args[path]), "-o", "json")...)
			require.NoError(t, err)
			var document map[string]any
			require.NoError(t, json.Unmarshal([]byte(out), &document), out)
			require.NotEmpty(t, document)
		})
	}
}

// finishImmediately is a controller by which each experiment is over as soon as it is there.
func finishImmediately() interceptor.Funcs {
	return interceptor.Funcs{Create: func(ctx context.Context, w client.WithWatch, o client.Object, opts ...client.CreateOption) error {
		if err := w.Create(ctx, o, opts...); err != nil {
			return err
		}
		if r, ok := o.DeepCopyObject().(*v1alpha1.InstanceResize); ok && r.Spec.DryRun {
			r.Status.Phase = v1alpha1.ResizeDryRun
			return w.Status().Update(ctx, r)
		}

		x, ok := o.DeepCopyObject().(*v1alpha1.ChaosExperiment)
		if !ok {
			return nil
		}

		x.Status.Phase = v1alpha1.ExperimentRecovered
		if x.Spec.DryRun {
			x.Status.Phase = v1alpha1.ExperimentDryRun
		}
		return w.Status().Update(ctx, x)
	}}
}

func TestOutputForPrograms(t *testing.T) {
	c := plugintest.NewCluster(t, finishImmediately())
	out, errs, err := c.Run(t.Context(), "chaos", "run", plugintest.TempFile(t, plugintest.SuspendedExperiment), "--watch", "-o", "name")
	require.NoError(t, err)
	require.Equal(t, "chaosexperiment.mooring.dev/f\n", out)
	require.Contains(t, errs, "experiment bank/f created")
	_, _, err = c.Run(t.Context(), "status", "-o", "name")
	require.ErrorContains(t, err, "does not support -o name")
	_, _, err = c.Run(t.Context(), "status", "-o", "xml")
	require.Equal(t, 2, plugintest.ExitStatus(err))
	_, _, err = c.Run(t.Context(), "chaos", "run", "a.yaml", "-f", "b.yaml")
	require.Equal(t, 2, plugintest.ExitStatus(err))
	require.ErrorContains(t, err, "two files")
}
