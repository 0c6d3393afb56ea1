package activeprobe

import (
	"errors"
	"net"
	"strconv"

	"github.com/mooring-dev/mooring/agent/sql/sqltext"
)

// tidb is a session with a TiDB server. It reports no role or lag, because every server accepts writes
// and the storage layer replicates the data. It does not embed mysqlSession, whose views TiDB lacks.
type tidb struct{ sql *mysqlSession }

func loginTiDB(conn net.Conn, t Target, l *Login) (session, error) {
	s, err := loginMySQL(conn, t, l)
	if err != nil {
		return nil, err
	}
	return tidb{s.(*mysqlSession)}, nil
}

// Read implements session.
func (s tidb) Read() (reading, error) {
	readOnly, err := s.sql.readOnlyFlag("tidb_super_read_only")
	var f *Failure
	if errors.As(err, &f) && f.Detail == "error 1193" { // no such variable before 5.3.1
		return reading{}, nil
	}
	return reading{readOnly: readOnly}, err
}

// Write implements session.
func (s tidb) Write(id string) error { return s.sql.Write(id) }

// Close implements session.
func (s tidb) Close() { s.sql.Close() }

// execute implements querier.
func (s tidb) execute(words ...string) ([][]string, error) { return s.sql.execute(words...) }

// Despite its name, this view counts only the errors that this server has sent.
const tidbErrors = `/* mooring */ SELECT ERROR_NUMBER AS code, ERROR_COUNT AS n
FROM information_schema.CLIENT_ERRORS_SUMMARY_GLOBAL WHERE ERROR_COUNT > 0`

func (s tidb) readErrors() (map[string]uint64, error) {
	rows, allowed, err := s.sql.queryIfAllowed(tidbErrors)
	if !allowed {
		return nil, err
	}

	counts := map[string]uint64{}
	for _, row := range rows {
		_, badCode := strconv.ParseUint(row["code"], 10, 16)
		if n, err := strconv.ParseUint(row["n"], 10, 64); err == nil && badCode == nil {
			counts[row["code"]] = n
		}
	}
	return counts, nil
}

// The view has a row for each server and plan. Embedded storage reports no keys.
const tidbStatements = `/* mooring */ SELECT LEFT(DIGEST_TEXT, %d) AS text, EXEC_COUNT AS calls,
CONCAT_WS('/', INSTANCE, SUMMARY_BEGIN_TIME, SCHEMA_NAME, DIGEST, PLAN_DIGEST) AS id,
NULLIF(AVG_PROCESSED_KEYS, 0) AS examined, AVG_RESULT_ROWS + ROUND(AVG_AFFECTED_ROWS) AS returned,
PLAN LIKE '%%TableFullScan%%' AS scans, AVG_DISK AS temp_bytes
FROM information_schema.CLUSTER_STATEMENTS_SUMMARY WHERE DIGEST_TEXT REGEXP '%s' ORDER BY LAST_SEEN DESC LIMIT %d`

func (s tidb) readStatistics(into *statistics, texts []string) error {
	if allowed, err := s.hasProcess(); !allowed {
		into.unavailable = "grant PROCESS to the probe's account"
		return err
	}
	rows, known, err := s.sql.queryIfAllowed(tidbStatements, maxEntryText, sqltext.SearchPattern(texts), maxEntries)
	if !known {
		into.unavailable = "this release of TiDB lacks them"
	}
	into.averages = true
	into.addStatements(sqltext.MySQL, rows)
	return err
}

// hasProcess reads a view that requires PROCESS. Most others silently omit the rows of other accounts.
func (s tidb) hasProcess() (bool, error) {
	_, allowed, err := s.sql.queryIfAllowed(tidbErrors)
	return allowed, err
}
