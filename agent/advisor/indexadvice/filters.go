package indexadvice

import (
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/database/catalog"
	"github.com/mooring-dev/mooring/agent/sql/sqlshape"
)

// search is how a filter narrows the rows by a column.
type search uint8

const (
	exact search = iota
	ranged
	prefix
	// pattern is LIKE with an unknown pattern.
	pattern
	substring
	unequal
	contains
	joined
	// mismatched compares the column as another type.
	mismatched
	// opaque has any other form.
	opaque
)

var searches = map[sqlshape.Operator]search{
	sqlshape.Equal: exact, sqlshape.In: exact, sqlshape.Null: exact,
	sqlshape.Above: ranged, sqlshape.Below: ranged, sqlshape.Between: ranged,
	sqlshape.Prefix: prefix, sqlshape.Pattern: pattern, sqlshape.Substring: substring,
	sqlshape.Unequal: unequal, sqlshape.Contains: contains, sqlshape.Join: joined, sqlshape.Other: opaque,
}

// filterID identifies a filter of a Read.
type filterID struct {
	key    catalog.Key
	search search
	// alternative is true below an OR whose other branches do not have the filter.
	alternative bool
}

// filter has the predicates that search one column of a Read in the same way, such as both bounds of a range.
type filter struct {
	filterID
	predicates []sqlshape.Predicate
}

// filters returns those of a Read in the order of the statement.
func (q *Query) filters(r *Read) []filter {
	// PostgreSQL's plan has all conditions, so there is no need to guess to which use of a table one belongs.
	onlyJoins := q.Dialect == Postgres && q.isAmbiguous(r)

	var written, planned []filter
	for _, p := range q.Structure.Predicates {
		if p.Operator == sqlshape.Join && !q.owns(r, p.Column) {
			p.Column, p.Other = p.Other, p.Column
		}
		if q.owns(r, p.Column) && (!onlyJoins || p.Operator == sqlshape.Join) {
			written = q.addPredicate(written, r, p)
		}
	}

	for _, p := range r.Predicates {
		// MySQL's plans wrap constants and subqueries in a syntax of their own.
		readable := q.Dialect == Postgres || p.Operator != sqlshape.Other && !p.Bare
		if readable && (p.Column.Qualifier == "" || strings.EqualFold(p.Column.Qualifier, r.Alias)) {
			planned = q.addPredicate(planned, r, p)
		}
	}

	// PostgreSQL's plan shows the conditions after all conversions, and without the branches that cannot be true.
	for _, f := range planned {
		i := slices.IndexFunc(written, func(w filter) bool { return w.filterID == f.filterID })
		switch {
		case i < 0:
			written = append(written, f)
		case q.Dialect == Postgres:
			written[i] = f
		}
	}

	defeated := map[string]bool{}
	for _, f := range written {
		if f.search == mismatched {
			defeated[f.key.Column] = true
		}
	}
	return slices.DeleteFunc(written, func(f filter) bool { return defeated[f.key.Column] && f.search != mismatched })
}

// isAmbiguous reports whether the statement has a Read's table more than once without an alias.
func (q *Query) isAmbiguous(r *Read) bool {
	uses := 0
	for _, t := range q.Structure.Tables {
		if t.Alias == t.Name && r.isNamedBy(t) {
			uses++
		}
	}
	return uses > 1
}

func (q *Query) addPredicate(filters []filter, r *Read, p sqlshape.Predicate) []filter {
	column, ok := r.Table.Column(p.Column.Name)
	if !ok {
		return filters
	}

	id := filterID{
		key:         catalog.Key{Column: column.Name, Function: p.Column.Function},
		search:      q.searchOf(p, column),
		alternative: p.Alternative,
	}
	i := slices.IndexFunc(filters, func(f filter) bool { return f.filterID == id })
	if i < 0 {
		return append(filters, filter{id, []sqlshape.Predicate{p}})
	}

	filters[i].predicates = append(filters[i].predicates, p)
	return filters
}

func (q *Query) searchOf(p sqlshape.Predicate, c catalog.Column) search {
	s := searches[p.Operator]
	isString := c.Class == catalog.Text || c.Class == catalog.LongText
	isLike := s == prefix || s == pattern || s == substring
	switch {
	case p.Cast && (!isString || s == opaque):
		return mismatched
	case q.Dialect != Postgres && isString && p.Numeric && !isLike: // MySQL converts the string of each row to a number
		return mismatched
	case s == contains:
		return s
	case c.Class == catalog.Unordered, p.Column.Function != "" && q.Dialect != Postgres, p.Bare && c.Class != catalog.Flag:
		return opaque
	case isLike && c.Type != "" && !isString:
		return mismatched
	}
	return s
}

// isSingle reports whether an exact filter has one value, so that the keys after it are in order.
func (f filter) isSingle() bool {
	return !slices.ContainsFunc(f.predicates, func(p sqlshape.Predicate) bool {
		return p.Branched || p.Operator == sqlshape.In && len(p.Values) != 1
	})
}

func (f filter) isNull() bool {
	return len(f.predicates) == 1 && f.predicates[0].Operator == sqlshape.Null
}

// narrows reports whether the filter applies to all rows, and compares them with values.
func (f filter) narrows() bool { return !f.alternative && f.search != joined }

// values returns the number of values that an exact filter looks for.
func (f filter) values() (count float64) {
	const unknownList = 5
	for _, p := range f.predicates {
		if p.Operator == sqlshape.In && len(p.Values) == 0 {
			count += unknownList
		} else {
			count += float64(max(1, len(p.Values)))
		}
	}
	return count
}

func keysOf(filters []filter, wanted func(filter) bool) (keys []catalog.Key) {
	for _, f := range filters {
		if wanted(f) {
			keys = appendNew(keys, f.key)
		}
	}
	return keys
}
