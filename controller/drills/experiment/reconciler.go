package experiment

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/faultspec"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/leader"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
	"github.com/mooring-dev/mooring/controller/safety/disruption"
	"github.com/mooring-dev/mooring/controller/safety/requester"
)

const (
	// faultFinalizer blocks the deletion of an experiment while one of its faults may be active.
	faultFinalizer = "mooring.dev/fault"
	// renewEvery is the interval at which the leases of faults are renewed.
	renewEvery = 5 * time.Second
	// startWindow is how long after an experiment's admission a new leader may still start its faults.
	startWindow = 10 * time.Second
	// maxRequeue is the longest requeue interval of a waiting experiment.
	maxRequeue = 10 * time.Second
	// lateAfter is the grace period for an agent's report after a fault has expired.
	lateAfter = 5 * time.Second
	// minResume is the shortest remaining time for which a fault is resumed.
	minResume = 2 * time.Second
)

// Reasons of the FaultActive condition.
const (
	reasonStartFailed = "StartFailed"
	reasonInForce     = "InForce"
	reasonOver        = "Over"
	reasonWiderOutage = "WiderOutage"
)

// Agents reads the status of the node agents and sends them requests.
type Agents interface {
	Status(node string) (fleet.Status, error)
	Apply(ctx context.Context, node string, session uint64, r *agentpb.ApplyRequest) (*agentpb.ApplyReply, error)
}

// Gate admits experiments; see disruption.Gate.
type Gate interface {
	AdmitExperiment(
		ctx context.Context, e *v1alpha1.ChaosExperiment, resolve disruption.Resolver, record func(context.Context) error,
	) (*kube.Rejection, error)
}

// Reporter creates the report of a finished experiment; see reporting.Reporter.
type Reporter interface {
	ReportExperiment(ctx context.Context, e *v1alpha1.ChaosExperiment) (time.Duration, error)
}

// Reconciler reconciles ChaosExperiments.
type Reconciler struct {
	kube       *kube.Client
	planner    *Planner
	gate       Gate
	reporter   Reporter
	term       *leader.Term
	requesters *requester.Registry
	injector   *injector
	pods       *podKiller
	guards     *guardMonitor
	started    prometheus.Histogram
	log        *slog.Logger
	now        func() time.Time
}

// NewReconciler returns a Reconciler that uses the clients and the clock of pl, and registers its metric.
func NewReconciler(
	pl *Planner, gate Gate, reporter Reporter, term *leader.Term, requesters *requester.Registry,
	reg prometheus.Registerer, log *slog.Logger,
) *Reconciler {
	return &Reconciler{
		kube: pl.kube, planner: pl, gate: gate, reporter: reporter, term: term, requesters: requesters, log: log, now: pl.now,
		injector: &injector{kube: pl.kube, agents: pl.agents, planner: pl, term: term, renewed: map[string]time.Time{}},
		pods:     &podKiller{kube: pl.kube},
		guards:   &guardMonitor{inventory: pl.inventory, prometheus: pl.prometheus, watched: map[types.UID]*guardState{}},
		started: promauto.With(reg).NewHistogram(prometheus.HistogramOpts{
			Name:    "mooring_controller_fault_start_seconds",
			Help:    "Time from the first reconciliation of an experiment until its fault was active on every target.",
			Buckets: []float64{.01, .025, .05, .1, .25, .5, 1, 2, 5, 10},
		}),
	}
}

// Reconcile advances one experiment and returns when to reconcile it again.
func (r *Reconciler) Reconcile(ctx context.Context, name types.NamespacedName) (time.Duration, error) {
	var e v1alpha1.ChaosExperiment
	if ok, err := r.kube.Fetch(ctx, "experiment", name, &e); !ok {
		return 0, err
	}

	// An experiment that has just been admitted must renew its leases, and not wait for the gate again.
	if !lifecycle.Admitted(&e) && r.kube.Outdated(&e) {
		e = v1alpha1.ChaosExperiment{}
		err := r.kube.Live.Get(kube.Urgent(ctx), name, &e)
		if err != nil {
			return 0, client.IgnoreNotFound(err)
		}
	}

	switch {
	case lifecycle.Finished(e.Status.Phase):
		r.Forget(&e)
		if err := r.removeFinalizer(ctx, &e); err != nil {
			return 0, err
		}
		return r.reporter.ReportExperiment(ctx, &e)
	case lifecycle.Admitted(&e):
		if message := lifecycle.Forged(&e); message != "" {
			return 0, r.close(ctx, &e, v1alpha1.ExperimentFailed,
				kube.Reject(lifecycle.ReasonForged, "the status was not written by a Mooring controller and is ignored: %s", message))
		}
		return r.follow(ctx, &e, false)
	}
	return r.start(ctx, &e)
}

