package activeprobe

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// postgresIDs is the age at which the server stops assigning IDs (SetTransactionIdLimit in varsup.c).
const postgresIDs = 1<<31 - 3_000_000

// These queries work from PostgreSQL 10. Without pg_read_all_stats, they find fewer holders.
const (
	postgresIsClient = `coalesce(backend_type = 'client backend', datid IS NOT NULL AND usesysid IS NOT NULL)`

	// A connection limit of -2 marks a database that is partly dropped.
	postgresSupplies = `/* mooring */ SELECT a.*, d.*, s.*, standby, pg_wal_lsn_diff(lsn, '0/0') AS position,
current_setting('max_connections')::int - current_setting('superuser_reserved_connections')::int
- coalesce(current_setting('reserved_connections', true)::int, 0) AS max_connections,
pg_size_bytes(current_setting('shared_buffers')) AS cache,
pg_size_bytes(current_setting('wal_segment_size')) AS segment,
pg_size_bytes(current_setting('max_slot_wal_keep_size', true)) AS max_retained,
NOT standby AND current_setting('synchronous_standby_names') <> '' AS synchronous,
CASE WHEN standby THEN pg_is_wal_replay_paused() END AS paused,
NOT standby AND current_setting('archive_mode') <> 'off' AS archives, last_archived_wal, last_failed_wal,
last_failed_time > coalesce(last_archived_time, '-infinity') AS failing,
EXISTS (SELECT FROM pg_stat_get_wal_senders() WHERE state = 'backup') AS backup,
EXISTS (SELECT FROM pg_prepared_xact()) AS prepared
FROM pg_stat_archiver,
(SELECT count(*) FILTER (WHERE ` + postgresIsClient + `) AS connections,
bool_or(xact_start < now() - interval '%d s' OR backend_type = 'walsender' AND backend_xmin IS NOT NULL) AS old,
max(wait_event_type || ':' || wait_event) FILTER (WHERE backend_type = 'startup') AS replay,
max(pid) FILTER (WHERE backend_type = 'startup' AND coalesce(wait_event_type, 'IO') IN ('IO', 'LWLock')) AS applier,
bool_or(state = 'active' AND query ~* '^\s*(auto)?vacuum') AS vacuum,
bool_or(state = 'active' AND query ~* '^\s*(create\s+(unique\s+)?|re)index') AS indexing,
bool_or(backend_type = 'checkpointer' AND wait_event_type = 'IO') AS checkpoint FROM pg_stat_get_activity(NULL)) a,
(SELECT max(age(datfrozenxid)) AS xids, max(mxid_age(datminmxid)) AS multixacts
FROM pg_database WHERE datconnlimit <> -2) d,
(SELECT standby, CASE WHEN standby THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_lsn() END AS lsn
FROM pg_is_in_recovery() standby) l LEFT JOIN LATERAL
(SELECT slot_name, active, restart_lsn, pg_wal_lsn_diff(lsn, restart_lsn) AS retained FROM pg_get_replication_slots()
ORDER BY restart_lsn LIMIT 1) s ON true`

	postgresConnections = `/* mooring */ SELECT usename AS name, application_name AS application, count(*) AS n
FROM pg_stat_activity WHERE ` + postgresIsClient + ` GROUP BY 1, 2 ORDER BY 3 DESC LIMIT 1`

	// Later snapshots are as old as the oldest writer, so the earliest transaction wins a tie.
	postgresOldest = `/* mooring */ SELECT pid, state, usename, datname, host(client_addr), client_port, backend_type,
application_name AS application, left(query, %d) AS query, greatest(age(backend_xmin), age(backend_xid)) AS behind,
extract(epoch FROM now() - state_change) AS age, extract(epoch FROM now() - xact_start) AS transaction_age
FROM pg_stat_activity WHERE pid <> pg_backend_pid() AND %s ORDER BY behind DESC NULLS LAST, xact_start LIMIT 1`
	// Cleanup ignores the snapshots of vacuums.
	postgresHasSnapshot = `coalesce(backend_xmin, backend_xid) IS NOT NULL
AND backend_type IN ('client backend', 'walsender') AND query !~* '^\s*vacuum'`
	// pg_blocking_pids ignores the startup process, which is the only one on a standby to ask for this mode.
	postgresLocksReplay = `pid IN (SELECT h.pid FROM pg_locks w JOIN pg_locks h USING (database, relation)
WHERE NOT w.granted AND w.mode = 'AccessExclusiveLock' AND h.granted)`

	// The name of a prepared transaction is a literal, so it is not read. An invalidated slot still shows its xmin,
	// but holds nothing. The column wal_status exists from PostgreSQL 13.
	postgresDetached = `/* mooring */ SELECT NULL AS slot_name, NULL AS active, owner, database,
age(transaction) AS behind, extract(epoch FROM now() - prepared) AS age FROM pg_prepared_xacts
UNION ALL SELECT slot_name, active, NULL, NULL, greatest(age(xmin), CASE WHEN NOT active THEN age(catalog_xmin) END),
NULL FROM pg_replication_slots s WHERE NOT pg_is_in_recovery() AND to_jsonb(s) ->> 'wal_status' IS DISTINCT FROM 'lost'
ORDER BY behind DESC NULLS LAST LIMIT 1`
)

