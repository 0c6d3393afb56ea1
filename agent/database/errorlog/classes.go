package errorlog

import (
	"slices"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// rule gives a class to the messages that start with one of its forms, in which * stands for any text.
type rule struct {
	class state.LogClass
	forms []string
}

// table describes the log of an engine. The first rule that matches applies. Without one, the severity decides.
type table struct {
	parse func(line string) (s severity, message string)
	rules []rule
}

func is(class state.LogClass, forms ...string) rule {
	for i := range forms {
		forms[i] += "*"
	}
	return rule{class, forms}
}

// systemErrors are the rules for the messages that start with a prefix and quote an error of the operating system.
func systemErrors(prefix string) []rule {
	return []rule{
		is(state.LogDiskFull, prefix+"*o space left on device", prefix+"*isk quota exceeded"),
		is(state.LogIOError, prefix+"*nput/output error", prefix+"*ead-only file system"),
		is(state.LogNoFiles, prefix+"*oo many open files"),
		is(state.LogNoMemory, prefix+"*annot allocate memory"),
	}
}

// Messages can quote what a client has sent, so PostgreSQL's forms start with the server's own words.
var postgres = &table{parsePostgres, slices.Concat([]rule{
	is(state.LogLogin, `role "*" does not exist`, `database "*" does not exist`),
	// A segment in /dev/shm is memory.
	is(state.LogNoMemory, "out of memory", "out of shared memory", "could not resize shared memory", "could not fork"),
}, systemErrors("could not "), []rule{
	is(state.LogCorruption, "invalid page in block", "page verification failed", "could not access status of transaction",
		"missing chunk number", "unexpected chunk", "found xmin * from before", "compressed * data is corrupt",
		"could not read block* read only", "index * contains unexpected zero page", "index * contains corrupted page",
		"could not locate a valid checkpoint record"),
	is(state.LogIOError, "could not fsync", "could not fdatasync"),
	is(state.LogWraparound, "database * must be vacuumed", "database is not accepting commands"),
	is(state.LogCrash, "server process * was terminated by", "client backend * was terminated by",
		"checkpointer process * was terminated by", "background writer process * was terminated by",
		"WAL * process * was terminated by", "startup process * was terminated by", "background worker * was terminated by",
		"autovacuum * was terminated by", "database system was not properly shut down"),
	is(state.LogArchive, "archive command failed", "archiving write-ahead log file * failed"),
	is(state.LogReplication, "requested WAL segment * has already been removed", "could not receive data from WAL stream",
		"could not connect to the primary server", "could not start WAL streaming", "terminating walsender process due to",
		"streaming replication receiver * could not connect to", "synchronization worker * could not connect to",
		"terminating walreceiver due to", "canceling statement due to conflict with recovery",
		"terminating connection due to conflict with recovery", "invalidating * slot"),
	is(state.LogCheckpoints, "checkpoints are occurring too frequently"),
	is(state.LogSetting, "configuration file * contains errors", "parameter * cannot be changed without restarting"),
	is(state.LogConnections, "sorry, too many clients", "remaining connection slots", "too many connections for"),
	is(state.LogLogin, "password authentication failed", "Peer authentication failed", "LDAP authentication failed",
		"certificate authentication failed", "GSSAPI authentication failed", "no pg_hba.conf entry", "pg_hba.conf rejects"),
	is(state.LogTLS, "could not accept SSL connection", "SSL error"),
	is(state.LogClient, "could not receive data from client", "could not send data to client", "connection to client lost",
		"unexpected EOF on client connection", "incomplete startup packet"),
	is(state.LogDeadlock, "deadlock detected"),
	is(state.LogLockWait, "process * still waiting for", "canceling statement due to lock timeout", "could not obtain lock"),
	is(state.LogTimeout, "canceling statement due to statement timeout", "terminating connection due to * timeout"),
	is(state.LogRestart, "database system is ready", "database system is shut down", "the database system is",
		"terminating connection due to administrator", "terminating connection because of crash"),
})}

var mysql = &table{parseMySQL, slices.Concat([]rule{
	// MySQL 8.4 picks a plugin at random for an unknown account, including the one that it disables by default.
	is(state.LogLogin, "Access denied for user", "Plugin 'mysql_native_password' is not loaded"),
	is(state.LogClient, "Aborted connection", "Got an error reading communication", "Got timeout"),
	// These quote statements and rows.
	is(state.LogReplication, "Slave SQL", "Slave I/O", "Replica SQL", "Replica I/O", "Error reading packet from server",
		"Error running query, * SQL thread aborted", "Timeout waiting for reply of binlog",
		"Plugin group_replication reported: *unreachable", "Plugin group_replication reported: *expelled"),
	is(state.LogOtherWarn, "Unsafe statement", "Event Scheduler"),
	is(state.LogDiskFull, "Disk is full", "The table * is full", "Operating system error number 28 "),
}, systemErrors(""), []rule{
	is(state.LogCorruption, "Database page corruption", "Checksum mismatch", "*is marked as crashed", "Incorrect key file",
		"Index * is corrupted", "Table * is corrupt", "Flagged corruption", "Failed to read page * Page read from tablespace is corrupted"),
	is(state.LogIOError, "Operating system error number 5 "),
	is(state.LogNoMemory, "Out of memory", "Cannot allocate", "Can't create * thread"),
	is(state.LogCrash, "*got signal", "Assertion failure", "Starting crash recovery", "Starting XA crash recovery",
		"Database was not shutdown normally"),
	is(state.LogCheckpoints, "Redo log writer is waiting", "Threads are unable to reserve space in redo log",
		"page_cleaner: * intended loop took", "Page cleaner took", "Difficult to find free blocks"),
	is(state.LogSetting, "unknown variable", "unknown option"),
	is(state.LogConnections, "Too many connections"),
	is(state.LogTLS, "Failed to set up SSL", "SSL error", "Bad handshake"),
	is(state.LogDeadlock, "Transactions deadlock detected"),
	is(state.LogLockWait, "A long semaphore wait", "Long wait"),
	is(state.LogRestart, "ready for connections", "Shutdown complete"),
})}

var tidb = &table{parseTiDB, slices.Concat([]rule{
	is(state.LogStatement, "command dispatched failed"), // it quotes the statement
}, systemErrors(""), []rule{
	is(state.LogCorruption, "admin check found data inconsistency", "*Corruption: "),
	is(state.LogDiskFull, "*disk full", "*AlreadyFull"),
	is(state.LogNoMemory, "*memory controller tries to kill", "memory exceeds quota", "tidb-server has the risk of OOM"),
	is(state.LogCrash, "panic in the recoverable goroutine", "connection running loop panic"),
	is(state.LogLogin, "*Access denied for user"),
	is(state.LogClient, "read packet failed", "read packet timeout"),
	is(state.LogDeadlock, "deadlock detected"),
	is(state.LogTimeout, "execution timeout"),
	is(state.LogRestart, "Welcome to ", "got signal to exit"),
})}

var redis = &table{parseRedis, slices.Concat(systemErrors(""), []rule{
	is(state.LogCorruption, "Wrong RDB checksum", "Bad file format", "Short read or OOM loading", "Internal error in RDB"),
	is(state.LogNoMemory, "Out Of Memory allocating"),
	is(state.LogCrash, "Redis * crashed by signal", "Valkey * crashed by signal", "=== ASSERTION FAILED"),
	is(state.LogArchive, "Background saving error", "Background saving terminated by", "Background AOF rewrite terminated with error",
		"Failed opening the temp RDB", "Error writing to the AOF"),
	is(state.LogReplication, "Connection with master lost", "Connection with primary lost", "Connection with replica * lost",
		"Error condition on socket for SYNC", "MASTER timeout", "PRIMARY timeout", "Disconnecting timedout replica",
		"Cluster state changed: fail"),
	is(state.LogCheckpoints, "Asynchronous AOF fsync is taking too long"),
	is(state.LogTLS, "Error accepting a client connection: error:"),
	is(state.LogClient, "Client * for overcoming of output buffer limits", "Closing client that reached max query buffer"),
	is(state.LogTimeout, "Slow script detected", "Lua slow script detected"),
	is(state.LogRestart, "Ready to accept connections", "* is now ready to exit", "oO0OoO0OoO0Oo", "User requested shutdown"),
})}

var mongo = &table{parseMongo, slices.Concat([]rule{
	is("", "Slow query"), // it quotes the command
	is(state.LogStatement, "Plan executor error", "Aggregate command executor error", "getMore command executor error"),
	is(state.LogLogin, "Authentication failed", "Failed to authenticate"),
}, systemErrors(""), []rule{
	is(state.LogCorruption, "WiredTiger *checksum error", "WiredTiger *WT_TRY_SALVAGE", "WiredTiger *corrupt"),
	is(state.LogNoMemory, "*out of memory"),
	is(state.LogCrash, "Fatal assertion", "Invariant failure", "Detected unclean shutdown"),
	is(state.LogReplication, "We are too stale", "Too stale", "Starting rollback", "Member is now in state DOWN",
		"Heartbeat failed after max retries"),
	is(state.LogCheckpoints, "Flow control is engaged"),
	is(state.LogConnections, "Connection refused because there are too many"),
	is(state.LogTLS, "SSL peer certificate validation failed", "Error receiving request from client*SSLHandshakeFailed"),
	is(state.LogClient, "Interrupted operation as its client disconnected", "Error sending response to client"),
	is(state.LogRestart, "Waiting for connections", "Now exiting"),
})}

var pgBouncer = &table{parsePgBouncer, slices.Concat(systemErrors(""), []rule{
	is(state.LogConnections, "*pooler error: no more connections allowed"),
	is(state.LogLogin, "*pooler error: *authentication failed", "*pooler error: no such ", "*pooler error: login failed"),
	is(state.LogTLS, "*TLS * error"),
	is(state.LogTimeout, "*pooler error: *_timeout"),
	is(state.LogClient, "*closing because: client unexpected eof", "*closing because: server conn crashed"),
	is(state.LogRestart, "process up", "got SIG*shut"),
})}

// tableOf returns nil for an engine whose log is not known.
func tableOf(e state.Engine) *table {
	switch e {
	case state.PostgreSQL, state.OpenGauss, state.KingbaseES, state.TDSQLPG:
		return postgres
	case state.MySQL, state.MariaDB, state.Percona:
		return mysql
	case state.TiDB, state.TiKV, state.PD:
		return tidb
	case state.Redis, state.Valkey:
		return redis
	case state.MongoDB, state.Mongos:
		return mongo
	case state.PgBouncer:
		return pgBouncer
	}
	return nil
}

// classify returns "" for a routine line.
func (t *table) classify(line string) (state.LogClass, severity) {
	s, message := t.parse(line)
	if s < routine {
		return "", s
	}
	for _, r := range t.rules {
		if slices.ContainsFunc(r.forms, func(form string) bool { return state.MatchWildcard(form, message) }) {
			return r.class, s
		}
	}
	return unmatched[s], s
}

var unmatched = map[severity]state.LogClass{
	warning: state.LogOtherWarn, failedStatement: state.LogStatement, failure: state.LogOtherError, fatal: state.LogCrash,
}
