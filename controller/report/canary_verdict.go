package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// addCanary updates the verdict with the canary's measurements, which take precedence over the agents'
// estimates.
func (r *Report) addCanary(e *v1alpha1.ChaosExperiment) {
	c := r.Canary
	if c == nil {
		return
	}
	// The canary writes to one database cluster, so it cannot give the worst value of several.
	if len(r.Clusters) == 1 {
		r.Clusters[0].useMeasurements(c)
	}

	for _, o := range r.otherExperiments {
		if o.To.After(r.Began) && o.From.Before(c.lastRecovery(r.Ended)) {
			r.missing("Cause of the canary's results: experiment %s affected the same database cluster or node", o.Name)
		}
	}

	v := &r.Verdict
	if c.affected() && v.Outcome != "failed" {
		v.Clients = Affected
		// The agents' conclusion stays only if it adds something: a target that did not recover although writes did.
		if inconclusive(e) == "" && (v.Outcome != "notRecovered" || c.stillDown() || r.recoveredLate()) {
			v.Outcome = "recovered"
			v.Text = ""
			v.Recovery = nil
		}
	}

	switch {
	case v.Outcome == "failed", c.has(v1alpha1.ObjectiveMissed), c.HasSplitBrain():
		v.Outcome = "failed"
	case c.stillDown():
		v.Outcome = "notRecovered"
	case c.Phase != v1alpha1.CanaryCompleted, c.Result == v1alpha1.CanaryResultUnknown && v.Outcome != "notRecovered":
		v.Outcome = "unknown"
	}
	v.Text = strings.TrimSpace(c.summary() + " " + v.Text)
}

// recoveredLate reports whether all targets recovered, and the canary saw the recovery more than
// BackWithin after the fault.
func (r *Report) recoveredLate() bool {
	return r.Canary.lastRecovery(r.Ended).Sub(r.Ended) > BackWithin &&
		!slices.ContainsFunc(r.Targets, func(t Target) bool { return t.Recovery.State == NotYet })
}

// lateRecovery returns when the canary saw a target recover, if that was too late for the agents to judge it.
func (r *Report) lateRecovery(t *Target) (Recovery, bool) {
	c := r.Canary
	if !r.conclusive {
		return Recovery{}, false
	}
	rejoined := c.event(v1alpha1.StepRejoined)
	promoted := c.event(v1alpha1.StepPromotion)
	stayedPrimary := promoted == nil && t.Role == string(Primary) && c.SplitBrain != nil
	took := c.lastRecovery(r.Ended).Sub(r.Ended)
	back := stayedPrimary || rejoined != nil && rejoined.Pod == t.Pod
	return Recovery{Recovered, round(took.Seconds())}, back && took > BackWithin
}

// lastRecovery returns when writes resumed or the old primary rejoined, or earliest if that is later.
func (c *Canary) lastRecovery(earliest time.Time) time.Time {
	for _, e := range c.Timeline {
		if (e.Step == v1alpha1.StepFirstWrite || e.Step == v1alpha1.StepRejoined) && e.Time.After(earliest) {
			earliest = e.Time.Time
		}
	}
	return earliest
}

// useMeasurements replaces the estimates of RTO and RPO with what the canary measured.
func (cl *Cluster) useMeasurements(c *Canary) {
	measured := func(d, resolution time.Duration, text string) Found {
		return Found{Seconds: new(d.Seconds()), Resolution: resolution.Seconds(), Measured: true, Text: text}
	}
	switch {
	case c.stillDown():
		cl.RecoveryTime = Found{Text: "writes still failed when the canary stopped after " + c.Format(c.Downtime.Total.Duration)}
	case c.Downtime != nil:
		cl.RecoveryTime = measured(c.Downtime.Total.Duration, loginInterval,
			fmt.Sprintf("the canary measured a write downtime of %s through Service %s", c.downtime(c.writes()), c.Service))
	}

	if window, known := c.lossWindow(); known {
		cl.DataLoss = measured(window, c.writeGap(), "the canary read its writes back and found "+commits(c.LostCommits.Count)+" lost")
	} else if c.unprovenZero() {
		cl.DataLoss = Found{Text: "the canary lost no commit, but " + c.blindSpot()}
	}
}

// summary states the canary's result, the most serious finding first.
func (c *Canary) summary() string {
	if c.Phase != v1alpha1.CanaryCompleted {
		return "The canary failed, so write downtime and lost commits are unknown: " + sentenceEnd(c.Message)
	}

	var parts []string
	if c.HasSplitBrain() {
		parts = append(parts, "Split brain: "+c.splitBrain()+".")
	} else if c.missedInstance() {
		parts = append(parts, "A split brain is not ruled out: "+c.splitBrainDetail()+".")
	}

	for _, result := range []v1alpha1.ObjectiveResult{v1alpha1.ObjectiveMissed, v1alpha1.ObjectiveUnknown} {
		for _, o := range c.Objectives {
			if o.Result == result {
				state := map[bool]string{true: "was missed", false: "is unknown"}[result == v1alpha1.ObjectiveMissed]
				parts = append(parts, fmt.Sprintf("Objective %s %s.", o.Name, state))
			}
		}
	}

	switch d := c.Downtime; {
	case d == nil:
		parts = append(parts, "Write downtime is unknown.")
	case d.Ongoing:
		parts = append(parts, "Writes still failed when the canary stopped after "+c.Format(d.Total.Duration)+".")
	case d.Total.Duration == 0:
		parts = append(parts, "The canary measured no write downtime.")
	default:
		parts = append(parts, "The canary measured "+c.downtime(c.writes())+" of write downtime.")
	}

	if c.logins().occurred() {
		parts = append(parts, "New clients could not connect for "+c.downtime(c.logins())+".")
	}

	switch l := c.LostCommits; {
	case l == nil:
		parts = append(parts, "Whether commits were lost is unknown: "+sentenceEnd(cmp.Or(c.Message, "the canary gave no reason")))
	case c.unprovenZero():
		parts = append(parts, "The canary lost no commit, but "+c.blindSpot()+".")
	case l.Count == 0:
		parts = append(parts, "No acknowledged commit was lost.")
	default:
		parts = append(parts, "The database lost "+units.Counted(l.Count, "acknowledged commit")+".")
	}

	if c.Unrecovered && c.LostCommits != nil {
		parts = append(parts, "The database had not fully recovered: "+sentenceEnd(c.Message))
	}
	if len(c.Objectives) > 0 && c.Result == v1alpha1.CanaryResultPassed {
		parts = append(parts, "All objectives were met.")
	}
	return strings.Join(parts, " ")
}

func sentenceEnd(text string) string { return strings.TrimSuffix(clip(text), ".") + "." }
