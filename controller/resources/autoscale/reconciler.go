package autoscale

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/trends"
	"github.com/mooring-dev/mooring/controller/resources/fit/clusters"
	"github.com/mooring-dev/mooring/controller/safety/requester"
)

const (
	// pollInterval covers schedules and decreases. An agent that wants growth triggers a reconciliation.
	pollInterval = 10 * time.Second
	// retryInterval follows a transient obstacle.
	retryInterval = 2 * time.Second
)

// Validator checks a resize with a dry run, and removes what would delay it; see resize.Reconciler.
type Validator interface {
	Validate(context.Context, *v1alpha1.InstanceResize) (*kube.Rejection, error)
	Expedite(ctx context.Context, z *v1alpha1.InstanceResize, pod *corev1.Pod, container string)
	Withdraw(ctx context.Context, pod *corev1.Pod, container string, names []corev1.ResourceName) (bool, error)
}

// Gate reports what a resize must wait for; see disruption.Gate.
type Gate interface {
	ResizeBlocker(ctx context.Context, reader client.Reader, z *v1alpha1.InstanceResize, i int) (string, error)
}

// Reconciler applies spec.autoscale, spec.volume and spec.resize.reapply of DatabasePolicies.
type Reconciler struct {
	kube      *kube.Client
	inventory *inventory.Inventory
	clusters  *clusters.Reader
	trends    *trends.Store
	validator Validator
	gate      Gate
	trail     *requester.Trail
	now       func() time.Time
	// memos has the memo of each policy, by name.
	memos sync.Map
}

// NewReconciler returns a Reconciler.
func NewReconciler(
	c *kube.Client, inv *inventory.Inventory, reader *clusters.Reader, history *trends.Store, v Validator, gate Gate,
	trail *requester.Trail, now func() time.Time,
) *Reconciler {
	return &Reconciler{
		kube:      c,
		inventory: inv,
		clusters:  reader,
		trends:    history,
		validator: v,
		gate:      gate,
		trail:     trail,
		now:       now,
	}
}

// A memo contains the results of a policy's last reconciliation. It is immutable once stored, and safe to lose.
type memo struct {
	uid        types.UID
	generation int64
	store      store
	statusAt   time.Time
	// scaled is true if the policy had autoscaling.
	scaled bool
	// growth has the obstacle of each goal that grows.
	growth     map[string]*kube.Rejection
	rejections map[string]rejection
	claims     map[claimKey]claimCheck
}

type rejection struct {
	*kube.Rejection
	until time.Time
}

func (g *goal) key() string { return string(g.Pod.UID) + "/" + string(g.dimension) }

func (r *Reconciler) memoOf(policy types.NamespacedName) memo {
	stored, _ := r.memos.Load(policy)
	m, _ := stored.(memo)
	return m
}

// A pass is one reconciliation of a policy.
type pass struct {
	*Reconciler
	policy        *v1alpha1.DatabasePolicy
	resizes       history
	before, after memo
	requeue       time.Duration
	claimsRead    int
}

// Configured reports whether a policy needs this reconciler.
func Configured(p *v1alpha1.DatabasePolicy) bool {
	return Scales(p) || reapplies(p, memory)
}

// Scales reports whether a policy follows what its agents measure.
func Scales(p *v1alpha1.DatabasePolicy) bool {
	return p.Spec.Autoscale != nil || p.Spec.Volume != nil
}

