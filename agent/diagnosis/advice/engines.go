package advice

import (
	"cmp"

	"github.com/mooring-dev/mooring/agent/api/state"
)

const longCommand = "one long command delays all others: find its keys with SLOWLOG GET, and do the work in small parts, " +
	"as SCAN does"

const retireBefore = "make the clients' pools close idle connections before "

// wireTemplates replaces the texts of actions that do not fit the servers of a protocol.
var wireTemplates = map[state.Wire]map[string]string{
	state.WirePostgreSQL: {"retire-connections": retireBefore + "idle_session_timeout, or a pooler's client_idle_timeout"},
	state.WireRedis: {
		"retire-connections": retireBefore + "the setting timeout, or raise that", "check-dropped": "check maxclients with INFO clients",
		"limit-statement": longCommand, "check-plan": longCommand, "check-growth": longCommand,
		"reduce-writes": longCommand, "check-dropped-index": longCommand,
		"check-unknown-time": "it is unknown where the time goes, but ",
		"check-sleep":        "the time is spent asleep: check $locks",
		"find-statement":     "look for a new or more expensive command with INFO commandstats and SLOWLOG GET",
		"reduce-memory": "check INFO memory: maxmemory must leave room for client buffers and background saves; " +
			"or raise the limit: $resizeMemory",
		"compare-plans": "each call does more work here: find the large keys of this shard with SLOWLOG GET and " +
			"redis-cli --bigkeys, and split them",
		"compare-peers":       "compare its limits, its background saves and the size of its keys with those of its peers",
		"check-plan-or-cache": "check for a restart, a synchronizing replica or swapping",
		"check-rows-requested": "the command returns more data than before: check the size of its keys, and the range that " +
			"the application requests",
		"free-threads": "one thread runs all commands: find the long ones with SLOWLOG GET, or add shards",
		"replace-loop": "replace the loop in the application with one command for all keys, such as MGET, or with a pipeline",
		"read-faster": "the server is waiting for clients: make them read faster or fetch less at once (SCAN, a smaller " +
			"range), then check the network for packet loss and bandwidth limits",
		"find-hung-client": "a client is hung or disconnected, and its reply stays in memory: find its address with $sessions",
		"check-volume": "check the volume's latency and provider limits, and other users of the device; a background " +
			"save or an AOF rewrite is the usual cause",
		"check-fsync":   "with appendfsync always, every write waits for fsync: ",
		"check-replica": "check $replication here and on the primary, and the network between them",
		"limit-background": "look for a background save, an AOF rewrite, a synchronizing replica or another process in " +
			"the container (INFO persistence), and reschedule it",
	},
	state.WireMongoDB: {
		"replace-loop": "replace the loop in the application with one command for all documents, such as a bulk write",
		"read-faster": "the server is waiting for clients: make them read faster or fetch fewer documents (a limit, a " +
			"smaller batch), then check the network for packet loss and bandwidth limits",
		"check-volume": "check the volume's latency and provider limits, and other users of the device; a checkpoint, " +
			"backup or index build that started at that time is the usual cause",
		"reduce-memory": "reduce WiredTiger's cacheSizeGB or the number of connections, or raise the limit: $resizeMemory",
		"index-applied-table": "let the applier work, and do not limit it; look for a large write or an index build on " +
			"the primary",
	},
	state.WireMySQL: {
		"retire-connections": retireBefore + "wait_timeout, or raise that",
		"check-volume": "check the volume's latency and provider limits, and other users of the device; a backup, a " +
			"purge or a flush of dirty pages that started at that time is the usual cause",
	},
}

// The kinds of locks.
const (
	anyLock      = ""
	rowLock      = "row"
	tableLock    = "table"
	advisoryLock = "advisory"
)

