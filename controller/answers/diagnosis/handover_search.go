package diagnosis

import (
	"context"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
)

// recentHandovers finds the servers that have recently taken the place of another.
func (c *Comparer) recentHandovers(ctx context.Context, policies []v1alpha1.DatabasePolicy) []handover {
	var all []handover
	for i := range policies {
		p := &policies[i]
		for j := range p.Status.ShardStates {
			shard := &p.Status.ShardStates[j]
			for _, h := range slices.Concat(switchovers(shard), moves(shard), c.replacements(ctx, p.Namespace, shard)) {
				h.namespace = p.Namespace
				h.policy = p.UID
				all = append(all, h)
			}
		}
	}

	all = append(all, c.undeclaredMoves(ctx)...)
	return slices.DeleteFunc(all, func(h handover) bool { return !h.isRecent() })
}

// switchovers returns the last change of a shard's primary, planned or not.
func switchovers(shard *v1alpha1.ShardStatus) []handover {
	f := shard.Failover
	if f == nil {
		return nil
	}

	from := placeOf(shard, f.From)
	from.pod = f.From
	return []handover{{from: from, to: placeOf(shard, shard.Primary), until: f.Time.Unix(), noticed: f.Time.Unix()}}
}

func placeOf(shard *v1alpha1.ShardStatus, pod string) placedCopy {
	for _, x := range shard.Members {
		if x.Pod == pod {
			return placedCopy{pod: pod, node: x.Node}
		}
	}
	return placedCopy{}
}

// moves returns the last move of each member that has kept its name.
func moves(shard *v1alpha1.ShardStatus) (all []handover) {
	for _, x := range shard.Members {
		if len(x.EarlierNodes) == 0 || x.Copy == v1alpha1.CopyRemoved {
			continue
		}

		left := x.EarlierNodes[0]
		all = append(all, handover{
			from: placedCopy{pod: x.Pod, node: left.Node}, to: placedCopy{pod: x.Pod, node: x.Node},
			until: left.Until.Unix(), noticed: left.Until.Unix(), moved: true,
		})
	}
	return all
}

// replacements pairs the members that were removed with those that have taken their places under other names.
func (c *Comparer) replacements(ctx context.Context, namespace string, shard *v1alpha1.ShardStatus) (all []handover) {
	var removed, heirs []v1alpha1.ShardMember
	changed := false
	for _, x := range shard.Members {
		switch {
		case x.Copy == v1alpha1.CopyRemoved:
			removed = append(removed, x)
			changed = changed || isRecent(x.Since.Time)
		case x.StatefulSet == "":
			heirs = append(heirs, x)
			changed = changed || x.ReplacedAt != nil && isRecent(x.ReplacedAt.Time)
		}
	}
	if !changed || len(removed) == 0 || len(heirs) == 0 {
		return nil
	}

	_, pods, err := c.Inventory.Servers(ctx, namespace)
	if err != nil {
		c.Log.Warn("cannot list the pods that replace others", "component", "shards", "err", err)
		return nil
	}

	slices.SortStableFunc(removed, func(a, b v1alpha1.ShardMember) int { return b.Since.Compare(a.Since.Time) })
	for _, old := range removed {
		at := slices.IndexFunc(heirs, func(x v1alpha1.ShardMember) bool {
			i := slices.IndexFunc(pods, func(pod corev1.Pod) bool { return pod.Name == x.Pod })
			return i >= 0 && replaces(shard, x, &pods[i], old)
		})
		if at < 0 {
			continue
		}

		heir := heirs[at]
		heirs = slices.Delete(heirs, at, at+1)
		h := handover{
			from: placedCopy{pod: old.Pod, node: old.Node}, to: placedCopy{pod: heir.Pod, node: heir.Node},
			until: old.Since.Unix(), noticed: old.Since.Unix(), moved: true,
		}
		if heir.ReplacedAt != nil {
			h.noticed = max(h.noticed, heir.ReplacedAt.Unix())
		}
		all = append(all, h)
	}
	return all
}

// replaces reports whether a member, whose pod is given, has taken the place of a removed one.
func replaces(shard *v1alpha1.ShardStatus, x v1alpha1.ShardMember, pod *corev1.Pod, old v1alpha1.ShardMember) bool {
	if x.ReplacedAt != nil && !x.ReplacedAt.Before(&old.Since) {
		return true
	}

	// A rollout starts the new pod before it deletes the old one.
	hash := pod.Labels[appsv1.DefaultDeploymentUniqueLabelKey]
	deployment, rolled := strings.CutSuffix(pod.GenerateName, "-"+hash+"-")
	if rolled && strings.HasPrefix(old.Pod, deployment+"-") && !strings.HasPrefix(old.Pod, pod.GenerateName) {
		return old.Since.Sub(pod.CreationTimestamp.Time) < trend.MaxHandover
	}

	related := shard.Name != "" || rolled && strings.HasPrefix(old.Pod, pod.GenerateName)
	return related && !pod.CreationTimestamp.Before(&old.Since)
}

// undeclaredMoves finds the pods without a policy that another node has recently had under the same name.
func (c *Comparer) undeclaredMoves(ctx context.Context) (all []handover) {
	nodes, err := c.Inventory.AgentNodes(ctx, nil)
	if err != nil {
		c.Log.Warn("cannot list the nodes that pods have left", "component", "shards", "err", err)
		return nil
	}

	running := map[types.NamespacedName]string{}
	left := map[types.NamespacedName]handover{}
	for _, node := range nodes {
		s, err := inventory.Connected(c.Agents.Status(node))
		if err != nil {
			continue
		}

		for _, in := range s.Reply.GetInstances() {
			if in.GetPolicy() == "" {
				running[types.NamespacedName{Namespace: in.GetNamespace(), Name: in.GetPod()}] = node
			}
		}

		for _, in := range s.Reply.GetFormerInstances() {
			pod := types.NamespacedName{Namespace: in.GetNamespace(), Name: in.GetPod()}
			until := in.GetUntil().AsTime()
			if in.GetPolicy() == "" && isRecent(until) && until.Unix() > left[pod].until {
				left[pod] = handover{
					namespace: pod.Namespace, from: placedCopy{pod: pod.Name, node: node},
					until: until.Unix(), noticed: until.Unix(), moved: true,
				}
			}
		}
	}

	for pod, h := range left {
		h.to = placedCopy{pod: pod.Name, node: running[pod]}
		if h.to.node != "" && h.to.node != h.from.node && (c.handedOver[h] || c.isOfThisNamespace(ctx, h)) {
			all = append(all, h)
		}
	}
	return all
}

// isOfThisNamespace is false if the previous server belonged to a deleted namespace with the same name.
func (c *Comparer) isOfThisNamespace(ctx context.Context, h handover) bool {
	created, err := c.Inventory.NamespaceCreated(ctx, h.namespace)
	return err == nil && created.Before(time.Unix(h.until, 0))
}
