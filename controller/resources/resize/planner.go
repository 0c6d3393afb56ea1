package resize

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/agent/api/guard"
	"github.com/mooring-dev/mooring/agent/api/operators"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

// planner resolves the targets of a resize and checks each with a dry run.
type planner struct {
	kube      *kube.Client
	agents    Agents
	inventory *inventory.Inventory
	observer  *observer
	actuator  *actuator
	capacity  *capacity
	now       func() time.Time
}

// plan selects and checks the targets, and copies the policy's defaults to the status of z. If some
// targets are rejected, it still returns all targets, each with its own result.
func (pl *planner) plan(ctx context.Context, z *v1alpha1.InstanceResize) ([]v1alpha1.ResizeTargetStatus, *kube.Rejection, error) {
	if d, err := z.Spec.Timeout.Parse(); err != nil || d < 0 {
		return nil, kube.Reject("InvalidTimeout", "the timeout %q must be between 1s and 24h", z.Spec.Timeout), nil
	}

	t := &z.Spec.Target
	p, own, no, err := pl.inventory.AcceptedPolicy(ctx, z.Namespace, t.Policy)
	if no != nil || err != nil {
		return nil, no, err
	}
	if no := inventory.CheckRolesKnown(p, own, t.Role); no != nil {
		return nil, no, nil
	}

	z.Status.Soak = z.Spec.Soak
	z.Status.Approval = z.Spec.Approval
	z.Status.FourEyes = false
	if d := p.Spec.Resize; d != nil && !lifecycle.AutomaticGrowth(z) {
		if z.Spec.Soak == nil && !lifecycle.Restores(z) {
			z.Status.Soak = d.Soak
		}
		if strictness(d.Approval) > strictness(z.Spec.Approval) {
			z.Status.Approval = d.Approval
		}
	}

	requireFourEyes(z, p)
	var fit []inventory.Member
	for _, m := range own {
		if inventory.InTarget(m, t.Cluster, t.Role, t.Pods) {
			fit = append(fit, m)
		}
	}
	if no := inventory.CheckNamedPods(t.Pods, fit, p); no != nil {
		return nil, no, nil
	}

	switch n := len(fit); {
	case n == 0:
		return nil, inventory.NoMatch(p, own, t.Role), nil
	case n > v1alpha1.MaxTargets:
		return nil, kube.Reject("TooMany", "%d instances match, but a resize supports at most %d", n, v1alpha1.MaxTargets), nil
	}

	uncertainRoles := inventory.CheckResizeRoles(p, z, own, fit)
	if lifecycle.AutomaticGrowth(z) {
		no = checkAutomaticGrowth(z, p)
	} else if inventory.DependsOnRoles(z) {
		no = uncertainRoles
	}
	if no != nil {
		return nil, no, nil
	}

	if z.Spec.NUMA != nil {
		targets, no := pl.planPin(ctx, z, p, fit[0])
		return targets, no, nil
	}

	slices.SortFunc(fit, func(a, b inventory.Member) int {
		return cmp.Or(cmp.Compare(inventory.RoleOrder(a.Role), inventory.RoleOrder(b.Role)), cmp.Compare(a.Pod.Name, b.Pod.Name))
	})
	vpas, err := listVPAs(ctx, pl.kube.Live, z.Namespace)
	if err != nil {
		return nil, kube.RejectTransient("NotChecked", "%s", err), nil
	}

	targets := make([]v1alpha1.ResizeTargetStatus, len(fit))
	refusals := make([]*kube.Rejection, len(fit))
	kube.Parallelize(len(fit), func(i int) { targets[i], refusals[i] = pl.planTarget(ctx, z, p, fit[i], vpas) })
	for i, no := range refusals {
		if no != nil {
			m := fit[i]
			targets[i] = v1alpha1.ResizeTargetStatus{
				Pod:     m.Pod.Name,
				UID:     string(m.Pod.UID),
				Node:    m.Pod.Spec.NodeName,
				Role:    string(m.Role),
				State:   crdtypes.TargetRefused,
				Message: kube.Clip(no.Message),
			}
		}
	}

	if uncertainRoles != nil && anyShrinks(z, targets) {
		return nil, uncertainRoles, nil
	}

	skipFailed(z, fit, targets, refusals)
	warnOfOwners(z, p, fit, targets)
	if no := mergeRejections(refusals); no != nil {
		return targets, no, nil
	}
	if no := pl.capacity.checkRequests(ctx, z.Namespace, targets, &z.Spec.Resources); no != nil {
		return targets, no, nil
	}

	planned := z.DeepCopy()
	planned.Status.Targets = targets
	return targets, checkQuota(ctx, pl.kube.Current(), pl.agents.Status, planned), nil
}

