package loss

import (
	"cmp"
	"maps"
	"slices"

	"github.com/mooring-dev/mooring/agent/api/operators"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/resources/fit/clusters"
)

// shard is the members that hold the same data, or the members of a cluster that belong to no known shard.
type shard struct {
	policy  *v1alpha1.DatabasePolicy
	engine  state.Engine
	name    string
	members []inventory.Member
	// identified is false for the second kind.
	identified bool
	// strangers are the members of its cluster that may belong to it.
	strangers []inventory.Member
	// electorate is nil unless the shard needs a majority.
	electorate *electorate
	failover   operators.Failover
}

func shardsOf(d *clusters.Database) []*shard {
	identified, unknown := inventory.ByShard(d.Members)
	byCluster := map[string][]inventory.Member{}
	for _, m := range unknown {
		name := cmp.Or(m.OperatorCluster, m.Cluster)
		byCluster[name] = append(byCluster[name], m)
	}

	var shards []*shard
	for _, members := range identified {
		s := newShard(d, members[0].Shard, members)
		s.identified = true
		for _, m := range unknown {
			if m.Cluster == members[0].Cluster {
				s.strangers = append(s.strangers, m)
			}
		}
		shards = append(shards, s)
	}
	for _, name := range slices.Sorted(maps.Keys(byCluster)) {
		shards = append(shards, newShard(d, cmp.Or(name, d.Policy.Name), byCluster[name]))
	}

	addElectorates(d, shards)
	return shards
}

func newShard(d *clusters.Database, name string, members []inventory.Member) *shard {
	engine := state.Engine(d.Policy.Spec.Engine)
	return &shard{
		policy:   d.Policy,
		engine:   engine,
		failover: operators.FailoverOf(members[0].Pod, engine),
		name:     name,
		members:  members,
	}
}

// nodes lists the nodes on which the shard depends.
func (s *shard) nodes(controlPlane []string) []string {
	members := s.members
	if s.electorate != nil && s.electorate.acrossShards {
		members = s.electorate.members
	}

	var nodes []string
	if s.failover.KeepsPrimaryWith != "" {
		nodes = slices.Clone(controlPlane)
	}
	for _, m := range members {
		nodes = append(nodes, m.Pod.Spec.NodeName)
	}
	slices.Sort(nodes)
	return slices.Compact(nodes)
}

// takes reports whether a member is on a lost node.
func (lost nodeSet) takes(m inventory.Member) bool { return lost[m.Pod.Spec.NodeName] }

// spares reports whether a member serves now, and would continue to.
func (lost nodeSet) spares(m inventory.Member) bool {
	return !lost.takes(m) && m.Copy != v1alpha1.CopyMissing && !m.Unavailable() && !m.Unconfirmed()
}

func (lost nodeSet) survivors(members []inventory.Member) []inventory.Member {
	return slices.DeleteFunc(slices.Clone(members), func(m inventory.Member) bool { return !lost.spares(m) })
}

// outcome is what a loss does to a shard.
type outcome struct {
	shard  *shard
	writes query.Writes
	reason string
	// primary and successors are set if a replica must be promoted.
	primary    inventory.Member
	successors []inventory.Member
	// promoter is set if writes depend on it.
	promoter string
}

func (s *shard) outcome(writes query.Writes, reason string) outcome {
	return outcome{
		shard:  s,
		writes: writes,
		reason: reason,
	}
}

func (o *outcome) row(lost nodeSet) query.ShardLoss {
	row := query.ShardLoss{
		Namespace:  o.shard.policy.Namespace,
		Policy:     o.shard.policy.Name,
		Shard:      o.shard.name,
		Writes:     o.writes,
		Reason:     o.reason,
		Successors: podNames(o.successors),
		Promoter:   o.promoter,
	}
	for _, m := range o.shard.members {
		if lost.takes(m) {
			row.Lost = append(row.Lost, m.Pod.Name)
		}
	}
	return row
}

func podNames(members []inventory.Member) []string {
	var names []string
	for _, m := range members {
		names = append(names, m.Pod.Name)
	}
	return names
}
