package report

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/measure"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/api/verdict"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// withContainer is the end reason of a fault that ended because its container exited.
const withContainer = "container ended"

// Severities of a finding.
const (
	critical = "critical"
	warning  = "warning"
	notice   = "notice"
)

// rules run in this order. Each returns a finding about one target, or nil.
var rules = []func(*Target, *Report) *Finding{
	incompleteRollback, notRecovered, killed, restarted, statementsStalled, failing, statementsAbandoned, unreadErrors, clientsHarmed,
	slower, lagIncreased, connectionsIncreased, slowRecovery, faultHadNoHits, clientsUnaffected, rateDecreased,
}

// deposedRules omit those that compare the rate and the latency, because a replica has other work than a primary.
var deposedRules = []func(*Target, *Report) *Finding{
	incompleteRollback, notRecovered, deposed, killed, restarted, failing, statementsAbandoned, unreadErrors, lagIncreased,
}

func (t *Target) judge(r *Report, m *Memory) {
	chosen := rules
	if t.wasDeposed(r, m) {
		chosen = deposedRules
	}
	for _, rule := range chosen {
		if f := rule(t, r); f != nil {
			t.Findings = append(t.Findings, *f)
		}
	}
}

// incompleteRollback detects an incomplete rollback.
func incompleteRollback(t *Target, _ *Report) *Finding {
	if len(t.Residue) == 0 {
		return nil
	}
	return &Finding{critical, "The fault was not fully rolled back", t.Residue,
		"compare these settings with the intended configuration, and restore them manually before the next experiment"}
}

func notRecovered(t *Target, _ *Report) *Finding {
	if t.Recovery.State != NotYet {
		return nil
	}

	evidence := t.Changed(measure.Rate, measure.P99, measure.Errors, measure.Lag)
	if t.gone() {
		evidence = append(evidence, "the agent found no server process in the last "+units.Seconds(t.Steps[len(t.Steps)-1].Seconds))
	}
	if t.NotBack != "" {
		evidence = append(evidence, t.NotBack)
	}

	return &Finding{critical, "The instance had not recovered when the report was created",
		append(evidence, "observed for "+units.Seconds(t.Recovery.Seconds)+" after the fault ended"),
		"run `kubectl mooring diagnose` for the pod. Common causes are a backlog of work, cold caches and clients that did not reconnect"}
}

// gone reports whether the instance was absent in the last step.
func (t *Target) gone() bool { return len(t.Steps) > 0 && t.Steps[len(t.Steps)-1].Away }

func killed(t *Target, r *Report) *Finding {
	n := 0
	for _, s := range t.since(0) {
		n += s.OOMKills
	}
	if n == 0 {
		return nil
	}

	next := "raise the memory limit or reduce the server's buffers. Check whether a buildup of connections used the memory"
	if parseFault(r.Plan.Fault).causesWait(measure.Waiting + "memory") {
		next = ownFaultAdvice
	}
	return &Finding{critical, "The kernel killed processes because memory ran out", []string{fmt.Sprintf("OOM kills: %d", n)}, next}
}

func restarted(t *Target, _ *Report) *Finding {
	n := 0
	for _, s := range t.since(0) {
		n += s.Restarts
	}

	f := &Finding{warning, "The server restarted", nil,
		"if the fault was not meant to stop the server, check whether a liveness probe did. Restarting a slow database causes an outage"}
	if n > 0 {
		f.Evidence = append(f.Evidence, fmt.Sprintf("restarts since the fault started: %d", n))
	}
	if t.Reason == withContainer && !t.gone() {
		f.Evidence = append(f.Evidence, "the fault ended when the container exited, so later measurements were taken without the fault")
		f.Next += ". To inject the fault again after a container restart, set `onContainerRestart: Resume`"
	}

	if len(f.Evidence) == 0 {
		return nil
	}
	return f
}

