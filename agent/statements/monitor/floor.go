package monitor

import "github.com/mooring-dev/mooring/agent/api/state"

// withAuditFloor lets the node's audit override what a policy hides, if either asks for that.
func withAuditFloor(p, node state.StatementsPolicy) state.StatementsPolicy {
	if !p.KeepAgentAudit && !node.KeepAgentAudit {
		return p
	}
	p.TLSText = p.TLSText || node.TLSText && node.Audit != 0
	if auditsStatements(node) {
		// These settings would hide statements or table names from the node's audit.
		p.DigestsOff = p.DigestsOff && node.DigestsOff
		p.NoText = node.NoText || p.NoText && !node.KeepAgentAudit
	}
	return p
}
