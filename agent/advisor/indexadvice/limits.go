package indexadvice

import (
	"cmp"
	"slices"

	"github.com/mooring-dev/mooring/agent/database/catalog"
)

const (
	// postgresKeyBytes is what an entry of a B-tree can hold (BTMaxItemSize in nbtree.h), less its headers and padding.
	postgresKeyBytes = 2640
	// indexedBytes stands for a string without a limit that is already in a B-tree, which rejects longer ones.
	indexedBytes = 2500
	// mysqlKeyBytes is the default limit of InnoDB and TiDB.
	mysqlKeyBytes = 3072
	// longPrefix fits InnoDB's oldest limit of 767 bytes.
	longPrefix = 191
	// shortPrefix is the least that is worth indexing.
	shortPrefix = 16
	// fixedBytes is enough for a number or a time.
	fixedBytes = 8
	// maxCharacterBytes is that of UTF-8.
	maxCharacterBytes = 4
)

// BTree returns an index on some keys, with the prefixes that MySQL needs. It returns false if the server would reject
// the index, or a later write of a value that the columns allow.
func (d Dialect) BTree(t *catalog.Table, keys []catalog.Key, equal int) (Index, bool) {
	// InnoDB ends each index with the primary key.
	if primary := t.PrimaryKey(); d.isInnoDB() && len(primary) == 1 && len(keys) > 1 {
		if last := keys[len(keys)-1]; sameColumn(last, primary[0]) && !last.Descending {
			keys = keys[:len(keys)-1]
		}
	}

	x := Index{Table: t, Keys: slices.Clone(keys), Equal: min(equal, len(keys))}
	if len(keys) == 0 || t.BlockingEngine != "" {
		return x, false
	}
	if d == Postgres {
		return x, fitsPostgres(t, keys)
	}

	descending := slices.ContainsFunc(keys, func(k catalog.Key) bool { return k.Descending })
	if descending && (t.IgnoresDescending || d == TiDB) {
		return x, false
	}
	return x, setPrefixes(t, x.Keys)
}

func keyBytes(c catalog.Column) int {
	const maxDecimalBytes = 32
	if c.Type == "decimal" || c.Type == "numeric" {
		return maxDecimalBytes
	}
	return cmp.Or(c.Bytes, fixedBytes)
}

func fitsPostgres(t *catalog.Table, keys []catalog.Key) bool {
	total := 0
	for _, k := range keys {
		column, _ := t.Column(k.Column)
		size := keyBytes(column)
		if size == catalog.Unlimited || size > indexedBytes {
			if !isInBTree(t, column) {
				return false
			}
			size = indexedBytes
		}
		total += size
	}
	return total <= postgresKeyBytes
}

func isInBTree(t *catalog.Table, c catalog.Column) bool {
	return slices.ContainsFunc(t.Indexes, func(x catalog.Index) bool {
		hasColumn := slices.ContainsFunc(x.Keys, func(k catalog.Key) bool { return k.Column == c.Name })
		return hasColumn && x.Ordered && !x.Partial && !x.Invalid
	})
}

// setPrefixes shortens the longest keys until all fit.
func setPrefixes(t *catalog.Table, keys []catalog.Key) bool {
	maxBytes := cmp.Or(t.MaxKeyBytes, mysqlKeyBytes)
	maxPart := min(maxBytes, cmp.Or(t.MaxPartBytes, maxBytes))

	// The first attempt keeps each string whole that the server can index whole.
	for attempt, prefix := range []int{longPrefix, longPrefix, longPrefix / 2, longPrefix / 4, shortPrefix} {
		total := 0
		for i, k := range keys {
			column, _ := t.Column(k.Column)
			size := keyBytes(column)
			keys[i].Prefix = 0

			isLong := size > maxPart || attempt > 0 && column.Characters > prefix
			switch {
			case column.Class == catalog.LongText:
				keys[i].Prefix = min(prefix, cmp.Or(column.Bytes/maxCharacterBytes, prefix)) // TINYTEXT has 255 bytes
				size = keys[i].Prefix * maxCharacterBytes
			case column.Class == catalog.Text && isLong:
				keys[i].Prefix = prefix
				size = prefix * size / max(1, column.Characters)
			}
			total += size
		}

		if total <= maxBytes {
			return true
		}
	}
	return false
}
