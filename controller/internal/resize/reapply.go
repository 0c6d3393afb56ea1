package resize

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/operators"
	"github.com/mooring-dev/mooring/agent/soak"
	"github.com/mooring-dev/mooring/controller/internal/inventory"
	"github.com/mooring-dev/mooring/controller/internal/kube"
	"github.com/mooring-dev/mooring/controller/internal/lifecycle"
	"github.com/mooring-dev/mooring/controller/v1alpha1"
)

const resizeKind = "InstanceResize"

// reapplier restores the size of recreated pods, if their policy opts in. For each pod it creates one
// child resize, also called an attempt: an ordinary InstanceResize owned by the original resize. The
// child's name is derived from the pod's UID, so a size that was rolled back is not tried again on that
// pod.
type reapplier struct {
	kube      *kube.Client
	inventory *inventory.Inventory
	planner   *planner
}

// recreation is a pod that was recreated after a successful resize.
type recreation struct {
	target *v1alpha1.ResizeTargetStatus
	pod    *corev1.Pod
	// known is false until the agent reports the new pod's size.
	known bool
	role  v1alpha1.Role
}

// reapplies reports whether the controller created z to restore the size of a recreated pod. Such a
// resize does not override earlier resizes, and is not itself checked for recreated pods.
func reapplies(z *v1alpha1.InstanceResize) bool {
	owner := metav1.GetControllerOf(z)
	return owner != nil && owner.Kind == resizeKind && owner.APIVersion == v1alpha1.GroupVersion().String()
}

func ownerUID(pod *corev1.Pod) string {
	if owner := metav1.GetControllerOf(pod); owner != nil {
		return string(owner.UID)
	}
	return ""
}

// reconcile creates a child resize for the next recreated pod of z, and deletes obsolete child resizes.
// It returns a status message that explains whether the size will be restored.
func (re *reapplier) reconcile(ctx context.Context, z *v1alpha1.InstanceResize, recreated []recreation) (string, error) {
	var all v1alpha1.InstanceResizeList
	if err := re.kube.List(ctx, &all, client.InNamespace(z.Namespace)); err != nil {
		return "", fmt.Errorf("list resizes: %w", err)
	}
	due, why, err := re.due(ctx, z, recreated, all.Items)
	if err != nil {
		return "", err
	}
	if err := re.prune(ctx, z, recreated, due, all.Items); err != nil {
		return "", err
	}
	if len(due) == 0 {
		return why + ". Create a new resize to restore the size", nil
	}
	return re.start(ctx, z, due[0], all.Items)
}

// due returns the pods whose size must be restored, replicas first. If there are none, why gives the
// reason. Pods of unknown size are included, so that a primary waits for its replicas.
func (re *reapplier) due(
	ctx context.Context, z *v1alpha1.InstanceResize, recreated []recreation, all []v1alpha1.InstanceResize,
) (due []recreation, why string, err error) {
	if len(recreated) == 0 {
		return nil, "", nil
	}
	t := &z.Spec.Target
	p, members, no, err := re.inventory.AcceptedPolicy(ctx, z.Namespace, t.Policy)
	switch {
	case err != nil:
		return nil, "", err
	case no != nil:
		return nil, no.Message, nil
	case p.Spec.Resize == nil || !p.Spec.Resize.Reapply:
		return nil, "Mooring does not resize recreated pods automatically unless the policy sets spec.resize.reapply", nil
	case z.Status.Phase != v1alpha1.ResizeDone:
		return nil, "the size is not reapplied, because the resize did not complete", nil
	}
	for _, r := range recreated {
		attempt := find(all, attemptName(z, r.pod))
		if r.known && r.target.TemplateSize == nil || !r.known && attempt != nil && attempt.Status.Phase == v1alpha1.ResizeDone {
			continue
		}
		i := slices.IndexFunc(members, func(m inventory.Member) bool { return m.Pod.UID == r.pod.UID })
		var obstacle string
		switch {
		case i < 0 || !inventory.InTarget(members[i], t.Cluster, t.Role, t.Pods):
			obstacle = "it does not match the target of the resize"
		// Check the template only before a child resize exists, because the child changes the limits
		// that templateChanged compares.
		case r.known && attempt == nil && templateChanged(r, all):
			obstacle = "its owner, template or limits have changed"
		default:
			r.role = members[i].Role
			due = append(due, r)
			continue
		}
		why = fmt.Sprintf("the size of pod %q is not reapplied, because %s", r.pod.Name, obstacle)
	}
	slices.SortStableFunc(due, func(a, b recreation) int {
		return cmp.Compare(inventory.RoleOrder(a.role), inventory.RoleOrder(b.role))
	})
	return due, why, nil
}

