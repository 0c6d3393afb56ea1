package resize

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

// A deferred request blocks the pod's other resizes, so it is withdrawn after these times. Memory waits longer,
// because a request for CPU may be what blocks it.
const (
	cpuDeferral    = 5 * time.Second
	memoryDeferral = 15 * time.Second
)

// requestsFor returns the requests that change with new limits. One that equals its limit always does, so that the pod
// keeps its QoS class.
func requestsFor(c *corev1.Container, x *v1alpha1.ResizeTargetStatus, want *v1alpha1.ResizeResources) corev1.ResourceList {
	requests := corev1.ResourceList{}
	for name, limit := range resourceList(want) {
		if original, scaled := resourceList(x.Requests)[name]; scaled {
			factor := float64(amount(name, limit)) / float64(max(1, amount(name, resourceList(x.From)[name])))
			requests[name] = quantity(name, max(1, int64(factor*float64(amount(name, original)))))
		} else if request, has := c.Resources.Requests[name]; has && request.Equal(c.Resources.Limits[name]) {
			requests[name] = limit
		}
	}
	return requests
}

// resized returns a copy of a pod with the spec that it has after a resize.
func resized(pod *corev1.Pod, x *v1alpha1.ResizeTargetStatus, want *v1alpha1.ResizeResources) *corev1.Pod {
	pod = pod.DeepCopy()
	if c := kube.Container(pod, x.Container); c != nil && c.Resources.Limits != nil {
		if c.Resources.Requests != nil {
			maps.Copy(c.Resources.Requests, requestsFor(c, x, want))
		}
		maps.Copy(c.Resources.Limits, resourceList(want))
	}
	return pod
}

// lowRequests returns a container's requests that are below their limits, for the resources of want.
func lowRequests(c *corev1.Container, want *v1alpha1.ResizeResources) *v1alpha1.ResizeResources {
	low := corev1.ResourceList{}
	for name := range resourceList(want) {
		if request := c.Resources.Requests[name]; request.Sign() > 0 && request.Cmp(c.Resources.Limits[name]) < 0 {
			low[name] = request
		}
	}
	if len(low) == 0 {
		return nil
	}
	return sizeFrom(low)
}

// unreserved warns of growth that leaves a pod's requests behind, or returns "".
func unreserved(c *corev1.Container, x *v1alpha1.ResizeTargetStatus, want *v1alpha1.ResizeResources) string {
	const warning = "the request stays at %s, so the scheduler reserves nothing for the growth: %s"
	if x.Method == methodAgent {
		stale := corev1.ResourceList{}
		for name := range resourceList(growth(sizeFrom(c.Resources.Limits), want)) {
			stale[name] = c.Resources.Requests[name]
		}
		if len(stale) == 0 {
			return ""
		}
		return fmt.Sprintf(warning, sizeText(sizeFrom(stale)), "raise it in the pod template")
	}

	low := lowRequests(c, growth(x.From, want))
	if low == nil || x.Requests != nil {
		return ""
	}
	return fmt.Sprintf(warning, sizeText(low), "set spec.resize.scaleRequests in the policy")
}

// ungranted reports whether a target's request for growth is in the pod's spec, but not in its status.
func ungranted(x *v1alpha1.ResizeTargetStatus, pod *corev1.Pod, want *v1alpha1.ResizeResources) bool {
	s := kube.ContainerStatus(pod, x.Container)
	return x.Method == methodKubelet && x.State == crdtypes.TargetResizing && !smaller(x.From, want) &&
		hasLimits(pod, x.Container, want) && s != nil && s.Resources != nil && !reported(s.Resources.Limits, want)
}

// deferredTooLong reports whether a deferred request must be withdrawn before the resize's timeout, because it may hold
// up autoscaling or the recovery of a server.
func (r *Reconciler) deferredTooLong(
	ctx context.Context, z *v1alpha1.InstanceResize, x *v1alpha1.ResizeTargetStatus, pod *corev1.Pod,
) bool {
	allowed := cpuDeferral
	if z.Spec.Resources.Memory != nil {
		allowed = memoryDeferral
	}
	if kube.PendingResize(pod) == nil || r.now().Sub(x.StartedAt.Time) <= allowed {
		return false
	}

	s := kube.ContainerStatus(pod, x.Container)
	if s != nil && s.Resources != nil && reported(s.Resources.Limits, &z.Spec.Resources) {
		return false // this size was granted, so the pending request is that of another resize
	}

	p, _ := policyOf(ctx, r.kube, z) // after an error, the timeout applies
	return p.Spec.Autoscale.Acts() || restarted(x, pod) != "" || kube.Stopped(s)
}

// Withdraw resets the named resources of a container whose resize is pending to what the kubelet has granted. It
// reports whether it has changed the pod.
func (r *Reconciler) Withdraw(
	ctx context.Context, cached *corev1.Pod, container string, names []corev1.ResourceName,
) (bool, error) {
	var pod corev1.Pod
	if err := r.kube.Live.Get(ctx, client.ObjectKeyFromObject(cached), &pod); err != nil {
		return false, err
	}
	c := kube.Container(&pod, container)
	s := kube.ContainerStatus(&pod, container)
	if kube.PendingResize(&pod) == nil || c == nil || s == nil || s.Resources == nil {
		return false, nil
	}
	granted := kube.GrantedResources(s)
	back := corev1.ResourceRequirements{Limits: corev1.ResourceList{}, Requests: corev1.ResourceList{}}
	for _, name := range names {
		if request, ok := granted.Requests[name]; ok && request.Cmp(c.Resources.Requests[name]) < 0 {
			back.Requests[name] = request
			if pod.Status.QOSClass == corev1.PodQOSGuaranteed {
				back.Limits[name] = request // the status has the rounded limit of the cgroup
			} else if limit, ok := granted.Limits[name]; ok {
				back.Limits[name] = limit
			}
		}
	}
	// Kubernetes 1.33 never lowers a memory limit, and a Guaranteed pod's request must equal it. Withdraw the rest then.
	for _, rejected := range []corev1.ResourceList{nil, back.Limits, back.Requests} {
		delete(rejected, corev1.ResourceMemory)
		if len(back.Requests) == 0 {
			break
		}

		if err := r.actuator.patchResources(ctx, &pod, container, back, false); !rejectedByAPI(err) {
			return err == nil, err
		}
	}
	return false, nil
}

// blockedByCPU reports whether manual growth of memory may have to wait behind a pending request for CPU. Autoscaling
// withdraws such a request itself.
func blockedByCPU(z *v1alpha1.InstanceResize, x *v1alpha1.ResizeTargetStatus, pod *corev1.Pod) bool {
	want := &z.Spec.Resources
	return !lifecycle.Automatic(z) && want.CPU == nil && smaller(want, x.From) && kube.PendingResize(pod) != nil
}

// abandonRequest withdraws what a failed rollback has left pending. It returns a suffix for the failure's message.
func (r *Reconciler) abandonRequest(ctx context.Context, x *v1alpha1.ResizeTargetStatus, pod *corev1.Pod) (string, error) {
	if kube.PendingResize(pod) == nil {
		return "", nil
	}
	withdrawn, err := r.Withdraw(ctx, pod, x.Container, slices.Collect(maps.Keys(resourceList(x.From))))
	if withdrawn {
		return "; the request was withdrawn: free capacity on the node, then resize again", nil
	}
	return "; the kubelet will retry when the node has capacity", err
}
