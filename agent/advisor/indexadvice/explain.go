package indexadvice

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/database/catalog"
)

// Explanation says why an expensive table has no advice, or an unusual one. It has no literals.
type Explanation struct {
	// Gaps name what could not be searched, so that an index may still help.
	Gaps  []string
	Notes []string
}

func (e *Explanation) gap(format string, args ...any) { e.Gaps = appendOnce(e.Gaps, format, args...) }

func (e *Explanation) note(format string, args ...any) {
	e.Notes = appendOnce(e.Notes, format, args...)
}

func appendOnce(list []string, format string, args ...any) []string {
	const maxLines = 8
	text := fmt.Sprintf(format, args...)
	if slices.Contains(list, text) || len(list) == maxLines {
		return list
	}
	return append(list, text)
}

// Explain takes the result of Suggest or Confirm.
func (q *Query) Explain(advice []Advice) (e Explanation) {
	for _, a := range advice {
		q.explainAdvice(&e, a)
	}

	for _, r := range q.reads(func(r *Read) bool { return r.Table.RowSecurity }) {
		e.gap("%s has row security, and the plan lacks the policies of the application's role, which can need another index", r.Table.Table)
	}

	for _, r := range q.expensive() {
		if !slices.ContainsFunc(advice, func(a Advice) bool { return a.Table.Name == r.Table.Name }) {
			q.explainRead(&e, r)
		}
	}
	return e
}

func (q *Query) explainAdvice(e *Explanation, a Advice) {
	name := a.Table.Table + "." + a.Keys[0].Column
	if a.Method == Hash || a.Method == Radix {
		e.note("the index on %s is no B-tree, because that would reject later writes of values above 2.7 kB, which the column allows", name)
	}
	if a.CostBefore > 0 && !a.Confirmed && q.Generic && q.Dialect == Postgres && !q.isPlanOfCalls() {
		e.note("the advice is not confirmed, because the server can choose another plan when it has the values of a call")
	}

	for _, r := range q.reads(func(r *Read) bool { return r.Table.Name == a.Table.Name }) {
		if q.guessesRange(r, a.Index) {
			e.note("Mooring does not see the bounds of these calls: the index on %s helps only if they select few rows", name)
		}
	}

	for _, key := range q.ForeignKeys {
		if key.Table == a.Table && slices.Contains(key.Columns, a.Keys[0].Column) {
			row := "deleted row"
			if key.Updated {
				row = "row whose key changes"
			}
			e.note("each %s makes the server scan %s for its foreign key on %s, which the plan does not show",
				row, a.Table.Table, strings.Join(key.Columns, ", "))
		}
	}
}

// guessesRange reports whether nothing but a guess says that an index finds few rows.
func (q *Query) guessesRange(r *Read, x Index) bool {
	_, hasMatches := q.matches(r)
	isRanged := slices.ContainsFunc(q.searched(x, q.filters(r)), func(id filterID) bool { return id.search == ranged })
	return isRanged && !hasMatches && !q.isSteady(candidate{indexes: []Index{x}, read: r})
}

func (q *Query) explainRead(e *Explanation, r *Read) {
	table := r.Table.Table
	if partial := q.partialIndexInUse(r); partial != nil {
		e.gap("the calls appear to use the partial index %s of %s, which a plan without their values cannot use", partial.Name, table)
		return
	}
	if q.isTooFast(r) {
		e.gap("the calls are too fast to read all of %s: they stop early, or their values give another plan", table)
		return
	}
	if r.Table.BlockingEngine != "" {
		e.gap("no index is searched for %s, because Mooring cannot build one in %s while writes continue: convert the table to InnoDB",
			table, r.Table.BlockingEngine)
		return
	}

	if q.explainUnused(e, r) {
		return
	}

	b := builder{Query: q, read: r, filters: q.filters(r)}
	if r.Runs <= 1 && q.work(r, b.filters) < minExamined {
		return
	}
	for _, f := range b.filters {
		if !r.searchesBy(f) {
			b.explainFilter(e, f)
		}
	}

	for _, order := range q.orders(r) {
		x, fits := q.Dialect.BTree(r.Table, order, 0)
		if !fits || !q.sorts(r, x, nil) {
			e.gap("no index can hold the sort order of %s: its columns allow too long values, or the server has no descending keys", table)
		}
	}
	if q.Structure.SortsByExpression && q.Result.Plain {
		e.gap("no index is searched for the sort order, because it has an expression")
	}
}

