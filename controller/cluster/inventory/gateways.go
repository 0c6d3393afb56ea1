package inventory

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/operators"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// ManagedInstances returns a new list of a node's instances, without the gateways that no policy declares.
func ManagedInstances(s *agentpb.StatusReply) []*agentpb.Instance {
	return slices.DeleteFunc(slices.Clone(s.GetInstances()), func(in *agentpb.Instance) bool {
		return in.GetPolicy() == "" && state.Engine(in.GetEngine()).Gateway()
	})
}

func forGateways(p *v1alpha1.DatabasePolicy) bool { return state.Engine(p.Spec.Engine).Gateway() }

// mayDeclare reports whether a pod can run a policy's engine. An operator's poolers match only a policy for gateways,
// and its databases never do.
func mayDeclare(p *v1alpha1.DatabasePolicy, pod *corev1.Pod) bool {
	if forGateways(p) {
		_, engine := operators.ByLabels(pod.Labels)
		return engine == ""
	}
	return !operators.Auxiliary(pod.Labels)
}
