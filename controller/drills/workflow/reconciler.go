package workflow

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/api/faultspec"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/leader"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
	"github.com/mooring-dev/mooring/controller/safety/disruption"
	"github.com/mooring-dev/mooring/controller/safety/requester"
)

// immediately requeues a workflow as soon as its status is written.
const immediately = time.Millisecond

// haltInterval and waitInterval are the requeue intervals while the kill switch is on and while a step is blocked.
const (
	haltInterval = 5 * time.Second
	waitInterval = 2 * time.Second
)

// Gate admits workflow steps; see disruption.Gate.
type Gate interface {
	CheckGroupSize(ctx context.Context, experiments int) (*kube.Rejection, error)
	AdmitStep(ctx context.Context, all []*v1alpha1.ChaosExperiment, resolve disruption.Resolver) (*kube.Rejection, error)
}

// Reporter creates the report of a finished workflow; see reporting.Reporter.
type Reporter interface {
	ReportWorkflow(ctx context.Context, w *v1alpha1.ChaosWorkflow) (time.Duration, error)
}

// Reconciler reconciles ChaosWorkflows.
type Reconciler struct {
	kube       *kube.Client
	planner    *Planner
	steps      *stepRunner
	gate       Gate
	reporter   Reporter
	term       *leader.Term
	requesters *requester.Registry
	log        *slog.Logger
	now        func() time.Time
}

// NewReconciler returns a Reconciler that uses the client and the gate of pl.
func NewReconciler(
	pl *Planner, reporter Reporter, term *leader.Term, requesters *requester.Registry, log *slog.Logger, now func() time.Time,
) *Reconciler {
	return &Reconciler{
		kube: pl.kube, planner: pl, gate: pl.gate, reporter: reporter, term: term, requesters: requesters, log: log, now: now,
		steps: &stepRunner{kube: pl.kube, inventory: pl.inventory, planner: pl, now: now},
	}
}

// Reconcile advances one workflow and returns when to reconcile it again.
func (r *Reconciler) Reconcile(ctx context.Context, name types.NamespacedName) (time.Duration, error) {
	var w v1alpha1.ChaosWorkflow
	if ok, err := r.kube.Fetch(ctx, "workflow", name, &w); !ok || w.DeletionTimestamp != nil {
		return 0, err
	}
	if w.Status.Phase.Over() {
		return r.reporter.ReportWorkflow(ctx, &w)
	}
	if w.Status.Phase == "" && !w.Spec.Abort {
		if err := r.kube.MarkOriginal(ctx, &w); err != nil {
			return 0, err
		}
	}

	after := w.DeepCopy()
	again, err := r.advance(ctx, after)
	if err != nil || equality.Semantic.DeepEqual(w.Status, after.Status) {
		return again, err
	}
	if err := r.kube.WriteStatus(ctx, &w, after); err != nil {
		return 0, err
	}
	if was, is := w.Status.Phase, after.Status.Phase; was != is {
		kind := corev1.EventTypeNormal
		if is == v1alpha1.WorkflowFailed || is == v1alpha1.WorkflowAborted {
			kind = corev1.EventTypeWarning
		}
		message := meta.FindStatusCondition(after.Status.Conditions, v1alpha1.WorkflowComplete).Message
		r.kube.Events.Eventf(after, nil, kind, string(is), "Workflow", "%s", message)
		r.log.Info("workflow "+string(is), "component", "chaos", "workflow", w.Namespace+"/"+w.Name, "message", message)
	}
	return again, nil
}

