// Package sqlshape reads the structure of an SQL statement from its tokens: the query that finds its rows, and the
// tables, comparisons and orderings of that query.
//
// It is not a parser. What it does not recognize stays in the query, and is missing from the structure. The tokens
// contain literals, so they may go back only to the server that they came from. No error contains any.
// Work and memory grow linearly with the text, because the depth of brackets is limited.
package sqlshape

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/sql/sqltext"
)

// maxDepth limits the nesting of brackets. Finding the end of one reads all that is inside.
const maxDepth = 500

// Errors of Parse. They are written for users.
var (
	errNoPlan     = errors.New("only SELECT, INSERT, REPLACE, UPDATE, DELETE and MERGE have a plan")
	errSeveral    = errors.New("the text has several statements, each of which has a digest of its own")
	errInto       = errors.New("SELECT INTO is not planned, because it creates a table, a file or variables")
	errTooDeep    = fmt.Errorf("the statement has more than %d levels of brackets", maxDepth)
	ErrUnreadable = errors.New("the statement's text cannot be read")
)

// Verb is what a statement does to its target.
type Verb string

// The verbs of writes. They also name the operator at the top of a plan.
const (
	Insert Verb = "Insert"
	Update Verb = "Update"
	Delete Verb = "Delete"
)

// Statement is a statement in the form in which it can be planned.
type Statement struct {
	// Query finds the rows that the statement reads or changes, without locking them. It is empty for an INSERT
	// of values. MERGE and an INSERT inside WITH, which only PostgreSQL has, stay as they are.
	Query Tokens
	// Verb is empty unless a write was turned into Query. Assigned lists the columns that an Update sets.
	Verb     Verb
	Target   Table
	Assigned []string
}

// Parse reads a text of one statement.
func Parse(d sqltext.Dialect, text string) (*Statement, error) {
	t, ok := Tokenize(d, text)
	if !ok {
		return nil, ErrUnreadable
	}

	for t.At(len(t.List) - 1).Is(";") {
		t = t.slice(0, len(t.List)-1)
	}
	if t.Contains(";") {
		return nil, errSeveral
	}
	if t.depth() > maxDepth {
		return nil, errTooDeep
	}

	if t.At(0).Is("declare") {
		t = t.from(t.find(0, "for") + 1)
	}

	t = t.from(t.skip(0)).withoutLocks()
	verb := 0
	if t.At(0).Is("with") {
		verb = t.find(0, "select", "insert", "update", "delete", "merge")
	}

	with := t.slice(0, verb)
	rest := t.from(verb)
	if queries, ok := with.writesAsQueries(rest); ok {
		with = queries
		t = with.concat(rest)
	}

	s := &Statement{}
	switch first := rest.At(0); {
	case first.Is("merge"), with.HasWrite():
		s.Query = t
	case first.Is("select", "("), len(rest.List) == 0 && verb > 0:
		s.Query = t
		if t.Contains("into") {
			return nil, errInto
		}
	case first.Is("update"):
		s.Query = with.concat(s.update(rest))
	case first.Is("delete"):
		s.Query = with.concat(s.delete(rest))
	case first.Is("insert", "replace"):
		if source := s.insert(rest); len(source.List) > 0 {
			s.Query = with.concat(source)
		}
	default:
		return nil, errNoPlan
	}
	return s, nil
}

// HasWrite reports whether a query is a MERGE, or has a write inside WITH.
func (t Tokens) HasWrite() bool {
	if t.At(0).Is("merge") {
		return true
	}
	for i := range t.List {
		if t.At(i).Is("(") && t.At(i+1).Is("insert", "update", "delete", "merge") && !t.At(i+2).Is("(") {
			return true
		}
	}
	return false
}

// writesAsQueries turns each UPDATE and DELETE of a WITH clause into a query for its RETURNING list. It fails if there
// is none, or if one is not used, because the server would then not plan its query.
func (t Tokens) writesAsQueries(rest Tokens) (_ Tokens, ok bool) {
	if !t.HasWrite() {
		return t, false
	}

	uses := map[string]int{}
	for _, name := range slices.Concat(t.Names(), rest.Names()) {
		uses[name]++
	}

	result := Tokens{Dialect: t.Dialect}
	for start := t.skip(1, "recursive"); start < len(t.List); {
		end := t.find(start, ",")
		as := t.find(start, "as")
		open := t.skip(as+1, "not", "materialized")
		body := t.slice(open+1, end-1)
		if len(result.List) == 0 {
			result.add(t.slice(0, start))
		}

		if body.At(0).Is("update", "delete") {
			name, _ := t.name(start)
			returning := body.from(body.find(0, "returning") + 1)
			if len(returning.List) == 0 || uses[strings.ToLower(name)] < 2 {
				return t, false
			}
			result.add(t.slice(start, as), t.words("AS MATERIALIZED (SELECT"), returning, body.rowsOfWrite(), t.slice(end-1, end+1))
		} else {
			result.add(t.slice(start, end+1))
		}
		start = end + 1
	}
	return result, !result.HasWrite() && result.At(0).Is("with")
}

