package statement

import "github.com/mooring-dev/mooring/agent/state"

// withAuditFloor raises a policy to the node's audit settings if either asks for that.
func withAuditFloor(p, node state.StatementsPolicy) state.StatementsPolicy {
	if !p.KeepAgentAudit && !node.KeepAgentAudit {
		return p
	}
	p.Audit |= node.Audit
	p.NoText = p.NoText || node.NoText
	p.TLSText = p.TLSText || node.TLSText && node.Audit != 0
	if node.Audit&^state.AuditSession != 0 {
		// These settings would hide statements or table names from the node's audit.
		p.DigestsOff = p.DigestsOff && node.DigestsOff
		p.FoldNumberedTables = p.FoldNumberedTables && node.FoldNumberedTables
		p.NoText = node.NoText || p.NoText && !node.KeepAgentAudit
	}
	return p
}
