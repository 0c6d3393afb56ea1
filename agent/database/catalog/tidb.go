package catalog

// TiDB reads the catalog of TiDB. It sees the tables on which the account has SELECT or REFERENCES.
type TiDB struct{ MySQL }

// The snapshot is the timestamp of the last ANALYZE. Its upper 46 bits are milliseconds.
const tidbStatistics = `/* mooring */ SELECT m.count, m.modify_count, (m.snapshot >> 18) DIV 1000 FROM mysql.stats_meta m
JOIN information_schema.TABLES t ON t.TIDB_TABLE_ID = m.table_id WHERE t.TABLE_SCHEMA = ? AND t.TABLE_NAME = ?`

// Table implements Reader.
func (d TiDB) Table(name Name) (*Table, error) {
	t, err := d.definition(name)
	if t == nil {
		return nil, err
	}

	type statisticsRow struct {
		Rows     string
		Modified string
		Analyzed string
	}
	rows, err := queryIfGranted[statisticsRow](d, Name{"mysql", "stats_meta"}, tidbStatistics, name.Schema, name.Table)
	if len(rows) > 0 {
		t.Rows = countOf(rows[0].Rows)
		t.Modified = countOf(rows[0].Modified)
		t.Analyzed = timeOf(rows[0].Analyzed)
	}
	return t, err
}
