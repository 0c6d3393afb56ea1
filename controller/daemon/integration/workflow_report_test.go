package integration

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/report"
)

func TestAWorkflowThatIsOverHasAReport(t *testing.T) {
	w := drilled(t, time.Hour)
	w.after(report.Watched)
	w.chaos("payday.first.slow")
	o, _ := w.march()
	require.Equal(t, v1alpha1.WorkflowFailed, o.Status.Phase)
	dir := t.TempDir()
	w.archive(dir)
	o, after := w.march()
	require.Zero(t, after)
	require.Equal(t, "payday-report-wwwwwwww", o.Status.Report)
	require.Equal(t, "file://"+dir+"/db/payday-report-wwwwwwww.html", o.Status.ReportURL)
	all := w.reports()
	i := slices.IndexFunc(all, func(m corev1.ConfigMap) bool { return m.Name == o.Status.Report })
	require.True(t, metav1.IsControlledBy(&all[i], o), "it goes with its workflow")
	d, err := report.ReadDrill(all[i].BinaryData)
	require.NoError(t, err)
	require.Equal(t, "Failed", d.Phase)
	require.Len(t, d.Steps, 2)
	require.Empty(t, d.Steps[1].State)
	x := d.Steps[0].Experiments[0]
	require.Equal(t, v1alpha1.OutcomeNotRecovered, x.Verdict.Outcome)
	require.Equal(t, w.born()["payday.first.slow"].Status.Report, x.Report)

	w.fresh()
	w.march()
	require.Len(t, w.reports(), len(all), "it is made once")
}

func TestTheReportOfAnAbortedWorkflowWaitsForThoseOfItsExperiments(t *testing.T) {
	w := drilled(t, time.Hour)
	o, _ := w.march()
	o.Spec.Abort = true
	w.update(o)
	w.march()
	o, after := w.march()
	require.Equal(t, v1alpha1.WorkflowAborted, o.Status.Phase)
	require.Equal(t, verdictAgain, after)
	require.Empty(t, o.Status.Report)
	w.after(report.Watched)
	w.chaos("payday.first.slow")
	o, _ = w.march()
	require.NotEmpty(t, o.Status.Report)
}
