package resize

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/leader"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
	"github.com/mooring-dev/mooring/controller/resources/fit/clusters"
	"github.com/mooring-dev/mooring/controller/safety/disruption"
	"github.com/mooring-dev/mooring/controller/safety/requester"
)

const (
	reasonRunning  = "Running"
	reasonWaits    = lifecycle.ReasonWaiting
	reasonApproval = "WaitsForApproval"
	// rollbackSuffix ends the message of the Complete condition during a rollback.
	rollbackSuffix = "; rolling back"
)

const (
	// These are the requeue intervals: stepInterval while a target is being changed, soakInterval while
	// it is monitored, waitInterval while other work blocks the resize, and heldInterval while the
	// resize is suspended or needs approval.
	stepInterval = time.Second
	soakInterval = 5 * time.Second
	waitInterval = 2 * time.Second
	heldInterval = 10 * time.Second
)

// Agents reads the status of the node agents and sends them requests.
type Agents interface {
	Status(node string) (fleet.Status, error)
	Apply(ctx context.Context, node string, session uint64, r *agentpb.ApplyRequest) (*agentpb.ApplyReply, error)
}

// Gate admits the targets of a resize; see disruption.Gate.
type Gate interface {
	ResizeBlocker(ctx context.Context, reader client.Reader, z *v1alpha1.InstanceResize, i int) (string, error)
	MaintenanceBlocker(ctx context.Context, z *v1alpha1.InstanceResize) (string, error)
	BusyTargets(ctx context.Context, reader client.Reader, z *v1alpha1.InstanceResize) (map[string]string, error)
	AdmitResize(
		ctx context.Context, z *v1alpha1.InstanceResize, i int, precondition disruption.Precondition, record func(context.Context) error,
	) (blocker string, err error)
}

// Reconciler reconciles InstanceResizes.
type Reconciler struct {
	kube       *kube.Client
	agents     Agents
	inventory  *inventory.Inventory
	gate       Gate
	term       *leader.Term
	requesters *requester.Registry
	planner    *planner
	observer   *observer
	actuator   *actuator
	capacity   *capacity
	status     *statusWriter
	drift      *driftDetector
	now        func() time.Time
}

// NewReconciler returns a Reconciler.
func NewReconciler(
	c *kube.Client, agents Agents, inv *inventory.Inventory, reader *clusters.Reader, gate Gate, term *leader.Term,
	requesters *requester.Registry, log *slog.Logger, now func() time.Time,
) *Reconciler {
	agents = &backingOff{Agents: agents, now: now, failures: map[string]failedWrite{}}
	r := &Reconciler{kube: c, agents: agents, inventory: inv, gate: gate, term: term, requesters: requesters, now: now}
	r.observer = &observer{kube: c, agents: agents, inventory: inv}
	r.capacity = &capacity{
		kube:      c,
		agents:    agents,
		inventory: inv,
		clusters:  reader,
		log:       log,
		now:       now,
		reserved:  map[string]reservation{},
	}
	r.actuator = &actuator{kube: c, agents: agents, observer: r.observer, capacity: r.capacity, log: log}
	r.planner = &planner{
		kube:      c,
		agents:    agents,
		inventory: inv,
		observer:  r.observer,
		actuator:  r.actuator,
		capacity:  r.capacity,
		now:       now,
	}
	r.status = &statusWriter{kube: c, agents: agents, requesters: requesters, log: log, now: now}
	r.drift = &driftDetector{kube: c, observer: r.observer, status: r.status}
	return r
}

// Validate runs the checks that precede a resize, including the dry run. It may modify the status of z in memory.
func (r *Reconciler) Validate(ctx context.Context, z *v1alpha1.InstanceResize) (*kube.Rejection, error) {
	_, no, err := r.planner.plan(ctx, z)
	return no, err
}

