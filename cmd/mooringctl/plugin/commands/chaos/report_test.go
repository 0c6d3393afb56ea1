package chaos_test

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/plugintest"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/resources"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/report"
)

func TestChaosReport(t *testing.T) {
	c := plugintest.NewCluster(t, interceptor.Funcs{}, plugintest.ExperimentWithReport(t, "lag", 0.5)...)
	out, _, err := c.Run(t.Context(), "chaos", "report", "lag")
	require.NoError(t, err)
	require.Contains(t, out, "recovered within 10 s after the fault ended")
	require.Regexp(t, `p99 latency +10 ms → 500 ms \(×50\)`, out)
	require.Contains(t, out, "orders-1: Statement latency increased (warning)")
	require.Contains(t, out, "database cluster orders\n  RTO: the cluster answered statements throughout")
	require.NotContains(t, out, "\x1b")

	out, _, err = c.Run(t.Context(), "chaos", "report", "lag", "-o", "json")
	require.NoError(t, err)
	var r report.Report
	require.NoError(t, json.Unmarshal([]byte(out), &r))
	require.Equal(t, "lag", r.Name)

	file := filepath.Join(t.TempDir(), "lag.html")
	out, _, err = c.Run(t.Context(), "chaos", "report", "lag", "-o", "html", "--out", file)
	require.NoError(t, err)
	require.Contains(t, out, file)
	page, err := os.ReadFile(file)
	require.NoError(t, err)
	require.Contains(t, string(page), "<!doctype html>")
}

func TestReportNamesATargetWithoutFindings(t *testing.T) {
	const unchangedLatency = 0.01
	c := plugintest.NewCluster(t, interceptor.Funcs{}, plugintest.ExperimentWithReport(t, "lag", unchangedLatency)...)
	out, _, err := c.Run(t.Context(), "chaos", "report", "lag")
	require.NoError(t, err)
	require.NotContains(t, out, "(warning)")
	require.Contains(t, out, "target: pod orders-1 on node ")
}

func TestChaosCompare(t *testing.T) {
	c := plugintest.NewCluster(t, interceptor.Funcs{},
		append(plugintest.ExperimentWithReport(t, "monday", 0.5), plugintest.ExperimentWithReport(t, "friday", 0.1)...)...)
	out, _, err := c.Run(t.Context(), "chaos", "compare", "monday", "friday")
	require.NoError(t, err)
	require.Regexp(t, `METRIC +monday +friday`, out)
	require.Regexp(t, `p99 latency +10 ms → 500 ms \(×50\) +10 ms → 100 ms \(×10\)`, out)
}

func TestWhyThereIsNoReport(t *testing.T) {
	now := metav1.NowMicro()
	in := func(s v1alpha1.ChaosExperimentStatus) []client.Object {
		return []client.Object{&v1alpha1.ChaosExperiment{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "lag"}, Status: s}}
	}
	broken := plugintest.ExperimentWithReport(t, "lag", 1)
	broken[1].(*corev1.ConfigMap).BinaryData = nil
	for says, objects := range map[string][]client.Object{
		"no experiment":    nil,
		"has not finished": in(v1alpha1.ChaosExperimentStatus{Phase: v1alpha1.ExperimentActive}),
		"never started":    in(v1alpha1.ChaosExperimentStatus{Phase: v1alpha1.ExperimentRefused}),
		"has no report":    in(v1alpha1.ChaosExperimentStatus{Phase: v1alpha1.ExperimentRecovered, EndedAt: &now}),
		"was deleted": in(v1alpha1.ChaosExperimentStatus{
			Phase:   v1alpha1.ExperimentRecovered,
			EndedAt: &now,
			Report:  "gone",
		}),
		`key "report.html.gz" not found`: broken,
		"was deleted; the HTML report is at s3://b/x.html": in(v1alpha1.ChaosExperimentStatus{
			Phase:     v1alpha1.ExperimentRecovered,
			EndedAt:   &now,
			Report:    "gone",
			ReportURL: "s3://b/x.html",
		}),
		"could not be stored in a ConfigMap in its namespace; the HTML report is at s3://b/x.html": in(v1alpha1.ChaosExperimentStatus{
			Phase:     v1alpha1.ExperimentRecovered,
			EndedAt:   &now,
			ReportURL: "s3://b/x.html",
		}),
	} {
		_, _, err := plugintest.NewCluster(t, interceptor.Funcs{}, objects...).Run(t.Context(), "chaos", "report", "lag", "-o", "html")
		require.ErrorContains(t, err, says)
		require.Equal(t, 1, plugintest.ExitStatus(err))
	}

	forbidden := interceptor.Funcs{Get: func(ctx context.Context, k client.WithWatch, key client.ObjectKey, o client.Object,
		opts ...client.GetOption) error {
		if _, ok := o.(*corev1.ConfigMap); ok {
			return apierrors.NewForbidden(schema.GroupResource{Resource: "configmaps"}, key.Name, nil)
		}
		return k.Get(ctx, key, o, opts...)
	}}
	_, _, err := plugintest.NewCluster(t, forbidden, plugintest.ExperimentWithReport(t, "lag", 1)...).Run(t.Context(), "chaos", "compare",
		"lag", "lag")
	require.ErrorContains(t, err, "ClusterRole view")
	for _, args := range [][]string{{"-o", "pdf"}, {"--out", "x"}} {
		_, _, err = plugintest.NewCluster(t, interceptor.Funcs{}).Run(t.Context(), append([]string{"chaos", "report", "lag"}, args...)...)
		require.Equal(t, 2, plugintest.ExitStatus(err), err)
	}
}

