package inventory

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/mooring-dev/mooring/agent/api/operators"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/fleet"
)

// shardSource says where a member's shard comes from.
type shardSource int

const (
	// shardFixed is a shard that the policy's shardLabel names, or none for a server that belongs to no single shard.
	shardFixed shardSource = iota
	shardByOperator
	// shardProbed is a shard that probes have found, now or earlier.
	shardProbed
	// shardAssumed is the whole cluster, or unknown.
	shardAssumed
)

// maxRememberedShards is the limit of status.shards in a policy.
const maxRememberedShards = 4096

// DatabaseOf returns the database of a pod. p is nil for a pod without a policy, whose database can be "".
func DatabaseOf(p *v1alpha1.DatabasePolicy, pod *corev1.Pod) string {
	return databaseOf(p, new(operators.Of(pod)), pod)
}

func databaseOf(p *v1alpha1.DatabasePolicy, op *operators.Operator, pod *corev1.Pod) string {
	if p == nil {
		return op.Database(pod.Labels)
	}
	return cmp.Or(p.Spec.Database, op.Database(pod.Labels), p.Name)
}

// ClusterLabel returns the label without which a policy's pod has no cluster, or "".
func ClusterLabel(p *v1alpha1.DatabasePolicy) string {
	return cmp.Or(p.Spec.ClusterLabel, p.Spec.ShardLabel)
}

// qualified adds a prefix to a name, unless the name is unknown.
func qualified(prefix, name string) string {
	if name == "" {
		return ""
	}
	return prefix + name
}

// initialShard returns what is known about a member's shard without looking at the other members.
func (m *Member) initialShard(p *v1alpha1.DatabasePolicy, op *operators.Operator) (string, shardSource) {
	labels := m.Pod.Labels
	sharded := op.Topology == operators.Sharded
	switch remembered := p.Status.Shards[m.Pod.Name]; {
	case forGateways(p), m.Cluster == "":
		return "", shardFixed
	case p.Spec.ShardLabel != "" && ClusterLabel(p) != p.Spec.ShardLabel:
		return qualified(m.Cluster+"/", labels[p.Spec.ShardLabel]), shardFixed
	case p.Spec.ShardLabel != "":
		return labels[p.Spec.ShardLabel], shardFixed
	case operators.TopologyOf(state.Engine(p.Spec.Engine)) != "":
		return "", shardFixed // each server has copies of many ranges, or of none
	case labels[op.ShardLabel] != "":
		return labels[op.ShardLabel], shardByOperator
	case m.OperatorCluster != "" && !sharded && p.Spec.ClusterLabel != "":
		return m.Cluster, shardByOperator
	case m.OperatorCluster != "" && !sharded:
		return m.OperatorCluster, shardByOperator
	case remembered != "" && p.Spec.Probe != nil:
		return remembered, shardProbed
	case p.Spec.ClusterLabel != "" && !sharded:
		return m.Cluster, shardAssumed
	}
	return "", shardAssumed
}

// FindShards completes the shards and upstreams of a policy's members from what they show together.
func FindShards(p *v1alpha1.DatabasePolicy, all []Member) {
	clusters := map[string][]*Member{}
	for i := range all {
		clusters[all[i].Cluster] = append(clusters[all[i].Cluster], &all[i])
	}

	for _, cluster := range clusters {
		resolveUpstreams(cluster)
		separateNamesakes(cluster)
		// Next to labeled pods, one without labels may only be waiting for them.
		if !slices.ContainsFunc(cluster, (*Member).hasLabeledShard) {
			nameReplicaSets(cluster)
			assumeOneShard(p, cluster)
		}
	}
}

func (m Member) hasLabeledShard() bool {
	return m.shardSource == shardFixed || m.shardSource == shardByOperator
}

