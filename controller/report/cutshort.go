package report

import (
	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// ContainerExited is the reason of the CutShort condition if each fault that ended early did so with its container.
const ContainerExited = "ContainerExited"

// Interrupted reports whether a fault ended early although its target kept running. Such an experiment does not pass.
// A target that exits is a result, not an interruption: the kubelet and operators restart a frozen primary, for example.
func Interrupted(e *v1alpha1.ChaosExperiment) bool {
	c := meta.FindStatusCondition(e.Status.Conditions, v1alpha1.CutShort)
	return c != nil && c.Reason != ContainerExited
}

// addEarlyEnd keeps the verdict from claiming that the databases tolerate the whole fault. The verdict of an
// aborted or failed experiment already starts with that phase's cause.
func (r *Report) addEarlyEnd(e *v1alpha1.ChaosExperiment) {
	r.CutShort = earlyEnd(e)
	r.Interrupted = Interrupted(e)
	if r.CutShort == "" || e.Status.Phase != v1alpha1.ExperimentRecovered {
		return
	}
	v := &r.Verdict
	v.Text = "Cut short: " + r.CutShort + ". " + v.Text
	if r.Interrupted && v.succeeded() {
		v.Outcome = "unknown"
	}
}

// earlyEnd returns the message of the CutShort condition, or "".
func earlyEnd(e *v1alpha1.ChaosExperiment) string {
	if c := meta.FindStatusCondition(e.Status.Conditions, v1alpha1.CutShort); c != nil {
		return clip(c.Message)
	}
	return ""
}
