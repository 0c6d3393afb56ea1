package catalog

import (
	"fmt"
	"strconv"
	"time"

	"github.com/mooring-dev/mooring/agent/database/reply"
)

// MySQL reads the catalog of MySQL and MariaDB. It sees the tables on which the account has any privilege.
type MySQL struct{ reply.Querier }

// MariaDB opens every table unless a query compares the schema and the name with one constant each.
const (
	mysqlFind = `/* mooring */ SELECT TABLE_SCHEMA, TABLE_NAME FROM information_schema.TABLES
WHERE TABLE_NAME IN (%s) ORDER BY 1, 2 LIMIT %d`
	mysqlSize = `/* mooring */ SELECT TABLE_ROWS, DATA_LENGTH, INDEX_LENGTH FROM information_schema.TABLES
WHERE TABLE_SCHEMA = ? AND TABLE_NAME = ? AND TABLE_TYPE IN ('BASE TABLE', 'SYSTEM VERSIONED')`
	mysqlColumns = `/* mooring */ SELECT COLUMN_NAME, DATA_TYPE FROM information_schema.COLUMNS
WHERE TABLE_SCHEMA = ? AND TABLE_NAME = ? ORDER BY ORDINAL_POSITION`
	mysqlKeys = `/* mooring */ SELECT INDEX_NAME, COLUMN_NAME, NON_UNIQUE, INDEX_TYPE, COLLATION
FROM information_schema.STATISTICS WHERE TABLE_SCHEMA = ? AND TABLE_NAME = ? ORDER BY INDEX_NAME, SEQ_IN_INDEX`
	mysqlAnalyzed = `/* mooring */ SELECT UNIX_TIMESTAMP(last_update) FROM mysql.innodb_table_stats
WHERE database_name = ? AND table_name = ?`
)

var mysqlClasses = map[string]Class{
	"tinyint": Flag, "bit": Flag, "enum": Flag, "set": Flag, "char": Text, "varchar": Text, "binary": Text, "varbinary": Text,
	"tinytext": LongText, "text": LongText, "mediumtext": LongText, "longtext": LongText,
	"tinyblob": LongText, "blob": LongText, "mediumblob": LongText, "longblob": LongText,
	"json": Unordered, "geometry": Unordered, "point": Unordered, "polygon": Unordered, "vector": Unordered,
}

// Find implements Reader.
func (m MySQL) Find(names []string) ([]Name, error) {
	if len(names) == 0 {
		return nil, nil
	}
	query := fmt.Sprintf(mysqlFind, placeholders(len(names)), maxFound)
	return reply.Query[Name](m, append([]string{query}, names...)...)
}

// Table implements Reader.
func (m MySQL) Table(name Name) (*Table, error) {
	t, err := m.definition(name)
	if t == nil {
		return nil, err
	}

	t, err = m.WithLengths(t)
	if err != nil {
		return nil, err
	}
	if err := m.readLimits(t); err != nil {
		return nil, err
	}

	analyzed, err := queryIfGranted[string](m, Name{"mysql", "innodb_table_stats"}, mysqlAnalyzed, name.Schema, name.Table)
	if len(analyzed) > 0 {
		t.Analyzed = timeOf(analyzed[0])
	}
	return t, err
}

// definition reads all that is in information_schema.
func (m MySQL) definition(name Name) (*Table, error) {
	type sizeRow struct {
		Rows       string
		DataBytes  string
		IndexBytes string
	}
	sizes, err := reply.Query[sizeRow](m, mysqlSize, name.Schema, name.Table)
	if len(sizes) == 0 {
		return nil, err
	}
	t := &Table{
		Name:       name,
		Rows:       countOf(sizes[0].Rows),
		Modified:   Unknown,
		DataBytes:  max(0, countOf(sizes[0].DataBytes)),
		IndexBytes: max(0, countOf(sizes[0].IndexBytes)),
	}

	type columnRow struct {
		Name string
		Type string
	}
	columns, err := reply.Query[columnRow](m, mysqlColumns, name.Schema, name.Table)
	if err != nil {
		return nil, err
	}
	for _, column := range columns {
		t.Columns = append(t.Columns, Column{Name: column.Name, Class: mysqlClasses[column.Type], Type: column.Type})
	}

	type keyRow struct {
		Index     string
		Column    string
		NonUnique bool
		Method    string
		Order     string
	}
	keys, err := reply.Query[keyRow](m, mysqlKeys, name.Schema, name.Table)
	if err != nil {
		return nil, err
	}
	for i, row := range keys {
		if i == 0 || row.Index != keys[i-1].Index {
			t.Indexes = append(t.Indexes, Index{
				Name:    row.Index,
				Primary: row.Index == "PRIMARY",
				Unique:  !row.NonUnique,
				Ordered: row.Method == "BTREE",
				Hash:    row.Method == "HASH",
			})
		}
		key := Key{Column: row.Column, Descending: row.Order == "D", Pattern: true}
		if _, known := t.Column(row.Column); !known {
			key = Key{Expression: "an expression"}
		}
		last := &t.Indexes[len(t.Indexes)-1]
		last.Keys = append(last.Keys, key)
	}
	return t, nil
}

// queryIfGranted runs a query only if the account can see its table, because a denial counts as an error of the instance.
func queryIfGranted[T any](q reply.Querier, table Name, words ...string) ([]T, error) {
	columns, err := q.Ask(mysqlColumns, table.Schema, table.Table)
	if err != nil || columns.Len() == 0 {
		return nil, err
	}
	return reply.Query[T](q, words...)
}

func countOf(text string) int64 {
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return Unknown
	}
	return n
}

func timeOf(unixSeconds string) time.Time {
	if n := countOf(unixSeconds); n > 0 {
		return time.Unix(n, 0)
	}
	return time.Time{}
}
