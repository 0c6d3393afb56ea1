package indexadvice

import (
	"cmp"
	"slices"
	"strings"
	"sync"

	"github.com/mooring-dev/mooring/agent/database/catalog"
	"github.com/mooring-dev/mooring/agent/sql/sqlshape"
)

const (
	// minExamined is the number of rows below which a scan is about as fast as a round trip.
	minExamined = 1000
	// minRepeated is the same for the rows of all runs of an operator inside a loop.
	minRepeated = 10000
	// An index does not pay if a scan returns more than this share of the table.
	maxSelectivity = 0.2
	maxKeys        = 4
)

// Read is an operator of a plan that reads a table.
type Read struct {
	Table *catalog.Table
	Alias string
	// Index is the name of the index that it uses, or "".
	Index string
	// Full is true if it reads a whole table or index.
	Full bool
	// Examined is the estimate of rows that it reads, and Returned of those that pass its conditions, or 0 if unknown.
	Examined, Returned float64
	// Runs is how often a join or a subquery repeats it, or 0 if unknown. The other counts are for one run.
	Runs float64
	// Predicates are its conditions as the server has rewritten them. They include those of views.
	Predicates []sqlshape.Predicate
}

// Query is a statement with its plan.
type Query struct {
	Dialect   Dialect
	Structure sqlshape.Structure
	Reads     []Read
	// Generic is true if the plan was made without values, so that its estimates for ranges mean nothing.
	Generic bool

	// owners caches the results of resolve.
	owners sync.Map
}

// usage lists the keys by which a query could find the rows of one Read.
type usage struct {
	equal, ranges, joins, alternatives []catalog.Key
	firsts                             [][]catalog.Key
}

// isRescanned reports whether the whole table is read for each row of another.
func (r *Read) isRescanned() bool { return r.Full && r.Runs > 1 }

func (r *Read) allExamined() float64 { return r.Examined * max(1, r.Runs) }

// isNamedBy reports whether a name in the statement can stand for the table.
func (r *Read) isNamedBy(t sqlshape.Table) bool {
	return (strings.EqualFold(t.Name, r.Table.Table) || t.Name == r.Table.Parent) &&
		(t.Schema == "" || strings.EqualFold(t.Schema, r.Table.Schema) || t.Name == r.Table.Parent)
}

func (q *Query) hasColumn(t sqlshape.Table, column string) bool {
	return slices.ContainsFunc(q.Reads, func(r Read) bool {
		if !r.isNamedBy(t) {
			return false
		}
		_, ok := r.Table.Column(column)
		return ok
	})
}

// resolve returns the table of a column of the statement.
func (q *Query) resolve(c sqlshape.Column) (sqlshape.Table, bool) {
	owner, cached := q.owners.Load(c)
	if !cached {
		owner, _ = q.Structure.Resolve(c, q.hasColumn)
		q.owners.Store(c, owner)
	}
	table := owner.(sqlshape.Table)
	return table, table.Name != ""
}

// owns reports whether a column of the statement belongs to a Read.
func (q *Query) owns(r *Read, c sqlshape.Column) bool {
	table, ok := q.resolve(c)
	if !ok || !r.isNamedBy(table) {
		return false
	}
	// Servers rename an alias that occurs twice, and those of partitions.
	return strings.EqualFold(table.Alias, r.Alias) ||
		!slices.ContainsFunc(q.Structure.Tables, func(t sqlshape.Table) bool { return strings.EqualFold(t.Alias, r.Alias) })
}

func (q *Query) keyOf(r *Read, c sqlshape.Column) (catalog.Key, bool) {
	column, ok := r.Table.Column(c.Name)
	return catalog.Key{Column: column.Name, Function: c.Function}, ok && q.Dialect.indexes(column, c.Function)
}

func isFlag(t *catalog.Table, k catalog.Key) bool {
	column, _ := t.Column(k.Column)
	return column.Class == catalog.Flag
}

func (q *Query) usageOf(r *Read) (u usage) {
	add := func(p sqlshape.Predicate) {
		key, ok := q.keyOf(r, p.Column)
		list := &u.ranges
		key.Pattern = p.Operator == sqlshape.Prefix && q.Dialect == Postgres
		switch {
		case !ok, p.Operator == sqlshape.Substring, p.Alternative && p.Operator == sqlshape.Join:
			return
		case p.Alternative:
			list = &u.alternatives
		case p.Operator == sqlshape.Join:
			list = &u.joins
		case p.Operator.IsExact():
			list = &u.equal
		}
		*list = appendNew(*list, key)
	}
	for _, p := range q.Structure.Predicates {
		if p.Operator == sqlshape.Join && !q.owns(r, p.Column) {
			p.Column, p.Other = p.Other, p.Column
		}
		if q.owns(r, p.Column) {
			add(p)
		}
	}
	for _, p := range r.Predicates {
		if c := p.Column; c.Qualifier == "" || strings.EqualFold(c.Qualifier, r.Alias) {
			add(p)
		}
	}
	for _, order := range q.Structure.Firsts {
		var keys []catalog.Key
		for _, c := range order {
			key, ok := q.keyOf(r, c.Column)
			if !ok || !q.owns(r, c.Column) {
				break
			}
			key.Descending = c.Descending != order[0].Descending // a B-tree can be read in both directions
			keys = append(keys, key)
		}
		if len(keys) == len(order) {
			u.firsts = append(u.firsts, keys)
		}
	}
	return u
}