// explainUnused explains a full scan for which an index exists.
func (q *Query) explainUnused(e *Explanation, r *Read) bool {
	c, ok := q.mostLikely(r)
	if !ok || !r.Full || len(c.missing().indexes) > 0 {
		return false
	}

	switch index := c.indexes[0].Existing(); {
	case index.Name == r.Index: // it reads the rows in this order
	case index.Invalid:
		e.gap("index %s of %s fits the statement, but is invalid: unless it is still being built, run REINDEX INDEX CONCURRENTLY",
			index.Name, r.Table.Table)
	default:
		e.note("index %s of %s fits the statement, but the plan does not search it: check that it is visible, that the "+
			"statistics are current, and that the values have the columns' types and select few rows", index.Name, r.Table.Table)
	}
	return true
}

func (b *builder) explainFilter(e *Explanation, f filter) {
	name := b.read.Table.Table + "." + f.key.Column
	share, certain := b.share(b.read, f)
	isCommon := share*fetchWork > maxWork
	_, isMeasured := b.read.shares[question{filter: f.filterID}]
	typical, hasTypical := b.read.shares[question{column: f.key.Column}]
	_, hasIndex := b.indexFor(f)
	_, hasMatches := b.matches(b.read)

	switch {
	case f.search == joined && len(b.drivenJoins(b.read)) > 0 && b.read.joinsByCommonValues([]catalog.Key{f.key}):
		e.gap("a typical value of %s is in %s of the rows: an index for the join helps only if it looks for rare values, "+
			"and can slow it down otherwise", name, percent(typical))
	case f.search == joined:
	case f.search == mismatched:
		e.gap("%s is compared as another type, so no index on it can be used: give the value the column's type", name)
	case f.search == opaque:
		e.gap("no index is searched for the condition on %s, because it has a function or an expression: "+
			"rewrite it to compare the column itself, or create an index on the expression", name)
	case isMeasured && isCommon:
		e.note("the condition on %s matches about %s of the rows, so a scan is as fast as an index", name, percent(share))
	case !hasIndex:
		e.gap("%s", b.reasonForNoIndex(f, name))
	case f.alternative && b.hasForeignBranch():
		e.gap("no index serves the condition on %s, because its OR also depends on other tables: rewrite it with UNION", name)
	case hasTypical && !certain && isCommon && !hasMatches:
		e.gap("a typical value of %s is in %s of the rows, and Mooring does not see the values of these calls: "+
			"an index on it helps only if they look for rare values, and can slow down the others", name, percent(typical))
	case hasTypical && isCommon:
		e.note("the calls look for values of %s that are in many rows, so a scan is as fast as an index", name)
	case !certain && isCommon && !hasMatches:
		e.gap("Mooring cannot tell how many rows the condition on %s matches: an index helps only if they are few", name)
	}
}

func (b *builder) reasonForNoIndex(f filter, name string) string {
	column, _ := b.read.Table.Column(f.key.Column)
	remedy := "consider a full-text index"
	if b.Dialect == Postgres {
		remedy = "run CREATE EXTENSION pg_trgm to get advice for it"
	}

	switch {
	case b.read.Table.TrigramSchema != "" && (f.search == pattern || f.search == substring), f.search == contains:
		return "no index is searched for the condition on " + name + ", because of the column's type"
	case f.search == pattern:
		return "the pattern for " + name +
			" is a parameter: an index on the column helps only if no wildcard comes first; otherwise, " + remedy
	case f.search == substring:
		return "no B-tree serves the search for a substring of " + name + ": " + remedy
	case f.search == unequal && b.Dialect == Postgres:
		return "the inequality on " + name + " needs a partial index, which Mooring does not propose, because its DDL would have a literal"
	case f.search == unequal:
		return "Mooring cannot tell how many rows the inequality on " + name + " matches: an index helps only if they are few"
	case column.Bytes == catalog.Unlimited || column.Bytes > indexedBytes:
		return "a B-tree on " + name + " would reject later writes of values above 2.7 kB: limit the column's length to get advice for it"
	}
	return "no index is searched for the condition on " + name + ", because of the column's type"
}

// percent stays below 100%, because an estimate can miss rare values.
func percent(share float64) string { return units.Percent(min(share, 0.99)) }

// searchesBy reports whether the Read's index already starts with the column of a filter.
func (r *Read) searchesBy(f filter) bool {
	return !r.Full && (f.search == exact || f.search == ranged) && slices.ContainsFunc(r.Table.Indexes, func(x catalog.Index) bool {
		return x.Name == r.Index && len(x.Keys) > 0 && sameColumn(x.Keys[0], f.key)
	})
}