// statementsStalled detects a period in which the instance answered almost no statements.
func statementsStalled(t *Target, r *Report) *Finding {
	before := t.baselineRate(r)
	still := 0.0
	for _, s := range t.since(0) {
		if rate, known := answeredRate(s.Figures); known && rate < stalledShare*before {
			still += s.Seconds
		}
	}
	if before < 1 || still == 0 {
		return nil
	}

	return &Finding{warning, "Clients waited or switched to another instance",
		append(t.Changed(measure.Rate, measure.Connections), "almost no statements were answered for at least "+units.Seconds(still)),
		"set connect and statement timeouts in the clients, so that they fail over to another instance. These timeouts determine how long users wait"}
}

func failing(t *Target, _ *Report) *Finding {
	before, _ := t.Before.LeastErrors()
	if during, _ := t.underFault().LeastErrors(); during <= 1.5*before+0.1 {
		return nil
	}

	evidence := t.Changed(measure.Errors)
	if codes := t.codes(); codes != "" {
		evidence = append(evidence, "error codes since the fault started: "+codes)
	}

	return &Finding{
		warning, "Statements failed", evidence,
		"make clients retry with exponential backoff, and check that they retry only the error codes that are safe to retry",
	}
}

// slower detects a latency increase, and names the dominant kind of wait if there is one.
func slower(t *Target, r *Report) *Finding {
	during := t.underFault()
	if before := t.Before[measure.P99]; before <= 0 || during[measure.P99] < 1.5*before+0.001 {
		return nil
	}

	f := &Finding{
		warning, "Statement latency increased", t.Changed(measure.P50, measure.P99),
		"check the network between the clients and the server, and check for lock waits. The measured CPU and disk waits do not explain the increase",
	}
	injected := parseFault(r.Plan.Fault)
	if injected.suspends() {
		f.Title += ": the fault suspended the server"
		f.Next = ownFaultAdvice
		return f
	}

	if t.explainByLoad(f, injected) {
		return f
	}

	var most measure.Figure
	grew := 0.0
	for _, w := range slices.Sorted(maps.Keys(during)) {
		if by := during[w] - t.Before[w]; strings.HasPrefix(string(w), string(measure.Waiting)) && by > max(grew, 0.05) {
			most = w
			grew = by
		}
	}
	if why, ok := waits[most]; ok {
		f.Title += ": " + why[0]
		f.Evidence = append(f.Evidence, fmt.Sprintf("%s: on average, %s threads during the fault and %s before",
			why[0], units.Number(during[most]), units.Number(t.Before[most])))
		f.Next = why[1]
	}

	if injected.causesWait(most) {
		f.Next = ownFaultAdvice
	}
	return f
}

// waits contains the description and the advice for each kind of wait.
var waits = map[measure.Figure][2]string{
	measure.Waiting + "throttled": {
		"throttled by the CPU limit", "raise the CPU limit, or test whether fewer active connections complete the same work faster",
	},
	measure.Waiting +
		"run-queue": {"waiting for a CPU", "give the instance dedicated CPU cores, or reduce the number of active connections"},
	measure.Waiting + "io": {
		"waiting for disk I/O", "check whether more reads can be served from memory, and whether clients need synchronous commits",
	},
	measure.Waiting + "memory": {"waiting for memory", "raise the memory limit or reduce the server's buffers"},
	measure.Waiting + "fsync":  {"waiting for fsync", "commit in larger batches, or move the transaction log to a dedicated disk"},
	measure.Waiting +
		"client": {"waiting for clients to read results", "check the network to the clients, and how the clients handle large results"},
}

func lagIncreased(t *Target, _ *Report) *Finding {
	_, worst, _ := Extremes(t.since(0), measure.Lag)
	_, usual, _ := Extremes(slices.DeleteFunc(slices.Clone(t.Steps), func(s measure.Step) bool { return s.End() > 0 }), measure.Lag)
	if max(t.underFault()[measure.Lag], t.After[measure.Lag]) <= t.Before[measure.Lag]+1 && worst <= usual+stallSeconds {
		return nil
	}
	return &Finding{warning, "Replication lag increased", append(t.Changed(measure.Lag), "the highest lag was "+units.Seconds(worst)),
		"check that clients do not read from stale replicas, and that the data loss of a failover at this lag is acceptable"}
}

