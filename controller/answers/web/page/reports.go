package page

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/url"
	"slices"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/answers/web/document"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/report"
)

// runsPerPage are offered for comparison.
const runsPerPage = 20

// decoding lets one report be decoded at a time. Users can write report ConfigMaps, so a report may be very large.
var decoding sync.Mutex

func (e experiment) reportPath() string {
	return "reports/" + url.PathEscape(e.Namespace) + "/" + url.PathEscape(e.Name)
}

func (e experiment) comparisonPath(other string) string {
	return e.reportPath() + "/beside/" + url.PathEscape(other)
}

// previousRuns has the name of the previous run with a report, by the path of an experiment. all starts with the latest.
func previousRuns(all []experiment) map[string]string {
	previous := map[string]string{}
	latest := map[string]string{}
	for _, e := range slices.Backward(all) {
		previous[e.path()] = latest[e.series()]
		if e.Status.Report != "" {
			latest[e.series()] = e.Name
		}
	}
	return previous
}

func (e experiment) reportLinks(previous string, attributes ...g.Node) g.Node {
	if e.Status.Report == "" {
		return nil
	}

	comparison := h.A(h.Href(e.comparisonPath(previous)), g.Group(attributes), g.Text("Compare with the previous run"))
	return g.Group{formatLinks(e.reportPath(), attributes...), g.If(previous != "", comparison)}
}

func formatLinks(path string, attributes ...g.Node) g.Node {
	return g.Group{
		h.A(h.Href(path+"/html"), g.Group(attributes), g.Text("Report")),
		h.A(h.Href(path+"/json"), g.Group(attributes), g.Text("JSON")),
	}
}

// reportCell has the links to a report, and the location of its archived copy.
func reportCell(links g.Node, archived string) cell {
	if links == nil {
		links = g.Text("archived file only")
	}
	return cell{content: g.Group{h.Div(h.Class("links"), links), g.If(archived != "", h.Small(text(archived)))}}
}

func (s Source) reportsPage(ctx context.Context, r request) (Main, error) {
	f := newForm(r.query)
	f.preset("namespace", s.Namespace)
	namespace := f.namespace()
	if !f.valid() {
		return invalidInput("Reports", namespaceForm(f, r)), nil
	}

	experiments, err := s.experiments(ctx, r, namespace)
	if err != nil {
		return failedInput("Reports", namespaceForm(f, r), err), nil
	}

	workflows, err := s.Drills.Workflows(ctx, namespace)
	if err != nil {
		return failedInput("Reports", namespaceForm(f, r), err), nil
	}

	previous := previousRuns(experiments)
	t := dataTable{columns: []string{"Experiment", "Verdict", "Fault", "Report", "Time"}}
	for _, e := range experiments {
		if e.Status.Report != "" || e.Status.ReportURL != "" {
			links := reportCell(e.reportLinks(previous[e.path()]), e.Status.ReportURL)
			t.add(e.nameCell(), e.verdict().cell(), e.faultCell(), links, timeCell(e.when()))
		}
	}

	ofWorkflows := workflowTable(workflows, r.now.Location()).paged(r.ofList("workflows"), drillsPerPage)
	body := g.Group{
		h.Header(h.Class("title"), h.H1(text("Reports"+prefixed(": ", namespace))), namespaceForm(f, r)),
		g.If(ofWorkflows != nil, h.Section(h.Class("card drills"), h.H2(g.Text("Workflows")), ofWorkflows)),
		h.Section(h.Class("card drills"),
			h.H2(g.Text("Experiments")),
			t.paged(r, drillsPerPage),
			g.If(len(t.rows) == 0, empty("No reports found.")),
			note("Each experiment that started gets a report 90 seconds after it ends. "+
				"Deleting the experiment deletes its report, but not the archived file."),
		),
	}
	return Main{title: "Reports", body: body}, nil
}

// workflowTable lists the workflows that have a report, starting with the latest.
func workflowTable(all []v1alpha1.ChaosWorkflow, zone *time.Location) dataTable {
	slices.SortFunc(all, func(a, b v1alpha1.ChaosWorkflow) int {
		return cmp.Or(endOf(&b).Compare(endOf(&a)), cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name))
	})

	t := dataTable{columns: []string{"Workflow", "Verdict", "Steps", "Report", "Ended"}}
	for i := range all {
		w := &all[i]
		if w.Status.Report == "" && w.Status.ReportURL == "" {
			continue
		}

		var links g.Node
		if w.Status.Report != "" {
			links = formatLinks("drills/" + url.PathEscape(w.Namespace) + "/" + url.PathEscape(w.Name))
		}
		t.add(
			cell{content: g.Group{text(w.Namespace + "/"), h.B(text(w.Name))}},
			workflowVerdict(w, zone).cell(),
			textCell(w.Status.Progress),
			reportCell(links, w.Status.ReportURL),
			timeCell(endOf(w).In(zone)),
		)
	}
	return t
}

func workflowVerdict(w *v1alpha1.ChaosWorkflow, zone *time.Location) verdict {
	v := verdict{
		level: agentpb.HealthUnknown,
		label: string(w.Status.Phase),
	}
	switch w.Status.Phase {
	case v1alpha1.WorkflowSucceeded:
		v.level = agentpb.HealthOK
	case v1alpha1.WorkflowFailed:
		v.level = agentpb.HealthCritical
	}

	complete := meta.FindStatusCondition(w.Status.Conditions, v1alpha1.WorkflowComplete)
	if complete != nil {
		v.reason = document.WithReadableTimes(complete.Message, zone)
	}
	return v
}

