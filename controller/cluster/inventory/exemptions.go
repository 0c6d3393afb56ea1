package inventory

import (
	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// Exemptions returns what a policy accepts in an inspection.
func Exemptions(p *v1alpha1.DatabasePolicy) (all []*agentpb.CheckExemption) {
	if p.Spec.Inspection == nil {
		return nil
	}
	for _, e := range p.Spec.Inspection.Exemptions {
		all = append(all, &agentpb.CheckExemption{Check: e.Check, Object: e.Object, Reason: e.Reason})
	}
	return all
}