func appendNew(keys []catalog.Key, more ...catalog.Key) []catalog.Key {
	keys = slices.Clip(keys)
	for _, k := range more {
		if !slices.ContainsFunc(keys, func(x catalog.Key) bool { return sameColumn(x, k) }) {
			keys = append(keys, k)
		}
	}
	return keys
}

func sameColumn(a, b catalog.Key) bool { return a.Column == b.Column && a.Function == b.Function }

// candidate has indexes that help only together: those of partitions, or of the alternatives of an OR.
type candidate struct {
	indexes []Index
	// likely is true if it is worth a suggestion on a server without hypothetical indexes.
	likely bool
	// ranged is true if it is for a range of values alone.
	ranged bool
	// joined is true if it finds rows for those of another table.
	joined bool
}

// candidatesFor returns the indexes that could serve a Read, the most promising first. Some may exist.
func (q *Query) candidatesFor(r *Read) (all []candidate) {
	u := q.usageOf(r)
	add := func(likely bool, equal []catalog.Key, rest ...catalog.Key) {
		equal = equal[:min(len(equal), maxKeys)]
		keys := appendNew(equal, rest...)
		if x := q.Dialect.index(r.Table, keys[:min(len(keys), maxKeys)], len(equal)); len(x.Keys) > 0 {
			all = append(all, candidate{indexes: []Index{x}, likely: likely})
		}
	}
	// Columns with few values come last, so that other statements can use the index too.
	values := slices.DeleteFunc(slices.Clone(u.equal), func(k catalog.Key) bool { return isFlag(r.Table, k) })
	equal := appendNew(values, u.equal...)
	selective := r.Returned <= maxSelectivity*float64(r.Table.LikelyRows())

	driven := q.drivenJoins(r)
	for _, keys := range driven {
		add(len(values) == 0 || r.isRescanned() || q.startsFromIndex(r), appendNew(keys, equal...))
		all[len(all)-1].joined = true
	}
	for _, order := range u.firsts {
		add(len(equal) > 0 || len(driven) == 0, equal, order...)
	}
	for _, key := range u.ranges {
		before := len(all)
		add(selective || q.Generic, equal, key)
		if len(all) > before {
			all[before].ranged = true
		}
	}
	add(selective && len(values) > 0, equal)
	var each []Index
	for _, key := range u.alternatives {
		each = append(each, q.Dialect.index(r.Table, []catalog.Key{key}, 1))
	}
	if len(each) > 0 && len(each) <= maxKeys {
		flags := slices.ContainsFunc(u.alternatives, func(k catalog.Key) bool { return isFlag(r.Table, k) })
		all = append(all, candidate{indexes: each, likely: selective && !flags})
	}
	for _, key := range slices.Concat(u.equal, u.joins) {
		add(false, []catalog.Key{key})
	}
	for _, key := range u.ranges {
		add(false, nil, key)
	}
	for _, order := range u.firsts {
		add(false, nil, order...)
	}
	return all
}

// expensive returns the Reads that an index could shorten, those with the most rows first.
func (q *Query) expensive() (all []*Read) {
	for i := range q.Reads {
		r := &q.Reads[i]
		rows := float64(r.Table.LikelyRows())
		// Many short lookups can add up to much of a table.
		repeated := r.allExamined() >= max(minRepeated, maxSelectivity*rows)
		if rows >= minExamined && (repeated || r.Examined >= minExamined) {
			all = append(all, r)
		}
	}
	slices.SortStableFunc(all, func(a, b *Read) int { return cmp.Compare(b.allExamined(), a.allExamined()) })
	return all
}

// missing returns the candidate without the indexes that exist.
func (c candidate) missing() candidate {
	c.indexes = slices.DeleteFunc(slices.Clone(c.indexes), func(x Index) bool { return x.existing() != nil })
	return c
}

// candidates returns the missing indexes that could serve the query. Those of sibling partitions are one candidate.
func (q *Query) candidates() (all []candidate) {
	possible := q.unindexedJoins()
	for _, r := range q.expensive() {
		possible = append(possible, q.candidatesFor(r)...)
	}
	for _, c := range possible {
		c = c.missing()
		if len(c.indexes) == 0 {
			continue
		}

		i := slices.IndexFunc(all, func(other candidate) bool {
			return len(c.indexes) == 1 && other.indexes[0].isSibling(c.indexes[0]) && other.indexes[0].sameKeys(c.indexes[0]) &&
				!slices.ContainsFunc(other.indexes, func(x Index) bool { return !x.sameKeys(c.indexes[0]) })
		})
		switch {
		case i < 0:
			all = append(all, c)
		case !slices.ContainsFunc(all[i].indexes, c.indexes[0].equals):
			all[i].indexes = append(all[i].indexes, c.indexes[0])
		}
	}
	return all
}
