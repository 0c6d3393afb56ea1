package disruption

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/mooring-dev/mooring/agent/api/operators"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// shardRules returns the default rules for a cluster of several shards. It returns nil unless all shards are known.
func shardRules(p *v1alpha1.DatabasePolicy, cluster []inventory.Member) (rules []quorumRule) {
	shards, unknown := inventory.ByShard(cluster)
	if p.Spec.Chaos.MaxAffected != nil || len(shards) < 2 || len(unknown) > 0 {
		return nil
	}
	rules = rulesPerShard(shards, cluster, "one, and never the last"+override, func(n int) int { return min(1, n-1) })
	return append(rules, quorumRule{"instances", "less than half" + override, eachPod, lessThanHalf, false})
}

func rulesPerShard(shards [][]inventory.Member, cluster []inventory.Member, why string, limit func(int) int) (rules []quorumRule) {
	for _, copies := range shards {
		if isOperatorCluster(copies, cluster) {
			continue // checkBudget applies that cluster's own rules
		}
		own := map[string]string{}
		for _, m := range copies {
			own[m.Pod.Name] = m.Pod.Name
		}
		rules = append(rules, quorumRule{fmt.Sprintf("instances in shard %q", copies[0].Shard), why, domainByName(own), limit, false})
	}
	return rules
}

func isOperatorCluster(copies, all []inventory.Member) bool {
	own := copies[0]
	return own.OperatorCluster != "" && !slices.ContainsFunc(all, func(m inventory.Member) bool {
		return m.OperatorCluster == own.OperatorCluster && !m.SharesShard(own)
	})
}

func isArbiter(m inventory.Member) bool { return operators.Of(m.Pod).Arbiters.Match(m.Pod.Labels) }

func isPrimary(m inventory.Member) bool { return m.Role == v1alpha1.Primary }

func domainByName(byPod map[string]string) func(*corev1.Pod) string {
	return func(pod *corev1.Pod) string { return byPod[pod.Name] }
}

// checkLastCopy rejects a claim that leaves a shard without a copy that is known to serve.
func (p *Claim) checkLastCopy(cluster []inventory.Member, faulted map[types.UID]bool) *kube.Rejection {
	taken := func(m inventory.Member) bool { return p.targets(m) && !m.Unconfirmed() }
	serves := func(m inventory.Member) bool {
		return !faulted[m.Pod.UID] && (p.tolerated[m.Pod.Name] || m.IsCopy() && !m.Unconfirmed())
	}
	shards, unknown := inventory.ByShard(cluster)
	if len(shards) == 1 && !slices.ContainsFunc(unknown, isPrimary) && !shardedByOperator(cluster[0]) {
		shards[0] = append(shards[0], unknown...) // nothing suggests a second shard
	}

	for _, copies := range shards {
		copies = slices.DeleteFunc(copies, isArbiter)
		others := slices.DeleteFunc(slices.Clone(copies), p.targets)
		if !slices.ContainsFunc(copies, taken) || slices.ContainsFunc(others, serves) || p.allowsOutage(copies, cluster) {
			continue
		}

		no := kube.Reject(reasonTooManyAffected, "shard %q would have no copy that is known to serve%s: "+
			"keep one of its %d instances available, or set spec.chaos.maxAffected to 100%%",
			copies[0].Shard, whyNoCopies(others), len(copies))
		no.Busy = len(others) > 0 || len(unknown) > 0
		// An agent that has restarted needs a few seconds to log in again.
		no.Transient = slices.ContainsFunc(others, func(m inventory.Member) bool { return m.Copy == v1alpha1.CopyUnknown })
		return no
	}
	return nil
}

func whyNoCopies(members []inventory.Member) string {
	var reasons []string
	for _, m := range members {
		if !m.IsCopy() {
			reasons = append(reasons, m.WhyNoCopy())
		}
	}
	if reasons == nil {
		return ""
	}
	return " (" + strings.Join(kube.ClipList(reasons, 8), ", ") + ")"
}

func shardedByOperator(m inventory.Member) bool {
	return operators.Of(m.Pod).Topology == operators.Sharded
}

// allowsOutage reports whether maxAffected accepts the loss of a whole shard. A number that was chosen for a cluster
// of many shards does so only if the shard has no replica.
func (p *Claim) allowsOutage(copies, cluster []inventory.Member) bool {
	most := p.Policy.Spec.Chaos.MaxAffected
	limit, _ := inventory.ScaledCount(most, len(cluster), 0) // countRules has validated it
	return most != nil && (limit >= len(cluster) || len(copies) == 1)
}
