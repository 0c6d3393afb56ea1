package indexddl

import (
	"encoding/json"
	"fmt"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// Existing is an index that the user has created.
type Existing struct {
	Schema string
	Table  string
	Name   string
	// Partitioned is true for the index of a partitioned table of PostgreSQL.
	Partitioned bool
}

func (x Existing) index() Index { return Index{Schema: x.Schema, Table: x.Table, Name: x.Name} }

// Remove is Drop for an existing index. MongoDB gets a command of its shell.
func (s Server) Remove(x Existing) string {
	switch {
	case s.Engine == state.MongoDB:
		name := JSON(x.Name)
		return fmt.Sprintf("%s.getIndexes().some(x => x.name == %s) && %[1]s.dropIndex(%[2]s)", Collection(x.Schema, x.Table), name)
	case x.Partitioned:
		return s.WithLockTimeout("DROP INDEX IF EXISTS " + s.Quote(x.Schema, x.Name) + ";")
	}
	return s.Drop(x.index())
}

// SetHidden returns the request after which the optimizer ignores an index, or uses it again. Writes maintain the index
// either way. PostgreSQL has none, and neither have MySQL before 8.0, MariaDB before 10.6 and MongoDB before 4.4.
func (s Server) SetHidden(x Existing, hidden bool) string {
	choose := func(hide, show string) string {
		if hidden {
			return hide
		}
		return show
	}

	table := s.alterTable(x.index())
	switch s.Engine {
	case state.MongoDB:
		return Collection(x.Schema, x.Table) + choose(".hideIndex(", ".unhideIndex(") + JSON(x.Name) + ")"
	case state.MariaDB:
		return table + " ALTER INDEX IF EXISTS " + s.Quote(x.Name) + choose(" IGNORED;", " NOT IGNORED;")
	case state.TiDB:
		return table + " ALTER INDEX " + s.Quote(x.Name) + choose(" INVISIBLE;", " VISIBLE;")
	}
	return s.IfExists(x.index(), table+" ALTER INDEX "+s.Quote(x.Name)+choose(" INVISIBLE", " VISIBLE"))
}

// Recreate returns the request that undoes Remove in an SQL engine. definition is what follows the table in CREATE INDEX.
// For a partitioned table of PostgreSQL, it blocks writes.
func (s Server) Recreate(x Existing, unique bool, definition string) string {
	kind := "INDEX"
	if unique {
		kind = "UNIQUE INDEX"
	}
	name := s.Quote(x.Name)
	onTable := " IF NOT EXISTS " + name + " ON " + s.Quote(x.Schema, x.Table) + " " + definition + ";"

	switch {
	case s.Engine == state.TiDB:
		return "CREATE " + kind + onTable
	case x.Partitioned:
		return s.WithLockTimeout("CREATE " + kind + onTable)
	case s.Engine == state.PostgreSQL:
		return "CREATE " + kind + " CONCURRENTLY" + onTable
	case s.Engine == state.MariaDB:
		return s.alter(x.index(), "ADD "+kind+" IF NOT EXISTS "+name+" "+definition) + ";"
	}
	return s.guard("NOT EXISTS", x.index(), s.alter(x.index(), "ADD "+kind+" "+name+" "+definition))
}

// RecreateInMongoDB is Recreate for MongoDB. Each key is a field of a JSON object.
func RecreateInMongoDB(x Existing, keys []string, unique, sparse bool) string {
	options := `"name": ` + JSON(x.Name)
	if unique {
		options += `, "unique": true`
	}
	if sparse {
		options += `, "sparse": true`
	}
	return fmt.Sprintf("%s.createIndex({%s}, {%s})", Collection(x.Schema, x.Table), strings.Join(keys, ", "), options)
}

// ShowDefinition returns the request that prints the definition of an index.
func (s Server) ShowDefinition(x Existing) string {
	switch s.Engine {
	case state.MongoDB:
		return Collection(x.Schema, x.Table) + ".getIndexes()"
	case state.PostgreSQL:
		name := strings.NewReplacer(`\`, `\\`, "'", "''").Replace(s.Quote(x.Schema, x.Name))
		return "SELECT pg_get_indexdef(to_regclass(E'" + name + "'));"
	}
	return "SHOW CREATE TABLE " + s.Quote(x.Schema, x.Table) + ";"
}

// Collection returns the expression for a collection in MongoDB's shell.
func Collection(database, name string) string {
	return fmt.Sprintf("db.getSiblingDB(%s).getCollection(%s)", JSON(database), JSON(name))
}

// JSON returns a string or a number as a literal of MongoDB's shell.
func JSON(value any) string {
	var b strings.Builder
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	_ = e.Encode(value) // what was decoded from JSON always encodes
	return strings.TrimSpace(b.String())
}
