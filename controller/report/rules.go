package report

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/controller/v1alpha1"
)

// withContainer is the reason of a fault that ended with the container it was on.
const withContainer = "container ended"

// Severities of a finding.
const (
	critical = "critical"
	warning  = "warning"
	notice   = "notice"
)

// rules are asked in this order; each says something or nothing of one target.
var rules = []func(*Target, *Report) *Finding{
	leftBehind, notBack, killed, restarted, stood, failing, slower, behind, crowded, slowlyBack, untouched, unnoticed, fewer,
}

func (t *Target) judge(r *Report) {
	for _, rule := range rules {
		if f := rule(t, r); f != nil {
			t.Findings = append(t.Findings, *f)
		}
	}
}

// leftBehind: the fault itself is not wholly undone.
func leftBehind(t *Target, _ *Report) *Finding {
	if len(t.Residue) == 0 {
		return nil
	}
	return &Finding{critical, "Something of the fault was left behind", t.Residue,
		"compare it with what the instance should have, and put it right by hand before the next experiment"}
}

func notBack(t *Target, _ *Report) *Finding {
	if t.Recovery.State != NotYet {
		return nil
	}
	evidence := t.changed(Rate, P99, Errors, Lag)
	if t.gone() {
		evidence = append(evidence, "its agent saw no server of it in the last "+seconds(t.Steps[len(t.Steps)-1].Seconds))
	}
	if t.NotBack != "" {
		evidence = append(evidence, t.NotBack)
	}
	return &Finding{critical, "It had not recovered when the report was made",
		append(evidence, "watched for "+seconds(t.Recovery.Seconds)+" after the fault was over"),
		"look with `mooringctl explain` on its node: what goes on after a fault is work that piled up, cold caches, or clients that did not connect again"}
}

// gone says that it was not there when it was looked at last.
func (t *Target) gone() bool { return len(t.Steps) > 0 && t.Steps[len(t.Steps)-1].Away }

func killed(t *Target, _ *Report) *Finding {
	n := 0
	for _, s := range t.since(0) {
		n += s.OOMKills
	}
	if n == 0 {
		return nil
	}
	return &Finding{critical, "The kernel killed processes for want of memory", []string{fmt.Sprintf("%d killed", n)},
		"give the instance more memory, or the server smaller buffers: connections that piled up may have taken it"}
}

func restarted(t *Target, _ *Report) *Finding {
	n := 0
	for _, s := range t.since(0) {
		n += s.Restarts
	}
	f := &Finding{warning, "The server was started again", nil,
		"if the fault was not to end it, see whether a liveness probe did: restarting a slow database makes an outage of it"}
	if n > 0 {
		f.Evidence = append(f.Evidence, fmt.Sprintf("%d times since the fault began", n))
	}
	if t.Reason == withContainer && !t.gone() {
		f.Evidence = append(f.Evidence, "its container ended, and the fault with it: what followed was measured without the fault")
		f.Next += ". To have the next container under the fault as well, set `onContainerRestart: Resume`"
	}
	if len(f.Evidence) == 0 {
		return nil
	}
	return f
}

// stood: for a while hardly a statement was answered.
func stood(t *Target, _ *Report) *Finding {
	before, still := t.Before[Rate], 0.0
	for _, s := range t.since(0) {
		if rate, known := s.Figures[Rate]; known && rate < before/10 {
			still += s.Seconds
		}
	}
	if before < 1 || still == 0 {
		return nil
	}
	return &Finding{warning, "Clients had to wait or went elsewhere", append(t.changed(Rate, Connections), "hardly any statement was answered for "+seconds(still)),
		"make sure that clients give up in time and try another instance: their connect and statement timeouts decide how long users wait"}
}

func failing(t *Target, _ *Report) *Finding {
	if t.During[Errors] <= 1.5*t.Before[Errors]+0.1 {
		return nil
	}
	evidence := t.changed(Errors)
	if codes := t.codes(); codes != "" {
		evidence = append(evidence, "error codes since the fault began: "+codes)
	}
	return &Finding{warning, "Statements failed", evidence, "have clients repeat what may be repeated, after a pause that grows, and see that they tell these codes apart"}
}

