package activeprobe

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/locktree"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
)

const (
	// InnoDB reports trx_started in the system's time zone.
	mysqlSessions = `/* mooring */ SELECT ID AS id, USER AS user, DB AS db, HOST AS host, COMMAND AS command,
TIME AS age, STATE AS state, LEFT(INFO, %d) AS info, trx_state AS trx,
TIMESTAMPDIFF(SECOND, trx_started, CONVERT_TZ(NOW(), @@time_zone, 'SYSTEM')) AS trx_age
FROM information_schema.PROCESSLIST LEFT JOIN information_schema.INNODB_TRX ON trx_mysql_thread_id = ID
WHERE %s ORDER BY INFO IS NULL, TIME DESC LIMIT %d`
	// This matches the probe's own session too. Without any row, MySQL skips INNODB_TRX and its privilege check.
	mysqlBusy = "INFO IS NOT NULL OR trx_state IS NOT NULL"

	// mysqlCensus counts what mysqlSessions omits.
	mysqlCensus = `/* mooring */ SELECT COMMAND AS command, STATE AS state, trx_state AS trx, COUNT(*) AS sessions
FROM information_schema.PROCESSLIST LEFT JOIN information_schema.INNODB_TRX ON trx_mysql_thread_id = ID
WHERE ` + mysqlBusy + ` GROUP BY 1, 2, 3 ORDER BY 4 DESC LIMIT 100`

	// MariaDB gives the ID 0 to all transactions that have not written.
	mysqlRowWaits = `/* mooring */ SELECT r.trx_mysql_thread_id AS waiter, b.trx_mysql_thread_id AS blocker,
b.trx_id AS trx FROM (SELECT * FROM %s LIMIT 5000) w
JOIN information_schema.INNODB_TRX r ON r.trx_requested_lock_id = w.%s
JOIN information_schema.INNODB_TRX b ON b.trx_id = w.%s AND b.trx_lock_structs > 0
WHERE %t OR b.trx_wait_started IS NULL ORDER BY b.trx_wait_started LIMIT 5000`
	// The views have a row for each pair of waiters. Above maxRowWaiters, only some direct waits for a root are read.
	maxRowWaiters = 90

	// The query's own locks show that the instrument is enabled.
	mysqlMetadataLocks = `/* mooring */ SELECT CONCAT_WS('/', OBJECT_TYPE, OBJECT_SCHEMA, OBJECT_NAME) AS object,
LOCK_TYPE AS mode, LOCK_STATUS AS status, COALESCE(PROCESSLIST_ID, 0) AS id
FROM performance_schema.metadata_locks LEFT JOIN performance_schema.threads ON THREAD_ID = OWNER_THREAD_ID
WHERE PROCESSLIST_ID = CONNECTION_ID() OR CONCAT_WS('/', OBJECT_TYPE, OBJECT_SCHEMA, OBJECT_NAME) IN
(SELECT CONCAT_WS('/', OBJECT_TYPE, OBJECT_SCHEMA, OBJECT_NAME) FROM performance_schema.metadata_locks
WHERE LOCK_STATUS = 'PENDING') ORDER BY PROCESSLIST_TIME DESC LIMIT 2000`

	mysqlLastStatements = `/* mooring */ SELECT PROCESSLIST_ID AS id, LEFT(SQL_TEXT, %d) AS info
FROM performance_schema.events_statements_current JOIN performance_schema.threads USING (THREAD_ID)
WHERE PROCESSLIST_ID IN (%s) AND PROCESSLIST_COMMAND = 'Sleep'`

	ownComment   = "/* mooring */"
	rowLockWait  = "row lock"
	mysqlApplier = "system user"

	noteProcess    = "lock waits cannot be read: grant PROCESS to the probe's account"
	noteRowLocks   = "row lock waits cannot be read: grant SELECT on performance_schema.data_lock_waits"
	noteMetadata   = "metadata locks cannot be read: grant SELECT on performance_schema.metadata_locks and .threads"
	noteInstrument = "metadata locks are not recorded: enable performance_schema and its instrument " +
		"wait/lock/metadata/sql/mdl"
	noteLastStatement = "the server hides the last statement of idle sessions: " +
		"grant SELECT on performance_schema.events_statements_current and .threads"
)