// separateNamesakes tells apart shards that have the same name in different clusters of an operator.
func separateNamesakes(cluster []*Member) {
	first := map[string]string{}
	ambiguous := false
	for _, m := range cluster {
		if m.shardSource == shardByOperator {
			first[m.Shard] = cmp.Or(first[m.Shard], m.OperatorCluster)
			ambiguous = ambiguous || first[m.Shard] != m.OperatorCluster
		}
	}

	for _, m := range cluster {
		if ambiguous && m.shardSource == shardByOperator {
			m.Shard = strings.TrimSuffix(m.OperatorCluster, "/"+m.Shard) + "/" + m.Shard
		}
	}
}

// assumeOneShard names the shard after the cluster, unless anything suggests that there are several.
func assumeOneShard(p *v1alpha1.DatabasePolicy, cluster []*Member) {
	probed := map[string]bool{}
	primaries := map[string]bool{}
	allRoles := true
	for _, m := range cluster {
		if m.shardSource == shardProbed {
			probed[m.Shard] = true
		} else {
			m.Shard = ""
		}
		if m.Role == v1alpha1.Primary && !m.MultiPrimary {
			primaries[cmp.Or(m.Shard, m.Pod.Name)] = true
		}
		allRoles = allRoles && m.Role != ""
	}

	complete := allRoles && len(primaries) == 1
	if len(probed) > 1 || len(primaries) > 1 || !complete && operators.Of(cluster[0].Pod).Topology == operators.Sharded {
		return
	}

	for _, m := range cluster {
		if complete && m.replication != nil {
			m.shardSource = shardProbed // it may reach the only primary through a Service
		}
		if complete || m.shardSource == shardProbed || p.Spec.ClusterLabel != "" || len(cluster) == 1 {
			m.Shard = m.Cluster
		}
	}
}

// RememberedShards returns status.shards for a policy whose members have their probe results.
func RememberedShards(p *v1alpha1.DatabasePolicy, all []Member) map[string]string {
	shards := map[string]string{}
	exists := map[string]bool{}
	absent := maps.Clone(p.Status.Shards)
	for _, m := range all {
		delete(absent, m.Pod.Name)
		if m.shardSource == shardProbed && len(shards) < maxRememberedShards {
			shards[m.Pod.Name] = m.Shard
			exists[m.Shard] = true
		}
	}

	// A StatefulSet recreates a pod under its name. The names of other pods must not accumulate.
	maps.DeleteFunc(absent, func(_, shard string) bool { return !exists[shard] })
	if len(absent) <= min(len(shards), maxRememberedShards-len(shards)) {
		maps.Copy(shards, absent)
	}
	return shards
}

// SharesShard reports whether two members of a policy are known to hold the same data.
func (m Member) SharesShard(o Member) bool {
	return m.Cluster == o.Cluster && m.Shard != "" && m.Shard == o.Shard
}

// MayShareShard reports whether two members of a policy may hold the same data.
func (m Member) MayShareShard(o Member) bool {
	return m.Cluster == o.Cluster && (m.Shard == o.Shard || m.Shard == "" || o.Shard == "")
}

// Copies returns the members that may hold the same data as m, including m.
func (m Member) Copies(all []Member) []Member {
	return slices.DeleteFunc(slices.Clone(all), func(o Member) bool { return !m.MayShareShard(o) })
}

// Unconfirmed reports whether a member's node has stopped responding, and no other node has reached its server. The
// pods of a lost node stay ready for a while.
func (m Member) Unconfirmed() bool {
	err, ok := m.State.AgentErr.(*fleet.Error)
	reached := m.State.Is == v1alpha1.MemberUp || m.State.Reached
	return ok && !reached && (err.Reason == fleet.Unreachable || err.Reason == fleet.Stale)
}

// ByShard groups members by shard, sorted by name. It returns those whose shard is unknown separately.
func ByShard(all []Member) (shards [][]Member, unknown []Member) {
	byName := map[string][]Member{}
	for _, m := range all {
		name := qualified(m.Cluster+" ", m.Shard)
		byName[name] = append(byName[name], m)
	}
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		if name != "" {
			shards = append(shards, byName[name])
		}
	}
	return shards, byName[""]
}
