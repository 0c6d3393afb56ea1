package resize

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/agent/api/guard"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

// The components that can write a pod's limits.
const (
	methodKubelet = "kubelet"
	methodAgent   = "agent"
)

const requestedFromKubelet = "resize requested from the kubelet"

// actuator changes the limits of a target, through the kubelet or the agent, and the size of its server's cache.
type actuator struct {
	kube     *kube.Client
	agents   Agents
	observer *observer
	capacity *capacity
	log      *slog.Logger
}

// apply requests a size, unless it was already requested, and reports the progress. final is the reason
// for a permanent failure. Memory is reclaimed before the limit is lowered, and the server's cache grows
// after the limit is raised.
func (ac *actuator) apply(
	ctx context.Context, z *v1alpha1.InstanceResize, x *v1alpha1.ResizeTargetStatus, pod *corev1.Pod, old, want *v1alpha1.ResizeResources,
) (done bool, message, final string, err error) {
	if ac.observer.withoutServer(z, x, pod) {
		return ac.applyLimits(ctx, z, x, pod, old, want)
	}

	less := shrinks(old, want)
	if there, _ := ac.observer.readBack(x, want); less && !there {
		fits, message, final := ac.fit(ctx, z, x, want)
		// Keep reclaiming until the kubelet has applied the limit, because the page cache can grow
		// again.
		if final != "" || !fits && !hasLimits(pod, x.Container, want) {
			return false, message, final, nil
		}
	}

	done, message, final, err = ac.applyLimits(ctx, z, x, pod, old, want)
	if !done || less || x.Cache == nil || restarted(x, pod) != "" { // a restarted server uses its configured cache size
		return done, message, final, err
	}

	fits, cache, final := ac.fit(ctx, z, x, want)
	if fits {
		return true, message + ", " + cache, "", nil
	}
	return false, cache, final, nil
}

// applyLimits changes a target's limits, without reclaiming memory or resizing the server's cache. It
// records the requested size in x. The results are the same as for apply.
func (ac *actuator) applyLimits(
	ctx context.Context, z *v1alpha1.InstanceResize, x *v1alpha1.ResizeTargetStatus, pod *corev1.Pod, _, want *v1alpha1.ResizeResources,
) (done bool, message, final string, err error) {
	ctx, cancel := context.WithTimeout(ctx, kube.RequestTimeout)
	defer cancel()
	down := ac.observer.withoutServer(z, x, pod)
	if down && (x.Method == methodAgent || hasLimits(pod, x.Container, want)) {
		done, message, final = ac.applyWithoutServer(ctx, z, x, pod, want)
		return done, message, final, nil
	}
	if x.Method == methodAgent {
		// Always send a rollback to the agent. Otherwise it would apply the size that it has stored when
		// the container restarts.
		if now := ac.observer.kernelSize(x); x.State != crdtypes.TargetRollingBack && now != nil && inKernel(now, want) {
			x.Asked = want
			return true, kernelText(now), "", nil
		}

		got, err := ac.applyByAgent(ctx, z, x, want, false)
		if err != nil {
			if inventory.Unanswered(err) {
				return false, fleet.Text(err), "", nil
			}
			return false, fleet.Text(err), "Rejected", nil
		}

		x.Asked = want
		return got != nil && inKernel(got, want), "the agent verified the new limits", "", nil
	}

	if !hasLimits(pod, x.Container, want) {
		// Other pods may have used the capacity since the dry run.
		var no *kube.Rejection
		if !down {
			no = ac.capacity.check(ctx, z, x, want)
			if no == nil {
				no = ac.capacity.reserveGrowth(ctx, z, x, want)
			}
		}
		if no == nil && (down || lifecycle.Restores(z)) { // a starting container cannot wait for the kubelet
			_, err := ac.setStartSize(ctx, z, x, pod, want, false)
			no = ac.capacity.rejection(ctx, z.Namespace, x, want, err)
		}

		if no != nil && no.Transient {
			return false, no.Message, "", nil
		} else if no != nil {
			return false, no.Message, no.Reason, nil
		}

		first := requestsLast(x, pod)
		err := ac.patchLimits(ctx, pod, x, want, first, false)
		if first && rejectedByAPI(err) { // a LimitRange can restrict the ratio of limit to request
			err = ac.patchLimits(ctx, pod, x, want, false, false)
		}

		switch {
		case rejectedByAPI(err):
			return false, err.Error(), "Rejected", nil
		case err != nil:
			return false, "", "", fmt.Errorf("resize pod %q: %w", x.Pod, err)
		}

		x.Asked = want
		return false, requestedFromKubelet, "", nil
	}

	ac.raisePod(ctx, z, x, pod, want)
	there, kernel := ac.observer.readBack(x, want)
	ok, kubelet, infeasible := actuated(pod, x.Container, want, x.StartedAt.Time)
	switch {
	case !ok && there && requestsWait(x, pod, want):
		return true, kernel + "; the requests will be updated when the node has capacity: " + kubelet, "", nil
	case infeasible:
		return false, kubelet, corev1.PodReasonInfeasible, nil
	case !ok:
		return false, kubelet, "", nil
	}
	return there, kernel, "", nil
}

