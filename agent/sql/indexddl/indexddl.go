// Package indexddl writes the statements that create and drop an index.
//
// Each statement lets writes continue, and does nothing if it has run before. One that needs a lock for a moment fails
// if it cannot get it soon. The caller chooses keys that the server accepts for all values of their columns.
package indexddl

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"regexp"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/sql/sqlshape"
)

// Server selects the syntax.
type Server struct {
	Engine state.Engine
}

// Index is an index that exists or is proposed.
type Index struct {
	Schema string
	Table  string
	Name   string
	// Keys are SQL, with their quotes, prefix lengths, operator classes and directions.
	Keys []string
	// Method is an access method of PostgreSQL, or "" for a B-tree.
	Method string
	// Where is the condition of a partial index, or "".
	Where string
	// Partitions lists all tables below a partitioned table of PostgreSQL, each after its parent.
	Partitions []Partition
}

// Partition is a partition of PostgreSQL.
type Partition struct {
	Schema string
	Table  string
	// Level is 1 for a partition of the index's table. Its parent is the last one before it with a lower level.
	Level int
	// Partitioned is true if it has partitions instead of rows.
	Partitioned bool
	// Index names an index with the same definition that the partition already has, or is "".
	Index string
}

var nameWord = regexp.MustCompile(`[\p{L}\p{N}_]+`)

// Name returns the name for an index with some keys and other parts of its definition. It ends with a checksum,
// because IF NOT EXISTS would skip the index if a different one had the same name.
func Name(table string, keys ...string) string {
	const maxStem = 52 // of PostgreSQL's 63 bytes
	definition := table + "\x00" + strings.Join(keys, "\x00")
	stem := strings.Join(nameWord.FindAllString(definition, -1), "_")

	// MySQL allows no character beyond the Basic Multilingual Plane in a name.
	stem = strings.Map(func(r rune) rune {
		if r > 0xffff {
			return -1
		}
		return r
	}, stem)

	stem = strings.TrimRight(state.Truncate(stem, maxStem, ""), "_")
	return fmt.Sprintf("%s_%06x_idx", stem, crc32.ChecksumIEEE([]byte(definition))>>8)
}

// Quote returns the parts of a name as one qualified identifier.
func (s Server) Quote(parts ...string) string {
	return sqlshape.Quote(sqlshape.DialectOf(s.Engine), parts...)
}

// Definition returns the part of CREATE INDEX that follows ON.
func (s Server) Definition(x Index) string {
	text := s.Quote(x.Schema, x.Table)
	if x.Method != "" {
		text += " USING " + x.Method
	}

	text += " " + keyList(x)
	if x.Where != "" {
		text += " WHERE " + x.Where
	}
	return text
}

func keyList(x Index) string { return "(" + strings.Join(x.Keys, ", ") + ")" }

// Create returns the requests that create an index, in order. Only a partitioned table of PostgreSQL needs several.
// PostgreSQL rejects them inside a transaction, and therefore also if a client sends them as one text.
func (s Server) Create(x Index) []string {
	switch {
	case len(x.Partitions) > 0:
		return s.createPartitioned(x)
	case s.Engine == state.PostgreSQL:
		return []string{"CREATE INDEX CONCURRENTLY IF NOT EXISTS " + s.Quote(x.Name) + " ON " + s.Definition(x) + ";"}
	case s.Engine == state.TiDB:
		return []string{"CREATE INDEX IF NOT EXISTS " + s.Quote(x.Name) + " ON " + s.Definition(x) + ";"}
	case s.Engine == state.MariaDB:
		return []string{s.alter(x, "ADD INDEX IF NOT EXISTS "+s.Quote(x.Name)+" "+keyList(x)) + ";"}
	}
	return []string{s.guard("NOT EXISTS", x, s.alter(x, "ADD INDEX "+s.Quote(x.Name)+" "+keyList(x)))}
}