// start validates an experiment, requests its admission and starts its faults.
func (r *Reconciler) start(ctx context.Context, e *v1alpha1.ChaosExperiment) (time.Duration, error) {
	if e.DeletionTimestamp != nil {
		return 0, r.removeFinalizer(ctx, e)
	}
	if e.Spec.Abort {
		// The kill switch also aborts new experiments. Report those as rejected.
		if c, err := kube.ChaosConfig(ctx, r.kube.Live); err == nil && c.Halt {
			return 0, r.close(ctx, e, v1alpha1.ExperimentRefused, lifecycle.Halted())
		}
		return 0, r.close(ctx, e, v1alpha1.ExperimentAborted, kube.Reject(lifecycle.ReasonAborted, "aborted before it started"))
	}
	if !e.Spec.DryRun {
		if no := kube.CheckOriginal(e); no != nil {
			return 0, r.close(ctx, e, v1alpha1.ExperimentRefused, no)
		}
		if err := r.kube.MarkOriginal(ctx, e); err != nil {
			return 0, err
		}
	}
	if e.Spec.Suspend {
		return 0, r.postpone(ctx, e, lifecycle.ReasonSuspended, "the experiment is suspended: unset spec.suspend to start it")
	}
	if at := lifecycle.StartAt(e); at.After(r.now()) {
		return r.awaitStartTime(ctx, e, at)
	}
	if no := r.term.CheckExperiment(e); no != nil {
		return 0, r.close(ctx, e, v1alpha1.ExperimentRefused, no)
	}

	yields, err := r.yieldsAtStartTime(ctx, e)
	if yields || err != nil {
		return yieldInterval, err
	}

	began := r.now()
	plan, no, err := r.planner.plan(ctx, e)
	if no == nil && err == nil {
		no, err = r.planner.CheckCanary(ctx, e)
	}
	if no == nil && err == nil {
		no, err = r.checkNoMeasurement(ctx, e, plan)
	}
	if err != nil {
		return 0, err
	}
	if no != nil {
		return r.rejectOrWait(ctx, e, no)
	}
	if e.Spec.DryRun {
		return 0, r.dryRunDone(ctx, e, plan)
	}
	if e.Spec.Canary != nil && !canaryWriting(e) {
		return r.awaitCanary(ctx, e, plan.canaryShard)
	}
	no, err = r.gate.AdmitExperiment(ctx, e, r.unchanged(plan), func(ctx context.Context) error { return r.record(ctx, e, plan) })
	if err != nil {
		return 0, err
	}
	if no != nil {
		return r.rejectOrWait(ctx, e, no)
	}
	r.planner.watchPromotions(ctx, e, plan)
	after, err := r.follow(ctx, e, true)
	if e.Status.Phase == v1alpha1.ExperimentActive {
		r.started.Observe(r.now().Sub(began).Seconds())
	}
	return after, err
}

// rejectOrWait rejects an experiment that has not started, or keeps it pending if waiting may help.
func (r *Reconciler) rejectOrWait(ctx context.Context, e *v1alpha1.ChaosExperiment, no *kube.Rejection) (time.Duration, error) {
	maxWait := time.Duration(0)
	if no.Transient {
		maxWait = lifecycle.StartGrace
	}
	if d := e.Spec.StartingDeadline; d != nil && (no.Transient || no.Busy) {
		t, err := d.Parse()
		if err != nil {
			return 0, r.close(ctx, e, v1alpha1.ExperimentRefused, kube.Reject("InvalidDeadline", "startingDeadline: %s", err))
		}
		maxWait = max(maxWait, t)
	}

	if maxWait > 0 && meta.FindStatusCondition(e.Status.Conditions, v1alpha1.CanaryReady) != nil {
		maxWait += faultspec.CanaryStartWithin // the wait for the canary does not use up the starting deadline
	}

	waited := r.term.Waited(r.term.WaitingSince(e))
	if waited >= maxWait {
		return 0, r.close(ctx, e, v1alpha1.ExperimentRefused, no)
	}

	after := e.DeepCopy()
	after.Status.ObservedGeneration = e.Generation
	after.Status.Phase = v1alpha1.ExperimentPending
	r.requesters.Attribute(ctx, after)
	c := kube.Condition(v1alpha1.TargetsResolved, metav1.ConditionFalse, e.Generation, no.Reason, no.Message)
	c.LastTransitionTime = metav1.NewTime(r.now())
	meta.SetStatusCondition(&after.Status.Conditions, c)
	// Poll less often as the wait gets longer.
	return min(max(time.Second, waited/10), maxRequeue, maxWait-waited), r.update(ctx, e, after)
}