// queryIfAllowed is like query, but returns false if the view is forbidden or missing. It then skips the statement
// for a minute, because each attempt counts as an error of the instance.
func (s *mysqlSession) queryIfAllowed(format string, args ...any) (rows []map[string]string, ok bool, err error) {
	if time.Since(s.denied[format]) < time.Minute {
		return nil, false, nil
	}

	rows, err = s.query(fmt.Sprintf(format, args...))
	if err == nil {
		return rows, true, nil
	}

	if reason := asFailure(err).Reason; reason != ReasonDenied && reason != ReasonSchema {
		return nil, false, err
	}
	if s.denied == nil {
		s.denied = map[string]time.Time{}
	}
	s.denied[format] = time.Now()
	return nil, false, nil
}

// mysqlWaits reads lock waits into a graph. After an error, it sends no more queries.
type mysqlWaits struct {
	*locktree.Graph
	session *mysqlSession
	err     error
}

// readWaits reads the lock views only if a session needs them, because they are expensive.
func (s *mysqlSession) readWaits(g *locktree.Graph) error {
	w := &mysqlWaits{Graph: g, session: s}
	w.addSessions(mysqlBusy)
	var row, metadata int
	for _, n := range g.Nodes {
		if n.Wait == rowLockWait {
			row++
		} else if n.Blocked {
			metadata++
		}
	}

	partial := row > maxRowWaiters || len(g.Nodes) == maxSessions
	if partial && row+metadata > 0 {
		g.Note(noteTruncated)
	}
	if row > 0 {
		w.addRowWaits(row <= maxRowWaiters)
	}
	if metadata > 0 {
		w.addMetadataWaits()
	}

	w.describeRoots()
	if partial {
		w.countSessions(mysqlCensus, mysqlNode)
	}
	return w.err
}

// countSessions runs a query that counts the sessions in each state.
func (w *mysqlWaits) countSessions(query string, nodeOf func(row map[string]string) locktree.Node) {
	if w.err != nil {
		return
	}

	rows, _ := w.view(noteUncounted, "%s", query)
	for _, row := range rows {
		n := nodeOf(row)
		sessions := sessionCount(row["sessions"])
		blocked := 0
		if n.Blocked {
			blocked = sessions
		}
		w.Count(n.Wait, sessions, blocked)
	}
	w.err = unlessAnswered(w.Graph, w.err)
}

// view runs a query, and adds the note if that is not allowed.
func (w *mysqlWaits) view(note, format string, args ...any) (rows []map[string]string, ok bool) {
	if w.err == nil && time.Since(w.Time) > timeout { // one more slow query would make the server appear to hang
		w.err = &Failure{Reason: ReasonTimeout, Detail: "the lock views are too slow", Answered: true}
	}
	if w.err == nil {
		rows, ok, w.err = w.session.queryIfAllowed(format, args...)
		if !ok {
			w.Note(note)
		}
	}
	return rows, ok
}

func (w *mysqlWaits) addSessions(condition string) {
	rows, _ := w.view(noteProcess, mysqlSessions, maxStatement, condition, maxSessions)
	for _, row := range rows {
		w.Nodes[row["id"]] = mysqlNode(row)
	}
}

func mysqlNode(row map[string]string) locktree.Node {
	s := state.Session{
		ID: sessionID(row["id"]), State: state.SessionRunning, User: row["user"], Database: row["db"], Wait: row["state"],
		Age: ageOf(row["age"]), TransactionAge: ageOf(row["trx_age"]), Text: normalized(sqltext.MySQL, row["info"]),
	}
	if i := strings.LastIndexByte(row["host"], ':'); i >= 0 {
		s.Client = net.JoinHostPort(strings.Trim(row["host"][:i], "[]"), row["host"][i+1:])
	} else if row["host"] == "localhost" {
		s.Client = state.ClientLocal
	}

	switch {
	case locktree.ForStandby(s):
	case row["trx"] == "LOCK WAIT":
		s.Wait = rowLockWait
	case row["trx"] == "COMMITTING" || row["trx"] == "ROLLING BACK":
		s.Wait = strings.ToLower(row["trx"])
	case row["command"] == "Killed":
		s.Wait = "killed"
	case row["command"] == "Sleep" && row["trx"] != "":
		s.State = state.SessionIdleInTransaction
	case row["command"] == "Sleep":
		s.State = state.SessionIdle
	}

	n := locktree.Node{Session: bounded(s), Own: strings.HasPrefix(row["info"], ownComment)}
	n.Blocked = s.Wait == rowLockWait || s.Wait == "User lock" || s.Wait == "Waiting for table flush" ||
		strings.HasPrefix(s.Wait, "Waiting for ") && strings.HasSuffix(s.Wait, " lock")
	// An applier can run as another user, but it has no client.
	replicates := s.User == mysqlApplier || row["host"] == "" || row["command"] == "Connect" ||
		strings.HasPrefix(row["command"], "Binlog Dump")
	if s.ID != 0 && !replicates {
		n.EndCommand = fmt.Sprintf("KILL %d;", s.ID)
	}
	return n
}