func endOf(w *v1alpha1.ChaosWorkflow) time.Time {
	ends := []time.Time{{}}
	complete := meta.FindStatusCondition(w.Status.Conditions, v1alpha1.WorkflowComplete)
	if complete != nil {
		ends = append(ends, complete.LastTransitionTime.Time)
	}
	for _, step := range w.Status.Steps {
		ends = append(ends, kube.TimeOf(step.EndedAt))
	}
	return slices.MaxFunc(ends, time.Time.Compare)
}

// stored reads a report's ConfigMap. archived is its location in the archive, if any.
func (s Source) stored(ctx context.Context, namespace, configMap, archived string) (map[string][]byte, error) {
	hint := prefixed(" The report is also archived at ", archived)
	if configMap == "" {
		return nil, NotFoundError("The ConfigMap for the report could not be created in this namespace." + hint)
	}

	data, err := s.Drills.Report(ctx, namespace, configMap)
	switch {
	case apierrors.IsNotFound(err):
		return nil, NotFoundError(fmt.Sprintf("The ConfigMap %s that contained the report was deleted.%s", configMap, hint))
	case apierrors.IsForbidden(err):
		return nil, NotFoundError(fmt.Sprintf("Reports are read with your own permissions, and you cannot get ConfigMaps in "+
			"namespace %s. The built-in ClusterRole view grants this permission.%s", namespace, hint))
	case err != nil:
		return nil, fmt.Errorf("read report: %w", err)
	}
	return data, nil
}

func (s Source) storedOf(ctx context.Context, e experiment) (map[string][]byte, error) {
	if e.Status.Report == "" && e.Status.ReportURL == "" {
		return nil, NotFoundError("There is no report yet. An experiment that started gets its report 90 seconds after it ends.")
	}
	return s.stored(ctx, e.Namespace, e.Status.Report, e.Status.ReportURL)
}

func (s Source) experimentReport(ctx context.Context, r request) (Main, error) {
	all, err := s.experiments(ctx, r, r.part("namespace"))
	if err != nil {
		return Main{}, err
	}

	e, err := named(all, r.part("name"))
	if err != nil {
		return Main{}, err
	}

	data, err := s.storedOf(ctx, e)
	if err != nil {
		return Main{}, err
	}
	return reportFile(r, data)
}

func (s Source) workflowReport(ctx context.Context, r request) (Main, error) {
	all, err := s.Drills.Workflows(ctx, r.part("namespace"))
	if err != nil {
		return Main{}, err
	}

	i := slices.IndexFunc(all, func(w v1alpha1.ChaosWorkflow) bool { return w.Name == r.part("name") })
	if i < 0 {
		return Main{}, ErrNotFound
	}

	status := all[i].Status
	if status.Report == "" && status.ReportURL == "" {
		return Main{}, NotFoundError(
			"There is no report yet. It is created after the workflow finishes and its experiments have their reports.")
	}

	data, err := s.stored(ctx, r.part("namespace"), status.Report, status.ReportURL)
	if err != nil {
		return Main{}, err
	}
	return reportFile(r, data)
}

// reportFile is the stored page or JSON, which any user who can write ConfigMaps in the namespace controls.
func reportFile(r request, data map[string][]byte) (Main, error) {
	key := report.HTMLKey
	contentType := "text/html"
	if r.part("format") == "json" {
		key = report.JSONKey
		contentType = "application/json"
	}

	content, err := report.Open(data, key)
	if err != nil {
		return Main{}, err
	}

	m := Main{
		File:        r.part("name") + "-report." + r.part("format"),
		contentType: contentType,
		untrusted:   true,
		content: func(w io.Writer) error {
			_, err := io.Copy(w, content)
			return err
		},
	}
	return m, nil
}

func (s Source) decodedReport(ctx context.Context, all []experiment, name string) (experiment, *report.Report, error) {
	e, err := named(all, name)
	if err != nil {
		return e, nil, err
	}

	data, err := s.storedOf(ctx, e)
	if err != nil {
		return e, nil, err
	}

	decoding.Lock()
	defer decoding.Unlock()
	decoded, err := report.Read(data)
	if err != nil {
		return e, nil, NotFoundError(fmt.Sprintf("The report of %s cannot be read: %s.", name, err))
	}
	return e, decoded, nil
}

// twoRunsPage compares two runs of an experiment, and offers its other runs instead of the second.
func (s Source) twoRunsPage(ctx context.Context, r request) (Main, error) {
	all, err := s.experiments(ctx, r, r.part("namespace"))
	if err != nil {
		return Main{}, err
	}

	a, first, err := s.decodedReport(ctx, all, r.part("name"))
	if err != nil {
		return Main{}, err
	}

	b, second, err := s.decodedReport(ctx, all, r.part("other"))
	if err != nil {
		return Main{}, err
	}

	others := dataTable{columns: []string{"Compare with", "Verdict", "Time"}}
	for _, e := range all {
		if e.Status.Report != "" && e.series() == a.series() && e.Name != a.Name && e.Name != b.Name {
			others.add(cell{content: h.A(h.Href(a.comparisonPath(e.Name)), text(e.Name))}, e.verdict().cell(), timeCell(e.when()))
		}
	}

	title := a.Name + " and " + b.Name
	body := g.Group{
		h.Header(h.Class("title"),
			h.H1(text(title)),
			note("Two runs in namespace "+a.Namespace),
			button(a.reportPath()+"/html", "First report"),
			button(b.reportPath()+"/html", "Second report"),
		),
		h.Section(h.Class("card"), document.Beside(a.Name, b.Name, first, second)),
		g.If(len(others.rows) > 0, h.Section(h.Class("card drills"), h.H2(g.Text("Other runs")), others.paged(r, runsPerPage))),
	}
	return Main{title: title, body: body, static: true}, nil
}
