package activeprobe

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/locktree"
)

// The binary logs are not listed, because SHOW BINARY LOGS takes the lock that a commit holds on a full disk.
const (
	mysqlLimits = `/* mooring */ SELECT @@innodb_buffer_pool_size AS pool, @@max_connections AS connections,
@@max_prepared_stmt_count AS statements`
	mysqlSupplies = `SHOW /* mooring */ GLOBAL STATUS WHERE Variable_name IN ('Threads_connected',
'Connection_errors_max_connections', 'Prepared_stmt_count', 'Innodb_buffer_pool_bytes_data',
'Innodb_redo_log_logical_size', 'Innodb_redo_log_capacity_resized', 'Innodb_checkpoint_age',
'Innodb_checkpoint_max_age', 'Rpl_semi_sync_master_status', 'Rpl_semi_sync_source_status')`

	mysqlConnections = `/* mooring */ SELECT USER AS name, COUNT(*) AS n FROM information_schema.PROCESSLIST
GROUP BY USER ORDER BY n DESC LIMIT 1`
	// At the other isolation levels, a snapshot ends with its statement.
	mysqlOldest = `/* mooring */ SELECT trx_mysql_thread_id AS id,
(SELECT m.COUNT FROM information_schema.INNODB_METRICS m WHERE NAME = 'trx_rseg_history_len') AS behind
FROM information_schema.INNODB_TRX WHERE trx_started <= CONVERT_TZ(NOW(), @@time_zone, 'SYSTEM') - INTERVAL %d SECOND
AND trx_mysql_thread_id > 0 AND (trx_isolation_level = 'REPEATABLE READ' OR trx_query IS NOT NULL)
ORDER BY trx_started LIMIT 1`

	tidbConnections = `/* mooring */ SELECT COUNT(*) AS used, @@max_connections AS connections
FROM information_schema.PROCESSLIST`
	tidbMemory = `/* mooring */ SELECT MEMORY_CURRENT AS used, MEMORY_LIMIT AS bytes, SESSION_KILL_TOTAL AS kills
FROM information_schema.MEMORY_USAGE`
	tidbOldest = tidbColumns + `
FROM information_schema.TIDB_TRX t JOIN information_schema.PROCESSLIST p ON t.SESSION_ID = p.ID ORDER BY t.ID LIMIT 1`
	tidbLargest = `/* mooring */ SELECT ID AS id, USER AS user, DB AS db, HOST AS host, TIME AS age, MEM AS bytes,
LEFT(INFO, %d) AS info FROM information_schema.PROCESSLIST WHERE MEM > %d ORDER BY MEM DESC LIMIT 1`
)

// globalStatus returns the result of a SHOW STATUS by name.
func (s *mysqlSession) globalStatus(sql string) (map[string]string, error) {
	rows, err := s.query(sql)
	status := map[string]string{}
	for _, r := range rows {
		status[r["Variable_name"]] = r["Value"]
	}
	return status, err
}

func (s *mysqlSession) readSupplies(v *inventory) error {
	rows, err := s.query(mysqlLimits)
	if len(rows) == 0 {
		return err
	}
	limits := rows[0]
	pool := amountOf(limits["pool"])
	if pool > 0 {
		v.cache = &state.ServerCache{Bytes: pool}
	}
	status, err := s.globalStatus(mysqlSupplies)
	if err != nil {
		return err
	}
	v.addWithOverflows(state.SupplyConnections, status["Threads_connected"], amountOf(limits["connections"]),
		status["Connection_errors_max_connections"])
	v.add(state.SupplyPreparedStatements, status["Prepared_stmt_count"], amountOf(limits["statements"]))
	v.add(state.SupplyPageCache, status["Innodb_buffer_pool_bytes_data"], pool)
	v.add(state.SupplyRedoLog, cmp.Or(status["Innodb_redo_log_logical_size"], status["Innodb_checkpoint_age"]),
		amountOf(cmp.Or(status["Innodb_redo_log_capacity_resized"], status["Innodb_checkpoint_max_age"])))
	v.synchronous = new(status["Rpl_semi_sync_source_status"] == "ON" || status["Rpl_semi_sync_master_status"] == "ON")

	rows, err = s.query(mysqlHasProcess)
	if len(rows) == 0 {
		return err
	}
	err = s.readOldest(v)
	if err == nil && v.replicaLags {
		err = s.readReplayHolder(v)
	}
	if err != nil {
		return err
	}
	return s.readConnectionsHolder(v)
}

func (s *mysqlSession) readConnectionsHolder(v *inventory) error {
	if !v.halfUsed(state.SupplyConnections) {
		return nil
	}
	rows, err := s.query(mysqlConnections)
	v.holdConnections(rows)
	return err
}

