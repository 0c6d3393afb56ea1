package disruption

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/mooring-dev/mooring/agent/api/operators"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// majorityRules returns what stays of the default rules under maxAffected, besides checkVoters. They protect the
// majorities whose voters no server reports, and each shard.
func majorityRules(p *v1alpha1.DatabasePolicy, cluster []inventory.Member) []quorumRule {
	engine := state.Engine(p.Spec.Engine)
	topology, zoned := layoutOf(p, cluster)
	shards, unknown := inventory.ByShard(cluster)
	votesKnown := slices.ContainsFunc(cluster, func(m inventory.Member) bool { return m.IsVoter() })
	one := func(int) int { return 1 }
	switch traits := engine.Traits(); {
	case traits.Stateless:
		return nil
	case zoned:
		return []quorumRule{{"zones", "one zone, and less than half" + overrideQuorum, eachZone, oneAtATime, true}}
	case traits.Sharded:
		return []quorumRule{{"instances", "any two can hold the majority of a range" + overrideQuorum, eachPod, oneAtATime, true}}
	case traits.Coordinator:
		return []quorumRule{{"instances", "the database needs their majority" + overrideQuorum, eachPod, lessThanHalf, true}}
	case len(shards) > 1 && len(unknown) == 0:
		return rulesPerShard(shards, cluster, "one, or less than half"+overrideQuorum, oneOrLessThanHalf)
	case topology == operators.Sharded && len(unknown) > 0:
		return []quorumRule{{"instances", "one, because their shards are unknown" + overrideQuorum, eachPod, one, false}}
	case !votesKnown && len(cluster) > 1 && (topology == operators.MultiPrimary || engine.Wire() == state.WireMongoDB):
		return []quorumRule{{"instances that may vote", "less than half" + overrideQuorum, eachPod, lessThanHalf, true}}
	}
	return nil
}

func oneOrLessThanHalf(n int) int { return max(1, lessThanHalf(n)) }

// checkVoters rejects a claim that costs the targets in a cluster their majority of voters.
func (p *Claim) checkVoters(name string, cluster []inventory.Member, faulted map[types.UID]bool, missing []string) *kube.Rejection {
	if !p.keepsQuorum() {
		return nil
	}

	checked := map[string]bool{}
	for _, target := range cluster {
		if !p.targets(target) || checked[target.Pod.Name] || p.standsAlone(target) {
			continue
		}

		electorate, counted := target.Electorate(p.Policy, p.Members)
		for _, m := range electorate {
			checked[m.Pod.Name] = target.SharesShard(m) || checked[m.Pod.Name]
		}

		rule := memberVotes(electorate, counted)
		if state.Engine(p.Policy.Spec.Engine).Description().PrimariesVote {
			rule = primaryVotes(p.Policy, electorate, counted)
		}
		if rule == nil {
			continue
		}
		if no := p.checkRule(*rule, name, electorate, faulted, missing); no != nil {
			return no
		}
	}
	return nil
}

// memberVotes returns the rule for a shard whose members elect their primary, or nil if nothing shows that they do.
func memberVotes(shard []inventory.Member, counted int) *quorumRule {
	labeled := func(pod *corev1.Pod) bool { return operators.Of(pod).NonVoters.Match(pod.Labels) }
	if !slices.ContainsFunc(shard, func(m inventory.Member) bool { return m.IsVoter() || labeled(m.Pod) }) {
		return nil
	}

	voters := map[string]string{}
	for _, m := range shard {
		if m.IsVoter() || m.Votes == nil && !labeled(m.Pod) {
			voters[m.Pod.Name] = m.Pod.Name
		}
	}

	limit := func(n int) int { return lessThanHalf(min(cmp.Or(counted, n), n)) }
	return &quorumRule{
		unit:   "voting instances",
		why:    "less than half" + overrideQuorum,
		domain: domainByName(voters),
		limit:  limit,
		quorum: true,
	}
}

// primaryVotes returns the rule for a Redis Cluster, in which each shard with slots has one vote.
func primaryVotes(p *v1alpha1.DatabasePolicy, all []inventory.Member, counted int) *quorumRule {
	shards, unknown := inventory.ByShard(all)
	otherCluster := func(m inventory.Member) bool { return m.Cluster != all[0].Cluster }
	sharded := len(shards) > 1 && len(unknown) == 0 && !slices.ContainsFunc(all, otherCluster)
	anyVoter := slices.ContainsFunc(all, inventory.Member.IsVoter)
	if !sharded && !anyVoter {
		return nil
	}

	for _, m := range unknown {
		shards = append(shards, []inventory.Member{m})
	}

	voters := map[string]string{}
	known := 0
	unread := false
	for _, copies := range shards {
		led := slices.ContainsFunc(copies, isPrimary)
		for _, m := range copies {
			if m.IsVoter() || (m.Votes == nil || !anyVoter) && (isPrimary(m) || !led && m.Role == "") {
				voters[m.Pod.Name] = copies[0].Pod.Name
				unread = unread || m.Votes == nil
			}
		}
		if slices.ContainsFunc(copies, inventory.Member.IsVoter) {
			known++
		}
	}

	why := "one, or less than half" + overrideQuorum
	limit := oneOrLessThanHalf
	switch assumed := limit; {
	case counted > 0:
		limit = func(n int) int { return min(lessThanHalf(counted), assumed(n)) }
		why = "less than half" + overrideQuorum
	case unread && p.Spec.Probe != nil:
		why = "one, or less than half of those that are known to have slots: grant +cluster|nodes to the probe"
		limit = func(int) int { return assumed(known) }
	}
	return &quorumRule{unit: "primaries that may vote", why: why, domain: domainByName(voters), limit: limit, quorum: true}
}

// noMemberVotes reports whether a cluster is one primary with replicas, which needs no majority.
func (p *Claim) noMemberVotes(cluster []inventory.Member, topology operators.Topology) bool {
	engine := p.engine()
	if p.replicatesRanges() || engine.Wire() == state.WireMongoDB || slices.ContainsFunc(cluster, inventory.Member.IsVoter) {
		return false
	}

	shards, unknown := inventory.ByShard(cluster)
	oneOfSeveral := topology == operators.Sharded && len(shards) == 1 && len(unknown) == 0 && !engine.Description().PrimariesVote
	if topology != "" && !oneOfSeveral {
		return false
	}

	// Only a login tells MySQL's replication from a group or from Galera.
	reported := func(m inventory.Member) bool { return m.ReportedRole != "" }
	return engine.Wire() != state.WireMySQL || !p.removes || slices.ContainsFunc(cluster, reported)
}