// requireFourEyes raises the approvals of a resize to what the policy's fourEyes needs.
func requireFourEyes(z *v1alpha1.InstanceResize, p *v1alpha1.DatabasePolicy) {
	d := p.Spec.Resize
	if d == nil || !d.FourEyes || lifecycle.AutomaticGrowth(z) {
		return
	}
	z.Status.FourEyes = true
	if d.Approval != v1alpha1.ApprovalPrimary {
		z.Status.Approval = v1alpha1.ApprovalEach
	} else if z.Status.Approval != v1alpha1.ApprovalEach {
		z.Status.Approval = v1alpha1.ApprovalPrimary
	}
}

// strictness orders approval modes by how many instances they apply to.
func strictness(a v1alpha1.ResizeApproval) int {
	return slices.Index([]v1alpha1.ResizeApproval{v1alpha1.ApprovalNone, v1alpha1.ApprovalPrimary, v1alpha1.ApprovalEach}, a)
}

// mergeRejections combines the targets' rejections into one, which is transient only if all of them are
// transient.
func mergeRejections(all []*kube.Rejection) *kube.Rejection {
	all = slices.DeleteFunc(slices.Clone(all), func(no *kube.Rejection) bool { return no == nil })
	if len(all) == 0 {
		return nil
	}
	whole := *all[max(0, slices.IndexFunc(all, func(no *kube.Rejection) bool { return !no.Transient }))]
	var detail []string
	for _, no := range all {
		detail = append(detail, no.Message)
	}
	whole.Message = strings.Join(kube.ClipList(detail, 8), "; ")
	return &whole
}