// advance updates the status of w and returns the requeue interval.
func (r *Reconciler) advance(ctx context.Context, w *v1alpha1.ChaosWorkflow) (time.Duration, error) {
	st := &w.Status
	fourEyesPolicy, err := r.planner.fourEyesPolicy(ctx, w, w.Spec.Steps)
	if err != nil {
		return 0, err
	}

	r.requesters.AttributeWorkflow(ctx, w, fourEyesPolicy != "")
	st.ObservedGeneration = w.Generation
	no := cmp.Or(kube.CheckOriginal(w), validateRecord(w))
	if no == nil {
		no, err = r.checkOverdue(ctx, w)
		if err != nil {
			return 0, err
		}
	}

	if no != nil {
		r.fail(w, no)
		return 0, nil
	}

	since := st.WaitsSince
	st.WaitsSince = nil
	startedAt, last := lifecycle.StepsStarted(w)
	if last != nil && last.State == v1alpha1.StepRunning {
		again, err := r.steps.run(ctx, w, &w.Spec.Steps[startedAt-1], last)
		st.Progress = progress(w)
		return again, err
	}

	in := func(state v1alpha1.StepState) int {
		return slices.IndexFunc(st.Steps, func(s v1alpha1.WorkflowStepStatus) bool { return s.State == state })
	}
	failed := in(v1alpha1.StepFailed)
	st.Progress = progress(w)
	switch {
	case w.Spec.Abort && startedAt < len(w.Spec.Steps), in(v1alpha1.StepAborted) >= 0:
		setPhase(w, v1alpha1.WorkflowAborted, "aborted after %s steps", st.Progress)
		return 0, nil
	case failed >= 0 && (w.Spec.OnFailure != v1alpha1.FailureContinue || startedAt == len(w.Spec.Steps)):
		setPhase(w, v1alpha1.WorkflowFailed, "step %q: %s", st.Steps[failed].Name, st.Steps[failed].Message)
		return 0, nil
	case startedAt == len(w.Spec.Steps):
		setPhase(w, v1alpha1.WorkflowSucceeded, "all %d steps succeeded", startedAt)
		return 0, nil
	case w.Spec.Suspend:
		setPhase(w, v1alpha1.WorkflowSuspended, "suspended before step %q", w.Spec.Steps[startedAt].Name)
		return 0, nil
	}

	if c, err := kube.ChaosConfig(ctx, r.kube); err != nil || c.Halt {
		setPhase(w, v1alpha1.WorkflowSuspended, "%s", lifecycle.Halted().Message)
		return haltInterval, err // the kill switch is about to abort the workflow
	}
	if startedAt == 0 {
		no, err := r.planner.Validate(ctx, w)
		switch {
		case err != nil:
			return 0, err
		case no != nil && no.Transient && r.term.Waited(w.CreationTimestamp.Time) <= lifecycle.StartGrace:
			setPhase(w, v1alpha1.WorkflowRunning, "not started yet: %s", no.Message)
			return time.Second, nil
		case no != nil:
			setPhase(w, v1alpha1.WorkflowFailed, "not started: %s", no.Message)
			return 0, nil
		}
	}

	step := &w.Spec.Steps[startedAt]
	if fourEyesPolicy != "" && step.Approval == nil && awaitReapproval(w) {
		return haltInterval, nil // a change of the policy causes no event
	}

	no, again, err := r.admitStep(ctx, w, step, since)
	if again > 0 || err != nil {
		return again, err
	}

	r.startStep(w, step, no)
	if no != nil {
		return immediately, nil
	}

	setPhase(w, v1alpha1.WorkflowRunning, "step %q is starting", step.Name)
	return immediately, nil
}

