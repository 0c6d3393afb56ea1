package page

import (
	"cmp"
	"context"
	"net/url"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/answers/web/document"
	"github.com/mooring-dev/mooring/controller/api/faultspec"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
	"github.com/mooring-dev/mooring/controller/report"
)

const drillsPerPage = 100

// experiment is a ChaosExperiment as the pages show it.
type experiment struct {
	*v1alpha1.ChaosExperiment
	// zone is that of the times on the page.
	zone *time.Location
}

// experiments starts with the latest.
func (s Source) experiments(ctx context.Context, r request, namespace string) ([]experiment, error) {
	items, err := s.Drills.Experiments(ctx, namespace)
	if err != nil {
		return nil, err
	}

	var all []experiment
	for i := range items {
		all = append(all, experiment{&items[i], r.now.Location()})
	}
	slices.SortFunc(all, func(a, b experiment) int {
		return cmp.Or(b.when().Compare(a.when()), cmp.Compare(a.path(), b.path()))
	})
	return all, nil
}

func named(all []experiment, name string) (experiment, error) {
	i := slices.IndexFunc(all, func(e experiment) bool { return e.Name == name })
	if i < 0 {
		return experiment{}, ErrNotFound
	}
	return all[i], nil
}

func (e experiment) path() string {
	return "experiments/" + url.PathEscape(e.Namespace) + "/" + url.PathEscape(e.Name)
}

// when returns the start, or else the creation.
func (e experiment) when() time.Time {
	return cmp.Or(kube.TimeOf(e.Status.StartedAt), e.CreationTimestamp.Time).In(e.zone)
}

func (e experiment) finished() bool { return lifecycle.Finished(e.Status.Phase) }

func (e experiment) phase() string { return string(cmp.Or(e.Status.Phase, v1alpha1.ExperimentPending)) }

// fault comes from the spec until the experiment is admitted.
func (e experiment) fault() string {
	return cmp.Or(e.Status.Fault, faultspec.Line(faultspec.Of(&e.Spec.Fault)))
}

// target names the pods once they are chosen.
func (e experiment) target() string {
	var pods []string
	for _, t := range e.Status.Targets {
		pods = append(pods, t.Pod)
	}
	return cmp.Or(joinNames(pods), report.Whom(&e.Spec.Target))
}

// series is equal for the runs of the same fault on the same policy.
func (e experiment) series() string {
	return e.Namespace + "/" + e.Spec.Target.Policy + "/" + e.fault()
}

// verdict is the answer of a drill. Its label is empty while there is none.
type verdict struct {
	level  string
	label  string
	reason string
}

var outcomeVerdicts = map[v1alpha1.ExperimentOutcome]verdict{
	v1alpha1.OutcomeRecovered:    {level: agentpb.HealthOK, label: "Recovered"},
	v1alpha1.OutcomeUndisturbed:  {level: agentpb.HealthOK, label: "Undisturbed"},
	v1alpha1.OutcomeNotRecovered: {level: agentpb.HealthCritical, label: "Not recovered"},
	v1alpha1.OutcomeFailed:       {level: agentpb.HealthCritical, label: "Failed"},
	v1alpha1.OutcomeUnknown:      {level: agentpb.HealthUnknown, label: "Unknown"},
}

func (e experiment) verdict() verdict {
	var v verdict
	stored := e.Status.Verdict
	switch {
	case stored != nil:
		v = cmp.Or(outcomeVerdicts[stored.Outcome], outcomeVerdicts[v1alpha1.OutcomeUnknown])
	case e.Status.Phase == v1alpha1.ExperimentFailed:
		v = outcomeVerdicts[v1alpha1.OutcomeFailed]
	case e.Status.Phase == v1alpha1.ExperimentRefused:
		v = verdict{level: agentpb.HealthWarning, label: "Not run"}
	case e.finished() && e.Status.StartedAt != nil:
		v = verdict{level: agentpb.HealthUnknown, label: "Awaiting the report"}
	}

	v.reason = e.obstacle()
	if stored != nil {
		v.reason = cmp.Or(stored.Message, v.reason)
		v = e.qualified(v)
	}
	v.reason = document.WithReadableTimes(v.reason, e.zone)
	return v
}