// planTarget checks one target with a dry run by the API server or the agent.
func (pl *planner) planTarget(
	ctx context.Context, z *v1alpha1.InstanceResize, p *v1alpha1.DatabasePolicy, m inventory.Member, vpas *vpaList,
) (v1alpha1.ResizeTargetStatus, *kube.Rejection) {
	none := v1alpha1.ResizeTargetStatus{}
	in, missing := pl.inventory.InstanceOf(p, m)
	if pl.inventory.ServerAbsent(m.Pod) {
		missing = cmp.Or(missing, kube.RejectTransient("Unresolved", "no server is running in pod %q", m.Pod.Name))
	} else if missing != nil {
		return none, missing
	}
	if s := in.GetShared(); s != "" {
		return none, kube.Reject("Shared", "pod %q does not have its own cgroup: %s", m.Pod.Name, s)
	}
	x := v1alpha1.ResizeTargetStatus{
		Pod: m.Pod.Name, UID: string(m.Pod.UID), Container: kube.Clip(in.GetContainer()), Node: m.Pod.Spec.NodeName,
		Role: string(m.Role), State: crdtypes.TargetPending, Method: methodKubelet,
		OwnerUID: ownerUID(m.Pod), Revision: operators.Revision(m.Pod),
	}
	ctx, cancel := context.WithTimeout(ctx, kube.RequestTimeout)
	defer cancel()
	pod, no, err := pl.observer.targetPod(ctx, z, &x)
	if err != nil {
		return none, kube.RejectTransient("NotChecked", "could not check whether pod %q can be resized: %s", m.Pod.Name, err)
	}
	if no != nil {
		no.Transient = true // nothing has started, and the cache may be stale
		return none, no
	}
	if missing != nil {
		if no := pl.planDown(z, p, &x, pod, missing); no != nil {
			return none, no
		}
	}
	if no := checkPodLevel(pod, &z.Spec.Resources); no != nil {
		return none, no
	}
	from, no := sizeOf(pod, x.Container, &z.Spec.Resources)
	if no != nil {
		return none, no
	}
	if no := checkCacheOwner(z, pod, from); no != nil {
		return none, no
	}
	x.From = from
	if d := p.Spec.Resize; d != nil && d.ScaleRequests {
		x.Requests = lowRequests(kube.Container(pod, x.Container), from)
	}
	if no := resizable(pod, &x, &z.Spec.Resources); no != nil {
		return none, no
	}
	if no := withoutCPUQuota(m.Pod.Name, pl.observer.kernelSize(&x), &z.Spec.Resources); no != nil {
		return none, no
	}
	if no := pl.chooseMethod(ctx, z, p, &x, pod); no != nil {
		return none, no
	}
	if no := vpas.check(ctx, z, &x, pod); no != nil {
		return none, no
	}
	if no := pl.checkOnNode(ctx, z, &x, pod); no != nil {
		return none, no
	}
	if !smaller(x.From, &z.Spec.Resources) {
		x.Down = x.Down || kube.CrashLoops(pod, x.Container, pl.now())
	} else if x.Down {
		missing.Message += "; without a server, it can only grow"
		return none, missing
	}
	detail, err := pl.actuator.dryRunFit(ctx, z, &x, state.Engine(p.Spec.Engine))
	if err != nil {
		return none, rejected(m.Pod.Name, err)
	}
	if no := checkStillGrows(z, x.Pod, x.From); no != nil {
		return none, no
	}

	x.Guards, no = pl.soakLimits(ctx, z, &x)
	if no != nil {
		return none, no
	}

	x.Message = "from " + sizeText(x.From) + " to " + sizeText(&z.Spec.Resources)
	if n := len(stepsTo(x.From, &z.Spec.Resources, x.MemoryStepPercent)); n > 1 {
		x.Message += fmt.Sprintf(" in %d steps", n)
	}
	if detail != "" {
		x.Message += ": " + detail
	}
	warnings := append(unused(z, in.Instance, pod), unreserved(kube.Container(pod, x.Container), &x, &z.Spec.Resources))
	warnings = append(warnings, pl.lostOnRecreation(z, p, &x, pod), lostOnReboot(&x, pod, &z.Spec.Resources))
	x.Warning = kube.Clip(strings.Join(slices.DeleteFunc(warnings, func(w string) bool { return w == "" }), "; "))
	if x.Warning != "" {
		x.Message += "; " + x.Warning
	}
	x.Message = kube.Clip(x.Message + mayWait(&x, pod, &z.Spec.Resources))
	return x, nil
}

// chooseMethod determines which component writes a target's limits. For the kubelet, it includes the API server's dry run.
func (pl *planner) chooseMethod(
	ctx context.Context, z *v1alpha1.InstanceResize, p *v1alpha1.DatabasePolicy, x *v1alpha1.ResizeTargetStatus, pod *corev1.Pod,
) *kube.Rejection {
	want := &z.Spec.Resources
	agent := pl.inventory.AgentOf(pod).Reply
	writer := inventory.WriterOf(p, pod, agent)
	var err error
	// An old kubelet can resize with a feature gate. The API server knows that, but only for a running container.
	if !writer.Agent || !x.Down && !writer.ByPolicy {
		err = pl.actuator.patchLimits(ctx, pod, x, want, false, true)
		writer.Agent = notServed(err) || kubeletTooOld(err)
	}

	if err != nil && !writer.Agent && rejected(x.Pod, err).Transient {
		return rejected(x.Pod, err) // the writer is still unknown
	}
	if no := writer.Check(acceptedRisks(z)...); no != nil {
		return no
	}

	x.ObservedOwner = observedOwner(writer)
	switch {
	case writer.Agent:
		x.Method = methodAgent
		x.Requests = nil
		return nil
	case err != nil:
		return rejected(x.Pod, err)
	}
	return checkStaticManagers(agent, pod, x.From, want)
}

