package resize

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
	"github.com/mooring-dev/mooring/controller/resources/quota"
)

// A server that lacks memory may never start, so growth does not depend on one. Nothing can be read from the
// container's cgroup then, and the target is verified when its next start is certain to have the size.

// planDown sets the container of a target without a server. It returns missing if the resize needs a server.
func (pl *planner) planDown(
	z *v1alpha1.InstanceResize, p *v1alpha1.DatabasePolicy, x *v1alpha1.ResizeTargetStatus, pod *corev1.Pod, missing *kube.Rejection,
) *kube.Rejection {
	c := cmp.Or(kube.Container(pod, x.Container), inventory.ServerContainer(p, pod))
	// The server of a ready pod is about to be found, and a manual resize should monitor it.
	healthy := kube.PodReady(pod) && (c == nil || !kube.OOMKilled(kube.ContainerStatus(pod, c.Name), pl.now()))
	switch {
	case healthy && !lifecycle.UnattendedGrowth(z):
	case c == nil:
		missing.Message += "; to resize it without a server, set spec.container in the policy"
	case z.Spec.Cache == v1alpha1.CacheFollow:
		missing.Message += "; without a server, it can be resized only without its cache"
	default:
		x.Container = c.Name
		x.Down = true
		return nil
	}
	return missing
}

// expectsRestarts reports whether a target's resize continues after a restart, because the size is the remedy.
func expectsRestarts(z *v1alpha1.InstanceResize, x *v1alpha1.ResizeTargetStatus) bool {
	return x.Down || lifecycle.UnattendedGrowth(z)
}

// startTimeout extends the timeout of a restore without a server. The kubelet confirms no resize while it attaches
// volumes or pulls an image, and after a rollback the server would start with its template's size.
func startTimeout(z *v1alpha1.InstanceResize, x *v1alpha1.ResizeTargetStatus) time.Duration {
	if lifecycle.Restores(z) && x.Down || lifecycle.ReappliesAtStart(z) {
		return 15 * time.Minute
	}
	return 0
}

// withoutServer reports whether a target has no server now, and is resized regardless.
func (ob *observer) withoutServer(z *v1alpha1.InstanceResize, x *v1alpha1.ResizeTargetStatus, pod *corev1.Pod) bool {
	ended := restarted(x, pod) != "" || kube.Stopped(kube.ContainerStatus(pod, x.Container))
	return (expectsRestarts(z, x) || isRollingBack(*x) && ended) && ob.inventory.ServerAbsent(pod)
}

// setStartSize sends a StartSize request. It returns the limits that the agent had saved for the container.
func (ac *actuator) setStartSize(
	ctx context.Context, z *v1alpha1.InstanceResize, x *v1alpha1.ResizeTargetStatus, pod *corev1.Pod,
	want *v1alpha1.ResizeResources, dryRun bool,
) (*agentpb.Resources, error) {
	total := corev1.ResourceList{}
	requests := map[corev1.ResourceName]int64{}
	for name := range resourceList(want) {
		request, limit := quota.PodTotal(resized(pod, x, want), name)
		total[name] = quantity(name, limit)
		requests[name] = request
	}

	spec := cmp.Or(kube.Container(pod, x.Container), &corev1.Container{}).Resources.Limits
	reply, err := ac.agents.Apply(ctx, x.Node, 0, &agentpb.ApplyRequest{
		Uid: string(z.UID), Instance: z.Namespace + "/" + x.Pod + "/" + x.Container, PodUid: x.UID, DryRun: dryRun,
		GivesBack: isRollingBack(*x), AboveRed: z.Spec.AboveRed && !ac.capacity.forbidsAboveRed(ctx, x.Node),
		BypassKubelet: x.Method == methodAgent,
		Desired: &agentpb.ApplyRequest_StartSize{StartSize: &agentpb.StartSize{
			From: sizeToPB(sizeFrom(spec)), To: sizeToPB(want), Pod: sizeToPB(sizeFrom(total)),
			PodCpuRequest: requests[corev1.ResourceCPU],
		}},
	})
	return reply.GetResources(), err
}