// postpone keeps an experiment pending without a place in the queue.
func (r *Reconciler) postpone(ctx context.Context, e *v1alpha1.ChaosExperiment, reason, message string) error {
	after := e.DeepCopy()
	after.Status.ObservedGeneration = e.Generation
	after.Status.Phase = v1alpha1.ExperimentPending
	r.requesters.Attribute(ctx, after)
	meta.RemoveStatusCondition(&after.Status.Conditions, v1alpha1.CanaryReady)
	meta.SetStatusCondition(&after.Status.Conditions,
		kube.Condition(v1alpha1.TargetsResolved, metav1.ConditionUnknown, e.Generation, reason, message))
	return r.update(ctx, e, after)
}

// close ends an experiment that has not started.
func (r *Reconciler) close(ctx context.Context, e *v1alpha1.ChaosExperiment, phase v1alpha1.ExperimentPhase, why *kube.Rejection) error {
	after := e.DeepCopy()
	after.Status.ObservedGeneration = e.Generation
	after.Status.Phase = phase
	meta.RemoveStatusCondition(&after.Status.Conditions, v1alpha1.CanaryReady)
	meta.SetStatusCondition(&after.Status.Conditions,
		kube.Condition(v1alpha1.TargetsResolved, metav1.ConditionFalse, e.Generation, why.Reason, why.Message))
	if err := r.update(ctx, e, after); err != nil {
		return err
	}

	r.kube.Events.Eventf(e, nil, corev1.EventTypeWarning, why.Reason, string(phase), "%s", kube.Clip(why.Message))
	r.log.Info("experiment not started", "component", "chaos", "experiment", e.Namespace+"/"+e.Name, "phase", string(phase), "reason",
		why.Reason, "message", why.Message)
	return r.removeFinalizer(ctx, e)
}

func (r *Reconciler) dryRunDone(ctx context.Context, e *v1alpha1.ChaosExperiment, p *resolution) error {
	after := e.DeepCopy()
	st := &after.Status
	st.ObservedGeneration = e.Generation
	st.Phase = v1alpha1.ExperimentDryRun
	st.Fault = p.fault
	st.Targets = p.targets
	st.Guards = p.guards
	st.Metrics = p.metrics
	meta.SetStatusCondition(&st.Conditions, kube.Condition(v1alpha1.TargetsResolved, metav1.ConditionTrue, e.Generation, "DryRun",
		p.withWarnings(fmt.Sprintf("dry run: %d targets were checked and planned; nothing was changed", len(p.targets)))))
	return r.update(ctx, e, after)
}

// unchanged returns a Resolver that rejects an experiment whose targets have changed since the dry run.
func (r *Reconciler) unchanged(p *resolution) disruption.Resolver {
	return func(ctx context.Context, e *v1alpha1.ChaosExperiment) (*disruption.Claim, *kube.Rejection, error) {
		now, no, err := r.planner.resolve(ctx, e)
		if err == nil && no == nil {
			no, err = r.checkApproved(ctx, e, now.Policy)
		}
		if err != nil || no != nil {
			return nil, no, err
		}
		if !slices.EqualFunc(p.targets, now.targets, sameTarget) {
			return nil, kube.RejectTransient("TargetsChanged",
				"the targets changed during the checks: an instance changed its role or its pod was recreated"), nil
		}

		p.Claim = now.Claim // record the members as they are at admission
		return &p.Claim, nil, nil
	}
}