// patchLimits sets new limits, and the requests that follow them, through the pod's resize subresource. If limitsFirst
// is true, requests are never raised.
func (ac *actuator) patchLimits(
	ctx context.Context, pod *corev1.Pod, x *v1alpha1.ResizeTargetStatus, want *v1alpha1.ResizeResources, limitsFirst, dryRun bool,
) error {
	c := kube.Container(pod, x.Container)
	if c == nil {
		return fmt.Errorf("pod %q has no container %q", pod.Name, x.Container)
	}
	requests := requestsFor(c, x, want)
	maps.DeleteFunc(requests, func(name corev1.ResourceName, q resource.Quantity) bool {
		return limitsFirst && q.Cmp(c.Resources.Requests[name]) >= 0
	})
	return ac.patchResources(ctx, pod, x.Container,
		corev1.ResourceRequirements{Limits: resourceList(want), Requests: requests}, dryRun)
}

// notServed reports whether the API server lacks the pods/resize subresource. It checks the message,
// because a missing pod also causes a NotFound error.
func notServed(err error) bool {
	return err != nil && strings.Contains(err.Error(), "the server could not find the requested resource")
}

// kubeletTooOld reports whether the API server serves pods/resize but the pod's kubelet cannot resize. The server
// gives this validation error no code of its own.
func kubeletTooOld(err error) bool {
	return err != nil && strings.Contains(err.Error(), "Pod running on node without support for resize")
}

// rejectedByAPI reports whether the API server rejected a request permanently, or would alter it.
func rejectedByAPI(err error) bool {
	return apierrors.IsInvalid(err) || apierrors.IsForbidden(err) || apierrors.IsBadRequest(err) ||
		errors.Is(err, errUnrequested)
}

// applyByAgent asks the agent to write the limits, and returns the values that the agent read back. With
// CacheFollow, a dry run skips the memory check, because the server's cache has not shrunk yet.
// dryRunFit makes that check instead.
func (ac *actuator) applyByAgent(
	ctx context.Context, z *v1alpha1.InstanceResize, x *v1alpha1.ResizeTargetStatus, want *v1alpha1.ResizeResources, dryRun bool,
) (*agentpb.Resources, error) {
	reply, err := ac.agents.Apply(ctx, x.Node, 0, &agentpb.ApplyRequest{
		Uid: string(z.UID), Instance: z.Namespace + "/" + x.Pod + "/" + x.Container, PodUid: x.UID, DryRun: dryRun,
		Force: dryRun && z.Spec.Cache == v1alpha1.CacheFollow, GivesBack: isOriginal(x, want), BypassKubelet: true,
		AboveRed: isOriginal(x, want) || z.Spec.AboveRed && !ac.capacity.forbidsAboveRed(ctx, x.Node),
		Desired:  &agentpb.ApplyRequest_Size{Size: sizeToPB(want)},

		AcceptUnknownCache: acceptsUnknownCache(z),
	})
	return reply.GetResources(), err
}

// requestsLast reports whether a rollback can restore a pod's limits before its requests. Other pods may have taken
// the capacity that smaller requests released, but limits need no capacity. A Guaranteed pod must change both
// together, so it waits.
func requestsLast(x *v1alpha1.ResizeTargetStatus, pod *corev1.Pod) bool {
	return x.State == crdtypes.TargetRollingBack && pod.Status.QOSClass == corev1.PodQOSBurstable
}

