package resources

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/cmd/mooringctl/plugin"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/report"
)

func experimentRow(c *plugin.Client, x *v1alpha1.ChaosExperiment) []any {
	ends := screen.Until(c.Now(), x.Status.Deadline)
	if ExperimentFinished(x) {
		ends = ""
	}
	v := Verdict(x)
	return []any{x.Namespace, x.Name, x.Status.Fault, x.Spec.Target.Policy, targets(x), ExperimentPhase(x), v.Outcome, ends, x.Status.Hits,
		screen.Age(c.Now(), x.CreationTimestamp.Time), ExperimentMessage(x), RTO(v), RPO(v), x.Status.Report, x.Status.RequestedBy}
}

// Verdict returns the experiment's verdict, or the zero value if it has none yet.
func Verdict(x *v1alpha1.ChaosExperiment) v1alpha1.ExperimentVerdict {
	if x.Status.Verdict == nil {
		return v1alpha1.ExperimentVerdict{}
	}
	return *x.Status.Verdict
}

// RTO formats the recovery time of a verdict.
func RTO(v v1alpha1.ExperimentVerdict) string {
	return durationText(v.RecoveryTime, v.RecoveryTimeMeasured)
}

// RPO formats the data loss window of a verdict.
func RPO(v v1alpha1.ExperimentVerdict) string {
	return durationText(v.DataLossWindow, v.DataLossWindowMeasured)
}

// durationText formats an RTO or RPO. It returns "" if the value is unknown.
func durationText(d *crdtypes.Duration, measured bool) string {
	switch {
	case d == nil:
		return ""
	case measured:
		return string(*d) + " (measured)"
	}
	return string(*d)
}

func targets(x *v1alpha1.ChaosExperiment) string {
	var pods []string
	for _, t := range x.Status.Targets {
		pods = append(pods, t.Pod)
	}
	if len(pods) > 3 {
		return fmt.Sprintf("%d pods", len(pods))
	}
	return strings.Join(pods, ",")
}

// ExperimentPhase returns the experiment's phase, which defaults to Pending.
func ExperimentPhase(x *v1alpha1.ChaosExperiment) v1alpha1.ExperimentPhase {
	return cmp.Or(x.Status.Phase, v1alpha1.ExperimentPending)
}

// ExperimentFinished reports whether the experiment is in a final phase.
func ExperimentFinished(x *v1alpha1.ChaosExperiment) bool {
	switch ExperimentPhase(x) {
	case v1alpha1.ExperimentPending, v1alpha1.ExperimentActive, v1alpha1.ExperimentRecovering:
		return false
	}
	return true
}

// CutShort explains why the experiment's fault ended early, or returns "".
func CutShort(x *v1alpha1.ChaosExperiment) string {
	if c := meta.FindStatusCondition(x.Status.Conditions, v1alpha1.CutShort); c != nil {
		return c.Message
	}
	return ""
}

// ExperimentMessage returns the reason why the experiment did not run as specified, or "".
func ExperimentMessage(x *v1alpha1.ChaosExperiment) string {
	switch ExperimentPhase(x) {
	case v1alpha1.ExperimentDryRun, v1alpha1.ExperimentActive:
		return ""
	case v1alpha1.ExperimentRecovered:
		if v := Verdict(x); v.Outcome != "" && !report.Judge(x).Succeeds() {
			return report.Judge(x).Reason()
		}
		if short := CutShort(x); short != "" {
			return "cut short: " + short
		}
		if c := meta.FindStatusCondition(x.Status.Conditions, v1alpha1.EffectObserved); c != nil && c.Status == metav1.ConditionFalse {
			return c.Message
		}
		return ""
	}

	if c := meta.FindStatusCondition(x.Status.Conditions, v1alpha1.TargetsResolved); c != nil && c.Status == metav1.ConditionUnknown {
		return c.Message // suspended, or waiting for spec.startAt
	}

	for _, kind := range []string{v1alpha1.SteadyState, v1alpha1.WithinBlastRadius} {
		if c := meta.FindStatusCondition(x.Status.Conditions, kind); c != nil && c.Status == metav1.ConditionFalse {
			return c.Reason + ": " + c.Message
		}
	}
	if short := CutShort(x); short != "" && x.Status.Phase == v1alpha1.ExperimentAborted {
		return "cut short: " + short
	}

	for _, t := range x.Status.Targets {
		if t.Message != "" {
			return t.Pod + ": " + t.Message
		}
	}
	return firstFalseCondition(x.Status.Conditions)
}

// ExperimentError returns an error if a finished experiment was not fully rolled back or is not in a
// wanted phase. The default is Recovered without an interruption, or DryRun for a dry run.
func ExperimentError(x *v1alpha1.ChaosExperiment, want ...v1alpha1.ExperimentPhase) error {
	for _, t := range x.Status.Targets {
		if len(t.Residue) > 0 {
			return plugin.Failf("experiment %s was not fully rolled back on %s", x.Name, t.Pod)
		}
	}
	if report.Interrupted(x) && len(want) == 0 && x.Status.Phase == v1alpha1.ExperimentRecovered {
		return plugin.Failf("experiment %s was cut short: %s", x.Name, CutShort(x))
	}
	if len(want) == 0 && x.Spec.DryRun {
		want = append(want, v1alpha1.ExperimentDryRun)
	} else if len(want) == 0 {
		want = append(want, v1alpha1.ExperimentRecovered)
	}

	if !slices.Contains(want, x.Status.Phase) {
		return plugin.Failf("experiment %s ended as %s: %s", x.Name, x.Status.Phase, ExperimentMessage(x))
	}
	return nil
}
