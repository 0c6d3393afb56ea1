package faultspec

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// Risks lists the risks that a user can accept.
var Risks = []v1alpha1.Risk{
	v1alpha1.RiskUnconfirmedCopy, v1alpha1.RiskBlockedCommits, v1alpha1.RiskMaintenance, v1alpha1.RiskLivenessRestart,
	v1alpha1.RiskUnknownCache,
}

var riskFlags = map[v1alpha1.Risk]string{
	v1alpha1.RiskUnconfirmedCopy: "unconfirmed-copy",
	v1alpha1.RiskBlockedCommits:  "blocked-commits",
	v1alpha1.RiskMaintenance:     "maintenance",
	v1alpha1.RiskLivenessRestart: "liveness-restart",
	v1alpha1.RiskUnknownCache:    "unknown-cache",
}

// RiskFlags returns the value of --accept-risk for risks.
func RiskFlags(risks []v1alpha1.Risk) string {
	var names []string
	for _, risk := range risks {
		names = append(names, riskFlags[risk])
	}
	return strings.Join(names, ",")
}

// AddRisks appends the risks that a list lacks.
func AddRisks(list []v1alpha1.Risk, risks ...v1alpha1.Risk) []v1alpha1.Risk {
	for _, risk := range risks {
		if !slices.Contains(list, risk) {
			list = append(list, risk)
		}
	}
	return list
}

// HowToAccept names the field and the flag that accept risks.
func HowToAccept(risks ...v1alpha1.Risk) string {
	var names []string
	for _, risk := range risks {
		names = append(names, string(risk))
	}
	return fmt.Sprintf("add %s to spec.acceptRisks (--accept-risk %s)", strings.Join(names, " and "), RiskFlags(risks))
}

// Accepts reports whether an experiment accepts a risk. No other acceptance includes it.
func Accepts(x *v1alpha1.ChaosExperimentSpec, risk v1alpha1.Risk) bool {
	return slices.Contains(x.AcceptRisks, risk)
}

// UnmetNeeds predicts, from stored objects alone, why the controller would reject an experiment for a lack of
// evidence or acceptance. Each reason names what would allow it. What depends on the moment, such as a backup or a
// replica's lag, is left out.
func UnmetNeeds(x *v1alpha1.ChaosExperimentSpec, p *v1alpha1.DatabasePolicy) []string {
	engine := state.Engine(p.Spec.Engine)
	if !Removes(&x.Fault) || engine.Traits().Stateless {
		return nil
	}

	var reasons []string
	risks := slices.DeleteFunc(risksWithoutEvidence(x, p), func(risk v1alpha1.Risk) bool { return Accepts(x, risk) })
	if len(risks) > 0 {
		remedy := HowToAccept(risks...)
		if p.Spec.Probe == nil && engine.Description().Inspected {
			remedy = fmt.Sprintf("set spec.probe in policy %q, or %s", p.Name, remedy)
		}
		reasons = append(reasons, "nothing confirms that the other members can do without the target: "+remedy)
	}

	several := x.Target.Count != nil && x.Target.Count.String() != "1"
	if several && p.Spec.Chaos.MaxAffected != nil && !p.Spec.Chaos.AllowQuorumLoss {
		reasons = append(reasons, fmt.Sprintf("maxAffected does not allow the loss of a quorum, or of several members of one shard: "+
			"if the fault is meant to cause that, set spec.chaos.allowQuorumLoss in policy %q", p.Name))
	}
	if f := &x.Fault; f.NodeIsolate != nil || f.NodeRestart != nil || f.NodePowerOff != nil {
		reasons = append(reasons, "a node fault needs a policy with spec.chaos.allowNode for every database on the node, "+
			"and a recorded requester who may create experiments in each of their namespaces")
	}
	return reasons
}

// risksWithoutEvidence returns the risks of removing a target that the policy's login or the agents cannot rule out.
func risksWithoutEvidence(x *v1alpha1.ChaosExperimentSpec, p *v1alpha1.DatabasePolicy) []v1alpha1.Risk {
	engine := state.Engine(p.Spec.Engine)
	traits := engine.Traits()
	role := storedRole(&x.Target, p)
	switch {
	case p.Status.Matched == 1, engine == state.TiKV:
		return nil
	case p.Spec.Probe != nil && (engine.Description().Inspected || traits.Sharded):
		return nil
	case engine == state.PostgreSQL && role == v1alpha1.Replica:
		return nil // the agents read the role and the rule for commits from the servers' files
	case role == v1alpha1.Primary, engine == state.PostgreSQL, traits.Sharded, traits.Coordinator:
		return []v1alpha1.Risk{v1alpha1.RiskUnconfirmedCopy}
	}
	return []v1alpha1.Risk{v1alpha1.RiskUnconfirmedCopy, v1alpha1.RiskBlockedCommits}
}

// storedRole returns the role that all possible targets have, or "".
func storedRole(t *v1alpha1.ChaosTarget, p *v1alpha1.DatabasePolicy) v1alpha1.Role {
	if t.Role != "" {
		return t.Role
	}

	var roles []string
	for _, in := range p.Status.Instances {
		if slices.Contains(t.Pods, in.Pod) && !slices.Contains(roles, in.Role) {
			roles = append(roles, in.Role)
		}
	}
	if len(roles) != 1 {
		return ""
	}
	return v1alpha1.Role(roles[0])
}