// admitStep checks whether a step may start. It returns a requeue interval while other work blocks the
// step, and a rejection once the step has waited too long.
func (r *Reconciler) admitStep(
	ctx context.Context, w *v1alpha1.ChaosWorkflow, step *v1alpha1.WorkflowStep, since *metav1.MicroTime,
) (no *kube.Rejection, again time.Duration, err error) {
	all, limit, err := r.planner.stepExperiments(ctx, w, step)
	if err != nil {
		return nil, 0, err
	}

	no, err = r.gate.CheckGroupSize(ctx, len(all))
	if no != nil || err != nil {
		return no, 0, err
	}

	no, err = r.gate.AdmitStep(ctx, all, r.planner.experiments.Claim)
	if no == nil || err != nil {
		return nil, 0, err
	}

	if since == nil {
		since = kube.MicroTime(r.now())
		if c := meta.FindStatusCondition(w.Status.Conditions,
			v1alpha1.WorkflowComplete); c != nil && strings.HasPrefix(c.Message, waitingStep(step)) {
			limit = 0 // older CRDs drop waitsSince, and the step must not wait forever
		}
	}
	left := limit - r.now().Sub(since.Time)
	if left <= 0 {
		return kube.Reject(no.Reason, "could not start within %v: %s", limit, no.Message), 0, nil
	}
	stepWaits(w, step, since, no)
	return nil, min(waitInterval, left), nil
}

// waitingStep is the prefix of the workflow's message while a step waits.
func waitingStep(step *v1alpha1.WorkflowStep) string {
	return fmt.Sprintf("step %q waits: ", step.Name)
}

func stepWaits(w *v1alpha1.ChaosWorkflow, step *v1alpha1.WorkflowStep, since *metav1.MicroTime, no *kube.Rejection) {
	w.Status.WaitsSince = since
	setPhase(w, v1alpha1.WorkflowRunning, "%s%s", waitingStep(step), no.Message)
}

// startStep adds a step to the status as running. If a rejection is given, it records the step as failed
// instead.
func (r *Reconciler) startStep(w *v1alpha1.ChaosWorkflow, step *v1alpha1.WorkflowStep, no *kube.Rejection) {
	for _, s := range lifecycle.WithParallel(step) {
		x := v1alpha1.WorkflowStepStatus{Name: s.Name, State: v1alpha1.StepRunning, StartedAt: kube.MicroTime(r.now())}
		for _, name := range s.Run {
			c := v1alpha1.StepExperiment{Name: childName(w, s, name)}
			if no != nil {
				c.Phase = v1alpha1.ExperimentRefused
				c.Message = "the experiment was not created"
			}
			x.Experiments = append(x.Experiments, c)
		}

		if no != nil {
			r.steps.end(&x, v1alpha1.StepFailed, no.Message)
		}
		w.Status.Steps = append(w.Status.Steps, x)
	}
}

func setPhase(w *v1alpha1.ChaosWorkflow, phase v1alpha1.WorkflowPhase, format string, args ...any) {
	w.Status.Phase = phase
	status := metav1.ConditionFalse
	if phase == v1alpha1.WorkflowSucceeded {
		status = metav1.ConditionTrue
	}
	meta.SetStatusCondition(&w.Status.Conditions,
		kube.Condition(v1alpha1.WorkflowComplete, status, w.Generation, string(phase), kube.Clip(fmt.Sprintf(format, args...))))
}

func progress(w *v1alpha1.ChaosWorkflow) string {
	n, last := lifecycle.StepsStarted(w)
	if last != nil && last.State == v1alpha1.StepRunning {
		n--
	}
	return fmt.Sprintf("%d/%d", n, len(w.Spec.Steps))
}

// validateRecord rejects a status whose steps do not match the workflow.
func validateRecord(w *v1alpha1.ChaosWorkflow) *kube.Rejection {
	wrong := func(step string) *kube.Rejection {
		return kube.Reject(lifecycle.ReasonForged,
			"the recorded result of step %q was not written by a Mooring controller: create the workflow again if you still need it", step)
	}
	startedAt, _ := lifecycle.StepsStarted(w)
	known := 0
	for i := range w.Spec.Steps[:startedAt] {
		for _, step := range lifecycle.WithParallel(&w.Spec.Steps[i]) {
			x := lifecycle.StepStatus(w, step.Name)
			if x == nil || x.StartedAt == nil || x.State != v1alpha1.StepRunning && x.EndedAt == nil ||
				len(x.Experiments) != len(step.Run) {
				return wrong(step.Name)
			}
			for j, name := range step.Run {
				if x.Experiments[j].Name != childName(w, step, name) {
					return wrong(step.Name)
				}
			}
			known++
		}
	}

	if known < len(w.Status.Steps) {
		return wrong(w.Status.Steps[known].Name)
	}
	return nil
}

