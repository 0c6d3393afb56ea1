package disruption

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/mooring-dev/mooring/agent/api/operators"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

// checkBudget rejects a claim that would leave a database cluster with too many lost members. A member
// is lost if it is a target, unready, unresponsive, out of sync, affected by another fault, recently killed,
// or missing.
//
// The check is repeated with the pods grouped by their operator's labels, in case the policy's clusterLabel is missing
// or incorrect. The policy's maxAffected does not apply to those groups.
func (ch *Checker) checkBudget(p *Claim, others []v1alpha1.ChaosExperiment) *kube.Rejection {
	faulted := ch.active.faulted(p, others)
	groupings := []func(inventory.Member) string{func(m inventory.Member) string { return m.Cluster }}
	if p.countsByOperator() {
		groupings = append(groupings, func(m inventory.Member) string { return m.OperatorCluster })
	}

	for i, clusterOf := range groupings {
		checked := map[string]bool{"": i > 0} // pods of unknown operators do not form a cluster
		for _, target := range p.Selected {
			name := clusterOf(target)
			if checked[name] {
				continue
			}

			checked[name] = true
			var cluster []inventory.Member
			var missing []string
			spanned := map[string]bool{}
			for _, m := range p.Members {
				if clusterOf(m) != name {
					continue
				}
				cluster = append(cluster, m)
				if !spanned[m.Cluster] {
					spanned[m.Cluster] = true
					missing = append(missing, p.missing(m.Cluster, others)...)
				}
			}

			if no := p.checkCluster(name, cluster, faulted, missing, i > 0); no != nil {
				return no
			}
		}
	}
	return nil
}

// keepsQuorum reports whether the rules for majorities apply. With maxAffected, a fault that only slows members down
// is limited by that count alone.
func (p *Claim) keepsQuorum() bool {
	limits := &p.Policy.Spec.Chaos
	return !limits.AllowQuorumLoss && (limits.MaxAffected == nil || p.removes)
}

func (p *Claim) countsByOperator() bool {
	return p.Policy.Spec.Chaos.MaxAffected == nil || p.keepsQuorum()
}

func (p *Claim) checkCluster(
	name string, cluster []inventory.Member, faulted map[types.UID]bool, missing []string, byOperator bool,
) *kube.Rejection {
	rules, err := p.countRules(cluster, len(cluster)+len(missing))
	if err != nil {
		return kube.Reject("InvalidPolicy", "policy %q has an invalid spec.chaos.maxAffected: %s", p.Policy.Name, err)
	}
	if perShard := shardRules(p.Policy, cluster); perShard != nil && len(missing) == 0 {
		rules = perShard
	}
	if p.Policy.Spec.Chaos.MaxAffected != nil && p.keepsQuorum() {
		if byOperator {
			rules = nil
		}
		rules = append(rules, majorityRules(p.Policy, cluster)...)
	}

	var all []*kube.Rejection
	for _, rule := range rules {
		all = append(all, p.checkRule(rule, name, cluster, faulted, missing))
	}

	all = append(all, p.checkVoters(name, cluster, faulted, missing))
	// Prefer a rejection that waiting cannot resolve.
	if i := slices.IndexFunc(all, func(no *kube.Rejection) bool { return no != nil && !no.Busy }); i >= 0 {
		return all[i]
	}
	return cmp.Or(cmp.Or(all...), p.checkLastCopy(cluster, faulted))
}

// checkRule checks a database cluster against one rule. A deleted pod's labels are unknown, so it counts
// as a separate lost failure domain.
func (p *Claim) checkRule(
	rule quorumRule, name string, cluster []inventory.Member, faulted map[types.UID]bool, missing []string,
) *kube.Rejection {
	chosen := map[types.UID]bool{}
	for _, m := range p.Selected {
		chosen[m.Pod.UID] = true
	}

	domains := map[string]bool{}
	targeted := map[string]bool{}
	lost := map[string]bool{}
	var targets, notReady, silent, broken, detached, gone []string
	unknown := false
	for _, m := range cluster {
		domain := rule.domain(m.Pod)
		if domain == "" {
			continue
		}

		domains[domain] = true
		lose := func(list *[]string, text string) {
			*list = append(*list, text)
			lost[domain] = true
		}
		switch {
		case chosen[m.Pod.UID]:
			targeted[domain] = true
			lose(&targets, m.Pod.Name)
		case faulted[m.Pod.UID]:
			lose(&broken, m.Pod.Name)
		case p.tolerated[m.Pod.Name]:
		case m.Copy == v1alpha1.CopyMissing:
			lose(&gone, m.Pod.Name)
		case m.OutOfSync():
			lose(&detached, m.WhyNoCopy())
		case !kube.PodReady(m.Pod):
			lose(&notReady, m.Pod.Name)
		case m.Unresponsive != "", rule.quorum && m.Unconfirmed():
			lose(&silent, m.Pod.Name)
		case m.Detached != "":
			lose(&detached, m.Pod.Name)
		case rule.quorum && m.Copy == v1alpha1.CopyUnknown:
			unknown = true
			lose(&detached, m.WhyNoCopy())
		}
	}

	n := len(domains) + len(missing)
	sum := len(lost) + len(missing)
	limit := rule.limit(n)
	if len(targets) == 0 || sum <= limit {
		return nil
	}

	no := kube.Reject(reasonTooManyAffected,
		"cluster %q has %d %s and at most %d may be affected at a time (%s), but this experiment would make it %d: %s",
		name, n, rule.unit, limit, rule.why, sum, loss(targets, append(broken, missing...), notReady, silent, detached, gone))
	no.Busy = len(targeted) <= limit  // waiting can help, because the other lost members may recover
	no.Transient = no.Busy && unknown // an agent that has restarted needs a few seconds to log in again
	return no
}