func connectionsIncreased(t *Target, _ *Report) *Finding {
	before := t.Before[measure.Connections]
	most := max(t.underFault()[measure.Connections], t.After[measure.Connections])
	if before < 1 || most < 2*before || most < before+10 {
		return nil
	}
	return &Finding{
		notice, "Clients opened more connections", t.Changed(measure.Connections),
		"limit the size of the connection pools. Each additional connection slows an overloaded database further",
	}
}

func slowRecovery(t *Target, r *Report) *Finding {
	if t.Recovery.State != Recovered || t.Recovery.Seconds <= 15 {
		return nil
	}
	evidence := fmt.Sprintf("the instance recovered %s, measured by %s", recoveryText(t.Recovery), t.lastToRecover(r))
	return &Finding{notice, "Recovery was slow", []string{evidence},
		"check that measure in the charts. Common causes are a backlog of statements, cold caches and pools that reconnect slowly"}
}

// lastToRecover names the measures that were abnormal until the target recovered.
func (t *Target) lastToRecover(r *Report) string {
	const byRole = "the role that it reported"

	end := r.Lasted + t.Recovery.Seconds
	i := slices.IndexFunc(t.Steps, func(s measure.Step) bool { return math.Abs(s.End()-end) < edgeSeconds })
	if i < 0 {
		return byRole
	}

	o := r.observe(t.Pod, t.Steps)
	n := normalOf(o.before)
	measures := n.deviations(&t.Steps[i])
	if i+1 < len(t.Steps) {
		lasting := n.deviations(&t.Steps[i+1])
		measures = slices.DeleteFunc(measures, func(name string) bool { return slices.Contains(lasting, name) })
	}
	return cmp.Or(strings.Join(measures, ", "), o.lingering(&t.Steps[i]), byRole)
}

// hadNoHits reports whether the fault is known to have had no hits. The count is unknown if the agent
// restarted or stopped responding.
func (t *Target) hadNoHits() bool {
	return t.Hits == 0 && t.Reason != "agent restarted" && t.Reason != "agent silent"
}

func faultHadNoHits(t *Target, _ *Report) *Finding {
	if !t.hadNoHits() {
		return nil
	}
	return &Finding{warning, "The fault had no hits", []string{"the kernel never applied the fault"},
		"this run is inconclusive. Check that the instance had a workload that the fault affects, and that the peers, port, path or statement are correct"}
}

// clientsHarmed detects an impact on clients that the server's metrics do not show.
func clientsHarmed(t *Target, _ *Report) *Finding {
	if t.Clients != Affected || t.Server == Affected {
		return nil
	}
	return &Finding{warning, "Clients were affected outside the server", []string{t.ClientsReason},
		"check the application's latency and errors for this period. Server-side metrics do not show this effect"}
}

func clientsUnaffected(t *Target, _ *Report) *Finding {
	if t.Hits == 0 || t.underFault()[measure.Rate] == 0 || t.Recovery.State != Undisturbed || t.Clients != Unaffected ||
		t.ErrorsUnknown != "" {
		return nil
	}
	return &Finding{
		notice, "Clients of this instance were not affected", t.Changed(measure.Rate, measure.P99, measure.Errors, measure.RoundTrip),
		"no action is needed if you expected this result. Otherwise, increase the intensity or duration of the fault",
	}
}

// rateDecreased detects a lower statement rate after the fault. This is only a notice, because clients determine
// the load.
func rateDecreased(t *Target, r *Report) *Finding {
	share, known := t.share(r)
	if !known || share >= 0.5 || t.Recovery.State == NotYet || t.Recovery.State == Unknown {
		return nil
	}
	return &Finding{notice, "The statement rate after the fault was " + units.Number(100*share) + " % of the baseline",
		t.Changed(measure.Rate, measure.Connections),
		"unless the workload decreased, check whether the clients reconnected, and to which instance"}
}

// share returns the statement rate after the fault as a fraction of the baseline.
func (t *Target) share(r *Report) (share float64, known bool) {
	before := t.baselineRate(r)
	after := t.After[measure.Rate]
	_, known = t.After[measure.Rate]
	return after / max(before, 1), known && before >= 1
}

