package adopt

import (
	"slices"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func (c *cluster) database() string { return c.operator.Database(c.pods[0].Labels) }

// siblingOf reports whether two clusters are shards of one database.
func (c *cluster) siblingOf(o *cluster) bool {
	op := c.operator
	own := c.pods[0].Labels
	theirs := o.pods[0].Labels
	differs := func(key string) bool { return own[key] == "" || own[key] != theirs[key] }
	return op.Name == o.operator.Name && c.engine == o.engine && slices.Contains(op.ClusterLabels, op.ShardLabel) &&
		own[op.ShardLabel] != "" && theirs[op.ShardLabel] != "" && !slices.ContainsFunc(op.DatabaseLabels, differs)
}

// mergeShards combines the shards of each database, so that one policy selects them and those that are added later.
// If only some have a policy, the others get their own too.
func mergeShards(clusters []*cluster, existing []*v1alpha1.DatabasePolicy) (merged []*cluster) {
	covered := func(pod Pod) bool { return len(PoliciesOf(pod.Pod, existing)) > 0 }
	for _, c := range clusters {
		shards := slices.DeleteFunc(slices.Clone(clusters), func(o *cluster) bool { return !c.siblingOf(o) })
		whole := &cluster{operator: c.operator, engine: c.engine, shardLabel: c.operator.ShardLabel}
		for _, shard := range shards {
			whole.pods = append(whole.pods, shard.pods...)
			whole.excluded = append(whole.excluded, shard.excluded...)
		}

		whole.excluded = slices.Compact(slices.Sorted(slices.Values(whole.excluded)))
		differs := func(pod Pod) bool { return covered(pod) != covered(whole.pods[0]) }
		switch {
		case len(shards) < 2 || slices.ContainsFunc(whole.pods, differs):
			merged = append(merged, c)
		case c == shards[0]:
			merged = append(merged, whole)
		}
	}
	return merged
}
