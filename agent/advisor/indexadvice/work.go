package indexadvice

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/database/catalog"
	"github.com/mooring-dev/mooring/agent/sql/sqlshape"
)

// The unit of work is one row of a table scan.
const (
	// fetchWork is that of a row that is found through an index.
	fetchWork = 4.0
	// coveredWork is that of a row whose columns are all in the index.
	coveredWork = 0.8
	// maxWork is the part of the present work that an index may leave.
	maxWork = 0.5
	// steadyShare is the typical share of a value up to which none has more than a tenth of the rows.
	steadyShare = 0.01
	// unknownLimit stands for a limit that is a parameter.
	unknownLimit = 20
	// minRowTime is less than any server needs for a row, even with parallel workers.
	minRowTime = 5 * time.Nanosecond
	// usualRowTime is about what a fast server needs without them.
	usualRowTime = 30 * time.Nanosecond
	// slowCall is more than a call takes that stops after a few rows.
	slowCall = time.Millisecond
)

// guesses has the shares of filters that are not measured.
var guesses = map[search]float64{
	exact: 0.01, ranged: 0.05, prefix: 0.01, pattern: 0.01, substring: 0.01, contains: 0.01, unequal: 1, mismatched: 0.1, opaque: 0.1,
}

// share returns the part of a table that passes a filter. It is uncertain if it depends on values that are not known.
func (q *Query) share(r *Read, f filter) (share float64, certain bool) {
	if measured, ok := r.shares[question{filter: f.filterID}]; ok {
		return measured, true
	}

	typical, ok := r.shares[question{column: f.key.Column}]
	switch {
	case f.search != exact:
		return guesses[f.search], false
	case ok:
		return min(1, typical*f.values()), typical <= steadyShare
	case isFlag(r.Table, f.key), q.unmeasured && q.Dialect.isInnoDB(): // it would use an index even for a common value
		return 0.5, false
	}
	return guesses[exact], false
}

// matches returns the part of a table that passes all filters of a Read, if the calls or the plan show that.
func (q *Query) matches(r *Read) (share float64, ok bool) {
	if !q.Generic && r.Returned > 0 && !r.Table.RowSecurity {
		return r.Returned / r.rows(), true
	}

	filtersOthers := slices.ContainsFunc(q.Structure.Predicates, func(p sqlshape.Predicate) bool {
		return p.Operator != sqlshape.Join && !q.owns(r, p.Column)
	})
	if !q.Result.Plain || filtersOthers {
		return 0, false
	}

	rows, ok := q.matchesOfCalls(r)
	return min(1, max(1, rows)/r.rows()), ok
}

// matchesOfCalls returns the rows that a call finds, if it has not stopped early or combined them.
func (q *Query) matchesOfCalls(r *Read) (rows float64, ok bool) {
	// Without a sort, a call takes as long as a scan only if it finds about as many rows as it needs.
	scansAll := q.Result.Limited && !q.Result.Sorted && q.Usage.Mean >= max(slowCall, time.Duration(r.Examined)*usualRowTime)
	if q.Usage.Rows == nil {
		return q.Result.Limit, scansAll && q.Result.Limit > 0 && !q.Result.Calls
	}

	rows = *q.Usage.Rows
	mayAggregate := q.Result.Calls && rows > 0 && rows <= 1
	mayStop := q.Result.Limited && rows > max(1, q.Result.Limit)/2 && !scansAll
	return rows, !mayAggregate && !mayStop
}

func (q *Query) limit() float64 { return cmp.Or(q.Result.Limit, unknownLimit) }

// selected returns the part of a table that passes some of its filters.
func (q *Query) selected(r *Read, filters []filter, used func(filter) bool) float64 {
	own := 1.0
	others := 1.0
	uncertain := false
	explained := true
	for _, f := range filters {
		share, certain := q.share(r, f)
		switch {
		case used(f):
			own *= share
			uncertain = uncertain || !certain
		case f.narrows():
			others *= share
			explained = explained && (certain || f.search == exact || f.search == unequal)
		case f.alternative:
			explained = false
		}
	}

	matches, ok := q.matches(r)
	switch {
	case !ok:
		return own
	case uncertain && explained:
		return min(1, matches/max(others, matches))
	}
	return max(own, matches)
}

// passing returns the part of a table that passes all filters that are not used.
func (q *Query) passing(r *Read, filters []filter, used func(filter) bool) float64 {
	share := 1.0
	for _, f := range filters {
		if f.narrows() && !used(f) {
			own, _ := q.share(r, f)
			share *= own
		}
	}
	return max(share, 1/r.rows())
}

// searched returns the filters by which an index finds rows.
func (q *Query) searched(x Index, filters []filter) (used []filterID) {
	for _, k := range x.Keys {
		isExact := false
		for _, f := range filters {
			if f.narrows() && sameColumn(f.key, k) && q.serves(x, k, f) {
				used = append(used, f.filterID)
				isExact = isExact || f.search == exact
			}
		}
		if !isExact {
			break
		}
	}
	return used
}

// serves reports whether a key of an index can search for a filter on its column.
func (q *Query) serves(x Index, k catalog.Key, f filter) bool {
	switch {
	case x.OnlyNulls:
		return f.isNull()
	case x.Method == Hash:
		return f.search == exact && !f.isNull()
	case x.Method == Radix:
		return f.search == exact || f.search == prefix
	case x.Method == Trigram:
		return f.search == prefix || f.search == pattern || f.search == substring
	case x.Method == Containment:
		return f.search == contains
	case f.search == prefix:
		return k.Pattern || q.Dialect != Postgres
	case f.search == unequal:
		return q.Dialect != Postgres || f.predicates[0].NotNull
	}
	return f.search == exact || f.search == ranged
}

