package autoscale

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/operators"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

// A recreation is a recreated pod that lacks the limits of one manual resize.
type recreation struct {
	*member
	cluster *cluster
	limits  []*v1alpha1.PodLimit
	// resize restores the limits. Its name is derived from the pod's UID, so that a size that was rolled back is not
	// tried again on that pod.
	resize  *v1alpha1.InstanceResize
	shrinks bool
	// onlyCache is true for the second resize of an increase, which restores the server's cache.
	onlyCache bool
}

// reapply restores the stored limits of one recreated pod at a time, replicas first, and sets their messages.
func (p *pass) reapply(ctx context.Context, clusters []*cluster, limits []v1alpha1.PodLimit) error {
	var due []*recreation
	present := map[string]*corev1.Pod{}
	for _, c := range clusters {
		for _, m := range c.members {
			due = append(due, c.recreations(m, limits)...)
			present[m.Pod.Name] = m.Pod
		}
	}

	slices.SortStableFunc(due, func(a, b *recreation) int {
		return cmp.Compare(inventory.RoleOrder(a.Role), inventory.RoleOrder(b.Role))
	})
	var next []string
	var blocker string
	for _, r := range due {
		message := blocker
		if blocker == "" || r.urgent() {
			next = append(next, r.resize.Name)
			message = kube.Clip(p.restore(ctx, r))
		}
		if r.shrinks || !r.Unavailable() && !r.urgent() && !r.onlyCache { // a member that has failed delays no growth
			blocker = message
		}
		for _, l := range r.limits {
			l.Message = message
		}
	}
	return p.pruneAttempts(ctx, next, present)
}

// grows reports whether the resize only raises limits.
func (r *recreation) grows() bool { return !r.shrinks && !r.onlyCache }

// urgent reports whether a server may need its size to start. It then waits for no other pod.
func (r *recreation) urgent() bool { return r.grows() && (r.down != nil || !kube.PodReady(r.Pod)) }

func (m *member) crashLoops(now time.Time) bool { return kube.CrashLoops(m.Pod, m.container(), now) }

// recreations returns what a member lacks, by original resize. It sets the message of limits that no longer apply.
func (c *cluster) recreations(m *member, limits []v1alpha1.PodLimit) (all []*recreation) {
	for i := range limits {
		l := &limits[i]
		if l.Pod != m.Pod.Name {
			continue
		}
		if l.PodUID == string(m.Pod.UID) {
			all = append(all, c.cacheRecreation(m, l)...)
			continue
		}

		d := dimension(l.Resource)
		z, err := c.newAttempt(m, l, limitsAttempt)
		shrinks := d.less(d.amount(&l.Limit), d.amount(l.TemplateLimit))
		role := z.Spec.Target.Role
		if m.Role == "" && !shrinks { // operators label a pod only after its server has started
			role = ""
		}

		started := c.resizes.named(z.Name) != nil // it changes the limit that shows the template
		size := c.sizeOf(m, d)
		obstacle := ""
		switch t := &z.Spec.Target; {
		case !started && d.same(size, d.amount(&l.Limit)):
			if kube.CheckOriginal(m.Pod) != nil {
				l.PodUID = string(m.Pod.UID) // a pod from a backup has the limit, but its template does not
			}
			continue
		case err != nil:
			obstacle = "its stored settings are invalid"
		case shrinks && !c.policy.Spec.Resize.ReappliesDecreases():
			obstacle = "it is a decrease, and the policy does not set spec.resize.reapply"
		case !inventory.InTarget(m.Member, t.Cluster, role, nil):
			obstacle = "it does not match the target of the resize"
		case !started && (c.ownerChanged(m, l) || m.sizeKnown() && !d.same(size, d.amount(l.TemplateLimit))):
			obstacle = "its owner, template or limits have changed"
		}

		if obstacle != "" {
			l.Message = fmt.Sprintf("the size of pod %q is not reapplied, because %s. Create a new resize to restore the size",
				m.Pod.Name, obstacle)
			continue
		}
		if len(all) == 0 || all[len(all)-1].resize.Name != z.Name { // the limits of one resize are adjacent
			all = append(all, &recreation{member: m, cluster: c, resize: z})
		}

		r := all[len(all)-1]
		r.limits = append(r.limits, l)
		r.shrinks = r.shrinks || shrinks
		*pick(d, &r.resize.Spec.Resources.CPU, &r.resize.Spec.Resources.Memory) = new(l.Limit)
	}
	return all
}