// templateChanged reports whether a pod's template has changed since the resize. The controller cannot
// read the pod's owner, so it compares the recreated pod with the previous pod. Any difference from the
// original limits counts as a change.
func templateChanged(r recreation, all []v1alpha1.InstanceResize) bool {
	x := r.target
	if x.OwnerUID != "" && x.OwnerUID != ownerUID(r.pod) {
		return true
	}
	if x.Revision != "" && x.Revision != operators.Revision(r.pod) {
		return true
	}
	for name, has := range resourceList(x.TemplateSize) {
		if original, ok := originalSize(x, name, all); !ok || !sameLimit(name, has, original) {
			return true
		}
	}
	return false
}

// originalSize returns the CPU or memory limit that a target's pod had before its first resize.
func originalSize(
	x *v1alpha1.ResizeTargetStatus, name corev1.ResourceName, all []v1alpha1.InstanceResize,
) (resource.Quantity, bool) {
	first := x
	for i := range all {
		for j := range all[i].Status.Targets {
			t := &all[i].Status.Targets[j]
			if _, changed := resourceList(t.From)[name]; changed && t.UID == x.UID && t.FinishedAt.Before(first.FinishedAt) {
				first = t
			}
		}
	}
	original, ok := resourceList(first.From)[name]
	return original, ok
}

// sameLimit reports whether a cgroup limit matches the limit in a pod's spec, allowing for rounding by
// the kernel or systemd.
func sameLimit(name corev1.ResourceName, cgroup, spec resource.Quantity) bool {
	if name == corev1.ResourceCPU {
		return soak.SameCPU(cgroup.MilliValue(), spec.MilliValue())
	}
	return sameMemory(cgroup.Value(), spec.Value())
}

// prune deletes obsolete child resizes of z. A finished child is obsolete when its pod is gone. A child
// that has not started is obsolete unless its pod is next in line.
func (re *reapplier) prune(
	ctx context.Context, z *v1alpha1.InstanceResize, recreated, due []recreation, all []v1alpha1.InstanceResize,
) error {
	for i := range all {
		attempt := &all[i]
		if !metav1.IsControlledBy(attempt, z) || lifecycle.ResizeInProgress(attempt) || recordsOriginalSize(attempt, all) {
			continue
		}
		keep := due[:min(1, len(due))] // a waiting primary yields to a replica
		if lifecycle.ResizeFinished(attempt.Status.Phase) {
			keep = recreated
		}
		if slices.ContainsFunc(keep, func(r recreation) bool { return attemptName(z, r.pod) == attempt.Name }) {
			continue
		}
		// The precondition fails if the cache is stale and the child resize has started.
		err := re.kube.Delete(ctx, attempt, client.Preconditions{ResourceVersion: &attempt.ResourceVersion})
		if client.IgnoreNotFound(err) != nil {
			return fmt.Errorf("delete resize %q: %w", attempt.Name, err)
		}
	}
	return nil
}

// recordsOriginalSize reports whether a finished child resize must be kept because a user has resized
// the same pod again. originalSize then reads the pod's initial limits from the child.
func recordsOriginalSize(attempt *v1alpha1.InstanceResize, all []v1alpha1.InstanceResize) bool {
	targets := attempt.Status.Targets
	if attempt.Status.Phase != v1alpha1.ResizeDone || len(targets) == 0 {
		return false
	}
	samePod := func(t v1alpha1.ResizeTargetStatus) bool { return t.UID == targets[0].UID }
	return slices.ContainsFunc(all, func(z v1alpha1.InstanceResize) bool {
		return !reapplies(&z) && slices.ContainsFunc(z.Status.Targets, samePod)
	})
}