func (s *mysqlSession) readOldest(v *inventory) error {
	oldest, _, err := s.queryIfAllowed(mysqlOldest, oldSnapshotSeconds)
	if len(oldest) == 0 {
		return err
	}
	rows, _, err := s.queryIfAllowed(mysqlSessions, maxStatement, fmt.Sprint("ID = ", sessionID(oldest[0]["id"])), 1)
	v.holdSnapshot(rows, amountOf(oldest[0]["behind"]))
	return err
}

func (v *inventory) holdSnapshot(rows []map[string]string, behind int64) {
	for _, r := range rows {
		h := state.Holder{Of: state.HeldSnapshot, Kind: state.HolderSession, Session: mysqlNode(r).Session, Amount: behind}
		if isOldSnapshot(h) {
			v.hold(h)
		}
	}
}

// readReplayHolder finds a configured delay, or the client whose lock an applier waits for.
func (s *mysqlSession) readReplayHolder(v *inventory) error {
	channels, err := s.status()
	if err != nil && !asFailure(err).Answered {
		return err
	}
	if slices.ContainsFunc(channels, func(c map[string]string) bool { return c["SQL_Remaining_Delay"] != "" }) {
		v.hold(state.Holder{Of: state.HeldReplay, Kind: state.HolderDelay})
		return nil
	}

	g := locktree.NewGraph(time.Now())
	err = s.readWaits(g)
	v.holdAppliers(g)
	b := g.Blocking()
	if err != nil || b == nil || b.Guess {
		return err
	}

	applies := func(l state.ChainLink) bool { return l.User == mysqlApplier }
	for _, tree := range locktree.Trees(b.Chain) {
		if slices.IndexFunc(tree, applies) > 0 {
			v.hold(state.Holder{Of: state.HeldReplay, Kind: state.HolderSession, Session: tree[0].Session})
		}
	}
	return nil
}

// holdAppliers lists the threads that are applying a transaction, the oldest first.
func (v *inventory) holdAppliers(g *locktree.Graph) {
	const maxAppliers = 16
	var all []state.Holder
	for _, n := range g.Nodes {
		// Its age is the replica's lag, and not the time in its state.
		if n.User == mysqlApplier {
			n.Application = state.ApplierApplication
			n.Age = n.TransactionAge
			all = append(all, state.Holder{Of: state.HeldApplier, Kind: state.HolderSession, Session: n.Session})
		}
	}

	slices.SortFunc(all, func(a, b state.Holder) int {
		return cmp.Or(cmp.Compare(b.Session.Age, a.Session.Age), cmp.Compare(a.Session.ID, b.Session.ID))
	})
	v.holders = append(v.holders, all[:min(len(all), maxAppliers)]...)
}

// readSupplies requires PROCESS, without which TiDB lists only the account's own sessions.
func (s tidb) readSupplies(v *inventory) error {
	rows, err := s.sql.query(mysqlHasProcess)
	if len(rows) == 0 {
		return err
	}

	rows, err = s.sql.query(tidbConnections)
	if len(rows) == 0 {
		return err
	}

	v.add(state.SupplyConnections, rows[0]["used"], amountOf(rows[0]["connections"]))
	rows, err = s.queryIfPresent(tidbOldest, maxStatement)
	if err != nil {
		return err
	}

	v.holdSnapshot(rows, 0)
	if err := s.readMemory(v); err != nil {
		return err
	}
	return s.sql.readConnectionsHolder(v)
}

// queryIfPresent never asks again for a view that this release lacks.
func (s tidb) queryIfPresent(format string, args ...any) ([]map[string]string, error) {
	if _, missing := s.sql.denied[format]; missing {
		return nil, nil
	}
	rows, _, err := s.sql.queryIfAllowed(format, args...)
	return rows, err
}

func (s tidb) readMemory(v *inventory) error {
	rows, err := s.queryIfPresent(tidbMemory)
	if len(rows) == 0 {
		return err
	}

	v.addWithOverflows(state.SupplyMemory, rows[0]["used"], amountOf(rows[0]["bytes"]), rows[0]["kills"])
	if !v.halfUsed(state.SupplyMemory) {
		return nil
	}

	const largePart = 4 // the heap also has garbage
	rows, err = s.queryIfPresent(tidbLargest, maxStatement, amountOf(rows[0]["used"])/largePart)
	for _, r := range rows {
		who := mysqlNode(r).Session
		v.hold(state.Holder{Of: state.HeldMemory, Kind: state.HolderSession, Session: who, Amount: amountOf(r["bytes"])})
	}
	return err
}