// oldFeedback is the number of transactions from which a standby's snapshot, whose age is unknown, counts as old.
const oldFeedback = 1000

var postgresTasks = map[string]state.Task{
	"vacuum": state.TaskVacuum, "indexing": state.TaskIndexBuild, "checkpoint": state.TaskCheckpoint,
	"backup": state.TaskBackup,
}

// readSupplies sends a single query, unless that shows a holder.
func (s *postgres) readSupplies(v *inventory) error {
	rows, err := s.query(fmt.Sprintf(postgresSupplies, oldSnapshotSeconds))
	if len(rows) == 0 {
		return err
	}
	r := rows[0]
	v.add(state.SupplyConnections, r["connections"], amountOf(r["max_connections"]))
	v.add(state.SupplyPageCache, "0", amountOf(r["cache"]))
	v.add(state.SupplyTransactionIDs, r["xids"], postgresIDs)
	v.add(state.SupplyMultixactIDs, r["multixacts"], postgresIDs)
	v.addRetainedWAL(r, &s.retention, time.Now())
	v.synchronous = new(r["synchronous"] == "t")
	for column, task := range postgresTasks {
		if r[column] == "t" {
			v.tasks = append(v.tasks, task)
		}
	}
	slices.Sort(v.tasks)

	err = s.readReplayHolder(v, r)
	if err == nil && (r["prepared"] == "t" || r["slot_name"] != "") {
		err = s.readDetachedHolder(v)
	}
	if err == nil && r["old"] == "t" {
		err = s.readOldest(v, state.HeldSnapshot, postgresHasSnapshot)
	}
	if err == nil && v.halfUsed(state.SupplyConnections) {
		rows, err = s.query(postgresConnections)
		v.holdConnections(rows)
	}
	return err
}

// slotCopyPause is longer than the period at which an operator or the server advances the slots of a standby.
const slotCopyPause = 5 * time.Minute

// walRetention has what a single reading does not show.
type walRetention struct {
	// slotPosition is that of the oldest slot, since slotMoved.
	slotPosition string
	slotMoved    time.Time
	// failedFile is what the archiver last failed on, and failedAt the end of the WAL when that was first seen.
	failedFile string
	failedAt   int64
}

// slotStalled allows for the copies of slots on a standby, which are always inactive.
func (w *walRetention) slotStalled(r map[string]string, now time.Time) bool {
	if w.slotPosition != r["restart_lsn"] {
		w.slotPosition = r["restart_lsn"]
		w.slotMoved = now
	}
	return r["active"] == "f" && (r["standby"] != "t" || now.Sub(w.slotMoved) >= slotCopyPause)
}

// unarchivedFrom returns a position from which a failing archiver retains all WAL. After a promotion, it fails on the
// timeline's history file, whose name has no position.
func (w *walRetention) unarchivedFrom(file string, segment, position int64) int64 {
	if start, known := segmentStart(file, segment); known {
		return start
	}
	if w.failedFile != file {
		w.failedFile = file
		w.failedAt = position
	}
	return w.failedAt
}

