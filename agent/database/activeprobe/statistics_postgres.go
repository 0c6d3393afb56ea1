package activeprobe

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/sql/sqltext"
)

const (
	// The setting exists only if the library is loaded.
	postgresTotals = `/* mooring */ SELECT sum(blks_hit + blks_read) AS blocks, sum(temp_bytes) AS temp_bytes,
pg_has_role('pg_read_all_stats', 'usage') AS allowed, (SELECT extnamespace::regnamespace FROM pg_extension
WHERE extname = 'pg_stat_statements' AND current_setting('pg_stat_statements.max', true) IS NOT NULL) AS schema,
current_setting('compute_query_id', true) AS query_ids FROM pg_stat_database`
	postgresTables = `/* mooring */ SELECT relid AS id, relname, seq_scan AS scans, seq_tup_read AS scanned,
coalesce(idx_scan, 0) AS index_scans FROM pg_stat_user_tables
WHERE relname = ANY (string_to_array($1, ',')::name[]) ORDER BY seq_tup_read DESC LIMIT 100`
	// The view pg_stat_statements loads all texts into memory, whatever its filter. Its function can omit them, so the
	// identifiers come from the sessions. A text with several statements has the identifier of only one.
	postgresQueryIDs = `/* mooring */ SELECT DISTINCT ON (query_id) query_id AS id, left(query, %d) AS text
FROM pg_stat_get_activity(NULL) WHERE query_id <> 0 AND pid <> pg_backend_pid() AND query ~* $1 AND query !~ ';\s*\S'
AND octet_length(query) < pg_size_bytes(current_setting('track_activity_query_size')) - 4 LIMIT %d`
	postgresStatements = `/* mooring */ SELECT queryid AS id, sum(calls) AS calls, sum(rows) AS returned,
sum(shared_blks_hit + shared_blks_read + local_blks_hit + local_blks_read) AS blocks,
sum(temp_blks_written) * current_setting('block_size')::int AS temp_bytes
FROM %s.pg_stat_statements(false) WHERE queryid::text = ANY (string_to_array($1, ',')) GROUP BY queryid`

	// A session shows only its latest statement, so one reading samples the sessions several times.
	queryIDSamples = 10
	queryIDPause   = 20 * time.Millisecond
)

func (s *postgres) readStatistics(into *statistics, texts []string) error {
	totals, err := s.query(postgresTotals)
	if len(totals) == 0 {
		return err
	}

	into.add(ofServer, "", totals[0])
	var tables []string
	for _, text := range texts {
		tables = append(tables, sqltext.Tables(text)...)
	}

	rows, err := s.query(postgresTables, []byte(strings.Join(tables, ",")))
	for _, row := range rows {
		into.add(ofTable, row["relname"], row)
	}

	switch schema := totals[0]["schema"]; { // the server has quoted it
	case err != nil:
	case totals[0]["query_ids"] == "":
		into.unavailable = "before PostgreSQL 14, the server would have to load the texts of all statements"
	case schema == "":
		into.unavailable = "add pg_stat_statements to shared_preload_libraries, and create the extension in the probe's database"
	case totals[0]["allowed"] != "t":
		into.unavailable = "grant pg_read_all_stats to the probe's account"
	case time.Since(into.time) > timeout: // one more slow query would make the server appear to hang
		into.unavailable = "the server answers too slowly"
	default:
		err = s.readStatements(into, schema, texts)
	}
	return err
}

func (s *postgres) readStatements(into *statistics, schema string, texts []string) error {
	into.sampled = true
	names, err := s.findQueryIDs(into, texts)
	if len(names) == 0 {
		return err
	}

	var ids []string
	for key := range names {
		ids = append(ids, strings.TrimPrefix(key, entryKey(ofStatement, "")))
	}

	rows, err := s.query(fmt.Sprintf(postgresStatements, schema), []byte(strings.Join(ids, ",")))
	for _, row := range rows {
		into.add(ofStatement, names[entryKey(ofStatement, row["id"])], row)
	}
	return err
}

// findQueryIDs returns the names of the statements that were seen so far, by the keys of their entries.
func (s *postgres) findQueryIDs(into *statistics, texts []string) (map[string]string, error) {
	seen := statistics{entries: map[string]counted{}}
	for key, name := range into.known {
		seen.entries[key] = counted{scope: ofStatement, name: name}
	}
	query := fmt.Sprintf(postgresQueryIDs, maxEntryText, maxEntries)
	pattern := []byte(sqltext.SearchPattern(texts))
	isMissing := func(text string) bool { return len(seen.selectFor(text).entries) == 0 }
	for sample := 1; ; sample++ {
		rows, err := s.query(query, pattern)
		if err != nil {
			return nil, err
		}
		seen.addStatements(sqltext.PostgreSQL, rows)
		if sample == queryIDSamples || time.Since(into.time) > timeout/4 || !slices.ContainsFunc(texts, isMissing) {
			break
		}
		time.Sleep(queryIDPause)
		into.paused += queryIDPause
	}

	return seen.statements(), nil
}
