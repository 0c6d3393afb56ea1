package monitor

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

func TestAuditFloor(t *testing.T) {
	node := state.StatementsPolicy{Audit: state.AuditDDL, NoText: true, TLSText: true, Top: 100}
	policy := state.StatementsPolicy{Set: true, Audit: state.AuditWrite, DigestsOff: true, FoldNumberedTables: true, Top: 5}
	raised := state.StatementsPolicy{Set: true, Audit: state.AuditDDL | state.AuditWrite, NoText: true, TLSText: true, Top: 5}
	texts := state.StatementsPolicy{Set: true, Audit: state.AuditDDL}
	hidden := state.StatementsPolicy{Set: true, NoText: true}
	keep := func(p state.StatementsPolicy) state.StatementsPolicy {
		p.KeepAgentAudit = true
		return p
	}
	relaxable := node
	relaxable.Relaxable = true
	for name, test := range map[string]struct{ node, policy, want state.StatementsPolicy }{
		"no floor":                {relaxable, policy, policy},
		"the policy keeps it":     {relaxable, keep(policy), keep(raised)},
		"the node enforces it":    {keep(node), policy, raised},
		"the audit needs texts":   {keep(texts), hidden, texts},
		"the node does not audit": {keep(state.StatementsPolicy{TLSText: true}), policy, policy},
	} {
		mo := &Monitor{defaults: test.node}
		require.Equal(t, test.want, mo.policyOf(&state.Instance{Declared: &state.Declared{Statements: test.policy}}), name)
	}
}
