// Package planner gets the plan of a statement from its server, and converts it to one tree for all engines.
//
// It never executes the statement. A write is planned as the query that finds its rows (see package sqlshape), in a
// read-only session with short timeouts. That session is separate from the active probe's, so a stall says nothing
// about the server's health. A text with literals goes only to the server that it came from. The tree has only the
// names of operators, tables and indexes, numbers, and those words of a condition that the catalog lists as columns.
//
//	PostgreSQL      EXPLAIN with the values of one call, or the generic plan of a prepared statement
//	MySQL, MariaDB  EXPLAIN with the values of one call, or with stand-ins; otherwise the plan of a running call
//	TiDB            the executed plan from the statement summary; otherwise as for MySQL
//	MongoDB         the plan summary of a running operation
package planner

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/advisor/indexadvice"
	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/activeprobe"
	"github.com/mooring-dev/mooring/agent/database/catalog"
	"github.com/mooring-dev/mooring/agent/sql/sqlshape"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
)

// Dial logs in to a database, or to that of the active probe if the name is empty.
type Dial func(database string) (activeprobe.Conn, error)

// Budget is the part of budget.Budget that estimates need. The connections of Dial charge it.
type Budget interface {
	Afford(estimate time.Duration) error
	Memory() int64
	Headroom() int64
}

// Statement is what the agent knows about a digest.
type Statement struct {
	// Normalized is the digest's text.
	Normalized string
	// Sample is the complete text of one call, or "". Types has the OIDs of its parameters in PostgreSQL.
	Sample string
	Types  []uint32
	// Database and User are those of that call, or "" if they are unknown.
	Database, User string
	// Requires is set if the statement is only presumed to run there. Without these tables, the server is not asked for a plan.
	Requires []string
	// Usage stands in for the values of a prepared statement, which the agent does not read.
	Usage indexadvice.Usage
}

// Result is the plan of a statement.
type Result struct {
	// Plan lacks the digest and the times.
	Plan   *agentpb.ExecutionPlan
	Tables []*catalog.Table
	Query  indexadvice.Query
	Advice []indexadvice.Advice
	Notes  []string
	// Gaps say where Mooring did not or cannot look for an index. They are also in Notes.
	Gaps []string
	Reach
}

// engine plans statements in one session.
type engine interface {
	plan(Statement) (*draft, error)
}

// draft is a plan as an engine returns it.
type draft struct {
	tree
	basis, database string
	statement       *sqlshape.Statement
	notes           []string
	reach           Reach
	// guesses say which of several tables of the same name it is for.
	guesses []string
	// estimator is nil if the server cannot tell how many rows a condition selects.
	estimator indexadvice.Estimator
	// withLengths adds the lengths of a table's strings. It is nil if the catalog has them.
	withLengths func(*catalog.Table) (*catalog.Table, error)
	// trial is nil without hypothetical indexes, and noTrial then says how to get them.
	trial   indexadvice.Trial
	noTrial string
	// trialTime is the estimate for one trial, or 0 before the first.
	trialTime time.Duration
}

// Planner plans statements on one server, with at most one connection. It is not safe for concurrent use.
type Planner struct {
	session *session
	engine  engine
	dialect indexadvice.Dialect
}

// Supports reports whether the statements of an engine can be planned.
func Supports(e state.Engine) bool { return New(e, nil, nil) != nil }

// New returns nil for an engine without plans. It does not connect yet.
func New(e state.Engine, b Budget, dial Dial) *Planner {
	s := &session{dial: dial, budget: b}
	switch e {
	case state.PostgreSQL:
		s.reader = catalog.Postgres{Querier: s}
		return &Planner{s, &postgres{session: s}, indexadvice.Postgres}
	case state.MySQL, state.MariaDB, state.Percona:
		s.reader = catalog.MySQL{Querier: s}
		return &Planner{s, &mysql{session: s}, indexadvice.DialectOf(e)}
	case state.TiDB:
		s.reader = catalog.TiDB{MySQL: catalog.MySQL{Querier: s}}
		return &Planner{s, &tidb{mysql: mysql{session: s}}, indexadvice.TiDB}
	case state.MongoDB:
		return &Planner{session: s, engine: mongodb{s}}
	}
	return nil
}

// Close logs out.
func (p *Planner) Close() { p.session.close() }

// Plan returns the plan of a statement, and index advice if advise is true. Its errors are of type *Failure.
func (p *Planner) Plan(s Statement, advise bool) (*Result, error) {
	d, err := p.engine.plan(s)
	if err != nil {
		return nil, failureOf(err).about(s, p.dialect)
	}

	r := &Result{
		Plan: &agentpb.ExecutionPlan{
			Basis:       d.basis,
			Database:    d.database,
			Root:        d.root,
			Fingerprint: fingerprint(d.root),
		},
		Notes: slices.Concat(d.guesses, d.notes),
		Gaps:  d.guesses,
		Reach: d.reach,
	}
	if d.statement == nil {
		return r, nil
	}
	defer r.Query.ForgetValues()

	if err := p.describe(r, d, s); err != nil {
		return nil, failureOf(err)
	}
	r.SessionTables = sessionTables(d.statement, r.Tables)
	if foldedName.MatchString(s.Normalized) && slices.ContainsFunc(r.Tables, isNumbered) {
		r.addGap(
			"the digest stands for several numbered tables, and the plan is for those of one call: the others can need the same indexes")
	}
	if advise {
		p.advise(r, d)
	}
	return r, nil
}

