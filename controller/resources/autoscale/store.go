package autoscale

import (
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

const (
	// storeInterval is how often a DatabaseSize is read. It is not watched, because the controller must work without its
	// CRD: Helm installs none in an upgrade.
	storeInterval = 5 * time.Minute
	// idleStoreInterval is the longest interval for a policy without any size. Its interval doubles until then.
	idleStoreInterval = time.Hour
	// restoreTakes is how long after a policy its DatabaseSize may arrive from a backup. It is polled meanwhile.
	restoreTakes = 10 * time.Minute
)

// A store is the last known state of a policy's DatabaseSize.
type store struct {
	// object has no resource version if it does not exist.
	object v1alpha1.DatabaseSize
	// failed is true if the last request failed. The policy's status has the newest sizes then.
	failed bool
	// until is when the object must be read again.
	until time.Time
}

// loadSizes returns the stored sizes. A cluster without one keeps that of status.sizes.
func (p *pass) loadSizes(ctx context.Context) v1alpha1.DatabaseSizeSpec {
	p.after.store = p.before.store
	if !p.now().Before(p.before.store.until) {
		p.readStore(ctx)
	}

	sizes := v1alpha1.DatabaseSizeSpec{Engine: string(p.policy.Spec.Engine)}
	if stored := &p.after.store.object.Spec; stored.Engine == sizes.Engine {
		stored.DeepCopyInto(&sizes)
	}

	for _, shown := range p.policy.Status.Sizes {
		i := slices.IndexFunc(sizes.Clusters, func(s v1alpha1.ClusterSize) bool { return s.Cluster == shown.Cluster })
		if i < 0 {
			sizes.Clusters = append(sizes.Clusters, shown)
		} else if last := &p.before.store; last.failed && last.object.ResourceVersion != "" && hasLimit(shown) {
			// The status has continued from the stored size.
			sizes.Clusters[i] = shown
		}
	}
	return sizes
}

func (p *pass) readStore(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, kube.RequestTimeout)
	defer cancel()
	s := store{until: p.now().Add(storeInterval)}
	switch age := p.now().Sub(p.policy.CreationTimestamp.Time); {
	case !Scales(p.policy) && len(p.resizes) == 0 && len(p.before.store.object.Spec.Pods) == 0:
		s.until = p.now().Add(min(max(age, pollInterval), idleStoreInterval))
	case age < restoreTakes:
		s.until = p.now().Add(pollInterval)
	}

	if err := p.kube.Live.Get(ctx, client.ObjectKeyFromObject(p.policy), &s.object); client.IgnoreNotFound(err) != nil {
		p.storeFailed(err)
		return
	}
	p.after.store = s
}

// storeFailed reports an error. It does not fail the reconciliation, whose back-off would delay growth.
func (p *pass) storeFailed(err error) {
	if !p.before.store.failed {
		p.event(nil, corev1.EventTypeWarning, "SizesNotStored",
			"the sizes will not outlive this policy: %s; check that the CRDs and roles are from this release", err)
	}
	p.after.store.until = p.now().Add(rejectionLasts)
	p.after.store.failed = true
}

func hasLimit(s v1alpha1.ClusterSize) bool { return s.CPU.Limit != nil || s.Memory.Limit != nil }

// saveSizes writes the DatabaseSize. It creates none without a limit, because a restore skips an object that exists.
func (p *pass) saveSizes(ctx context.Context, sizes v1alpha1.DatabaseSizeSpec) {
	s := &p.after.store
	exists := s.object.ResourceVersion != ""
	empty := len(sizes.Pods) == 0 && !slices.ContainsFunc(sizes.Clusters, hasLimit)
	if s.failed || !exists && empty || equality.Semantic.DeepEqual(s.object.Spec, sizes) {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, kube.RequestTimeout)
	defer cancel()
	object := s.object.DeepCopy()
	object.Namespace = p.policy.Namespace
	object.Name = p.policy.Name
	object.Spec = *sizes.DeepCopy()
	var err error
	if exists {
		err = p.kube.Update(ctx, object)
	} else {
		err = p.kube.Create(ctx, object)
	}

	switch {
	case err == nil:
		s.object = *object
	case apierrors.IsConflict(err), apierrors.IsAlreadyExists(err), exists && apierrors.IsNotFound(err):
		s.until = time.Time{}
		p.requeue = retryInterval
	default:
		p.storeFailed(err)
	}
}

// forgetSizes deletes the DatabaseSize of a policy from which a user has removed all settings that need it.
func (p *pass) forgetSizes(ctx context.Context, last memo) error {
	wasConfigured := last.uid == p.policy.UID || len(p.policy.Status.Sizes) > 0
	if !wasConfigured || p.policy.Annotations[kube.InvalidAnnotation] != "" {
		return nil
	}
	var object v1alpha1.DatabaseSize
	object.Namespace = p.policy.Namespace
	object.Name = p.policy.Name
	if err := p.kube.Delete(ctx, &object); client.IgnoreNotFound(err) != nil && !meta.IsNoMatchError(err) {
		return fmt.Errorf("delete the stored sizes: %w", err)
	}
	return nil
}
