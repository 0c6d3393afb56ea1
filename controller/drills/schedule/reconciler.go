package schedule

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	"github.com/mooring-dev/mooring/controller/api/faultspec"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
	"github.com/mooring-dev/mooring/controller/drills/reporting"
	"github.com/mooring-dev/mooring/controller/safety/killswitch"
	"github.com/mooring-dev/mooring/controller/safety/requester"
)

// defaultHistory is how many finished runs are kept by default.
const defaultHistory = 10

// retryInterval is the longest wait after a run could not be created.
const retryInterval = 30 * time.Second

// Reasons of the condition Scheduled.
const (
	reasonWaiting       = "Waiting"
	reasonBlackout      = "Blackout"
	reasonOutside       = "OutsideWindow"
	reasonNeverInWindow = "NeverInWindow"
	reasonStillRuns     = "StillRunning"
	reasonBadSchedule   = "InvalidSchedule"
	reasonNotCreated    = "NotCreated"
)

// Workflows builds the experiments of a workflow; see workflow.Planner.
type Workflows interface {
	Experiment(
		ctx context.Context, w *v1alpha1.ChaosWorkflow, x *v1alpha1.WorkflowExperiment, name string,
	) (*v1alpha1.ChaosExperiment, *kube.Rejection, error)
	Preflight(ctx context.Context, w *v1alpha1.ChaosWorkflow) (*kube.Rejection, error)
}

// Experiments checks the experiment of a schedule; see experiment.Planner.
type Experiments interface {
	Preflight(ctx context.Context, e *v1alpha1.ChaosExperiment) (*kube.Rejection, error)
}

// Reporter reports whether a run's report is still pending; see reporting.Reporter.
type Reporter interface {
	Pending(run client.Object) bool
}

// Reconciler reconciles ChaosSchedules.
type Reconciler struct {
	kube        *kube.Client
	experiments Experiments
	workflows   Workflows
	reporter    Reporter
	requesters  *requester.Registry
	now         func() time.Time
}

// NewReconciler returns a Reconciler.
func NewReconciler(
	c *kube.Client, experiments Experiments, workflows Workflows, reporter Reporter,
	requesters *requester.Registry, now func() time.Time,
) *Reconciler {
	return &Reconciler{kube: c, experiments: experiments, workflows: workflows, reporter: reporter, requesters: requesters, now: now}
}

// Validate rejects a schedule that could never start a run. It does not check the experiment or workflow itself.
// A transient rejection is only a warning.
func (r *Reconciler) Validate(ctx context.Context, s *v1alpha1.ChaosSchedule) (*kube.Rejection, error) {
	if _, _, err := dueTime(s, r.now()); err != nil {
		return kube.Reject(reasonBadSchedule, "%s", err), nil
	}

	length, err := r.lengthOf(ctx, s)
	if err != nil {
		return nil, err
	}
	if _, _, no := latestStart(s, r.now(), length); no != nil && no.Reason == reasonBadSchedule {
		return no, nil
	}
	if s.Spec.Workflow == nil && s.Spec.Experiment == nil {
		return kube.Reject(reasonBadSchedule, "the schedule must specify an experiment or a workflow"), nil
	}
	return r.neverInWindow(s, length), nil
}

// neverInWindow warns about a schedule whose times fall in none of its windows.
func (r *Reconciler) neverInWindow(s *v1alpha1.ChaosSchedule, length time.Duration) *kube.Rejection {
	if warning := faultspec.WindowWarning(&s.Spec, r.now(), length); warning != "" {
		return kube.RejectTransient(reasonNeverInWindow, "%s", warning)
	}
	return nil
}

// Reconcile creates a schedule's run if one is due, and prunes old runs.
func (r *Reconciler) Reconcile(ctx context.Context, name types.NamespacedName) (time.Duration, error) {
	var s v1alpha1.ChaosSchedule
	if ok, err := r.kube.Fetch(ctx, "schedule", name, &s); !ok || s.DeletionTimestamp != nil {
		return 0, err
	}
	before := s.DeepCopy()
	own, err := r.runsOf(ctx, &s)
	if err != nil {
		return 0, err
	}
	r.requesters.AttributeSchedule(&s)
	after, why := r.startDue(ctx, &s, own)
	if len(s.Spec.Windows) > 0 && (why.Reason == reasonWaiting || why.Reason == reasonOutside) {
		if length, err := r.lengthOf(ctx, &s); err == nil { // startDue reports the error when a run is due
			why = cmp.Or(r.neverInWindow(&s, length), why)
		}
	}
	status := metav1.ConditionTrue
	if why.Reason != reasonWaiting && why.Reason != reasonStillRuns {
		status = metav1.ConditionFalse
	}
	was := meta.FindStatusCondition(before.Status.Conditions, v1alpha1.Scheduled)
	meta.SetStatusCondition(&s.Status.Conditions,
		kube.Condition(v1alpha1.Scheduled, status, s.Generation, why.Reason, kube.Clip(why.Message)))
	if status == metav1.ConditionFalse && (was == nil || was.Reason != why.Reason) {
		r.kube.Events.Eventf(&s, nil, corev1.EventTypeWarning, why.Reason, v1alpha1.Scheduled, "%s", kube.Clip(why.Message))
	}

	// A run in progress changes what the checks see. Its end triggers the next reconciliation.
	started := !s.Status.LastTime.Equal(before.Status.LastTime)
	if !started && !slices.ContainsFunc(own, func(x scheduled) bool { return !x.over() }) || !isChecked(&s) {
		after = min(cmp.Or(after, recheckInterval), r.checkRunnable(ctx, &s))
	}

	if err := r.kube.WriteStatus(ctx, before, &s); err != nil {
		return 0, err
	}
	return after, r.prune(ctx, &s, own)
}