// foldedName matches what sqltext.FoldTables leaves of a name.
var foldedName = regexp.MustCompile(`[\pL_]\?`)

func isNumbered(t *catalog.Table) bool {
	const digits = "0123456789"
	return strings.TrimRight(t.Table, digits) != t.Table || strings.TrimRight(t.Schema, digits) != t.Schema
}

// serverText is a statement in one of the server's views.
type serverText struct {
	Text     string
	Database string
}

func (t serverText) text() string { return t.Text }

// parse reads the best text that the agent has of a statement. If it has only a shortened one, it takes that of the
// server, which fromServer returns with its database.
func (s *Statement) parse(d sqltext.Dialect, fromServer func(pattern string) ([]serverText, error)) (*sqlshape.Statement, error) {
	parsed, err := sqlshape.Parse(d, cmp.Or(s.Sample, strings.TrimSuffix(s.Normalized, sqltext.Omission)))
	if err != nil && !errors.Is(err, sqlshape.ErrUnreadable) {
		return nil, &Failure{Reason: err.Error(), Kind: Permanent}
	}
	if err == nil && (s.Sample != "" || s.isComplete(parsed)) {
		return parsed, nil
	}

	rows, err := fromServer(searchPattern(*s))
	if err != nil {
		return nil, err
	}

	for _, row := range matching(s, d, rows) {
		if parsed, err := sqlshape.Parse(d, row.Text); err == nil {
			s.Sample = row.Text
			s.Database = cmp.Or(s.Database, row.Database)
			return parsed, nil
		}
	}
	return nil, errNoText
}

// isComplete reports whether the digest's text has all that a plan depends on.
func (s *Statement) isComplete(parsed *sqlshape.Statement) bool {
	if parsed.Verb == sqlshape.Insert && len(parsed.Query.List) == 0 && strings.Contains(s.Normalized, " values") {
		return true
	}
	lost := []string{sqltext.Omission, "order by ?", "group by ?", "_?"}
	return !slices.ContainsFunc(lost, func(part string) bool { return strings.Contains(s.Normalized, part) })
}

// matching returns the rows that have this statement, or none if its shortened text fits several.
func matching[Row interface{ text() string }](s *Statement, d sqltext.Dialect, rows []Row) (found []Row) {
	const unlimited = 1 << 20
	ours := sqltext.Skeleton(s.Normalized)
	matched := ""
	for _, row := range rows {
		normalized := sqltext.AppendNormalized(nil, d|sqltext.Complete, []byte(row.text()), unlimited)
		folded, _ := sqltext.FoldTables(normalized)
		for _, text := range slices.Compact([]string{string(normalized), folded}) {
			theirs := sqltext.Skeleton(text)
			if !sqltext.FitsSkeleton(ours, theirs) {
				continue
			}
			if matched != "" && theirs != matched {
				return nil
			}
			found = append(found, row)
			matched = theirs
			break
		}
	}
	return found
}

// unqualified returns the names of a statement's tables that depend on the session's schema.
func unqualified(s *sqlshape.Statement) (names []string) {
	for _, t := range append(s.Query.Structure().Tables, s.Target) {
		if t.Schema == "" && t.Name != "" && !slices.Contains(names, t.Name) {
			names = append(names, t.Name)
		}
	}
	return names
}

// tableNames returns the names of all of a statement's tables.
func tableNames(s *sqlshape.Statement) (names []string) {
	for _, t := range append(s.Query.Structure().Tables, s.Target) {
		if t.Name != "" && !slices.Contains(names, t.Name) {
			names = append(names, t.Name)
		}
	}
	return names
}

// likeliestSchema returns the first schema that has most of the found tables, and a note if others have as many.
func likeliestSchema(found []catalog.Name) (schema string, notes []string) {
	counts := map[string]int{}
	ties := 0
	for _, name := range found {
		counts[name.Schema]++
		if counts[name.Schema] > counts[schema] {
			schema = name.Schema
		}
	}

	for _, n := range counts {
		if n == counts[schema] {
			ties++
		}
	}
	if ties > 1 {
		notes = []string{fmt.Sprintf("the session's schema is unknown, and %d schemas have these tables: the plan is for %s", ties, schema)}
	}
	return schema, notes
}

func searchPattern(s Statement) string { return sqltext.SearchPattern([]string{s.Normalized}) }
