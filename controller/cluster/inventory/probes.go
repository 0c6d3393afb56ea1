package inventory

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// maxRoleAge is how long a reported role is trusted.
const maxRoleAge = 30 * time.Second

// AddProbeResults adds their states and the results of the policy's active probe to its members. If a pod has no role
// label, it gets the role that its server reports.
func (inv *Inventory) AddProbeResults(p *v1alpha1.DatabasePolicy, all []Member) {
	for i := range all {
		m := &all[i]
		m.State = inv.StateOf(m.Pod)
		if m.State.Lost {
			m.Unresponsive = m.State.Reason
		}

		s, err := inv.StatusOf(m.Pod.Spec.NodeName)
		if err != nil {
			continue
		}

		for _, in := range s.GetInstances() {
			if in.GetPodUid() != string(m.Pod.UID) || in.GetPolicy() != p.Namespace+"/"+p.Name {
				continue
			}

			m.configured = in.GetConfigured()
			if p.Spec.Probe == nil {
				continue
			}

			role, silent := probeResult(in.GetActive(), s.GetTime().AsTime())
			m.ReportedRole = role
			m.Unresponsive = cmp.Or(silent, m.Unresponsive)
			m.MultiPrimary, m.Detached = galeraState(in.GetActive())
			m.replication = in.GetActive().GetReplication()
			m.ports = in.GetPorts()
			m.report = currentReport(p, in.GetActive(), s.GetTime().AsTime())
		}
		m.Role = cmp.Or(m.Role, m.ReportedRole)
	}

	FindShards(p, all)
	judgeCopies(p, all)
}

// probeResult returns a server's role, or the reason why the server does not respond. A role expires
// after maxRoleAge. A failure does not expire, because the agent probes a failing server less often.
func probeResult(a *agentpb.Active, now time.Time) (role v1alpha1.Role, silent string) {
	if a == nil || a.Up == nil {
		return "", ""
	}
	if !a.GetUp() {
		silent = "no response"
	}

	for _, p := range a.GetProbes() {
		switch {
		case p.GetKind() == "write":
		case !a.GetUp():
			silent = cmp.Or(p.GetError(), silent)
		case p.GetKind() == "read" && now.Sub(p.GetEnded().AsTime()).Abs() <= maxRoleAge:
			role = v1alpha1.Role(kube.Clip(a.GetRole()))
		}
	}
	return role, silent
}

// FailsProbe reports whether a server has an active probe and does not respond to it.
func FailsProbe(in *agentpb.Instance) bool {
	a := in.GetActive()
	return a != nil && a.Up != nil && !a.GetUp()
}

// PassesProbe reports whether a server has an active probe and responds to it.
func PassesProbe(in *agentpb.Instance) bool { return in.GetActive().GetUp() }

// ProbeTimesOut reports whether a server fails its probe by silence, as opposed to an error.
func ProbeTimesOut(in *agentpb.Instance) bool {
	return FailsProbe(in) && strings.Contains(in.GetActive().Failure(), "timeout: ")
}

// galeraState reports whether a server is a Galera node and, if it is not serving, why.
func galeraState(a *agentpb.Active) (node bool, detached string) {
	if a.GetMultiPrimary() && a.GetRole() == "" && a.Replicating != nil && !a.GetReplicating() {
		return true, cmp.Or(kube.Clip(a.GetNote()), "it is not synchronized")
	}
	return a.GetMultiPrimary(), ""
}

// LastReportedRole returns the role that a server reported last, for display. It is "" without a probe.
func LastReportedRole(in *agentpb.Instance) string { return in.GetActive().GetRole() }

// ReplicatesWithoutLag reports whether a server is a connected Redis replica, which measures its lag
// only in bytes. Redis reports lag in seconds only after it has lost its primary.
func ReplicatesWithoutLag(in *agentpb.Instance) bool {
	return state.Engine(in.GetEngine()).Wire() == state.WireRedis && in.GetActive() != nil && in.GetActive().LagBytes != nil
}

// DetectsRoles reports whether a policy can distinguish the primary from its replicas.
func DetectsRoles(p *v1alpha1.DatabasePolicy, all []Member) bool {
	return p.Spec.Role != nil || p.Spec.Probe != nil || slices.ContainsFunc(all, func(m Member) bool { return m.OperatorRole })
}

// CheckRolesAgree rejects work on a database cluster in which a pod's label contradicts its server, as happens
// briefly during a failover. If all servers accept writes, as with Galera, the label alone determines the primary.
func CheckRolesAgree(all, touched []Member) *kube.Rejection {
	for _, m := range all {
		concerned := slices.ContainsFunc(touched, m.MayShareShard)
		if concerned && m.ReportedRole != "" && m.ReportedRole != m.Role && !m.MultiPrimary && !allPrimary(all, m.Cluster) &&
			!leadsStandby(all, m) {
			return kube.RejectTransient("RoleDisputed",
				"pod %q of database cluster %q is labeled as a %s, but its server reports that it is a %s, so the primary cannot be determined",
				m.Pod.Name, m.Cluster, m.Role, m.ReportedRole)
		}
	}
	return nil
}

// leadsStandby reports whether m is the leader of a standby cluster. Operators label the leader as the
// primary, but its server reports the replica role, because it replicates from another cluster.
func leadsStandby(all []Member, m Member) bool {
	return m.OperatorRole && m.Role == v1alpha1.Primary && !slices.ContainsFunc(all, func(o Member) bool {
		return o.replicaSet() == m.replicaSet() && o.ReportedRole != v1alpha1.Replica
	})
}

// allPrimary reports whether a cluster has at least three servers and all are primaries. Two primaries
// do not count, because a failover can cause that.
func allPrimary(all []Member, cluster string) bool {
	n := 0
	for _, m := range all {
		if m.Cluster != cluster || m.ReportedRole == "" {
			continue
		}

		n++
		if m.ReportedRole != v1alpha1.Primary {
			return false
		}
	}
	return n > 2
}