// addRetainedWAL names a holder only if it retains more than the segment in use.
func (v *inventory) addRetainedWAL(r map[string]string, seen *walRetention, now time.Time) {
	segment := amountOf(r["segment"])
	retain := func(kind state.SupplyKind, limit int64, h state.Holder) {
		v.supplies = append(v.supplies, state.Supply{Kind: kind, Used: h.Amount, Limit: limit})
		if h.Amount >= segment {
			v.hold(h)
		}
	}
	retain(state.SupplySlotLog, amountOf(r["max_retained"]), state.Holder{
		Of: state.HeldLog, Kind: state.HolderSlot, Name: r["slot_name"], Amount: amountOf(r["retained"]),
		Stalled: seen.slotStalled(r, now),
	})
	archiver := state.Holder{Of: state.HeldLog, Kind: state.HolderArchiver, Stalled: r["failing"] == "t"}
	if r["archives"] == "t" {
		next, known := segmentStart(r["last_archived_wal"], segment)
		next += segment
		position := bytesOf([]byte(r["position"]))
		if position == nil || !known && !archiver.Stalled {
			return
		}
		if archiver.Stalled {
			next = seen.unarchivedFrom(r["last_failed_wal"], segment, *position)
		}
		archiver.Amount = max(0, *position-next)
	}
	retain(state.SupplyUnarchivedLog, 0, archiver)
}

// segmentStart returns the position of a WAL file, or false for the other files that are archived.
func segmentStart(name string, size int64) (int64, bool) {
	const (
		timelineDigits = 8
		nameDigits     = 24
		lowBits        = 1<<32 - 1
	)
	if len(name) != nameDigits {
		return 0, false
	}
	n, err := strconv.ParseInt(name[timelineDigits:], 16, 64)
	return n&^lowBits + n&lowBits*size, err == nil
}

// readReplayHolder goes by the startup process's wait event. A conflict with a snapshot has one from PostgreSQL 13.
func (s *postgres) readReplayHolder(v *inventory, r map[string]string) error {
	switch class, event, _ := strings.Cut(r["replay"], ":"); {
	case r["paused"] == "t":
		v.hold(state.Holder{Of: state.HeldReplay, Kind: state.HolderPause})
	case event == "RecoveryApplyDelay":
		v.hold(state.Holder{Of: state.HeldReplay, Kind: state.HolderDelay})
	case event == "RecoveryConflictSnapshot":
		return s.readOldest(v, state.HeldReplay, postgresHasSnapshot+" AND backend_type <> 'walsender'")
	case class == "Lock":
		return s.readOldest(v, state.HeldReplay, postgresLocksReplay)
	case v.replicaLags && r["applier"] != "":
		applier := state.Session{
			ID: sessionID(r["applier"]), State: state.SessionRunning, Application: state.ApplierApplication, Wait: r["replay"],
		}
		v.hold(state.Holder{Of: state.HeldApplier, Kind: state.HolderSession, Session: applier})
	}
	return nil
}

func (s *postgres) readOldest(v *inventory, of state.Held, condition string) error {
	rows, err := s.query(fmt.Sprintf(postgresOldest, maxStatement, condition))
	for _, r := range rows {
		h := state.Holder{Of: of, Kind: state.HolderSession, Session: postgresNode(r).Session}
		h.Amount = amountOf(r["behind"])
		if r["backend_type"] == "walsender" {
			h.Kind = state.HolderStandby
			h.Name = r["application"]
			h.Session = state.Session{}
		}
		if of == state.HeldReplay || isOldSnapshot(h) {
			v.hold(h)
		}
	}
	return err
}

// readDetachedHolder finds the oldest snapshot that has no session.
func (s *postgres) readDetachedHolder(v *inventory) error {
	rows, err := s.query(postgresDetached)
	for _, r := range rows {
		h := state.Holder{
			Of: state.HeldSnapshot, Kind: state.HolderSlot, Name: r["slot_name"],
			Amount: amountOf(r["behind"]), Stalled: r["active"] == "f",
		}
		if h.Name == "" {
			h.Kind = state.HolderPrepared
			h.Session = state.Session{User: r["owner"], Database: r["database"], TransactionAge: ageOf(r["age"])}
		}
		if isOldSnapshot(h) {
			v.hold(h)
		}
	}
	return err
}

func isOldSnapshot(h state.Holder) bool {
	if h.Kind == state.HolderSlot || h.Kind == state.HolderStandby {
		return h.Amount >= oldFeedback
	}
	return h.Session.TransactionAge.Seconds() >= oldSnapshotSeconds
}
