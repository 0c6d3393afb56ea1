package report

import (
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// inStatus maps the outcomes of a Verdict to their API values.
var inStatus = map[string]v1alpha1.ExperimentOutcome{
	"recovered": v1alpha1.OutcomeRecovered, "undisturbed": v1alpha1.OutcomeUndisturbed, "notRecovered": v1alpha1.OutcomeNotRecovered,
	"failed": v1alpha1.OutcomeFailed, "unknown": v1alpha1.OutcomeUnknown,
}

// Status returns the verdict for the experiment's status.
func (r *Report) Status() *v1alpha1.ExperimentVerdict {
	v := &v1alpha1.ExperimentVerdict{
		Outcome: inStatus[r.Verdict.Outcome], Message: clip(r.Verdict.Text),
		Server: r.Verdict.Server.InStatus(), Clients: r.Verdict.Clients.InStatus(),
		Failover:       r.Verdict.Failover,
		RecoveryTime:   r.worstOf(recoveryTime).duration(),
		DataLossWindow: r.worstOf(dataLoss).duration(),
	}
	v.RecoveryTimeMeasured = r.worstOf(recoveryTime).Measured
	v.DataLossWindowMeasured = r.worstOf(dataLoss).Measured
	if c := r.Canary; c != nil {
		v.Canary = c.Result
		v.SplitBrain = c.HasSplitBrain()
		v.Objectives = slices.Clone(c.Objectives)
	}
	return v
}

func (i Impact) InStatus() v1alpha1.Impact {
	switch i {
	case Affected:
		return v1alpha1.ImpactAffected
	case Unaffected:
		return v1alpha1.ImpactUnaffected
	}
	return v1alpha1.ImpactUnknown
}

func recoveryTime(c *Cluster) *Found { return &c.RecoveryTime }
func dataLoss(c *Cluster) *Found     { return &c.DataLoss }

// worstOf returns the worst RTO or RPO among the database clusters. An unknown value counts as the
// worst.
func (r *Report) worstOf(objective func(*Cluster) *Found) *Found {
	worst := &Found{}
	for i := range r.Clusters {
		if f := objective(&r.Clusters[i]); i == 0 || f.sortKey() > worst.sortKey() {
			worst = f
		}
	}
	return worst
}

// duration returns the value as an API duration, or nil if it is unknown.
func (f *Found) duration() *crdtypes.Duration {
	if f.Seconds == nil {
		return nil
	}
	d := crdtypes.DurationOf(time.Duration(*f.Seconds * float64(time.Second)).Round(time.Millisecond))
	return &d
}
