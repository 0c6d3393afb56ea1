package rpc

import (
	"testing"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/cmd/test/kit/contract"
)

// Results are compared as JSON, which is also how the agent stores them.
func TestEveryFieldOfAPolicyIsReceived(t *testing.T) {
	p := contract.Filled[agentpb.Policy]()
	p.Instances[0].Statements.Audit = []string{"ddl"}
	p.Instances[0].Statements.AuditRules[0].Access = []string{"ddl"}
	p.Conflicts[0].Statements[0].Audit = []string{"ddl"}
	p.Conflicts[0].Statements[0].AuditRules[0].Access = []string{"ddl"}
	contract.UsesEveryField(t, p, func(p *agentpb.Policy) any {
		d, _ := declarationOf(p.Instances[0], "") // a field that is only validated must not count as used
		conflict, _ := podPoliciesOf(p.Conflicts[0])
		return []any{p.Digest, d, thresholdsOf(p.Lines), isolationRulesOf(p.Isolation), gatewayTextsOf(p), conflict, p.UnmatchedPods}
	}, nil)
}
