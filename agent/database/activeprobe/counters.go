package activeprobe

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/state"
)

type counters map[state.EngineCounter]uint64

// set stores a counter if the server has reported a number.
func (c counters) set(name state.EngineCounter, text string) {
	if n, err := strconv.ParseUint(text, 10, 64); err == nil {
		c[name] = n
	}
}

// setCache stores the counters of a cache that reports all requests instead of its hits.
func (c counters) setCache(requests, misses string) {
	c.set(state.CacheMisses, misses)

	c.set(state.CacheHits, requests)
	if c[state.CacheHits] > 0 {
		c[state.CacheHits] -= min(c[state.CacheHits], c[state.CacheMisses])
	}
}

const postgresCounters = `/* mooring */ SELECT sum(blks_hit), sum(blks_read), sum(deadlocks), (SELECT %s),
pg_wal_lsn_diff(CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_lsn() END, '0/0'),
sum(temp_bytes), sum(temp_files), sum(tup_returned) FROM pg_stat_database`

func (s *postgres) readCounters() (counters, error) {
	var major int
	_, _ = fmt.Sscanf(s.pg.ParameterStatus("server_version"), "%d", &major) // an unknown version counts as old
	checkpoints := "checkpoints_timed + checkpoints_req FROM pg_stat_bgwriter"
	if major >= 17 {
		checkpoints = "num_timed + num_requested FROM pg_stat_checkpointer"
	}

	names := []state.EngineCounter{
		state.CacheHits, state.CacheMisses, state.Deadlocks, state.Checkpoints, state.LogBytes,
		state.TempBytes, state.TempFiles, state.RowsRead,
	}
	row, err := s.row(fmt.Sprintf(postgresCounters, checkpoints), len(names))
	c := counters{}
	for i, value := range row {
		c.set(names[i], string(value))
	}
	return c, err
}

const (
	mysqlCounters = `SHOW /* mooring */ GLOBAL STATUS WHERE Variable_name IN
('Innodb_buffer_pool_read_requests', 'Innodb_buffer_pool_reads', 'Innodb_os_log_written', 'Innodb_deadlocks',
'Created_tmp_disk_tables', 'Sort_merge_passes', 'Handler_read_key', 'Handler_read_next', 'Handler_read_prev',
'Handler_read_rnd_next')`
	mysqlHasProcess = `/* mooring */ SELECT 1 FROM information_schema.USER_PRIVILEGES
WHERE PRIVILEGE_TYPE = 'PROCESS' AND REPLACE(GRANTEE, '''', '') = CURRENT_USER()`
	mysqlDeadlocks = `/* mooring */ SELECT m.COUNT AS n FROM information_schema.INNODB_METRICS m
WHERE NAME = 'lock_deadlocks' AND STATUS = 'enabled'`
)

func (s *mysqlSession) readCounters() (counters, error) {
	status, err := s.globalStatus(mysqlCounters)
	c := counters{state.TempFiles: countOf(status["Created_tmp_disk_tables"]) + countOf(status["Sort_merge_passes"])}
	for name, value := range status {
		if strings.HasPrefix(name, "Handler_read_") {
			c[state.RowsRead] += countOf(value)
		}
	}

	c.setCache(status["Innodb_buffer_pool_read_requests"], status["Innodb_buffer_pool_reads"])
	c.set(state.LogBytes, status["Innodb_os_log_written"])
	c.set(state.Deadlocks, status["Innodb_deadlocks"])
	if err != nil || s.maria {
		return c, err
	}

	rows, err := s.query(mysqlHasProcess)
	if len(rows) > 0 {
		rows, _, err = s.queryIfAllowed(mysqlDeadlocks)
		if len(rows) > 0 {
			c.set(state.Deadlocks, rows[0]["n"])
		}
	}
	return c, err
}

const mongoStatus = `{"serverStatus": 1, "metrics": 0, "locks": 0, "repl": 0}`

func (s *mongodb) readCounters() (counters, error) {
	rows, err := s.execute(mongoStatus,
		"wiredTiger/cache/pages requested from the cache", "wiredTiger/cache/pages read into cache",
		"wiredTiger/log/log bytes written",
		"wiredTiger/checkpoint/total succeed number of checkpoints", "wiredTiger/transaction/transaction checkpoints")
	c := counters{}
	for _, r := range rows {
		c.setCache(r[0], r[1])
		c.set(state.LogBytes, r[2])
		c.set(state.Checkpoints, cmp.Or(r[3], r[4]))
	}
	return c, err
}

func (s *redis) readCounters() (counters, error) {
	info, err := s.r.do("INFO", "stats")
	c := counters{}
	for line := range strings.FieldsSeq(string(info.text)) {
		switch name, value, _ := strings.Cut(line, ":"); name {
		case "keyspace_hits":
			c.set(state.CacheHits, value)
		case "keyspace_misses":
			c.set(state.CacheMisses, value)
		}
	}
	return c, err
}
