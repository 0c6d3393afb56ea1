package digest

import (
	"slices"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
)

// Classes that a digest can have besides those of a policy.
const (
	// HoldsDrop is a DROP or TRUNCATE. The Lexer sets it.
	HoldsDrop state.Audit = 1 << 7
	// HoldsRuleTable is a text with a table of an audit rule. Only Kernel.MapText receives it.
	HoldsRuleTable state.Audit = 1 << 6
)

// maxChanges is the size of a generation of instance.changes.
const maxChanges = 128

// NamesTable reports whether a rule covers the use of one of the tables.
func NamesTable(rule *state.AuditRule, tables sqltext.TableUses) bool {
	var covered sqltext.Deeds
	for _, x := range [...]struct {
		class state.Audit
		deed  sqltext.Deeds
	}{{state.AuditRead, sqltext.Reads}, {state.AuditWrite, sqltext.Writes}, {state.AuditDDL, sqltext.Defines}} {
		if rule.Access&x.class != 0 {
			covered |= x.deed
		}
	}

	for u := range tables.All() {
		names := func(pattern string) bool { return u.Matches(pattern) && !u.IsOwnBeside(pattern) }
		if u.Does&covered != 0 && slices.ContainsFunc(rule.Tables, names) {
			return true
		}
	}
	return false
}

// hasRuleTable is also true if that is unknown.
func hasRuleTable(rules []state.AuditRule, tables sqltext.TableUses) bool {
	return slices.ContainsFunc(rules, func(rule state.AuditRule) bool { return NamesTable(&rule, tables) || tables.Incomplete() })
}

// isChange reports whether a statement changes the schema or permissions. Maintenance, such as VACUUM and LOCK, does not.
func (k *Kept) isChange() bool {
	hidden := k.Operation == "" && k.Holds&state.AuditDDL != 0 // it has a secret
	return k.Operation == "ddl" || k.Holds&HoldsDrop != 0 || hidden || k.Privileges && k.Operation != state.OperationBatch
}

func (e *entry) isChange() bool {
	k := e.kept()
	return k.isChange() || slices.ContainsFunc(e.parts, func(p part) bool { return p.isChange() })
}

// staysUnmapped reports whether the kernel must not learn a digest. It then reports each of its statements, as for a
// new text. An audit of DDL would do the same, but at a cost to all other statements.
func (s *Server) staysUnmapped(e *entry) bool {
	return s.Changes && s.Audit&(state.AuditDDL|state.AuditAll) == 0 && e.isChange()
}

// mapText makes the kernel count a text under its digest, and report it if an audit rule needs that.
func (t *Table) mapText(in *instance, hash uint64, e *entry, s textInfo) {
	if in.staysUnmapped(e) {
		in.changes.put(in.serial, hash, s, len(in.changes.young) >= maxChanges)
		if !in.floods.mutes(hash, e, t.now()) {
			return
		}
	}
	// An account change that gets here although it stays unmapped is muted.
	if in.needsEachText(s.detail) && (s.detail.hasTables() || !in.staysUnmapped(e)) {
		return
	}

	if hasRuleTable(in.rules, e.tables) && !s.detail.hasTables() {
		s.holds |= HoldsRuleTable
	}
	t.countKernelError(t.kernel.MapText(in.ID, hash, e.number, s.holds))
}

// SetRules changes the audit rules of one instance until the next Watch.
func (t *Table) SetRules(id string, rules state.AuditRules) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if in := t.instances[id]; in != nil {
		next := in.Server
		next.Rules = rules
		t.set(next)
	}
}

// setRules gives a new number to each digest that the kernel has to treat differently under the next settings. That
// also reaches prepared statements, and the connections that have cached their last text.
func (t *Table) setRules(in *instance, next *Server) {
	if in.Rules == next.Rules && in.Changes == next.Changes && in.Audit == next.Audit {
		return
	}

	rules := next.Rules.List()
	var outdated []*entry
	for _, e := range in.byKey {
		marks := hasRuleTable(rules, e.tables) != hasRuleTable(in.rules, e.tables) || e.varies && in.Rules != next.Rules
		if marks || next.staysUnmapped(e) && !in.staysUnmapped(e) {
			outdated = append(outdated, e)
		}
	}

	for _, e := range outdated {
		t.renumber(in, e)
	}
	if _, counted := in.seen[NumberOther]; counted && in.Rules != next.Rules {
		_ = t.dropStray(in, NumberOther) // the failure is counted
	}
	in.rules = rules
}

// renumber makes the kernel forget the texts of a digest, and reports whether it could.
func (t *Table) renumber(in *instance, e *entry) bool {
	k := e.kept()
	if t.drop(in, e) != nil {
		return false // the failure is counted
	}

	t.revive(in, k)
	return true
}
