package resize

import (
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
	"github.com/mooring-dev/mooring/controller/resources/quota"
)

// agentStatus returns the latest status of a node's agent.
type agentStatus func(node string) (fleet.Status, error)

// checkQuota adds up the pending targets against the ResourceQuotas, because the API server checks only one pod at a
// time. It sees nothing of the limits that agents write, so those are also checked against the LimitRanges. The reader
// is kube.Client.Current. To prevent a race with other resizes, call it from the precondition of Gate.AdmitResize.
func checkQuota(ctx context.Context, reader client.Reader, agents agentStatus, z *v1alpha1.InstanceResize) *kube.Rejection {
	want := &z.Spec.Resources
	pending := slices.DeleteFunc(slices.Clone(z.Status.Targets), func(x v1alpha1.ResizeTargetStatus) bool {
		return x.State != crdtypes.TargetPending
	})
	grows := slices.ContainsFunc(pending, func(x v1alpha1.ResizeTargetStatus) bool { return smaller(want, x.From) })
	if !usesAgent(z) && (!grows || lifecycle.ResizeInProgress(z)) {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, kube.RequestTimeout)
	defer cancel()
	ns, err := readNamespace(ctx, reader, agents, z, grows)
	if err != nil {
		if !grows || !usesAgent(z) {
			return nil // no quota can be exceeded
		}
		return kube.RejectTransient("NotChecked", "could not check the ResourceQuotas and LimitRanges of namespace %q: %s",
			z.Namespace, err)
	}

	podsAfter := slices.Clone(ns.Pods)
	var inCgroups, inSpecs []quota.Change
	for _, x := range pending {
		change := quota.Change{
			Container: quota.Container{PodUID: x.UID, Name: x.Container}, From: resourceList(x.From), To: resourceList(want),
		}
		if x.Method == methodAgent {
			inCgroups = append(inCgroups, change)
			continue
		}
		pod := podOf(podsAfter, &x)
		*pod = *resized(pod, &x, growth(x.From, want))
		inSpecs = append(inSpecs, change)
	}

	if err := ns.CheckLimitRanges(inCgroups); err != nil {
		return kube.Reject("OutsideLimitRange", "%s", err)
	}
	if err := ns.CheckQuotasWith(append(inCgroups, inSpecs...), podsAfter); err != nil {
		return kube.Reject("ExceedsQuota", "%s", err)
	}
	return nil
}

// usesAgent reports whether an agent has yet to write the limits of a target.
func usesAgent(z *v1alpha1.InstanceResize) bool {
	return slices.ContainsFunc(z.Status.Targets, func(x v1alpha1.ResizeTargetStatus) bool {
		return x.Method == methodAgent && x.State == crdtypes.TargetPending
	})
}

// readNamespace reads the LimitRanges and ResourceQuotas in the namespace of z. If there are any, it
// also reads the sizes of the namespace's pods.
func readNamespace(
	ctx context.Context, reader client.Reader, agents agentStatus, z *v1alpha1.InstanceResize, withQuotas bool,
) (*quota.Namespace, error) {
	var (
		quotas   corev1.ResourceQuotaList
		ranges   corev1.LimitRangeList
		pods     corev1.PodList
		policies v1alpha1.DatabasePolicyList
		resizes  v1alpha1.InstanceResizeList
	)
	in := client.InNamespace(z.Namespace)
	if usesAgent(z) {
		if err := reader.List(ctx, &ranges, in); err != nil {
			return nil, fmt.Errorf("list LimitRanges: %w", err)
		}
	}

	if withQuotas {
		if err := reader.List(ctx, &quotas, in); err != nil {
			return nil, fmt.Errorf("list ResourceQuotas: %w", err)
		}
	}

	ns := &quota.Namespace{Quotas: slices.DeleteFunc(quotas.Items, quota.Irrelevant), LimitRanges: ranges.Items}
	if len(ns.Quotas) == 0 && len(ns.LimitRanges) == 0 {
		return ns, nil
	}

	// Read the resizes before the agents' status, so that a resize that finishes in between is still
	// counted.
	for _, list := range []client.ObjectList{&resizes, &policies, &pods} {
		if err := reader.List(ctx, list, in, kube.NoCopy); err != nil {
			return nil, fmt.Errorf("read the namespace's usage: %w", err)
		}
	}

	ns.Pods = slices.DeleteFunc(pods.Items, func(pod corev1.Pod) bool { return kube.PodTerminated(&pod) })
	ns.Limits = quota.Limits{}
	measured, err := addCgroupLimits(ns, agents, policies.Items)
	if err != nil && usesAgent(z) {
		return nil, err
	}

	for i := range resizes.Items {
		addPromisedLimits(ns.Limits, &resizes.Items[i], resizes.Items[i].UID == z.UID, measured)
	}
	return ns, nil
}

// addCgroupLimits adds the limits that agents report. It returns when each container was measured, and an
// error if the size of a database is unknown.
func addCgroupLimits(
	ns *quota.Namespace, agents agentStatus, policies []v1alpha1.DatabasePolicy,
) (measured map[quota.Container]time.Time, unknown error) {
	measured = map[quota.Container]time.Time{}
	for i := range ns.Pods {
		pod := &ns.Pods[i]
		if pod.Spec.NodeName == "" {
			continue
		}

		s, err := agents(pod.Spec.NodeName)
		// A pod on a lost node must not block the survivors. Its resizes still count; see addPromisedLimits.
		if s.Reply == nil && len(ns.Quotas) > 0 && kube.PodReady(pod) && selectedByAny(policies, pod) {
			unknown = fmt.Errorf("the current size of pod %q is unknown: %w", pod.Name, err)
		}

		for _, c := range pod.Spec.Containers {
			in := instanceIn(s.Reply, &v1alpha1.ResizeTargetStatus{UID: string(pod.UID), Container: c.Name})
			if in.GetResources() == nil || in.GetError() != "" {
				continue
			}
			key := quota.Container{PodUID: string(pod.UID), Name: c.Name}
			spec := sizeFrom(c.Resources.Limits)
			ns.Limits.Raise(key, resourceList(effectiveSize(in.GetResources(), spec)))
			measured[key] = s.At
		}
	}
	return measured, unknown
}

// addPromisedLimits adds the limits that a resize may still apply or restore, and applied limits that no
// agent has reported yet. A running resize reserves quota for all its targets. self is true if z is the
// resize being checked; its pending targets are then skipped.
func addPromisedLimits(limits quota.Limits, z *v1alpha1.InstanceResize, self bool, measured map[quota.Container]time.Time) {
	running := lifecycle.ResizeInProgress(z)
	for _, x := range z.Status.Targets {
		key := quota.Container{PodUID: x.UID, Name: x.Container}
		switch {
		case self && x.State == crdtypes.TargetPending:
		case running && x.State != crdtypes.TargetSkipped:
			limits.Raise(key, resourceList(x.From))
			limits.Raise(key, resourceList(&z.Spec.Resources))
		case x.Method == methodAgent && x.FinishedAt != nil && measured[key].Before(x.FinishedAt.Add(agentLag)):
			limits.Raise(key, resourceList(x.Asked))
		}
	}
}

func selectedByAny(policies []v1alpha1.DatabasePolicy, pod *corev1.Pod) bool {
	return slices.ContainsFunc(policies, func(p v1alpha1.DatabasePolicy) bool {
		s, err := inventory.Selector(&p)
		return err == nil && !s.Empty() && s.Matches(labels.Set(pod.Labels))
	})
}
