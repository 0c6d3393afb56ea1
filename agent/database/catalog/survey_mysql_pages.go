package catalog

import (
	"fmt"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// openCost is the memory in bytes that stays in a server's caches once it has described a table. A table that the
// application has opened counts too, because the account cannot list those.
type openCost struct{ table, column, partition, partitionColumn int64 }

var (
	// handlerCost was measured on MariaDB 10.11, which opens a table as it does for a statement. So does MySQL 5.7.
	handlerCost = openCost{table: 24 << 10, column: 2560, partition: 16 << 10, partitionColumn: 512}
	// dictionaryCost was measured on MySQL 8.4, which loads only the definition.
	dictionaryCost = openCost{table: 12 << 10, column: 768, partition: 12 << 10, partitionColumn: 512}
)

func (c openCost) of(columns, partitions int64) int64 {
	return c.table + columns*c.column + partitions*(c.partition+columns*c.partitionColumn)
}

// MariaDB opens the tables of a page even to count their partitions. Pages therefore start small and double, as long as
// they would fit with tables like the largest of the last page.
const (
	firstPage = 4
	maxPage   = 100
)

const (
	// An open table has several buffers for a row, so a long string counts as several columns.
	mysqlPageColumns = `SELECT TABLE_NAME, COUNT(*)
+ SUM(IF(DATA_TYPE IN ('char', 'varchar', 'binary', 'varbinary'), CHARACTER_OCTET_LENGTH, 0)) DIV 512
FROM information_schema.COLUMNS` + mysqlPage + ` GROUP BY 1`
	mysqlPagePartitions = `SELECT TABLE_NAME, COUNT(PARTITION_NAME) FROM information_schema.PARTITIONS` + mysqlPage + ` GROUP BY 1`
)

// choosePage sets the page to the first names that fit into the remaining memory. It fails if none does.
func (t *mysqlTables) choosePage(names []string) error {
	if t.Engine == state.TiDB { // it opens no tables
		t.names = names[:min(len(names), maxPage)]
		return nil
	}

	t.names = names[:min(len(names), t.pageSize)]
	columns, err := t.countInPage(mysqlPageColumns)
	if err != nil {
		return err
	}
	partitions, err := t.countInPage(mysqlPagePartitions)
	if err != nil {
		return err
	}

	cost := handlerCost
	if t.Engine == state.MySQL && AtLeast(t.Version, 8) {
		cost = dictionaryCost
	}
	largest := cost.table
	for i, name := range t.names {
		bytes := cost.of(columns[name], partitions[name])
		largest = max(largest, bytes)
		if bytes > t.memory {
			t.names = t.names[:i]
			break
		}
		t.memory -= bytes
	}
	if len(t.names) == 0 {
		return cutBy(
			fmt.Sprintf("opening more than %d tables would exceed Mooring's share of the server's memory, so the rest was cut",
				len(t.Tables)),
			"raise the container's memory limit, or review the rest with the server's own tools and exempt the check",
		)
	}
	t.pageSize = int(max(1, min(int64(2*t.pageSize), maxPage, t.memory/largest)))
	return nil
}

// countInPage returns a count for each table of the page.
func (t *mysqlTables) countInPage(query string) (map[string]int64, error) {
	const maxCount = 1 << 20 // it keeps products from overflowing
	type countRow struct {
		Table string
		Count string
	}
	rows, err := queryPage[countRow](t, query)
	counts := map[string]int64{}
	for _, row := range rows {
		counts[row.Table] = min(max(0, countOf(row.Count)), maxCount)
	}
	return counts, err
}
