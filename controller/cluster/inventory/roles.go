package inventory

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/operators"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

// Reasons of conditions about roles.
const (
	ReasonRoleUnknown = "RoleUnknown"
	ReasonStaticLabel = "StaticLabelIgnored"
)

// RoleOrder orders roles for disruptive work: replicas first, the primary last.
func RoleOrder(role v1alpha1.Role) int {
	switch role {
	case v1alpha1.Replica:
		return 0
	case v1alpha1.Primary:
		return 2
	}
	return 1
}

// roleSource returns the label that holds a pod's role. It prefers the label that the policy names. It
// uses the operator's role label if the policy names no label, or names one that the operator never
// updates. Label is empty if neither is available.
func roleSource(p *v1alpha1.DatabasePolicy, op *operators.Operator) v1alpha1.RoleSource {
	s := v1alpha1.RoleSource{
		Label:         op.RoleLabel,
		PrimaryValues: []string{"primary", "master", "leader"},
		ReplicaValues: []string{"replica", "standby", "secondary", "slave", "follower"},
	}
	if p.Spec.Role != nil && p.Spec.Role.Label != op.StaticRoleLabel {
		s = *p.Spec.Role
	}
	if s.Label == op.RoleLabel && op.PrimaryValue != "" {
		s.PrimaryValues = []string{op.PrimaryValue}
	}
	return s
}

// labeledRole returns the role in a pod's label. The comparison ignores case, unless the value would
// then match both roles.
func labeledRole(s v1alpha1.RoleSource, pod *corev1.Pod) v1alpha1.Role {
	if s.Label == "" {
		return ""
	}

	value := pod.Labels[s.Label]
	folded := func(v string) bool { return strings.EqualFold(v, value) }
	primary := slices.ContainsFunc(s.PrimaryValues, folded)
	replica := slices.ContainsFunc(s.ReplicaValues, folded)
	switch {
	case primary && !replica, slices.Contains(s.PrimaryValues, value):
		return v1alpha1.Primary
	case replica && !primary, slices.Contains(s.ReplicaValues, value):
		return v1alpha1.Replica
	}
	return ""
}

// replicaSet identifies the members that share a primary. A policy without clusterLabel can match several.
type replicaSet struct{ cluster, operatorCluster, shard string }

func (m Member) replicaSet() replicaSet {
	set := replicaSet{cluster: m.Cluster, operatorCluster: m.OperatorCluster}
	if m.hasLabeledShard() { // a member without a probe result must not look like a shard without a primary
		set.shard = m.Shard
	}
	return set
}

func withPrimary(all []Member) map[replicaSet]bool {
	sets := map[replicaSet]bool{}
	for _, m := range all {
		if m.Role == v1alpha1.Primary {
			sets[m.replicaSet()] = true
		}
	}
	return sets
}

// inferReplicas handles operators that label only the primary: while one pod has the label, the others are replicas.
func inferReplicas(all []Member) {
	led := withPrimary(all)
	for i := range all {
		if m := &all[i]; m.Role == "" && m.onlyPrimaryLabeled && led[m.replicaSet()] {
			m.Role = v1alpha1.Replica
		}
	}
}

// staticLabel describes why the policy's role label is ignored for a pod. It is empty if the label is used.
func staticLabel(p *v1alpha1.DatabasePolicy, pod *corev1.Pod) string {
	op := operators.Of(pod)
	if p.Spec.Role == nil || p.Spec.Role.Label != op.StaticRoleLabel {
		return ""
	}
	text := fmt.Sprintf("label %q is ignored because %s does not update it after a failover", op.StaticRoleLabel, op.Name)
	if op.RoleLabel != "" {
		text += fmt.Sprintf("; Mooring reads label %q instead", op.RoleLabel)
	}
	return text
}

// NoPrimary explains why the database cluster of m has no recognizable primary, and what to do.
func NoPrimary(p *v1alpha1.DatabasePolicy, m Member) string {
	op := operators.Of(m.Pod)
	var why []string
	if static := staticLabel(p, m.Pod); static != "" {
		why = append(why, static)
	}

	s := roleSource(p, &op)
	if s.Label != "" {
		why = append(why, fmt.Sprintf("no pod has label %q with one of the values %q", s.Label, s.PrimaryValues))
	}

	switch {
	case p.Spec.Probe != nil:
		why = append(why, "no server reports that it is the primary: check the probe and the database")
	case s.Label != "":
		why = append(why, "check spec.role, or set spec.probe in the policy")
	case op.StaticRoleLabel != "":
		why = append(why, "set spec.probe in the policy")
	default:
		why = append(why, "set spec.role or spec.probe in the policy")
	}
	return fmt.Sprintf("database cluster %q has no recognizable primary (%s)", m.Cluster, strings.Join(why, "; "))
}

// UnverifiedReplica returns a target that is labeled as a replica in a cluster without a primary. Such a label may
// be static or outdated, so it counts only if the server confirms it.
func UnverifiedReplica(all, targets []Member) (Member, bool) {
	led := withPrimary(all)
	for _, m := range targets {
		if m.Role == v1alpha1.Replica && m.ReportedRole != v1alpha1.Replica && !led[m.replicaSet()] {
			return m, true
		}
	}
	return Member{}, false
}

// CheckRolesKnown rejects a target that selects by role if no instance has a known role and the policy
// has no probe to detect roles.
func CheckRolesKnown(p *v1alpha1.DatabasePolicy, all []Member, role v1alpha1.Role) *kube.Rejection {
	if role == "" || len(all) == 0 || p.Spec.Probe != nil || AnyHasRole(all) {
		return nil
	}
	return kube.Reject(ReasonRoleUnknown, "the target selects the %s role, but policy %q cannot detect roles: %s",
		role, p.Name, NoPrimary(p, all[0]))
}

