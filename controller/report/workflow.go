package report

import (
	"compress/gzip"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"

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

		x.State = string(s.State)
		x.ApprovedBy = clip(s.ApprovedBy)
		x.Text = clip(s.Message)
		x.Began = timeOf(s.StartedAt)
		x.Ended = timeOf(s.EndedAt)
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
	x.Phase = string(st.Phase)
	x.Fault = clip(st.Fault)
	x.Hits = st.Hits
	x.Began = timeOf(st.StartedAt)
	x.Ended = timeOf(st.EndedAt)
	x.Report = st.Report
	x.ReportURL = clip(st.ReportURL)
	x.CutShort = earlyEnd(e)
	x.Interrupted = Interrupted(e)

	x.Verdict = st.Verdict.DeepCopy()
	if x.Verdict != nil {
		x.Verdict.Message = clip(x.Verdict.Message)
		x.Text = ""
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
func (d *Drill) Pack(writePage func(*Drill, io.Writer) error) (map[string][]byte, error) {
	z := gzip.NewWriter(nil)
	data, err := zip(z, func(w io.Writer) error { return json.NewEncoder(w).Encode(d) })
	if err != nil {
		return nil, fmt.Errorf("pack JSON: %w", err)
	}
	page, err := zip(z, func(w io.Writer) error { return writePage(d, w) })
	if err != nil {
		return nil, fmt.Errorf("pack page: %w", err)
	}
	return map[string][]byte{JSONKey: data, HTMLKey: page}, nil
}

// ReadDrill decodes a workflow report from the data of a ConfigMap.
func ReadDrill(data map[string][]byte) (*Drill, error) {
	return decode(data, func(d *Drill) int { return d.Version })
}
