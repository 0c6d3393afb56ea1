package rpc

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/policy"
)

func tagPolicyOf(p *agentpb.StatementsPolicy) state.TagPolicy {
	return state.TagPolicy{Keys: strings.Join(p.GetTagKeys(), "\n"), LeadingComment: p.GetLeadingComment()}
}

func auditRulesOf(all []*agentpb.AuditRule) (state.AuditRules, error) {
	var rules []state.AuditRule
	for _, r := range all {
		access, err := policy.ParseAudit(r.GetAccess())
		if err != nil {
			return "", fmt.Errorf("audit rule %q: %w", r.GetName(), err)
		}
		rules = append(rules, state.AuditRule{
			Name: r.GetName(), Tables: r.GetTables(), Access: cmp.Or(access, state.AuditRead|state.AuditWrite|state.AuditDDL),
			Users: r.GetUsers(), ExceptUsers: r.GetExceptUsers(), Alert: r.GetAlert(),
		})
	}
	return state.NewAuditRules(rules...), nil
}
