package indexadvice

import (
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/database/catalog"
	"github.com/mooring-dev/mooring/agent/sql/sqlshape"
)

// These limit the work of Measure on the server.
const (
	maxMeasuredReads = 4
	maxQuestions     = 8
)

// Question asks for a share of a table's rows.
type Question struct {
	// Condition is SQL on the table's columns. It has literals, so it may go only to the statement's server.
	Condition string
	// Column is set instead to ask for the share that has the same value as a random row.
	Column string
}

// Estimator returns a share from 0 to 1 for each question.
type Estimator func(*catalog.Table, []Question) ([]float64, error)

// question identifies a Question without its literals.
type question struct {
	filter filterID
	// column is set instead to ask for a typical value.
	column string
}

// Measure finds out how many rows pass the filters of the expensive Reads.
func (q *Query) Measure(estimate Estimator) error {
	reads := q.reads(func(r *Read) bool { return r.isCostly() || r.isProbed() })
	for _, r := range reads[:min(len(reads), maxMeasuredReads)] {
		ids, questions := q.questions(r)
		if len(ids) == 0 {
			continue
		}

		// The statistics of a partitioned table itself are often missing.
		table := r.Table
		if len(r.Partitions) > 0 {
			table = r.Partitions[0]
		}
		shares, err := estimate(table, questions)
		if err != nil {
			q.unmeasured = true
			return err
		}

		r.shares = map[question]float64{}
		for i, id := range ids {
			r.shares[id] = shares[i]
		}
	}
	return nil
}

func (q *Query) questions(r *Read) (ids []question, questions []Question) {
	if r.Table.RowSecurity { // the estimates would be those for Mooring's role
		return nil, nil
	}

	add := func(id question, asked Question) {
		if !slices.Contains(ids, id) && len(ids) < maxQuestions {
			ids = append(ids, id)
			questions = append(questions, asked)
		}
	}

	for _, f := range q.filters(r) {
		if f.search == joined && r.Full && !isIndexed(r.Table, f.key) {
			add(question{column: f.key.Column}, Question{Column: f.key.Column})
		}
		if f.search == joined || f.search == opaque || f.search == mismatched {
			continue
		}

		x, fits := q.Dialect.BTree(r.Table, []catalog.Key{f.key}, 1)
		condition := q.condition(f)

		// PostgreSQL has no statistics of an expression, and an index on a prefix ignores the end of a longer value.
		exceedsPrefix := x.Keys[0].Prefix > 0 && f.longestValue() > x.Keys[0].Prefix
		isMeasurable := condition != "" && f.key.Function == "" && !exceedsPrefix
		if isMeasurable {
			add(question{filter: f.filterID}, Question{Condition: condition})
		}
		if f.search == exact && (!isMeasurable || !fits) {
			add(question{column: f.key.Column}, Question{Column: f.key.Column})
		}
	}
	return ids, questions
}

// condition returns a filter in SQL, or "" if it depends on a parameter or on another row.
func (q *Query) condition(f filter) string {
	var parts []string
	for _, p := range f.predicates {
		if len(p.Test.List) == 0 {
			return ""
		}
		parts = append(parts, q.Dialect.server().Quote(f.key.Column)+" "+p.Test.String())
	}

	isBranched := slices.ContainsFunc(f.predicates, func(p sqlshape.Predicate) bool { return p.Branched })
	if isBranched {
		return strings.Join(parts, " OR ")
	}
	return strings.Join(parts, " AND ")
}

// longestValue returns the length of the filter's longest literal.
func (f filter) longestValue() (length int) {
	for _, p := range f.predicates {
		for _, token := range p.Test.List {
			length = max(length, len(token.Text))
		}
	}
	return length
}

// ForgetValues removes the literals, which only Measure needs.
func (q *Query) ForgetValues() {
	forget := func(predicates []sqlshape.Predicate) {
		for i := range predicates {
			predicates[i].Test = sqlshape.Tokens{}
		}
	}

	forget(q.Structure.Predicates)
	for _, r := range q.Reads {
		forget(r.Predicates)
	}
}

// ReadsOfStrings returns the Reads for which an index on a string could be advised.
func (q *Query) ReadsOfStrings() []*Read {
	var tables []*catalog.Table
	for _, c := range q.candidates() {
		for _, x := range c.indexes {
			isString := func(k catalog.Key) bool {
				column, _ := x.Table.Column(k.Column)
				return column.Class == catalog.Text
			}
			if slices.ContainsFunc(x.Keys, isString) {
				tables = append(tables, x.Table)
			}
		}
	}
	return q.reads(func(r *Read) bool { return slices.Contains(tables, r.Table) })
}
