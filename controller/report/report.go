package report

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/measure"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

const (
	// version is the version of the JSON format. Increase it when a field changes its meaning.
	version = 1
	// maxCurves is how many targets keep their steps, and with them their charts.
	maxCurves = 16
	// These constants limit the data that a report copies from the status and the agents.
	maxEvents = 64
	maxLines  = 8
	maxText   = 400
	maxGuards = v1alpha1.MaxGuards
	// maxValue is larger than any valid measurement, in any unit.
	maxValue = 1e18
	// missingCharts starts the only entry of Missing that does not concern the verdict.
	missingCharts = "Charts of"
)

// BackWithin is the time that databases have to recover after a fault, as the scenario templates state.
// Watched is how long they are observed. It is longer, so that the history has a complete step that
// starts after BackWithin.
const (
	BackWithin = time.Minute
	Watched    = BackWithin + 25*time.Second
)

// Report is the result of one experiment.
type Report struct {
	Version   int       `json:"version"`
	Namespace string    `json:"namespace"`
	Name      string    `json:"name"`
	UID       string    `json:"uid"`
	Made      time.Time `json:"made"`
	Plan      Plan      `json:"plan"`
	// Scenario is the purpose of the experiment, copied from its spec.
	Scenario *v1alpha1.Scenario `json:"scenario,omitempty"`
	Phase    string             `json:"phase"`
	// Began and Ended are when the first fault started and the last one ended. Began is zero if no fault
	// started.
	Began time.Time `json:"began,omitzero"`
	Ended time.Time `json:"ended,omitzero"`
	// Lasted is the time from Began to Ended. From and To delimit the observed period, relative to
	// Began. All are in seconds.
	Lasted  float64 `json:"lastedSeconds"`
	From    float64 `json:"fromSeconds"`
	To      float64 `json:"toSeconds"`
	Hits    int64   `json:"hits"`
	Verdict Verdict `json:"verdict"`
	// CutShort explains why the fault did not, or may not have, lasted as long as planned. It is absent otherwise.
	CutShort string `json:"cutShort,omitempty"`
	// Interrupted is true if that keeps the experiment from passing.
	Interrupted bool `json:"interrupted,omitempty"`
	// Canary is absent if the experiment had none.
	Canary *Canary `json:"canary,omitempty"`
	// Timeline is sorted by time.
	Timeline []Event `json:"timeline"`
	// Clusters are the database clusters of the targets.
	Clusters []Cluster `json:"clusters,omitempty"`
	Targets  []Target  `json:"targets"`
	// Guards are the limits that were checked during the fault.
	Guards []Guard `json:"guards,omitempty"`
	// Missing lists the data that is unavailable, with the reasons.
	Missing []string `json:"missing,omitempty"`

	otherExperiments []Other
	// conclusive means that the canary measured all targets until they had recovered.
	conclusive bool
	// impacts has the client impact of each target, followed by those of the other members.
	impacts    []clientImpact
	departures []departure
}

// Guard is the limit on one metric of one instance, with the worst value measured during the fault.
type Guard struct {
	Pod    string `json:"pod"`
	Figure string `json:"figure"`
	Limit  string `json:"limit"`
	Worst  string `json:"worst,omitempty"`
	// Broken is true if a violation of this guard stopped the fault.
	Broken bool `json:"broken,omitempty"`
}

// Plan summarizes the experiment's spec.
type Plan struct {
	Fault string `json:"fault"`
	// RequestedBy is empty if the user is unknown.
	RequestedBy string `json:"requestedBy,omitempty"`
	// ApprovedBy lists the users who approved the experiment.
	ApprovedBy []string `json:"approvedBy,omitempty"`
	// Seconds is the planned duration.
	Seconds            float64 `json:"seconds"`
	Policy             string  `json:"policy"`
	Target             string  `json:"target"`
	OnControlLoss      string  `json:"onControlLoss"`
	OnAgentRestart     string  `json:"onAgentRestart"`
	OnContainerRestart string  `json:"onContainerRestart"`
}

// Event is an entry in the timeline.
type Event struct {
	Time time.Time `json:"time"`
	Text string    `json:"text"`
}

