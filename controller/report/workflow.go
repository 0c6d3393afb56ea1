package report

import (
	"cmp"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// Drill is the report of a workflow. It lists the steps, with a summary of each experiment.
type Drill struct {
	Version     int       `json:"version"`
	Namespace   string    `json:"namespace"`
	Name        string    `json:"name"`
	UID         string    `json:"uid"`
	Made        time.Time `json:"made"`
	RequestedBy string    `json:"requestedBy,omitempty"`
	// Phase is the workflow's phase, and Text describes how it ended.
	Phase string    `json:"phase"`
	Text  string    `json:"text"`
	Began time.Time `json:"began,omitzero"`
	Ended time.Time `json:"ended,omitzero"`
	// Steps lists all planned steps. Parallel steps follow their parent step.
	Steps []DrillStep `json:"steps"`
}

// DrillStep is one step of a workflow.
type DrillStep struct {
	Name string `json:"name"`
	// Does describes the step's action.
	Does string `json:"does"`
	// State is empty if the step never started.
	State       string            `json:"state,omitempty"`
	Began       time.Time         `json:"began,omitzero"`
	Ended       time.Time         `json:"ended,omitzero"`
	ApprovedBy  string            `json:"approvedBy,omitempty"`
	Text        string            `json:"text,omitempty"`
	Experiments []DrillExperiment `json:"experiments,omitempty"`
}

// DrillExperiment is one experiment of a step. For a deleted experiment, only Name, Phase and Text are
// set.
type DrillExperiment struct {
	Name    string                      `json:"name"`
	Phase   string                      `json:"phase"`
	Text    string                      `json:"text,omitempty"`
	Proves  string                      `json:"proves,omitempty"`
	Fault   string                      `json:"fault,omitempty"`
	Targets []string                    `json:"targets,omitempty"`
	Hits    int64                       `json:"hits,omitempty"`
	Began   time.Time                   `json:"began,omitzero"`
	Ended   time.Time                   `json:"ended,omitzero"`
	Verdict *v1alpha1.ExperimentVerdict `json:"verdict,omitempty"`
	// CutShort and Interrupted are as in Report.
	CutShort    string `json:"cutShort,omitempty"`
	Interrupted bool   `json:"interrupted,omitempty"`
	// Report names the ConfigMap with the experiment's report. ReportURL is the location of the archived
	// copy.
	Report    string `json:"report,omitempty"`
	ReportURL string `json:"reportURL,omitempty"`
}

// NewDrill builds the report of a finished workflow. find returns an experiment by name, or nil if it
// was deleted.
func NewDrill(w *v1alpha1.ChaosWorkflow, now time.Time, find func(name string) *v1alpha1.ChaosExperiment) *Drill {
	d := &Drill{
		Version: version, Namespace: w.Namespace, Name: w.Name, UID: string(w.UID), Made: now.UTC().Truncate(time.Second),
		RequestedBy: clip(w.Status.RequestedBy), Phase: string(w.Status.Phase),
	}
	if c := meta.FindStatusCondition(w.Status.Conditions, v1alpha1.WorkflowComplete); c != nil {
		d.Text = clip(c.Message)
	}
	for i := range w.Spec.Steps {
		step := &w.Spec.Steps[i]
		d.add(w, step, find)
		for j := range step.Parallel {
			d.add(w, step.Parallel[j].Step(), find)
		}
	}
	return d
}

func (d *Drill) add(w *v1alpha1.ChaosWorkflow, step *v1alpha1.WorkflowStep, find func(string) *v1alpha1.ChaosExperiment) {
	x := DrillStep{Name: step.Name, Does: describeStep(step)}
	for i := range w.Status.Steps {
		s := &w.Status.Steps[i]
		if s.Name != step.Name {
			continue
		}
		x.State, x.ApprovedBy, x.Text, x.Began, x.Ended = string(s.State), clip(s.ApprovedBy), clip(s.Message), timeOf(s.StartedAt), timeOf(s.EndedAt)
		for _, e := range s.Experiments {
			x.Experiments = append(x.Experiments, drillExperiment(&e, find(e.Name)))
		}
	}
	if !x.Began.IsZero() && (d.Began.IsZero() || x.Began.Before(d.Began)) {
		d.Began = x.Began
	}
	if x.Ended.After(d.Ended) {
		d.Ended = x.Ended
	}
	d.Steps = append(d.Steps, x)
}

// describeStep describes the action of a step.
func describeStep(s *v1alpha1.WorkflowStep) string {
	switch {
	case len(s.Run) > 0:
		return "runs " + strings.Join(s.Run, ", ")
	case s.Pause != nil:
		return "waits for " + string(*s.Pause)
	case s.Approval != nil:
		return clip("requests approval: " + s.Approval.Question)
	case s.Settled != nil:
		return clip("waits until the databases of policy " + s.Settled.Policy + " are healthy")
	}
	return fmt.Sprintf("runs the next %d steps in parallel", len(s.Parallel))
}

func drillExperiment(s *v1alpha1.StepExperiment, e *v1alpha1.ChaosExperiment) DrillExperiment {
	x := DrillExperiment{Name: s.Name, Phase: string(s.Phase), Text: clip(s.Message)}
	if e == nil {
		return x
	}
	st := &e.Status
	x.Phase, x.Fault, x.Hits, x.Began, x.Ended = string(st.Phase), clip(st.Fault), st.Hits, timeOf(st.StartedAt), timeOf(st.EndedAt)
	x.Report, x.ReportURL = st.Report, clip(st.ReportURL)
	x.CutShort, x.Interrupted = earlyEnd(e), Interrupted(e)

	x.Verdict = st.Verdict.DeepCopy()
	if x.Verdict != nil {
		x.Verdict.Message, x.Text = clip(x.Verdict.Message), ""
	}

	if e.Spec.Scenario != nil {
		x.Proves = clip(e.Spec.Scenario.Proves)
	}
	for _, t := range st.Targets {
		x.Targets = append(x.Targets, t.Pod)
	}
	x.Targets = clipped(x.Targets)
	return x
}

// Pack returns the report as compressed JSON and HTML. All texts are truncated, so it always fits into a
// ConfigMap.
func (d *Drill) Pack() (map[string][]byte, error) {
	z := gzip.NewWriter(nil)
	data, err := zip(z, func(w io.Writer) error { return json.NewEncoder(w).Encode(d) })
	if err != nil {
		return nil, fmt.Errorf("pack JSON: %w", err)
	}
	page, err := zip(z, d.HTML)
	if err != nil {
		return nil, fmt.Errorf("pack page: %w", err)
	}
	return map[string][]byte{JSONKey: data, HTMLKey: page}, nil
}

// ReadDrill decodes a workflow report from the data of a ConfigMap.
func ReadDrill(data map[string][]byte) (*Drill, error) {
	return decode(data, func(d *Drill) int { return d.Version })
}

// HTML writes the report as a self-contained page without scripts.
func (d *Drill) HTML(w io.Writer) error {
	class := map[string]string{"Succeeded": "recovered", "Failed": "failed"}[d.Phase]
	if class == "" {
		class = "unknown"
	}
	var took g.Node
	by := pair("Requested by", g.Text(cmp.Or(d.RequestedBy, "unknown user")))
	if !d.Began.IsZero() {
		took = pair("Duration", g.Text(between(d.Began, d.Ended)+" from "), moment(d.Began, DateTimeLayout))
	}
	page := htmlDocument(d.Name+": "+d.Phase,
		h.Header(
			h.Small(g.Textf("Chaos workflow in namespace %s", d.Namespace)),
			h.H1(g.Text(d.Name)),
			h.Div(h.Class("verdict "+class), h.B(g.Textf("%s.", d.Phase)), g.Textf(" %s", d.Text)),
		),
		h.Main(
			h.Dl(by, took),
			table("times", []string{"UTC", "Duration", "Step"}, g.Map(d.Steps, DrillStep.row)),
			g.Map(d.Steps, func(s DrillStep) g.Node {
				return g.Map(s.Experiments, func(e DrillExperiment) g.Node { return e.section(d.Namespace, s.Name) })
			}),
		),
		h.Footer(soft("Generated by Mooring at %s. This report is also available as JSON.", d.Made.UTC().Format(DateTimeLayout))),
	)
	if err := page.Render(w); err != nil {
		return fmt.Errorf("write page: %w", err)
	}
	return nil
}

// between formats the duration of a period, or returns "" if it has not started or not ended.
func between(began, ended time.Time) string {
	if began.IsZero() || ended.Before(began) {
		return ""
	}
	return units.Seconds(ended.Sub(began).Round(time.Second).Seconds())
}

func (s DrillStep) row() g.Node {
	state, at := "not started", g.Node(nil)
	if s.State != "" {
		state, at = strings.ToLower(s.State), moment(s.Began, time.TimeOnly)
	}
	message := ""
	if s.ApprovedBy != "" {
		message = ", approved by " + s.ApprovedBy
	}
	if s.Text != "" {
		message += ": " + s.Text
	}
	return h.Tr(h.Td(at), cell(between(s.Began, s.Ended)), h.Td(h.B(g.Text(s.Name)), g.Textf(" %s; %s%s", s.Does, state, message)))
}

// section renders the summary of an experiment and the location of its full report.
func (x DrillExperiment) section(namespace, step string) g.Node {
	verdict, message := x.Phase, x.Text
	var objectives, proves, own g.Node
	if v := x.Verdict; v != nil {
		verdict, message = string(v.Outcome), v.Message
		found := func(title string, d *crdtypes.Duration, measured bool) g.Node {
			if d == nil {
				return pair(title, g.Text("unknown"))
			}
			text := string(*d)
			if parsed, err := d.Parse(); err == nil {
				text = (&Canary{Objectives: v.Objectives}).format(parsed)
			}
			return pair(title, g.Text(text), g.If(measured, g.Text(" (measured)")))
		}
		objectives = g.Group{
			impacts(v.Server, v.Clients),
			found("Recovery time (RTO)", v.RecoveryTime, v.RecoveryTimeMeasured),
			found("Data-loss window (RPO)", v.DataLossWindow, v.DataLossWindowMeasured),
			g.Map(v.Objectives, func(o v1alpha1.ObjectiveStatus) g.Node {
				return pair("Objective "+o.Name, g.Textf("%s: %s", o.Result, o.Message))
			}),
		}
	}
	if x.Proves != "" {
		proves = pair("Hypothesis", commands(x.Proves))
	}
	if x.Report != "" {
		own = pair("Full report", h.Code(g.Textf("kubectl mooring chaos report %s -n %s", x.Name, namespace)))
	}
	if x.ReportURL != "" {
		own = g.Group{own, pair("Archived at", g.Text(x.ReportURL))}
	}
	return h.Section(
		h.H2(g.Text(x.Name)),
		soft("step %s", step),
		h.P(h.B(g.Textf("%s.", verdict)), g.Textf(" %s", message)),
		h.Dl(
			proves,
			pair("Fault", g.Text(x.Fault)),
			pair("Targets", g.Text(strings.Join(x.Targets, ", "))),
			pair("Duration", g.Textf("%s, %s", between(x.Began, x.Ended), units.Counted(x.Hits, "hit"))),
			g.If(x.CutShort != "", pair("Cut short", g.Text(x.CutShort))),
			objectives, own,
		),
	)
}