// rowsOfWrite returns the query of an UPDATE or DELETE from its FROM on.
func (t Tokens) rowsOfWrite() Tokens {
	var unused Statement
	rewrite := unused.delete
	if t.At(0).Is("update") {
		rewrite = unused.update
	}

	query := rewrite(t)
	return query.from(query.find(0, "from"))
}

// withoutLocks removes the locking clauses, which need more privileges and do not change how rows are found.
func (t Tokens) withoutLocks() Tokens {
	kept := Tokens{t.Dialect, make([]sqltext.Token, 0, len(t.List))}
	for i := 0; i < len(t.List); i++ {
		locks := t.At(i).Is("for") && t.At(i+1).Is("no", "key") && t.At(i+2).Is("key", "share") ||
			t.At(i).Is("for") && t.At(i+1).Is("update", "share") || t.At(i).Is("lock") && t.At(i+1).Is("in")
		if !locks {
			kept.List = append(kept.List, t.List[i])
			continue
		}
		for i+1 < len(t.List) && !t.At(i+1).Is(")", "limit", "offset", "fetch", "union", "into") {
			i++
		}
	}
	return kept
}

var modifiers = []string{"low_priority", "high_priority", "delayed", "quick", "ignore", "only", "into"}

// selectAll starts the query of a write, with its hints. The star keeps an index-only scan from looking possible.
func (t Tokens) selectAll() Tokens {
	return t.words("SELECT").concat(t.slice(1, t.skip(1)), t.words("*"))
}

func (s *Statement) update(t Tokens) Tokens {
	start := t.skip(1, modifiers...)
	set := t.find(0, "set")
	from := t.find(set, "from")
	for from < len(t.List) && t.At(from-1).Is("distinct") {
		from = t.find(from+1, "from")
	}
	end := t.find(set, "returning")
	conditions := min(t.find(set, "where", "order", "limit"), end)
	s.Verb = Update
	s.Target, _ = t.table(start)

	query := t.selectAll()
	assignments := t.slice(set+1, min(from, conditions))
	for i := 0; i < len(assignments.List); i = assignments.find(i, ",") + 1 {
		one := assignments.slice(i, assignments.find(i, ","))
		equals := one.find(0, "=")
		for j := range equals {
			if name, ok := one.name(j); ok && !one.At(j+1).Is(".") {
				s.Assigned = append(s.Assigned, name)
			}
		}
		if value := one.from(equals + 1); value.Contains("select") && !one.At(0).Is("(") {
			query.add(t.words(","), value)
		}
	}
	query.add(t.words("FROM"), t.slice(start, set))
	if from < conditions {
		query.add(t.words(","), t.slice(from+1, conditions))
	}
	query.add(t.slice(conditions, end))
	return query
}

func (s *Statement) delete(t Tokens) Tokens {
	from := t.find(0, "from")
	end := t.find(0, "returning")
	using := t.find(from, "using")
	if t.At(using+1).Is("(") && !t.At(using+2).Is("select", "values") { // it belongs to a join
		using = end
	}

	s.Verb = Delete
	s.Target, _ = t.table(t.skip(from+1, "only"))
	switch query := t.selectAll().concat(t.words("FROM")); {
	case using >= end:
		return query.concat(t.slice(from+1, end))
	case t.postgres():
		return query.concat(t.slice(from+1, using), t.words(","), t.slice(using+1, end))
	default: // MySQL repeats the target after USING
		return query.concat(t.slice(using+1, end))
	}
}

func (s *Statement) insert(t Tokens) Tokens {
	s.Verb = Insert
	s.Target, _ = t.table(t.skip(1, modifiers...))
	end := t.find(0, "on", "returning")
	for t.At(end).Is("on") && !t.At(end+1).Is("conflict", "duplicate") {
		end = t.find(end+1, "on", "returning")
	}

	source := slices.IndexFunc(t.List, func(x sqltext.Token) bool { return x.Is("select", "with") })
	if source < 0 || source > min(t.find(0, "values", "value", "set"), end) {
		return Tokens{}
	}

	for t.At(source - 1).Is("(") {
		source--
	}
	return t.slice(source, end)
}

// Changes reports whether the statement has to maintain an index on some columns of a table.
func (s *Statement) Changes(schema, table string, columns []string) bool {
	if s.Verb == "" || !strings.EqualFold(s.Target.Name, table) || s.Target.Schema != "" && s.Target.Schema != schema {
		return false
	}
	return s.Verb != Update || slices.ContainsFunc(s.Assigned, func(assigned string) bool {
		return slices.ContainsFunc(columns, func(c string) bool { return strings.EqualFold(c, assigned) })
	})
}
