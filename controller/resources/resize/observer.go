package resize

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

const (
	// reasonRestarted means that a container restarted during the resize.
	reasonRestarted = "Restarted"
	// reasonReplaced means that a pod was deleted or recreated.
	reasonReplaced = "PodReplaced"
	// agentLag is how long an agent's status may take to show a limit that it wrote.
	agentLag = 5 * time.Second
)

// observer reads the current state of a target from the API server and its agent.
type observer struct {
	kube      *kube.Client
	agents    Agents
	inventory *inventory.Inventory
}

// targetPod reads a target's pod, and returns a rejection if the pod was deleted or recreated. It reads
// from the API server, because cached pods omit their containers.
func (ob *observer) targetPod(
	ctx context.Context, z *v1alpha1.InstanceResize, x *v1alpha1.ResizeTargetStatus,
) (*corev1.Pod, *kube.Rejection, error) {
	ctx, cancel := context.WithTimeout(ctx, kube.RequestTimeout)
	defer cancel()
	var pod corev1.Pod
	err := ob.kube.Live.Get(ctx, types.NamespacedName{Namespace: z.Namespace, Name: x.Pod}, &pod)
	switch {
	case apierrors.IsNotFound(err):
		return nil, kube.Reject(reasonReplaced, "pod %q no longer exists", x.Pod), nil
	case err != nil:
		return nil, nil, fmt.Errorf("read pod %q: %w", x.Pod, err)
	case string(pod.UID) != x.UID:
		return nil, kube.Reject(reasonReplaced, "pod %q was recreated after the resize started", x.Pod), nil
	}
	return &pod, nil, nil
}

// unchangedPod reads a target's pod. It returns a rejection if the pod was replaced or its limits were
// changed outside this resize. Except during a rollback, it also rejects a restarted container.
func (ob *observer) unchangedPod(
	ctx context.Context, z *v1alpha1.InstanceResize, x *v1alpha1.ResizeTargetStatus,
) (*corev1.Pod, *kube.Rejection, error) {
	pod, no, err := ob.targetPod(ctx, z, x)
	if no != nil || err != nil {
		return nil, no, err
	}
	// Stopping before the kubelet has granted a request would leave it in the pod.
	if why := restarted(x, pod); why != "" && !isRollingBack(*x) && !expectsRestarts(z, x) &&
		!ungranted(x, pod, &z.Spec.Resources) {
		return pod, kube.Reject(reasonRestarted, "%s", why), nil
	}
	return pod, ob.compare(x, pod, &z.Spec.Resources), nil
}

// hasOriginalSize reports whether a target's pod still exists and, as far as is known, has the size recorded in From.
func (ob *observer) hasOriginalSize(ctx context.Context, z *v1alpha1.InstanceResize, x *v1alpha1.ResizeTargetStatus) (bool, error) {
	pod, no, err := ob.targetPod(ctx, z, x)
	if no != nil || err != nil {
		return false, err
	}
	has, no := ob.sizeNow(x, pod, &z.Spec.Resources)
	return no == nil && (has == nil || equalSize(has, x.From)), nil
}

// compare detects limits that were changed outside this resize. A target must have the last requested
// size or the size of the next step. The second case means that a request succeeded but was not
// recorded, so compare updates x.Asked.
func (ob *observer) compare(x *v1alpha1.ResizeTargetStatus, pod *corev1.Pod, want *v1alpha1.ResizeResources) *kube.Rejection {
	has, no := ob.sizeNow(x, pod, want)
	if no != nil {
		return no
	}
	if x.Asked == nil {
		x.Asked = cmp.Or(has, x.From) // a stored status can lack it
	}

	switch to := due(x, want); {
	case has == nil || equalSize(has, x.Asked):
	case equalSize(has, to), x.State == crdtypes.TargetRollingBack && equalSize(has, nextSize(x.Asked, want, x.MemoryStepPercent)):
		x.Asked = has
		return nil
	case x.Method == methodAgent && ob.containerReplaced(x, pod) && hasLimits(pod, x.Container, has):
		return nil // the runtime restarted the container with the limits in the pod's spec
	default:
		return changed(x, "the pod has "+sizeText(has))
	}

	if kernel := ob.kernelSize(x); x.State == crdtypes.TargetSoaking && kernel != nil && !inKernel(kernel, x.Asked) {
		return changed(x, "it has "+kernelText(kernel))
	}
	return nil
}

