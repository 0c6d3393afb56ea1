package leader

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/api/faultspec"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

// ReasonTooLate is the reason of a request that became due while no controller was running.
const ReasonTooLate = "TooLate"

// Term describes the current leadership term. It is safe for concurrent use.
type Term struct {
	now func() time.Time

	mu sync.Mutex
	// started is when this term started, and lastLed when any controller was last known to lead.
	started, lastLed time.Time
	// vacancy is how long there was no leader before this term.
	vacancy time.Duration
	// resumed lists the objects that users resumed while there was no leader. The exact time is unknown,
	// so the value is the earliest possible time.
	resumed map[types.UID]time.Time
}

// NewTerm returns a Term that has not started.
func NewTerm(now func() time.Time) *Term { return &Term{now: now} }

// Start starts a new term.
func (term *Term) Start() {
	term.mu.Lock()
	defer term.mu.Unlock()
	term.started = term.now()
	term.vacancy = term.started.Sub(term.lastLed)
	term.resumed = nil
}

// Vacancy returns how long there was no leader before this term.
func (term *Term) Vacancy() time.Duration {
	term.mu.Lock()
	defer term.mu.Unlock()
	return term.vacancy
}

// ObserveLeader records that this or another controller was the leader at a time.
func (term *Term) ObserveLeader(at time.Time) {
	term.mu.Lock()
	defer term.mu.Unlock()
	term.lastLed = at
}

// Waited returns the time since created or since the start of the term, whichever is shorter. A new leader needs
// time to connect to the agents.
func (term *Term) Waited(created time.Time) time.Duration {
	term.mu.Lock()
	defer term.mu.Unlock()
	if term.started.After(created) {
		created = term.started
	}
	return term.now().Sub(created)
}

// Overdue returns how long something had been due when this term started, or 0 after a normal handover.
func (term *Term) Overdue(due time.Time) time.Duration {
	term.mu.Lock()
	defer term.mu.Unlock()
	if term.vacancy <= faultspec.LateStart {
		return 0
	}
	return term.started.Sub(due)
}

// CheckDeadline rejects a request that has missed its start deadline by more than faults.LateStart. The
// deadline is the request time, asked, plus the allowed wait, within.
func (term *Term) CheckDeadline(asked time.Time, within time.Duration) *kube.Rejection {
	age := term.now().Sub(asked)
	if age <= within+faultspec.LateStart {
		return nil
	}
	return kube.Reject(ReasonTooLate,
		"it was requested %v ago, and no controller was running to start it: create it again if you still need it", age.Round(time.Minute))
}

// WaitingSince returns the time at which an experiment began waiting to start. Time spent suspended does
// not count.
func (term *Term) WaitingSince(e *v1alpha1.ChaosExperiment) time.Time {
	switch c := meta.FindStatusCondition(e.Status.Conditions, v1alpha1.TargetsResolved); {
	case c == nil:
		return e.CreationTimestamp.Time
	case c.Status == metav1.ConditionUnknown:
		return term.now()
	default:
		return c.LastTransitionTime.Time
	}
}

// CheckExperiment rejects an experiment that was to start while no controller was running, or that has missed
// its spec.startAt for any reason.
func (term *Term) CheckExperiment(e *v1alpha1.ChaosExperiment) *kube.Rejection {
	within, _ := e.Spec.StartingDeadline.Or(0) // the experiment's reconciler rejects an invalid duration
	if at := lifecycle.StartAt(e); !at.IsZero() {
		if term.CheckDeadline(at, within) == nil {
			return nil
		}
		return kube.Reject(ReasonTooLate, "it did not start within %v of spec.startAt (%s): create it again with a new time",
			within+faultspec.LateStart, at.Format(time.RFC3339))
	}
	return cmp.Or(term.CheckDeadline(term.WaitingSince(e), within), term.CheckResumed(e.UID, within))
}

// CheckResumed rejects an object that a user resumed while there was no leader, if its start deadline
// may have passed since then.
func (term *Term) CheckResumed(uid types.UID, within time.Duration) *kube.Rejection {
	term.mu.Lock()
	defer term.mu.Unlock()
	since, found := term.resumed[uid]
	span := term.started.Sub(since)
	if !found || span <= within+faultspec.LateStart {
		return nil
	}
	return kube.Reject(ReasonTooLate,
		"it was resumed during the last %v, while no controller was running: create it again if you still need it", span.Round(time.Minute))
}

// FindResumed records which experiments and workflows users resumed or approved during a long period
// without a leader. The objects do not store the time of such a change.
func (term *Term) FindResumed(ctx context.Context, live client.Reader) error {
	term.mu.Lock()
	led := term.lastLed
	away := term.vacancy
	term.mu.Unlock()
	if away <= faultspec.LateStart {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, kube.RequestTimeout)
	defer cancel()
	var experiments v1alpha1.ChaosExperimentList
	var workflows v1alpha1.ChaosWorkflowList
	if err := errors.Join(live.List(ctx, &experiments), live.List(ctx, &workflows)); err != nil {
		return fmt.Errorf("list experiments and workflows: %w", err)
	}

	letGo := map[types.UID]time.Time{}
	note := func(o client.Object) {
		letGo[o.GetUID()] = led
		if made := o.GetCreationTimestamp().Time; made.After(led) {
			letGo[o.GetUID()] = made
		}
	}
	for i := range experiments.Items {
		e := &experiments.Items[i]
		if c := meta.FindStatusCondition(e.Status.Conditions,
			v1alpha1.TargetsResolved); c != nil && c.Reason == lifecycle.ReasonSuspended && !e.Spec.Suspend {
			note(e)
		}
	}

	for i := range workflows.Items {
		if w := &workflows.Items[i]; released(w) {
			note(w)
		}
	}

	term.mu.Lock()
	defer term.mu.Unlock()
	term.resumed = letGo
	return nil
}

// released reports whether a workflow has been resumed or approved since its status was written.
func released(w *v1alpha1.ChaosWorkflow) bool {
	switch _, last := lifecycle.StepsStarted(w); w.Status.Phase {
	case v1alpha1.WorkflowSuspended:
		return !w.Spec.Suspend
	case v1alpha1.WorkflowWaiting:
		return last != nil && slices.Contains(w.Spec.Approved, last.Name)
	}
	return false
}