// slower names what the time went into, where one wait stands out.
func slower(t *Target, _ *Report) *Finding {
	before, during := t.Before[P99], t.During[P99]
	if before <= 0 || during < 1.5*before+0.001 {
		return nil
	}
	f := &Finding{warning, "Statements took longer", t.changed(P50, P99), "the time went neither into the processor nor the disk as far as was measured: look at the network between clients and server, and at locks"}
	var most Figure
	grew := 0.0
	for _, w := range slices.Sorted(maps.Keys(t.During)) {
		if by := t.During[w] - t.Before[w]; strings.HasPrefix(string(w), string(Waiting)) && by > max(grew, 0.05) {
			most, grew = w, by
		}
	}
	if why, ok := waits[most]; ok {
		f.Title += ": " + why[0]
		f.Evidence = append(f.Evidence, fmt.Sprintf("%s: %s s in each second, before %s s", why[0], number(t.During[most]), number(t.Before[most])))
		f.Next = why[1]
	}
	return f
}

// waits say what each wait means and what helps.
var waits = map[Figure][2]string{
	Waiting + "throttled": {"its processor limit held it back", "raise the limit, or see whether fewer connections at work would do the same in less time"},
	Waiting + "run-queue": {"it waited for a processor", "give it processors of its own, or fewer connections at work"},
	Waiting + "io":        {"it waited for the disk", "see whether reads could come from memory, and whether clients need each commit to be on the disk"},
	Waiting + "memory":    {"it waited for memory", "give it more memory, or the server smaller buffers"},
	Waiting + "fsync":     {"it waited for fsync", "commit more at once, or put the log on a disk of its own"},
	Waiting + "client":    {"it waited for clients to take its replies", "look at the network towards the clients, and at what they do with large results"},
}

func behind(t *Target, _ *Report) *Finding {
	if t.During[Lag] <= t.Before[Lag]+1 && t.After[Lag] <= t.Before[Lag]+1 {
		return nil
	}
	return &Finding{warning, "Replication fell behind", t.changed(Lag),
		"see that nobody reads from a replica that is too old, and that a failover at this moment would lose no more than you accept"}
}

func crowded(t *Target, _ *Report) *Finding {
	before, most := t.Before[Connections], max(t.During[Connections], t.After[Connections])
	if before < 1 || most < 2*before || most < before+10 {
		return nil
	}
	return &Finding{notice, "Clients opened more connections", t.changed(Connections), "limit their pools: a database that is slow gets slower with each connection more"}
}

func slowlyBack(t *Target, _ *Report) *Finding {
	if t.Recovery.State != Recovered || t.Recovery.Seconds <= 15 {
		return nil
	}
	return &Finding{notice, "It took a while to come back", []string{"it worked as before " + recoveryText(t.Recovery)},
		"see in the charts what came last: statements that piled up, caches that were cold, or pools that connect again slowly"}
}

// missed says that the fault met nothing. What an agent has counted that does not know the
// fault any more, or is gone, nobody can say.
func (t *Target) missed() bool {
	return t.Hits == 0 && t.Reason != "agent restarted" && t.Reason != "agent silent"
}

func untouched(t *Target, _ *Report) *Finding {
	if !t.missed() {
		return nil
	}
	return &Finding{warning, "The fault met nothing", []string{"the kernel applied it not once"},
		"see that there was work of the kind it strikes, and that its peers, port, path or statement are the ones meant: this run proves nothing"}
}

func unnoticed(t *Target, _ *Report) *Finding {
	if t.Hits == 0 || t.Recovery.State != Undisturbed {
		return nil
	}
	return &Finding{notice, "Clients did not notice", t.changed(Rate, P99, Errors), "if that is what you wanted to show, it is shown; else make the fault harder or longer"}
}

// fewer only says so: how much clients ask for is theirs to decide.
func fewer(t *Target, _ *Report) *Finding {
	share, known := t.share()
	if !known || share >= 0.5 || t.Recovery.State == NotYet || t.Recovery.State == Unknown {
		return nil
	}
	return &Finding{notice, "Clients sent fewer statements than before: " + number(100*share) + " %", t.changed(Rate, Connections),
		"if they did not just have less to do, see whether they connected again, and to which instance"}
}

// share is how many statements it answered after the fault, of those before.
func (t *Target) share() (share float64, known bool) {
	before, after := t.Before[Rate], t.After[Rate]
	_, known = t.After[Rate]
	return after / max(before, 1), known && before >= 1
}

// changed says of each figure what it was before, during and after.
func (t *Target) changed(figures ...Figure) []string {
	var out []string
	for _, f := range figures {
		if _, known := t.During[f]; known {
			out = append(out, fmt.Sprintf("%s: %s before, %s during, %s after", f.title(), f.Text(t.Before), f.Text(t.During), f.Text(t.After)))
		}
	}
	return out
}

