package inspect

import (
	"fmt"
	"slices"

	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
)

// eachShard runs a check on the copies of each shard, or on the whole cluster if its shards are unknown.
func eachShard(observe func(*cluster) observation) check {
	return func(c *cluster) (all []observation) {
		shards, unknown := inventory.ByShard(c.members)
		// Unless the cluster is meant to have shards, a primary without replicas can be a split brain.
		alone := slices.ContainsFunc(shards, func(copies []inventory.Member) bool { return len(copies) == 1 })
		if len(shards) == 0 || !c.sharded() && c.policy.Spec.ShardLabel == "" && (alone || len(shards) == 1) {
			return []observation{observe(c)}
		}

		for _, copies := range shards {
			if len(copies) == 1 && len(unknown) > 0 {
				continue // its replica may be among them
			}
			shard := *c
			shard.members = copies
			shard.oneShard = true
			o := observe(&shard)
			if len(shards) > 1 {
				o.evidence = fmt.Sprintf("shard %s: %s", copies[0].Shard, o.evidence)
			}
			all = append(all, o)
		}

		for _, m := range unknown {
			o := observed(query.CheckUnknown, "the shard is unknown").withRemedy("check the probe, or set spec.shardLabel")
			o.pod = m.Pod.Name
			all = append(all, o)
		}
		return all
	}
}
