package policy

import (
	corev1 "k8s.io/api/core/v1"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

func auditRulesOf(rules []v1alpha1.AuditRule) (all []*agentpb.AuditRule) {
	for _, r := range rules {
		out := &agentpb.AuditRule{
			Name: r.Name, Tables: r.Tables, Users: r.Users, ExceptUsers: r.ExceptUsers, Alert: r.Alert == nil || *r.Alert,
		}
		for _, access := range r.Access {
			out.Access = append(out.Access, string(access))
		}
		all = append(all, out)
	}
	return all
}

// checkRules explains why the audit rules or tags of a policy have no effect, or returns nil.
func checkRules(p *v1alpha1.DatabasePolicy, pod *corev1.Pod, s *agentpb.StatusReply) *kube.Rejection {
	const reason = "NotAudited"
	spec := p.Spec.Statements
	wire := state.Engine(p.Spec.Engine).Wire()
	rules := len(spec.AuditRules) > 0
	tags := spec.Tags != nil
	capabilities := map[string]*agentpb.Capability{}
	for _, c := range s.GetCapabilities() {
		capabilities[c.GetName()] = c
	}

	switch store := capabilities["records"]; {
	case !rules && !tags:
	case spec.Digests != nil && !*spec.Digests:
		return kube.Reject(reason, "statements.auditRules and statements.tags need digests: remove statements.digests")
	case wire == state.WireRedis || tags && wire == state.WireMongoDB:
		return kube.Reject(reason, "statements.auditRules need tables, and statements.tags SQL comments: remove what %s lacks",
			p.Spec.Engine)
	case store == nil:
		return kube.Reject(reason, "the agent on node %q has not reported whether it can store records", pod.Spec.NodeName)
	case rules && !store.GetOk() && !capabilities["audit"].GetOk():
		return kube.Reject(reason, "the matches of audit rules in pod %q are not stored: %s", pod.Name, store.GetDetail())
	}
	return nil
}
