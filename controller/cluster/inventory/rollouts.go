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

	"github.com/mooring-dev/mooring/agent/api/operators"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// rolloutPause is how long after its last step a rollout counts as in progress, if an operator or a user takes the
// steps. Nothing else tells such a rollout from one that was left unfinished.
const rolloutPause = 15 * time.Minute

// maxWorkloadReads limits the concurrent requests of one search.
const maxWorkloadReads = 64

type workloadKind int

const (
	ofStatefulSet workloadKind = iota
	ofDeployment
	// ofOperator is any other owner.
	ofOperator
)

// workload is a set of pods that have one revision, except during a rollout.
type workload struct {
	kind workloadKind
	name string
	// group divides the pods of an operator.
	group string
}

func workloadOf(m Member) (w workload, ok bool) {
	pod := m.Pod
	switch owner := metav1.GetControllerOfNoCopy(pod); {
	case owner == nil || owner.APIVersion != "apps/v1":
	case owner.Kind == "StatefulSet":
		return workload{kind: ofStatefulSet, name: owner.Name}, true
	case owner.Kind == "ReplicaSet":
		return workload{kind: ofDeployment, name: strings.TrimSuffix(owner.Name, "-"+pod.Labels[operators.DeploymentRevision])}, true
	}
	if operators.PodRevision(pod) == "" {
		return workload{}, false
	}

	// A known operator may have one owner for each pod. Another one may have several templates in a shard.
	op := operators.Of(pod)
	if op.Owners == nil {
		return workload{kind: ofOperator, name: pod.OwnerReferences[0].Name}, true
	}
	return workload{kind: ofOperator, name: op.Cluster(pod.Labels), group: op.TemplateGroup(pod.Labels)}, true
}

func (w workload) revisionOf(pod *corev1.Pod) string {
	switch w.kind {
	case ofStatefulSet:
		return pod.Labels[operators.StatefulSetRevision]
	case ofDeployment:
		return pod.Labels[operators.DeploymentRevision]
	}
	return operators.PodRevision(pod)
}

// progress is what one workload shows of a rollout.
type progress struct {
	// rolling is true if a pod is about to be replaced, and waiting if one is outdated until a user continues the rollout.
	rolling, waiting bool
	// stepped is true if a pod was updated within rolloutPause.
	stepped bool
}

// rollouts names the members' workloads that are being updated. A step in one workload counts for its whole shard,
// because some operators have one for each pod.
func (s *maintenanceSearch) rollouts(ctx context.Context, members []Member) (names []string, _ error) {
	unread := s.readProgress(ctx, members)

	workloads := make([]workload, len(members))
	progresses := make([]progress, len(members))
	for i, m := range members {
		w, ok := workloadOf(m)
		if ok {
			workloads[i] = w
			progresses[i] = s.progress[w]
		}
	}

	steppedBeside := func(m Member) bool {
		for i, other := range members {
			if progresses[i].stepped && m.MayShareShard(other) {
				return true
			}
		}
		return false
	}
	for i, m := range members {
		if progresses[i].rolling || progresses[i].waiting && steppedBeside(m) {
			names = append(names, workloads[i].name)
		}
	}
	return names, unread
}

// readProgress reads each workload of the members once. It does so concurrently, because a fault's lease waits for the
// result, and each shard can have a StatefulSet.
func (s *maintenanceSearch) readProgress(ctx context.Context, members []Member) error {
	var unknown []workload
	for _, m := range members {
		w, ok := workloadOf(m)
		_, known := s.progress[w]
		if ok && !known && len(s.pods[w]) > 0 {
			s.progress[w] = progress{}
			unknown = append(unknown, w)
		}
	}

	found := make([]progress, len(unknown))
	errs := make([]error, len(unknown))
	kube.ParallelizeUpTo(maxWorkloadReads, len(unknown), func(i int) { found[i], errs[i] = s.progressOf(ctx, unknown[i]) })

	for i, w := range unknown {
		s.progress[w] = found[i]
	}
	return errors.Join(errs...)
}

func (s *maintenanceSearch) progressOf(ctx context.Context, w workload) (progress, error) {
	var (
		p   progress
		err error
	)

	pods := s.pods[w]
	first := w.revisionOf(pods[0])
	mixed := slices.ContainsFunc(pods, func(pod *corev1.Pod) bool { return w.revisionOf(pod) != first })
	switch {
	case w.kind == ofDeployment:
		p.rolling = mixed
	case w.kind == ofOperator:
		p.rolling = mixed && slices.ContainsFunc(pods, s.recentlyStarted)
	case mixed || !s.onlyMixed:
		p, err = s.progressOfStatefulSet(ctx, w.name, pods)
	}

	return p, err
}

// recentlyStarted includes a pod that has become ready again, because some operators update pods in place.
func (s *maintenanceSearch) recentlyStarted(pod *corev1.Pod) bool {
	recent := func(t metav1.Time) bool { return s.now.Sub(t.Time) < rolloutPause }
	return recent(pod.CreationTimestamp) || slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodReady && recent(c.LastTransitionTime)
	})
}

func (s *maintenanceSearch) progressOfStatefulSet(ctx context.Context, name string, pods []*corev1.Pod) (p progress, _ error) {
	set, err := s.inv.statefulSet(ctx, pods[0].Namespace, name)
	if err != nil || set.Status.UpdateRevision == "" {
		return p, client.IgnoreNotFound(err)
	}

	op := operators.Of(pods[0])
	onDelete := set.Spec.UpdateStrategy.Type == "OnDelete"
	firstUpdated := set.Spec.Ordinals.Start + set.Spec.UpdateStrategy.RollingUpdate.Partition
	// An operator lowers the partition step by step.
	operated := metav1.GetControllerOfNoCopy(set) != nil || op.Name != ""
	for _, pod := range pods {
		if pod.Labels[operators.StatefulSetRevision] == set.Status.UpdateRevision {
			p.stepped = p.stepped || s.now.Sub(pod.CreationTimestamp.Time) < rolloutPause
			continue
		}

		ordinal, err := ordinalOf(pod.Name, set.Name)
		p.rolling = p.rolling || op.Rollout.Immediate || !onDelete && (err != nil || ordinal >= firstUpdated)
		p.waiting = onDelete || operated
	}
	return p, nil
}
