package nodepool

import (
	"cmp"
	"context"
	"math"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
)

// The parts of a node's score add up to the scheduler's maximum of 10. Availability outweighs density.
const (
	apartScore = 6
	peakScore  = 4
)

// week is CPU usage in millicores, by hour of the week.
type week [7 * 24]float64

func weekOf(in *agentpb.Instance) (w week) {
	if hours := in.GetWeeklyMillicores(); len(hours) == len(w) {
		for h := range w {
			w[h] = float64(hours[h])
		}
	}
	return w
}

// Rank scores nodes for a pod. It prefers a node without another member of the pod's shard, and then the
// node whose weekly CPU peak grows least. It returns no scores for a pod that is not a database.
func (f *Filter) Rank(ctx context.Context, pod *corev1.Pod, nodes []string) (map[string]int64, error) {
	policy, err := f.policyFor(ctx, pod)
	if policy == nil {
		return nil, err
	}

	members, err := inventory.Members(ctx, f.kube, policy)
	if err != nil {
		return nil, err
	}

	own := inventory.NewMember(policy, pod)
	occupied := map[string]bool{}
	var expected week
	for _, m := range members {
		if own.Cluster == "" || !own.MayShareShard(m) || m.Pod.Name == pod.Name {
			continue
		}
		occupied[cmp.Or(m.Pod.Spec.NodeName, m.Pod.Status.NominatedNodeName)] = true
		// After a failover, any member can have the load of the busiest. A missing instance has no profile.
		in, _ := f.inventory.InstanceOf(policy, m)
		for h, used := range weekOf(in.Instance) {
			expected[h] = max(expected[h], used)
		}
	}

	scores := make(map[string]int64, len(nodes))
	for _, node := range nodes {
		s, err := inventory.Connected(f.agents.Status(node))
		if err != nil {
			scores[node] = 0 // the node may be lost before Kubernetes notices
			continue
		}
		scores[node] = int64(math.Round(peakScore * absorbed(&expected, s.Reply.GetInstances())))
		if !occupied[node] {
			scores[node] += apartScore
		}
	}
	return scores, nil
}

// absorbed returns the fraction of a new instance's peak that does not add to the peak of a node. Instances without a
// profile count as a constant load, which has no effect on the result.
func absorbed(added *week, instances []*agentpb.Instance) float64 {
	peak := slices.Max(added[:])
	if peak == 0 {
		return 0
	}

	var before week
	after := *added
	for _, in := range instances {
		for h, used := range weekOf(in) {
			before[h] += used
			after[h] += used
		}
	}
	return 1 - (slices.Max(after[:])-slices.Max(before[:]))/peak
}