// startDue creates the run that is due. It returns the requeue interval and the Scheduled condition.
func (r *Reconciler) startDue(ctx context.Context, s *v1alpha1.ChaosSchedule, own []scheduled) (time.Duration, *kube.Rejection) {
	now := r.now()
	due, next, err := dueTime(s, now)
	if err != nil {
		s.Status.NextTime = nil
		return 0, kube.Reject(reasonBadSchedule, "%s", err)
	}

	s.Status.NextTime = &metav1.Time{Time: next}
	after := next.Sub(now)
	waits := kube.Reject(reasonWaiting, "the next run is due at %s", next.Format(time.RFC3339))
	running := slices.IndexFunc(own, func(x scheduled) bool { return !x.over() || r.measuring(x) })
	switch {
	case s.Spec.Suspend:
		return after, kube.Reject(lifecycle.ReasonSuspended, "the schedule is suspended")
	case due.IsZero():
		return after, waits
	case running >= 0 && s.Spec.Concurrency != v1alpha1.ConcurrencyReplace:
		// The end of the previous run triggers the next reconciliation.
		return after, kube.Reject(reasonStillRuns, "the run due at %s is waiting for %s to finish", due.Format(time.RFC3339), own[running])
	}

	switch c, err := kube.ChaosConfig(ctx, r.kube); {
	case err != nil:
		return min(after, retryInterval), kube.Reject(reasonNotCreated, "%s", err)
	case c.Halt:
		return min(after, time.Minute), kube.Reject(lifecycle.ReasonHalted, "the kill switch is on: see spec.chaos.halt of MooringConfig")
	}

	length, err := r.lengthOf(ctx, s)
	if err != nil {
		return min(after, retryInterval), kube.Reject(reasonNotCreated, "%s", err)
	}

	until, again, no := latestStart(s, now, length)
	if no != nil {
		if !again.IsZero() {
			after = min(after, again.Sub(now))
		}
		return after, no
	}
	if running >= 0 {
		return min(after, retryInterval), kube.Reject(reasonStillRuns, "the run due at %s starts after the previous run is aborted: %s",
			due.Format(time.RFC3339), r.abortRun(ctx, own[running]))
	}

	// The name depends on the due time, so two controllers create only one run.
	x := newRun(s, s.Name+"-"+due.UTC().Format("20060102-1504"))
	if x.experiment != nil {
		limitStartingDeadline(&x.experiment.Spec, now, until)
	}

	err = controllerutil.SetControllerReference(s, x.object(), r.kube.Scheme())
	if err == nil {
		err = r.kube.Create(ctx, x.object())
	}
	if err != nil && !apierrors.IsAlreadyExists(err) {
		return min(after, retryInterval), kube.Reject(reasonNotCreated, "%s could not be created: %s", x, err)
	}

	s.Status.LastTime = &metav1.Time{Time: due}
	s.Status.LastExperiment = x.object().GetName()
	return after, waits
}

// prune deletes the oldest finished runs that exceed spec.history. It keeps runs whose report is
// pending.
func (r *Reconciler) prune(ctx context.Context, s *v1alpha1.ChaosSchedule, own []scheduled) error {
	keep := defaultHistory
	if s.Spec.History != nil {
		keep = int(*s.Spec.History)
	}

	over := slices.DeleteFunc(own, func(x scheduled) bool { return !x.over() || x.object().GetDeletionTimestamp() != nil })
	for i := range max(0, len(over)-keep) {
		if r.reporter.Pending(over[i].object()) {
			continue
		}
		uid := over[i].object().GetUID()
		if err := r.kube.Delete(ctx, over[i].object(), client.Preconditions{UID: &uid}); client.IgnoreNotFound(err) != nil {
			return fmt.Errorf("delete finished %s: %w", over[i], err)
		}
	}
	return nil
}

// scheduled is a run of a schedule: either an experiment or a workflow.
type scheduled struct {
	experiment *v1alpha1.ChaosExperiment
	workflow   *v1alpha1.ChaosWorkflow
}

