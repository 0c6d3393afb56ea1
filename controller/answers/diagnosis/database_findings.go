package diagnosis

import (
	"cmp"
	"slices"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/ordering"
	"github.com/mooring-dev/mooring/agent/diagnosis/explain"
	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/policy"
)

// addFindings sets the findings of the database and the health of its members.
func addFindings(d *query.Database, members []*measured, reply *query.Reply) {
	health := map[string]string{}
	add := func(member string, f *agentpb.Finding) {
		x := query.MemberFinding{Member: member, Finding: query.Message[*agentpb.Finding]{Value: f}}
		// Other notices would be repeated for every member.
		if member == "" || explain.ComparesShards(f) || isProblem(f) {
			d.Findings = append(d.Findings, x)
		}
		if d.Counts(f) && query.CompareHealth(f.GetSeverity(), health[member]) < 0 {
			health[member] = f.GetSeverity()
		}
	}
	for _, m := range members {
		var found []*agentpb.Finding
		found, health[m.Name] = m.findings(reply, d.Live)
		for _, f := range found {
			add(m.Name, f)
		}
	}

	for _, l := range reply.Layers {
		if !slices.ContainsFunc(l.Value.GetDataNodes(), func(n *agentpb.LayerMember) bool { return health[n.GetName()] != "" }) {
			continue
		}
		for _, f := range l.Value.GetFindings() {
			if f.GetKind() != explain.KindShard {
				add("", f)
			} else if slowest := l.Value.GetSlowestShard(); health[slowest] != "" {
				add(slowest, f)
			}
		}
	}

	inFront := map[string]bool{"": true} // the comparison of layers is about gateways
	for _, m := range members {
		m.health = health[m.Name]
		inFront[m.Name] = m.Gateway()
	}

	isCause := func(x query.MemberFinding) bool {
		return !inFront[x.Member] || !explain.IsGatewaySymptom(x.Finding.Value.GetKind())
	}
	// A comparison says more about a member than its own findings do.
	slices.SortStableFunc(d.Findings, func(a, b query.MemberFinding) int {
		first := func(is func(*agentpb.Finding) bool) int {
			return ordering.TrueFirst(is(a.Finding.Value), is(b.Finding.Value))
		}
		return cmp.Or(first(d.Counts), first(func(f *agentpb.Finding) bool { return f.GetKind() == policy.KindMemberDown }),
			ordering.TrueFirst(isCause(a), isCause(b)), query.CompareHealth(health[a.Member], health[b.Member]),
			first(explain.ComparesShards))
	})
	d.Findings = d.Findings[:min(len(d.Findings), maxDatabaseFindings)]
}

// findings returns those in the reply, or else those in the agent's status, and the member's health apart from them.
// It sets the reason for that health.
func (m *measured) findings(reply *query.Reply, live bool) (all []*agentpb.Finding, health string) {
	var verdict *agentpb.Verdict
	diagnosed := false
	for _, in := range reply.Instances {
		if page := in.Diagnosis.Value.GetExplain(); page != nil && slices.Contains(m.names, in.Name) {
			all = append(all, page.GetFindings()...)
			diagnosed = true
			if verdict.GetValue() != agentpb.VerdictUnknown {
				verdict = page.GetVerdict()
			}
		}
	}

	status := m.Instance.GetDiagnosis()
	// The pages of a pod that has moved include one from its former node, which says nothing about the present.
	if live && (verdict == nil || len(m.names) > 1) {
		verdict = status.GetVerdict()
	}
	if live && !diagnosed {
		all = slices.DeleteFunc(slices.Clone(status.GetFindings()), func(f *agentpb.Finding) bool { return !f.Open() })
		if m.State.Down {
			all = append(all, &agentpb.Finding{
				Kind: policy.KindMemberDown, Severity: agentpb.HealthCritical, Title: m.State.Reason, Since: timestamppb.New(m.State.Since),
			})
		}
	}

	if live {
		verdict = m.WithClients(verdict)
	}

	switch {
	case m.err != nil, live && m.State.Lost:
		m.reason = "its agent does not answer; check its node"
	case live && status == nil:
		m.reason = "the agent needs a running server and a minute of measurements"
	case !live && !diagnosed:
		m.reason = "it has no history of this period"
	case verdict.GetBasis() == agentpb.BasisNoAnswer:
		m.reason = verdict.Text()
		return all, agentpb.HealthCritical
	case live && len(status.GetSilenced()) > 0, verdict.GetBasis() == agentpb.HealthSilenced:
		return all, agentpb.HealthSilenced
	case verdict.GetValue() == agentpb.VerdictUnknown:
		m.reason = verdict.Text()
	case verdict.GetValue() == agentpb.VerdictProblem:
		m.reason = verdict.Text()
		return all, agentpb.HealthWarning
	default:
		return all, agentpb.HealthOK
	}
	return all, agentpb.HealthUnknown
}
