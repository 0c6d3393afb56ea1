package indexadvice

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/catalog"
	"github.com/mooring-dev/mooring/agent/sql/indexddl"
)

// Dialect selects what can be indexed, and the syntax of DDL.
type Dialect uint8

// The dialects.
const (
	Postgres Dialect = iota
	MySQL
	TiDB
	MariaDB
)

// DialectOf returns that of an engine with plans.
func DialectOf(e state.Engine) Dialect {
	switch e {
	case state.PostgreSQL:
		return Postgres
	case state.TiDB:
		return TiDB
	case state.MariaDB:
		return MariaDB
	}
	return MySQL
}

func (d Dialect) isInnoDB() bool { return d == MySQL || d == MariaDB }

func (d Dialect) server() indexddl.Server {
	engines := [...]state.Engine{Postgres: state.PostgreSQL, MySQL: state.MySQL, TiDB: state.TiDB, MariaDB: state.MariaDB}
	return indexddl.Server{Engine: engines[d]}
}

// Create returns the requests that create an index, in order.
func (d Dialect) Create(x Index) []string { return d.server().Create(d.Describe(x)) }

// Drop returns the request that undoes Create.
func (d Dialect) Drop(x Index) string { return d.server().Drop(d.Describe(x)) }

// Definition returns the part of CREATE INDEX that follows ON.
func (d Dialect) Definition(x Index) string { return d.server().Definition(d.Describe(x)) }

var accessMethods = map[Method]string{Hash: "hash", Radix: "spgist", Trigram: "gin", Containment: "gin"}

// Describe returns the parts of an index in SQL.
func (d Dialect) Describe(x Index) indexddl.Index {
	described := indexddl.Index{
		Schema: x.Table.Schema,
		Table:  x.Table.Table,
		Method: accessMethods[x.Method],
	}
	for _, k := range x.Keys {
		described.Keys = append(described.Keys, d.keySQL(x, k))
	}

	parts := slices.Clone(described.Keys)
	if x.Method != BTree {
		parts = append(parts, described.Method)
	}
	if x.OnlyNulls {
		described.Where = described.Keys[0] + " IS NULL"
		parts = append(parts, "null")
	}
	described.Name = indexddl.Name(described.Table, parts...)

	for _, p := range x.Table.Partitions {
		described.Partitions = append(described.Partitions, indexddl.Partition{
			Schema:      p.Schema,
			Table:       p.Table,
			Level:       p.Level,
			Partitioned: p.Partitioned,
			Index:       x.attachable(p, described),
		})
	}
	return described
}

// attachable returns the name of an index of a partition that can become part of the described one, or "".
func (x Index) attachable(p catalog.Table, described indexddl.Index) string {
	sameKey := func(a, b catalog.Key) bool { return sameColumn(a, b) && a.Order() == b.Order() && !b.Pattern }

	var name string
	for _, other := range p.Indexes {
		if other.Attached == described.Name {
			return other.Name
		}

		usable := other.Plain && other.Attached == "" && !other.Invalid && other.Method == cmp.Or(described.Method, "btree")
		if usable && described.Where == "" && x.Method != Containment && slices.EqualFunc(other.Keys, x.Keys, sameKey) {
			name = other.Name
		}
	}
	return name
}

func (d Dialect) keySQL(x Index, k catalog.Key) string {
	column, _ := x.Table.Column(k.Column)
	text := d.server().Quote(k.Column)
	if k.Function != "" {
		text = k.Function + "(" + text + ")"
	}
	if k.Prefix > 0 {
		text += "(" + strconv.Itoa(k.Prefix) + ")"
	}

	switch {
	case x.Method == Trigram:
		text += " " + d.server().Quote(x.Table.TrigramSchema) + ".gin_trgm_ops"
	case x.Method == Containment && column.Type == "jsonb": // it stores hashes, so that no value is too long
		text += " jsonb_path_ops"
	case x.Method != BTree, !k.Pattern, d != Postgres:
	case column.Type == "bpchar" && k.Function == "":
		text += " bpchar_pattern_ops"
	default:
		text += " text_pattern_ops"
	}
	return text + k.Order()
}
