package report

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// writeInterval is the longest time between two writes of the canary.
const writeInterval = 100 * time.Millisecond

// loginInterval is the time between two attempts while a server accepts connections but cannot commit.
const loginInterval = time.Second

// Canary is what the canary measured, in the format of the experiment's status, and how that compares with the
// objectives.
type Canary struct {
	// Service is the Service through which the canary wrote.
	Service string `json:"service"`
	v1alpha1.CanaryStatus
	Result     v1alpha1.CanaryResult      `json:"result"`
	Objectives []v1alpha1.ObjectiveStatus `json:"objectives,omitempty"`
}

// CanaryOf evaluates the canary of a finished experiment, or returns nil if it has none. A canary that has not
// completed counts as failed.
func CanaryOf(e *v1alpha1.ChaosExperiment) *Canary {
	spec := e.Spec.Canary
	if spec == nil {
		return nil
	}

	c := &Canary{Service: spec.Service, CanaryStatus: finalStatus(e)}
	why := inconclusive(e)
	if o := spec.Objectives; o != nil {
		if o.MaxDowntime != nil {
			c.Objectives = append(c.Objectives, checkDowntime(v1alpha1.ObjectiveMaxDowntime, *o.MaxDowntime, c.writes()))
		}
		if o.MaxConnectDowntime != nil {
			c.Objectives = append(c.Objectives, checkDowntime(v1alpha1.ObjectiveMaxConnectDowntime, *o.MaxConnectDowntime, c.logins()))
		}
		if o.MaxLostCommits != nil {
			c.Objectives = append(c.Objectives, c.checkLostCommits(*o.MaxLostCommits))
		}
	}

	for i := range c.Objectives {
		if o := &c.Objectives[i]; o.Result == v1alpha1.ObjectiveMet && why != "" {
			o.Result = v1alpha1.ObjectiveUnknown
			o.Message = o.Message + ", but " + why
		}
	}

	switch {
	case c.has(v1alpha1.ObjectiveMissed), c.HasSplitBrain(), c.stillDown():
		c.Result = v1alpha1.CanaryResultFailed
	case c.has(v1alpha1.ObjectiveUnknown), c.Downtime == nil, c.LostCommits == nil, c.missedInstance(), why != "":
		c.Result = v1alpha1.CanaryResultUnknown
	default:
		c.Result = v1alpha1.CanaryResultPassed
	}
	return c
}

// finalStatus drops the measurements of a canary that has not completed, because they may be partial.
func finalStatus(e *v1alpha1.ChaosExperiment) v1alpha1.CanaryStatus {
	failed := v1alpha1.CanaryStatus{Phase: v1alpha1.CanaryFailed}
	switch s := e.Status.Canary; {
	case e.Status.StartedAt == nil:
		failed.Message = "the fault did not start"
	case s == nil || s.Phase == v1alpha1.CanaryWriting:
		failed.Message = "no result arrived in time; check the pods and logs of Deployment mooring-canary"
	case s.Phase == v1alpha1.CanaryCompleted:
		return *s.DeepCopy()
	default:
		failed.Pod = s.Pod
		failed.Message = cmp.Or(s.Message, "it reported no reason")
	}
	return failed
}

// inconclusive explains why good measurements do not show that the databases tolerate the fault, or returns "".
func inconclusive(e *v1alpha1.ChaosExperiment) string {
	noHits := func(x v1alpha1.ChaosTargetStatus) bool { return new(targetOf(&x)).hadNoHits() }
	otherCluster := func(x v1alpha1.ChaosTargetStatus) bool { return x.Cluster != e.Status.Targets[0].Cluster }
	switch {
	case e.Status.Phase == v1alpha1.ExperimentAborted:
		return "the experiment was stopped early"
	case e.Status.Phase != v1alpha1.ExperimentRecovered:
		return "the experiment did not run as specified"
	case Interrupted(e):
		return "the fault was cut short"
	case slices.ContainsFunc(e.Status.Targets, noHits):
		return "the fault had no hits on a target"
	case slices.ContainsFunc(e.Status.Targets, otherCluster):
		return "the canary measured only one of the targeted database clusters"
	case e.Status.Canary != nil && e.Status.Canary.Unrecovered:
		return "the database had not fully recovered when the canary stopped"
	}
	return ""
}

// An outage is the downtime of writes or of logins, with the words that describe it. WriteDowntime is nil if unknown.
type outage struct {
	*v1alpha1.WriteDowntime
	name, attempts string
}

func (c *Canary) writes() outage { return outage{c.Downtime, "write downtime", "writes"} }
func (c *Canary) logins() outage { return outage{c.ConnectDowntime, "connect downtime", "logins"} }

