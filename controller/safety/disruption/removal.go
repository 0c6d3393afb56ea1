package disruption

import (
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/types"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/inventory"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// needCopy is the need of removing a member that may be a primary: another member has its data.
func (p *Claim) needCopy(target inventory.Member, faulted map[types.UID]bool) []shortfall {
	others := slices.DeleteFunc(target.Copies(p.Members), p.targets)
	if p.replicatesRanges() {
		return p.needPeersInSync(others)
	}
	hasData := func(m inventory.Member) bool { return m.HasDataOf(target) && !faulted[m.Pod.UID] && !m.Unconfirmed() }
	if !p.mayBePrimary(target) || p.standsAlone(target) || slices.ContainsFunc(others, hasData) {
		return nil
	}

	role := "may be the primary"
	switch {
	case target.ObservedRole() == v1alpha1.Primary && target.Role == v1alpha1.Replica:
		role = "is the primary, despite its label"
	case target.ObservedRole() == v1alpha1.Primary, isPrimary(target):
		role = "is the primary"
	}
	s := shortfall{risk: v1alpha1.RiskUnconfirmedCopy}
	s.why = fmt.Sprintf("pod %q %s, and no other member is confirmed to have its data%s", target.Pod.Name, role, whyNoCopies(others))
	switch {
	case len(others) == 0:
		s.remedy = "leave a replica of it unaffected"
	case p.hasLogin() && target.CommitRule() != nil && target.ReportedRole != "":
		s.remedy = "wait until a replica has caught up" + p.grantHint()
		s.passes = true
	default:
		s.remedy = p.loginRemedy()
		s.passes = p.hasLogin() || p.readsFiles() && target.Role != v1alpha1.Primary && target.ObservedRole() == ""
	}
	return []shortfall{s}
}

// needPeersInSync is needCopy for engines in which each server leads some ranges.
func (p *Claim) needPeersInSync(others []inventory.Member) []shortfall {
	var assumed []string
	for _, m := range others {
		if m.Copy == v1alpha1.CopyAssumed {
			assumed = append(assumed, m.Pod.Name)
		}
	}
	if assumed == nil {
		return nil
	}

	why := fmt.Sprintf("nothing confirms that %s are in sync", strings.Join(kube.ClipList(assumed, 8), ", "))
	if p.storesErr != nil {
		why += fmt.Sprintf(" (%s)", p.storesErr)
	}
	return []shortfall{{risk: v1alpha1.RiskUnconfirmedCopy, why: why, remedy: p.syncRemedy(), passes: p.hasLogin()}}
}

// needCommits is the need of removing a replica: its primary can continue to commit. A fault on the primary itself is
// meant to interrupt that.
func (p *Claim) needCommits(target inventory.Member, faulted map[types.UID]bool) []shortfall {
	leads := target.ObservedRole() == v1alpha1.Primary || target.ObservedRole() == "" && isPrimary(target)
	if leads || p.replicatesRanges() || p.standsAlone(target) || target.Copy == v1alpha1.CopyNoData {
		return nil
	}
	shard := target.Copies(p.Members)
	primaries := slices.DeleteFunc(slices.Clone(shard), func(m inventory.Member) bool { return m.ObservedRole() != v1alpha1.Primary })
	unknown := []shortfall{{
		risk: v1alpha1.RiskBlockedCommits, why: fmt.Sprintf("it is unknown whether the primary's commits need pod %q", target.Pod.Name),
		remedy: p.loginRemedy(), passes: p.hasLogin() || p.readsFiles(),
	}}
	if len(primaries) == 0 {
		return unknown
	}

	for _, primary := range slices.DeleteFunc(primaries, p.targets) {
		rule := primary.CommitRule()
		if rule == nil {
			return unknown
		}
		left := p.acknowledgersLeft(*rule, primary, shard, faulted)
		if left >= rule.Needed {
			continue
		}

		s := shortfall{risk: v1alpha1.RiskBlockedCommits, remedy: "choose another target"}
		s.why = fmt.Sprintf("commits on %q need %d of its replicas (%s), and without pod %q only %d would be known to acknowledge them",
			primary.Pod.Name, rule.Needed, rule.Setting, target.Pod.Name, left)
		if target.Acknowledges == nil && rule.Unidentified == 0 {
			s.remedy = p.loginRemedy()
			s.passes = p.hasLogin()
		}
		return []shortfall{s}
	}
	return nil
}

// acknowledgersLeft counts the servers that would still acknowledge a primary's commits.
func (p *Claim) acknowledgersLeft(
	rule inventory.CommitRule, primary inventory.Member, shard []inventory.Member, faulted map[types.UID]bool,
) int {
	return rule.AcknowledgersLeft(primary, shard, func(m inventory.Member) bool {
		failed := (m.Unavailable() || m.Unconfirmed()) && !p.tolerated[m.Pod.Name]
		return p.targets(m) || faulted[m.Pod.UID] || failed
	})
}

// mayBePrimary trusts a label only if that says "primary".
func (p *Claim) mayBePrimary(target inventory.Member) bool {
	if target.Copy == v1alpha1.CopyNoData {
		return false
	}
	if isPrimary(target) || target.ObservedRole() == v1alpha1.Primary {
		return true
	}
	leadsIt := func(m inventory.Member) bool { return m.SharesShard(target) && m.ReportedRole == v1alpha1.Primary }
	return target.ObservedRole() == "" && !slices.ContainsFunc(p.Members, leadsIt)
}

// standsAlone reports whether a target is a whole database. Nothing can take over with less data, no other server
// depends on it, and the policy's maxAffected has already allowed its outage.
func (p *Claim) standsAlone(target inventory.Member) bool {
	peer := func(m inventory.Member) bool { return m.Cluster == target.Cluster && m.Pod.UID != target.Pod.UID }
	electorate, voters := target.Electorate(p.Policy, p.Members)
	replica := target.Role == v1alpha1.Replica || target.ObservedRole() == v1alpha1.Replica
	return !replica && len(electorate) <= 1 && voters <= 1 && !slices.ContainsFunc(p.Members, peer)
}

func (p *Claim) engine() state.Engine { return state.Engine(p.Policy.Spec.Engine) }

// replicatesRanges is true for engines whose servers agree on each range by majority, and have no single primary.
func (p *Claim) replicatesRanges() bool {
	return p.engine().Traits().Sharded || p.engine().Traits().Coordinator
}

func (p *Claim) hasLogin() bool { return p.Policy.Spec.Probe != nil }

// readsFiles is true if the agents find roles and the rule for commits without a login.
func (p *Claim) readsFiles() bool { return p.engine() == state.PostgreSQL }

// loginRemedy says how the agents can get evidence from the servers.
func (p *Claim) loginRemedy() string {
	switch {
	case !p.engine().Description().Inspected:
		return "check the replication yourself, because Mooring cannot read it from " + string(p.engine())
	case !p.hasLogin():
		return fmt.Sprintf("give the agents a login with spec.probe in policy %q", p.Policy.Name)
	}
	return fmt.Sprintf("check that the shard has a primary, that the agents are up to date, and that the probe of policy %q "+
		"works with the grants in deploy/probes", p.Policy.Name)
}

func (p *Claim) grantHint() string {
	if p.engine() == state.PostgreSQL {
		return " (the probe's account needs pg_read_all_stats to see that)"
	}
	return ""
}

// syncRemedy is loginRemedy for an engine that replicates ranges.
func (p *Claim) syncRemedy() string {
	switch {
	case p.engine() == state.TiKV:
		return "let the agents read the stores from PD, or from a TiDB server with spec.probe"
	case p.engine().Traits().Dialect == "":
		return p.loginRemedy()
	}
	return "set spec.probe in the policy"
}
