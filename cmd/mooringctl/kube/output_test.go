package kube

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

	"github.com/mooring-dev/mooring/controller/report"
	"github.com/mooring-dev/mooring/controller/v1alpha1"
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
	drill := &v1alpha1.ChaosWorkflow{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "drill"}, Spec: v1alpha1.ChaosWorkflowSpec{Steps: []v1alpha1.WorkflowStep{
		{Name: "look", Approval: &v1alpha1.Approval{Question: "Well?"}},
	}}}
	drill.Status.Phase = v1alpha1.WorkflowWaiting
	done := drill.DeepCopy()
	done.Name, done.Status.Phase, done.Status.Report = "done", v1alpha1.WorkflowSucceeded, "done-report"
	data, err := report.NewDrill(done, time.Now(), nil).Pack()
	require.NoError(t, err)
	practised := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "done-report"}, BinaryData: data}
	args := map[string]string{
		"status": "-A", "get": "instances", "describe": "experiment slow", "wait": "experiment past", "plan": "../../../deploy/examples/slow-replica.yaml",
		"adopt":     "--apply",
		"explain":   "../../../deploy/examples/payday-drill.yaml",
		"install":   "--registry registry.example.com/mooring --dry-run",
		"instances": "", "advise": "", "doctor": "n1", "resize": "../../../deploy/examples/instanceresize.yaml",
		"resize approve": "grow orders-0", "resize suspend": "grow", "resize resume": "grow", "resize abort": "grow",
		"chaos run": "../../../deploy/examples/slow-replica.yaml --watch", "chaos list": "", "chaos abort": "slow", "chaos report": "lag", "chaos compare": "lag lag", "chaos halt": "--off",
		"chaos import": "-f ../foreign/testdata/mesh-delay.yaml --policy orders", "chaos templates": "primary-frozen",
		"chaos workflow run": "../../../deploy/examples/payday-drill.yaml", "chaos workflow list": "", "chaos workflow watch": "done", "chaos workflow approve": "drill look", "chaos workflow abort": "drill", "chaos workflow report": "done",
	}
	for _, path := range leaves((&command{name: "kubectl mooring"}).root("v1")) {
		if path == "uninstall" {
			continue // it has no result to print and rejects -o
		}
		t.Run(path, func(t *testing.T) {
			require.Contains(t, args, path, "a command without -o json?")
			objects := append(busy(), append(system(), append(scenarios(t), append(reported(t, "lag", 0.5), drill, done, practised)...)...)...)
			c := newCluster(t, atOnce(), objects...)
			c.metrics.text = metricsPage
			out, _, err := c.run(t.Context(), append(strings.Fields(path+" "+args[path]), "-o", "json")...)
			require.NoError(t, err)
			var document map[string]any
			require.NoError(t, json.Unmarshal([]byte(out), &document), out)
			require.NotEmpty(t, document)
		})
	}
}

// atOnce is a controller by which each experiment is over as soon as it is there.
func atOnce() interceptor.Funcs {
	return interceptor.Funcs{Create: func(ctx context.Context, w client.WithWatch, o client.Object, opts ...client.CreateOption) error {
		if err := w.Create(ctx, o, opts...); err != nil {
			return err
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
	c := newCluster(t, atOnce())
	out, errs, err := c.run(t.Context(), "chaos", "run", file(t, suspended), "--watch", "-o", "name")
	require.NoError(t, err)
	require.Equal(t, "chaosexperiment.mooring.dev/f\n", out)
	require.Contains(t, errs, "experiment bank/f created")
	_, _, err = c.run(t.Context(), "status", "-o", "name")
	require.ErrorContains(t, err, "does not support -o name")
	_, _, err = c.run(t.Context(), "status", "-o", "xml")
	require.Equal(t, 2, exit(err))
	_, _, err = c.run(t.Context(), "chaos", "run", "a.yaml", "-f", "b.yaml")
	require.Equal(t, 2, exit(err))
	require.ErrorContains(t, err, "two files")
}

func TestRunIsFollowedToItsReport(t *testing.T) {
	began, ended := metav1.NewMicroTime(time.Now().Add(-time.Minute)), metav1.NowMicro()
	pack := func(outcome, text string) *corev1.ConfigMap {
		_, data, err := (&report.Report{Name: "x", Verdict: report.Verdict{Outcome: outcome, Text: text}}).Pack()
		require.NoError(t, err)
		return &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "x-report"}, BinaryData: data}
	}
	without := status(v1alpha1.ExperimentRecovered)
	without.StartedAt, without.EndedAt = &began, &ended
	with := without
	with.Report, with.ReportURL = "x-report", "s3://b/x.html"
	for name, row := range map[string]struct {
		report client.Object
		status int
		says   []string
	}{
		"well":      {pack("recovered", "The databases felt it."), 0, []string{"The databases felt it.", "ConfigMap x-report", "chaos report x -n shop", "s3://b/x.html"}},
		"not well":  {pack("notRecovered", "1 of 1 targets did not work as before."), 1, []string{"did not work as before"}},
		"not there": {&corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "other"}}, 0, []string{"cannot show the verdict"}},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, controller(t, without, with), row.report)
			out, errs, err := c.run(t.Context(), "chaos", "run", "--name", "x", "--policy", "orders", "--fault", "freeze", "--duration", "2s", "--watch")
			require.Equal(t, row.status, exit(err), "%v", err)
			for _, s := range row.says {
				require.Contains(t, out+errs, s)
			}
		})
	}
	c := newCluster(t, controller(t, without))
	_, errs, err := c.run(t.Context(), "chaos", "run", "--name", "x", "--policy", "orders", "--fault", "freeze", "--duration", "2s", "--watch", "--timeout", "500ms")
	require.NoError(t, err, "it recovered, whatever becomes of its report")
	require.Contains(t, errs, "the report is not ready yet")
}

func TestTheBarOfAnExperimentGoesByItsTime(t *testing.T) {
	noon := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	c := &command{now: func() time.Time { return noon }}
	at := func(d time.Duration) *metav1.MicroTime { return &metav1.MicroTime{Time: noon.Add(d)} }
	x := experiment("x")
	require.Equal(t, "  0%  pending", c.experimentProgress(x).String())
	x.Status.Phase, x.Status.StartedAt, x.Status.Deadline = v1alpha1.ExperimentActive, at(-30*time.Second), at(90*time.Second)
	require.Equal(t, " 25%  active, ends in 90s", c.experimentProgress(x).String())
	x.Status.Deadline = at(-time.Second)
	require.Equal(t, "100%  active", c.experimentProgress(x).String())
	x.Status.Phase = v1alpha1.ExperimentRecovered
	require.Equal(t, "100%  recovered", c.experimentProgress(x).String())
}
