package resize

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
	"github.com/mooring-dev/mooring/controller/safety/requester"
)

// A pin has one target, and is admitted like a decrease. The agent migrates the memory, also after the request has
// timed out, so a long migration is followed in the agent's status.

const (
	reasonLongMigration = "LongMigration"
	reasonNotPinned     = "NotPinned"
	// pinSettleTime is how long a status may show neither a migration nor its result, as when the agent restarts.
	pinSettleTime = 45 * time.Second
)

// migratedPercent finds the progress in the agent's description of a migration.
var migratedPercent = regexp.MustCompile(`\b(\d{1,2})% done`)

// planPin checks a pin with a dry run by the agent.
func (pl *planner) planPin(
	ctx context.Context, z *v1alpha1.InstanceResize, p *v1alpha1.DatabasePolicy, m inventory.Member,
) ([]v1alpha1.ResizeTargetStatus, *kube.Rejection) {
	in, no := pl.inventory.InstanceOf(p, m)
	if no != nil {
		return nil, no
	}
	x := v1alpha1.ResizeTargetStatus{
		Pod:       m.Pod.Name,
		UID:       string(m.Pod.UID),
		Container: kube.Clip(in.GetContainer()),
		Node:      m.Pod.Spec.NodeName,
		Role:      string(m.Role),
		State:     crdtypes.TargetPending,
	}

	pin := z.Spec.NUMA
	reply, err := requestPin(ctx, pl.agents, z, &x, pin, true)
	switch {
	case err != nil && inventory.Unanswered(err):
		return nil, inventory.AgentRejection(x.Pod, err)
	case err != nil:
		return nil, kube.Reject("Rejected", "the agent cannot %s pod %q: %s", pinVerb(pin), x.Pod, inventory.AgentCause(err))
	case lifecycle.PinPostponed(reply, pin.Node) && !pin.Unpin:
		return nil, kube.Reject(reasonLongMigration, "pod %q: %s; to migrate anyway, set force (--force)", x.Pod, firstReason(reply))
	}

	notes := append([]string{query.DescribePin(pin)}, reply.GetReasons()...)
	if pin.Unpin && inventory.Placement(p) != inventory.PlacementNone {
		notes = append(notes, "its policy then places it again, unless you remove spec.numa")
	}
	x.Message = kube.Clip(strings.Join(notes, "; "))
	z.Status.Soak = nil
	return []v1alpha1.ResizeTargetStatus{x}, nil
}

func pinVerb(pin *v1alpha1.NUMAPin) string {
	if pin.Unpin {
		return "unpin"
	}
	return "pin"
}

func firstReason(reply *agentpb.ApplyReply) string {
	if len(reply.GetReasons()) == 0 {
		return "the agent has not changed its placement"
	}
	return reply.GetReasons()[0]
}

func requestPin(
	ctx context.Context, agents Agents, z *v1alpha1.InstanceResize, x *v1alpha1.ResizeTargetStatus, pin *v1alpha1.NUMAPin, dryRun bool,
) (*agentpb.ApplyReply, error) {
	ctx, cancel := context.WithTimeout(ctx, kube.RequestTimeout)
	defer cancel()

	return agents.Apply(ctx, x.Node, 0, &agentpb.ApplyRequest{
		Uid:      "pin-" + string(z.UID),
		Instance: z.Namespace + "/" + x.Pod + "/" + x.Container,
		PodUid:   x.UID,
		DryRun:   dryRun,
		Force:    pin.Force,
		Desired:  &agentpb.ApplyRequest_Placement{Placement: &agentpb.Placement{Node: pin.Node, AllNodes: pin.Unpin}},
	})
}