// checkOnNode checks a target's size with its agent.
func (pl *planner) checkOnNode(
	ctx context.Context, z *v1alpha1.InstanceResize, x *v1alpha1.ResizeTargetStatus, pod *corev1.Pod,
) (no *kube.Rejection) {
	want := &z.Spec.Resources
	var err error
	var now *agentpb.Resources
	switch {
	case x.Down:
		now, err = pl.actuator.setStartSize(ctx, z, x, pod, want, true)
	case x.Method == methodKubelet:
		return pl.capacity.check(ctx, z, x, want)
	default:
		now, err = pl.actuator.applyByAgent(ctx, z, x, want, true)
		if temporary(err) {
			now = pl.observer.kernelSize(x)
			err = nil
		}
	}

	if err != nil {
		return cmp.Or(pl.capacity.rejection(ctx, z.Namespace, x, want, err), rejected(x.Pod, err))
	}
	if x.Method == methodAgent {
		no = resizable(pod, x, want) // an agent cannot scale requests
		x.From = effectiveSize(now, x.From)
	}
	return no
}

// rejected converts a dry run's error to a rejection. It distinguishes a denied request from a failure
// to reach the agent or the API server.
func rejected(pod string, err error) *kube.Rejection {
	var unsent *fleet.Error
	var answer apierrors.APIStatus
	switch {
	case errors.Is(err, errUnrequested):
		return kube.Reject("UnrequestedChange", "pod %q cannot be resized: %s", pod, err)
	case errors.As(err, &unsent):
		return inventory.AgentRejection(pod, err)
	case reasonOf(err) == agentpb.Rejection_WOULD_EVICT:
		return kube.Reject("WouldEvict", "pod %q: %s; to allow that, set spec.autoscale.evictKeys", pod, causeOf(err))
	case reasonOf(err) == agentpb.Rejection_UNKNOWN_CACHE:
		return kube.Reject(string(v1alpha1.RiskUnknownCache), "pod %q: %s; check the login in spec.probe of the policy, or %s",
			pod, causeOf(err), acceptCacheAdvice)
	case errors.Is(err, errCacheUnchecked):
		return kube.Reject(string(v1alpha1.RiskUnknownCache), "pod %q: %s; upgrade it, or %s", pod, err, acceptCacheAdvice)
	case reasonOf(err) == agentpb.Rejection_UNSUPPORTED:
		return kube.Reject("Rejected", "the agent of pod %q is too old for this resize: upgrade it", pod)
	case errors.As(err, &answer) && answer.Status().Code < 500 && answer.Status().Code != 429,
		status.Code(err) != codes.Unknown && !fleet.Uncertain(err):
		return kube.Reject("Rejected", "pod %q cannot be resized: %s", pod, inventory.AgentCause(err))
	}
	return kube.RejectTransient("NotChecked", "could not check whether pod %q can be resized: %s", pod, fleet.Text(err))
}

// resizable rejects a change that would restart the container or could not be rolled back.
func resizable(pod *corev1.Pod, x *v1alpha1.ResizeTargetStatus, want *v1alpha1.ResizeResources) *kube.Rejection {
	c := kube.Container(pod, x.Container)
	limits := resourceList(x.From)
	for name, new := range resourceList(want) {
		if new.Sign() <= 0 {
			return kube.Reject("InvalidSize", "the new %s limit %s must be greater than 0", name, new.String())
		}

		for _, p := range c.ResizePolicy {
			if p.ResourceName == name && p.RestartPolicy == corev1.RestartContainer {
				return kube.Reject("WouldRestart",
					"container %q of pod %q restarts when its %s changes (resizePolicy RestartContainer): set NotRequired in the pod template", x.Container, pod.Name, name)
			}
		}

		request, has := c.Resources.Requests[name]
		old := limits[name]
		// The original request is not recorded, so a rollback could not restore a request that was
		// lowered to fit the limit.
		if has && x.Requests == nil && request.Cmp(old) != 0 && request.Cmp(new) >= 0 {
			return kube.Reject("BelowRequest",
				"the new %s limit %s of pod %q must be greater than the request of %s: a resize changes a request only if it equals the limit, or with spec.resize.scaleRequests in the policy", name, new.String(), pod.Name, request.String())
		}
	}
	return nil
}