// Changed formats the value of each metric before, during and after the fault.
func (t *Target) Changed(figures ...measure.Figure) []string {
	var out []string
	for _, f := range figures {
		if _, known := t.During.Least(f); known {
			out = append(out,
				fmt.Sprintf("%s: %s before, %s during, %s after", FigureTitle(f), f.Text(t.Before), f.Text(t.During), f.Text(t.After)))
		} else if _, known := t.around.Least(f); known {
			out = append(out, fmt.Sprintf("%s: %s before, %s in the intervals that include the fault, %s after",
				FigureTitle(f), f.Text(t.Before), f.Text(t.around), f.Text(t.After)))
		}
	}
	return out
}

// since returns the steps that end after at, which is in seconds since the start of the fault.
func (t *Target) since(at float64) []measure.Step {
	return slices.DeleteFunc(slices.Clone(t.Steps), func(s measure.Step) bool { return s.End() <= at })
}

// codes lists the most frequent error codes since the fault started.
func (t *Target) codes() string {
	sum := map[string]uint64{}
	for _, s := range t.since(0) {
		for code, n := range s.Codes {
			sum[clip(code)] += n
		}
	}

	codes := slices.SortedFunc(maps.Keys(sum), func(a, b string) int { return cmp.Or(cmp.Compare(sum[b], sum[a]), cmp.Compare(a, b)) })
	var out []string
	for _, code := range codes[:min(5, len(codes))] {
		out = append(out, fmt.Sprintf("%s (%d)", code, sum[code]))
	}
	return strings.Join(out, ", ")
}

// Verdict is the overall result of an experiment.
type Verdict struct {
	// Outcome is "recovered", "undisturbed", "notRecovered", "failed" or "unknown".
	Outcome string `json:"outcome"`
	Text    string `json:"text"`
	// Recovery is an upper bound on the seconds from the end of the fault until the last target
	// recovered. It is nil if unknown.
	Recovery *float64 `json:"recoverySeconds,omitempty"`
	// Server is the impact on the targets' own metrics. Clients is the impact on the clients of their
	// database clusters. Both are absent from older reports and failed experiments.
	Server  Impact `json:"server,omitempty"`
	Clients Impact `json:"clients,omitempty"`
	// Failover is absent if only replicas were targets, and from older reports.
	Failover v1alpha1.FailoverResult `json:"failover,omitempty"`
	verdict.Basis
}