// stepPin advances a resize that has spec.numa.
func (r *Reconciler) stepPin(ctx context.Context, z *v1alpha1.InstanceResize) (time.Duration, error) {
	if err := r.recordApprovals(ctx, z); err != nil {
		return 0, err
	}
	if !lifecycle.ResizeInProgress(z) && z.Spec.Abort {
		return 0, r.endPin(ctx, z, crdtypes.TargetPending, lifecycle.ReasonAborted, r.abortedPin(z)+"; nothing was changed")
	}
	if len(z.Status.Targets) != 1 {
		return 0, r.reject(ctx, z, nil, kube.Reject(lifecycle.ReasonForged, "the status was not written by a Mooring controller"))
	}

	x := &z.Status.Targets[0]
	_, no, err := r.observer.targetPod(ctx, z, x)
	switch {
	case err != nil:
		return 0, err
	case no != nil:
		return 0, r.endPin(ctx, z, crdtypes.TargetFailed, no.Reason, no.Message)
	case x.State == crdtypes.TargetPending:
		return r.admitPin(ctx, z)
	}

	s, err := inventory.Connected(r.agents.Status(x.Node))
	if err != nil {
		return r.awaitPin(ctx, z, timeout(z), "its result is unknown: "+fleet.Text(err))
	}
	in := instanceIn(s.Reply, x)

	requested := x.Method != ""
	switch {
	case requested && !in.GetMoving() && in.GetPlacementError() == "" && pinApplied(z.Spec.NUMA, in):
		return 0, r.endPin(ctx, z, crdtypes.TargetVerified, "Verified", placementText(in.GetResources()))
	case z.Spec.Abort:
		return r.abortPin(ctx, z)
	case in.GetMoving() && !z.Spec.NUMA.Unpin:
		return r.followMigration(ctx, z, in.GetPlacementError())
	case requested:
		return r.awaitPin(ctx, z, pinSettleTime, cmp.Or(in.GetPlacementError(), "the agent reports neither the pin nor a migration"))
	}
	return r.applyPin(ctx, z)
}

// pinApplied reports whether an instance's status shows a pin. An unpin is confirmed only by the agent's reply.
func pinApplied(pin *v1alpha1.NUMAPin, in *agentpb.Instance) bool {
	return !pin.Unpin && lifecycle.OnNUMANode(in.GetResources(), pin.Node)
}

// admitPin starts a pin once it has its approval, its change window and its turn.
func (r *Reconciler) admitPin(ctx context.Context, z *v1alpha1.InstanceResize) (time.Duration, error) {
	after := z.DeepCopy()
	r.nextTarget(ctx, after) // a failover may have changed the role that decides on the approval
	x := &after.Status.Targets[0]

	reason, message := r.checkHeld(ctx, after, x)
	after.Status.Next = ""
	if reason == reasonApproval {
		after.Status.Next = x.Pod
	}
	if reason != "" {
		setCondition(after, v1alpha1.ResizeComplete, metav1.ConditionFalse, reason, message)
		return heldInterval, r.status.update(ctx, z, after)
	}

	start := func(ctx context.Context) error {
		x.State = crdtypes.TargetResizing
		x.StartedAt = kube.MicroTime(r.now())
		setCondition(after, v1alpha1.ResizeComplete, metav1.ConditionFalse, reasonRunning,
			fmt.Sprintf("the placement of %q is being changed", x.Pod))
		return r.status.update(ctx, z, after)
	}

	// The cache answers first, which spares the API server during a long wait.
	blocker, err := r.gate.ResizeBlocker(ctx, r.kube, after, 0)
	if blocker == "" && err == nil {
		blocker, err = r.gate.AdmitResize(ctx, after.DeepCopy(), 0, nil, start)
	}

	switch {
	case err != nil:
		return 0, err
	case blocker != "":
		setCondition(after, v1alpha1.ResizeComplete, metav1.ConditionFalse, reasonWaits, blocker)
		return waitInterval, r.status.update(ctx, z, after)
	}
	return r.stepPin(ctx, z)
}

// applyPin sends the request. A short migration finishes before the reply.
func (r *Reconciler) applyPin(ctx context.Context, z *v1alpha1.InstanceResize) (time.Duration, error) {
	pin := z.Spec.NUMA
	reply, err := requestPin(ctx, r.agents, z, &z.Status.Targets[0], pin, false)
	code := status.Code(err)
	interrupted := fleet.Uncertain(err) && (code == codes.DeadlineExceeded || code == codes.Unavailable || code == codes.Canceled)

	switch {
	case interrupted && !pin.Unpin:
		return r.followMigration(ctx, z, "its memory is migrating")
	case interrupted, err != nil && !fleet.Uncertain(err) && inventory.Unanswered(err):
		return r.awaitPin(ctx, z, timeout(z), fleet.Text(err))
	case err != nil:
		return 0, r.endPin(ctx, z, crdtypes.TargetFailed, reasonNotPinned, inventory.AgentCause(err))
	case !pin.Unpin && !lifecycle.OnNUMANode(reply.GetResources(), pin.Node):
		return 0, r.endPin(ctx, z, crdtypes.TargetFailed, reasonNotPinned,
			cmp.Or(strings.Join(reply.GetReasons(), "; "), firstReason(reply)))
	}
	return 0, r.endPin(ctx, z, crdtypes.TargetVerified, "Verified", placementText(reply.GetResources()))
}

