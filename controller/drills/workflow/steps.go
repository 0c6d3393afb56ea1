package workflow

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/faultspec"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
	"github.com/mooring-dev/mooring/controller/report"
)

const (
	// settledInterval is how often a step that waits for healthy databases checks them.
	settledInterval = 2 * time.Second
	// verdictInterval is the requeue interval while a step waits for a verdict.
	verdictInterval = time.Minute
)

// stepRunner runs the steps that have started.
type stepRunner struct {
	kube      *kube.Client
	inventory *inventory.Inventory
	planner   *Planner
	now       func() time.Time
}

// run advances a running step.
func (sr *stepRunner) run(
	ctx context.Context, w *v1alpha1.ChaosWorkflow, step *v1alpha1.WorkflowStep, x *v1alpha1.WorkflowStepStatus,
) (time.Duration, error) {
	switch {
	case len(step.Run) > 0:
		return sr.runExperiments(ctx, w, step, x)
	case len(step.Parallel) > 0:
		return sr.runParallel(ctx, w, step, x)
	}
	if w.Spec.Abort {
		return sr.end(x, v1alpha1.StepAborted, "aborted"), nil
	}

	since := sr.now().Sub(x.StartedAt.Time)
	switch {
	case step.Pause != nil:
		length, err := step.Pause.Parse()
		if err != nil {
			return sr.end(x, v1alpha1.StepFailed, err.Error()), nil
		}
		if since >= length {
			return sr.end(x, v1alpha1.StepDone, ""), nil
		}
		setPhase(w, v1alpha1.WorkflowRunning, "step %q: paused until %s", step.Name, x.StartedAt.Add(length).UTC().Format(time.RFC3339))
		return length - since, nil
	case step.Approval != nil:
		return sr.runApproval(ctx, w, step, x)
	}
	return sr.runSettled(ctx, w, step, x)
}

// end records a step's final state. The next reconciliation starts the following step.
func (sr *stepRunner) end(x *v1alpha1.WorkflowStepStatus, state v1alpha1.StepState, message string) time.Duration {
	x.State = state
	x.EndedAt = kube.MicroTime(sr.now())
	x.SettledSince = nil
	x.Message = kube.Clip(message)
	return immediately
}

// runParallel advances parallel steps. The failure of one does not stop the others.
func (sr *stepRunner) runParallel(
	ctx context.Context, w *v1alpha1.ChaosWorkflow, step *v1alpha1.WorkflowStep, x *v1alpha1.WorkflowStepStatus,
) (time.Duration, error) {
	var bad []string
	state := v1alpha1.StepDone
	live := 0
	again := time.Duration(0)
	for _, inner := range lifecycle.WithParallel(step)[1:] {
		y := lifecycle.StepStatus(w, inner.Name)
		if y.State == v1alpha1.StepRunning {
			after, err := sr.run(ctx, w, inner, y)
			if err != nil {
				return 0, err
			}
			if after > 0 && (again == 0 || after < again) {
				again = after
			}
		}

		switch y.State {
		case v1alpha1.StepRunning:
			live++
		case v1alpha1.StepFailed, v1alpha1.StepAborted:
			bad = append(bad, fmt.Sprintf("%s: %s", inner.Name, y.Message))
			if state != v1alpha1.StepAborted {
				state = y.State
			}
		}
	}

	if live > 0 {
		setPhase(w, v1alpha1.WorkflowRunning, "step %q: %d of %d parallel steps are in progress", step.Name, live, len(step.Parallel))
		return again, nil
	}
	return sr.end(x, state, strings.Join(bad, "; ")), nil
}

