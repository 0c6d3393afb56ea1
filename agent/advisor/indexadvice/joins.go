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
			partners, all = append(partners, partner), append(all, nil)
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
			return own == t && !p.Alternative && slices.ContainsFunc(q.Reads, func(r Read) bool {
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
			if other != r && ok && p.Operator == sqlshape.Equal && q.owns(other, p.Column) &&
				q.Dialect.index(other.Table, []catalog.Key{key}, 1).existing() != nil {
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
		distorts := q.Dialect == MySQL && (r.allExamined() >= minRepeated || r.Table.PrimaryKey() == nil)
		if r.Table.LikelyRows() < minExamined && !distorts {
			continue
		}
		isIndexed := func(k catalog.Key) bool { return q.Dialect.index(r.Table, []catalog.Key{k}, 1).existing() != nil }
		for _, keys := range q.drivenJoins(r) {
			keys = keys[:min(len(keys), maxKeys)]
			if !slices.ContainsFunc(keys, isIndexed) {
				all = append(all, candidate{indexes: []Index{q.Dialect.index(r.Table, keys, len(keys))}})
			}
		}
	}
	return all
}
