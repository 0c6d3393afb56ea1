package indexadvice

import (
	"slices"

	"github.com/mooring-dev/mooring/agent/database/catalog"
)

// Method is a kind of index. All but BTree are PostgreSQL's, have one key, and accept values of any length.
type Method string

// The methods.
const (
	BTree Method = ""
	// Hash serves equality. It is slow to maintain if many rows have one value.
	Hash Method = "hash"
	// Radix is SP-GiST on a string. It serves equality and prefixes.
	Radix Method = "radix"
	// Trigram is GIN with pg_trgm. It serves any pattern.
	Trigram Method = "trigram"
	// Containment is GIN on a document or an array.
	Containment Method = "containment"
)

// Index is a proposed index.
type Index struct {
	// Table stands for all of its partitions.
	Table *catalog.Table
	Keys  []catalog.Key
	// Equal is the number of leading keys that are compared for equality, so that their order does not matter.
	Equal  int
	Method Method
	// OnlyNulls is true for a partial index of the rows in which its one key is NULL.
	OnlyNulls bool
}

func (x Index) equals(other Index) bool {
	return x.Table.Name == other.Table.Name && x.Method == other.Method && x.OnlyNulls == other.OnlyNulls &&
		slices.Equal(x.Keys, other.Keys)
}

// Serves reports whether x makes another proposed index unnecessary.
func (x Index) Serves(other Index) bool {
	if x.Table.Name != other.Table.Name || x.OnlyNulls != other.OnlyNulls {
		return false
	}
	if x.Method == BTree && other.Method == BTree {
		return other.isServedByKeys(x.Keys)
	}

	fits := x.Method == other.Method || x.Method == Radix && other.Method == Hash
	return fits && sameColumn(x.Keys[0], other.Keys[0])
}

// Existing returns an index of the table that does the same job, or nil. It can be invalid or hidden.
func (x Index) Existing() *catalog.Index {
	if found := x.existingIn(x.Table); found != nil {
		return found
	}

	// Each partition can have an index of its own.
	var found *catalog.Index
	for i, p := range x.Table.Partitions {
		if p.Partitioned {
			continue
		}
		found = x.existingIn(&x.Table.Partitions[i])
		if found == nil {
			return nil
		}
	}
	return found
}

func (x Index) existingIn(t *catalog.Table) *catalog.Index {
	for i := range t.Indexes {
		other := &t.Indexes[i]
		// The index of a partitioned table is invalid until the remaining statements have run.
		if !(other.Invalid && t.Partitioned) && x.isServedBy(other) {
			return other
		}
	}
	return nil
}

func (x Index) isServedBy(other *catalog.Index) bool {
	if len(other.Keys) == 0 {
		return false
	}
	if other.Partial {
		return x.OnlyNulls && other.Name == Postgres.Describe(x).Name
	}

	first := x.Keys[0]
	hasKey := slices.ContainsFunc(other.Keys, func(k catalog.Key) bool { return sameColumn(k, first) })
	inverted := other.Method == "gin" || other.Method == "gist"
	switch {
	case x.Method == Trigram, x.Method == Containment:
		return hasKey && inverted
	case other.Method == "spgist":
		return hasKey && len(x.Keys) == 1 && (x.Equal == 1 || first.Pattern)
	case other.Unique && containsAll(x.Keys[:x.Equal], other.Keys): // it finds one row
		return true
	}
	return (other.Ordered || other.Hash && x.Equal == len(x.Keys) && !x.OnlyNulls) && x.isServedByKeys(other.Keys)
}

// isServedByKeys reports whether a B-tree with the given keys makes x unnecessary.
func (x Index) isServedByKeys(keys []catalog.Key) bool {
	if len(keys) < len(x.Keys) {
		return false
	}

	for _, wanted := range x.Keys[:x.Equal] {
		if !slices.ContainsFunc(keys[:x.Equal], func(k catalog.Key) bool { return finds(k, wanted) }) {
			return false
		}
	}

	for i := x.Equal; i < len(x.Keys); i++ {
		backward := keys[x.Equal].Descending != x.Keys[x.Equal].Descending
		wanted := x.Keys[i]
		sameOrder := (wanted.Descending != keys[i].Descending) == backward && wanted.NullsReversed == keys[i].NullsReversed
		if !finds(keys[i], wanted) || !sameOrder {
			return false
		}
	}
	return true
}

// finds reports whether a key narrows a search as much as a wanted one.
func finds(k, wanted catalog.Key) bool {
	enough := longPrefix
	if wanted.Prefix > 0 {
		enough = wanted.Prefix
	}
	return sameColumn(k, wanted) && (k.Pattern || !wanted.Pattern) && (k.Prefix == 0 || k.Prefix >= enough)
}

func containsAll(keys, wanted []catalog.Key) bool {
	return len(appendNew(keys, wanted...)) == len(keys)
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

// Columns returns the columns of the keys.
func (x Index) Columns() (columns []string) {
	for _, k := range x.Keys {
		columns = append(columns, k.Column)
	}
	return columns
}

// Bytes estimates the size of the index. A string is assumed to take a third of the average row.
func (x Index) Bytes() int64 {
	const (
		entryBytes   = 16
		fillPercent  = 90
		trigramBytes = 3
		pageBytes    = 16 << 10
	)
	rows := max(1, x.Table.LikelyRows())
	longest := max(fixedBytes, x.Table.DataBytes/rows/3)

	var width int64
	for _, k := range x.Keys {
		column, _ := x.Table.Column(k.Column)
		if column.Bytes == catalog.Unlimited {
			width += longest
		} else {
			width += min(longest, int64(keyBytes(column)))
		}
	}

	switch {
	case x.OnlyNulls:
		rows = int64(float64(rows) * maxWork / fetchWork) // it is not advised for more
	case x.Method == Hash:
		width = fixedBytes
	case x.Method == Trigram:
		width *= trigramBytes
	}
	return pageBytes + rows*(entryBytes+width)*100/fillPercent
}