func TestTheListHasTheVerdict(t *testing.T) {
	rto := crdtypes.Duration("28s")
	x := &v1alpha1.ChaosExperiment{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "lag"}, Status: v1alpha1.ChaosExperimentStatus{
		Phase: v1alpha1.ExperimentRecovered,
		Verdict: &v1alpha1.ExperimentVerdict{
			Outcome:      v1alpha1.OutcomeNotRecovered,
			Message:      "1 of 1 targets did not work as before.",
			RecoveryTime: &rto,
		},
	}}
	out, _, err := plugintest.NewCluster(t, interceptor.Funcs{}, x).Run(t.Context(), "chaos", "list", "-A", "-o", "wide")
	require.NoError(t, err)
	require.Regexp(t, `PHASE +VERDICT .* MESSAGE +RTO +RPO `, out)
	require.Regexp(t, `Recovered +NotRecovered .* 1 of 1 targets did not work as before\. +28s +- `, out)
}

func TestListShowsFaultsWithoutHits(t *testing.T) {
	x := &v1alpha1.ChaosExperiment{Status: v1alpha1.ChaosExperimentStatus{Phase: v1alpha1.ExperimentRecovered,
		Conditions: []metav1.Condition{
			{Type: v1alpha1.EffectObserved, Status: metav1.ConditionTrue, Message: "the kernel applied the fault on every target"},
		}}}
	require.Empty(t, resources.ExperimentMessage(x))
	x.Status.Conditions[0].Status = metav1.ConditionFalse
	x.Status.Conditions[0].Message = "the fault met nothing on orders-1: this run proves nothing"
	require.Equal(t, "the fault met nothing on orders-1: this run proves nothing", resources.ExperimentMessage(x))
	x.Status.Phase = v1alpha1.ExperimentActive
	require.Empty(t, resources.ExperimentMessage(x), "it still may")
}

func TestRunIsFollowedToItsReport(t *testing.T) {
	began := metav1.NewMicroTime(time.Now().Add(-time.Minute))
	ended := metav1.NowMicro()
	without := plugintest.ExperimentStatus(v1alpha1.ExperimentRecovered)
	without.StartedAt = &began
	without.EndedAt = &ended
	for outcome, row := range map[v1alpha1.ExperimentOutcome]struct {
		status int
		says   []string
	}{
		v1alpha1.OutcomeRecovered: {
			0, []string{"The databases felt it.", "ConfigMap x-report", "chaos report x -n shop", "s3://b/x.html"},
		},
		v1alpha1.OutcomeNotRecovered: {1, []string{"verdict NotRecovered: The databases felt it."}},
		v1alpha1.OutcomeUnknown:      {1, []string{"verdict Unknown"}},
	} {
		t.Run(string(outcome), func(t *testing.T) {
			with := without
			with.Report = "x-report"
			with.ReportURL = "s3://b/x.html"
			with.Verdict = &v1alpha1.ExperimentVerdict{Outcome: outcome, Message: "The databases felt it."}

			c := plugintest.NewCluster(t, plugintest.Controller(t, without, with))
			out, errs, err := c.Run(t.Context(), "chaos", "run", "--name", "x", "--policy", "orders", "--fault", "freeze", "--duration",
				"2s", "--watch")
			require.Equal(t, row.status, plugintest.ExitStatus(err), "%v", err)
			for _, s := range row.says {
				require.Contains(t, fmt.Sprint(out, errs, err), s)
			}
		})
	}
	c := plugintest.NewCluster(t, plugintest.Controller(t, without))
	_, _, err := c.Run(t.Context(), "chaos", "run", "--name", "x", "--policy", "orders", "--fault", "freeze", "--duration", "2s", "--watch",
		"--timeout", "500ms")
	require.Equal(t, 3, plugintest.ExitStatus(err), "the end of the fault says nothing about the databases")
}