// qualified makes the badge of a stored outcome agree with the exit status of the commands.
func (e experiment) qualified(v verdict) verdict {
	result := report.Judge(e.ChaosExperiment)
	switch {
	case e.Status.Phase == v1alpha1.ExperimentAborted && result.IsBad():
		v.label = "Aborted, " + strings.ToLower(v.label)
	case e.Status.Phase == v1alpha1.ExperimentAborted:
		v.level = agentpb.HealthUnknown
		v.label = "Aborted"
	case result.Succeeds() && v.level != agentpb.HealthOK:
		v.level = agentpb.HealthOK
		v.label = "Canary passed"
	case !result.Succeeds() && v.level == agentpb.HealthOK:
		v = outcomeVerdicts[v1alpha1.OutcomeUnknown]
		v.reason = result.Reason()
	}
	return v
}

// obstacle says why the experiment waits, or did not run as specified.
func (e experiment) obstacle() string {
	for _, c := range e.Status.Conditions {
		if e.isSetback(c) {
			return c.Message
		}
	}

	waiting := meta.FindStatusCondition(e.Status.Conditions, v1alpha1.TargetsResolved)
	if waiting != nil && waiting.Status == metav1.ConditionUnknown {
		return waiting.Message
	}
	return ""
}

func (e experiment) isSetback(c metav1.Condition) bool {
	switch c.Type {
	case v1alpha1.CutShort:
		return true
	case v1alpha1.SteadyState, v1alpha1.WithinBlastRadius, v1alpha1.TargetsResolved:
		return c.Status == metav1.ConditionFalse
	case v1alpha1.RecoveryVerified, v1alpha1.EffectObserved:
		return c.Status == metav1.ConditionFalse && e.finished() && e.Status.StartedAt != nil
	}
	return false
}

func (v verdict) isProblem() bool {
	return v.level == agentpb.HealthCritical || v.level == agentpb.HealthWarning
}

func (v verdict) badge() g.Node {
	return g.If(v.label != "", h.Span(h.Class("badge "+v.level), text(v.label)))
}

// cell gives the reason, unless all is well.
func (v verdict) cell() cell {
	reason := printable(capitalized(v.reason))
	if v.level == agentpb.HealthOK {
		reason = ""
	}
	return cell{content: h.Div(h.Class("health"), v.badge(), h.Span(h.Title(reason), g.Text(reason)))}
}

func (e experiment) nameCell() cell {
	return cell{content: h.A(h.Href(e.path()), h.Span(text(e.Namespace+"/")), h.B(text(e.Name)))}
}

func (e experiment) faultCell() cell {
	return cell{content: g.Group{text(e.fault()), h.Small(text("policy " + e.Spec.Target.Policy + ": " + e.target()))}}
}

// experimentsPage starts with those that have not finished, and then the problems that no later run has replaced.
func (s Source) experimentsPage(ctx context.Context, r request) (Main, error) {
	f := newForm(r.query)
	f.preset("namespace", s.Namespace)
	namespace := f.namespace()
	if !f.valid() {
		return invalidInput("Experiments", namespaceForm(f, r)), nil
	}

	all, err := s.experiments(ctx, r, namespace)
	if err != nil {
		return failedInput("Experiments", namespaceForm(f, r), err), nil
	}

	var unfinished, problems, rest []experiment
	hasLaterRun := map[string]bool{}
	for _, e := range all {
		switch {
		case !e.finished():
			unfinished = append(unfinished, e)
		case e.verdict().isProblem() && !hasLaterRun[e.series()]:
			problems = append(problems, e)
		default:
			rest = append(rest, e)
		}
		hasLaterRun[e.series()] = hasLaterRun[e.series()] || e.Status.Verdict != nil
	}

	t := dataTable{columns: []string{"Experiment", "Verdict", "Phase", "Fault", "Time"}}
	for _, e := range slices.Concat(unfinished, problems, rest) {
		t.add(e.nameCell(), e.verdict().cell(), textCell(e.phase()), e.faultCell(), timeCell(e.when()))
	}

	body := g.Group{
		h.Header(h.Class("title"), h.H1(text("Experiments"+prefixed(": ", namespace))), namespaceForm(f, r)),
		h.Section(h.Class("card drills"), t.paged(r, drillsPerPage), g.If(len(all) == 0, empty("No experiments found."))),
	}
	return Main{title: "Experiments", body: body}, nil
}

func namespaceForm(f *form, r request) g.Node {
	return h.Form(h.Class("scope"), h.Action(cmp.Or(r.path, "./")), f.input("namespace", "Namespace", ""), h.Button(g.Text("Show")))
}
