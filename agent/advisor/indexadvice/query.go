package indexadvice

import (
	"cmp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/mooring-dev/mooring/agent/database/catalog"
	"github.com/mooring-dev/mooring/agent/sql/sqlshape"
)

const (
	// minExamined is the number of rows below which a scan is about as fast as a round trip.
	minExamined = 1000
	// minRepeated is the same for the rows of all runs of an operator inside a loop.
	minRepeated = 10000
	// repeatedShare is the part of a table that those runs must also read.
	repeatedShare = 0.2
)

// Read is an operator of a plan that reads a table, or those that read its partitions.
type Read struct {
	Table *catalog.Table
	Alias string
	// Partitions lists those that it reads, the largest first.
	Partitions []*catalog.Table
	// Index is the name of the index that it uses, or "".
	Index string
	// Full is true if it reads a whole table or index.
	Full bool
	// Examined is the estimate of rows that it reads in one run.
	Examined float64
	// Returned is that of the rows that pass its conditions, or 0 if unknown.
	Returned float64
	// Runs is how often a join or a subquery repeats it, or 0 if unknown.
	Runs float64
	// Predicates are its conditions as the server has rewritten them. They include those of views.
	Predicates []sqlshape.Predicate

	// shares has the results of Measure.
	shares map[question]float64
}

// Usage is what the agent has measured of a statement's calls.
type Usage struct {
	Calls uint64
	// Rows is how many a call returns or changes on average, or nil if that is unknown.
	Rows *float64
	// Mean is the recent duration of a call, or 0 if that is unknown.
	Mean time.Duration
}

// ForeignKey has the columns by which a DELETE, or an UPDATE of a key, searches another table for each of its rows.
type ForeignKey struct {
	// Updated is true for an UPDATE.
	Updated bool
	Table   *catalog.Table
	Columns []string
}

// Query is a statement with its plan.
type Query struct {
	Dialect     Dialect
	Structure   sqlshape.Structure
	Result      sqlshape.Result
	Reads       []Read
	ForeignKeys []ForeignKey
	Usage       Usage
	// Generic is true if the plan was made without the values of a call, so that its estimates can be far off.
	Generic bool

	// unmeasured is true if Measure has failed.
	unmeasured bool
	// owners caches the results of resolve.
	owners sync.Map
}

// rows returns the size of the table, without the partitions that the plan skips.
func (r *Read) rows() float64 {
	if len(r.Partitions) == 0 {
		return max(1, float64(r.Table.LikelyRows()))
	}

	var total int64
	for _, p := range r.Partitions {
		total += p.LikelyRows()
	}
	return max(1, float64(total))
}

// isRescanned reports whether the whole table is read for each row of another.
func (r *Read) isRescanned() bool { return r.Full && r.Runs > 1 }

func (r *Read) allExamined() float64 { return r.Examined * max(1, r.Runs) }

// isCostly reports whether the Read takes long enough for an index to matter.
func (r *Read) isCostly() bool {
	// Many short lookups can add up to much of a table.
	repeated := r.allExamined() >= max(minRepeated, repeatedShare*r.rows())
	return r.rows() >= minExamined && (repeated || r.Examined >= minExamined)
}

// isProbed reports whether a join looks up the rows of a large table many times.
func (r *Read) isProbed() bool { return r.rows() >= minExamined && r.Runs >= minExamined }

// reads returns those with a property, the one that examines most rows first.
func (q *Query) reads(wanted func(*Read) bool) (all []*Read) {
	for i := range q.Reads {
		if wanted(&q.Reads[i]) {
			all = append(all, &q.Reads[i])
		}
	}

	slices.SortStableFunc(all, func(a, b *Read) int { return cmp.Compare(b.allExamined(), a.allExamined()) })
	return all
}

// expensive returns the Reads that an index could shorten.
func (q *Query) expensive() []*Read {
	return q.reads(func(r *Read) bool { return r.isCostly() || r.isProbed() && q.isBetterStart(r) })
}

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
	// Servers rename an alias that occurs twice.
	return strings.EqualFold(table.Alias, r.Alias) ||
		!slices.ContainsFunc(q.Structure.Tables, func(t sqlshape.Table) bool { return strings.EqualFold(t.Alias, r.Alias) })
}

// keyOf returns false unless the table has the column, and a B-tree can compare it.
func (q *Query) keyOf(r *Read, c sqlshape.Column) (catalog.Key, bool) {
	column, ok := r.Table.Column(c.Name)
	key := catalog.Key{Column: column.Name, Function: c.Function}
	return key, ok && column.Class != catalog.Unordered && (c.Function == "" || q.Dialect == Postgres)
}

func isFlag(t *catalog.Table, k catalog.Key) bool {
	column, _ := t.Column(k.Column)
	return column.Class == catalog.Flag
}

// orders returns the keys of each ordering of the Read's rows of which only the first are needed.
func (q *Query) orders(r *Read) (all [][]catalog.Key) {
	for _, order := range q.Structure.Firsts {
		var keys []catalog.Key
		for _, c := range order {
			key, ok := q.keyOf(r, c.Column)
			if !ok || !q.owns(r, c.Column) {
				break
			}
			key.Descending = c.Descending != order[0].Descending // a B-tree can be read in both directions
			key.NullsReversed = c.NullsReversed
			keys = append(keys, key)
		}

		if len(keys) == len(order) {
			all = append(all, keys)
		}
	}
	return all
}
