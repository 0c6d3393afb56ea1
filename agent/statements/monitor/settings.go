package monitor

import (
	"cmp"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// notePolicyUnknown is shown with the sessions of an instance whose texts are withheld.
const notePolicyUnknown = "statement texts are hidden until the controller has told the agent which policy this pod has"

// podPolicies is what Monitor.Policies has returned for an instance.
type podPolicies struct {
	state.PodPolicies
	unknown bool
}

// lookUpPolicies refreshes the policies of the instances that have no declaration.
func (mo *Monitor) lookUpPolicies(instances []state.Instance) {
	if mo.Policies == nil {
		return
	}

	mo.undeclared = map[string]podPolicies{}
	for i := range instances {
		if in := &instances[i]; in.Declared == nil {
			policies, known := mo.Policies(in)
			mo.undeclared[in.ID] = podPolicies{policies, !known}
		}
	}
}

// policyOf returns the statement settings of an instance.
func (mo *Monitor) policyOf(in *state.Instance) state.StatementsPolicy {
	if in.Declared != nil && in.Declared.Statements.Set {
		return mo.resolve(in.Declared.Statements, in)
	}

	pod := mo.undeclared[in.ID]
	if len(pod.Statements) > 0 {
		p := mo.resolve(pod.Statements[0], in)
		for _, other := range pod.Statements[1:] {
			p = stricterStatements(p, mo.resolve(other, in))
		}
		return p
	}

	p := mo.defaults
	p.TLSText = false
	p.TLSTextByDefault = true
	if pod.unknown {
		p.NoText = true
		p.TLSTextByDefault = auditsStatements(p) // the node's audit continues, without texts
	}
	return mo.resolve(p, in)
}

// resolve combines a policy with the agent's flags.
func (mo *Monitor) resolve(p state.StatementsPolicy, in *state.Instance) state.StatementsPolicy {
	node := mo.defaults
	p = withFlags(hideGatewayTexts(p, in, mo.instances), node)

	byDefault := node.TLSTextByDefault && !in.Engine.Traits().OpaqueTLS
	p.TLSText = p.TLSText || p.TLSTextByDefault && (node.TLSText || byDefault)
	p.TLSTextByDefault = false

	// The default must not override "tlsText: false", unless the node enforces its audit.
	node.TLSText = node.TLSText || byDefault && node.KeepAgentAudit
	p = withAuditFloor(p, node)
	p.TLSText = p.TLSText && !node.TLSTextForbidden
	return p
}

// withFlags fills in the fields that a policy omits, and keeps it from showing more or auditing less than the node.
func withFlags(p, node state.StatementsPolicy) state.StatementsPolicy {
	if p.Omitted.Top {
		p.Top = node.Top
	}
	if p.Omitted.Slow {
		p.Slow = node.Slow
	}
	if p.Omitted.FoldNumberedTables {
		p.FoldNumberedTables = node.FoldNumberedTables
	}

	binding := !node.Relaxable || p.KeepAgentAudit
	if binding || p.Omitted.Text {
		p.NoText = p.NoText || node.NoText
	}
	if binding || p.Omitted.Audit {
		p.Audit |= node.Audit
	}
	if binding && auditsStatements(node) { // folding hides which table a statement has used
		p.FoldNumberedTables = p.FoldNumberedTables && node.FoldNumberedTables
	}

	p.Omitted = state.OmittedFields{}
	return p
}

func auditsStatements(p state.StatementsPolicy) bool { return p.Audit&^state.AuditSession != 0 }

// stricterStatements shows only what both policies show, and records what either records.
func stricterStatements(a, b state.StatementsPolicy) state.StatementsPolicy {
	p := a
	p.Audit |= b.Audit
	p.AuditRules = bothRules(a.AuditRules, b.AuditRules)
	p.Slow = shorterThreshold(a.Slow, b.Slow)
	p.Top = min(a.Top, b.Top)
	p.TLSText = a.TLSText && b.TLSText
	p.FoldNumberedTables = a.FoldNumberedTables && b.FoldNumberedTables

	// Audit rules need digests, but no texts.
	digestsOff := a.DigestsOff || b.DigestsOff
	p.DigestsOff = digestsOff && p.AuditRules == ""
	p.NoText = a.NoText || b.NoText || digestsOff

	if a.Tags != b.Tags {
		p.Tags = state.TagPolicy{}
	}
	return p
}

// bothRules renames a rule whose name a different one has.
func bothRules(a, b state.AuditRules) state.AuditRules {
	all := a.List()
	for _, rule := range b.List() {
		for {
			i := slices.IndexFunc(all, func(other state.AuditRule) bool { return other.Name == rule.Name })
			if i < 0 {
				all = append(all, rule)
				break
			}
			if state.NewAuditRules(all[i]) == state.NewAuditRules(rule) {
				break
			}
			rule.Name += "-2"
		}
	}
	return state.NewAuditRules(all...)
}

// shorterThreshold treats 0 as off.
func shorterThreshold(a, b time.Duration) time.Duration { return min(cmp.Or(a, b), cmp.Or(b, a)) }

// markUnknownPolicy tells users and the history that the texts of an instance are only withheld for now.
func (mo *Monitor) markUnknownPolicy(in *state.InstanceStatus) {
	if in.Sessions == nil || !in.Sessions.NoText || !mo.undeclared[in.ID].unknown || mo.defaults.NoText {
		return
	}

	in.Sessions.PolicyUnknown = true
	in.Sessions.Notes = append(in.Sessions.Notes, notePolicyUnknown)
}
