package policy

import (
	"cmp"
	"slices"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
)

// healthOf treats a server that does not answer as critical. Without clients, it has no finding.
func healthOf(in *agentpb.Instance) (health, summary string) {
	d := in.GetDiagnosis()
	if a := in.GetActive(); a != nil && a.Up != nil && !a.GetUp() && d.Health() != agentpb.HealthCritical {
		return agentpb.HealthCritical, "the server does not answer its probe"
	}
	return d.Health(), kube.Clip(d.Summary())
}

// summarizeHealth sets a policy's health from all of its instances, and then keeps the worst that fit in the status.
func summarizeHealth(st *v1alpha1.DatabasePolicyStatus) {
	order := []string{
		agentpb.HealthCritical, agentpb.HealthWarning, agentpb.HealthUnknown, agentpb.HealthSilenced, agentpb.HealthOK,
	}
	worstFirst := slices.SortedStableFunc(slices.Values(st.Instances), func(a, b v1alpha1.InstanceStatus) int {
		return slices.Index(order, a.Health) - slices.Index(order, b.Health)
	})

	st.Health = ""
	if len(worstFirst) > 0 {
		st.Health = worstFirst[0].Health
	}

	if len(worstFirst) > v1alpha1.MaxTargets {
		st.Instances = worstFirst[:v1alpha1.MaxTargets]
		slices.SortFunc(st.Instances, func(a, b v1alpha1.InstanceStatus) int { return cmp.Compare(a.Pod, b.Pod) })
	}
}
