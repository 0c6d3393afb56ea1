package inspect

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/duration"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/mooring-dev/mooring/agent/api/operators"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/faultspec"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/report"
)

const (
	day         = 24 * time.Hour
	maxDrillAge = 90 * 24 * time.Hour
)

func availability(c *cluster) (all []observation) {
	for _, m := range c.members {
		o := observed(query.CheckPassed, "ready")
		if m.Unavailable() {
			o = observed(query.CheckFailed, "%s", cmp.Or(m.Unresponsive, m.Detached, "not ready")).
				withRemedy("read the pod's events and the server's log")
		} else if in, _ := c.inventory.InstanceOf(c.policy, m); c.policy.Spec.Probe != nil && !in.GetActive().GetUp() {
			o = observed(query.CheckUnknown, "ready, but the probe has no result").withRemedy(probeRemedy)
		}
		o.pod = m.Pod.Name
		all = append(all, o)
	}
	return all
}

// severalWriters reports whether the cluster is designed to accept writes on more than one member.
func (c *cluster) severalWriters() bool {
	return operators.TopologyOf(state.Engine(c.policy.Spec.Engine)) != "" || c.sharded() ||
		slices.ContainsFunc(c.members, func(m inventory.Member) bool {
			return m.MultiPrimary || operators.Of(m.Pod).Topology == operators.MultiPrimary
		})
}

// sharded reports whether the members hold different data, so that it is unknown which can replace each other.
func (c *cluster) sharded() bool {
	if c.oneShard {
		return false
	}
	return state.Engine(c.policy.Spec.Engine).Traits().Sharded || operators.Of(c.members[0].Pod).Topology == operators.Sharded
}

func unknownShards(pods []string, domain string) observation {
	return observed(query.CheckUnknown, "%s share %s, and may hold copies of the same shard", join(pods), domain).
		withRemedy("set spec.probe or spec.shardLabel in the policy, or check the placement with the database's own tools")
}

// awaitsRole reports whether a member's role is unknown only because the probe has no result.
func (c *cluster) awaitsRole(m inventory.Member) bool {
	return c.policy.Spec.Probe != nil && m.Role == "" && !m.Unavailable()
}

// lacksReportedRole reports whether only a label says that a member is no second primary, although it has a probe.
func (c *cluster) lacksReportedRole(m inventory.Member) bool {
	return c.policy.Spec.Probe != nil && m.ReportedRole == "" && !m.Unavailable() && storesData(m)
}

func primary(c *cluster) observation {
	const remedy = "check the failover with the database's operator"
	switch known := inventory.PrimaryCondition(c.policy, c.members); {
	case known == nil && (len(c.members) > 1 || c.members[0].Role == ""):
		return observed(query.CheckNotApplicable, "the cluster has one member, or no single primary by design")
	case known != nil && known.Status != metav1.ConditionTrue && slices.ContainsFunc(c.members, c.awaitsRole):
		return observed(query.CheckUnknown, "the probe has not reported every role").withRemedy(probeRemedy)
	case known == nil, known.Status != metav1.ConditionTrue:
		return observed(query.CheckFailed, "%s", inventory.NoPrimary(c.policy, c.members[0])).
			withRemedy("set spec.role or spec.probe in the policy, or " + remedy)
	}

	if dispute := inventory.CheckRolesAgree(c.members, c.members); dispute != nil {
		return observed(query.CheckFailed, "%s", dispute.Message).withRemedy(remedy)
	}

	var names []string
	for _, m := range c.members {
		if m.Role == v1alpha1.Primary && !m.Unavailable() {
			names = append(names, m.Pod.Name)
		} else if m.Role == v1alpha1.Primary && c.sharded() {
			return observed(query.CheckFailed, "the primary %s is unavailable", m.Pod.Name).withRemedy(remedy)
		}
	}

	switch {
	case len(names) == 0:
		return observed(query.CheckFailed, "the primary is unavailable").withRemedy(remedy)
	case len(names) == 1 && slices.ContainsFunc(c.members, c.lacksReportedRole):
		return observed(query.CheckUnknown, "%s is a primary, and the probe has not reported every role", names[0]).withRemedy(probeRemedy)
	case len(names) == 1:
		return observed(query.CheckPassed, "%s is the primary", names[0])
	}

	return failedIf(!c.severalWriters(), "%s are primaries", join(names)).
		withRemedy("set spec.clusterLabel if they belong to different clusters; otherwise rule out a split brain")
}

// spread groups members by failure domain. It returns the pods whose domain is unknown separately.
func spread(members []inventory.Member, domainOf func(node string) string) (fullest string, pods, unknown []string) {
	domains := map[string][]string{}
	for _, m := range members {
		domain := domainOf(m.Pod.Spec.NodeName)
		domains[domain] = append(domains[domain], m.Pod.Name)
	}

	for _, domain := range slices.Sorted(maps.Keys(domains)) {
		if domain != "" && len(domains[domain]) > len(pods) {
			fullest = domain
			pods = domains[domain]
		}
	}
	return fullest, pods, domains[""]
}

var singleMember = observed(query.CheckFailed, "the cluster has only one member").withRemedy("add a replica")

func sharedNode(c *cluster) observation {
	switch node, pods, unknown := spread(c.members, func(node string) string { return node }); {
	case len(c.members) == 1:
		return singleMember
	case len(pods) > 1 && len(pods) < len(c.members) && c.sharded():
		return unknownShards(pods, "node "+node)
	case len(pods) > 1:
		return observed(query.CheckFailed, "%s share node %s", join(pods), node).
			withRemedy("add a required pod anti-affinity on kubernetes.io/hostname")
	case unknown != nil:
		return observed(query.CheckUnknown, "not scheduled: %s", join(unknown)).withRemedy("read the pod's events")
	}
	return observed(query.CheckPassed, "each of the %d members has its own node", len(c.members))
}