// raisePod has the agent raise the pod's cgroup if the kubelet may have granted a size between two containers.
func (ac *actuator) raisePod(
	ctx context.Context, z *v1alpha1.InstanceResize, x *v1alpha1.ResizeTargetStatus, pod *corev1.Pod, want *v1alpha1.ResizeResources,
) {
	starting := x.Down || lifecycle.Restores(z) || restarted(x, pod) != ""
	if x.Method != methodKubelet || !starting || !hasLimits(pod, x.Container, want) {
		return
	}
	if _, err := ac.setStartSize(ctx, z, x, pod, want, false); err != nil {
		ac.log.Warn("the pod's cgroup may still have its previous limits", "component", "resize", "pod", x.Pod, "err", err)
	}
}

// Expedite sends the memory of a restore that has passed its dry run to the agent. The resize repeats this and handles
// errors, but only after some twenty API requests, during which a small server can already reach its limit.
func (r *Reconciler) Expedite(ctx context.Context, z *v1alpha1.InstanceResize, cached *corev1.Pod, container string) {
	if !lifecycle.Restores(z) || z.Spec.Resources.Memory == nil {
		return
	}

	// An agent that writes the limits would report this size as the one before the resize.
	agent := r.inventory.AgentOf(cached).Reply
	p, err := policyOf(ctx, r.kube, z)
	if err != nil || agent.GetLimitsWriter() != methodKubelet || inventory.WriterOf(p, cached, agent).Agent {
		return
	}

	x := &v1alpha1.ResizeTargetStatus{Pod: cached.Name, UID: string(cached.UID), Node: cached.Spec.NodeName, Container: container}
	if pod, _, _ := r.observer.targetPod(ctx, z, x); pod != nil {
		_, _ = r.actuator.setStartSize(ctx, z, x, pod, &z.Spec.Resources, false)
	}
}

// applyWithoutServer is applyLimits for a target without a server, once the kubelet has the request.
func (ac *actuator) applyWithoutServer(
	ctx context.Context, z *v1alpha1.InstanceResize, x *v1alpha1.ResizeTargetStatus, pod *corev1.Pod, want *v1alpha1.ResizeResources,
) (done bool, message, final string) {
	if _, err := ac.setStartSize(ctx, z, x, pod, want, false); inventory.Unanswered(err) {
		return false, causeOf(err), ""
	} else if err != nil {
		return false, causeOf(err), cmp.Or(capacityReason(err), "Rejected")
	}

	x.Asked = want
	if x.Method == methodKubelet {
		granted, message, infeasible := actuated(pod, x.Container, want, x.StartedAt.Time)
		if s := kube.ContainerStatus(pod, x.Container); s != nil && s.Resources == nil { // it has never started
			seen := pod.Status.ObservedGeneration // 0 before Kubernetes 1.34
			granted = kube.PendingResize(pod) == nil && (seen == 0 || seen >= pod.Generation)
		}
		if infeasible {
			return false, message, corev1.PodReasonInfeasible
		} else if !granted {
			return false, message, ""
		}
	}
	return true, "no server is running; the container gets " + sizeText(want), ""
}

// completionMessage describes a resize whose targets are all verified, or were already larger.
func completionMessage(z *v1alpha1.InstanceResize) string {
	targets := z.Status.Targets
	how := ", verified in their cgroups"
	warning := ""
	if slices.ContainsFunc(targets, isSkipped) {
		how = " or a larger one"
	}

	for i := range targets {
		if targets[i].Down {
			how = "; check that the servers that were down have started"
		}
		warning = cmp.Or(warning, targets[i].Warning)
	}
	return strings.TrimSuffix(fmt.Sprintf("all %d instances have the new size%s; %s", len(targets), how, warning), "; ")
}