// cacheRecreation returns the resize of the cache that is due after a pod has its memory back, if any.
func (c *cluster) cacheRecreation(m *member, l *v1alpha1.PodLimit) []*recreation {
	if l.Cache == nil {
		return nil
	}
	first := c.resizes.named(attemptName(m, l, limitsAttempt))
	z, err := c.newAttempt(m, l, cacheAttempt)
	if err != nil || first == nil || !lifecycle.Restores(first) {
		return nil
	}
	if earlier := c.resizes.named(z.Name); earlier != nil && lifecycle.ResizeApplied(earlier) {
		return nil
	}

	z.Annotations[lifecycle.CacheAnnotation] = fmt.Sprint(l.Cache.Value())
	z.Spec.Resources.Memory = new(l.Limit)
	return []*recreation{{member: m, cluster: c, limits: []*v1alpha1.PodLimit{l}, resize: z, onlyCache: true}}
}

func (m *member) sizeKnown() bool { return m.down != nil || m.instance.GetResources() != nil }

// ownerChanged reports whether a pod has another template or owner than the resized one. The owner's UID is not stored,
// because a restore from a backup changes it.
func (c *cluster) ownerChanged(m *member, l *v1alpha1.PodLimit) bool {
	owner := cmp.Or(metav1.GetControllerOfNoCopy(m.Pod), &metav1.OwnerReference{})
	otherOwner := func(x v1alpha1.ResizeTargetStatus) bool {
		return x.Pod == l.Pod && x.OwnerUID != "" && x.OwnerUID != string(owner.UID)
	}
	return l.Revision != "" && l.Revision != operators.Revision(m.Pod) ||
		slices.ContainsFunc(c.resizes, func(z *v1alpha1.InstanceResize) bool {
			return string(z.UID) == l.ResizeUID && slices.ContainsFunc(z.Status.Targets, otherOwner)
		})
}

// An attempt distinguishes the resizes of one recreated pod.
type attempt string

const (
	limitsAttempt attempt = ""
	cacheAttempt  attempt = "/cache"
)

func attemptName(m *member, l *v1alpha1.PodLimit, a attempt) string {
	const (
		maxPrefix = 44
		hashBytes = 5
	)
	hash := sha256.Sum256([]byte(l.ResizeUID + "/" + string(m.Pod.UID) + string(a)))
	prefix := strings.TrimRight(state.Truncate(m.Pod.Name, maxPrefix, ""), ".-")
	return fmt.Sprintf("%s-reapply-%x", prefix, hash[:hashBytes])
}

// newAttempt returns the resize that restores a limit, still without its resources.
func (c *cluster) newAttempt(m *member, l *v1alpha1.PodLimit, a attempt) (*v1alpha1.InstanceResize, error) {
	z := &v1alpha1.InstanceResize{ObjectMeta: metav1.ObjectMeta{
		Namespace: m.Pod.Namespace, Name: attemptName(m, l, a), Annotations: map[string]string{},
		OwnerReferences: ownedBy(c.policy),
	}}
	err := json.Unmarshal([]byte(l.Settings), &z.Spec)
	z.Spec = inherited(&z.Spec)
	z.Spec.Target.Policy = c.policy.Name
	z.Spec.Target.Pods = []string{m.Pod.Name}
	return z, err
}