// requestsWait reports whether a pod has its original limits, while its requests wait for capacity.
func requestsWait(x *v1alpha1.ResizeTargetStatus, pod *corev1.Pod, want *v1alpha1.ResizeResources) bool {
	s := kube.ContainerStatus(pod, x.Container)
	return requestsLast(x, pod) && s != nil && s.Resources != nil && reported(s.Resources.Limits, want) &&
		kube.PendingResize(pod) != nil
}

// restoreRequests restores a pod's resource requests after its limits were rolled back. done is false if
// it has just patched the pod.
func (ac *actuator) restoreRequests(
	ctx context.Context, z *v1alpha1.InstanceResize, x *v1alpha1.ResizeTargetStatus, pod *corev1.Pod, had string,
) (done bool, message string, err error) {
	c := kube.Container(pod, x.Container)
	if x.Method != methodKubelet || !requestsLast(x, pod) || c == nil {
		return true, had, nil
	}

	lower := resourceList(&z.Spec.Resources)
	requests := corev1.ResourceList{}
	for name, q := range resourceList(x.From) {
		// Restore only the requests that the resize lowered. All others are below the resize's limit;
		// see resizable.
		original, scaled := resourceList(x.Requests)[name]
		if scaled {
			q = original
		}
		if now, has := c.Resources.Requests[name]; has && now.Cmp(q) < 0 && (scaled || now.Cmp(lower[name]) >= 0) {
			requests[name] = q
		}
	}

	if len(requests) == 0 {
		return true, had, nil
	}

	ctx, cancel := context.WithTimeout(ctx, kube.RequestTimeout)
	defer cancel()
	err = ac.patchResources(ctx, pod, x.Container, corev1.ResourceRequirements{Requests: requests}, false)
	switch {
	case rejectedByAPI(err):
		return true, had + "; the requests are unchanged: " + err.Error(), nil
	case err != nil:
		return false, "", fmt.Errorf("resize pod %q: %w", x.Pod, err)
	}
	return false, requestedFromKubelet, nil
}

// cacheFor returns the size that a target's cache must get now.
func cacheFor(z *v1alpha1.InstanceResize, x *v1alpha1.ResizeTargetStatus) int64 {
	if x.State == crdtypes.TargetRollingBack {
		return x.Cache.Value()
	}
	return lifecycle.ResizedCache(z, x)
}

// requestFit asks the agent to reclaim memory until the instance fits the new limit. cache is the new
// size of the server's cache, or nil to keep the size.
func (ac *actuator) requestFit(
	ctx context.Context, z *v1alpha1.InstanceResize, x *v1alpha1.ResizeTargetStatus, want *v1alpha1.ResizeResources, cache *int64,
	dryRun bool,
) (*agentpb.Fitting, error) {
	p, err := policyOf(ctx, ac.kube, z)
	if err != nil {
		return nil, err
	}
	keepKeys := lifecycle.Automatic(z) && cache != nil && state.Engine(p.Spec.Engine).Wire() == state.WireRedis &&
		(p.Spec.Autoscale == nil || !p.Spec.Autoscale.EvictKeys)
	reply, err := ac.agents.Apply(ctx, x.Node, 0, &agentpb.ApplyRequest{
		Uid: string(z.UID), Instance: z.Namespace + "/" + x.Pod + "/" + x.Container, PodUid: x.UID, DryRun: dryRun,
		Desired: &agentpb.ApplyRequest_Fit{Fit: &agentpb.Fit{MemoryBytes: want.Memory.Value(), CacheBytes: cache, KeepKeys: keepKeys}},

		GivesBack: isRollingBack(*x), AcceptUnknownCache: acceptsUnknownCache(z),
	})
	return reply.GetFitting(), err
}

