package indexadvice

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/catalog"
	"github.com/mooring-dev/mooring/agent/sql/sqlshape"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
)

// Dialect selects the syntax of DDL and what can be indexed.
type Dialect uint8

// The dialects. MySQL includes MariaDB.
const (
	Postgres Dialect = iota
	MySQL
	TiDB
)

// Index is a proposed index.
type Index struct {
	Table *catalog.Table
	Keys  []catalog.Key
	// equal is the number of leading keys that are compared for equality, so that their order does not matter.
	equal int
}

func (d Dialect) quote(parts ...string) string {
	if d == Postgres {
		return sqlshape.Quote(sqltext.PostgreSQL, parts...)
	}
	return sqlshape.Quote(sqltext.MySQL, parts...)
}

func (d Dialect) indexes(c catalog.Column, function string) bool {
	return c.Class != catalog.Unordered && (function == "" || d == Postgres)
}

func (d Dialect) index(t *catalog.Table, keys []catalog.Key, equal int) Index {
	// InnoDB ends each index with the primary key.
	if primary := t.PrimaryKey(); d == MySQL && len(primary) == 1 && len(keys) > 1 {
		if last := keys[len(keys)-1]; sameColumn(last, primary[0]) && !last.Descending {
			keys = keys[:len(keys)-1]
		}
	}
	return Index{t, keys, min(equal, len(keys))}
}

func (x Index) sameKeys(other Index) bool { return slices.Equal(x.Keys, other.Keys) }

func (x Index) equals(other Index) bool { return x.Table.Name == other.Table.Name && x.sameKeys(other) }

func (x Index) isSibling(other Index) bool {
	return x.Table.Name == other.Table.Name || x.Table.Parent != "" && x.Table.Parent == other.Table.Parent
}

// existing returns an index of the table that does the same job, or nil. It can be invalid or hidden.
func (x Index) existing() *catalog.Index {
	for i := range x.Table.Indexes {
		other := &x.Table.Indexes[i]
		if other.Partial {
			continue
		}
		findsOneRow := other.Unique && containsAll(x.Keys[:x.equal], other.Keys)
		if findsOneRow || (other.Ordered || other.Hash && x.equal == len(x.Keys)) && x.isServedBy(other.Keys) {
			return other
		}
	}
	return nil
}

// isServedBy reports whether an index with the given keys makes x unnecessary.
func (x Index) isServedBy(keys []catalog.Key) bool {
	if len(keys) < len(x.Keys) || !containsAll(keys[:x.equal], x.Keys[:x.equal]) {
		return false
	}
	for i := x.equal; i < len(x.Keys); i++ {
		reversed := keys[x.equal].Descending != x.Keys[x.equal].Descending
		wanted, is := x.Keys[i], keys[i]
		if !sameColumn(wanted, is) || wanted.Pattern && !is.Pattern || (wanted.Descending != is.Descending) != reversed {
			return false
		}
	}
	return true
}

func containsAll(keys, wanted []catalog.Key) bool {
	return len(appendNew(keys, wanted...)) == len(keys)
}

// Columns returns the columns of the keys.
func (x Index) Columns() (columns []string) {
	for _, k := range x.Keys {
		columns = append(columns, k.Column)
	}
	return columns
}

// name differs from those of the table's indexes.
func (x Index) name() string {
	const maxStem = 56 // of 64 characters
	stem := state.Truncate(x.Table.Table+"_"+strings.Join(x.Columns(), "_"), maxStem, "") + "_idx"
	name := stem
	taken := func(other catalog.Index) bool { return strings.EqualFold(other.Name, name) }
	for n := 1; slices.ContainsFunc(x.Table.Indexes, taken); n++ {
		name = fmt.Sprint(stem, n)
	}
	return name
}

// Definition returns the table and the keys as they follow ON.
func (d Dialect) Definition(x Index) string { return d.table(x) + " " + d.keys(x) }

func (d Dialect) table(x Index) string { return d.quote(x.Table.Schema, x.Table.Table) }

func (d Dialect) keys(x Index) string {
	// prefixLength fits InnoDB's oldest limit of 767 bytes.
	const prefixLength = "(191)"
	var parts []string
	for _, k := range x.Keys {
		part := d.quote(k.Column)
		if k.Function != "" {
			part = k.Function + "(" + part + ")"
		}
		if column, _ := x.Table.Column(k.Column); column.Class == catalog.LongText {
			part += prefixLength
		}
		if k.Pattern {
			part += " text_pattern_ops"
		}
		if k.Descending {
			part += " DESC"
		}
		parts = append(parts, part)
	}
	return "(" + strings.Join(parts, ", ") + ")"
}

// DDL returns the statement that creates an index while writes continue. That of MySQL fails if it cannot.
func (d Dialect) DDL(x Index) string {
	switch d {
	case Postgres: // without a name, a second run would create a second index
		return "CREATE INDEX CONCURRENTLY " + d.quote(x.name()) + " ON " + d.Definition(x) + ";"
	case MySQL:
		return "ALTER TABLE " + d.table(x) + " ADD INDEX " + d.quote(x.name()) + " " + d.keys(x) + ", ALGORITHM=INPLACE, LOCK=NONE;"
	}
	return "CREATE INDEX " + d.quote(x.name()) + " ON " + d.Definition(x) + ";"
}
