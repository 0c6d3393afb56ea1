package indexadvice

import (
	"slices"

	"github.com/mooring-dev/mooring/agent/database/catalog"
	"github.com/mooring-dev/mooring/agent/sql/sqlshape"
)

// drivenJoins returns, for each joined table, the keys by which a Read could find the matches of its rows. It leaves out
// tables that have no filter on their side of the join, unless the plan already repeats a scan for their rows.
func (q *Query) drivenJoins(r *Read) (all [][]catalog.Key) {
	var partners []sqlshape.Table
	for _, p := range q.Structure.Predicates {
		if p.Operator != sqlshape.Join || p.Alternative {
			continue
		}
		if !q.owns(r, p.Column) {
			p.Column, p.Other = p.Other, p.Column
		}

		key, ok := q.keyOf(r, p.Column)
		if !ok || !q.owns(r, p.Column) {
			continue
		}

		own, _ := q.resolve(p.Column)
		partner, known := q.resolve(p.Other) // a derived table is unknown, and usually short
		if partner == own || known && !r.isRescanned() && !q.reachesFilter(partner, map[sqlshape.Table]bool{own: true}) {
			continue
		}
		if !slices.Contains(partners, partner) {
			partners = append(partners, partner)
			all = append(all, nil)
		}

		i := slices.Index(partners, partner)
		all[i] = appendNew(all[i], key)
	}
	return all
}

// reachesFilter reports whether the statement compares a table with values, or one that joins it without those seen.
func (q *Query) reachesFilter(t sqlshape.Table, seen map[sqlshape.Table]bool) bool {
	seen[t] = true
	return slices.ContainsFunc(q.Structure.Predicates, func(p sqlshape.Predicate) bool {
		own, _ := q.resolve(p.Column)
		if p.Operator != sqlshape.Join {
			narrows := !p.Alternative && p.Operator != sqlshape.Other && p.Operator != sqlshape.Unequal
			return own == t && narrows && slices.ContainsFunc(q.Reads, func(r Read) bool {
				key, ok := q.keyOf(&r, p.Column)
				return ok && r.isNamedBy(t) && !isFlag(r.Table, key)
			})
		}

		partner, _ := q.resolve(p.Other)
		if partner == t {
			own, partner = partner, own
		}
		return own == t && partner.Name != "" && !p.Alternative && !seen[partner] && q.reachesFilter(partner, seen)
	})
}

// startsFromIndex reports whether the statement finds the rows of another table through an index on a constant.
func (q *Query) startsFromIndex(r *Read) bool {
	for i := range q.Reads {
		other := &q.Reads[i]
		for _, p := range q.Structure.Predicates {
			key, ok := q.keyOf(other, p.Column)
			if other != r && ok && p.Operator == sqlshape.Equal && q.owns(other, p.Column) && isIndexed(other.Table, key) {
				return true
			}
		}
	}
	return false
}

// unindexedJoins returns a candidate for each driven join of a large plan that no index serves even in part. The server
// avoids such a join with a worse order of the tables, so the cost can be at any other table.
func (q *Query) unindexedJoins() (all []candidate) {
	if !slices.ContainsFunc(q.Reads, func(r Read) bool { return r.allExamined() >= minExamined }) {
		return nil
	}
	for i := range q.Reads {
		r := &q.Reads[i]
		// The other engines hash a small table. MySQL rescans it, or has to start from it if it lacks even a primary key.
		distorts := q.Dialect.isInnoDB() && (r.allExamined() >= minRepeated || r.Table.PrimaryKey() == nil)
		if r.Table.LikelyRows() < minExamined && !distorts {
			continue
		}

		for _, keys := range q.drivenJoins(r) {
			x, ok := q.joinIndex(r.Table, keys)
			if ok && !r.joinsByCommonValues(keys) && !slices.ContainsFunc(keys, func(k catalog.Key) bool { return isIndexed(r.Table, k) }) {
				saving := joinSaving * max(q.weight(r), 1-maxWork)
				all = append(all, candidate{indexes: []Index{x}, read: r, saving: saving, joined: true})
			}
		}
	}
	return all
}

// unindexedForeignKeys returns a candidate for each large table that a write scans for references to its rows.
func (q *Query) unindexedForeignKeys() (all []candidate) {
	if q.Usage.Rows != nil && *q.Usage.Rows == 0 {
		return nil
	}

	for _, foreign := range q.ForeignKeys {
		var keys []catalog.Key
		for _, column := range foreign.Columns {
			keys = append(keys, catalog.Key{Column: column})
		}

		// A partial index that leaves out NULL serves the search too.
		isServed := slices.ContainsFunc(foreign.Table.Indexes, func(x catalog.Index) bool {
			isSparse := len(x.Restricted) == 1 && slices.Contains(foreign.Columns, x.Restricted[0])
			return len(x.Keys) > 0 && containsAll(keys, x.Keys[:1]) && !x.Invalid && (!x.Partial || isSparse)
		})
		x, ok := q.joinIndex(foreign.Table, keys)
		if ok && !isServed && foreign.Table.LikelyRows() >= minExamined {
			all = append(all, candidate{indexes: []Index{x}, saving: joinSaving, joined: true})
		}
	}
	return all
}

// joinsByCommonValues reports whether one lookup by some keys typically costs about as much as the Read's only scan.
func (r *Read) joinsByCommonValues(keys []catalog.Key) bool {
	share := 1.0
	for _, k := range keys {
		share *= r.shares[question{column: k.Column}] // 0 if it is unknown
	}
	return share*fetchWork > maxWork && !r.isRescanned()
}

// joinIndex returns an index that finds rows by the values of some keys, or by as many of them as fit.
func (q *Query) joinIndex(t *catalog.Table, keys []catalog.Key) (Index, bool) {
	var fitting []catalog.Key
	for _, k := range keys {
		if _, ok := q.Dialect.BTree(t, append(slices.Clip(fitting), k), 0); ok && len(fitting) < maxKeys {
			fitting = append(fitting, k)
		}
	}
	if len(fitting) > 0 {
		return q.Dialect.BTree(t, fitting, len(fitting))
	}

	for _, k := range keys {
		column, _ := t.Column(k.Column)
		if q.Dialect == Postgres && (column.Type == "text" || column.Type == "varchar") {
			return Index{Table: t, Keys: []catalog.Key{k}, Equal: 1, Method: Radix}, true
		}
	}
	return Index{}, false
}

func isIndexed(t *catalog.Table, k catalog.Key) bool {
	return Index{Table: t, Keys: []catalog.Key{k}, Equal: 1}.Existing() != nil
}