// sorts reports whether an index returns the rows in an order of which only the first are needed.
func (q *Query) sorts(r *Read, x Index, filters []filter) bool {
	if x.Method != BTree || x.OnlyNulls {
		return false
	}

	single := keysOf(filters, func(f filter) bool { return f.narrows() && f.search == exact && f.isSingle() })
	keys := x.Keys
	if q.Dialect.isInnoDB() {
		keys = appendNew(keys, r.Table.PrimaryKey()...)
	}
	for len(keys) > 0 && containsAll(single, keys[:1]) {
		keys = keys[1:]
	}

	return slices.ContainsFunc(q.orders(r), func(order []catalog.Key) bool {
		order = slices.DeleteFunc(order, func(k catalog.Key) bool { return containsAll(single, []catalog.Key{k}) })
		isPartial := slices.ContainsFunc(keys[:min(len(keys), len(order))], func(k catalog.Key) bool { return k.Prefix > 0 })
		return len(order) > 0 && !isPartial && Index{Keys: order}.isServedByKeys(keys)
	})
}

// covers reports whether an index has all columns that the statement needs of a table.
func (q *Query) covers(x Index) bool {
	if q.Result.Columns == nil || x.Method != BTree || !slices.ContainsFunc(q.Structure.Tables, func(t sqlshape.Table) bool {
		return strings.EqualFold(t.Name, x.Table.Table)
	}) {
		return false
	}

	keys := x.Keys
	if q.Dialect.isInnoDB() {
		keys = appendNew(keys, x.Table.PrimaryKey()...)
	}
	for _, name := range q.Result.Columns {
		column, isColumn := x.Table.Column(name)
		isWhole := func(k catalog.Key) bool { return k.Column == column.Name && k.Function == "" && k.Prefix == 0 }
		if isColumn && !slices.ContainsFunc(keys, isWhole) {
			return false
		}
	}
	return true
}

// workWith estimates one run of a Read through an index.
func (q *Query) workWith(r *Read, x Index, filters []filter) float64 {
	ids := q.searched(x, filters)
	used := func(f filter) bool { return slices.Contains(ids, f.filterID) }
	rows := r.rows() * q.selected(r, filters, used)
	if q.sorts(r, x, filters) {
		rows = min(rows, q.limit()/q.passing(r, filters, used))
	}

	if q.covers(x) {
		return rows * coveredWork
	}
	return rows * fetchWork
}

// work estimates one run of a Read as it is planned.
func (q *Query) work(r *Read, filters []filter) float64 {
	if !r.Full {
		return q.workOfLookup(r, filters)
	}

	stopsAtLimit := r.Index != "" && len(q.orders(r)) > 0 || q.Result.Limited && q.Result.Plain && !q.Result.Sorted
	if !stopsAtLimit {
		return r.Examined
	}

	// The matching rows can all be at the far end. The duration of the calls shows that.
	const commonShare = 0.2
	passing := q.passing(r, filters, func(filter) bool { return false })
	isSlow := q.Usage.Mean >= slowCall
	mayBeSlow := q.Usage.Mean == 0 && r.Index != "" && passing < commonShare
	if isSlow || mayBeSlow {
		return r.Examined
	}
	return min(r.Examined, q.limit()/passing)
}

// workOfLookup corrects PostgreSQL's plan, which does not tell how many rows a filter removes.
func (q *Query) workOfLookup(r *Read, filters []filter) float64 {
	work := r.Examined * fetchWork
	i := slices.IndexFunc(r.Table.Indexes, func(x catalog.Index) bool { return x.Name == r.Index })
	if q.Dialect != Postgres || i < 0 || r.shares == nil {
		return work
	}

	current := Index{Table: r.Table, Keys: r.Table.Indexes[i].Keys}
	if len(q.searched(current, filters)) == 0 {
		return work
	}
	return min(work, q.workWith(r, current, filters))
}

// isBetterStart reports whether a join would be much shorter if it started with the few rows that pass a Read's filters.
func (q *Query) isBetterStart(r *Read) bool {
	const maxShareOfRuns = 0.05
	filters := q.filters(r)
	share := q.selected(r, filters, func(f filter) bool {
		_, certain := q.share(r, f)
		return certain && f.narrows() && !f.predicates[0].Outer && (f.search == exact || f.search == ranged || f.search == prefix)
	})
	return share*r.rows() <= maxShareOfRuns*r.Runs
}

// weight returns a Read's part of the rows that the plan examines.
func (q *Query) weight(r *Read) float64 {
	total := 1.0
	for i := range q.Reads {
		total += q.Reads[i].allExamined()
	}
	return r.allExamined() / total
}

// saving returns the part of the statement's time that is saved if a Read takes some work.
func (q *Query) saving(r *Read, filters []filter, work float64) float64 {
	if !r.isCostly() { // the join starts here instead
		return max(0, 1-work/(r.Runs*fetchWork))
	}

	now := q.work(r, filters)
	if !r.Full && r.Runs > 1 { // the lookups of a join are replaced by one search
		now *= r.Runs
	}
	return q.weight(r) * max(0, 1-work/max(1, now))
}

// isTooFast reports whether the calls end sooner than a scan of the plan could, so that they do not run it.
func (q *Query) isTooFast(r *Read) bool {
	return q.Usage.Mean > 0 && r.Full && float64(q.Usage.Mean) < r.Examined*float64(minRowTime)
}
