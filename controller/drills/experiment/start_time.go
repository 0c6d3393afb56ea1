package experiment

import (
	"context"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
	"github.com/mooring-dev/mooring/controller/safety/disruption"
)

const (
	reasonScheduled = "Scheduled"
	// An experiment lets others with the same start time go first for at most maxYield, and checks every yieldInterval.
	maxYield      = 30 * time.Second
	yieldInterval = 100 * time.Millisecond
)

// awaitStartTime keeps an experiment pending until its start time. A problem is only a warning until then, because
// users may allow experiments shortly before a drill.
func (r *Reconciler) awaitStartTime(ctx context.Context, e *v1alpha1.ChaosExperiment, at time.Time) (time.Duration, error) {
	no, err := r.planner.ValidateDeferred(ctx, e)
	if err != nil {
		return 0, err
	}
	message := "the experiment starts at " + at.Format(time.RFC3339)
	if no != nil {
		message += "; warning: " + no.Message
	}
	return min(at.Sub(r.now()), time.Minute), r.postpone(ctx, e, reasonScheduled, message)
}

// yieldsAtStartTime reports whether another experiment has just become due, precedes e, and has not been checked yet.
// Planned experiments are not in the queue, so the order of their reconciliations would otherwise override priorities.
func (r *Reconciler) yieldsAtStartTime(ctx context.Context, e *v1alpha1.ChaosExperiment) (bool, error) {
	if !r.justDue(e) {
		return false, nil
	}

	all, err := lifecycle.UnfinishedExperiments(ctx, r.kube, metav1.NamespaceAll)
	if err != nil {
		return false, err
	}

	return slices.ContainsFunc(all, func(other v1alpha1.ChaosExperiment) bool {
		return r.justDue(&other) && disruption.Precedes(&other, e)
	}), nil
}

// justDue reports whether an experiment's status still waits for a start time that has just passed.
func (r *Reconciler) justDue(e *v1alpha1.ChaosExperiment) bool {
	c := meta.FindStatusCondition(e.Status.Conditions, v1alpha1.TargetsResolved)
	at := lifecycle.StartAt(e)

	return c != nil && c.Reason == reasonScheduled && !at.After(r.now()) && r.term.Waited(at) < maxYield
}
