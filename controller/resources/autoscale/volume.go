package autoscale

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/trends"
)

const (
	obstacleExpanding = "Expanding"
	obstacleNotGrown  = "FileSystemNotGrown"
	// expansionAnnotation is on a claim until its expansion is verified. Its value is an expansion as JSON.
	expansionAnnotation = "mooring.dev/expansion"
	// expansionTimeout is when an unverified expansion is reported as a problem.
	expansionTimeout = 10 * time.Minute
	// claimInterval is how often a claim is read while it needs no change.
	claimInterval = 10 * time.Minute
	// newClaimAge is how long a claim is brought up to the size of its cluster.
	newClaimAge = 24 * time.Hour
	// claimsPerPass keeps growth from waiting behind many requests.
	claimsPerPass = 8
)

// The directories whose volumes are expanded, by their names in agentpb.Volume.
const (
	dataDirectory = "data"
	logDirectory  = "log"
)

// claimKey identifies the claim of a pod's directory.
type claimKey struct {
	pod       types.UID
	directory string
}

// expansion records the state before a claim was expanded.
type expansion struct {
	// FileSystemBytes is the claim's capacity if the file system was not measured.
	FileSystemBytes int64       `json:"fileSystemBytes"`
	At              metav1.Time `json:"at"`
}

// claimCheck is the result of reconciling a claim. Claims are not cached, so it is reused while its inputs are the same.
type claimCheck struct {
	wanted, fileSystem int64
	capacity           int64
	// volume is the name of the PersistentVolume, and created is when the claim was created.
	volume   string
	created  time.Time
	obstacle *kube.Rejection
	until    time.Time
}

// scaleVolumes reports the state of a member's data and log volumes, and expands them if the policy calls for it.
func (p *pass) scaleVolumes(ctx context.Context, c *cluster, m *member, row *v1alpha1.AutoscaleStatus) {
	fullAt := p.volumeFullAt(m, c.now)
	if !fullAt.IsZero() {
		row.VolumeFullAt = new(metav1.NewTime(fullAt.Truncate(time.Minute)))
	}

	row.Volume = p.scaleVolume(ctx, c, m, dataDirectory, &p.policy.Spec)

	// A full log stops the server, and then only the stored directory leads to its claim.
	if m.separateLog() != nil || m.instance.GetVolumes() == nil && c.size.LogDirectory != "" {
		spec := p.policy.Spec
		spec.Volume = nil // it is the size of the data volume
		row.LogVolume = p.scaleVolume(ctx, c, m, logDirectory, &spec)
	}
}

// scaleVolume expands the volume of one directory according to spec, and returns its status.
func (p *pass) scaleVolume(
	ctx context.Context, c *cluster, m *member, directory string, spec *v1alpha1.DatabasePolicySpec,
) *v1alpha1.ScalingStatus {
	key := claimKey{m.Pod.UID, directory}
	check := p.before.claims[key]
	measured, size := m.volumeDemand(directory, check.volume)
	if peer := p.peerVolume(c, m, directory, check); peer.Wanted > measured.Wanted {
		measured = peer
	}

	fault := c.checkFaults(c.members...) // a drill must cause nothing that cannot be undone
	wanted, apply, limited := volumeGoal(spec, measured, fault)
	if spec.Volume == nil && (spec.Autoscale == nil || spec.Autoscale.Volume == nil) {
		return scalingStatus(memory, size>>20<<20, measured, limited)
	}

	switch {
	case check.wanted == apply.Wanted && check.fileSystem == size && c.now.Before(check.until):
	case p.claimsRead < claimsPerPass:
		p.claimsRead++
		check = p.checkClaim(ctx, c, m, directory, apply, size)
	default:
		p.requeue = retryInterval
	}

	p.after.claims[key] = check
	if wanted.Wanted <= check.capacity {
		wanted = measured
		wanted.Wanted = check.capacity
		if measured.Reason.Grows() && limited == nil {
			limited = kube.Reject(obstacleNotGrown, "the file system is much smaller than its claim: check the storage driver")
		}
	}
	return scalingStatus(memory, check.capacity, wanted, cmp.Or(check.obstacle, limited))
}

// volumeFullAt returns when a member's data volume will be full, or zero. It prefers the daily trend of the shard.
func (p *pass) volumeFullAt(m *member, now time.Time) time.Time {
	if v := m.volume(dataDirectory); v != nil {
		fileSystem := trends.FileSystemOf(m.instance.Status.Reply, m.instance.Instance, v)

		return p.trends.Forecast(fileSystem, now).Expected
	}

	at := m.instance.GetAutoscale().GetVolumeFullAt()
	if !at.IsValid() {
		return time.Time{}
	}

	return at.AsTime()
}

// volume returns the measurements of a member's directory, or nil.
func (m *member) volume(directory string) *agentpb.Volume {
	for _, v := range m.instance.GetVolumes() {
		if v.GetDirectory() == directory {
			return v
		}
	}

	return nil
}