// adjustSpec removes the inherited settings that would delay a resize which the server needs.
func (r *recreation) adjustSpec(crashing bool) {
	s := &r.resize.Spec
	if !r.shrinks { // the original resize has verified the size
		s.Soak = nil
		s.Approval = ""
		s.Target.Role = ""
	}
	if r.grows() {
		r.resize.Annotations[lifecycle.RestoreAnnotation] = "true"
	}

	cacheFollowsLater := r.grows() && slices.ContainsFunc(r.limits, func(l *v1alpha1.PodLimit) bool { return l.Cache != nil })
	if s.Resources.Memory == nil || cacheFollowsLater || r.urgent() || crashing && !r.onlyCache {
		s.Cache = v1alpha1.CacheLeave
	}
}

// restore creates the resize of a recreated pod once a dry run passes. It returns a status message.
func (p *pass) restore(ctx context.Context, r *recreation) string {
	z := r.resize
	crashing := r.crashLoops(p.now())
	started := fmt.Sprintf("InstanceResize %q reapplies the size of pod %q", z.Name, r.Pod.Name)
	waits := fmt.Sprintf("the size of pod %q will be reapplied, but ", r.Pod.Name)
	other := p.resizes.where(func(z *v1alpha1.InstanceResize) bool {
		delays := !r.grows() || lifecycle.Reapplies(z) && !r.urgent()
		return delays && !lifecycle.ResizeFinished(z.Status.Phase) && !lifecycle.ReappliesAtStart(z)
	}).last()
	mayBeDown := r.down != nil && r.grows() || crashing && !r.onlyCache
	serves := r.missing == nil && (r.grows() || kube.PodReady(r.Pod))
	switch earlier := p.resizes.named(z.Name); {
	case earlier != nil && lifecycle.ResizeFinished(earlier.Status.Phase):
		return fmt.Sprintf("InstanceResize %q ended as %s, so no size is reapplied; delete it to retry", z.Name, earlier.Status.Phase)
	case earlier != nil:
		return started
	case !mayBeDown && !serves:
		if r.isNew(p.now()) {
			p.requeue = retryInterval
		}
		return waits + "the pod is not ready"
	case other != nil:
		return waits + fmt.Sprintf("InstanceResize %q has not finished", other.Name)
	}

	r.adjustSpec(crashing)
	no := p.unlessRejected(fmt.Sprint(z.Name, crashing), r.isNew(p.now()), func() *kube.Rejection {
		if no := p.dryRun(ctx, r.cluster, z); no != nil {
			return no
		}
		return p.create(ctx, r.cluster, z)
	})
	if no != nil {
		if r.isNew(p.now()) {
			p.requeue = retryInterval
		}
		return waits + "the dry run fails: " + no.Message
	}
	if r.down != nil && !r.cluster.policy.Spec.Resize.NeedsApproval() {
		p.validator.Expedite(ctx, z, r.Pod, r.down.Name)
	}
	return started
}

// pruneAttempts deletes the resizes of reapply that wait although they are not next, or whose pod was replaced.
func (p *pass) pruneAttempts(ctx context.Context, next []string, present map[string]*corev1.Pod) error {
	replaced := func(x v1alpha1.ResizeTargetStatus) bool {
		return present[x.Pod] != nil && string(present[x.Pod].UID) != x.UID
	}
	for _, z := range p.resizes.where(lifecycle.Reapplies) {
		current := len(z.Status.Targets) > 0 && !slices.ContainsFunc(z.Status.Targets, replaced)
		if slices.Contains(next, z.Name) || lifecycle.ResizeInProgress(z) || lifecycle.ResizeFinished(z.Status.Phase) && current {
			continue
		}
		// The precondition fails if the cache is stale and the resize has started.
		err := p.kube.Delete(ctx, z.DeepCopy(), client.Preconditions{ResourceVersion: &z.ResourceVersion})
		if client.IgnoreNotFound(err) != nil {
			return fmt.Errorf("delete resize %q: %w", z.Name, err)
		}
	}
	return nil
}