// mysqlLocks avoids sys.schema_table_lock_waits, which omits global read locks and lists waiters as blockers.
var mysqlLocks = map[string]string{
	anyLock:      "SHOW FULL PROCESSLIST, then performance_schema.metadata_locks or, for row locks, sys.innodb_lock_waits",
	tableLock:    "SHOW FULL PROCESSLIST and performance_schema.metadata_locks or, before 8.0, information_schema.innodb_trx",
	advisoryLock: getLockViews,
}

const getLockViews = "SHOW FULL PROCESSLIST and IS_USED_LOCK(name)"

// otherLockViews has the views for the locks that an engine's LockViews omit. They need no setting or plugin.
var otherLockViews = map[state.Engine]map[string]string{
	state.MySQL:   mysqlLocks,
	state.Percona: mysqlLocks,
	state.MariaDB: {
		anyLock:      "SHOW FULL PROCESSLIST, then information_schema.innodb_trx or, for row locks, innodb_lock_waits",
		tableLock:    "SHOW FULL PROCESSLIST and information_schema.innodb_trx",
		advisoryLock: getLockViews,
	},
	state.TiDB: {
		anyLock:   "information_schema.data_lock_waits and cluster_tidb_trx, and for DDL mysql.tidb_mdl_view",
		rowLock:   "information_schema.data_lock_waits and cluster_tidb_trx",
		tableLock: "mysql.tidb_mdl_view",
	},
	// A write that conflicts with a transaction retries without waiting for a lock.
	state.MongoDB: {anyLock: mongoDBOperations, rowLock: mongoDBOperations},
}

const mongoDBOperations = "db.currentOp(): see waitingForLock, writeConflicts and transaction"

func lockViews(e state.Engine, kind string) string {
	return cmp.Or(otherLockViews[e][kind], e.Traits().LockViews, "the database's lock views")
}

// poolSettings names the settings that limit each gateway's pool.
var poolSettings = map[state.Engine]string{
	state.PgBouncer: "default_pool_size or max_db_connections",
	state.Pgpool:    "num_init_children",
	state.ProxySQL:  "max_connections in mysql_servers",
	state.Mongos:    "ShardingTaskExecutorPoolMaxSize",
	state.VTGate:    "--queryserver-config-transaction-cap or --queryserver-config-pool-size of vttablet",
}

const bufferPool = "innodb_buffer_pool_size, within the memory limit"

var cacheSettings = map[state.Engine]string{
	state.MySQL: bufferPool, state.Percona: bufferPool, state.MariaDB: bufferPool,
	state.PostgreSQL: "the memory limit and shared_buffers",
	state.MongoDB:    "WiredTiger's cacheSizeGB, within the memory limit",
}

const orderLocks = "make the transactions take their locks in the same order, and retry those that fail; " +
	"with several primaries, write to one"

// errorAdvice applies to the codes that have no advice of their own.
var errorAdvice = map[state.ErrorClass]string{
	state.ErrorOther: "find the error's text in the log of the application or the server",
	state.ErrorTooManyConnections: "have the holder of the connections close them or shrink its pool; " +
		"raise the limit only if all are needed",
	state.ErrorBadLogin:    "check the client's account, password and database, for example after a rotation",
	state.ErrorDeadlock:    orderLocks,
	state.ErrorConflict:    "shorten the conflicting transactions and retry those that fail",
	state.ErrorTimedOut:    "find out what delays the statement, or whether its timeout was lowered",
	state.ErrorReadOnly:    "send writes to the primary; if this is the primary, find out what made it read-only",
	state.ErrorNoSpace:     "free or expand the volume; do not delete the server's log files by hand",
	state.ErrorNoMemory:    "reduce the data or the memory that statements use, or give the server more memory",
	state.ErrorWrongSchema: "make the application's release and the schema match",
	state.ErrorDenied:      "restore the account's privileges, or remove the statement from the application",
	state.ErrorAborted:     "fix the error that ended the transaction, and make the application roll back after it",
}

// ErrorName returns a code with its meaning, if that is known.
func ErrorName(e state.Engine, code string) string {
	if name := e.ErrorCode(code).Name; name != "" {
		return code + " (" + name + ")"
	}
	return code
}