// separateLog returns the measurements of a member's log directory if that has a file system of its own, or nil.
func (m *member) separateLog() *agentpb.Volume {
	data := m.volume(dataDirectory)
	log := m.volume(logDirectory)
	if data == nil || log.GetDemand() == nil || trends.SameFileSystem(data, log) {
		return nil
	}

	return log
}

// volumeDemand returns what the volume of a member's directory needs, and the size of its file system if that is
// measured. volume is the name of its PersistentVolume.
func (m *member) volumeDemand(directory, volume string) (state.Demand, int64) {
	demand := m.instance.GetAutoscale().GetVolume()
	size := m.instance.GetAutoscale().GetVolumeBytes()
	if directory == logDirectory {
		demand = m.separateLog().GetDemand()
		size = m.separateLog().GetSizeBytes()
	}

	for _, v := range m.instance.Status.Reply.GetIdleVolumes() {
		matches := v.GetName() == volume
		if v.GetName() == "" {
			matches = directory == dataDirectory
		}

		if size == 0 && v.GetPodUid() == string(m.Pod.UID) && matches {
			return demandOf(v.GetDemand()), v.GetSizeBytes()
		}
	}
	return m.demand(demand), size
}

// peerVolume returns the size of another member's claim, if a copy of its data would fill half of a new claim.
// Without that condition, Mooring would undo a deliberate move to smaller volumes.
func (p *pass) peerVolume(c *cluster, m *member, directory string, own claimCheck) (want state.Demand) {
	if c.name == "" || own.capacity == 0 || c.now.Sub(own.created) > newClaimAge ||
		strings.HasSuffix(m.Pod.Labels["app.kubernetes.io/component"], "arbiter") {
		return want
	}

	for _, peer := range c.members {
		claim := p.before.claims[claimKey{peer.Pod.UID, directory}]
		for _, v := range peer.instance.GetVolumes() {
			used := v.GetSizeBytes() - v.GetAvailableBytes()
			shared := v.GetSizeBytes() > claim.capacity/10*11
			if v.GetDirectory() == directory && !shared && used > own.capacity/2 &&
				claim.capacity > max(own.capacity, want.Wanted) {
				want = state.Demand{Wanted: claim.capacity, Reason: reasonFollow,
					Evidence: fmt.Sprintf("pod %q holds %dMi", peer.Pod.Name, used>>20)}
			}
		}
	}
	return want
}

// volumeGoal returns the size to report, the size to apply, and what limits automatic expansion.
func volumeGoal(
	spec *v1alpha1.DatabasePolicySpec, measured state.Demand, fault *kube.Rejection,
) (wanted, apply state.Demand, limited *kube.Rejection) {
	wanted = measured
	switch a := spec.Autoscale; {
	case measured.Wanted <= 0:
	case !a.Acts() || a.Volume == nil:
		limited = kube.Reject("RecommendOnly", "set spec.volume.size, or spec.autoscale.volume.max with the mode Grow or Auto")
	case fault != nil:
		limited = fault
	case measured.Wanted > a.Volume.Max.Value():
		wanted.Wanted = a.Volume.Max.Value()
		apply = wanted
		limited = kube.Reject("AtMaximum", "the volume needs more than volume.max of %s", &a.Volume.Max)
	default:
		apply = wanted
	}

	if v, a := spec.Volume, spec.Autoscale; v != nil && a != nil && a.Volume != nil && v.Size.Cmp(a.Volume.Max) > 0 {
		limited = kube.Reject("AboveMaximum", "spec.volume.size of %s exceeds spec.autoscale.volume.max of %s: change one of them", &v.Size,
			&a.Volume.Max)
	} else if v != nil && v.Size.Value() > apply.Wanted {
		apply = state.Demand{Wanted: v.Size.Value(), Reason: reasonRequested, Evidence: "spec.volume.size is " + v.Size.String()}
	}
	if apply.Wanted > wanted.Wanted {
		wanted = apply
	}
	return wanted, apply, limited
}