// Reconcile advances one resize and returns when to reconcile it again.
func (r *Reconciler) Reconcile(ctx context.Context, name types.NamespacedName) (time.Duration, error) {
	var z v1alpha1.InstanceResize
	if ok, err := r.kube.Fetch(ctx, "resize", name, &z); !ok {
		return 0, err
	}

	switch copied := kube.CheckOriginal(&z); {
	case z.DeletionTimestamp != nil:
		return 0, nil
	case copied != nil && lifecycle.ResizeFinished(z.Status.Phase):
		return 0, nil // a restored status must not reapply an old size
	case copied != nil && !z.Spec.DryRun:
		return 0, r.reject(ctx, &z, nil, copied)
	case lifecycle.ResizeFinished(z.Status.Phase) && unattended(&z):
		return 0, nil // package autoscale sizes recreated pods
	case lifecycle.ResizeFinished(z.Status.Phase) && z.Spec.NUMA != nil:
		return 0, nil // a pin ends with its pod
	case lifecycle.ResizeFinished(z.Status.Phase):
		return r.drift.detect(ctx, &z)
	case z.Status.Phase == v1alpha1.ResizeRunning, z.Spec.Abort:
		return r.step(ctx, &z)
	}
	return r.start(ctx, &z)
}

// start checks a resize as a whole and writes its targets to the status.
func (r *Reconciler) start(ctx context.Context, z *v1alpha1.InstanceResize) (time.Duration, error) {
	if !z.Spec.DryRun {
		if err := r.kube.MarkOriginal(ctx, z); err != nil {
			return 0, err
		}
	}
	if no := r.term.CheckDeadline(z.CreationTimestamp.Time, 0); no != nil {
		return 0, r.reject(ctx, z, nil, no)
	}

	after := z.DeepCopy()
	targets, no, err := r.planner.plan(ctx, after)
	if err != nil {
		return 0, err
	}

	st := &after.Status
	if no != nil {
		if no.Transient && r.term.Waited(z.CreationTimestamp.Time) <= lifecycle.StartGrace {
			st.Phase = v1alpha1.ResizePending
			setCondition(after, v1alpha1.ResizeAccepted, metav1.ConditionFalse, no.Reason, no.Message)
			return time.Second, r.status.update(ctx, z, after)
		}
		return 0, r.reject(ctx, z, targets, no)
	}

	if st.FourEyes && !z.Spec.DryRun && cmp.Or(st.RequestedBy, r.requesters.Creator(z)) == "" {
		return 0, r.reject(ctx, z, targets, requester.RejectUnknown(z.Spec.Target.Policy))
	}

	st.Targets = targets
	st.Phase = v1alpha1.ResizeRunning
	st.Progress = progress(st.Targets)
	setCondition(after, v1alpha1.ResizeAccepted, metav1.ConditionTrue, "Accepted",
		fmt.Sprintf("%d targets were checked by a dry run", len(targets)))
	if z.Spec.DryRun {
		st.Phase = v1alpha1.ResizeDryRun
		st.Progress = ""
		blocker, err := r.gate.MaintenanceBlocker(ctx, after)
		if err != nil {
			return 0, err
		}

		message := "dry run: nothing was changed"
		if blocker != "" && z.Spec.NUMA != nil {
			message += "; it would not start now, because " + blocker
		} else if blocker != "" {
			message += "; the decrease would not start now, because " + blocker
		}

		setCondition(after, v1alpha1.ResizeComplete, metav1.ConditionFalse, "DryRun", message)
		return 0, r.status.update(ctx, z, after)
	}

	setCondition(after, v1alpha1.ResizeComplete, metav1.ConditionFalse, reasonRunning, "starting with the first instance")
	return r.advance(ctx, z, after)
}

// reject ends a resize that has changed nothing.
func (r *Reconciler) reject(
	ctx context.Context, z *v1alpha1.InstanceResize, targets []v1alpha1.ResizeTargetStatus, no *kube.Rejection,
) error {
	after := z.DeepCopy()
	after.Status.Targets = targets
	after.Status.Phase = v1alpha1.ResizeRefused
	setCondition(after, v1alpha1.ResizeAccepted, metav1.ConditionFalse, no.Reason, no.Message)
	setCondition(after, v1alpha1.ResizeComplete, metav1.ConditionFalse, no.Reason, "nothing was changed")
	return r.status.update(ctx, z, after)
}