// missing lists the pods of a database cluster that other experiments have deleted and that have no replacement yet.
func (p *Claim) missing(cluster string, others []v1alpha1.ChaosExperiment) (names []string) {
	taken := map[string]bool{}
	for i := range others {
		for _, t := range others[i].Status.Targets {
			taken[t.UID] = true
			taken[t.Replacement] = true
		}
	}

	for i := range others {
		o := &others[i]
		if o.Spec.Fault.PodKill == nil || o.Spec.Target.Policy != p.Policy.Name {
			continue
		}

		for _, t := range o.Status.Targets {
			there := slices.ContainsFunc(p.Members, func(m inventory.Member) bool {
				return string(m.Pod.UID) == t.UID || m.Copy == v1alpha1.CopyMissing && m.Pod.Name == t.Pod
			})
			if t.Cluster != cluster || lifecycle.TargetEnded(&t) || there {
				continue
			}

			heirs := slices.DeleteFunc(slices.Clone(p.Members), func(m inventory.Member) bool {
				return taken[string(m.Pod.UID)] || m.Pod.CreationTimestamp.Before(&o.CreationTimestamp)
			})
			if h := inventory.Replacement(&t, heirs); h >= 0 {
				taken[string(heirs[h].Pod.UID)] = true
				continue
			}
			names = append(names, t.Pod)
		}
	}
	return names
}

func loss(targets, broken, notReady, silent, detached, gone []string) string {
	var parts []string
	for _, p := range []struct {
		what string
		pods []string
	}{{"targets", targets}, {"affected by another fault or recently killed by one", broken}, {"not ready", notReady},
		{"not responding", silent},
		{"not synchronized with the cluster", detached}, {"missing", gone}} {
		if len(p.pods) > 0 {
			parts = append(parts, fmt.Sprintf("%d %s (%s)", len(p.pods), p.what, strings.Join(kube.ClipList(p.pods, 8), ", ")))
		}
	}
	return strings.Join(parts, ", ")
}

func (p *Claim) hitAllOn(node string, hit map[types.UID]bool) {
	for _, m := range p.Members {
		if m.Pod.Spec.NodeName == node {
			hit[m.Pod.UID] = true
		}
	}
}

// These end the description of a rule.
const (
	override       = "; spec.chaos.maxAffected overrides this"
	overrideQuorum = "; spec.chaos.allowQuorumLoss overrides this"
)

// quorumRule limits how many failure domains of a database cluster may be affected at a time.
type quorumRule struct {
	// unit names the failure domains in messages, and why names the rule.
	unit, why string
	// domain returns the failure domain of a pod, or "" if the rule does not count the pod.
	domain func(*corev1.Pod) string
	limit  func(domains int) int
	// quorum is true if the domains vote. A member on a silent node then counts as lost before that is confirmed.
	quorum bool
}

func eachPod(pod *corev1.Pod) string { return pod.Name }

// eachZone treats a pod without the zone label as a separate zone.
func eachZone(pod *corev1.Pod) string {
	return cmp.Or(pod.Labels[operators.Of(pod).ZoneLabel], "pod/"+pod.Name)
}

func lessThanHalf(n int) int { return (n - 1) / 2 }

// oneAtATime allows one of n failure domains to be affected, provided that a majority remains.
func oneAtATime(n int) int { return min(1, lessThanHalf(n)) }

// countRules returns maxAffected or the default rules for a database cluster of n instances. All of them must hold.
func (p *Claim) countRules(cluster []inventory.Member, n int) ([]quorumRule, error) {
	if most := p.Policy.Spec.Chaos.MaxAffected; most != nil {
		limit, err := inventory.ScaledCount(most, n, 0)
		return []quorumRule{{"instances", "maxAffected " + most.String(), eachPod, func(int) int { return limit }, false}}, err
	}
	if p.engine().Gateway() {
		return []quorumRule{{"gateways", "half" + override, eachPod, func(n int) int { return n / 2 }, false}}, nil // they need no majority
	}

	traits := p.engine().Traits()
	topology, zoned := layoutOf(p.Policy, cluster)
	if n == 2 && !zoned && p.noMemberVotes(cluster, topology) {
		return []quorumRule{{"instances", "one of two" + override, eachPod, oneOrLessThanHalf, false}}, nil
	}
	if zoned {
		return []quorumRule{{"zones", "one zone, and less than half" + override, eachZone, oneAtATime, true}}, nil
	}

	rules := []quorumRule{{"instances", "less than half" + override, eachPod, lessThanHalf, false}}
	if topology != "" {
		why := fmt.Sprintf("the default for a %s cluster%s", topology, override)
		if traits.Coordinator {
			why = "one, and less than half, because the database needs their majority" + override
		}
		rules = append([]quorumRule{{"instances", why, eachPod, oneAtATime, traits.Sharded || traits.Coordinator}}, rules...)
	}
	return rules, nil
}

// layoutOf returns the topology of a database cluster, which is "" for one primary with replicas, and whether its
// operator divides it into zones.
func layoutOf(p *v1alpha1.DatabasePolicy, cluster []inventory.Member) (topology operators.Topology, zoned bool) {
	topology = operators.TopologyOf(state.Engine(p.Spec.Engine))
	primaries := 0
	for _, m := range cluster {
		op := operators.Of(m.Pod)
		topology = cmp.Or(topology, op.Topology)
		zoned = zoned || m.Pod.Labels[op.ZoneLabel] != ""
		if m.Role == v1alpha1.Primary && !kube.PodTerminated(m.Pod) {
			primaries++
		}
		if m.MultiPrimary || primaries > 1 {
			topology = cmp.Or(topology, operators.MultiPrimary)
		}
	}
	return topology, zoned
}
