package monitor

import (
	"maps"
	"math"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
	"github.com/mooring-dev/mooring/agent/statements/activity"
	"github.com/mooring-dev/mooring/agent/statements/digest"
	"github.com/mooring-dev/mooring/agent/statements/record"
	"github.com/mooring-dev/mooring/bpf/probe"
)

// ruleBook applies the audit rules of a node's instances. The zero value is ready, and safe for concurrent use.
type ruleBook struct {
	mu        sync.Mutex
	instances map[string]*instanceRules
	// learned has the relations from DDL. Each SQL instance has an entry, even without rules, because those can come later.
	learned map[string]relationList
	// unsaved has the instances whose table names are hidden, and which no rule needs.
	unsaved map[string]bool
}

type instanceRules struct {
	engine sqltext.Dialect
	// encoded has the rules of the policy. rules and widened also have the tables that relations lead to.
	encoded, widened state.AuditRules
	rules            []state.AuditRule
	relations        relationList
	catalog          catalogState
	// matches follows rules.
	matches []state.RuleMatches
	events  []state.AccessEvent
	// audit has the classes that the probe reports regardless of the rules.
	audit state.Audit
}

// rulesOf returns the rules that are in effect.
func rulesOf(p state.StatementsPolicy) state.AuditRules {
	if p.DigestsOff {
		return ""
	}
	return p.AuditRules
}

// audits reports whether a policy asks for records that must be complete.
func audits(p state.StatementsPolicy) bool { return p.Audit != 0 || rulesOf(p) != "" }

// watch sets the instances, and replaces their rules with those that the digest table has to apply.
func (b *ruleBook) watch(servers []digest.Server) {
	b.mu.Lock()
	defer b.mu.Unlock()
	next := map[string]*instanceRules{}
	learned := map[string]relationList{}
	b.unsaved = map[string]bool{}
	for i, s := range servers {
		d, _ := s.Lexer.(dialect)
		engine := sqltext.Dialect(d).Engine()
		if engine == sqltext.PostgreSQL || engine == sqltext.MySQL {
			learned[s.ID] = b.learned[s.ID]
			b.unsaved[s.ID] = (s.NoText || s.Off) && s.Rules == ""
		}
		if s.Rules == "" {
			continue
		}

		x := b.instances[s.ID]
		if x == nil {
			x = &instanceRules{engine: engine}
		}
		if x.encoded != s.Rules {
			x.setRules(s.Rules)
			x.widen(learned[s.ID])
		}

		servers[i].Rules = x.widened
		next[s.ID] = x
		x.audit = s.Audit &^ state.AuditSession
	}

	b.instances = next
	b.learned = learned
}

// addRelations returns the rules of an instance if the relations have changed them, and whether it has kept all.
func (b *ruleBook) addRelations(id string, found relationList) (changed state.AuditRules, complete bool) {
	b.mu.Lock()
	defer b.mu.Unlock()

	before, hasRelations := b.learned[id]
	if !hasRelations {
		return "", true
	}

	// Views are too many to keep them for later rules, which find them in the catalog.
	x := b.instances[id]
	var needed relationList
	if x != nil && slices.ContainsFunc(found, func(p sqltext.Relation) bool { return p.View }) {
		_, needed = slices.Concat(x.relations, found).widen(x.encoded.List(), x.isPartitioned(), math.MaxInt)
	}
	found = slices.DeleteFunc(slices.Clone(found), func(p sqltext.Relation) bool { return p.View && !slices.Contains(needed, p) })

	list, complete := before.add(found)
	b.learned[id] = list
	if x == nil || len(list) == len(before) || !x.widen(list) {
		return "", complete
	}
	return x.widened, complete
}

// knownRelations returns the relations that may be saved, of all instances that have any.
func (b *ruleBook) knownRelations() map[string]relationList {
	b.mu.Lock()
	defer b.mu.Unlock()

	known := maps.Clone(b.learned)
	maps.DeleteFunc(known, func(id string, l relationList) bool { return len(l) == 0 || b.unsaved[id] })
	return known
}

// applies reports whether an instance has rules.
func (b *ruleBook) applies(id string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.instances[id] != nil
}

// covers reports whether a rule of an instance can concern the tables that match a pattern.
func (b *ruleBook) covers(id, pattern string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()

	x := b.instances[id]
	if x == nil || strings.Contains(pattern, "*") {
		return true // an earlier rule can have covered them
	}

	table := sqltext.TableUse{Name: pattern}
	schema, name, qualified := strings.Cut(pattern, ".")
	if qualified {
		table = sqltext.TableUse{Schema: schema, Name: name}
	}
	return slices.ContainsFunc(x.rules, func(rule state.AuditRule) bool {
		return slices.Contains(rule.Tables, pattern) || slices.ContainsFunc(rule.Tables, table.Matches)
	})
}

func (x *instanceRules) isPartitioned() bool { return x.engine == sqltext.PostgreSQL }