// step advances the current target, or starts the next one.
func (r *Reconciler) step(ctx context.Context, z *v1alpha1.InstanceResize) (time.Duration, error) {
	if z.Spec.NUMA != nil {
		return r.stepPin(ctx, z)
	}

	r.capacity.reserve(ctx, z)
	if err := r.recordApprovals(ctx, z); err != nil {
		return 0, err
	}
	if err := r.recordAbort(ctx, z); err != nil {
		return 0, err
	}

	for i := range z.Status.Targets {
		if no := validateRecord(z, &z.Status.Targets[i]); no != nil {
			return r.fail(ctx, z, i, no)
		}
	}
	if i, why, err := r.observer.killedSince(ctx, z); err != nil {
		return 0, err
	} else if i >= 0 {
		return r.startRollback(ctx, z, z.DeepCopy(), i, reasonRestarted, why)
	}

	if i := slices.IndexFunc(z.Status.Targets, isRollingBack); i >= 0 {
		return r.rollBackTarget(ctx, z, i)
	}

	for i := range z.Status.Targets {
		switch state := z.Status.Targets[i].State; {
		case inProgress(state) && lifecycle.ResizeAbandoned(z):
			return r.interruptTarget(ctx, z, i)
		case inProgress(state) && r.observer.isLost(ctx, z, &z.Status.Targets[i]):
			return r.skip(ctx, z, i, nodeLost)
		case inProgress(state) && r.observer.isDead(ctx, z, &z.Status.Targets[i]):
			why := fmt.Sprintf("the node of pod %q is lost", z.Status.Targets[i].Pod)
			return r.startRollback(ctx, z, z.DeepCopy(), i, reasonMemberFailed, why)
		case state == crdtypes.TargetResizing:
			return r.resizeTarget(ctx, z, i)
		case state == crdtypes.TargetSoaking:
			return r.soakTarget(ctx, z, i)
		}
	}

	if waits(z) {
		return r.awaitAdmission(ctx, z)
	}

	after := z.DeepCopy()
	i, to := r.nextTarget(ctx, after)
	if i < 0 {
		r.finish(ctx, after)
		if err := r.status.update(ctx, z, after); err != nil {
			return 0, err
		}
		r.capacity.reserve(ctx, z)
		return 0, nil
	}

	x := &after.Status.Targets[i]
	if r.observer.isLost(ctx, z, x) {
		return r.skip(ctx, z, i, nodeLost)
	}
	if to == crdtypes.TargetResizing {
		reason, message := r.checkHeld(ctx, after, x)
		after.Status.Next = ""
		if reason == reasonApproval {
			after.Status.Next = x.Pod
		}
		if reason != "" {
			setCondition(after, v1alpha1.ResizeComplete, metav1.ConditionFalse, reason, message)
			return heldInterval, r.status.update(ctx, z, after) // a spec change causes an event, but a role change needs polling
		}
	}

	pod, no, err := r.observer.targetPod(ctx, z, x)
	if err != nil {
		return 0, err
	}
	if no != nil {
		return r.fail(ctx, z, i, no)
	}
	if to == crdtypes.TargetResizing {
		if no, err := r.checkSuperseded(ctx, z, x); err != nil {
			return 0, err
		} else if no != nil {
			return 0, r.reject(ctx, z, z.Status.Targets, no)
		}
		if has := r.observer.outgrown(z, x, pod); has != nil {
			return r.skipOutgrown(ctx, z, i, has)
		}
		no = r.prepareTarget(ctx, z, x, pod)
		setCondition(after, v1alpha1.ResizeComplete, metav1.ConditionFalse, reasonRunning, fmt.Sprintf("%q is being resized", x.Pod))
	} else if why := r.observer.keepsGrowth(ctx, z, x); why != "" {
		return r.leaveGrown(ctx, z, i, why)
	} else {
		no = r.observer.compare(x, pod, &z.Spec.Resources)
		if no != nil && r.observer.grewSince(z, x, pod) {
			return r.leaveGrown(ctx, z, i, "not rolled back, because it has grown since: "+no.Message)
		}
	}

	if no != nil {
		return r.fail(ctx, z, i, no)
	}

	x.State = to
	x.StartedAt = kube.MicroTime(r.now())
	x.FinishedAt = nil
	taken, no, err := r.admit(ctx, z, after, i)
	switch {
	case no != nil && !lifecycle.ResizeInProgress(z):
		return 0, r.reject(ctx, z, z.Status.Targets, no)
	case no != nil:
		return r.startRollback(ctx, z, after, i, no.Reason, no.Message)
	case err != nil || !taken:
		return waitInterval, err
	}
	return r.step(ctx, z)
}