// since are the steps that end later than so many seconds after the begin.
func (t *Target) since(at float64) []Step {
	return slices.DeleteFunc(slices.Clone(t.Steps), func(s Step) bool { return s.end() <= at })
}

// codes are the commonest error codes since the fault began.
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

// Verdict is the whole in one sentence.
type Verdict struct {
	// Outcome is "recovered", "undisturbed", "notRecovered", "failed" or "unknown".
	Outcome string `json:"outcome"`
	Text    string `json:"text"`
	// Recovery is how long after the end the last target worked as before, at most, in
	// seconds; absent where that is not known.
	Recovery *float64 `json:"recoverySeconds,omitempty"`
}

func verdict(e *v1alpha1.ChaosExperiment, r *Report) Verdict {
	if e.Status.Phase == v1alpha1.ExperimentFailed {
		return Verdict{Outcome: "failed", Text: clip("The experiment was not carried out as asked: " + failure(e))}
	}
	count := map[RecoveryState]int{}
	longest, missed := 0.0, 0
	for i := range r.Targets {
		if r.Targets[i].missed() {
			missed++
		}
		x := r.Targets[i].Recovery
		count[x.State]++
		if x.State == Recovered {
			longest = max(longest, x.Seconds)
		}
	}
	back := "worked as before " + recoveryText(Recovery{Recovered, longest})
	leaderless := r.leaderless()
	var v Verdict
	switch n := len(r.Targets); {
	case count[NotYet] > 0:
		v = Verdict{Outcome: "notRecovered", Text: fmt.Sprintf("%d of %d targets did not work as before when the report was made.", count[NotYet], n)}
	case leaderless != "":
		v = Verdict{Outcome: "notRecovered", Text: fmt.Sprintf("Database cluster %s had no primary when the report was made.", clip(leaderless))}
	case missed == n:
		v = Verdict{Outcome: "unknown", Text: "The fault met nothing: this run proves nothing."}
	case missed > 0:
		v = Verdict{Outcome: "unknown", Text: fmt.Sprintf("The fault met nothing on %d of %d targets: this run proves nothing there.", missed, n)}
	case count[Unknown] == n:
		v = Verdict{Outcome: "unknown", Text: "The fault is over. Whether the databases work as before was not measured."}
	case count[Unknown] > 0 && count[Recovered] > 0:
		v = Verdict{Outcome: "unknown", Text: fmt.Sprintf("What was measured %s. For %d of the %d targets it is not known.", back, count[Unknown], n)}
	case count[Unknown] > 0:
		v = Verdict{Outcome: "unknown", Text: fmt.Sprintf("What was measured worked on. For %d of the %d targets it is not known.", count[Unknown], n)}
	case count[Recovered] > 0:
		v = Verdict{"recovered", "The databases felt the fault and " + back + ".", &longest}
	default:
		v = Verdict{"undisturbed", "The databases worked on as if nothing had happened.", &longest}
	}
	if pods := r.withContainer(); len(pods) > 0 {
		v.Text += " The fault ended with the container of " + clip(strings.Join(pods, ", ")) + ": what followed was measured without it."
	}
	if e.Status.Phase == v1alpha1.ExperimentAborted {
		why := "by request. "
		if c := meta.FindStatusCondition(e.Status.Conditions, v1alpha1.SteadyState); c != nil && c.Status == metav1.ConditionFalse {
			why = "by a guard: " + clip(c.Message) + ". "
		}
		v.Text = "Ended early, " + why + v.Text
	}
	return v
}

// withContainer are the targets whose containers ended, and the fault with them.
func (r *Report) withContainer() (pods []string) {
	for i := range r.Targets {
		if r.Targets[i].Reason == withContainer {
			pods = append(pods, r.Targets[i].Pod)
		}
	}
	return pods
}

// failure is what the conditions say of an experiment that failed.
func failure(e *v1alpha1.ChaosExperiment) string {
	recovery := meta.FindStatusCondition(e.Status.Conditions, v1alpha1.RecoveryVerified)
	active := meta.FindStatusCondition(e.Status.Conditions, v1alpha1.FaultActive)
	switch {
	case recovery != nil && slices.Contains([]string{"Residue", "AgentRestarted", "AgentSilent"}, recovery.Reason):
		return recovery.Message
	case active != nil:
		return active.Message
	}
	return "its conditions say no more"
}
