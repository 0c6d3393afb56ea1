package workflow_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/plugintest"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin/reports"
	"github.com/mooring-dev/mooring/controller/answers/web/document"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/report"
)

func TestTheReportOfAWorkflow(t *testing.T) {
	began := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	from := metav1.NewMicroTime(began)
	to := metav1.NewMicroTime(began.Add(3 * time.Minute))
	rto := crdtypes.Duration("28s")
	w := &v1alpha1.ChaosWorkflow{
		ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "drill"},
		Spec:       v1alpha1.ChaosWorkflowSpec{Steps: []v1alpha1.WorkflowStep{{Name: "first", Run: []string{"slow"}}}},
	}
	w.Status = workflowStatus(v1alpha1.WorkflowSucceeded, "1/1", "all 1 steps went as asked", v1alpha1.WorkflowStepStatus{
		Name:        "first",
		State:       v1alpha1.StepDone,
		StartedAt:   &from,
		EndedAt:     &to,
		Experiments: []v1alpha1.StepExperiment{{Name: "drill.first.slow"}},
	})
	w.Status.Report = "drill-report"
	data, err := report.NewDrill(w, began, func(string) *v1alpha1.ChaosExperiment {
		return &v1alpha1.ChaosExperiment{
			Status: v1alpha1.ChaosExperimentStatus{
				Verdict: &v1alpha1.ExperimentVerdict{
					Outcome:      v1alpha1.OutcomeRecovered,
					Message:      "The databases felt it.",
					RecoveryTime: &rto,
				},
			},
		}
	}).Pack(document.WriteWorkflow)
	require.NoError(t, err)
	running := w.DeepCopy()
	running.Name = "running"
	running.Status = workflowStatus(v1alpha1.WorkflowRunning, "0/1", "step first")
	c := plugintest.NewCluster(t, interceptor.Funcs{}, w, running,
		&corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "drill-report"}, BinaryData: data})
	out, _, err := c.Run(t.Context(), "chaos", "workflow", "report", "drill")
	require.NoError(t, err)
	require.Contains(t, out, "Succeeded: all 1 steps went as asked")
	require.Regexp(t, `first +done +3m +- +- +runs slow`, out)
	require.Regexp(t, `- drill\.first\.slow +Recovered +- +28s +- +The databases felt it\.`, out)

	file := filepath.Join(t.TempDir(), "drill.html")
	_, _, err = c.Run(t.Context(), "chaos", "workflow", "report", "drill", "-o", "html", "--out", file)
	require.NoError(t, err)
	page, err := os.ReadFile(file)
	require.NoError(t, err)
	require.Contains(t, string(page), "Chaos workflow in namespace shop")

	for name, says := range map[string]string{"running": "has not finished", "other": "no workflow"} {
		_, _, err = c.Run(t.Context(), "chaos", "workflow", "report", name)
		require.ErrorContains(t, err, says)
	}
	_, _, err = c.Run(t.Context(), "chaos", "workflow", "report", "drill", "-o", "pdf")
	require.Equal(t, 2, plugintest.ExitStatus(err))
}

func TestWorkflowAsJUnit(t *testing.T) {
	x, _ := plugintest.MeasuredDrill(t, &v1alpha1.LostCommits{Count: 3})
	suites := reports.WorkflowSuites(&report.Drill{Phase: "Failed", Steps: []report.DrillStep{
		{Name: "a", State: "Done"},
		{Name: "b", State: "Failed", Experiments: []report.DrillExperiment{{Name: "x", Phase: "Recovered", Verdict: x.Status.Verdict}}},
		{Name: "c"},
	}})
	require.Equal(t, []int{4, 2, 1}, []int{suites[0].Tests, suites[0].Failures, suites[0].Skipped})
	require.Contains(t, suites[1].Cases[2].Failure.Message, "3 commits lost")
}