// advance writes a transition to the status and continues with the next step.
func (r *Reconciler) advance(ctx context.Context, z, after *v1alpha1.InstanceResize) (time.Duration, error) {
	if err := r.status.update(ctx, z, after); err != nil {
		return 0, err
	}
	return r.step(ctx, z)
}

// nextTarget returns the index of the next target, or -1. It refreshes the roles, which a failover may have changed.
func (r *Reconciler) nextTarget(ctx context.Context, z *v1alpha1.InstanceResize) (int, crdtypes.ResizeState) {
	if lifecycle.RollingBack(z) {
		return lastVerified(z.Status.Targets), crdtypes.TargetRollingBack
	}

	roles := map[string]v1alpha1.Role{}
	told := true
	if p, own, no, err := r.inventory.AcceptedPolicy(ctx, z.Namespace, z.Spec.Target.Policy); err == nil && no == nil {
		told = inventory.DetectsRoles(p, own)
		for _, m := range own {
			roles[string(m.Pod.UID)] = m.Role
		}
	}

	var busy map[string]string
	if lifecycle.OnlyGrows(z) && len(z.Status.Targets) > 1 {
		busy, _ = r.gate.BusyTargets(ctx, r.kube, z) // this only sets the order; admission checks again
	}

	best := -1
	for i := range z.Status.Targets {
		x := &z.Status.Targets[i]
		if x.State != crdtypes.TargetPending {
			continue
		}
		if role := roles[x.UID]; role != "" || !told {
			x.Role = string(role)
		}
		if best < 0 || precedes(x, &z.Status.Targets[best], busy) {
			best = i
		}
	}
	return best, crdtypes.TargetResizing
}

// precedes orders targets. One that other work keeps busy comes last, so that it does not hold up the rest. One that is
// down comes first, because the others wait until it is ready.
func precedes(a, b *v1alpha1.ResizeTargetStatus, busy map[string]string) bool {
	if aWaits, bWaits := busy[a.UID] != "", busy[b.UID] != ""; aWaits != bWaits {
		return bWaits
	}
	if a.Down != b.Down {
		return a.Down
	}
	byRole := cmp.Compare(inventory.RoleOrder(v1alpha1.Role(a.Role)), inventory.RoleOrder(v1alpha1.Role(b.Role)))
	return cmp.Or(byRole, cmp.Compare(a.Pod, b.Pod)) < 0
}

// lastVerified returns the index of the most recently verified target, or -1.
func lastVerified(targets []v1alpha1.ResizeTargetStatus) int {
	last := -1
	for i := range targets {
		if x := &targets[i]; x.State == crdtypes.TargetVerified && (last < 0 || !x.FinishedAt.Before(targets[last].FinishedAt)) {
			last = i
		}
	}
	return last
}

// checkHeld returns a reason and a message if the next target must wait because the resize is suspended,
// is outside the change windows or needs approval. Otherwise both are "".
func (r *Reconciler) checkHeld(ctx context.Context, z *v1alpha1.InstanceResize, x *v1alpha1.ResizeTargetStatus) (reason, message string) {
	// The gate repeats this check against the API server. Checking the cache first saves requests to the
	// API server and the agents during a suspension.
	if c, err := kube.Config(ctx, r.kube); err == nil && c.Resize.Suspend {
		return lifecycle.ReasonSuspended, disruption.ResizesSuspended
	}
	if z.Spec.Suspend {
		return lifecycle.ReasonSuspended, fmt.Sprintf(
			"the resize is suspended: %q and the remaining instances wait until spec.suspend is unset", x.Pod)
	}
	if p, err := policyOf(ctx, r.kube, z); err == nil {
		requireFourEyes(z, p) // the policy may have changed while the resize waited
		r.requesters.AttributeTargets(z)
		if closed := disruption.WindowBlocker(p, z, x, r.now()); closed != "" {
			return reasonWaits, closed
		}
	}

	asks := z.Status.Approval == v1alpha1.ApprovalEach ||
		z.Status.Approval == v1alpha1.ApprovalPrimary && x.Role != string(v1alpha1.Replica)
	if why := requester.Objection(z.Status.RequestedBy, x.ApprovedBy); asks && z.Status.FourEyes && why != "" {
		return reasonApproval, fmt.Sprintf("%q is waiting for approval: %s", x.Pod, why)
	}
	if !asks || slices.Contains(z.Spec.Approved, x.Pod) {
		return "", ""
	}

	what := "instance"
	if x.Role != "" {
		what = x.Role
	}

	message = fmt.Sprintf("%s %q is waiting for approval: add it to spec.approved", what, x.Pod)
	if x.Role == string(v1alpha1.Primary) {
		message += ", or switch over first"
	} else if z.Status.Approval == v1alpha1.ApprovalPrimary {
		message += "; its role is unknown, so it may be the primary"
	}
	return reasonApproval, message
}