// checkPodLevel rejects a resource that is also set for the pod as a whole. A pod's limit would cap the container's
// new one, and its request would not follow.
func checkPodLevel(pod *corev1.Pod, want *v1alpha1.ResizeResources) *kube.Rejection {
	own := cmp.Or(pod.Spec.Resources, &corev1.ResourceRequirements{})
	for _, name := range resizedResources {
		_, changes := resourceList(want)[name]
		_, set := merged(own.Requests, own.Limits)[name]
		if changes && set {
			return kube.Reject("PodLevelResources", "pod %q sets %s at the pod level (spec.resources), but Mooring "+
				"resizes only containers: move it to the containers in the pod template", pod.Name, name)
		}
	}
	return nil
}

// withoutCPUQuota rejects a CPU resize of a container whose CPU limit is not enforced by a quota. Such a resize could
// be neither verified nor rolled back. kernel is nil if the cgroup's limits are unknown.
func withoutCPUQuota(pod string, kernel *agentpb.Resources, want *v1alpha1.ResizeResources) *kube.Rejection {
	if want.CPU == nil || kernel == nil || kernel.GetCpuMillicores() > 0 {
		return nil
	}
	return kube.Reject("NoCPUQuota", "pod %q has a CPU limit, but its cgroup has no CPU quota: the pod has exclusive CPUs, or "+
		"its kubelet sets cpuCFSQuota: false. Resize only its memory, or change the CPU limit in the pod template", pod)
}

// mayWait warns that the rollback of a shrunk Guaranteed pod may have to wait.
func mayWait(x *v1alpha1.ResizeTargetStatus, pod *corev1.Pod, want *v1alpha1.ResizeResources) string {
	if x.Method != methodKubelet || pod.Status.QOSClass != corev1.PodQOSGuaranteed || !smaller(x.From, want) {
		return ""
	}
	return "; the pod is Guaranteed, so other pods can use the released resources immediately, and a rollback must wait until the node has capacity"
}

// soakLimits computes a target's guard limits from its measurements before the resize.
func (pl *planner) soakLimits(
	ctx context.Context, z *v1alpha1.InstanceResize, x *v1alpha1.ResizeTargetStatus,
) ([]crdtypes.GuardStatus, *kube.Rejection) {
	plan := soakPlan(z, x)
	if !plan.Monitored() {
		return nil, nil
	}
	if plan.Soak != nil {
		if slices.ContainsFunc(plan.Soak.Limits, func(g crdtypes.GuardLimit) bool { return g.OnNetwork() }) {
			return nil, kube.Reject("InvalidGuard", "network limits are available only in experiments: remove them from the soak")
		}
		if d, err := plan.Duration(); err != nil || d <= 0 {
			return nil, kube.Reject("InvalidSoak", "the soak duration %q must be between 30s and 24h", plan.Soak.Duration)
		}
	}

	plan.NoUpstream = pl.observer.hasNoUpstream(ctx, z, x)
	now := pl.now()
	instance := z.Namespace + "/" + x.Pod + "/" + x.Container
	m := pl.inventory.History(ctx, x.Node, instance, now.Add(-guard.Baseline), now)
	guards, err := plan.Guards(m.Steps, now)
	var violation *guard.BaselineViolation
	switch {
	case errors.Is(err, guard.ErrNoBaseline):
		why := cmp.Or(m.Missing, "the agent has no measurements from the last minute, or its clock is incorrect")
		return nil, kube.RejectTransient("NotMeasured", "a guard has no measurements for pod %q: %s", x.Pod, why)
	case errors.As(err, &violation):
		no := kube.Reject(lifecycle.ReasonNotSteady, "pod %q already violates a guard at its current size: %s", x.Pod, violation.Message)
		if violation.Default {
			no.Message += "; to shrink an instance that is already throttled, specify a soak with limits that allow it"
		}
		return nil, no
	case err != nil:
		return nil, kube.Reject("NotMeasured", "a guard cannot monitor pod %q: %s", x.Pod, err)
	}

	for i := range guards {
		guards[i].Pod = x.Pod
		guards[i].Node = x.Node
		guards[i].Instance = instance
	}
	return guards, nil
}