// checkClaim verifies the previous expansion of a member's claim, and starts the next one.
func (p *pass) checkClaim(
	ctx context.Context, c *cluster, m *member, directory string, want state.Demand, fileSystem int64,
) claimCheck {
	ctx, cancel := context.WithTimeout(ctx, kube.RequestTimeout)
	defer cancel()
	last := p.before.claims[claimKey{m.Pod.UID, directory}]
	check := claimCheck{wanted: want.Wanted, fileSystem: fileSystem}
	claim, no := p.claimOf(ctx, c, m, directory)
	if no == nil {
		check.capacity = claim.Status.Capacity.Storage().Value()
		check.volume = claim.Spec.VolumeName
		check.created = claim.CreationTimestamp.Time
		no = p.verify(ctx, claim, check.fileSystem)
		if want.Reason == reasonRequested && want.Wanted > max(check.capacity, claim.Spec.Resources.Requests.Storage().Value()) {
			no = nil // a request does not wait for an earlier expansion
		}
	}

	if no == nil && want.Wanted > check.capacity {
		no = checkClaimOwner(&p.policy.Spec, m)
	}
	if no == nil {
		no = p.checkExpandable(ctx, claim)
	}
	if no == nil && want.Wanted > check.capacity { // the claim's request is then smaller too
		no = p.expand(ctx, m, claim, want, check.fileSystem)
	}

	interval := claimInterval
	switch {
	case no == nil:
	case no.Reason == obstacleNotGrown && (last.obstacle == nil || last.obstacle.Reason != no.Reason):
		p.event(claim, corev1.EventTypeWarning, no.Reason, "%s", no.Message)
	case no.Transient, want.Wanted > check.capacity:
		interval = rejectionLasts
	}

	check.obstacle = no
	check.until = p.now().Add(interval)
	return check
}

func (p *pass) expand(
	ctx context.Context, m *member, claim *corev1.PersistentVolumeClaim, want state.Demand, fileSystem int64,
) *kube.Rejection {
	from := claim.Status.Capacity.Storage()
	to := memory.quantity(want.Wanted)
	if no := p.checkEnabled(ctx, true); no != nil {
		return no
	}
	if want.Reason != reasonRequested && fileSystem > from.Value()/10*11 {
		return kube.Reject("SharedFileSystem", "the file system is larger than claim %q, so expanding the claim would not help", claim.Name)
	}

	no := p.checkDisk(ctx, m, claim, want.Wanted)
	if no != nil {
		return no
	}

	record, _ := json.Marshal(expansion{cmp.Or(fileSystem, from.Value()), metav1.NewTime(p.now())}) // cannot fail
	after := claim.DeepCopy()
	metav1.SetMetaDataAnnotation(&after.ObjectMeta, expansionAnnotation, string(record))
	after.Spec.Resources.Requests[corev1.ResourceStorage] = *to
	// Without the lock, this could lower a request that a user has just raised.
	switch err := p.kube.Patch(ctx, after, client.MergeFromWithOptions(claim, client.MergeFromWithOptimisticLock{})); {
	case apierrors.IsForbidden(err), apierrors.IsInvalid(err):
		return kube.Reject("Rejected", "%s", err)
	case err != nil:
		return notChecked(fmt.Errorf("expand claim %q: %w", claim.Name, err))
	}

	p.trail.LogExpansion(p.policy, want.Reason == reasonRequested, fmt.Sprintf("claim %q from %s to %s", claim.Name, from, to))
	p.event(after, corev1.EventTypeNormal, "ExpandingVolume", "claim %q from %s to %s: %s", claim.Name, from, to, want.Evidence)
	return kube.RejectTransient(obstacleExpanding, "%s", progress(after))
}

// verify returns nil unless an expansion is unfinished. It is finished when the agent measures a larger file system.
func (p *pass) verify(ctx context.Context, claim *corev1.PersistentVolumeClaim, fileSystem int64) *kube.Rejection {
	var before expansion
	own := json.Unmarshal([]byte(claim.Annotations[expansionAnnotation]), &before) == nil
	unfinished := claim.Status.Capacity.Storage().Cmp(*claim.Spec.Resources.Requests.Storage()) < 0 ||
		own && fileSystem <= before.FileSystemBytes
	switch {
	case unfinished && own && p.now().Sub(before.At.Time) > expansionTimeout:
		return kube.Reject(obstacleNotGrown, "after %v, still %s; check the claim's events, or remove its annotation %s to stop waiting",
			expansionTimeout, progress(claim), expansionAnnotation)
	case unfinished:
		return kube.RejectTransient(obstacleExpanding, "%s", progress(claim))
	case !own:
		return nil
	}

	patch := client.MergeFromWithOptions(claim.DeepCopy(), client.MergeFromWithOptimisticLock{})
	delete(claim.Annotations, expansionAnnotation)
	if err := p.kube.Patch(ctx, claim, patch); err != nil {
		return notChecked(fmt.Errorf("update claim %q: %w", claim.Name, err))
	}

	p.event(claim, corev1.EventTypeNormal, "VolumeExpanded", "the file system of claim %q grew from %s to %s",
		claim.Name, memory.quantity(before.FileSystemBytes>>20<<20), memory.quantity(fileSystem>>20<<20))
	return nil
}

func progress(claim *corev1.PersistentVolumeClaim) string {
	text := fmt.Sprintf("waiting for claim %q and its file system to grow to %s", claim.Name, claim.Spec.Resources.Requests.Storage())
	for _, c := range claim.Status.Conditions {
		if c.Status == corev1.ConditionTrue {
			text += strings.TrimSuffix(fmt.Sprintf("; %s: %s", c.Type, c.Message), ": ")
		}
	}
	return text
}