// sharedZone tolerates members in one zone if a majority survives its loss, as with five members in three zones.
func sharedZone(c *cluster) observation {
	if len(c.members) == 1 {
		return singleMember
	}

	voters := slices.DeleteFunc(slices.Clone(c.members), func(m inventory.Member) bool {
		return operators.Of(m.Pod).NonVoters.Match(m.Pod.Labels)
	})
	zone, pods, unknown := spread(voters, func(node string) string { return c.zones[node] })
	if len(pods) > 1 && len(pods) < len(voters) && c.sharded() {
		return unknownShards(pods, "zone "+zone)
	}

	tooMany := len(pods) > 1 && 2*len(pods) >= len(voters) || len(pods) == len(voters)
	if !tooMany && unknown != nil {
		return observed(query.CheckUnknown, "no zone is known for %s", join(unknown)).
			withRemedy("label the nodes with " + v1alpha1.ZoneLabel)
	}

	return failedIf(tooMany, "the largest zone, %s, has %d of %d voting members", zone, len(pods), len(voters)).
		withRemedy("add a topology spread constraint on " + v1alpha1.ZoneLabel)
}

func replication(c *cluster) []observation {
	if len(c.members) == 1 && c.members[0].Role != v1alpha1.Replica {
		return []observation{observed(query.CheckNotApplicable, "the cluster has no replica")}
	}
	return eachInstance(replicationLag)(c)
}

// removesPrimary reports whether an experiment's fault could take a target away as a writer, and did not leave it
// undisturbed.
func (c *cluster) removesPrimary(e *v1alpha1.ChaosExperiment, t v1alpha1.ChaosTargetStatus) bool {
	if v := e.Status.Verdict; v != nil && (v.Outcome == v1alpha1.OutcomeUndisturbed || v.Server == v1alpha1.ImpactUnaffected) {
		return false
	}

	everyMemberWrites := len(c.members) == 1 || operators.TopologyOf(state.Engine(c.policy.Spec.Engine)) != ""
	return faultspec.Removes(&e.Spec.Fault) && (t.Role == string(v1alpha1.Primary) || t.Role == "" && everyMemberWrites)
}

// lastDrill returns the latest experiment that has removed a primary of the cluster and has a result, or nil.
func (c *cluster) lastDrill(onlyConclusive bool) (last *v1alpha1.ChaosExperiment) {
	own := func(t v1alpha1.ChaosTargetStatus) bool {
		member := slices.ContainsFunc(c.members, func(m inventory.Member) bool { return m.Pod.Name == t.Pod })
		return t.StartedAt != nil && (member || t.Cluster == c.name)
	}
	for _, e := range c.experiments[client.ObjectKeyFromObject(c.policy)] {
		s := &e.Status
		if onlyConclusive && s.Verdict != nil && !isConclusiveDrill(e) {
			continue
		}
		drilled := func(t v1alpha1.ChaosTargetStatus) bool { return own(t) && c.removesPrimary(e, t) }
		finished := s.StartedAt != nil && (s.Verdict != nil || s.Phase == v1alpha1.ExperimentFailed)
		if finished && slices.ContainsFunc(s.Targets, drilled) && (last == nil || last.Status.StartedAt.Before(s.StartedAt)) {
			last = e
		}
	}
	return last
}

// isConclusiveDrill reports whether an experiment with a verdict has shown a failover or a problem. A pause that is too
// short for a failover says nothing about an earlier drill.
func isConclusiveDrill(e *v1alpha1.ChaosExperiment) bool {
	outcome := e.Status.Verdict.Outcome
	if outcome == v1alpha1.OutcomeRecovered {
		return report.FailoverOf(e) == v1alpha1.FailoverHappened
	}
	return outcome != v1alpha1.OutcomeUnknown
}

func drill(c *cluster) observation {
	const remedy = "run a failover drill at least every 90 days, for example with a ChaosSchedule"
	e := cmp.Or(c.lastDrill(true), c.lastDrill(false)) // an aborted experiment must not hide a result
	if e == nil {
		return observed(query.CheckFailed, "no finished experiment has removed the primary").withRemedy(remedy)
	}

	age := c.now.Sub(e.Status.StartedAt.Time)
	outcome := v1alpha1.OutcomeFailed
	if e.Status.Verdict != nil {
		outcome = e.Status.Verdict.Outcome
	}

	what := fmt.Sprintf("experiment %s, %s ago: %s", e.Name, duration.HumanDuration(max(0, age)), outcome)
	o := observed(query.CheckFailed, "%s", what)
	switch {
	case age > maxDrillAge:
		return o.withRemedy(remedy)
	case outcome == v1alpha1.OutcomeUnknown:
		o.result = query.CheckUnknown
	case outcome != v1alpha1.OutcomeRecovered:
	case report.FailoverOf(e) == v1alpha1.FailoverHappened:
		o.result = query.CheckPassed
	case report.FailoverOf(e) == v1alpha1.FailoverNone, len(c.members) == 1:
		return observed(query.CheckFailed, "%s, but no other member replaced the primary", what).
			withRemedy("check that something promotes a replica, and repeat the drill with a fault that outlasts its failure detection")
	default:
		return observed(query.CheckUnknown, "%s, but it is unknown whether another member took the writes", what).
			withRemedy("repeat the drill with a canary, or with spec.probe in the policy if there is a single primary")
	}
	return o.withRemedy("read `kubectl mooring chaos report " + e.Name + "`, remove the cause and repeat the drill")
}