// Reconcile starts the changes that a policy's instances need, and reports them in its status.
func (r *Reconciler) Reconcile(ctx context.Context, name types.NamespacedName) (time.Duration, error) {
	p := &pass{Reconciler: r, policy: &v1alpha1.DatabasePolicy{}, requeue: pollInterval}
	found, err := r.kube.Fetch(ctx, "policy", name, p.policy)
	if !found || p.policy.DeletionTimestamp != nil {
		r.memos.Delete(name)
		return 0, err
	}

	p.resizes, err = resizesOf(ctx, r.kube, p.policy)
	if err != nil {
		return 0, err
	}

	errs := []error{p.abortUnwanted(ctx)}
	if !Configured(p.policy) {
		if err := p.forgetSizes(ctx, r.memoOf(name)); err != nil {
			return 0, err
		}
		r.memos.Delete(name)
		return 0, errors.Join(append(errs, p.pruneAttempts(ctx, nil, nil), p.writeStatus(ctx, nil, nil))...)
	}
	last := r.memoOf(name)
	if last.uid == p.policy.UID && last.generation == p.policy.Generation {
		p.before = last
	}
	wasScaled := last.uid == p.policy.UID && last.scaled || len(p.policy.Status.Sizes) > 0
	p.after = memo{
		uid: p.policy.UID, generation: p.policy.Generation, statusAt: p.before.statusAt, scaled: Scales(p.policy),
		growth: map[string]*kube.Rejection{}, rejections: map[string]rejection{}, claims: map[claimKey]claimCheck{},
	}
	sizes := p.loadSizes(ctx)
	withSizes := *p.policy
	limits := p.podLimits(sizes.Pods)
	if !Scales(p.policy) && len(sizes.Pods)+len(limits) == 0 {
		again, err := p.idle(ctx, name, wasScaled)
		return again, errors.Join(append(errs, err)...)
	}

	withSizes.Status.Sizes = sizes.Clusters
	clusters, err := r.clustersOf(ctx, &withSizes, p.resizes)
	if err != nil {
		return 0, err
	}
	var rows map[*member]*v1alpha1.AutoscaleStatus
	var shown []v1alpha1.ClusterSize
	if Scales(p.policy) {
		rows, err = p.scaleAll(ctx, clusters)
		shown = sizesOf(&withSizes, clusters)
	}
	if Scales(p.policy) || wasScaled { // otherwise they belong to an earlier policy, whose settings may return
		sizes.Clusters = shown
	}
	sizes.Pods = limits
	errs = append(errs, err, p.reapply(ctx, clusters, sizes.Pods))
	p.saveSizes(ctx, sizes)
	errs = append(errs, p.writeStatus(ctx, rows, shown))
	r.memos.Store(name, p.after)
	return p.requeue, errors.Join(errs...)
}

// idle finishes the pass of a policy that has nothing to scale or reapply. Most policies are like that, so it reads no
// pods, and returns only when the stored sizes are due to be read.
func (p *pass) idle(ctx context.Context, name types.NamespacedName, wasScaled bool) (time.Duration, error) {
	if wasScaled {
		if err := p.forgetSizes(ctx, p.after); err != nil {
			return 0, err
		}
		p.after.store.object = v1alpha1.DatabaseSize{}
	}
	p.memos.Store(name, p.after)
	p.requeue = p.after.store.until.Sub(p.now())
	err := errors.Join(p.pruneAttempts(ctx, nil, nil), p.writeStatus(ctx, nil, nil))
	return p.requeue, err
}

// scaleAll starts the changes of limits and volumes that the clusters need, and returns the status of their members.
func (p *pass) scaleAll(ctx context.Context, clusters []*cluster) (map[*member]*v1alpha1.AutoscaleStatus, error) {
	var errs []error
	var goals []*goal
	for _, c := range clusters {
		own := append(c.goals(memory), c.goals(cpu)...) // a lack of memory is more dangerous
		errs = append(errs, p.scale(ctx, c, own))
		goals = append(goals, own...)
	}

	p.recordObstacles(goals)
	rows := statusRows(clusters, goals)
	for _, c := range clusters {
		for _, m := range c.members {
			p.scaleVolumes(ctx, c, m, rows[m])
		}
		errs = append(errs, p.prune(ctx, c))
	}
	return rows, errors.Join(errs...)
}

func (p *pass) recordObstacles(goals []*goal) {
	for _, g := range goals {
		// The agent's evidence on a kill can arrive after the pod's status.
		if g.isNew(p.now()) || g.down != nil && kube.OOMKilled(kube.ContainerStatus(g.Pod, g.down.Name), p.now()) {
			p.requeue = retryInterval
		}
		if g.grows() {
			p.after.growth[g.key()] = g.obstacle
			if g.obstacle.Transient {
				p.requeue = retryInterval
			}
		}
	}
}

func (p *pass) prune(ctx context.Context, c *cluster) error {
	for _, z := range c.resizes.obsolete(c.members) {
		if err := p.kube.Delete(ctx, z.DeepCopy()); client.IgnoreNotFound(err) != nil {
			return fmt.Errorf("delete resize %q: %w", z.Name, err)
		}
	}
	return nil
}

// event reports a change on the policy. The recorder merges events unless their related objects differ.
func (p *pass) event(related client.Object, kind, reason, format string, args ...any) {
	p.kube.Events.Eventf(p.policy, related, kind, reason, "Autoscale", "%s", kube.Clip(fmt.Sprintf(format, args...)))
}