// record writes the targets of an admitted experiment, with the UIDs of their faults, in one update.
func (r *Reconciler) record(ctx context.Context, e *v1alpha1.ChaosExperiment, p *resolution) error {
	if err := r.addFinalizer(ctx, e); err != nil {
		return err
	}

	after := e.DeepCopy()
	st := &after.Status
	st.ObservedGeneration = e.Generation
	st.Phase = v1alpha1.ExperimentPending
	st.Fault = p.fault
	st.Targets = p.targets
	st.Guards = p.guards
	st.Metrics = p.metrics
	r.requesters.Attribute(ctx, after)
	for i := range st.Targets {
		st.Targets[i].FaultUID = lifecycle.FaultUID(e.UID, st.Targets[i].UID)
	}

	if stoppable(e) {
		st.Members = p.MemberStatuses()
	}
	if e.Spec.Canary != nil {
		r.setCondition(after, v1alpha1.CanaryReady, metav1.ConditionTrue, "Writing", "the canary has measured its baseline")
	}

	st.Deadline = kube.MicroTime(r.now().Add(e.Spec.Duration.Duration + faultspec.StartAllowance))
	meta.SetStatusCondition(&st.Conditions, kube.Condition(v1alpha1.TargetsResolved, metav1.ConditionTrue, e.Generation, "Resolved",
		p.withWarnings(fmt.Sprintf("%d targets were selected and checked", len(st.Targets)))))
	return r.update(ctx, e, after)
}

// sameTarget reports whether two resolutions found the same instance in the same role.
func sameTarget(a, b v1alpha1.ChaosTargetStatus) bool {
	return a.UID == b.UID && a.Instance == b.Instance && a.Node == b.Node && a.Role == b.Role && slices.Equal(a.Peers, b.Peers)
}

// follow starts, renews and stops the faults of an admitted experiment, and writes the result to its status and to e.
func (r *Reconciler) follow(ctx context.Context, e *v1alpha1.ChaosExperiment, admittedNow bool) (time.Duration, error) {
	ctx = kube.Urgent(ctx)
	if e.Spec.Fault.PodKill != nil {
		return r.followPods(ctx, e, admittedNow)
	}

	t := r.newRun(e, admittedNow)
	n := len(e.Status.Targets)
	t.seen = make([]fleet.Status, n)
	t.silent = make([]error, n)
	t.failed = make([]error, n)
	r.injector.observeAll(t)
	if !t.ending() && r.injector.resumeAll(ctx, t) {
		// Write the new UID to the status before its fault starts.
		if err := r.update(ctx, e, t.e); err != nil {
			return 0, err
		}
		t.before = e.DeepCopy()
		t.e = e.DeepCopy()
		t.checked = true
	}

	t.failLateStart()
	r.planner.recheckPending(ctx, t)
	var unwritten error
	if r.planner.watchBlastRadius(ctx, t) || r.guards.watch(ctx, t) {
		// Record the reason before stopping the fault. If the write fails, the fault is still stopped,
		// and the next reconciliation finds the same violation.
		unwritten = r.update(ctx, e, t.e)
		if unwritten == nil {
			t.before = e.DeepCopy()
			t.e = e.DeepCopy()
			if c := lifecycle.WiderOutage(e); c != nil {
				r.kube.Events.Eventf(e, nil, corev1.EventTypeWarning, c.Reason, "Stop", "%s", c.Message)
			}
		}
	}

	r.injector.act(ctx, t)
	if unwritten != nil {
		r.guards.watchAgain(e)
		return 0, unwritten
	}

	r.injector.expireSilent(ctx, t)
	t.updateStatus(r.halted)
	if err := r.update(ctx, e, t.e); err != nil {
		return 0, err
	}

	r.announce(t, e)
	if lifecycle.Finished(e.Status.Phase) {
		r.Forget(e)
		return 0, r.removeFinalizer(ctx, e)
	}
	if e.DeletionTimestamp != nil && r.term.Waited(t.expiry()) > lateAfter && r.injector.noAgentHasFault(t) {
		r.Forget(e)
		// All faults have expired. An agent that never returns must not block the deletion of a
		// namespace.
		r.log.Warn("experiment released without confirmation from its agents; its faults have expired", "component", "chaos", "experiment",
			e.Namespace+"/"+e.Name)
		return 0, r.removeFinalizer(ctx, e)
	}
	return t.next(), nil
}