// widen applies the relations from DDL and from the catalog, and reports whether that has changed the rules.
func (x *instanceRules) widen(learned relationList) bool {
	before := x.widened
	x.rules, x.relations = slices.Concat(x.catalog.relations, learned).widen(x.encoded.List(), x.isPartitioned(), math.MaxInt)
	x.widened = state.NewAuditRules(x.rules...)
	return x.widened != before
}

func (x *instanceRules) setRules(encoded state.AuditRules) {
	before := x.matches
	x.encoded = encoded
	x.rules = encoded.List()
	x.matches = nil
	x.catalog.read = time.Time{}
	x.catalog.due = time.Time{}
	for _, rule := range x.rules {
		m := state.RuleMatches{Rule: rule.Name}
		if i := slices.IndexFunc(before, func(m state.RuleMatches) bool { return m.Rule == rule.Name }); i >= 0 {
			m = before[i]
		}
		x.matches = append(x.matches, m)
	}
}

// ruleMatch is what the rules say about a statement.
type ruleMatch struct {
	rules []string
	// byClass is true if the audit classes alone can be why the probe has reported it.
	byClass bool
	// unchecked is true if it may match a further rule, with a table that was not read.
	unchecked bool
	// behind has the tables of the rules that it uses without naming them.
	behind []sqltext.TableUse
}

// match calls who only for a statement that can have a table of a rule.
func (b *ruleBook) match(r *probe.Record, known digest.Known, who func() (s state.Session, role string)) (m ruleMatch) {
	b.mu.Lock()
	defer b.mu.Unlock()
	x := b.instances[r.ID]
	if x == nil {
		return ruleMatch{byClass: true}
	}
	if known.Change && !r.Error {
		x.noteChange(known, time.Now())
	}

	m.byClass = x.audit != 0
	alerted := false
	for i := range x.rules {
		rule := &x.rules[i]
		named := digest.NamesTable(rule, known.Tables)
		if !named && !known.Tables.Incomplete() || r.Operation == "prepare" {
			continue
		}
		m.byClass = hasClass(x.audit, r.Operation, known.Holds)
		s, role := who()
		covered, certain := coversUser(rule, s.User, role)
		if !covered || !named {
			m.unchecked = m.unchecked || covered
			continue
		}
		calls := uint64(max(1, r.Calls))

		m.rules = append(m.rules, rule.Name)
		if !rule.Alert || !certain {
			x.matches[i].Quiet += calls
			continue
		}

		s.Digest = known.Digest
		s.Text = known.Text
		s.Client = activity.HostOf(s.Client)
		if r.Error {
			s.State = "failed"
		}
		x.matches[i].Alerting += calls
		if alerted {
			continue // a finding counts statements, as a search does
		}

		alerted = true
		x.events = state.AddAccess(x.events, state.AccessEvent{
			Kind: state.AccessRule, Rule: rule.Name, Session: s, First: r.Ended, Last: r.Ended, Count: calls,
		})
	}

	if m.rules != nil {
		m.behind = x.relations.behind(known.ShownTables)
	}
	return m
}

// coversUser reports whether a rule applies to a session. If its user is unknown, it may.
func coversUser(rule *state.AuditRule, user, role string) (covered, certain bool) {
	everyone := len(rule.Users) == 0
	switch {
	case user == "":
		return true, everyone && len(rule.ExceptUsers) == 0
	case slices.Contains(rule.ExceptUsers, user):
		return false, true
	case everyone, slices.Contains(rule.Users, user), slices.Contains(rule.Users, role):
		return true, true
	}
	return role == record.UnknownRole, false
}

// hasClass reports whether an audit covers a statement. Only SQL has classes of its own.
func hasClass(audit state.Audit, operation string, holds state.Audit) bool {
	switch operation {
	case "read", "fetch":
		holds |= state.AuditRead
	case "insert", "update", "delete", "write":
		holds |= state.AuditWrite
	case "ddl", "admin":
		holds |= state.AuditDDL
	}
	return audit != 0 && (audit&holds != 0 || (audit|holds)&state.AuditAll != 0)
}

// take returns the alerting matches of an instance since the last call, and its totals.
func (b *ruleBook) take(id string) (events []state.AccessEvent, totals []state.RuleMatches) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if x := b.instances[id]; x != nil {
		events = x.events
		totals = slices.Clone(x.matches)
		x.events = nil
	}
	return events, totals
}

// matchRules also counts a gap for a statement that the rules cannot check.
func (re *Records) matchRules(r *probe.Record, known digest.Known) ruleMatch {
	m := re.rules.match(r, known, func() (state.Session, string) {
		return re.identity(r.ID, r.Connection, r.Client, r.Peer), re.recorder.Settings(r.ID, r.Connection, r.Client).Role
	})
	if m.unchecked {
		re.recorder.Missed(record.Gap{ID: r.ID, Reason: record.GapCut, Since: r.Ended, Until: r.Ended}, uint64(max(1, r.Calls)))
	}
	return m
}