// fail ends a workflow and its current step. The step's experiments end by themselves.
func (r *Reconciler) fail(w *v1alpha1.ChaosWorkflow, no *kube.Rejection) {
	for i := range w.Status.Steps {
		if x := &w.Status.Steps[i]; x.State == v1alpha1.StepRunning {
			r.steps.end(x, v1alpha1.StepFailed, no.Message)
		}
	}
	w.Status.Progress = progress(w)
	w.Status.Phase = v1alpha1.WorkflowFailed
	meta.SetStatusCondition(&w.Status.Conditions,
		kube.Condition(v1alpha1.WorkflowComplete, metav1.ConditionFalse, w.Generation, no.Reason, kube.Clip(no.Message)))
}

// checkOverdue rejects a workflow whose next step became due while no controller was running.
func (r *Reconciler) checkOverdue(ctx context.Context, w *v1alpha1.ChaosWorkflow) (*kube.Rejection, error) {
	startedAt, last := lifecycle.StepsStarted(w)
	switch {
	case w.Spec.Abort, w.Spec.Suspend, startedAt == len(w.Spec.Steps):
		return nil, nil
	case w.Status.Phase == "":
		return r.term.CheckDeadline(w.CreationTimestamp.Time, 0), nil
	}
	if no := r.term.CheckResumed(w.UID, 0); no != nil || w.Status.Phase == v1alpha1.WorkflowSuspended {
		return no, nil
	}

	if last == nil {
		if r.term.Overdue(cmp.Or(kube.TimeOf(w.Status.WaitsSince), w.CreationTimestamp.Time)) > faultspec.LateStart {
			return kube.Reject(leader.ReasonTooLate,
				"step %q was about to start when the previous controller stopped, and it is too late to start it now: create the workflow again if you still need it", w.Spec.Steps[0].Name), nil
		}
		return nil, nil
	}

	over, err := r.stepEnd(ctx, w, &w.Spec.Steps[startedAt-1])
	if err != nil {
		return nil, err
	}
	if at := kube.TimeOf(w.Status.WaitsSince); at.After(over) { // a controller was running at that time
		over = at
	}
	if late := r.term.Overdue(over); late > faultspec.LateStart {
		return kube.Reject(leader.ReasonTooLate,
			"step %q was due to end %v before a controller was running again, so it is too late for the next step: create the workflow again if you still need it",
			last.Name, late.Round(time.Minute)), nil
	}
	return nil, nil
}

// stepEnd returns when a step ended or is due to end.
func (r *Reconciler) stepEnd(ctx context.Context, w *v1alpha1.ChaosWorkflow, step *v1alpha1.WorkflowStep) (by time.Time, err error) {
	for _, s := range lifecycle.WithParallel(step) {
		x := lifecycle.StepStatus(w, s.Name)
		at := kube.TimeOf(x.EndedAt)
		if x.State == v1alpha1.StepRunning {
			lengths := map[string]time.Duration{}
			for i, name := range s.Run {
				var e v1alpha1.ChaosExperiment // an experiment that was never created has no duration
				if err := r.kube.Get(ctx, types.NamespacedName{Namespace: w.Namespace, Name: x.Experiments[i].Name},
					&e); client.IgnoreNotFound(err) != nil {
					return by, fmt.Errorf("read experiment %q: %w", x.Experiments[i].Name, err)
				}
				lengths[name] = e.Spec.Duration.Duration + faultspec.CanaryTime(e.Spec.Canary)
			}

			length, err := lifecycle.StepDuration(s, lengths)
			if err != nil {
				return r.now(), nil // the step reports the error when it runs
			}
			at = x.StartedAt.Add(length)
		}

		if at.After(by) {
			by = at
		}
	}
	return by, nil
}