// followPods advances an admitted podKill experiment: it deletes the pods and waits for their
// replacements. There is nothing to renew or roll back.
func (r *Reconciler) followPods(ctx context.Context, e *v1alpha1.ChaosExperiment, admittedNow bool) (time.Duration, error) {
	t := r.newRun(e, admittedNow)
	t.failLateStart()
	// If a pending target's pod is gone, a previous leader deleted it but could not record that.
	if slices.ContainsFunc(t.targets(), func(x v1alpha1.ChaosTargetStatus) bool {
		return x.State == v1alpha1.ChaosPending && samePod(ctx, r.kube, t, &x)
	}) {
		r.planner.recheckPending(ctx, t)
	}

	for i := range t.targets() {
		x := &t.targets()[i]
		if x.State == v1alpha1.ChaosPending && t.blocked != nil && !t.ending() {
			x.Message = kube.Clip("not deleted yet: " + t.blocked.Message)
			continue
		}
		if x.State == v1alpha1.ChaosPending {
			if err := r.pods.killPod(ctx, t, x); err != nil {
				return 0, err
			}
		}

		if x.State == v1alpha1.ChaosActive {
			heirs, err := r.pods.candidates(ctx, t)
			if err != nil {
				return 0, err
			}
			t.awaitReplacement(x, heirs)
		}
	}

	t.updatePodStatus()
	if err := r.update(ctx, e, t.e); err != nil {
		return 0, err
	}

	r.announce(t, e)
	if lifecycle.Finished(e.Status.Phase) {
		return 0, r.removeFinalizer(ctx, e)
	}
	return time.Second, nil
}

// announce emits an event if the phase has changed.
func (r *Reconciler) announce(t *run, e *v1alpha1.ChaosExperiment) {
	if t.before.Status.Phase == e.Status.Phase {
		return
	}

	kind := corev1.EventTypeNormal
	cutShort := meta.FindStatusCondition(e.Status.Conditions, v1alpha1.CutShort) != nil && e.Status.Phase == v1alpha1.ExperimentRecovered
	if e.Status.Phase == v1alpha1.ExperimentFailed || lifecycle.SafetyStop(e) || cutShort {
		kind = corev1.EventTypeWarning
	}

	note := e.Status.Fault
	for _, name := range []string{v1alpha1.FaultActive, v1alpha1.CutShort, v1alpha1.RecoveryVerified} {
		if c := meta.FindStatusCondition(e.Status.Conditions, name); c != nil {
			note += "; " + c.Message
		}
	}
	r.kube.Events.Eventf(e, nil, kind, string(e.Status.Phase), "Experiment", "%s", kube.Clip(note))
}

// halted reports whether the kill switch is on. The kill switch can stop a fault on the agent before
// spec.abort is set on the experiment.
func (r *Reconciler) halted() bool {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	c, err := kube.ChaosConfig(ctx, r.kube)
	return err == nil && c.Halt
}

// update writes the status if it has changed, and copies the result to e.
func (r *Reconciler) update(ctx context.Context, e, after *v1alpha1.ChaosExperiment) error {
	if equality.Semantic.DeepEqual(e.Status, after.Status) {
		return nil
	}
	if e.Status.Phase == "" {
		r.requesters.Attribute(ctx, after)
	}
	if e.Spec.Abort {
		after.Status.AbortedBy = cmp.Or(e.Status.AbortedBy, r.requesters.Aborter(e), requester.Unknown)
	}

	if err := r.kube.WriteStatus(ctx, e, after); err != nil {
		return err
	}
	if e.Status.Phase != after.Status.Phase {
		r.log.Info("experiment "+string(after.Status.Phase), "component", "chaos", "experiment", e.Namespace+"/"+e.Name, "fault",
			after.Status.Fault)
	}

	after.DeepCopyInto(e)
	return nil
}

func (r *Reconciler) addFinalizer(ctx context.Context, e *v1alpha1.ChaosExperiment) error {
	return r.finalizer(ctx, e, controllerutil.AddFinalizer)
}

func (r *Reconciler) removeFinalizer(ctx context.Context, e *v1alpha1.ChaosExperiment) error {
	return client.IgnoreNotFound(r.finalizer(ctx, e, controllerutil.RemoveFinalizer))
}

func (r *Reconciler) finalizer(ctx context.Context, e *v1alpha1.ChaosExperiment, change func(client.Object, string) bool) error {
	after := e.DeepCopy()
	if !change(after, faultFinalizer) {
		return nil
	}
	patch := client.MergeFromWithOptions(e.DeepCopy(), client.MergeFromWithOptimisticLock{})
	if err := r.kube.Patch(ctx, after, patch); err != nil {
		return fmt.Errorf("write finalizer: %w", err)
	}
	after.DeepCopyInto(e)
	return nil
}

// Forget drops the in-memory state of an experiment.
func (r *Reconciler) Forget(e *v1alpha1.ChaosExperiment) {
	for i := range e.Status.Targets {
		r.injector.forget(e.Status.Targets[i].FaultUID)
	}
	r.guards.forget(e.UID)
}