// AnyHasRole reports whether the role of any member is known.
func AnyHasRole(all []Member) bool {
	return slices.ContainsFunc(all, func(m Member) bool { return m.Role != "" })
}

// CheckRoleVerified rejects targets that were selected by a role that may be wrong.
func CheckRoleVerified(p *v1alpha1.DatabasePolicy, all, targets []Member, role v1alpha1.Role) *kube.Rejection {
	if m, ok := UnverifiedReplica(all, targets); ok && role != "" {
		return kube.RejectTransient(ReasonRoleUnknown, "pod %q is labeled as a replica, but it may be the primary: %s",
			m.Pod.Name, NoPrimary(p, m))
	}
	return nil
}

// CheckStillReplica delays a fault that is about to start or resume on a replica whose role has become
// unknown, because the replica may have been promoted. It skips active faults, which can themselves make
// the role unknown.
func CheckStillReplica(e *v1alpha1.ChaosExperiment, targets []v1alpha1.ChaosTargetStatus, chosen []Member) *kube.Rejection {
	if e.Spec.Target.Role != v1alpha1.Replica {
		return nil
	}
	for _, x := range targets {
		starts := x.State == v1alpha1.ChaosPending || x.State == v1alpha1.ChaosEnded && lifecycle.Resumable(e, x.Reason)
		if starts && slices.ContainsFunc(chosen, func(m Member) bool { return string(m.Pod.UID) == x.UID && m.Role == "" }) {
			return kube.RejectTransient(ReasonRoleUnknown, "pod %q was a replica, but its role is now unknown", x.Pod)
		}
	}
	return nil
}

// Promoted explains why a resize that selects replicas must not change a pod with this role, or returns "".
func Promoted(z *v1alpha1.InstanceResize, pod string, role v1alpha1.Role) string {
	if z.Spec.Target.Role != v1alpha1.Replica || role != v1alpha1.Primary {
		return ""
	}
	return fmt.Sprintf("%q has become the primary, but the resize targets only replicas: switch over, or abort the resize", pod)
}

// primaryUnprotected rejects a resize with the approval mode Primary if role labels are in use but
// identify no primary. Without role labels, the resize is safe, because every instance then waits for
// approval.
func primaryUnprotected(p *v1alpha1.DatabasePolicy, z *v1alpha1.InstanceResize, all, targets []Member) *kube.Rejection {
	if z.Status.Approval != v1alpha1.ApprovalPrimary {
		return nil
	}

	led := withPrimary(all)
	for _, m := range targets {
		labeled := p.Spec.Role != nil || m.Role != ""
		// Nothing checks who approved a pod that is labeled as a replica.
		approved := slices.Contains(z.Spec.Approved, m.Pod.Name) && !z.Status.FourEyes
		if labeled && !led[m.replicaSet()] && m.ReportedRole != v1alpha1.Replica && !approved {
			return kube.RejectTransient(ReasonRoleUnknown, "approval is Primary, but %s; to approve every instance, use approval Each",
				NoPrimary(p, m))
		}
	}
	return nil
}

// DependsOnRoles reports whether roles decide which pods a resize may change, and not only their order.
func DependsOnRoles(z *v1alpha1.InstanceResize) bool {
	return z.Spec.Target.Role != "" || z.Status.Approval == v1alpha1.ApprovalPrimary
}

// CheckResizeRoles rejects a resize if its targets' roles are uncertain. For an unavailable target, only
// CheckRoleVerified applies: resizing it cannot disrupt the cluster further, and it may need the new
// size to recover.
func CheckResizeRoles(p *v1alpha1.DatabasePolicy, z *v1alpha1.InstanceResize, all, targets []Member) *kube.Rejection {
	serving := slices.DeleteFunc(slices.Clone(targets), Member.Unavailable)
	if no := CheckRolesAgree(all, serving); no != nil {
		return no
	}
	if no := CheckRoleVerified(p, all, targets, z.Spec.Target.Role); no != nil {
		return no
	}
	return primaryUnprotected(p, z, all, serving)
}

// PrimaryCondition reports whether each database cluster has a recognizable primary. It is nil if no cluster is
// expected to have one.
func PrimaryCondition(p *v1alpha1.DatabasePolicy, all []Member) *metav1.Condition {
	if forGateways(p) {
		return nil
	}

	led := withPrimary(all)
	size := map[replicaSet]int{}
	for _, m := range all {
		size[m.replicaSet()]++
	}

	for _, m := range all {
		if set := m.replicaSet(); !led[set] && (p.Spec.Role != nil || size[set] > 1 && hasPrimary(p, m.Pod)) {
			return new(kube.Condition(v1alpha1.PolicyPrimaryKnown, metav1.ConditionFalse, p.Generation, "NoPrimary", NoPrimary(p, m)))
		}
	}
	if len(led) == 0 {
		return nil
	}

	reason := "PrimaryKnown"
	message := "every database cluster has a primary"
	for _, m := range all {
		if static := staticLabel(p, m.Pod); static != "" {
			reason = ReasonStaticLabel
			message = static
			break
		}
	}
	return new(kube.Condition(v1alpha1.PolicyPrimaryKnown, metav1.ConditionTrue, p.Generation, reason, message))
}

// hasPrimary reports whether a pod's database is expected to have a single primary.
func hasPrimary(p *v1alpha1.DatabasePolicy, pod *corev1.Pod) bool {
	return operators.TopologyOf(state.Engine(p.Spec.Engine)) == "" && operators.Of(pod).Topology != operators.MultiPrimary
}
