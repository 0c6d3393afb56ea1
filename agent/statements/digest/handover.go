package digest

import (
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
	"github.com/mooring-dev/mooring/agent/system/panics"
)

// Kept is a digest that is saved across an agent restart. The new agent needs it for statements that
// were prepared earlier, because clients do not send their texts again.
type Kept struct {
	Key uint64 `json:"key"`
	// Text is the normalized text. It is empty if the text is unknown or must not be stored.
	Text       string      `json:"text,omitempty"`
	Operation  string      `json:"operation,omitempty"`
	Privileges bool        `json:"privileges,omitempty"`
	Holds      state.Audit `json:"holds,omitempty"`
	// Tables are those of the whole text. If the text is hidden, they are saved only if an audit rule needs them.
	Tables sqltext.TableUses `json:"tables,omitempty"`
	// Partial is true if Text is only the part that could be published.
	Partial bool `json:"partial,omitempty"`

	// The rest is not saved. Inside the table, Text is the whole text, and cover says how much of it to publish.
	script
	cover     cover
	members   []uint64
	relations []sqltext.Relation
	varies    bool
	// temporary is true if the text alone shows that its DDL concerns only temporary tables.
	temporary bool
	// change is textInfo.change.
	change bool
}

// Keep returns a server's digest by number, or by key if number is 0. It returns false if there is no
// such digest.
func (t *Table) Keep(id string, number uint32, key uint64) (Kept, bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	in, ok := t.instances[id]
	if !ok {
		return Kept{}, false
	}
	e, ok := in.byNumber[number]
	if number == 0 {
		e, ok = in.byKey[key]
	}
	if !ok {
		return Kept{}, false
	}

	// A prepared statement may not have run yet, and its text does not arrive again.
	c := e.cover
	if e.calls == 0 && e.pending.isZero() {
		c = c.with(Undisputed)
	}
	k := Kept{Key: e.key, Text: in.publishable(e.whole, c), Operation: e.operation, Privileges: e.privileges, Holds: e.holds}
	k.Partial = k.Text != "" && k.Text != e.whole

	hidden := in.NoText && !hasRuleTable(in.rules, e.tables)
	doubtful := k.Partial || c.evidence == Rejected || c.evidence == Pending
	if !hidden && !doubtful {
		k.Tables = e.tables
	}
	if doubtful || e.varies {
		k.Tables = k.Tables.AsIncomplete()
	}
	return k, true
}

func (e *entry) kept() Kept {
	return Kept{
		Key: e.key, Text: e.whole, Operation: e.operation, Privileges: e.privileges, Holds: e.holds, Tables: e.tables,
		script: e.script, cover: e.cover, members: e.members, relations: e.relations, varies: e.varies,
		temporary: e.temporary,
	}
}

// kept describes a text that has no table entry.
func (s *textInfo) kept(relations []sqltext.Relation) Kept {
	return Kept{
		Key: s.key, Text: s.text, Privileges: s.privileges, Holds: s.holds, Tables: s.tables,
		cover: s.cover, relations: relations, change: s.change,
	}
}

func (k *Kept) textInfo() textInfo {
	batch := k.Operation == state.OperationBatch && k.Holds == 0 // a text of several statements has classes
	return textInfo{
		key: k.Key, privileges: k.Privileges, batch: batch, holds: k.Holds, text: k.Text, tables: k.Tables, change: k.isChange(),
		cover: k.cover,
	}
}

// resume restores a saved description into a new entry.
func (in *instance) resume(e *entry, k Kept) {
	e.operation = k.Operation
	e.privileges = k.Privileges
	e.holds = k.Holds
	e.described = k.Text != "" && !k.Partial
	e.tables = k.Tables
	e.relations = k.relations
	e.varies = k.varies
	e.temporary = k.temporary
	e.members = k.members
	e.setScript(k.script)
	e.cover = k.cover
	in.setText(e, k.Text)
}

// restore derives what a previous table did not save of a digest.
func (s *Server) restore(k *Kept) {
	defer panics.Recover(nil)
	k.cover = cover{evidence: Accepted} // only what may be published was saved

	if finder, ok := s.Lexer.(tableFinder); ok && k.Tables == "" && k.Operation != state.OperationBatch {
		k.Tables = finder.Tables(k.Text) // a saved entry can lack them
	}
	if strings.HasPrefix(k.Text, batchPrefix) || strings.Contains(k.Text, omitted) || foldedName.MatchString(k.Text) {
		return
	}
	k.script = s.split([]byte(k.Text))
	for i := range k.parts {
		k.parts[i].cover = k.cover
	}
}

// Resume restores the digests that a previous table saved for a watched server. The kernel must use the
// digest keys as the hashes of these texts. Count maps each hash to its number on first use.
func (t *Table) Resume(id string, all []Kept) {
	server, ok := t.settings(id)
	if !ok {
		return
	}
	all = slices.Clone(all)
	for i := range all {
		server.restore(&all[i])
	}

	t.mu.Lock()
	defer t.mu.Unlock()
	in, ok := t.instances[id]
	if !ok || in.Off {
		return
	}
	for _, k := range all {
		s := textInfo{key: k.Key, privileges: k.Privileges, holds: k.Holds}
		t.recent.remember(in.serial, k.Key, s)
		in.prepare(k.Key, s)
		if in.byKey[k.Key] != nil {
			continue
		}
		if e, ok := t.admit(in, k.Key, false); ok {
			e.hash = k.Key
			in.resume(e, k)
		}
	}
}
