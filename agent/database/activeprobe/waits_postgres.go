package activeprobe

import (
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/locktree"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
)

// postgresWaiters limits the calls of pg_blocking_pids, each of which briefly locks the whole lock table.
const postgresWaiters = 100

// postgresWaits follows some waiters to their roots, and adds the other long or waiting statements and open
// transactions. Any account can read the PIDs, users, databases and applications.
const postgresWaits = `/* mooring */ WITH RECURSIVE w(pid, blockers) AS (
SELECT pid, (pg_blocking_pids(pid))[1:8] FROM (SELECT DISTINCT pid FROM pg_locks WHERE NOT granted LIMIT %d) s
UNION SELECT pid, (pg_blocking_pids(pid))[1:8] FROM (SELECT DISTINCT unnest(blockers) AS pid FROM w) s)
SELECT pid, array_to_string(blockers, ' ') AS blockers, state, usename, datname, host(client_addr), client_port, backend_type,
coalesce(nullif(application_name, ''), nullif(backend_type, 'client backend')) AS application,
extract(epoch FROM now() - state_change) AS age, extract(epoch FROM now() - xact_start) AS transaction_age,
CASE WHEN state = 'active' THEN wait_event_type || ':' || wait_event END AS wait, left(query, %d) AS query
FROM w FULL JOIN pg_stat_activity a USING (pid)
WHERE w.pid IS NOT NULL OR backend_type = 'client backend'
AND (xact_start < now() - interval '1 second' OR state = 'active' AND wait_event IS NOT NULL)
ORDER BY cardinality(blockers), xact_start LIMIT %d`

// postgresCensus counts what postgresWaits omits. Any account can read pg_locks.
const postgresCensus = `/* mooring */ SELECT CASE WHEN state = 'active' THEN wait_event_type || ':' || wait_event END AS wait,
count(*) AS sessions, count(l.pid) AS blocked
FROM pg_stat_activity LEFT JOIN (SELECT DISTINCT pid FROM pg_locks WHERE NOT granted) l USING (pid)
WHERE l.pid IS NOT NULL OR backend_type = 'client backend' GROUP BY 1`

const notePostgresStats = "the server hides wait events and statements: grant pg_read_all_stats to the probe's account"

var postgresStates = map[string]string{
	"active": state.SessionRunning, "fastpath function call": state.SessionRunning, "idle": state.SessionIdle,
	"idle in transaction":           state.SessionIdleInTransaction,
	"idle in transaction (aborted)": state.SessionIdleInTransaction,
}

func (s *postgres) readWaits(g *locktree.Graph) error {
	rows, err := s.query(fmt.Sprintf(postgresWaits, postgresWaiters, maxStatement, maxSessions))
	if err != nil {
		return err
	}
	blocked := 0
	for _, row := range rows {
		if row["query"] == "<insufficient privilege>" {
			row["query"] = ""
			g.Note(notePostgresStats)
		}
		n := postgresNode(row)

		g.Nodes[row["pid"]] = n
		if n.Blocked {
			blocked++
		}
	}
	if blocked >= postgresWaiters {
		g.Note(noteTruncated)
	}
	if _, ok := g.Nodes["0"]; ok {
		g.Note(notePrepared + "pg_prepared_xacts")
	}
	if blocked >= postgresWaiters || len(rows) == maxSessions {
		return s.countSessions(g)
	}
	return nil
}

func (s *postgres) countSessions(g *locktree.Graph) error {
	if time.Since(g.Time) > timeout { // one more slow query would make the server appear to hang
		g.Note(noteUncounted)
		return nil
	}
	rows, err := s.query(postgresCensus)
	for _, row := range rows {
		g.Count(state.Truncate(row["wait"], maxName, ""), sessionCount(row["sessions"]), sessionCount(row["blocked"]))
	}
	return unlessAnswered(g, err)
}

func postgresNode(row map[string]string) locktree.Node {
	s := state.Session{
		ID: sessionID(row["pid"]), State: postgresStates[row["state"]], User: row["usename"], Database: row["datname"],
		Application: row["application"], Age: ageOf(row["age"]), TransactionAge: ageOf(row["transaction_age"]),
		Text: normalized(sqltext.PostgreSQL, row["query"]), Wait: row["wait"],
	}
	if row["state"] == "idle in transaction (aborted)" { // its last statement has failed
		s.Text = sqltext.Outline(sqltext.PostgreSQL, s.Text)
	}
	if row["client_port"] == "-1" {
		s.Client = state.ClientLocal
	} else if row["host"] != "" {
		s.Client = net.JoinHostPort(row["host"], row["client_port"])
	}

	n := locktree.Node{Session: bounded(s), Blocked: row["blockers"] != "", BlockedBy: strings.Fields(row["blockers"])}
	n.WaitHidden = row["backend_type"] == ""
	// Other processes belong to replication, recovery or an extension.
	ordinary := row["backend_type"] == "client backend" || row["backend_type"] == "autovacuum worker"
	if s.ID != 0 && s.Database != "" && (ordinary || n.WaitHidden) {
		n.EndCommand = fmt.Sprintf("SELECT pg_terminate_backend(%d);", s.ID)
	}
	return n
}