// followMigration records the progress of a migration, which has no time limit.
func (r *Reconciler) followMigration(ctx context.Context, z *v1alpha1.InstanceResize, message string) (time.Duration, error) {
	after := z.DeepCopy()
	x := &after.Status.Targets[0]
	x.Method = methodAgent
	x.Message = kube.Clip(cmp.Or(message, x.Message))
	x.FinishedAt = nil

	if match := migratedPercent.FindStringSubmatch(message); match != nil {
		percent, _ := strconv.Atoi(match[1]) // it has two digits at most
		x.Percent = int32(percent)
	}
	return waitInterval, r.status.update(ctx, z, after)
}

// awaitPin fails a pin that has made no progress for some time. FinishedAt records when the progress stopped.
func (r *Reconciler) awaitPin(ctx context.Context, z *v1alpha1.InstanceResize, limit time.Duration, message string) (time.Duration, error) {
	after := z.DeepCopy()
	x := &after.Status.Targets[0]
	x.FinishedAt = cmp.Or(x.FinishedAt, kube.MicroTime(r.now()))
	if r.now().Sub(x.FinishedAt.Time) > limit {
		return 0, r.endPin(ctx, z, crdtypes.TargetFailed, reasonNotPinned, message)
	}
	return waitInterval, r.status.update(ctx, z, after)
}

// abortPin stops a migration. Only an unpin does that, so an earlier pin is not restored.
func (r *Reconciler) abortPin(ctx context.Context, z *v1alpha1.InstanceResize) (time.Duration, error) {
	_, err := requestPin(ctx, r.agents, z, &z.Status.Targets[0], &v1alpha1.NUMAPin{Unpin: true}, false)
	if err != nil {
		return r.awaitPin(ctx, z, timeout(z), "the migration could not be stopped: "+fleet.Text(err))
	}
	return 0, r.endPin(ctx, z, crdtypes.TargetRolledBack, lifecycle.ReasonAborted, r.abortedPin(z)+"; the instance is now unpinned")
}

func (r *Reconciler) abortedPin(z *v1alpha1.InstanceResize) string {
	message := "the request was aborted"
	if who := r.requesters.Aborter(z); who != "" {
		message += " " + requester.By(who)
	}
	return message
}

// endPin writes the final state. A target that is still pending was aborted before it started.
func (r *Reconciler) endPin(ctx context.Context, z *v1alpha1.InstanceResize, state crdtypes.ResizeState, reason, message string) error {
	after := z.DeepCopy()
	st := &after.Status
	st.Next = ""
	for i := range st.Targets {
		x := &st.Targets[i]
		x.State = state
		x.Message = kube.Clip(message)
		x.FinishedAt = kube.MicroTime(r.now())
		if state == crdtypes.TargetVerified {
			x.Method = methodAgent
		}
	}
	st.Progress = progress(st.Targets)

	complete := metav1.ConditionFalse
	switch state {
	case crdtypes.TargetVerified:
		st.Phase = v1alpha1.ResizeDone
		complete = metav1.ConditionTrue
	case crdtypes.TargetFailed:
		st.Phase = v1alpha1.ResizeFailed
	default:
		st.Phase = v1alpha1.ResizeRolledBack
	}
	setCondition(after, v1alpha1.ResizeComplete, complete, reason, message)
	return r.status.update(ctx, z, after)
}

// placementText describes the cpuset that the agent has read back.
func placementText(r *agentpb.Resources) string {
	return fmt.Sprintf("the instance may use CPUs %s and the memory of NUMA nodes %s", cmp.Or(r.GetCpus(), "all"),
		cmp.Or(r.GetMemoryNodes(), "all"))
}