func changed(x *v1alpha1.ResizeTargetStatus, has string) *kube.Rejection {
	return kube.Reject("Changed", "the limits of pod %q were changed outside this resize: %s was requested, but %s", x.Pod,
		sizeText(x.Asked), has)
}

// sizeNow returns a target's current size, or nil if it is unknown. The size comes from the pod's spec,
// or from the cgroup if the agent writes the limits.
func (ob *observer) sizeNow(
	x *v1alpha1.ResizeTargetStatus, pod *corev1.Pod, want *v1alpha1.ResizeResources,
) (*v1alpha1.ResizeResources, *kube.Rejection) {
	has, no := sizeOf(pod, x.Container, want)
	if no != nil || x.Method != methodAgent {
		return has, no
	}
	kernel := ob.kernelSize(x)
	if kernel == nil || x.Down { // each new container starts with the limits of the spec
		return nil, nil
	}
	return effectiveSize(kernel, has, want, x.From, x.Asked), nil
}

// kernelSize returns a target's cgroup limits, or nil until its agent has reported current ones.
func (ob *observer) kernelSize(x *v1alpha1.ResizeTargetStatus) *agentpb.Resources {
	s, err := inventory.Connected(ob.agents.Status(x.Node))
	if err != nil {
		return nil
	}
	in := instanceIn(s.Reply, x)
	if in.GetError() != "" || x.StartedAt != nil && s.At.Sub(x.StartedAt.Time) < agentLag {
		return nil
	}
	return in.GetResources()
}

// readBack reports whether a target's cgroup limits equal want, and describes the current limits.
func (ob *observer) readBack(x *v1alpha1.ResizeTargetStatus, want *v1alpha1.ResizeResources) (bool, string) {
	s, err := ob.agents.Status(x.Node)
	if s.Reply == nil {
		return false, "waiting for the agent: " + err.Error()
	}
	in := instanceIn(s.Reply, x)
	if in == nil {
		return false, fmt.Sprintf("the agent on node %q has not found an instance in the pod", x.Node)
	}
	got := in.GetResources()
	return got != nil && inKernel(got, want), kernelText(got)
}

func instanceIn(s *agentpb.StatusReply, x *v1alpha1.ResizeTargetStatus) *agentpb.Instance {
	for _, in := range s.GetInstances() {
		if in.GetPodUid() == x.UID && in.GetContainer() == x.Container {
			return in
		}
	}
	return nil
}

// actuated reports whether the kubelet has applied a size. If not, message gives the reason, and final
// is true if the kubelet will not retry.
func actuated(pod *corev1.Pod, container string, want *v1alpha1.ResizeResources, since time.Time) (done bool, message string, final bool) {
	for _, c := range pod.Status.Conditions {
		if c.Status != corev1.ConditionTrue || c.Type != corev1.PodResizePending && c.Type != corev1.PodResizeInProgress {
			continue
		}
		// A condition from an earlier resize remains until the kubelet has processed this one.
		if c.ObservedGeneration != 0 && c.ObservedGeneration < pod.Generation ||
			c.ObservedGeneration == 0 && c.LastTransitionTime.Add(time.Second).Before(since) {
			continue
		}

		message = strings.TrimSuffix(fmt.Sprintf("kubelet: %s %s: %s", c.Type, c.Reason, c.Message), ": ")
		if c.Reason == corev1.PodReasonInfeasible {
			return false, message, true
		}
	}

	s := kube.ContainerStatus(pod, container)
	if message == "" && s != nil && s.Resources != nil && reported(s.Resources.Limits, want) {
		return true, "", false
	}
	if message == "" {
		message = "waiting for the kubelet"
	}
	return false, message, false
}

