package sqltext

import (
	"slices"
	"strings"
)

// Temporary is how sure it is that the DDL in a text concerns only temporary tables.
type Temporary int

// The results of TemporaryDDL.Apply.
const (
	NotTemporary Temporary = iota
	// ProbablyTemporary relies on a table that an earlier text has created.
	ProbablyTemporary
	CertainlyTemporary
)

// TemporaryTables remembers those of a session from one text to the next.
type TemporaryTables interface {
	Has(name string) bool
	Set(name string, exists bool)
}

// temporarySchema is PostgreSQL's name for the schema of a session's temporary tables.
const temporarySchema = "pg_temp"

var (
	temporaryWords = set("temp temporary")
	// keepsTables has the verbs that can neither change the schema nor end the life of a temporary table.
	keepsTables = set("select insert update delete with begin start")
	// nameOptions are the words around the names in DROP and TRUNCATE.
	nameOptions = set("table if exists only restart continue identity cascade restrict")
)

// TemporaryDDL is what a text does to temporary tables. Applying it reads no text, so a caller may hold a lock.
type TemporaryDDL struct {
	// result holds if the session has each table that the steps need.
	result Temporary
	steps  []tableStep
}

// tableStep needs a temporary table from an earlier text, or else records whether one exists.
type tableStep struct {
	name          string
	needs, exists bool
}

// Apply reports whether the text has DDL, and only for temporary tables. It applies that DDL to session. Both d and
// session can be nil.
func (d *TemporaryDDL) Apply(session TemporaryTables) Temporary {
	if d == nil {
		return NotTemporary
	}

	result := d.result
	for _, step := range d.steps {
		switch {
		case step.needs && session != nil && session.Has(step.name):
			result = min(result, ProbablyTemporary)
		case step.needs:
			result = NotTemporary
		case session != nil:
			session.Set(step.name, step.exists)
		}
	}

	return result
}

// ScanTemporary reads a normalized SQL text. It returns nil if the text has no DDL.
func ScanTemporary(normalized string) *TemporaryDDL {
	t := temporaryText{created: map[string]bool{}}
	t.result = CertainlyTemporary
	if strings.Contains(normalized, "…") {
		t.result = NotTemporary
	}

	tokens, _ := tokenize([]byte(normalized))
	for len(tokens) > 0 {
		end := slices.Index(tokens, ";")
		if end < 0 {
			end = len(tokens)
		}
		t.statement(tokens[:end])
		tokens = tokens[min(end+1, len(tokens)):]
	}

	if !t.hasDDL {
		return nil
	}
	return &t.TemporaryDDL
}

// temporaryText is the state of ScanTemporary.
type temporaryText struct {
	TemporaryDDL
	// created says for the tables that the text has created or dropped whether they certainly exist.
	created map[string]bool
	hasDDL  bool
}

func (t *temporaryText) statement(tokens []string) {
	switch verb := tokenAt(tokens, 0); {
	case verb == "" || keepsTables[verb]:
		return
	case verb == "commit" || verb == "end" || verb == "rollback": // ON COMMIT DROP ends a table too
		clear(t.created)
		return
	case verb == "create":
		t.create(tokens[1:])
	case verb == "drop" && temporaryWords[tokenAt(tokens, 1)]:
		t.drop(tokens[2:], true)
	case verb == "drop" && tokenAt(tokens, 1) == "table":
		t.drop(tokens[1:], false)
	case verb == "truncate":
		for _, table := range t.names(tokens[1:]) {
			t.use(table)
		}
	case verb == "analyze":
		t.use(nameAt(tokens, 1))
	case verb == "alter" && tokenAt(tokens, 1) == "table" && !slices.Contains(tokens, "rename"):
		t.use(nameAt(tokens, 2))
	default:
		t.result = NotTemporary
	}
	t.hasDDL = true
}

// create takes the tokens after the verb.
func (t *temporaryText) create(tokens []string) {
	object := slices.IndexFunc(tokens, func(token string) bool { return token == "table" || token == "index" })
	const maxModifiers = 3 // OR REPLACE TEMPORARY
	if object < 0 || object > maxModifiers {
		t.result = NotTemporary
		return
	}
	if tokens[object] == "index" {
		t.use(nameAt(tokens, slices.Index(tokens, "on")+1))
		return
	}

	at := object + 1
	if tokenAt(tokens, at) == "if" {
		at += len([...]string{"if", "not", "exists"})
	}
	table := nameAt(tokens, at)
	if !temporaryWords[tokenAt(tokens, object-1)] && table.schema != temporarySchema {
		t.result = NotTemporary
		return
	}
	t.set(table, true)
}

// drop takes the tokens from TABLE on. declared is true after MySQL's DROP TEMPORARY.
func (t *temporaryText) drop(tokens []string, declared bool) {
	for _, table := range t.names(tokens) {
		if !declared {
			t.use(table)
		}
		t.set(table, false)
	}
}

// use lowers the result to what is known of a table.
func (t *temporaryText) use(table tableName) {
	switch {
	case table.schema == temporarySchema:
	case table.schema != "" || table.name == "":
		t.result = NotTemporary
	case t.created[table.name]:
	default:
		t.steps = append(t.steps, tableStep{name: table.name, needs: true})
	}
}

func (t *temporaryText) set(table tableName, exists bool) {
	if table.schema != "" && table.schema != temporarySchema {
		return
	}

	// A folded number stands for many tables.
	t.created[table.name] = exists && !strings.Contains(table.name, placeholder)
	t.steps = append(t.steps, tableStep{name: table.name, exists: exists})
}

// names returns the tables of a DROP or TRUNCATE. Any word that it does not know counts as one.
func (t *temporaryText) names(tokens []string) (all []tableName) {
	for i := 0; i < len(tokens); i++ {
		if tokens[i] == "," || nameOptions[tokens[i]] && !isLoneName(tokens, i) {
			continue
		}
		table := nameAt(tokens, i)
		all = append(all, table)
		i += table.tokens - 1
	}

	if all == nil {
		t.result = NotTemporary
	}
	return all
}

// isLoneName reports whether a token is all that stands at one end of a comma or a dot, where no option can.
func isLoneName(tokens []string, i int) bool {
	next := tokenAt(tokens, i+1)
	return next == "," || next == "." || tokenAt(tokens, i-1) == "," && tokens[i] != "only"
}

// tableName keeps the quotes, because a quoted name can differ from the same word without them.
type tableName struct {
	schema, name string
	// tokens is its length.
	tokens int
}

func nameAt(tokens []string, i int) tableName {
	table := tableName{name: tokenAt(tokens, i), tokens: 1}
	for tokenAt(tokens, i+table.tokens) == "." {
		table.schema = table.name
		table.name = tokenAt(tokens, i+table.tokens+1)
		table.tokens += 2
	}

	if tokenAt(tokens, i+table.tokens) == placeholder {
		table.name += placeholder
		table.tokens++
	}
	return table
}