func (d outage) occurred() bool { return d.WriteDowntime != nil && d.Total.Duration > 0 }
func (d outage) ongoing() bool  { return d.WriteDowntime != nil && d.Ongoing }

func checkDowntime(name string, objective crdtypes.Duration, d outage) v1alpha1.ObjectiveStatus {
	o := v1alpha1.ObjectiveStatus{Name: name, Result: v1alpha1.ObjectiveUnknown}
	limit, err := objective.Parse()
	switch {
	case err != nil:
		o.Message = clip(err.Error())
	case d.WriteDowntime == nil:
		o.Message = fmt.Sprintf("%s was not measured (limit %s)", d.name, formatLimit(limit))
	case d.Total.Duration > limit:
		o.Result = v1alpha1.ObjectiveMissed
		downtime := d.atLeast() + formatAgainst(d.Total.Duration, limit)
		o.Message = fmt.Sprintf("%s of %s exceeds the limit of %s", d.name, downtime, formatLimit(limit))
	case d.Ongoing:
		o.Message = fmt.Sprintf("%s still failed when the canary stopped after %s (limit %s)",
			d.attempts, formatAgainst(d.Total.Duration, limit), formatLimit(limit))
	default:
		o.Result = v1alpha1.ObjectiveMet
		o.Message = fmt.Sprintf("%s of %s is within the limit of %s", d.name, formatAgainst(d.Total.Duration, limit), formatLimit(limit))
	}
	return o
}

func (c *Canary) checkLostCommits(limit int64) v1alpha1.ObjectiveStatus {
	o := v1alpha1.ObjectiveStatus{Name: v1alpha1.ObjectiveMaxLostCommits}
	switch l := c.LostCommits; {
	case l == nil:
		o.Result = v1alpha1.ObjectiveUnknown
		o.Message = fmt.Sprintf("lost commits were not measured (limit %d)", limit)
	case l.Count > limit:
		o.Result = v1alpha1.ObjectiveMissed
		o.Message = fmt.Sprintf("%s lost, above the limit of %d", commits(l.Count), limit)
	case limit == 0 && c.unprovenZero():
		o.Result = v1alpha1.ObjectiveUnknown
		o.Message = "the canary lost no commit, but " + c.blindSpot()
	default:
		o.Result = v1alpha1.ObjectiveMet
		o.Message = fmt.Sprintf("%s lost, within the limit of %d", commits(l.Count), limit)
	}
	return o
}

func (c *Canary) has(result v1alpha1.ObjectiveResult) bool {
	return slices.ContainsFunc(c.Objectives, func(o v1alpha1.ObjectiveStatus) bool { return o.Result == result })
}

// HasSplitBrain reports whether several instances of a single-primary cluster accepted writes.
func (c *Canary) HasSplitBrain() bool { return c.SplitBrain != nil && len(c.SplitBrain.Periods) > 0 }

func (c *Canary) stillDown() bool { return c.writes().ongoing() }

// missedInstance reports whether the check for a split brain left out an instance.
func (c *Canary) missedInstance() bool {
	return c.SplitBrain != nil && len(c.SplitBrain.Unobserved) > 0
}

// affected reports whether the canary measured downtime or lost commits.
func (c *Canary) affected() bool {
	return c.writes().occurred() || c.logins().occurred() || c.LostCommits != nil && c.LostCommits.Count > 0
}

// unprovenZero reports whether the canary lost no commit although another client could have lost one.
func (c *Canary) unprovenZero() bool {
	l := c.LostCommits
	return l != nil && l.Count == 0 && l.Replication != v1alpha1.ReplicationSynchronous
}

// writeGap is the resolution of the measured loss. A result that was stored without it used writeInterval.
func (c *Canary) writeGap() time.Duration {
	if gap := c.LostCommits.BlindSpot; gap != nil {
		return gap.Duration
	}
	return writeInterval
}

// lossWindow is how much writing time the lost commits represent. It includes the gap between two writes, so a
// single lost commit is not reported as an RPO of zero.
func (c *Canary) lossWindow() (window time.Duration, known bool) {
	switch l := c.LostCommits; {
	case l == nil || l.Count > 0 && l.Window == nil || c.unprovenZero():
		return 0, false
	case l.Count == 0:
		return 0, true
	default:
		return length(*l.Window) + c.writeGap(), true
	}
}

// event returns the first event of a step, or nil.
func (c *Canary) event(step v1alpha1.FailoverStep) *v1alpha1.FailoverEvent {
	i := slices.IndexFunc(c.Timeline, func(e v1alpha1.FailoverEvent) bool { return e.Step == step })
	if i < 0 {
		return nil
	}
	return &c.Timeline[i]
}

func length(p v1alpha1.Period) time.Duration { return max(0, p.End.Sub(p.Start.Time)) }