// lacksObservedGeneration reports whether the kubelet's conditions have no generation, as before Kubernetes 1.34.
func lacksObservedGeneration(pod *corev1.Pod) bool {
	return slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodResizePending && c.ObservedGeneration == 0
	})
}

// restarted describes a restart of a target's container since its resize started, or returns "".
func restarted(x *v1alpha1.ResizeTargetStatus, pod *corev1.Pod) string {
	s := kube.ContainerStatus(pod, x.Container)
	if s == nil || s.RestartCount <= x.Restarts {
		return ""
	}
	why := ""
	if t := s.LastTerminationState.Terminated; t != nil && t.Reason != "" {
		why = " (" + t.Reason + ")"
	}
	return fmt.Sprintf("container %q of pod %q restarted during the resize%s", x.Container, x.Pod, why)
}

// containerReplaced reports whether a target's container has restarted. It also checks the agent's
// status, which shows a new container earlier than the pod's status does.
func (ob *observer) containerReplaced(x *v1alpha1.ResizeTargetStatus, pod *corev1.Pod) bool {
	if restarted(x, pod) != "" {
		return true
	}
	s, err := inventory.Connected(ob.agents.Status(x.Node))
	if err != nil {
		return false // readBack waits for the agent
	}
	found := instanceIn(s.Reply, x).GetContainerId()
	told := kube.ContainerStatus(pod, x.Container)
	return found != "" && told != nil && told.ContainerID != "" && !kube.SameContainer(told.ContainerID, found)
}

// hasNoUpstream reports whether a target is its shard's primary, or has no role and no other member to follow.
func (ob *observer) hasNoUpstream(ctx context.Context, z *v1alpha1.InstanceResize, x *v1alpha1.ResizeTargetStatus) bool {
	_, members, _, _ := ob.inventory.AcceptedPolicy(ctx, z.Namespace, z.Spec.Target.Policy) // no policy, no evidence
	i := slices.IndexFunc(members, func(m inventory.Member) bool { return string(m.Pod.UID) == x.UID })
	if i < 0 || members[i].MultiPrimary {
		return false
	}
	role := cmp.Or(members[i].ReportedRole, members[i].Role)
	return role == v1alpha1.Primary || role == "" && len(members[i].Copies(members)) == 1
}

// killedSince returns the index of a shrunk target that restarted after it was verified, or -1. The
// smaller size may have caused the restart.
func (ob *observer) killedSince(ctx context.Context, z *v1alpha1.InstanceResize) (int, string, error) {
	if lifecycle.RollingBack(z) {
		return -1, "", nil // the rollback will reach such a target anyway
	}

	for i := range z.Status.Targets {
		x := &z.Status.Targets[i]
		if x.State != crdtypes.TargetVerified || !smaller(x.From, &z.Spec.Resources) || !ob.wasDown(ctx, z, x) {
			continue
		}

		pod, no, err := ob.targetPod(ctx, z, x)
		if err != nil {
			return -1, "", err
		}
		if no != nil {
			continue
		}
		if why := restarted(x, pod); why != "" {
			return i, why, nil
		}
	}
	return -1, "", nil
}

// wasDown reports whether a target's pod may have been unready since its resize finished. It reads the
// cache, which saves a request to the API server for each healthy target.
func (ob *observer) wasDown(ctx context.Context, z *v1alpha1.InstanceResize, x *v1alpha1.ResizeTargetStatus) bool {
	var pod corev1.Pod
	if err := ob.kube.Get(ctx, types.NamespacedName{Namespace: z.Namespace, Name: x.Pod},
		&pod); err != nil || !kube.PodReady(&pod) || x.FinishedAt == nil {
		return true
	}

	for _, c := range pod.Status.Conditions {
		// The timestamp comes from the node's clock, which may be behind.
		if c.Type == corev1.PodReady && c.LastTransitionTime.After(x.FinishedAt.Add(-time.Minute)) {
			return true
		}
	}
	return false
}