// runExperiments creates the experiments of a step and waits until all have finished.
func (sr *stepRunner) runExperiments(
	ctx context.Context, w *v1alpha1.ChaosWorkflow, step *v1alpha1.WorkflowStep, x *v1alpha1.WorkflowStepStatus,
) (time.Duration, error) {
	limit, err := step.Timeout.Or(math.MaxInt64)
	if err != nil {
		return sr.end(x, v1alpha1.StepFailed, err.Error()), nil
	}

	left := limit - sr.now().Sub(x.StartedAt.Time)
	var bad, unwell []string
	live := 0
	again := time.Duration(0) // events of the experiments trigger the next reconciliation
	if step.Timeout != nil {
		again = max(0, left)
	}

	for i := range x.Experiments {
		c := &x.Experiments[i]
		if !lifecycle.Finished(c.Phase) {
			if err := sr.syncExperiment(ctx, w, x, step.Run[i], c, w.Spec.Abort || left <= 0); err != nil {
				return 0, err
			}
		}

		switch {
		case !lifecycle.Finished(c.Phase):
			live++
			if c.Phase == "" {
				again = time.Second
			} else if c.Phase == v1alpha1.ExperimentRecovering && (again == 0 || again > verdictInterval) {
				again = verdictInterval
			}
		case c.Phase != v1alpha1.ExperimentRecovered:
			bad = append(bad, fmt.Sprintf("%s is %s: %s", c.Name, c.Phase, c.Message))
		case c.Outcome == v1alpha1.OutcomeNotRecovered:
			unwell = append(unwell, fmt.Sprintf("databases did not recover from %s: %s", c.Name, c.Message))
		case c.Message != "", c.Outcome == "": // see recordVerdict
			unwell = append(unwell, fmt.Sprintf("%s did not pass: %s", c.Name, c.Message))
		}
	}

	switch {
	case live > 0:
		setPhase(w, v1alpha1.WorkflowRunning, "step %q: %d of %d experiments are in progress or have no verdict yet", step.Name, live,
			len(x.Experiments))
		return again, nil
	case w.Spec.Abort:
		return sr.end(x, v1alpha1.StepAborted, strings.Join(append(unwell, bad...), "; ")), nil
	case len(bad) > 0 && left <= 0:
		return sr.end(x, v1alpha1.StepFailed,
			strings.Join(append(unwell, fmt.Sprintf("not finished within %v: %s", limit, strings.Join(bad, "; "))), "; ")), nil
	case len(bad)+len(unwell) > 0:
		return sr.end(x, v1alpha1.StepFailed, strings.Join(append(unwell, bad...), "; ")), nil
	}
	return sr.end(x, v1alpha1.StepDone, ""), nil
}

