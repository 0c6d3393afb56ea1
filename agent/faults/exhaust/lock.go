package exhaust

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/activeprobe"
	"github.com/mooring-dev/mooring/agent/database/reply"
)

// lockPollInterval is the interval between queries for blocked sessions. The idle timeout is a second
// safeguard: the server closes the session even if the load process does not exit.
const (
	lockPollInterval = 500 * time.Millisecond
	idleTimeout      = 10 * time.Second
)

// statement is a statement's text followed by its parameters.
type statement []string

// locking contains one engine's statements for locking a table.
type locking struct {
	// before configures the session.
	before []statement
	// obstacles are checked before the lock is taken.
	obstacles []obstacle
	// replicas lists the replicas that would also take the lock. It is nil if the lock is not
	// replicated. It is polled, because replicas can appear while the lock is held.
	replicas statement
	// lock acquires the lock. It waits at most one second, because a waiting request already blocks
	// other sessions.
	lock []statement
	// held returns one row if this session has the lock. waiting returns the IDs of the blocked
	// sessions.
	held, waiting statement
}

// obstacle is a condition under which a lock would affect more than the table.
type obstacle struct {
	// query returns a row if the condition is true.
	query   statement
	message string
}

// lockingOf returns the statements for a rule. They set the client encoding first, so that the server
// cannot misread quoted names.
func lockingOf(e state.Engine, r change.LoadRule) locking {
	quoted := func(mark string) string {
		quote := func(name string) string { return mark + strings.ReplaceAll(name, mark, mark+mark) + mark }
		return quote(r.Schema) + "." + quote(r.Table)
	}
	if r.Rows {
		return rowLocking(quoted("`"), r)
	}
	if e.Wire() == state.WireMySQL {
		table := quoted("`")
		mode := "READ"
		obstacles := []obstacle{{
			statement{
				"/* mooring */ SELECT TABLE_TYPE FROM information_schema.TABLES WHERE TABLE_SCHEMA = ? AND TABLE_NAME = ? AND TABLE_TYPE LIKE '%VIEW'", r.Schema, r.Table,
			},
			"a view, and all of its base tables would be locked: specify a table",
		}}
		if r.Exclusive {
			mode = "WRITE"
			obstacles = append(obstacles, triggers(r)...)
		}

		return locking{
			obstacles: obstacles,
			// A server thread that waits for a lock does not notice a client disconnect.
			before: []statement{
				{"SET NAMES utf8mb4"}, {fmt.Sprintf("SET SESSION lock_wait_timeout=1, wait_timeout=%d", int(idleTimeout.Seconds()))},
			},
			lock:    []statement{{"/* mooring */ LOCK TABLES " + table + " " + mode}},
			held:    statement{"SHOW /* mooring */ OPEN TABLES WHERE `Database` = ? AND `Table` = ? AND In_use > 0", r.Schema, r.Table},
			waiting: statement{"/* mooring */ SELECT ID FROM information_schema.PROCESSLIST WHERE STATE LIKE 'Waiting for table %lock'"},
		}
	}

	table := quoted(`"`)
	mode := "EXCLUSIVE"
	shown := "ExclusiveLock"
	l := locking{
		// Locking a view also locks its base tables, with the permissions of the view's owner
		// (LockViewRecurse in src/backend/commands/lockcmds.c). System tables have OIDs below 16384
		// (FirstNormalObjectId in src/include/access/transam.h).
		obstacles: []obstacle{{
			statement{
				"/* mooring */ SELECT relkind FROM pg_class WHERE oid = $1::regclass AND (relkind NOT IN ('r', 'p') OR oid < 16384)", table,
			},
			"not an application table, and locking it could block the server itself: specify an application table",
		}},
		before: []statement{{"SET client_encoding = 'UTF8'"},
			{`/* mooring */ SELECT set_config(name, CASE name WHEN 'transaction_timeout' THEN '0' ELSE $1 END, false)
FROM pg_settings WHERE name IN ('idle_in_transaction_session_timeout', 'transaction_timeout')`, fmt.Sprint(idleTimeout.Milliseconds())}},
	}
	if r.Exclusive {
		// Only this lock mode is replicated through the WAL (LockAcquireExtended in
		// src/backend/storage/lmgr/lock.c).
		mode = "ACCESS EXCLUSIVE"
		shown = "AccessExclusiveLock"
		// Avoid pg_stat_replication, which is cached for the whole transaction. Include slots, because a
		// disconnected replica takes the lock when it reconnects.
		l.replicas = statement{"/* mooring */ SELECT 'one is connected' FROM pg_stat_get_wal_senders() " +
			"UNION SELECT 'slot ' || slot_name FROM pg_replication_slots WHERE slot_type = 'physical' ORDER BY 1"}
	}

	const locks = "/* mooring */ SELECT pid FROM pg_locks WHERE locktype = 'relation' AND relation = $1::regclass " +
		"AND database IN (0, (SELECT oid FROM pg_database WHERE datname = current_database())) AND "
	l.lock = []statement{{"BEGIN"}, {"/* mooring */ LOCK TABLE " + table + " IN " + mode + " MODE"}}
	l.held = statement{locks + "granted AND pid = pg_backend_pid() AND mode = $2", table, shown}
	l.waiting = statement{locks + "NOT granted", table}
	return l
}

