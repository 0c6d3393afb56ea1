package server

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/report"
	"github.com/mooring-dev/mooring/controller/web/page"
)

// maxRuns limits the runs that a page offers for comparison.
const maxRuns = 20

// noReport explains why a report is not available.
type noReport string

func (e noReport) Error() string { return string(e) }

// visibleReports lists the experiments that have a report and that the user may see, newest first. An
// empty namespace means all namespaces.
func (w *Server) visibleReports(ctx context.Context, v *viewer, namespace string) ([]page.Experiment, error) {
	var list v1alpha1.ChaosExperimentList
	if err := w.kube.List(ctx, &list, client.InNamespace(namespace)); err != nil {
		return nil, fmt.Errorf("list experiments: %w", err)
	}
	var all []page.Experiment
	for i := range list.Items {
		e := &list.Items[i]
		if e.Status.Report == "" && e.Status.ReportURL == "" {
			continue
		}
		yes, err := w.auth.maySee(ctx, v, e.Namespace)
		if err != nil {
			return nil, err
		}
		if yes {
			all = append(all, shownExperiment(e))
		}
	}
	slices.SortFunc(all, func(a, b page.Experiment) int {
		return cmp.Or(b.Ended.Compare(a.Ended), cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name))
	})
	return all, nil
}

// sameRun reports whether two experiments have the same fault and policy.
func sameRun(a, b *page.Experiment) bool {
	return a.Namespace == b.Namespace && a.Policy == b.Policy && a.Fault == b.Fault
}

func (w *Server) reportsPage(ctx context.Context, v *viewer) (page.Main, error) {
	all, err := w.visibleReports(ctx, v, "")
	if err != nil {
		return page.Main{}, err
	}
	shown := all[:min(len(all), maxExperiments)]
	for i := range shown {
		shown[i].Before = runBefore(all[i+1:], &shown[i])
	}
	drills, err := w.visibleWorkflows(ctx, v)
	return page.Reports(drills, shown, len(all)-len(shown)), err
}

// runBefore returns the name of the previous run of the same experiment, or "".
func runBefore(earlier []page.Experiment, e *page.Experiment) string {
	for i := range earlier {
		if earlier[i].Report && sameRun(&earlier[i], e) {
			return earlier[i].Name
		}
	}
	return ""
}

// reportOf reads an experiment's report with the user's permissions.
func (w *Server) reportOf(in *http.Request, v *viewer, namespace, name string) (*page.Experiment, map[string][]byte, error) {
	var e v1alpha1.ChaosExperiment
	if err := w.get(in.Context(), v, "experiment", namespace, name, &e); err != nil {
		return nil, nil, err
	}
	data, err := w.stored(in, namespace, e.Status.Report, e.Status.ReportURL)
	x := shownExperiment(&e)
	return &x, data, err
}

// stored reads a report's ConfigMap with the user's permissions. url is its location in the archive, if any.
func (w *Server) stored(in *http.Request, namespace, name, url string) (map[string][]byte, error) {
	file := ""
	if url != "" {
		file = " The report is also archived at " + url
	}
	if name == "" && file != "" {
		return nil, noReport("The ConfigMap for the report could not be created in this namespace." + file)
	}
	if name == "" {
		return nil, noReport("There is no report yet. An experiment that started gets its report 90 seconds after it ends.")
	}
	data, err := w.auth.read(in.Context(), w.auth.tokenOf(in), namespace, name)
	switch {
	case apierrors.IsNotFound(err):
		return nil, noReport(fmt.Sprintf("The ConfigMap %s that contained the report was deleted.%s", name, file))
	case apierrors.IsForbidden(err):
		return nil, noReport(fmt.Sprintf("Reports are read with your own permissions, and you cannot get ConfigMaps in namespace %s. The built-in ClusterRole view grants this permission.%s", namespace, file))
	case err != nil:
		return nil, fmt.Errorf("read report: %w", err)
	}
	return data, nil
}

// report serves the stored report of an experiment.
func (w *Server) report(out http.ResponseWriter, in *http.Request) {
	if v := w.enter(out, in); v != nil {
		_, data, err := w.reportOf(in, v, in.PathValue("namespace"), in.PathValue("name"))
		w.send(out, in, data, err)
	}
}

