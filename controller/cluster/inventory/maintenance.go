package inventory

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/operators"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// The labels with which Kubernetes marks the template of a pod.
const statefulSetRevision, deploymentRevision = "controller-revision-hash", "pod-template-hash"

// rolloutPause is how long after its last step a rollout counts as in progress, if an operator or a user takes the
// steps. Nothing else tells such a rollout from one that was left unfinished.
const rolloutPause = 15 * time.Minute

// Maintenance returns the rollouts, drains and backups on some of a policy's members. After an error, the result has
// what could be read.
func (inv *Inventory) Maintenance(ctx context.Context, all, of []Member, now time.Time) ([]v1alpha1.ShardMaintenance, error) {
	return inv.searchMaintenance(all, now).of(ctx, of)
}

// maintenanceSearch reads each workload of a policy at most once.
type maintenanceSearch struct {
	inv *Inventory
	now time.Time
	// pods has the pods of each workload.
	pods map[workload][]*corev1.Pod
	// rolling has the workloads that were checked.
	rolling map[workload]bool
	// onlyMixed skips a StatefulSet whose pods all have one revision. That misses the first step of a rollout, but
	// costs no request while nothing happens.
	onlyMixed bool
}

// workload is a StatefulSet or a Deployment, with the label of its pods' revision.
type workload struct{ name, revisionLabel string }

func workloadOf(pod *corev1.Pod) (w workload, ok bool) {
	switch owner := metav1.GetControllerOfNoCopy(pod); {
	case owner == nil || owner.APIVersion != "apps/v1":
	case owner.Kind == "StatefulSet":
		return workload{owner.Name, statefulSetRevision}, true
	case owner.Kind == "ReplicaSet":
		return workload{strings.TrimSuffix(owner.Name, "-"+pod.Labels[deploymentRevision]), deploymentRevision}, true
	}
	return workload{}, false
}

func (inv *Inventory) searchMaintenance(all []Member, now time.Time) *maintenanceSearch {
	s := &maintenanceSearch{inv: inv, now: now, pods: map[workload][]*corev1.Pod{}, rolling: map[workload]bool{}}
	for _, m := range all {
		if w, ok := workloadOf(m.Pod); ok && m.Pod.Status.Phase != corev1.PodFailed {
			s.pods[w] = append(s.pods[w], m.Pod)
		}
	}
	return s
}

func (s *maintenanceSearch) of(ctx context.Context, members []Member) ([]v1alpha1.ShardMaintenance, error) {
	var found []v1alpha1.ShardMaintenance
	add := func(kind v1alpha1.MaintenanceKind, of string) {
		x := v1alpha1.ShardMaintenance{Kind: kind, Of: of}
		if len(found) < v1alpha1.MaxShardMaintenance && !slices.Contains(found, x) {
			found = append(found, x)
		}
	}

	nodes, err := s.inv.NodesOf(ctx, members)
	errs := []error{err}
	for _, m := range members {
		if w, ok := workloadOf(m.Pod); ok {
			rolling, err := s.isRolling(ctx, w)
			errs = append(errs, err)
			if rolling {
				add(v1alpha1.MaintenanceRollout, w.name)
			}
		}
		if nodes[m.Pod.Spec.NodeName].Draining {
			add(v1alpha1.MaintenanceDrain, m.Pod.Spec.NodeName)
		}
		servers, _ := s.inv.InstancesIn(m.Pod) // a member without its agent already counts as lost
		if slices.ContainsFunc(servers, (*agentpb.Instance).GetBackupRunning) {
			add(v1alpha1.MaintenanceBackup, m.Pod.Name)
		}
	}
	return found, errors.Join(errs...)
}

// stored returns ShardStatus.Maintenance. It keeps the previous value if the present one cannot be read.
func (s *maintenanceSearch) stored(ctx context.Context, shard []*Member, was []v1alpha1.ShardMaintenance) []v1alpha1.ShardMaintenance {
	members := make([]Member, len(shard))
	for i, m := range shard {
		members[i] = *m
	}
	found, err := s.of(ctx, members)
	if err != nil {
		return was
	}
	return found
}

func (s *maintenanceSearch) isRolling(ctx context.Context, w workload) (bool, error) {
	rolling, checked := s.rolling[w]
	pods := s.pods[w]
	if checked || len(pods) == 0 {
		return rolling, nil
	}

	differs := func(pod *corev1.Pod) bool { return pod.Labels[w.revisionLabel] != pods[0].Labels[w.revisionLabel] }
	mixed := slices.ContainsFunc(pods, differs)
	if w.revisionLabel == deploymentRevision || s.onlyMixed && !mixed {
		s.rolling[w] = mixed
		return mixed, nil
	}
	set, err := s.inv.statefulSet(ctx, pods[0].Namespace, w.name)
	s.rolling[w] = err == nil && set.isRolling(pods, s.now)
	return s.rolling[w], client.IgnoreNotFound(err)
}

// isRolling reports whether another of a StatefulSet's pods is about to be replaced.
func (set *statefulSet) isRolling(pods []*corev1.Pod, now time.Time) bool {
	if set.Status.UpdateRevision == "" {
		return false
	}
	onDelete := set.Spec.UpdateStrategy.Type == "OnDelete"
	firstUpdated := set.Spec.Ordinals.Start + set.Spec.UpdateStrategy.RollingUpdate.Partition
	outdated, recentStep := false, false
	for _, pod := range pods {
		if pod.Labels[statefulSetRevision] == set.Status.UpdateRevision {
			recentStep = recentStep || now.Sub(pod.CreationTimestamp.Time) < rolloutPause
			continue
		}
		outdated = true
		ordinal, err := ordinalOf(pod.Name, set.Name)
		if !onDelete && (err != nil || ordinal >= firstUpdated) {
			return true
		}
	}
	// An operator lowers the partition step by step.
	operated := metav1.GetControllerOfNoCopy(set) != nil || operators.Of(pods[0]).Name != ""
	return outdated && recentStep && (onDelete || operated)
}
