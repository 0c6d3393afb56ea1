package policy

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
)

// releasedDigest is the digest of v0.9.0, which agents have stored. Never change it, and add no field.
//
// Only the digest shows what the agent of a stopped server has been told. Without it, the first leader after an upgrade
// would take that server's pin and probe for new settings, and withdraw them until a staged rollout has reached it.
func releasedDigest(p *agentpb.Policy) string {
	h := sha256.New()
	e := json.NewEncoder(h)
	if l := p.GetLines(); l != nil {
		_ = e.Encode([]any{l.GetNodePool(), l.GetClass(), l.GetCpuOvercommit(), l.GetCpu(), l.GetMemory()})
		if l.GetRebalance() {
			_ = e.Encode("rebalance")
		}
	}
	if rules := p.GetIsolation(); rules != nil {
		_ = e.Encode(rules)
	}

	for _, g := range p.GetGateways() {
		_ = e.Encode(g)
	}

	for _, c := range p.GetConflicts() {
		_ = e.Encode(c)
	}

	for _, d := range p.GetInstances() {
		if limits := d.GetLimits(); limits != nil {
			_ = e.Encode(limits)
		}
		if sessions := d.GetSessions(); sessions != nil {
			_ = e.Encode(sessions)
		}
		if rules := d.GetFindingRules(); len(rules) > 0 {
			_ = e.Encode(rules)
		}

		if inspection := d.GetInspection(); inspection != nil {
			_ = e.Encode(inspection)
		}
		if thresholds := d.GetAlerting().GetThresholds(); thresholds != nil {
			_ = e.Encode(thresholds)
		}
		if s := d.GetStatements(); len(s.GetAuditRules())+len(s.GetTagKeys())+len(s.GetLeadingComment()) > 0 {
			_ = e.Encode([]any{s.GetAuditRules(), s.GetTagKeys(), s.GetLeadingComment()})
		}

		// Encoding strings to a hash cannot fail.
		content := []string{
			d.GetNamespace(), d.GetPod(), d.GetPodUid(), d.GetContainer(), d.GetEngine(), d.GetCluster(), d.GetRole(), d.GetPolicy(),
			d.GetNuma(),
		}
		if s := d.GetStatements(); s != nil {
			content = append(content, fmt.Sprint(s.GetDigestsOff(), s.GetTop(), s.GetNoText(), s.GetSlow().AsDuration()),
				strings.Join(s.GetAudit(), ","))
			if s.GetFoldNumberedTables() {
				content = append(content, "fold")
			}

			omitted := []bool{
				s.GetTopOmitted(), s.GetSlowOmitted(), s.GetTextOmitted(), s.GetAuditOmitted(), s.GetFoldNumberedTablesOmitted(),
			}
			if slices.Contains(omitted, true) {
				content = append(content, fmt.Sprint("omitted ", omitted))
			}
			if s.GetKeepAgentAudit() {
				content = append(content, "keep audit")
			}

			if s.GetTlsTextByDefault() {
				content = append(content, "tls by default")
			}
			if s.GetTlsText() {
				content = append(content, "tls")
			}
		}

		if a := d.GetAutoscale(); a != nil {
			content = append(content, fmt.Sprint("autoscale ", a.GetShrinkAfter().AsDuration(), a.GetCacheFollows()))
		}
		if d.GetGatewayExecutable() != "" || d.GetGatewayPort() != 0 {
			content = append(content, fmt.Sprintf("gateway %s %d", d.GetGatewayExecutable(), d.GetGatewayPort()))
		}
		if d.GetBursty() {
			content = append(content, "bursty")
		}

		if a := d.GetAlerting(); a != nil {
			content = append(content, fmt.Sprintf("alerting %s %v %v", a.GetGrade(), a.GetLatency().AsDuration(), a.GetTarget()))
		}
		if d.GetCores() != "" {
			content = append(content, "cores "+d.GetCores())
		}

		for _, x := range d.GetDirectories() {
			content = append(content, x.GetName(), x.GetPath())
		}
		if p := d.GetProbe(); p != nil {
			asked := []string{
				p.GetSecret(), p.GetRead().AsDuration().String(), p.GetWrite(), p.GetWritePeriod().AsDuration().String(), p.GetDatabase(),
				p.GetTls(),
			}
			if p.GetSocketUser() != "" {
				asked = append(asked, p.GetSocketUser())
			}
			if p.GetPlans() {
				asked = append(asked, "plans", "on")
			}

			if p.GetInspect() {
				asked = append(asked, "inspect", "on")
			}
			_ = e.Encode(asked)
		}
		_ = e.Encode(content)
	}
	return hex.EncodeToString(h.Sum(nil)[:16])
}