// createPartitioned builds the index of each partition by itself, because CONCURRENTLY does not work on their parent.
// The parent's index becomes valid when all are attached.
func (s Server) createPartitioned(x Index) []string {
	onlyParent := func(x Index) string {
		return s.WithLockTimeout("CREATE INDEX IF NOT EXISTS " + s.Quote(x.Name) + " ON ONLY " + s.Definition(x) + ";")
	}
	statements := []string{onlyParent(x)}

	ancestors := []Index{x}
	for _, p := range x.Partitions {
		own := x
		own.Schema = p.Schema
		own.Table = p.Table
		own.Name = cmp.Or(p.Index, Name(p.Table, append([]string{x.Method, x.Where}, x.Keys...)...))
		own.Partitions = nil

		switch {
		case p.Index != "":
		case p.Partitioned:
			statements = append(statements, onlyParent(own))
		default:
			statements = append(statements, s.Create(own)...)
		}

		ancestors = ancestors[:min(len(ancestors), max(1, p.Level))]
		parent := ancestors[len(ancestors)-1]
		attach := "ALTER INDEX " + s.Quote(parent.Schema, parent.Name) + " ATTACH PARTITION " + s.Quote(own.Schema, own.Name) + ";"
		statements = append(statements, s.WithLockTimeout(attach))
		ancestors = append(ancestors, own)
	}
	return statements
}

// Drop returns the request that drops an index. For a partitioned table, it briefly locks all partitions.
func (s Server) Drop(x Index) string {
	switch {
	case len(x.Partitions) > 0:
		return s.WithLockTimeout("DROP INDEX IF EXISTS " + s.Quote(x.Schema, x.Name) + ";")
	case s.Engine == state.PostgreSQL:
		return "DROP INDEX CONCURRENTLY IF EXISTS " + s.Quote(x.Schema, x.Name) + ";"
	case s.Engine == state.TiDB:
		return "DROP INDEX IF EXISTS " + s.Quote(x.Name) + " ON " + s.Quote(x.Schema, x.Table) + ";"
	case s.Engine == state.MariaDB:
		return s.alter(x, "DROP INDEX IF EXISTS "+s.Quote(x.Name)) + ";"
	}
	return s.IfExists(x, s.alter(x, "DROP INDEX "+s.Quote(x.Name)))
}

// alter returns a statement that fails if the server would have to block writes.
func (s Server) alter(x Index, change string) string {
	return s.alterTable(x) + " " + change + ", ALGORITHM=INPLACE, LOCK=NONE"
}

// alterTable has MariaDB's short form of WithLockTimeout.
func (s Server) alterTable(x Index) string {
	text := "ALTER TABLE " + s.Quote(x.Schema, x.Table)
	if s.Engine == state.MariaDB {
		text += " WAIT " + lockSeconds
	}
	return text
}

const lockSeconds = "2"

// WithLockTimeout makes SQL statements fail instead of waiting long for a table's lock. While they wait behind an open
// transaction, all other statements on the table wait behind them, even if the DDL is online.
func (s Server) WithLockTimeout(statements string) string {
	if s.Engine == state.PostgreSQL {
		return "BEGIN; SET LOCAL lock_timeout = '" + lockSeconds + "s'; " + statements + " COMMIT;"
	}
	return "SET SESSION lock_wait_timeout = " + lockSeconds + "; " + statements + " SET SESSION lock_wait_timeout = DEFAULT;"
}

// IfExists returns a request for MySQL or MariaDB that runs a statement only if the index exists.
func (s Server) IfExists(x Index, statement string) string { return s.guard("EXISTS", x, statement) }

// guard stands in for IF EXISTS and IF NOT EXISTS, which MySQL lacks for indexes.
func (s Server) guard(test string, x Index, statement string) string {
	const request = "SET @ddl = IF(%s (SELECT 1 FROM information_schema.STATISTICS " +
		"WHERE TABLE_SCHEMA = %s AND TABLE_NAME = %s AND INDEX_NAME = %s), %s, 'DO 0'); PREPARE ddl FROM @ddl; EXECUTE ddl;"
	statement = strings.TrimSuffix(statement, ";")
	return s.WithLockTimeout(fmt.Sprintf(request, test, literal(x.Schema), literal(x.Table), literal(x.Name), literal(statement)))
}

// literal returns a string of MySQL that has the same value with and without NO_BACKSLASH_ESCAPES.
func literal(text string) string {
	if strings.Contains(text, `\`) {
		return fmt.Sprintf("_utf8mb4 X'%x'", text)
	}
	return "'" + strings.ReplaceAll(text, "'", "''") + "'"
}