// prepareTarget records a target's current size and guards before it is resized.
func (r *Reconciler) prepareTarget(
	ctx context.Context, z *v1alpha1.InstanceResize, x *v1alpha1.ResizeTargetStatus, pod *corev1.Pod,
) *kube.Rejection {
	from, no := r.observer.sizeNow(x, pod, &z.Spec.Resources)
	if no != nil {
		return no
	}

	from = cmp.Or(from, x.From)
	if no := checkStillGrows(z, x.Pod, from); no != nil {
		return no
	}
	if lifecycle.ResizeInProgress(z) && smaller(from, x.From) && (!lifecycle.OnlyGrows(z) || smaller(from, &z.Spec.Resources)) {
		return kube.Reject("Changed", "pod %q has grown to %s while the resize waited", x.Pod, sizeText(from))
	}
	if x.Cache != nil && x.From != nil && from.Memory.Cmp(*x.From.Memory) != 0 {
		return kube.Reject("Changed", "the memory limit of pod %q was %s when its cache was measured, but is now %s", x.Pod, x.From.Memory,
			from.Memory)
	}

	if s := kube.ContainerStatus(pod, x.Container); s != nil {
		x.Restarts = s.RestartCount
	}
	if x.Requests != nil {
		x.Requests = lowRequests(kube.Container(pod, x.Container), from)
	}

	x.From = from
	x.Asked = from
	x.Message = "from " + sizeText(from) + " to " + sizeText(&z.Spec.Resources)
	// Use a current baseline instead of the one from the start of the whole resize.
	if now, no := r.planner.soakLimits(ctx, z, x); no == nil {
		x.Guards = now
	}
	return nil
}

// admit requests admission for the i-th target. If the target may start, admit saves the updated status
// in after. Otherwise it records what the resize is waiting for. It returns a rejection if the remaining
// targets no longer fit the namespace's quota.
func (r *Reconciler) admit(ctx context.Context, z, after *v1alpha1.InstanceResize, i int) (admitted bool, no *kube.Rejection, err error) {
	var exceeded *kube.Rejection
	stillFits := func(ctx context.Context, reader client.Reader) (bool, error) {
		if lifecycle.RollingBack(z) {
			return true, nil
		}

		// Another resize may have changed the pod after this reconciliation read it. In that case,
		// retry in the next reconciliation.
		same, err := r.observer.hasOriginalSize(ctx, z, &after.Status.Targets[i])
		if !same {
			return false, err
		}

		exceeded = checkQuota(ctx, reader, r.agents.Status, z)
		return exceeded == nil, nil
	}

	blocker, err := r.gate.AdmitResize(ctx, z, i, stillFits, func(ctx context.Context) error {
		admitted = true
		return r.status.update(ctx, z, after)
	})
	switch {
	case err != nil, blocker == "" && exceeded == nil:
		return admitted, nil, err
	case exceeded != nil && !exceeded.Transient:
		return false, exceeded, nil
	case exceeded != nil:
		blocker = exceeded.Message
	}

	waiting := z.DeepCopy()
	setCondition(waiting, v1alpha1.ResizeComplete, metav1.ConditionFalse, reasonWaits, blocker)
	return false, nil, r.status.update(ctx, z, waiting)
}