func (w *mysqlWaits) addRowWaits(all bool) {
	names := []any{"performance_schema.data_lock_waits", "REQUESTING_ENGINE_LOCK_ID", "BLOCKING_ENGINE_TRANSACTION_ID"}
	if w.session.maria || strings.HasPrefix(w.session.version, "5.") {
		names = []any{"information_schema.INNODB_LOCK_WAITS", "requested_lock_id", "blocking_trx_id"}
	}
	rows, _ := w.view(noteRowLocks, mysqlRowWaits, append(names, all)...)
	owners := map[string]string{}
	for _, row := range rows {
		w.Block(row["waiter"], row["blocker"])
		owners[row["trx"]] = cmp.Or(owners[row["trx"]], row["blocker"])
		w.Guess = w.Guess || owners[row["trx"]] != row["blocker"]
	}
}

func (w *mysqlWaits) addMetadataWaits() {
	rows, ok := w.view(noteMetadata, mysqlMetadataLocks)
	if ok && len(rows) == 0 {
		w.Note(noteInstrument)
	}

	locks := map[string]locktree.Lock{}
	for _, row := range rows {
		l := locks[row["object"]]
		r := locktree.Request{Session: row["id"], Mode: row["mode"]}
		switch row["status"] {
		case "GRANTED":
			l.Granted = append(l.Granted, r)
		case "PENDING":
			l.Pending = append(l.Pending, r)
		}
		locks[row["object"]] = l
	}

	for _, l := range locks {
		w.AddLock(l)
	}
}

// describeRoots reads the root blockers, which can be idle without a transaction, and their last statements.
func (w *mysqlWaits) describeRoots() {
	var ids []string
	for key := range w.Waiters() {
		if id := sessionID(key); id == 0 {
			w.Note(notePrepared + "XA RECOVER")
		} else if len(w.Nodes[key].BlockedBy) == 0 {
			ids = append(ids, strconv.FormatUint(id, 10))
		}
	}
	if len(ids) == 0 {
		return
	}

	w.addSessions("ID IN (" + strings.Join(ids, ",") + ")")
	if !w.session.maria { // it does not keep statements by default
		w.addLastStatements(ids)
	}
	w.markPrepared(ids)
}

// markPrepared marks the idle sessions whose last statement may have been XA PREPARE. InnoDB shows their transactions
// as RUNNING, and XA RECOVER does not name sessions.
func (w *mysqlWaits) markPrepared(ids []string) {
	ids = slices.DeleteFunc(ids, func(id string) bool {
		return w.Nodes[id].State != state.SessionIdleInTransaction || w.Nodes[id].Text != ""
	})
	if len(ids) == 0 {
		return
	}
	if prepared, _ := w.view(noteLastStatement, "/* mooring */ XA RECOVER"); len(prepared) > 0 {
		for _, id := range ids {
			n := w.Nodes[id]
			n.Wait = locktree.MaybePrepared
			w.Nodes[id] = n
		}
	}
}

func (w *mysqlWaits) addLastStatements(ids []string) {
	rows, _ := w.view(noteLastStatement, mysqlLastStatements, maxStatement, strings.Join(ids, ","))
	for _, row := range rows {
		n := w.Nodes[row["id"]]
		n.Text = normalized(sqltext.MySQL, row["info"])
		w.Nodes[row["id"]] = n
	}
}