func newRun(s *v1alpha1.ChaosSchedule, name string) scheduled {
	m := metav1.ObjectMeta{Namespace: s.Namespace, Name: name, Labels: reporting.FolderLabels(s)}
	if s.Spec.Workflow != nil {
		return scheduled{workflow: &v1alpha1.ChaosWorkflow{ObjectMeta: m, Spec: *s.Spec.Workflow.DeepCopy()}}
	}
	e := &v1alpha1.ChaosExperiment{ObjectMeta: m}
	if s.Spec.Experiment != nil {
		e.Spec = *s.Spec.Experiment.DeepCopy()
	}
	return scheduled{experiment: e}
}

// WorkflowOf returns the workflow that a schedule would create, or nil if it runs an experiment.
func WorkflowOf(s *v1alpha1.ChaosSchedule) *v1alpha1.ChaosWorkflow { return newRun(s, s.Name).workflow }

func (x scheduled) object() client.Object {
	if x.workflow != nil {
		return x.workflow
	}
	return x.experiment
}

func (x scheduled) over() bool {
	if x.workflow != nil {
		return x.workflow.Status.Phase.Over()
	}
	return lifecycle.Finished(x.experiment.Status.Phase)
}

// measuring reports whether the canary is still measuring the recovery from a finished run. A new fault
// would distort the result.
func (r *Reconciler) measuring(x scheduled) bool {
	e := x.experiment
	return e != nil && lifecycle.CanaryMeasuring(e) && e.Status.Verdict == nil && r.reporter.Pending(e)
}

// String names the run in messages.
func (x scheduled) String() string {
	if x.workflow != nil {
		return "workflow " + x.workflow.Name
	}
	return "experiment " + x.experiment.Name
}

// runsOf lists a schedule's runs, oldest first.
func (r *Reconciler) runsOf(ctx context.Context, s *v1alpha1.ChaosSchedule) ([]scheduled, error) {
	experiments, err := lifecycle.ExperimentsOf(ctx, r.kube, s)
	if err != nil {
		return nil, err
	}

	workflows, err := lifecycle.WorkflowsOf(ctx, r.kube, s)
	if err != nil {
		return nil, err
	}

	var own []scheduled
	for i := range experiments {
		own = append(own, scheduled{experiment: experiments[i].DeepCopy()})
	}
	for i := range workflows {
		own = append(own, scheduled{workflow: workflows[i].DeepCopy()})
	}

	// The name of a run ends with its due time.
	slices.SortFunc(own, func(a, b scheduled) int { return strings.Compare(a.object().GetName(), b.object().GetName()) })
	return own, nil
}

// abortRun aborts a run, and returns its name or the failure.
func (r *Reconciler) abortRun(ctx context.Context, x scheduled) string {
	if x.workflow == nil {
		return strings.Join(killswitch.AbortExperiments(ctx, r.kube, []v1alpha1.ChaosExperiment{*x.experiment}), "")
	}
	if bad := killswitch.AbortWorkflows(ctx, r.kube, []v1alpha1.ChaosWorkflow{*x.workflow}); len(bad) > 0 {
		return bad[0]
	}
	return fmt.Sprintf("workflow %s/%s", x.workflow.Namespace, x.workflow.Name)
}

// lengthOf returns the maximum duration of a run, which is checked against the schedule's windows and
// blackouts.
func (r *Reconciler) lengthOf(ctx context.Context, s *v1alpha1.ChaosSchedule) (sum time.Duration, err error) {
	if e := s.Spec.Experiment; e != nil {
		if e.Canary != nil {
			sum = faultspec.CanaryStartWithin
		}
		return sum + e.Duration.Duration, nil
	}
	if s.Spec.Workflow == nil || len(s.Spec.Windows)+len(s.Spec.Blackouts) == 0 {
		return 0, nil
	}

	w := WorkflowOf(s)
	lengths := map[string]time.Duration{}
	canaries := map[string]time.Duration{}
	for i := range w.Spec.Experiments {
		x := &w.Spec.Experiments[i]
		e, _, err := r.workflows.Experiment(ctx, w, x, "check") // the workflow reports an invalid experiment itself
		if err != nil {
			return 0, err
		}
		if e != nil {
			lengths[x.Name] = e.Spec.Duration.Duration
			canaries[x.Name] = faultspec.CanaryTime(e.Spec.Canary)
		}
	}

	for i := range w.Spec.Steps {
		waits, err := faultspec.TurnOf(&w.Spec.Steps[i], lengths)
		if err != nil {
			return 0, fmt.Errorf("step %q: %w", w.Spec.Steps[i].Name, err)
		}

		longest := time.Duration(0)
		for _, step := range lifecycle.WithParallel(&w.Spec.Steps[i]) {
			most, err := lifecycle.StepDuration(step, lengths)
			if err != nil {
				return 0, fmt.Errorf("step %q: %w", step.Name, err)
			}
			if step.Timeout == nil { // a timeout already includes the wait
				most += waits
			}
			longest = max(longest, most)
			for _, name := range step.Run {
				longest = max(longest, most+canaries[name])
			}
		}
		sum += longest
	}
	return sum, nil
}
