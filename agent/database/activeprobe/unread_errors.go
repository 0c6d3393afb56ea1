package activeprobe

import (
	"maps"
	"regexp"
	"strconv"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// countOf parses a counter, or returns 0.
func countOf(text string) uint64 {
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		return 0
	}
	return n
}

// PostgreSQL counts no errors, but each one outside a savepoint aborts a transaction.
const postgresRollbacks = `/* mooring */ SELECT sum(pg_stat_get_db_xact_rollback(oid)),
sum(pg_stat_get_db_xact_commit(oid)) FROM pg_database`

func (s *postgres) readErrors() (map[string]uint64, error) {
	row, err := s.row(postgresRollbacks, 2)
	if err != nil {
		return nil, err
	}
	return map[string]uint64{state.CodeRollback: countOf(string(row[0])), commitsKey: countOf(string(row[1]))}, nil
}

const (
	// The statements of stored programs would count an error again, even if a handler catches it.
	mysqlFailed = `/* mooring */ SELECT SUM(SUM_ERRORS) AS failed, SUM(COUNT_STAR) AS calls
FROM performance_schema.events_statements_summary_global_by_event_name
WHERE EVENT_NAME LIKE 'statement/sql/%%' OR EVENT_NAME LIKE 'statement/com/%%'`
	// This view, which MariaDB and MySQL 5.7 lack, also counts warnings.
	mysqlRaised = `/* mooring */ SELECT ERROR_NUMBER AS code, SUM_ERROR_RAISED AS raised
FROM performance_schema.events_errors_summary_global_by_error WHERE SUM_ERROR_RAISED > 0 AND ERROR_NUMBER > 0`
)

// mysqlErrors gives codes to the failed statements of a server.
type mysqlErrors struct {
	// failed and raised are the last readings, and byCode the result.
	failed         uint64
	raised, byCode map[string]uint64
}

func (s *mysqlSession) readErrors() (map[string]uint64, error) {
	totals, _, err := s.queryIfAllowed(mysqlFailed)
	if len(totals) == 0 || countOf(totals[0]["calls"]) == 0 { // performance_schema is off
		return nil, err
	}

	failed := countOf(totals[0]["failed"])
	raised := map[string]uint64{}
	if !s.maria && !strings.HasPrefix(s.version, "5.") {
		rows, _, err := s.queryIfAllowed(mysqlRaised)
		if err != nil {
			return nil, err
		}
		for _, row := range rows {
			raised[row["code"]] = countOf(row["raised"])
		}
	}
	return s.errors.update(failed, raised), nil
}

// update names the new failures only by codes that are known to be errors, and only if those do not outnumber them.
func (e *mysqlErrors) update(failed uint64, raised map[string]uint64) map[string]uint64 {
	before := *e
	*e = mysqlErrors{failed, raised, map[string]uint64{}}
	if before.byCode == nil {
		return e.byCode
	}

	maps.Copy(e.byCode, before.byCode)
	left := failed - min(failed, before.failed)
	most := left + left/4 + 1 // the two views are not read at the same instant
	added := map[string]uint64{}
	sum := uint64(0)
	for code, n := range raised {
		n -= min(n, before.raised[code])
		if state.MySQL.ErrorCode(code).Name != "" && n <= most { // a more frequent one is a warning
			added[code] = n
			sum += n
		}
	}

	if sum <= most {
		for code, n := range added {
			e.byCode[code] += min(n, left)
			left -= min(n, left)
		}
	}

	e.byCode[state.CodeOther] += left
	return e.byCode
}

// mongoDataCommands leaves out the commands of drivers and other members, some of which fail by design.
var mongoDataCommands = []string{
	"find", "getMore", "aggregate", "count", "distinct", "insert", "update", "delete", "findAndModify", "bulkWrite",
	"commitTransaction",
}

func (s *mongodb) readErrors() (map[string]uint64, error) {
	request := []string{`{"serverStatus": 1, "wiredTiger": 0, "locks": 0, "repl": 0, "tcmalloc": 0}`}
	for _, command := range mongoDataCommands {
		request = append(request, "metrics/commands/"+command+"/failed")
	}

	rows, err := s.execute(request...)
	if len(rows) == 0 {
		return nil, err
	}

	var failed uint64
	for _, n := range rows[0] {
		failed += countOf(n)
	}
	return map[string]uint64{state.CodeOther: failed}, nil
}

// redisErrorCode excludes the data that a script can put in the place of a code.
var redisErrorCode = regexp.MustCompile(`^[A-Z]+$`)

var redisErrorStat = regexp.MustCompile(`(?m)^errorstat_(.*):count=(\d+)`)

func (s *redis) readErrors() (map[string]uint64, error) {
	info, err := s.r.do("INFO", "errorstats")
	text := string(info.text)
	// Redis has the section from 6.2, and stops counting when scripts have used too many codes.
	if err != nil || !strings.Contains(text, "Errorstats") || strings.Contains(text, "ERRORSTATS_DISABLED") {
		return nil, err
	}

	codes := map[string]uint64{}
	for _, m := range redisErrorStat.FindAllStringSubmatch(text, -1) {
		code := m[1]
		if !redisErrorCode.MatchString(code) {
			code = state.CodeOther
		}
		codes[code] += countOf(m[2])
	}
	return codes, nil
}