// triggers returns the checks for triggers on the table. MySQL and MariaDB extend a write lock to all
// tables that a trigger uses. Triggers are visible only with the TRIGGER privilege.
func triggers(r change.LoadRule) []obstacle {
	const mine = "PRIVILEGE_TYPE = 'TRIGGER' AND GRANTEE = CONCAT('''', REPLACE(CURRENT_USER(), '@', '''@'''), '''')"
	return []obstacle{{
		statement{"/* mooring */ SELECT 1 FROM DUAL WHERE NOT EXISTS (SELECT 1 FROM information_schema.USER_PRIVILEGES WHERE " + mine +
			") AND NOT EXISTS (SELECT 1 FROM information_schema.SCHEMA_PRIVILEGES WHERE " + mine + " AND ? LIKE TABLE_SCHEMA" +
			") AND NOT EXISTS (SELECT 1 FROM information_schema.TABLE_PRIVILEGES WHERE " + mine +
			" AND TABLE_SCHEMA = ? AND TABLE_NAME = ?)", r.Schema, r.Schema, r.Table},
		"a table whose triggers the probe's account cannot see, and the tables they use would also be locked: grant TRIGGER on it, or block only writes",
	}, {
		statement{
			"/* mooring */ SELECT TRIGGER_NAME FROM information_schema.TRIGGERS WHERE EVENT_OBJECT_SCHEMA = ? AND EVENT_OBJECT_TABLE = ?",
			r.Schema, r.Table,
		},
		"a table with triggers, and the tables they use would also be locked: block only writes, or specify another table",
	}}
}

// locker holds a table lock until its session ends.
type locker struct {
	rule change.LoadRule
	loan *activeprobe.Loan
	// count reports the number of blocked statements, plus one for the lock itself.
	count func(n int64) error
}

func newLocker(r change.LoadRule) (*locker, error) {
	loan, err := receive()
	if err != nil {
		return nil, err
	}
	return &locker{rule: r, loan: loan, count: func(n int64) error { return count(fileFD, n) }}, nil
}

func (l *locker) work() error {
	sessions, err := open(l.loan, 1)
	if err != nil {
		return err
	}
	with := lockingOf(l.loan.Target.Engine, l.rule)
	if err := l.lock(sessions[0], with); err != nil {
		return err
	}
	return l.watch(sessions[0], with)
}

// lock acquires the lock and verifies that the session holds it.
func (l *locker) lock(s reply.Querier, with locking) error {
	for _, stmt := range with.before {
		if _, err := s.Ask(stmt...); err != nil {
			return fmt.Errorf("prepare the session: %w", err)
		}
	}

	for _, o := range with.obstacles {
		rows, err := s.Ask(o.query...)
		if err != nil {
			return l.denied(err)
		}
		if rows.Len() > 0 {
			return fmt.Errorf("%q.%q is %s", l.rule.Schema, l.rule.Table, o.message)
		}
	}

	if err := checkNoReplicas(s, with); err != nil {
		return err
	}

	for _, stmt := range with.lock {
		if _, err := s.Ask(stmt...); err != nil {
			return l.denied(err)
		}
	}

	held, err := s.Ask(with.held...)
	if err != nil {
		return fmt.Errorf("look at the lock: %w", err)
	}
	if held.Len() != 1 {
		return fmt.Errorf("the server accepted the statement but holds no lock on %q.%q: specify a table, not a view", l.rule.Schema,
			l.rule.Table)
	}
	return nil
}

// checkNoReplicas returns an error if replicas would also take the lock.
func checkNoReplicas(s reply.Querier, with locking) error {
	if with.replicas == nil {
		return nil
	}

	names, err := reply.Query[string](s, with.replicas...)
	if err != nil {
		return fmt.Errorf("look for replicas: %w", err)
	}
	if len(names) == 0 {
		return nil
	}

	return fmt.Errorf("the replicas of this server (%s) would also lock the table: block only writes, or choose a server without replicas",
		strings.Join(names, ", "))
}

// denied adds advice to the error from a failed lock attempt.
func (l *locker) denied(err error) error {
	table := fmt.Sprintf("%q.%q", l.rule.Schema, l.rule.Table)
	var f *activeprobe.Failure
	if !errors.As(err, &f) {
		return fmt.Errorf("lock %s: %w", table, err)
	}

	switch f.Reason {
	case activeprobe.ReasonDenied:
		if l.rule.Rows {
			return fmt.Errorf("the probe's account may not lock %s (%w): grant PROCESS, SELECT and LOCK TABLES", table, err)
		}
		return fmt.Errorf("the probe's account may not lock %s (%w): grant UPDATE on it, or SELECT and LOCK TABLES in MySQL and MariaDB",
			table, err)
	case activeprobe.ReasonSchema:
		return fmt.Errorf("table %s does not exist in the probe's database (%w): for PostgreSQL, specify its database in spec.probe",
			table, err)
	case activeprobe.ReasonTimeout:
		return fmt.Errorf("other sessions used %s for more than a second (%w): retry when no long transaction uses it", table, err)
	case activeprobe.ReasonReadOnly:
		return fmt.Errorf("a replica cannot lock %s (%w): choose the primary", table, err)
	}
	return fmt.Errorf("lock %s: %w", table, err)
}

// watch counts blocked statements until the session ends or a replica appears.
func (l *locker) watch(s reply.Querier, with locking) error {
	waiting := map[string]bool{}
	for n := int64(1); ; time.Sleep(lockPollInterval) {
		sessions, err := reply.Query[string](s, with.waiting...)
		if err != nil {
			return fmt.Errorf("the session that held the lock has ended: %w", err)
		}
		if err := checkNoReplicas(s, with); err != nil {
			return err
		}

		// A session that is blocked in consecutive polls counts as one statement.
		before := waiting
		waiting = map[string]bool{}
		for _, session := range sessions {
			waiting[session] = true
			if !before[session] {
				n++
			}
		}

		if err := l.count(n); err != nil {
			return err
		}
	}
}