// Target is one instance and what happened to it.
type Target struct {
	Pod     string `json:"pod"`
	Node    string `json:"node"`
	Cluster string `json:"cluster,omitempty"`
	Role    string `json:"role,omitempty"`
	State   string `json:"state"`
	// Reason is why the fault ended.
	Reason string `json:"reason,omitempty"`
	Hits   int64  `json:"hits"`
	// Recovered is true if the rollback of all changes was verified.
	Recovered bool     `json:"recovered"`
	Changes   []string `json:"changes,omitempty"`
	Residue   []string `json:"residue,omitempty"`
	Message   string   `json:"message,omitempty"`
	// Before, During and After are averages over time. During has only the steps that lie within the fault.
	Before   measure.Figures `json:"before,omitempty"`
	During   measure.Figures `json:"during,omitempty"`
	After    measure.Figures `json:"after,omitempty"`
	Recovery Recovery        `json:"recovery"`
	// Server and Clients are the impacts on the instance and on its own clients. Older reports lack them.
	Server        Impact `json:"server,omitempty"`
	Clients       Impact `json:"clients,omitempty"`
	ClientsReason string `json:"clientsReason,omitempty"`
	// ErrorsUnknown explains why errors since the fault started may be missing, and how to make them
	// visible.
	ErrorsUnknown string `json:"errorsUnknown,omitempty"`
	// ClientsGone is the evidence that the instance's clients came back neither to it nor to another member.
	ClientsGone string `json:"clientsGone,omitempty"`
	// NotBack is evidence, other than the metrics, that the instance had not recovered.
	NotBack  string         `json:"notBack,omitempty"`
	Findings []Finding      `json:"findings,omitempty"`
	Steps    []measure.Step `json:"steps,omitempty"`

	// around has the averages of the steps that overlap a fault which is too short to contain one.
	around measure.Figures
	// usualRate is the statement rate of the baseline.
	usualRate float64
}

// Finding is a likely cause or a piece of advice, with its evidence.
type Finding struct {
	// Severity is "critical", "warning" or "notice".
	Severity string   `json:"severity"`
	Title    string   `json:"title"`
	Evidence []string `json:"evidence,omitempty"`
	Next     string   `json:"next,omitempty"`
}

// Memory is the history that an agent has of an instance.
type Memory struct {
	// Begin is the start of the history.
	Begin time.Time
	Steps []measure.Measured
	// Roles is sorted by time. It is empty without results from an active probe.
	Roles []Turn
	// Probed is set if the instance has an active probe. ProbeFailure is the probe's error, if it is
	// failing.
	Probed       bool
	ProbeFailure string
	// InGroup is set if the server belongs to a replication group, in which several primaries hold the same data.
	InGroup bool
	// Findings are the results of the agent's own diagnosis.
	Findings []Diagnosed
	// Missing explains why the history is unavailable.
	Missing string
	// moved is true if a pod on another node replaced the instance.
	moved bool
}

// The baseline period is as long as the fault, within these limits.
const (
	minBaseline = 2 * time.Minute
	maxBaseline = 10 * time.Minute
)

// Window returns the period that a report covers, or zero values if no fault started. after is how far
// the period extends beyond the end of the fault.
func Window(e *v1alpha1.ChaosExperiment) (from, to time.Time, after time.Duration) {
	began := timeOf(e.Status.StartedAt)
	ended := timeOf(e.Status.EndedAt)
	if began.IsZero() || ended.IsZero() {
		return time.Time{}, time.Time{}, 0
	}
	lasted := max(0, ended.Sub(began))
	return began.Add(-min(max(lasted, minBaseline), maxBaseline)), ended.Add(Watched), Watched
}

func timeOf(t *metav1.MicroTime) time.Time {
	if t == nil {
		return time.Time{}
	}
	return t.UTC()
}

