package resize

import (
	"context"
	"fmt"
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
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

const (
	// reasonTemplateSize means that a pod was recreated with the size in its template.
	reasonTemplateSize = "TemplateSize"
	// driftInterval is the requeue interval while a recreated pod lacks the requested size. Polling
	// detects when a later resize supersedes this one.
	driftInterval = time.Minute
)

// driftDetector reports the pods of a finished resize that were recreated with the size in their template, or
// whose cache was reset.
type driftDetector struct {
	kube     *kube.Client
	observer *observer
	status   *statusWriter
}

// detect records the pods that were recreated with another size, and returns the requeue interval.
func (dd *driftDetector) detect(ctx context.Context, z *v1alpha1.InstanceResize) (time.Duration, error) {
	after := z.DeepCopy()
	var again time.Duration
	var lost, changed []string
	permanent := ""
	previousMessage := "" // older CRDs drop a target's templateSize, but keep this message
	if c := meta.FindStatusCondition(z.Status.Conditions, v1alpha1.ResizeKept); c != nil {
		previousMessage = c.Message
	}

	for i := range after.Status.Targets {
		x := &after.Status.Targets[i]
		if x.State != crdtypes.TargetVerified {
			continue
		}

		pod, known, err := dd.compare(ctx, z, x)
		if err != nil {
			return 0, err
		}
		if !known || x.TemplateSize != nil {
			again = driftInterval
		}
		if x.TemplateSize == nil {
			x.OwnerPatch = ""
			continue
		}

		if known && (x.OwnerPatch == "" || sizeText(x.TemplateSize) != sizeText(z.Status.Targets[i].TemplateSize)) {
			x.OwnerPatch, err = ownerPatch(ctx, dd.kube.Live, pod, x, lostSize(z, x))
			if err != nil {
				return 0, err
			}
		}
		if permanent == "" {
			permanent = makePermanent(pod, x)
		}

		message := fmt.Sprintf("pod %q %s", x.Pod, lostText(z, x))
		lost = append(lost, message)
		if z.Status.Targets[i].TemplateSize == nil && !strings.Contains(previousMessage, message) {
			changed = append(changed, message)
		}
	}

	reset, watched := dd.observer.cacheProblems(z)
	if watched {
		again = driftInterval
	}
	if len(lost) > 0 {
		next, err := dd.outlook(ctx, z)
		if err != nil {
			return 0, err
		}
		setCondition(after, v1alpha1.ResizeKept, metav1.ConditionFalse, reasonTemplateSize,
			strings.Join(kube.ClipList(lost, 8), "; ")+"; "+next+". "+permanent)
	} else if len(reset) > 0 {
		setCondition(after, v1alpha1.ResizeKept, metav1.ConditionFalse, reasonCacheReset, strings.Join(kube.ClipList(reset, 8), "; "))
	} else if meta.FindStatusCondition(after.Status.Conditions, v1alpha1.ResizeKept) != nil {
		setCondition(after, v1alpha1.ResizeKept, metav1.ConditionTrue, "Kept", "no pod has reverted to the size in its template")
	}

	if err := dd.status.update(ctx, z, after); err != nil {
		return 0, err
	}

	for _, message := range changed {
		dd.kube.Events.Eventf(after, nil, corev1.EventTypeWarning, reasonTemplateSize, "Resize", "%s", kube.Clip(message+". "+permanent))
	}
	return again, nil
}

// outlook says whether the size of a resize will be restored, which package autoscale decides.
func (dd *driftDetector) outlook(ctx context.Context, z *v1alpha1.InstanceResize) (string, error) {
	const advice = ". Create a new resize to restore the size"
	p, err := policyOf(ctx, dd.kube, z)
	switch {
	case !p.Spec.Resize.ReappliesIncreases():
		return "the size is not reapplied, because spec.resize.reapply of the policy is false" + advice, err
	case !lifecycle.ResizeApplied(z):
		return "the size is not reapplied, because the resize did not complete" + advice, nil
	}

	var stored v1alpha1.DatabaseSize
	if err := dd.kube.Live.Get(ctx, client.ObjectKeyFromObject(p), &stored); client.IgnoreNotFound(err) != nil {
		return "the stored sizes cannot be read: " + err.Error(), nil
	}

	for _, limit := range stored.Spec.Pods {
		if limit.ResizeUID == string(z.UID) && limit.Message != "" {
			return limit.Message, nil
		}
	}
	return "the size has not been reapplied yet", nil
}

// compare returns a target's pod if the pod was recreated, and sets x.TemplateSize if the pod has lost
// the requested size. known is false until the agent reports the new pod's size.
func (dd *driftDetector) compare(
	ctx context.Context, z *v1alpha1.InstanceResize, x *v1alpha1.ResizeTargetStatus,
) (recreated *corev1.Pod, known bool, err error) {
	var pod corev1.Pod
	err = dd.kube.Get(ctx, types.NamespacedName{Namespace: z.Namespace, Name: x.Pod}, &pod)
	if client.IgnoreNotFound(err) != nil {
		return nil, false, fmt.Errorf("read pod %q: %w", x.Pod, err)
	}
	if err != nil || string(pod.UID) == x.UID || kube.PodTerminated(&pod) {
		x.TemplateSize = nil
		return nil, true, nil
	}

	now := dd.observer.kernelSize(&v1alpha1.ResizeTargetStatus{UID: string(pod.UID), Container: x.Container, Node: pod.Spec.NodeName})
	if c := kube.Container(&pod, x.Container); now == nil && c != nil && kube.CrashLoops(&pod, x.Container, dd.status.now()) {
		limits := c.Resources.Limits
		now = &agentpb.Resources{CpuMillicores: limits.Cpu().MilliValue(), MemoryLimitBytes: limits.Memory().Value()}
	}
	if now == nil {
		return &pod, false, nil
	}

	want := &z.Spec.Resources
	if !equalSize(effectiveSize(now, want), want) {
		want, err = dd.notSuperseded(ctx, z, x)
		if err != nil {
			return nil, false, err
		}
	}

	x.TemplateSize = nil
	if has := effectiveSize(now, want); !equalSize(has, want) {
		x.TemplateSize = has
	}
	return &pod, true, nil
}

// notSuperseded returns the resources of a resize that no later resize has changed on the pod.
func (dd *driftDetector) notSuperseded(
	ctx context.Context, z *v1alpha1.InstanceResize, x *v1alpha1.ResizeTargetStatus,
) (*v1alpha1.ResizeResources, error) {
	all, err := lifecycle.ResizesOfPod(ctx, dd.kube, z.Namespace, x.Pod)
	if err != nil {
		return nil, err
	}

	want, err := notAutoscaled(ctx, dd.kube, z)
	if err != nil {
		return nil, err
	}

	for i := range all {
		later := &all[i]
		if lifecycle.Reapplies(later) {
			continue
		}

		for j := range later.Status.Targets {
			t := &later.Status.Targets[j]
			if t.Pod != x.Pod || t.State != crdtypes.TargetVerified || !x.FinishedAt.Before(t.FinishedAt) {
				continue
			}
			if later.Spec.Resources.CPU != nil {
				want.CPU = nil
			}
			if later.Spec.Resources.Memory != nil {
				want.Memory = nil
			}
		}
	}
	return &want, nil
}

// lostSize returns the size that z requested, limited to the resources that reverted when the pod was
// recreated.
func lostSize(z *v1alpha1.InstanceResize, x *v1alpha1.ResizeTargetStatus) *v1alpha1.ResizeResources {
	asked := z.Spec.Resources
	if x.TemplateSize.CPU == nil {
		asked.CPU = nil
	}
	if x.TemplateSize.Memory == nil {
		asked.Memory = nil
	}
	return &asked
}

func lostText(z *v1alpha1.InstanceResize, x *v1alpha1.ResizeTargetStatus) string {
	return fmt.Sprintf("was recreated with the size in its template (%s); the resize requested %s",
		sizeText(x.TemplateSize), sizeText(lostSize(z, x)))
}

// LostSizes describes each pod that was recreated without the size that a resize gave it.
func LostSizes(ctx context.Context, c *kube.Client) (map[types.NamespacedName]string, error) {
	var all v1alpha1.InstanceResizeList
	if err := c.List(ctx, &all, kube.NoCopy); err != nil {
		return nil, fmt.Errorf("list resizes: %w", err)
	}

	lost := map[types.NamespacedName]string{}
	for i := range all.Items {
		z := &all.Items[i]
		for j := range z.Status.Targets {
			if x := &z.Status.Targets[j]; x.TemplateSize != nil {
				lost[types.NamespacedName{Namespace: z.Namespace, Name: x.Pod}] = lostText(z, x)
			}
		}
	}
	return lost, nil
}
