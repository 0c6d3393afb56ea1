package monitor

import (
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/statements/activity"
	"github.com/mooring-dev/mooring/agent/statements/digest"
	"github.com/mooring-dev/mooring/bpf/probe"
)

// probePolicyOf is like policyOf, but adds the reports of DDL that a check of access needs.
func (mo *Monitor) probePolicyOf(in *state.Instance) state.StatementsPolicy {
	p := mo.policyOf(in)
	if mo.sessionsPolicyOf(in).CheckAccess {
		p.Audit |= state.AuditDDL
	}
	return p
}

func (mo *Monitor) watchAccess(instances []state.Instance) {
	rules := map[string]activity.AccessRule{}
	for i := range instances {
		in := &instances[i]
		if p := mo.sessionsPolicyOf(in); p.CheckAccess {
			rules[in.ID] = activity.AccessRule{SessionsPolicy: p, Audit: mo.policyOf(in).Audit}
		}
	}
	mo.records.access.Watch(rules)
}

func (mo *Monitor) reportAccess(in *state.InstanceStatus) {
	const unseen = "DROP, TRUNCATE and privilege changes are not detected "
	s := in.Sessions
	s.Access, s.AccessTotals = mo.records.access.Take(in.ID)
	switch {
	case s.AccessTotals == nil:
	case mo.policyOf(&in.Instance).DigestsOff:
		s.Notes = append(s.Notes, unseen+"while statements.digests is off")
	case s.Unreadable > 0:
		s.Notes = append(s.Notes, unseen+"in encrypted or compressed sessions that the agent cannot read")
	}
}

// accessChecker receives the events that can be unexpected access.
type accessChecker interface {
	checkLogin(*probe.Session)
	// checkStatement takes a statement that the probe audits, and reports whether the policy audits it too.
	checkStatement(*probe.Record, digest.Known) bool
}

func (re *Records) checkLogin(s *probe.Session) {
	who := re.identity(s.ID, s.Connection, s.Client, s.Peer)

	re.access.Login(s.ID, who, s.At)
	if re.OnLogin != nil {
		re.OnLogin(s.ID, who, s.At)
	}
}

func (re *Records) checkStatement(r *probe.Record, known digest.Known) bool {
	audit, checked := re.access.Audit(r.ID)
	if !checked {
		return true
	}
	// Failed statements count, because part of a text or of a DROP can have taken effect.
	if drops := known.Holds&digest.HoldsDrop != 0; (drops || known.Privileges) && r.Operation != "prepare" {
		s := re.identity(r.ID, r.Connection, r.Client, r.Peer)
		s.Digest = known.Digest
		s.Text = known.Text
		if r.Error {
			s.State = "failed"
		}
		if drops {
			re.access.Statement(r.ID, state.AccessDrop, s, r.Ended)
		}

		if known.Privileges {
			re.access.Statement(r.ID, state.AccessPrivilege, s, r.Ended)
		}
	}
	return mayAudit(audit&^state.AuditSession, r, known.Holds)
}

// mayAudit reports whether a policy's classes can be why the probe has reported a statement. If in doubt, they are.
func mayAudit(audit state.Audit, r *probe.Record, holds state.Audit) bool {
	onlyDDL := (r.Operation == "ddl" || r.Operation == "admin") && r.Statements <= 1 && !r.Unclear &&
		holds&(audit|state.AuditAll) == 0
	return audit&(state.AuditDDL|state.AuditAll) != 0 || audit != 0 && !onlyDDL
}