// dryRunFit checks that a target can fit its new limit, records its cache size in x, and returns the agent's plan.
func (ac *actuator) dryRunFit(
	ctx context.Context, z *v1alpha1.InstanceResize, x *v1alpha1.ResizeTargetStatus, engine state.Engine,
) (string, error) {
	want := &z.Spec.Resources
	if want.Memory == nil {
		return "", nil
	}
	if z.Spec.Cache != v1alpha1.CacheFollow {
		if !shrinks(x.From, want) {
			return "", nil
		}

		f, err := ac.requestFit(ctx, z, x, want, nil, true)
		if err == nil && !f.GetChecksCache() && !acceptsUnknownCache(z) {
			return "", errCacheUnchecked
		}

		switch step := f.GetStepPercent(); {
		case temporary(err): // the agent's answer is missing, so assume the engine's default
			x.MemoryStepPercent = guard.MemoryStep(engine.Sizing().MemoryPercent)
		case step != guard.AnyMemoryStep:
			x.MemoryStepPercent = step
		}
		return dryRunResult(f, err)
	}

	// Read the current cache size first, because the new size is derived from it.
	now, err := ac.requestFit(ctx, z, x, x.From, new(int64), true)
	if err != nil {
		return "", err
	}
	if now.GetCacheBytes() <= 0 {
		return "", errors.New("the agent did not report the size of the server's cache")
	}

	x.Cache = resource.NewQuantity(now.GetCacheBytes(), resource.BinarySI)
	if desired, err := strconv.ParseInt(z.Annotations[lifecycle.CacheAnnotation], 10, 64); err == nil &&
		(lifecycle.AutomaticGrowth(z) || lifecycle.Reapplies(z)) {
		x.NewCache = resource.NewQuantity(max(desired, now.GetCacheBytes()), resource.BinarySI)
	}

	to := cacheFor(z, x)
	return dryRunResult(ac.requestFit(ctx, z, x, want, &to, true))
}

// dryRunResult turns a temporary rejection into a note, because the resize can wait for it.
func dryRunResult(f *agentpb.Fitting, err error) (string, error) {
	if temporary(err) {
		return causeOf(err) + "; the resize will wait for this to clear", nil
	}
	return f.GetStep(), err
}

// temporary reports whether the agent rejected a memory reduction only because the server is busy, for
// example with a save.
func temporary(err error) bool { return status.Code(err) == codes.Aborted }

// fit asks the agent to adjust a target's memory use to the new limit, and reports the progress. final
// is the reason for a permanent failure.
func (ac *actuator) fit(
	ctx context.Context, z *v1alpha1.InstanceResize, x *v1alpha1.ResizeTargetStatus, want *v1alpha1.ResizeResources,
) (done bool, message, final string) {
	var cache *int64
	if x.Cache != nil {
		to := cacheFor(z, x)
		cache = &to
	}

	f, err := ac.requestFit(ctx, z, x, want, cache, false)
	switch {
	case err == nil:
		return f.GetDone(), f.GetStep(), ""
	case inventory.Unanswered(err):
		return false, fleet.Text(err), ""
	}
	return false, fleet.Text(err), "Rejected"
}

// keepCaches has the agents reapply the new cache sizes after server restarts, and describes the result.
func (ac *actuator) keepCaches(ctx context.Context, z *v1alpha1.InstanceResize) string {
	ctx, cancel := context.WithTimeout(ctx, reserveWithin)
	defer cancel()
	untold := make([]string, len(z.Status.Targets))
	kube.Parallelize(len(untold), func(i int) {
		x := &z.Status.Targets[i]
		if x.Cache == nil {
			return
		}
		_, err := ac.agents.Apply(ctx, x.Node, 0, &agentpb.ApplyRequest{
			Uid: string(z.UID), Instance: z.Namespace + "/" + x.Pod + "/" + x.Container, PodUid: x.UID,
			Desired: &agentpb.ApplyRequest_KeepCache{KeepCache: &agentpb.KeepCache{FromBytes: x.Cache.Value(), ToBytes: cacheFor(z, x)}},
		})
		if err != nil {
			untold[i] = x.Pod
			ac.log.Warn("the new cache size will not be reapplied after a server restart", "component", "resize", "resize",
				z.Namespace+"/"+z.Name, "pod", x.Pod, "err", err)
		}
	})

	untold = slices.DeleteFunc(untold, func(pod string) bool { return pod == "" })
	if len(untold) > 0 {
		return fmt.Sprintf("; a restarted server will use the cache size in its own configuration, because the agents of %d instances (including %q) could not be notified: update the server configuration too", len(untold), untold[0])
	}

	return "; after a server restart, the agent reapplies the new cache size once the server accepts connections: update the server configuration too"
}