// syncExperiment creates, observes or aborts one experiment. Its phase stays empty until it can be created.
func (sr *stepRunner) syncExperiment(
	ctx context.Context, w *v1alpha1.ChaosWorkflow, x *v1alpha1.WorkflowStepStatus, name string, c *v1alpha1.StepExperiment, end bool,
) error {
	ends := func(phase v1alpha1.ExperimentPhase, message string) error {
		c.Phase = phase
		c.Message = kube.Clip(message)
		return nil
	}
	var e v1alpha1.ChaosExperiment
	// Read from the API server, because the cache may lack a newly created experiment.
	err := sr.kube.Live.Get(ctx, types.NamespacedName{Namespace: w.Namespace, Name: c.Name}, &e)
	gone := apierrors.IsNotFound(err)
	by := metav1.GetControllerOf(&e)
	ofWorkflow := by != nil && by.Kind == "ChaosWorkflow" // only the controller can set this owner; see deploy/base/guard.yaml
	switch {
	case err != nil && !gone:
		return fmt.Errorf("read experiment %q: %w", c.Name, err)
	case gone && c.Phase != "":
		return ends(v1alpha1.ExperimentFailed, "the experiment was deleted")
	case gone && end:
		return ends(v1alpha1.ExperimentAborted, "aborted before it started")
	case gone && sr.now().Sub(x.StartedAt.Time) > faultspec.LateStart:
		return ends(v1alpha1.ExperimentRefused,
			fmt.Sprintf("the experiment could not be created within %v, and it is too late to start it", faultspec.LateStart))
	case gone:
		i := slices.IndexFunc(w.Spec.Experiments, func(x v1alpha1.WorkflowExperiment) bool { return x.Name == name })
		made, no, err := sr.planner.Experiment(ctx, w, &w.Spec.Experiments[i], c.Name)
		if err == nil && no == nil {
			err = sr.kube.Create(ctx, made)
		}

		switch {
		case no != nil:
			return ends(v1alpha1.ExperimentRefused, no.Message)
		case apierrors.IsInvalid(err), apierrors.IsForbidden(err), apierrors.IsBadRequest(err):
			return ends(v1alpha1.ExperimentRefused, err.Error())
		case err != nil:
			return fmt.Errorf("create experiment %q: %w", c.Name, err)
		}

		c.Phase = v1alpha1.ExperimentPending
		return nil
	case !ofWorkflow || by.UID != w.UID:
		// A recreated workflow waits until its predecessor's experiments are deleted.
		if e.DeletionTimestamp != nil || ofWorkflow && by.Name == w.Name {
			return nil
		}
		return ends(v1alpha1.ExperimentFailed, "another experiment with this name already exists")
	}

	c.Phase = cmp.Or(e.Status.Phase, v1alpha1.ExperimentPending)
	switch {
	case c.Phase == v1alpha1.ExperimentRecovered:
		sr.recordVerdict(w, &e, c)
	case lifecycle.Finished(c.Phase) && lifecycle.WiderOutage(&e) != nil:
		c.Message = kube.Clip(lifecycle.WiderOutage(&e).Message)
	case lifecycle.Finished(c.Phase):
		c.Message = kube.Clip(failureMessage(e.Status.Conditions))
	case end && !e.Spec.Abort:
		if err := sr.kube.Abort(ctx, &e); client.IgnoreNotFound(err) != nil {
			return fmt.Errorf("abort experiment %q: %w", c.Name, err)
		}
	}
	return nil
}

// recordVerdict records whether the databases recovered. Until that is known, the experiment counts as Recovering. It
// gets a message unless it succeeded.
func (sr *stepRunner) recordVerdict(w *v1alpha1.ChaosWorkflow, e *v1alpha1.ChaosExperiment, c *v1alpha1.StepExperiment) {
	ended := e.Status.EndedAt
	within := faultspec.VerdictWithin + faultspec.CanaryResultWithin(e.Spec.Canary)
	due := !w.Spec.Abort && e.Status.Report == "" && ended != nil && sr.now().Sub(ended.Time) < within
	if e.Status.Verdict == nil && due {
		c.Phase = v1alpha1.ExperimentRecovering
		return
	}

	if e.Status.Verdict != nil {
		c.Outcome = e.Status.Verdict.Outcome
	}
	c.Canary = faultspec.CanaryResult(e)
	c.CutShort = report.Interrupted(e)

	c.Message = ""
	if v := report.Judge(e); !v.Succeeds() {
		c.Message = kube.Clip(v.Reason())
	}
}

// failureMessage returns the message of an experiment's first condition that is not True.
func failureMessage(all []metav1.Condition) string {
	for _, kind := range []string{v1alpha1.TargetsResolved, v1alpha1.SteadyState, v1alpha1.RecoveryVerified, v1alpha1.FaultActive} {
		if c := meta.FindStatusCondition(all, kind); c != nil && c.Status != metav1.ConditionTrue {
			return c.Message
		}
	}
	return "its status gives no reason"
}

