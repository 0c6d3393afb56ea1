package experiment

import (
	"context"
	"slices"

	"github.com/mooring-dev/mooring/agent/api/operators"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/report"
)

const reasonCanaryShard = "CanaryShard"

// canaryShard returns the shard to which the canary must write, or "" if its Service decides.
func canaryShard(
	e *v1alpha1.ChaosExperiment, p *v1alpha1.DatabasePolicy, all, targets []inventory.Member,
) (string, *kube.Rejection) {
	if e.Spec.Canary == nil || operators.TopologyOf(state.Engine(p.Spec.Engine)) != "" {
		return "", nil
	}

	first := targets[0]
	op := operators.Of(targets[0].Pod)
	if first.Shard == "" {
		all = first.Copies(all) // the canary can tell clusters apart without shards
	}

	shards, _ := inventory.ByShard(all)
	sharded := len(shards) > 1 || op.Topology == operators.Sharded || op.ShardLabel != ""
	otherCluster := func(m inventory.Member) bool { return m.Cluster != first.Cluster }
	otherShard := func(m inventory.Member) bool { return m.Shard != first.Shard }
	switch was := e.Status.CanaryShard; {
	case !sharded, slices.ContainsFunc(targets, otherCluster): // the report calls the latter inconclusive
		return "", nil
	case first.Shard == "":
		return "", kube.RejectTransient(reasonCanaryShard, "the shard of pod %q is unknown, so the canary cannot write to it: "+
			"set spec.probe or spec.shardLabel in policy %q", first.Pod.Name, p.Name)
	case slices.ContainsFunc(targets, otherShard):
		return "", kube.Reject(reasonCanaryShard, "the targets belong to several shards, and the canary measures one: "+
			"list the pods of one shard in spec.target.pods")
	case was != "" && was != first.Shard:
		return "", kube.Reject(reasonCanaryShard, "the canary writes to shard %q, but the target is now in shard %q: "+
			"run the experiment again", was, first.Shard)
	}
	return first.Shard, nil
}

// watchPromotions has the agents time a failover from a targeted primary more exactly than the probe's period allows.
// A canary measures that by itself.
func (pl *Planner) watchPromotions(ctx context.Context, e *v1alpha1.ChaosExperiment, p *resolution) {
	if e.Spec.Canary != nil {
		return
	}
	heirs := slices.DeleteFunc(slices.Clone(p.Members), func(m inventory.Member) bool {
		leads := func(t inventory.Member) bool { return t.Role == v1alpha1.Primary && t.MayShareShard(m) }
		return m.Role != v1alpha1.Replica || !slices.ContainsFunc(p.Selected, leads)
	})
	kube.Parallelize(len(heirs), func(i int) {
		pl.inventory.WatchPromotion(ctx, p.Policy, heirs[i], e.Spec.Duration.Duration+report.Watched)
	})
}