// send writes a report, or explains why there is none.
func (w *Server) send(out http.ResponseWriter, in *http.Request, data map[string][]byte, err error) {
	as := in.PathValue("as")
	kind := map[string]struct{ key, content string }{"html": {report.HTMLKey, "text/html; charset=utf-8"}, "json": {report.JSONKey, "application/json"}}[as]
	if kind.key == "" {
		w.failed(out, in, errNoPage)
		return
	}
	if err != nil {
		w.failed(out, in, err)
		return
	}
	text, err := report.Open(data, kind.key)
	if err != nil {
		w.failed(out, in, err)
		return
	}
	// Any user who can write ConfigMaps in the namespace controls this content. The browser must run no
	// scripts, load nothing, and treat it as another origin.
	out.Header().Set("Content-Security-Policy", "default-src 'none'; style-src 'unsafe-inline'; frame-ancestors 'none'; base-uri 'none'; sandbox")
	out.Header().Set("Content-Type", kind.content)
	out.Header().Set("Content-Disposition", fmt.Sprintf("inline; filename=%q", in.PathValue("name")+"-report."+as))
	_, _ = io.Copy(out, text) // fails only if the client has disconnected
}

// compare serves the comparison of two runs.
func (w *Server) compare(out http.ResponseWriter, in *http.Request) {
	if v := w.enter(out, in); v != nil {
		m, err := w.comparisonPage(in, v)
		w.write(out, in, v, m, err)
	}
}

func (w *Server) comparisonPage(in *http.Request, v *viewer) (page.Main, error) {
	namespace := in.PathValue("namespace")
	var runs [2]*page.Experiment
	var reports [2]*report.Report
	for i, name := range []string{in.PathValue("name"), in.PathValue("other")} {
		e, data, err := w.reportOf(in, v, namespace, name)
		if err != nil {
			return page.Main{}, err
		}
		w.reading.Lock()
		reports[i], err = report.Read(data)
		w.reading.Unlock()
		if err != nil {
			return page.Main{}, noReport(fmt.Sprintf("The report of %s cannot be read: %s.", name, err))
		}
		runs[i] = e
	}
	all, err := w.visibleReports(in.Context(), v, namespace)
	if err != nil {
		return page.Main{}, err
	}
	all = slices.DeleteFunc(all, func(e page.Experiment) bool {
		return !e.Report || !sameRun(&e, runs[0]) || e.Name == runs[0].Name || e.Name == runs[1].Name
	})
	return page.Beside(*runs[0], *runs[1], reports[0], reports[1], all[:min(len(all), maxRuns)]), nil
}

// maxDrills limits the workflows on the page of reports.
const maxDrills = 50

// visibleWorkflows lists the workflows with reports that a user may see, newest first.
func (w *Server) visibleWorkflows(ctx context.Context, v *viewer) ([]page.Drill, error) {
	var list v1alpha1.ChaosWorkflowList
	if err := w.kube.List(ctx, &list); err != nil {
		return nil, fmt.Errorf("list workflows: %w", err)
	}
	var all []page.Drill
	for i := range list.Items {
		x := &list.Items[i]
		if x.Status.Report == "" && x.Status.ReportURL == "" {
			continue
		}
		yes, err := w.auth.maySee(ctx, v, x.Namespace)
		if err != nil {
			return nil, err
		}
		if !yes {
			continue
		}
		d := page.Drill{Namespace: x.Namespace, Name: x.Name, Phase: string(x.Status.Phase), Progress: x.Status.Progress, Report: x.Status.Report != "", File: x.Status.ReportURL}
		for _, c := range x.Status.Conditions {
			if c.Type == v1alpha1.WorkflowComplete {
				d.Says, d.Ended = c.Message, c.LastTransitionTime.Time
			}
		}
		for _, s := range x.Status.Steps {
			if at := kube.TimeOf(s.EndedAt); at.After(d.Ended) {
				d.Ended = at
			}
		}
		all = append(all, d)
	}
	slices.SortFunc(all, func(a, b page.Drill) int {
		return cmp.Or(b.Ended.Compare(a.Ended), cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name))
	})
	return all[:min(len(all), maxDrills)], nil
}

// drill serves the stored report of a workflow.
func (w *Server) drill(out http.ResponseWriter, in *http.Request) {
	v := w.enter(out, in)
	if v == nil {
		return
	}
	data, err := w.drillOf(in, v, in.PathValue("namespace"), in.PathValue("name"))
	w.send(out, in, data, err)
}

func (w *Server) drillOf(in *http.Request, v *viewer, namespace, name string) (map[string][]byte, error) {
	var x v1alpha1.ChaosWorkflow
	if err := w.get(in.Context(), v, "workflow", namespace, name, &x); err != nil {
		return nil, err
	}
	if x.Status.Report == "" && x.Status.ReportURL == "" {
		return nil, noReport("There is no report yet. It is created after the workflow finishes and its experiments have their reports.")
	}
	return w.stored(in, namespace, x.Status.Report, x.Status.ReportURL)
}