// runSettled waits until a policy's databases have been healthy without interruption for the step's duration.
func (sr *stepRunner) runSettled(
	ctx context.Context, w *v1alpha1.ChaosWorkflow, step *v1alpha1.WorkflowStep, x *v1alpha1.WorkflowStepStatus,
) (time.Duration, error) {
	length, err := step.Settled.For.Or(faultspec.SettledFor)
	if err != nil {
		return sr.end(x, v1alpha1.StepFailed, err.Error()), nil
	}

	limit, err := step.Settled.Timeout.Or(faultspec.SettledWithin)
	if err != nil {
		return sr.end(x, v1alpha1.StepFailed, err.Error()), nil
	}

	missing, err := sr.unsettled(ctx, w.Namespace, step.Settled)
	if err != nil {
		return 0, err
	}

	now := sr.now()
	switch {
	case missing != "":
		x.SettledSince = nil
		if now.Sub(x.StartedAt.Time) >= limit {
			return sr.end(x, v1alpha1.StepFailed, fmt.Sprintf("the databases were not healthy within %v: %s", limit, missing)), nil
		}
		setPhase(w, v1alpha1.WorkflowRunning, "step %q waits: %s", step.Name, missing)
	case x.SettledSince == nil:
		x.SettledSince = kube.MicroTime(now)
		setPhase(w, v1alpha1.WorkflowRunning, "step %q: the databases are healthy and must remain so for %v", step.Name, length)
	case now.Sub(x.SettledSince.Time) >= length:
		return sr.end(x, v1alpha1.StepDone, ""), nil
	}
	return settledInterval, nil
}

// unsettled explains why a policy's databases are not healthy, or returns "".
func (sr *stepRunner) unsettled(ctx context.Context, namespace string, s *v1alpha1.Settled) (string, error) {
	p, own, no, err := sr.inventory.AcceptedPolicy(ctx, namespace, s.Policy)
	if err != nil {
		return "", err
	}
	if no != nil {
		return no.Message, nil
	}
	if len(own) == 0 {
		return fmt.Sprintf("policy %q has no instances", s.Policy), nil
	}

	most := time.Duration(-1)
	if s.MaxReplicationDelay != nil {
		most, err = s.MaxReplicationDelay.Parse()
		if err != nil {
			return err.Error(), nil
		}
	}

	labeled := map[string]bool{}
	for _, m := range inventory.WithMissing(p, own) {
		if !kube.PodReady(m.Pod) {
			return fmt.Sprintf("pod %q is not ready", m.Pod.Name), nil
		}
		if m.Unresponsive != "" {
			return fmt.Sprintf("the server in pod %q does not respond to its agent: %s", m.Pod.Name, m.Unresponsive), nil
		}
		if m.Detached != "" {
			return fmt.Sprintf("the server in pod %q is not serving: %s", m.Pod.Name, m.Detached), nil
		}

		in, no := sr.inventory.InstanceOf(p, m)
		if no != nil {
			return no.Message, nil
		}
		if no := lagging(in.Instance, m, most); no != "" {
			return no, nil
		}
		// A step that states its own limit for the lag overrides that of a copy.
		if m.OutOfSync() && (m.Copy != v1alpha1.CopyBehind || most < 0) {
			return "pod " + m.WhyNoCopy(), nil
		}
		labeled[m.Cluster] = labeled[m.Cluster] || m.OperatorRole && m.Role != ""
	}

	for _, m := range own {
		leads := func(o inventory.Member) bool { return o.Role == v1alpha1.Primary && o.MayShareShard(m) }
		switch {
		case p.Spec.Role == nil && !labeled[m.Cluster], slices.ContainsFunc(own, leads):
		case m.Shard == "", m.Shard == m.Cluster:
			return fmt.Sprintf("database cluster %q has no primary", m.Cluster), nil
		default:
			return fmt.Sprintf("database cluster %q has no primary in shard %q", m.Cluster, m.Shard), nil
		}
	}
	return "", nil
}

// lagging returns a message if a replica's lag is unknown or exceeds the limit most. A negative limit
// disables the check. The message omits the current lag, so that the status does not change on every
// check.
func lagging(in *agentpb.Instance, m inventory.Member, most time.Duration) string {
	lag := in.GetLoad().GetReplicationDelay()
	switch {
	case most < 0 || m.Role == v1alpha1.Primary || lag == nil && (m.Role == "" || inventory.ReplicatesWithoutLag(in)):
	case lag == nil:
		return fmt.Sprintf("the replication lag of pod %q is unknown: check that replication is running", m.Pod.Name)
	case lag.AsDuration() > most:
		return fmt.Sprintf("the replication lag of pod %q exceeds %v", m.Pod.Name, most)
	}
	return ""
}
