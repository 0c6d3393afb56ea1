package faultspec

import (
	"cmp"
	"time"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

const (
	// CanaryStartWithin is how long an experiment waits for the canary's baseline, in addition to its starting deadline.
	CanaryStartWithin = 3 * time.Minute
	// canaryRecovery is the default of spec.canary.recoveryTimeout.
	canaryRecovery = 5 * time.Minute
	// canaryReadBack is how long after its recovery timeout the canary may take to read its writes and report.
	canaryReadBack = 3 * time.Minute
)

// CanaryResultWithin returns how long after the fault the canary's result may arrive, or 0 if c is nil.
func CanaryResultWithin(c *v1alpha1.Canary) time.Duration {
	if c == nil {
		return 0
	}
	recovery, err := c.RecoveryTimeout.Or(canaryRecovery)
	if err != nil { // the schema rejects it, and so does the canary
		recovery = canaryRecovery
	}
	return recovery + canaryReadBack
}

// CanaryTime returns the most that a canary adds to the time from an experiment's creation to its verdict.
func CanaryTime(c *v1alpha1.Canary) time.Duration {
	if c == nil {
		return 0
	}
	return CanaryStartWithin + CanaryResultWithin(c)
}

// CanaryResult returns the canary's result in an experiment's verdict, or "" if the experiment has no canary. A
// verdict that is missing, or has no such result, is unknown.
func CanaryResult(e *v1alpha1.ChaosExperiment) v1alpha1.CanaryResult {
	switch {
	case e.Spec.Canary == nil:
		return ""
	case e.Status.Verdict == nil:
		return v1alpha1.CanaryResultUnknown
	}
	return cmp.Or(e.Status.Verdict.Canary, v1alpha1.CanaryResultUnknown)
}