// waits reports whether a resize is waiting for other work and has changed nothing yet.
func waits(z *v1alpha1.InstanceResize) bool {
	c := meta.FindStatusCondition(z.Status.Conditions, v1alpha1.ResizeComplete)
	return c != nil && c.Reason == reasonWaits && !lifecycle.ResizeInProgress(z)
}

// awaitAdmission waits until no other work blocks a resize. It then plans the resize again, because that
// work may have changed the pods.
func (r *Reconciler) awaitAdmission(ctx context.Context, z *v1alpha1.InstanceResize) (time.Duration, error) {
	after := z.DeepCopy()
	next, _ := r.nextTarget(ctx, after)
	if next >= 0 && inventory.Promoted(z, "", v1alpha1.Role(after.Status.Targets[next].Role)) != "" {
		next = -1 // the targets are selected again, so there is no need to wait for this one
	}

	who, err := r.gate.ResizeBlocker(ctx, r.kube, z, next)
	if err != nil {
		return 0, err
	}
	if who == "" {
		targets, no, err := r.planner.plan(ctx, after)
		switch {
		case err != nil:
			return 0, err
		case no == nil:
			for i := range targets {
				if at := slices.IndexFunc(z.Status.Targets,
					func(x v1alpha1.ResizeTargetStatus) bool { return x.Pod == targets[i].Pod }); at >= 0 {
					targets[i].ApprovedBy = z.Status.Targets[at].ApprovedBy
				}
			}
			after.Status.Targets = targets
			setCondition(after, v1alpha1.ResizeAccepted, metav1.ConditionTrue, "Accepted",
				fmt.Sprintf("%d targets were checked by a dry run", len(targets)))
			setCondition(after, v1alpha1.ResizeComplete, metav1.ConditionFalse, reasonRunning, "starting with the first instance")
			return r.advance(ctx, z, after)
		}

		// The condition records how long the rejection has lasted. Give up after the grace period, so
		// that a forgotten resize does not start much later.
		was := meta.FindStatusCondition(z.Status.Conditions, v1alpha1.ResizeAccepted)
		if !no.Transient ||
			was != nil && was.Status == metav1.ConditionFalse && r.now().Sub(was.LastTransitionTime.Time) > lifecycle.StartGrace {
			return 0, r.reject(ctx, z, targets, no)
		}

		who = no.Message
		accepted := kube.Condition(v1alpha1.ResizeAccepted, metav1.ConditionFalse, z.Generation, no.Reason, no.Message)
		accepted.LastTransitionTime = metav1.NewTime(r.now())
		meta.SetStatusCondition(&after.Status.Conditions, accepted)
	}

	setCondition(after, v1alpha1.ResizeComplete, metav1.ConditionFalse, reasonWaits, who)
	return waitInterval, r.status.update(ctx, z, after)
}

// recordApprovals writes the approvers to the status, also while the resize waits for something else.
func (r *Reconciler) recordApprovals(ctx context.Context, z *v1alpha1.InstanceResize) error {
	after := z.DeepCopy()
	if !r.requesters.AttributeTargets(after) {
		return nil
	}
	return r.status.update(ctx, z, after)
}

// recordAbort records an abort and starts the rollback of the current target. Completed targets are
// rolled back afterward.
func (r *Reconciler) recordAbort(ctx context.Context, z *v1alpha1.InstanceResize) error {
	if c := meta.FindStatusCondition(z.Status.Conditions,
		v1alpha1.ResizeComplete); !z.Spec.Abort || lifecycle.ResizeAbandoned(z) || c != nil && c.Reason == lifecycle.ReasonAborted {
		return nil
	}

	after := z.DeepCopy()
	st := &after.Status
	st.Next = ""
	message := "the resize was aborted"
	if who := r.requesters.Aborter(z); who != "" {
		message += " " + requester.By(who)
	}

	for i := range st.Targets {
		if x := &st.Targets[i]; inProgress(x.State) {
			x.State = crdtypes.TargetRollingBack
			x.StartedAt = kube.MicroTime(r.now())
			x.Message = message
		}
	}

	setCondition(after, v1alpha1.ResizeComplete, metav1.ConditionFalse, lifecycle.ReasonAborted, message+rollbackSuffix)
	return r.status.update(ctx, z, after)
}