// start creates the child resize for a recreated pod once a dry run passes. It returns a status message.
func (re *reapplier) start(
	ctx context.Context, z *v1alpha1.InstanceResize, r recreation, all []v1alpha1.InstanceResize,
) (string, error) {
	name := attemptName(z, r.pod)
	started := fmt.Sprintf("InstanceResize %q reapplies the size of pod %q", name, r.pod.Name)
	waits := fmt.Sprintf("the size of pod %q will be reapplied, but ", r.pod.Name)
	if attempt := find(all, name); attempt != nil {
		if phase := attempt.Status.Phase; lifecycle.ResizeFinished(phase) {
			return fmt.Sprintf("InstanceResize %q ended as %s, so no size is reapplied; delete it to retry", name, phase), nil
		}
		return started, nil
	}
	crashing := crashLoops(r.pod, r.target.Container, re.planner.now())
	if !r.known || !kube.PodReady(r.pod) && !crashing {
		return waits + "the pod is not ready", nil
	}
	for i := range all {
		if other := &all[i]; other.Spec.Target.Policy == z.Spec.Target.Policy && !lifecycle.ResizeFinished(other.Status.Phase) {
			return waits + fmt.Sprintf("InstanceResize %q has not finished", other.Name), nil
		}
	}
	attempt := newAttempt(z, r)
	if crashing {
		attempt.Spec.Cache = v1alpha1.CacheLeave
	}
	targets, no, err := re.planner.plan(ctx, attempt.DeepCopy())
	effect, _, _ := operators.OnResize(r.pod)
	switch {
	case err != nil:
		return "", err
	case no != nil:
		return waits + "the dry run fails: " + no.Message, nil
	case targets[0].Method == methodKubelet && effect != operators.ResizeIgnored:
		return fmt.Sprintf("the size of pod %q is not reapplied, because its owner might recreate it after every resize", r.pod.Name), nil
	}
	if err := re.kube.Create(ctx, attempt); client.IgnoreAlreadyExists(err) != nil {
		return waits + "the resize cannot be created: " + err.Error(), nil
	}
	return started, nil
}

// checkSuperseded rejects a resize that restores a recreated pod's size if a user has resized that pod
// in the meantime. It reads from the API server, because the cache may not show the user's resize as
// finished yet.
func (re *reapplier) checkSuperseded(
	ctx context.Context, z *v1alpha1.InstanceResize, x *v1alpha1.ResizeTargetStatus,
) (*kube.Rejection, error) {
	if !reapplies(z) {
		return nil, nil
	}
	var all v1alpha1.InstanceResizeList
	if err := re.kube.Live.List(ctx, &all, client.InNamespace(z.Namespace)); err != nil {
		return nil, fmt.Errorf("list resizes: %w", err)
	}
	resized := func(t v1alpha1.ResizeTargetStatus) bool { return t.UID == x.UID && t.State == v1alpha1.TargetVerified }
	for _, other := range all.Items {
		mine, theirs := z.Spec.Resources, other.Spec.Resources
		overlap := mine.CPU != nil && theirs.CPU != nil || mine.Memory != nil && theirs.Memory != nil
		if overlap && !reapplies(&other) && slices.ContainsFunc(other.Status.Targets, resized) {
			return kube.Reject("Changed", "InstanceResize %q has given pod %q a newer size", other.Name, x.Pod), nil
		}
	}
	return nil, nil
}

// newAttempt builds the child resize that restores a recreated pod's size. It inherits the guards and
// approval mode of z. It does not inherit approvals or aboveRed, which were granted only for z.
func newAttempt(z *v1alpha1.InstanceResize, r recreation) *v1alpha1.InstanceResize {
	attempt := &v1alpha1.InstanceResize{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: z.Namespace, Name: attemptName(z, r.pod),
			OwnerReferences: []metav1.OwnerReference{{
				APIVersion: v1alpha1.GroupVersion().String(), Kind: resizeKind, Name: z.Name, UID: z.UID, Controller: new(true),
			}},
		},
		Spec: v1alpha1.InstanceResizeSpec{
			Target: z.Spec.Target, Resources: *lostSize(z, r.target),
			Soak: z.Spec.Soak, Approval: z.Spec.Approval, Timeout: z.Spec.Timeout,
		},
	}
	attempt.Spec.Target.Pods = []string{r.pod.Name}
	if attempt.Spec.Resources.Memory != nil {
		attempt.Spec.Cache = z.Spec.Cache
	}
	return attempt
}

func attemptName(z *v1alpha1.InstanceResize, pod *corev1.Pod) string {
	const maxPrefix = 44
	hash := sha256.Sum256([]byte(z.UID + "/" + pod.UID))
	return fmt.Sprintf("%s-reapply-%x", strings.TrimRight(pod.Name[:min(len(pod.Name), maxPrefix)], ".-"), hash[:5])
}

func find(all []v1alpha1.InstanceResize, name string) *v1alpha1.InstanceResize {
	if i := slices.IndexFunc(all, func(z v1alpha1.InstanceResize) bool { return z.Name == name }); i >= 0 {
		return &all[i]
	}
	return nil
}
