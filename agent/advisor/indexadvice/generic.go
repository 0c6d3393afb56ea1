package indexadvice

import (
	"slices"

	"github.com/mooring-dev/mooring/agent/database/catalog"
)

// partialIndexInUse returns a partial index that the calls appear to use instead of the scan of a generic plan, or nil.
// The server can choose one only if it plans with the values.
func (q *Query) partialIndexInUse(r *Read) *catalog.Index {
	isScannedByCalls := q.Usage.Calls > 0 && r.Table.FullScans >= int64(q.Usage.Calls)
	if !q.Generic || !r.Full || isScannedByCalls {
		return nil
	}

	for _, f := range q.filters(r) {
		_, isConstant := r.shares[question{filter: f.filterID}]
		for i, x := range r.Table.Indexes {
			if !isConstant && x.Scans > 0 && slices.Contains(x.Restricted, f.key.Column) {
				return &r.Table.Indexes[i]
			}
		}
	}
	return nil
}

// isPlanOfCalls reports whether the server would read the expensive tables as in the plan, whatever a call's values.
func (q *Query) isPlanOfCalls() bool {
	if slices.ContainsFunc(q.Reads, func(r Read) bool { return r.Table.RowSecurity }) {
		return false
	}
	if !q.Generic || q.Dialect != Postgres { // TiDB has executed its plan, or made it with values of the table
		return true
	}
	return !q.Structure.Optional && !slices.ContainsFunc(q.expensive(), q.dependsOnValues)
}

func (q *Query) dependsOnValues(r *Read) bool {
	if len(r.Partitions) > 0 {
		return true
	}

	for _, f := range q.filters(r) {
		_, isConstant := r.shares[question{filter: f.filterID}]
		_, certain := q.share(r, f)
		for _, x := range r.Table.Indexes {
			isKey := len(x.Keys) > 0 && sameColumn(x.Keys[0], f.key)
			if f.search != joined && (isKey && !certain || !isConstant && slices.Contains(x.Restricted, f.key.Column)) {
				return true
			}
		}
	}
	return false
}

// isSteady reports whether a candidate finds few rows for any values of a call, or does not search by them.
func (q *Query) isSteady(c candidate) bool {
	filters := q.filters(c.read)
	for _, x := range c.indexes {
		var uncertain, selective bool
		for _, f := range filters {
			if f.search == joined || !containsAll(x.Keys, []catalog.Key{f.key}) {
				continue
			}
			share, certain := q.share(c.read, f)
			uncertain = uncertain || !certain
			selective = selective || certain && share*fetchWork <= maxWork
		}

		if uncertain && !selective && !c.joined && !q.sorts(c.read, x, filters) {
			return false
		}
	}
	return true
}
