package integration

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/mooring-dev/mooring/controller/daemon/wiring"
	"github.com/mooring-dev/mooring/controller/drills/archive"
	"github.com/mooring-dev/mooring/controller/report"
)

// archived is an experiment whose report is due, and the directory for its files.
func archived(t *testing.T) (*world, string) {
	t.Helper()
	w := ran(t)
	w.after(report.Watched)
	dir := filepath.Join(t.TempDir(), "reports")
	require.NoError(t, os.Mkdir(dir, 0o755))
	w.archive(dir)
	return w, dir
}

func (w *world) archive(dir string) {
	w.Helper()
	to, err := archive.Open(dir)
	require.NoError(w, err)
	w.fresh(func(d *wiring.Dependencies) { d.Archive = to })
}

// written is the one report that is in a directory.
func (w *world) written(dir string) *report.Report {
	w.Helper()
	const name = "db/lag-report-eeeeeeee"
	require.Equal(w, "file://"+dir+"/"+name+".html", w.lag().Status.ReportURL)
	page, err := os.ReadFile(filepath.Join(dir, name+".html"))
	require.NoError(w, err)
	require.Contains(w, string(page), "<!doctype html>")
	text, err := os.ReadFile(filepath.Join(dir, name+".json"))
	require.NoError(w, err)
	var r report.Report
	require.NoError(w, json.Unmarshal(text, &r))
	return &r
}

func TestReportIsArchived(t *testing.T) {
	w, dir := archived(t)
	require.Zero(t, w.chaos("lag"))
	require.Equal(t, w.stored(), w.written(dir))
	require.Zero(t, w.chaos("lag"))
	require.Equal(t, 3, w.agents.called("history"))
}

func TestALabelNamesTheFolderOfReports(t *testing.T) {
	w, dir := archived(t)
	e := w.lag()
	e.Labels = map[string]string{folderLabel: "audit-2026"}
	w.update(e)
	require.Zero(t, w.chaos("lag"))
	require.Equal(t, "file://"+dir+"/db/audit-2026/lag-report-eeeeeeee.html", w.lag().Status.ReportURL)
	require.FileExists(t, filepath.Join(dir, "db/audit-2026/lag-report-eeeeeeee.json"))

}

func TestArchiveFailureDoesNotBlockTheConfigMap(t *testing.T) {
	w, dir := archived(t)
	for len(w.events.Events) > 0 {
		<-w.events.Events
	}
	require.NoError(t, os.Remove(dir))
	require.Equal(t, reportRetry, w.chaos("lag"))
	first := w.stored()
	require.Empty(t, w.lag().Status.ReportURL)
	require.Contains(t, <-w.events.Events, "ReportNotWritten")
	require.EqualValues(t, 1, w.series("report_write_errors_total", "").GetCounter().GetValue())

	require.NoError(t, os.Mkdir(dir, 0o755))
	require.Equal(t, filesRest, w.chaos("lag"), "it is left alone for a while")
	w.after(reportRetry)
	require.Zero(t, w.chaos("lag"))
	require.Equal(t, first, w.written(dir), "the same report, not a later one that tells less")
	require.Equal(t, 3, w.agents.called("history"))
}

func TestArchivingResumesAfterACrash(t *testing.T) {
	w, dir := archived(t)
	require.NoError(t, os.Remove(dir))
	w.chaos("lag")
	require.NoError(t, os.Mkdir(dir, 0o755))
	w.fresh()
	w.archive(dir)
	w.after(reportRetry)
	require.Zero(t, w.chaos("lag"))
	w.stored()
	w.written(dir)
}

func TestFilesAreTriedForAnHour(t *testing.T) {
	w, dir := archived(t)
	require.NoError(t, os.Remove(dir))
	tries := 0
	for after := w.chaos("lag"); after > 0; after = w.chaos("lag") {
		tries++
		w.after(after)
	}
	require.EqualValues(t, reportUntil/reportRetry+1, tries)
	w.stored()
}

func TestANamespaceWithoutRoomForAReportHasItsFiles(t *testing.T) {
	w, dir := archived(t)
	w.r.Kube.Client = full{w.kube, apierrors.NewForbidden(schema.GroupResource{Resource: "configmaps"}, "x", errors.New("exceeded quota"))}
	require.Equal(t, reportRetry, w.chaos("lag"))
	w.written(dir)
	require.Empty(t, w.lag().Status.Report)
	w.r.Kube.Client = w.kube
	require.Zero(t, w.chaos("lag"))
	w.stored()
}
