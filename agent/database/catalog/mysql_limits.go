package catalog

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/database/reply"
)

const (
	mysqlLengths = `/* mooring */ SELECT COLUMN_NAME, CHARACTER_MAXIMUM_LENGTH, CHARACTER_OCTET_LENGTH FROM information_schema.COLUMNS
WHERE TABLE_SCHEMA = ? AND TABLE_NAME = ? AND CHARACTER_OCTET_LENGTH > 0`
	mysqlPrefixes = `/* mooring */ SELECT INDEX_NAME, SEQ_IN_INDEX, SUB_PART FROM information_schema.STATISTICS
WHERE TABLE_SCHEMA = ? AND TABLE_NAME = ? AND SUB_PART > 0`
	mysqlStorage = `/* mooring */ SELECT ENGINE, ROW_FORMAT, VERSION(), @@innodb_page_size FROM information_schema.TABLES
WHERE TABLE_SCHEMA = ? AND TABLE_NAME = ?`
)

// WithLengths returns a copy of a table that has the maximum lengths of its strings.
func (m MySQL) WithLengths(t *Table) (*Table, error) {
	type lengthRow struct {
		Column     string
		Characters int
		Bytes      int
	}
	lengths, err := reply.Query[lengthRow](m, mysqlLengths, t.Schema, t.Table)
	if err != nil {
		return nil, err
	}

	result := *t
	result.Columns = slices.Clone(t.Columns)
	for _, row := range lengths {
		i := slices.IndexFunc(t.Columns, func(c Column) bool { return c.Name == row.Column })
		if i < 0 || t.Columns[i].Class == Flag { // an enumeration is stored as a number
			continue
		}
		result.Columns[i].Characters = row.Characters
		result.Columns[i].Bytes = row.Bytes
	}
	return &result, nil
}

// readLimits adds the prefixes of a table's keys, and what its storage engine allows for a new index.
func (m MySQL) readLimits(t *Table) error {
	type prefixRow struct {
		Index      string
		Position   int
		Characters int
	}
	prefixes, err := reply.Query[prefixRow](m, mysqlPrefixes, t.Schema, t.Table)
	if err != nil {
		return err
	}
	for _, row := range prefixes {
		for _, x := range t.Indexes {
			if x.Name == row.Index && row.Position >= 1 && row.Position <= len(x.Keys) {
				x.Keys[row.Position-1].Prefix = row.Characters
			}
		}
	}

	type storageRow struct {
		Engine    string
		RowFormat string
		Version   string
		PageBytes int
	}
	storage, err := reply.QueryRow[storageRow](m, mysqlStorage, t.Schema, t.Table)
	if err != nil {
		return err
	}

	// These are from the chapter "InnoDB Limits" of MySQL's manual.
	const (
		maxKeyBytes      = 3072
		defaultPageBytes = 16384
		oldPartBytes     = 767
	)
	t.MaxKeyBytes = maxKeyBytes * min(storage.PageBytes, defaultPageBytes) / defaultPageBytes
	if storage.RowFormat == "Compact" || storage.RowFormat == "Redundant" {
		t.MaxPartBytes = oldPartBytes
	}
	if storage.Engine != "InnoDB" {
		t.BlockingEngine = storage.Engine
	}
	t.IgnoresDescending = !hasDescendingKeys(storage.Version)
	return nil
}

// hasDescendingKeys is true from MySQL 8.0 and MariaDB 10.8.
func hasDescendingKeys(version string) bool {
	var major, minor int
	if _, err := fmt.Sscanf(version, "%d.%d", &major, &minor); err != nil {
		return false
	}
	if strings.Contains(version, "MariaDB") {
		return major > 10 || major == 10 && minor >= 8
	}
	return major >= 8
}