// validateRecord rejects a target whose status lacks its original size or its start time.
func validateRecord(z *v1alpha1.InstanceResize, x *v1alpha1.ResizeTargetStatus) *kube.Rejection {
	if x.State == crdtypes.TargetFailed || x.State == crdtypes.TargetRolledBack || x.State == crdtypes.TargetSkipped {
		return nil // this target needs no further changes
	}

	wrong := x.StartedAt == nil && inProgress(x.State)
	had := resourceList(x.From)
	for name := range resourceList(&z.Spec.Resources) {
		if _, known := had[name]; !known {
			wrong = true
		}
	}
	if !wrong {
		return nil
	}
	return kube.Reject(lifecycle.ReasonForged, "the recorded original size of pod %q was not written by a Mooring controller", x.Pod)
}

// fail marks the i-th target as failed and stops the resize without a rollback. There are three
// exceptions. An aborted resize continues to roll back its other targets. A shrunk target that restarted
// is rolled back, because the smaller size may have caused the restart. Growth skips a member that has failed.
func (r *Reconciler) fail(ctx context.Context, z *v1alpha1.InstanceResize, i int, why *kube.Rejection) (time.Duration, error) {
	after := z.DeepCopy()
	x := &after.Status.Targets[i]
	if why.Reason == reasonRestarted && smaller(x.From, &z.Spec.Resources) {
		return r.startRollback(ctx, z, after, i, why.Reason, why.Message)
	}

	deleted := why.Reason == reasonReplaced
	if (deleted || why.Reason == reasonRestarted) && maySkip(z) && !mayHaveHarmed(z, x, deleted) {
		return r.skip(ctx, z, i, why.Message)
	}

	x.State = crdtypes.TargetFailed
	x.FinishedAt = kube.MicroTime(r.now())
	x.Message = kube.Clip(why.Message)
	after.Status.Progress = progress(after.Status.Targets)
	if z.Spec.Abort {
		return r.advance(ctx, z, after)
	}

	after.Status.Phase = v1alpha1.ResizeFailed
	setCondition(after, v1alpha1.ResizeComplete, metav1.ConditionFalse, why.Reason,
		why.Message+"; the resize stopped here, see status.targets for the other instances")
	if err := r.status.update(ctx, z, after); err != nil {
		return 0, err
	}

	r.capacity.reserve(ctx, z)
	return 0, nil
}

// finish sets the final phase.
func (r *Reconciler) finish(ctx context.Context, z *v1alpha1.InstanceResize) {
	st := &z.Status
	st.Progress = progress(st.Targets)
	if !lifecycle.RollingBack(z) {
		st.Phase = v1alpha1.ResizeDone
		complete := metav1.ConditionTrue
		reason := "Verified"
		message := completionMessage(z)
		if skipped := skippedMessage(z); skipped != "" {
			st.Phase = v1alpha1.ResizeFailed
			complete = metav1.ConditionFalse
			reason = lifecycle.ReasonMembersSkipped
			message = skipped
		}

		if z.Spec.Cache == v1alpha1.CacheFollow {
			message += r.actuator.keepCaches(ctx, z)
		}

		setCondition(z, v1alpha1.ResizeComplete, complete, reason, message)
		return
	}

	st.Phase = v1alpha1.ResizeRolledBack
	for _, x := range st.Targets {
		if x.State == crdtypes.TargetFailed || x.State == crdtypes.TargetSkipped && x.StartedAt != nil {
			st.Phase = v1alpha1.ResizeFailed
		}
	}

	for i := range st.Conditions {
		if c := &st.Conditions[i]; c.Type == v1alpha1.ResizeComplete {
			what := "all changes were rolled back"
			if st.Phase == v1alpha1.ResizeFailed {
				what = "some changes could not be rolled back, see status.targets"
			} else if !lifecycle.ResizeAbandoned(z) {
				what = "nothing was changed"
			}
			cause := strings.TrimSuffix(c.Message, rollbackSuffix)
			setCondition(z, c.Type, metav1.ConditionFalse, c.Reason, cause+"; "+what)
		}
	}
}