// New builds the report of a finished experiment. It calls remember sequentially to get the history of
// each target on which a fault started. The third argument lists earlier or concurrent experiments on
// the same database clusters. others are the members of those clusters that were not targets.
func New(
	e *v1alpha1.ChaosExperiment, now time.Time, beside []Other, remember func(*v1alpha1.ChaosTargetStatus) Memory, others ...Bystander,
) *Report {
	r := &Report{
		Version: version, Namespace: e.Namespace, Name: e.Name, UID: string(e.UID), Made: now.UTC().Truncate(time.Second),
		Plan: planOf(e), Scenario: e.Spec.Scenario.DeepCopy(), Phase: string(e.Status.Phase), Hits: e.Status.Hits,
		Began: timeOf(e.Status.StartedAt), Ended: timeOf(e.Status.EndedAt), otherExperiments: beside, Canary: CanaryOf(e),
	}
	r.conclusive = r.Canary != nil && !r.Canary.stillDown() && inconclusive(e) == ""
	from, to, _ := Window(e)
	if !from.IsZero() {
		r.Lasted = r.Ended.Sub(r.Began).Seconds()
		r.From = from.Sub(r.Began).Seconds()
		r.To = to.Sub(r.Began).Seconds()
	}
	var targets []Member
	for i := range e.Status.Targets {
		x := &e.Status.Targets[i]
		t := targetOf(x)
		if !from.IsZero() && x.StartedAt != nil {
			m := remember(x)
			m.moved = slices.ContainsFunc(others, func(o Bystander) bool { return o.replaces(x) })
			r.evaluateTarget(&t, m)
			r.addShard(x.Cluster, x.Shard)
			member := Bystander{Pod: x.Pod, Node: x.Node, Cluster: x.Cluster, Shard: x.Shard, Memory: m}
			targets = append(targets, r.newMember(member, t.Steps))
		}
		if i >= maxCurves {
			t.Steps = nil
		}
		r.Targets = append(r.Targets, t)
	}
	for _, m := range targets {
		m.target = true
		r.addMember(m)
	}
	for _, o := range others {
		steps := r.steps(o.Memory)
		r.impacts = append(r.impacts, r.observe(o.Pod, steps).ofBystander())
		r.addMember(r.newMember(o, slices.DeleteFunc(steps, func(s measure.Step) bool { return s.End() <= r.From })))
	}
	r.findDepartures()
	r.estimateRecovery()
	if n := len(r.Targets); n > maxCurves {
		r.missing(missingCharts+" %d targets: the report has charts for the first %d targets and averages for all targets", n-maxCurves,
			maxCurves)
	}
	for _, m := range e.Status.Metrics {
		r.Guards = append(r.Guards,
			Guard{Pod: "Prometheus", Figure: clip(m.Name), Limit: clip(m.Limit), Worst: clip(m.Worst), Broken: m.Broken})
	}
	for _, g := range e.Status.Guards[:min(maxGuards, len(e.Status.Guards))] {
		r.Guards = append(r.Guards, Guard{clip(g.Pod), clip(string(g.Figure)), clip(g.Limit), clip(g.Worst), g.Broken})
	}
	r.Timeline = timeline(e, r)
	r.Verdict = verdictOf(e, r)
	r.addCanary(e)
	r.addTakeover(e)
	r.addFailovers()
	r.addEarlyEnd(e)
	r.addBasis()

	r.impacts = nil
	r.departures = nil
	for i := range r.Targets {
		r.Targets[i].usualRate = 0
	}
	return r
}

func (r *Report) missing(format string, args ...any) {
	r.Missing = append(r.Missing, clip(fmt.Sprintf(format, args...)))
}

// evaluateTarget evaluates the agent's history of a target and stores the results in t.
func (r *Report) evaluateTarget(t *Target, m Memory) {
	switch {
	case m.Missing != "":
		r.missing("Measurements of %s: %s", t.Pod, m.Missing)
	case len(m.Steps) == 0:
		r.missing("Measurements of %s: the agent has no history for this period", t.Pod)
	case m.Begin.After(r.at(r.From).Add(longStep)):
		r.missing("Measurements of %s before %s: the agent started, or discovered the instance, at that time", t.Pod,
			m.Begin.UTC().Format(time.TimeOnly))
	}

	t.Steps = r.steps(m)
	t.measure(r, &m)
	t.usualRate = t.baselineRate(r)
	r.judgeClients(t, &m)
	t.Steps = slices.DeleteFunc(t.Steps, func(s measure.Step) bool { return s.End() <= r.From })
	t.judge(r, &m)
	t.addDiagnosed(r, m.Findings)
	t.around = nil
}

// steps returns the steps of a history, with times relative to the start of the fault.
func (r *Report) steps(m Memory) []measure.Step {
	var out []measure.Step
	for _, s := range m.Steps {
		s.At = round(s.Start.Sub(r.Began).Seconds())
		maps.DeleteFunc(s.Figures, func(_ measure.Figure, v float64) bool { return !(v >= 0 && v < maxValue) })
		out = append(out, s.Step)
	}
	slices.SortStableFunc(out, func(a, b measure.Step) int { return int(a.At - b.At) })

	out = withAbsence(out)
	if m.moved {
		return out
	}

	return withFinalAbsence(out, r.To)
}

