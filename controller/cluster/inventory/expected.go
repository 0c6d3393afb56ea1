package inventory

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// replacementGrace is how long a member stays missing if nothing tells whether it will return.
const replacementGrace = 5 * time.Minute

// expects tells a member whose pod is lost from one that was removed on purpose. certain is false if it only guesses.
func (inv *Inventory) expects(
	ctx context.Context, p *v1alpha1.DatabasePolicy, x v1alpha1.ShardMember, key shardKey, present []Member, now time.Time,
) (expected, certain bool) {
	var pod corev1.Pod
	err := inv.kube.Get(ctx, types.NamespacedName{Namespace: p.Namespace, Name: x.Pod}, &pod)
	if state.Engine(p.Spec.Engine).Traits().Stateless || err == nil && !kube.PodTerminated(&pod) && !Matches(p, &pod) {
		return false, true
	}
	if x.StatefulSet != "" {
		if wanted, err := inv.statefulSetWants(ctx, p.Namespace, x); err == nil {
			return wanted, true
		}
	}

	// A voter counts toward the quorum for as long as the others say so. So does a whole shard of a Redis Cluster.
	sibling := slices.IndexFunc(present, func(m Member) bool { return shardKey{m.Cluster, m.Shard} == key })
	m := Member{Cluster: key.cluster, Shard: key.shard, Votes: x.Votes}
	if i := slices.IndexFunc(present, func(m Member) bool { return m.Cluster == key.cluster }); i >= 0 {
		m.OperatorCluster = present[i].OperatorCluster
	}
	if others, counted := m.Electorate(p, present); counted > 0 && (m.IsVoter() || sibling < 0) {
		voters := slices.DeleteFunc(others, func(o Member) bool { return !o.IsVoter() })
		return counted > len(voters), true
	}
	return now.Sub(x.Since.Time) < replacementGrace, false
}

// statefulSetWants reports whether a member's StatefulSet will recreate its pod.
func (inv *Inventory) statefulSetWants(ctx context.Context, namespace string, x v1alpha1.ShardMember) (bool, error) {
	ordinal, err := ordinalOf(x.Pod, x.StatefulSet)
	if err != nil {
		return false, err
	}
	set, err := inv.statefulSet(ctx, namespace, x.StatefulSet)
	if err != nil {
		return false, client.IgnoreNotFound(err)
	}
	first := set.Spec.Ordinals.Start
	return set.DeletionTimestamp == nil && ordinal >= first && ordinal < first+set.Spec.Replicas, nil
}

func ordinalOf(pod, set string) (int64, error) {
	ordinal, err := strconv.ParseInt(strings.TrimPrefix(pod, set+"-"), 10, 64)
	if err != nil {
		return 0, fmt.Errorf("read the ordinal of pod %q: %w", pod, err)
	}
	return ordinal, nil
}

// statefulSet has the fields that the controller reads, so that it need not link the API group.
type statefulSet struct {
	metav1.ObjectMeta `json:"metadata"`

	Spec struct {
		Replicas int64 `json:"replicas"`
		Ordinals struct {
			Start int64 `json:"start"`
		} `json:"ordinals"`
		UpdateStrategy struct {
			Type          string `json:"type"`
			RollingUpdate struct {
				Partition int64 `json:"partition"`
			} `json:"rollingUpdate"`
		} `json:"updateStrategy"`
	} `json:"spec"`
	Status struct {
		UpdateRevision string `json:"updateRevision"`
	} `json:"status"`
}

// statefulSet reads from the API server, because the controller does not watch StatefulSets.
func (inv *Inventory) statefulSet(ctx context.Context, namespace, name string) (*statefulSet, error) {
	o := &unstructured.Unstructured{}
	o.SetAPIVersion("apps/v1")
	o.SetKind("StatefulSet")
	if err := inv.kube.Live.Get(ctx, types.NamespacedName{Namespace: namespace, Name: name}, o); err != nil {
		return nil, fmt.Errorf("read StatefulSet %q: %w", name, err)
	}
	set := &statefulSet{}
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, set); err != nil {
		return nil, fmt.Errorf("decode StatefulSet %q: %w", name, err)
	}
	return set, nil
}
