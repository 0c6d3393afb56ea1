package autoscale

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/operators"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/resources/fit"
)

// claimOf reads the PersistentVolumeClaim that contains a member's data or log directory.
func (p *pass) claimOf(ctx context.Context, c *cluster, m *member, directory string) (*corev1.PersistentVolumeClaim, *kube.Rejection) {
	var pod corev1.Pod // the cache omits volumes
	if err := p.kube.Live.Get(ctx, client.ObjectKeyFromObject(m.Pod), &pod); err != nil {
		return nil, notChecked(fmt.Errorf("read pod %q: %w", m.Pod.Name, err))
	}
	dir := cmp.Or(m.instance.GetDataDir(), c.size.DataDirectory)
	for _, d := range p.policy.Spec.Directories {
		if d.Name == dataDirectory { // the agent measures this one instead
			dir = path.Clean(d.Path)
		}
	}
	container := cmp.Or(m.container(), p.policy.Spec.Container, c.size.Container)
	name := fit.NewPod(&pod).MountOf(container, dir).Claim
	if directory == logDirectory {
		dataClaim := name
		dir = cmp.Or(m.separateLog().GetPath(), c.size.LogDirectory)
		name = fit.NewPod(&pod).MountOf(container, dir).Claim
		if name == "" || name == dataClaim {
			return nil, kube.Reject("NoClaim", "the log directory %q is not on a PersistentVolumeClaim of its own", dir)
		}
	}

	// A server with a full volume may never have started, so the place of its data can be unknown.
	if name == "" && m.missing != nil && (dir == "" || kube.Container(&pod, container) == nil) {
		claims := slices.DeleteFunc(pod.Spec.Volumes, func(v corev1.Volume) bool { return v.PersistentVolumeClaim == nil })
		if len(claims) != 1 {
			return nil, kube.Reject("NoClaim",
				"no server was found, and the pod has %d claims: expand its data volume with kubectl edit pvc", len(claims))
		}
		name = claims[0].PersistentVolumeClaim.ClaimName
	}
	if name == "" {
		return nil, kube.Reject("NoClaim", "the data directory %q is not on a PersistentVolumeClaim", dir)
	}
	var claim corev1.PersistentVolumeClaim
	switch err := p.kube.Live.Get(ctx, types.NamespacedName{Namespace: pod.Namespace, Name: name}, &claim); {
	case apierrors.IsForbidden(err):
		return nil, kube.Reject("NotPermitted", "the controller has no access to claims: enable the installation option volume-expansion")
	case err != nil:
		return nil, notChecked(fmt.Errorf("read claim %q: %w", name, err))
	}
	return &claim, nil
}

// checkDisk rejects an expansion for which the node's disk is known to lack the space. Kubernetes cannot undo a failed
// expansion before 1.34. If nothing reports the free space, the storage driver decides.
func (p *pass) checkDisk(ctx context.Context, m *member, claim *corev1.PersistentVolumeClaim, size int64) *kube.Rejection {
	snapshot, err := p.clusters.Read(ctx)
	if err != nil {
		return notChecked(err)
	}
	pod := snapshot.Pod(m.Pod.Namespace, m.Pod.Name)
	if pod == nil {
		return notChecked(fmt.Errorf("pod %q is newer than the last reading of the cluster", m.Pod.Name))
	}

	answer := snapshot.CheckDisk(pod, claim, size)
	if answer.Verdict == query.DoesNotFit {
		return kube.Reject("DiskFull", "%s: free space there, or find another node with kubectl mooring capacity", answer.Reason)
	}
	return nil
}

// checkExpandable rejects a claim whose storage class does not allow expansion.
func (p *pass) checkExpandable(ctx context.Context, claim *corev1.PersistentVolumeClaim) *kube.Rejection {
	const (
		reason = "NotExpandable"
		advice = "free space, or move the data to a larger volume"
	)
	name := cmp.Or(claim.Annotations[corev1.BetaStorageClassAnnotation], *cmp.Or(claim.Spec.StorageClassName, new("")))
	if name == "" {
		return kube.Reject(reason, "claim %q has no storage class, so it cannot expand: %s", claim.Name, advice)
	}

	var class storagev1.StorageClass
	if err := p.kube.Live.Get(ctx, types.NamespacedName{Name: name}, &class); client.IgnoreNotFound(err) != nil {
		return notChecked(fmt.Errorf("read storage class %q: %w", name, err))
	}
	if class.AllowVolumeExpansion == nil || !*class.AllowVolumeExpansion {
		return kube.Reject(reason, "storage class %q of claim %q does not set allowVolumeExpansion: %s", name, claim.Name, advice)
	}
	return nil
}

// checkClaimOwner rejects a claim whose operator may fail when it is larger than the operator specified.
func checkClaimOwner(spec *v1alpha1.DatabasePolicySpec, m *member) *kube.Rejection {
	op := operators.Of(m.Pod)
	a := spec.Autoscale
	if op.ExpandThrough == "" || spec.Volume != nil && spec.Volume.IgnoreOperator ||
		a != nil && a.Volume != nil && a.Volume.IgnoreOperator {
		return nil
	}
	return kube.Reject("ManagedByOperator", "%s may stop reconciling a cluster with a larger claim. To expand it, %s. If "+
		"external volume autoscaling is enabled in the operator, set volume.ignoreOperator", op.Name, op.ExpandThrough)
}
