package catalog

import (
	"fmt"
	"strconv"
	"time"
)

// MySQL reads the catalog of MySQL and MariaDB. It sees the tables on which the account has any privilege.
type MySQL struct{ Querier }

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
	"tinyint": Flag, "bit": Flag, "enum": Flag, "set": Flag, "char": Text, "varchar": Text,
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
	rows, err := m.Ask(append([]string{query}, names...)...)
	return namesOf(rows), err
}

// Table implements Reader.
func (m MySQL) Table(name Name) (*Table, error) {
	t, err := m.definition(name)
	if t == nil {
		return nil, err
	}
	rows, err := m.askIfGranted(Name{"mysql", "innodb_table_stats"}, mysqlAnalyzed, name.Schema, name.Table)
	if len(rows) > 0 {
		t.Analyzed = timeOf(rows[0][0])
	}
	return t, err
}

// definition reads all that is in information_schema.
func (m MySQL) definition(name Name) (*Table, error) {
	rows, err := m.Ask(mysqlSize, name.Schema, name.Table)
	if len(rows) == 0 {
		return nil, err
	}
	size := rows[0]
	t := &Table{
		Name: name, Rows: countOf(size[0]), Modified: Unknown,
		DataBytes: max(0, countOf(size[1])), IndexBytes: max(0, countOf(size[2])),
	}

	rows, err = m.Ask(mysqlColumns, name.Schema, name.Table)
	if err != nil {
		return nil, err
	}

	for _, row := range rows {
		t.Columns = append(t.Columns, Column{row[0], mysqlClasses[row[1]]})
	}

	rows, err = m.Ask(mysqlKeys, name.Schema, name.Table)
	if err != nil {
		return nil, err
	}

	for i, row := range rows {
		index, column, nonUnique, method, order := row[0], row[1], row[2], row[3], row[4]
		if i == 0 || index != rows[i-1][0] {
			t.Indexes = append(t.Indexes, Index{
				Name: index, Primary: index == "PRIMARY", Unique: nonUnique == "0", Ordered: method == "BTREE", Hash: method == "HASH",
			})
		}
		key := Key{Column: column, Descending: order == "D", Pattern: true}
		if _, known := t.Column(column); !known {
			key = Key{Expression: "an expression"}
		}
		last := &t.Indexes[len(t.Indexes)-1]
		last.Keys = append(last.Keys, key)
	}
	return t, nil
}

// askIfGranted runs a query only if the account can see its table, because a denial counts as an error of the instance.
func (m MySQL) askIfGranted(table Name, words ...string) ([][]string, error) {
	if rows, err := m.Ask(mysqlColumns, table.Schema, table.Table); len(rows) == 0 {
		return nil, err
	}
	return m.Ask(words...)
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