func verdictOf(e *v1alpha1.ChaosExperiment, r *Report) Verdict {
	if e.Status.Phase == v1alpha1.ExperimentFailed {
		return Verdict{Outcome: "failed", Text: clip("The experiment did not run as specified: " + failure(e))}
	}

	count := map[RecoveryState]int{}
	longest := 0.0
	missed := 0
	for i := range r.Targets {
		if r.Targets[i].hadNoHits() {
			missed++
		}
		x := r.Targets[i].Recovery
		count[x.State]++
		if x.State == Recovered {
			longest = max(longest, x.Seconds)
		}
	}

	back := "recovered " + recoveryText(Recovery{Recovered, longest})
	leaderless := r.leaderless()
	server := r.server()
	clients := r.clients()
	if missed == len(r.Targets) {
		clients.impact = ImpactUnknown
	}

	steady := "The statement rate and latency did not change."
	if server == Unaffected {
		steady = "The servers were not affected."
	}

	var v Verdict
	switch n := len(r.Targets); {
	case count[NotYet] > 0:
		v = Verdict{
			Outcome: "notRecovered",
			Text:    fmt.Sprintf("%d of %d targets had not recovered when the report was created.", count[NotYet], n),
		}
	case leaderless != "" && r.cutShort() != nil:
		v = Verdict{Outcome: "unknown", Text: fmt.Sprintf("Database cluster %s had no primary when the report was created, "+
			"but experiment %s may be the cause.", clip(leaderless), r.cutShort().Name)}
	case leaderless != "":
		v = Verdict{
			Outcome: "notRecovered",
			Text:    fmt.Sprintf("Database cluster %s had no primary when the report was created.", clip(leaderless)),
		}
	case missed == n:
		v = Verdict{Outcome: "unknown", Text: "The fault had no hits, so this run is inconclusive."}
	case missed > 0:
		v = Verdict{
			Outcome: "unknown",
			Text:    fmt.Sprintf("The fault had no hits on %d of %d targets, so this run is inconclusive for them.", missed, n),
		}
	case r.idle() && server != Affected:
		server = ImpactUnknown
		v = Verdict{Outcome: "unknown", Text: "The databases were idle, so this run is inconclusive. Repeat it while clients send queries."}
	case count[Unknown] == n:
		v = Verdict{Outcome: "unknown", Text: "The fault has ended. Recovery of the databases was not measured."}
	case count[Unknown] > 0 && count[Recovered] > 0:
		v = Verdict{
			Outcome: "unknown",
			Text:    fmt.Sprintf("The measured targets %s. Recovery is unknown for %d of %d targets.", back, count[Unknown], n),
		}
	case count[Unknown] > 0:
		v = Verdict{
			Outcome: "unknown",
			Text:    fmt.Sprintf("The measured targets were not affected. Recovery is unknown for %d of %d targets.", count[Unknown], n),
		}
	case count[Recovered] > 0 && server != Affected:
		v = Verdict{Outcome: "recovered", Text: steady + " The clients " + back + ".", Recovery: &longest}
	case count[Recovered] > 0:
		v = Verdict{Outcome: "recovered", Text: "The databases were affected by the fault and " + back + ".", Recovery: &longest}
	case clients.impact == Affected:
		v = Verdict{Outcome: "unknown", Text: "The targets were not affected, but other instances were. Their recovery was not measured."}
	case clients.impact == ImpactUnknown, server != Unaffected:
		v = Verdict{Outcome: "unknown", Text: steady}
	default:
		v = Verdict{Outcome: "undisturbed", Text: "The databases were not affected by the fault.", Recovery: &longest}
	}

	v = withDepartures(v, r.departures)
	v = withUnreadErrors(v, r.Targets)
	v.Server = server
	v.Clients = clients.impact
	if missed < len(r.Targets) {
		v.Text += " " + clients.sentence()
	}
	if pods := r.withContainer(); len(pods) > 0 {
		v.Text += " The fault ended when the container of " + clip(strings.Join(pods, ", ")) +
			" exited, so later measurements were taken without the fault."
	}

	if e.Status.Phase == v1alpha1.ExperimentAborted {
		why := "on request. "
		if c := meta.FindStatusCondition(e.Status.Conditions, v1alpha1.SteadyState); c != nil && c.Status == metav1.ConditionFalse {
			why = "by a guard: " + clip(c.Message) + ". "
		}
		if c := meta.FindStatusCondition(e.Status.Conditions, v1alpha1.WithinBlastRadius); c != nil && c.Status == metav1.ConditionFalse {
			why = "because of a wider outage: " + clip(strings.TrimPrefix(c.Message, "stopping the fault: ")) + ". "
		}
		v.Text = "Stopped early " + why + v.Text
		if v.Outcome == "undisturbed" {
			v.Outcome = "unknown" // the rest of the fault might have had an effect
		}
	}
	return v
}

// withContainer returns the pods on which the fault ended because the container exited.
func (r *Report) withContainer() (pods []string) {
	for i := range r.Targets {
		if r.Targets[i].Reason == withContainer {
			pods = append(pods, r.Targets[i].Pod)
		}
	}
	return pods
}

// failure returns the reason for a failed experiment from its conditions.
func failure(e *v1alpha1.ChaosExperiment) string {
	recovery := meta.FindStatusCondition(e.Status.Conditions, v1alpha1.RecoveryVerified)
	active := meta.FindStatusCondition(e.Status.Conditions, v1alpha1.FaultActive)
	switch {
	case recovery != nil && slices.Contains([]string{"Residue", "AgentRestarted", "AgentSilent"}, recovery.Reason):
		return recovery.Message
	case active != nil:
		return active.Message
	}
	return "the status conditions give no reason"
}
