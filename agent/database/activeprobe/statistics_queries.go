package activeprobe

import (
	"time"
	"unicode/utf8"

	"github.com/mooring-dev/mooring/agent/sql/sqltext"
)

// These limits keep an answer below maxReply. maxEntryText is in characters.
const (
	maxEntries   = 100
	maxEntryText = 2400
)

// addStatements adds rows that have a statement in the column "text".
func (s *statistics) addStatements(d sqltext.Dialect, rows []map[string]string) {
	s.truncated = s.truncated || len(rows) >= maxEntries
	for _, row := range rows {
		name := string(sqltext.AppendNormalized(nil, d, []byte(row["text"]), 8*maxEntryText))
		if utf8.RuneCountInString(row["text"]) >= maxEntryText {
			name += sqltext.Omission + row["id"] // it may differ from all others in the part that was not read
		}
		s.add(ofStatement, name, row)
	}
}

const (
	mysqlInstrumented = "/* mooring */ SELECT @@performance_schema AS enabled"
	// QUERY_SAMPLE_TEXT would match more easily, but it has literals.
	mysqlStatements = `/* mooring */ SELECT CONCAT_WS('/', SCHEMA_NAME, DIGEST) AS id, LEFT(DIGEST_TEXT, %d) AS text,
COUNT_STAR AS calls, ` + mysqlAmounts + ` FROM performance_schema.events_statements_summary_by_digest
WHERE LOWER(DIGEST_TEXT) REGEXP '%s' ORDER BY LAST_SEEN DESC LIMIT %d`
	// Digests omit prepared statements. MySQL counts those while they are open, and MariaDB does not by default.
	mysqlPrepared = `/* mooring */ SELECT CONCAT_WS('/', OWNER_THREAD_ID, STATEMENT_ID) AS id, LEFT(SQL_TEXT, %d) AS text,
COUNT_EXECUTE AS calls, ` + mysqlAmounts + ` FROM performance_schema.prepared_statements_instances
WHERE LOWER(SQL_TEXT) REGEXP '%s' ORDER BY SUM_TIMER_EXECUTE DESC LIMIT %d`
	mysqlAmounts = `SUM_ROWS_EXAMINED AS examined, SUM_ROWS_SENT + SUM_ROWS_AFFECTED AS returned,
SUM_NO_INDEX_USED AS scans, SUM_CREATED_TMP_DISK_TABLES AS temp_tables, SUM_SORT_MERGE_PASSES AS merges`
)

func (s *mysqlSession) readStatistics(into *statistics, texts []string) error {
	if rows, err := s.query(mysqlInstrumented); len(rows) == 0 || rows[0]["enabled"] == "0" {
		into.unavailable = "start the server with performance_schema=ON"
		return err
	}

	rows, allowed, err := s.queryIfAllowed(mysqlStatements, maxEntryText, sqltext.SearchPattern(texts), maxEntries)
	if !allowed {
		into.unavailable = "grant SELECT on performance_schema.events_statements_summary_by_digest to the probe's account"
	}

	into.addStatements(sqltext.MySQL, rows)
	if allowed && !s.maria && time.Since(into.time) < timeout {
		rows, _, err = s.queryIfAllowed(mysqlPrepared, maxEntryText, sqltext.SearchPattern(texts), maxEntries)
		into.addStatements(sqltext.MySQL, rows)
	}
	return err
}

func (s *mongodb) readStatistics(into *statistics, _ []string) error {
	into.unavailable = "see docsExamined and planSummary in MongoDB's slow query log"
	rows, err := s.execute(`{"serverStatus": 1, "wiredTiger": 0, "locks": 0, "repl": 0}`,
		"metrics/queryExecutor/scannedObjects", "metrics/queryExecutor/scanned",
		"metrics/queryExecutor/collectionScans/nonTailable", "metrics/query/sort/spillToDisk")
	for _, r := range rows {
		into.add(ofServer, "", map[string]string{"documents": r[0], "keys": r[1], "scans": r[2], "spills": r[3]})
	}
	return withMonitorHint(err)
}
