package planner

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/database/catalog"
	"github.com/mooring-dev/mooring/agent/sql/sqlshape"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
)

// MySQL has no generic plans, and the agent does not read the values of prepared statements. A parameter that is
// compared with a column therefore gets a stand-in: that column's value in one of the table's first rows, or of its last
// for a lower bound. Stand-ins are user variables, so they stay on the server, except for TiDB.
const mysqlStandIns = `/* mooring */ SELECT %s FROM (SELECT * FROM (SELECT %s FROM %s%s LIMIT 100) candidates
ORDER BY %s LIMIT 1) chosen`

var timeoutHint = regexp.MustCompile(`(?i)max_execution_time\s*\([^)]*\)|set_var\s*\([^)]*time[^)]*\)`)

// standIns are the columns that are read from one row.
type standIns struct {
	table   *catalog.Table
	last    bool
	columns []string
}

// literalMode selects whether the literals that are compared for equality get stand-ins too.
type literalMode bool

const (
	keepLiterals    literalMode = false
	replaceLiterals literalMode = true
)

// bind returns the query with a value for each parameter. It sets the basis of the draft.
func (m *mysql) bind(d *draft, query sqlshape.Tokens, mode literalMode) (_ sqlshape.Tokens, err error) {
	query = query.Clone()
	d.basis = agentpb.BasisSampled
	for i, x := range query.List {
		if x.Kind == sqltext.Hint { // it must not lift the session's timeouts
			query.List[i].Text = timeoutHint.ReplaceAllString(x.Text, "")
		}
	}
	isParameter := func(x sqltext.Token) bool { return x.Kind == sqltext.Parameter }
	if mode == keepLiterals && !slices.ContainsFunc(query.List, isParameter) {
		return query, nil
	}
	d.basis = agentpb.BasisGeneric
	structure := query.Structure()
	tables := map[catalog.Name]*catalog.Table{}
	for _, t := range structure.Tables[:min(len(structure.Tables), maxTables)] {
		tables[d.nameOf(t)], err = m.table(d.nameOf(t))
		if err != nil {
			return query, err
		}
	}
	has := func(t sqlshape.Table, name string) bool {
		_, ok := tables[d.nameOf(t)].Column(name)
		return ok
	}
	var rows []standIns
	for _, p := range structure.Predicates {
		values := slices.DeleteFunc(p.Values, func(i int) bool {
			return !isParameter(query.List[i]) && (mode == keepLiterals || !p.Operator.IsExact())
		})
		from, ok := structure.Resolve(p.Column, has)
		table := tables[d.nameOf(from)]
		column, _ := table.Column(p.Column.Name)
		if p.Operator == sqlshape.Other && slices.Contains(temporalTypes, column.Type) {
			bindDates(query, p.Sign)
		}
		if !ok || len(values) == 0 || p.Operator == sqlshape.Unequal {
			continue
		}

		last := p.Operator == sqlshape.Above && !slices.ContainsFunc(structure.Predicates, func(other sqlshape.Predicate) bool {
			return other.Operator == sqlshape.Below && other.Column == p.Column
		})
		row := slices.IndexFunc(rows, func(s standIns) bool { return s.table == table && s.last == last })
		if row < 0 {
			row = len(rows)
			rows = append(rows, standIns{table: table, last: last})
		}
		if !slices.Contains(rows[row].columns, column.Name) {
			rows[row].columns = append(rows[row].columns, column.Name)
		}
		for _, i := range values {
			query.List[i] = sqltext.Token{Spaced: true, Text: variable(row, slices.Index(rows[row].columns, column.Name))}
		}
		if sign := &query.List[p.Sign]; sign.Is("<", ">") { // both bounds have one value
			sign.Text += "="
		}
	}
	for i, token := range query.List {
		if isParameter(token) {
			query.List[i].Text = constantAt(query, i)
			query.List[i].Spaced = true
		}
	}
	for i, row := range rows {
		if _, err := m.Ask(row.query(i)); err != nil {
			return query, err
		}
	}
	return query, nil
}

var temporalTypes = []string{"date", "datetime", "timestamp"}

// bindDates replaces the parameters of a condition on a time from i on, because MySQL rejects any other string there.
func bindDates(query sqlshape.Tokens, i int) {
	for ; i < len(query.List); i++ {
		x := query.List[i]
		isNextCondition := x.Is("and") && !query.At(i-2).Is("between") || x.Is("or", "select", "limit", "order", "group")
		if isNextCondition {
			return
		}
		if x.Kind == sqltext.Parameter && !query.At(i-1).Is("interval") {
			query.List[i] = sqltext.Token{Spaced: true, Text: "'2000-01-01'"}
		}
	}
}

func variable(row, column int) string { return fmt.Sprintf("@mooring_%d_%d", row, column) }

var isVariable = regexp.MustCompile(`^@mooring_\d+_\d+$`)

// constantAt returns a value for a parameter that is not compared with a column.
func constantAt(query sqlshape.Tokens, i int) string {
	switch before := query.At(i - 1); {
	case before.Is("offset"), before.Is("limit") && query.At(i+1).Is(","):
		return "0"
	case before.Is("limit"), query.At(i - 3).Is("limit"):
		return "10"
	case before.Is("date", "timestamp"):
		return "'2000-01-01'"
	}
	return "'1'" // unlike a number, a string keeps an index on either type usable
}

// query sets the variables. It prefers a row without NULLs.
func (s standIns) query(row int) string {
	var assignments, columns, nulls, order []string
	for i, name := range s.columns {
		assignments = append(assignments, fmt.Sprintf("LENGTH(%s := %s) > 0", variable(row, i), quoteMySQL(name)))
		columns = append(columns, quoteMySQL(name))
		nulls = append(nulls, "("+quoteMySQL(name)+" IS NULL)")
	}

	for _, key := range s.table.PrimaryKey() {
		if s.last && key.Column != "" && !key.Descending {
			order = append(order, quoteMySQL(key.Column)+" DESC")
		}
	}

	from := quoteMySQL(s.table.Schema, s.table.Table)
	orderBy := ""
	if len(order) > 0 && len(order) == len(s.table.PrimaryKey()) {
		orderBy = " ORDER BY " + strings.Join(order, ", ")
	}

	return fmt.Sprintf(mysqlStandIns,
		strings.Join(assignments, ", "), strings.Join(columns, ", "), from, orderBy, strings.Join(nulls, " + "))
}