// at converts seconds since the start of the fault to an absolute time.
func (r *Report) at(seconds float64) time.Time {
	return r.Began.Add(time.Duration(seconds * float64(time.Second)))
}

func planOf(e *v1alpha1.ChaosExperiment) Plan {
	t := &e.Spec.Target
	return Plan{
		Fault:              clip(e.Status.Fault),
		RequestedBy:        clip(e.Status.RequestedBy),
		ApprovedBy:         clipped(e.Status.ApprovedBy),
		Seconds:            e.Spec.Duration.Seconds(),
		Policy:             t.Policy,
		Target:             clip(Whom(t)),
		OnControlLoss:      string(e.Spec.OnControlLoss),
		OnAgentRestart:     string(e.Spec.OnAgentRestart),
		OnContainerRestart: string(e.Spec.OnContainerRestart),
	}
}

// Whom describes which instances of a policy a target selects.
func Whom(t *v1alpha1.ChaosTarget) string {
	words := []string{"any one instance"}
	if t.Count != nil {
		words[0] = t.Count.String() + " of the instances"
	}
	if t.Site != nil {
		words[0] = "all instances in site " + t.Site.String()
	}
	if t.Role != "" {
		words = append(words, "with role "+string(t.Role))
	}

	if t.Cluster != "" {
		words = append(words, "of cluster "+t.Cluster)
	}
	if len(t.Pods) > 0 {
		words = append(words, "among "+strings.Join(t.Pods, ", "))
	}
	if t.Selector != nil {
		words = append(words, "with labels "+metav1.FormatLabelSelector(t.Selector))
	}
	return strings.Join(words, " ")
}

func targetOf(x *v1alpha1.ChaosTargetStatus) Target {
	return Target{
		Pod: x.Pod, Node: x.Node, Cluster: x.Cluster, Role: x.Role, State: string(x.State), Reason: x.Reason, Hits: x.Hits,
		Recovered: x.Recovered, Changes: clipped(x.Changes), Residue: clipped(x.Residue), Message: clip(x.Message),
		Recovery: Recovery{State: Unknown},
	}
}

// timeline returns the events of the experiment, sorted by time.
func timeline(e *v1alpha1.ChaosExperiment, r *Report) []Event {
	all := []Event{{e.CreationTimestamp.UTC(), "the experiment was created"}}
	add := func(t time.Time, format string, args ...any) {
		if !t.IsZero() && len(all) < maxEvents {
			all = append(all, Event{t, clip(fmt.Sprintf(format, args...))})
		}
	}
	for i := range e.Status.Targets {
		x := &e.Status.Targets[i]
		t := &r.Targets[i]
		add(timeOf(x.StartedAt), "the fault started on %s", x.Pod)
		add(timeOf(x.EndedAt), "the fault ended on %s (%s)", x.Pod, x.Reason)
		for _, s := range t.Steps {
			if s.Restarts > 0 {
				add(r.at(s.At+s.Seconds), "the server in %s had restarted by this time", x.Pod)
			}
		}

		if t.Recovery.State == Recovered {
			add(r.Ended.Add(time.Duration(t.Recovery.Seconds*float64(time.Second))), "%s had recovered by this time", x.Pod)
		}
	}

	if c := meta.FindStatusCondition(e.Status.Conditions, v1alpha1.RecoveryVerified); c != nil {
		add(c.LastTransitionTime.UTC(), "%s", c.Message)
	}

	for i := range r.Clusters {
		for _, m := range r.Clusters[i].Members {
			for j, s := range m.Roles {
				if j > 0 && s.At > r.From && s.At <= r.To {
					add(r.at(s.At), "%s %s", m.Pod, s.Role.eventText())
				}
			}
		}
	}

	slices.SortStableFunc(all, func(a, b Event) int { return a.Time.Compare(b.Time) })
	return all
}

func clipped(in []string) []string {
	var out []string
	for _, s := range in[:min(maxLines, len(in))] {
		out = append(out, clip(s))
	}
	if more := len(in) - maxLines; more > 0 {
		out = append(out, fmt.Sprintf("and %d more", more))
	}
	return out
}

// clip truncates a text that a report copies from another source.
func clip(s string) string { return state.Truncate(s, maxText, "…") }
