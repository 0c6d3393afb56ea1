package state

// ErrorClass groups the errors of all engines that call for the same response.
type ErrorClass int

// The error classes.
const (
	ErrorOther ErrorClass = iota
	ErrorTooManyConnections
	ErrorBadLogin
	ErrorDeadlock
	ErrorConflict
	ErrorTimedOut
	ErrorReadOnly
	ErrorNoSpace
	ErrorNoMemory
	ErrorWrongSchema
	ErrorDenied
	// ErrorAborted follows another error in the same transaction.
	ErrorAborted
)

// ErrorCode describes an error that is common in incidents.
type ErrorCode struct {
	Name  string
	Class ErrorClass
	// Advice is the next step. It is empty if the advice for the class applies.
	Advice string
}

// ErrorCode looks up an error of the engine. It returns the zero value if the code is unknown.
func (e Engine) ErrorCode(code string) ErrorCode {
	for _, table := range descriptions[e].errors {
		if c, ok := table[code]; ok {
			return c
		}
	}
	return ErrorCode{}
}

const restoreBinaryLog = "the source may have purged a log that the replica needs: rebuild the replica from a backup"

type errorTable map[string]ErrorCode

var postgresErrors = errorTable{
	"53300": {"too many connections", ErrorTooManyConnections, ""},
	"28P01": {"invalid password", ErrorBadLogin, ""},
	"28000": {"invalid authorization", ErrorBadLogin, "check that the role exists and may log in, and that pg_hba.conf " +
		"allows the client's address and encryption"},
	"3D000": {"unknown database", ErrorBadLogin, ""},
	"40P01": {"deadlock detected", ErrorDeadlock, ""},
	"40001": {"serialization failure", ErrorConflict, "shorten the conflicting transactions and retry those that fail; " +
		"on a standby, they conflict with recovery: see pg_stat_database_conflicts, hot_standby_feedback and " +
		"max_standby_streaming_delay"},
	"57014": {"statement timeout or cancellation", ErrorTimedOut, ""},
	"55P03": {"lock not available", ErrorTimedOut, "find the session that holds the lock in pg_locks; the statement " +
		"gave up because of lock_timeout or NOWAIT"},
	"25P03": {"idle in transaction timeout", ErrorTimedOut, "make the application finish its transactions within " +
		"idle_in_transaction_session_timeout"},
	"25006": {"read-only transaction", ErrorReadOnly, "send writes to the primary; if pg_is_in_recovery() is false " +
		"here, find out who set default_transaction_read_only or began the transaction as read-only"},
	"53100": {"disk full", ErrorNoSpace, "free or expand the volume that the server's log names, which is /dev/shm for " +
		"a shared memory segment; never delete files in pg_wal"},
	"53200": {"out of memory", ErrorNoMemory, "if the server's log says 'out of shared memory', use fewer tables, " +
		"partitions or advisory locks at once, or raise max_locks_per_transaction; otherwise reduce work_mem"},
	"42P01": {"undefined table", ErrorWrongSchema, ""},
	"42703": {"undefined column", ErrorWrongSchema, ""},
	"42883": {"undefined function", ErrorWrongSchema, ""},
	"42501": {"insufficient privilege", ErrorDenied, ""},
	"25P02": {"transaction already failed", ErrorAborted, ""},
	"23505": {"unique violation", ErrorOther, "find the constraint in the server's log; the application repeats a key, " +
		"or a sequence is behind its table, as after an import"},
	"23503": {"foreign key violation", ErrorOther, fixReferences},
	"23502": {"not-null violation", ErrorOther, fixValues},
	"23514": {"check violation", ErrorOther, fixValues},
	"22001": {"value too long", ErrorOther, fixValues},
	"22003": {"numeric value out of range", ErrorOther, widenKey},
	"22012": {"division by zero", ErrorOther, fixStatement},
	"2200H": {"sequence exhausted", ErrorOther, "find the sequence in pg_sequences, and raise its maximum; at the " +
		"limit of its type, change it and its column to bigint"},
	"42601": {"syntax error", ErrorOther, fixStatement},
	"26000": {"unknown prepared statement", ErrorOther, keepPrepared},
	"42P05": {"duplicate prepared statement", ErrorOther, keepPrepared},
	"0A000": {"feature not supported", ErrorOther, "if the server's log says 'cached plan must not change result " +
		"type', a table has changed: reconnect the clients; otherwise change the statement"},
	"53400": {"configuration limit exceeded", ErrorOther, "find the setting in the server's log; for temp_file_limit, " +
		"make the statement sort or join fewer rows"},
	"54000": {"program limit exceeded", ErrorOther, "find the limit in the server's log; for transaction ID " +
		"wraparound, release the oldest snapshot and run VACUUM; for an index row, index a shorter value"},
	"57P01": {"ended by an administrator", ErrorOther, "find out who shut down the server or called " +
		"pg_terminate_backend"},
	"57P03": {"cannot connect now", ErrorOther, "the server is starting, recovering or shutting down: follow its " +
		"progress in its log"},
	"58030": {"I/O error", ErrorOther, checkStorage},
	"XX001": {"data corrupted", ErrorOther, keepCorrupted},
	"08P01": {"protocol violation, or a pooler's error", ErrorOther, "find the error's text in the log of the pooler " +
		"or the server; PgBouncer uses this code for its limits and timeouts"},
	"XX002": {"index corrupted", ErrorOther, "find the index in the server's log, check the storage, and rebuild it " +
		"with REINDEX"},
	"58P01": {"missing file", ErrorOther, "find the file in the server's log: usually an extension's library, or WAL " +
		"that a replica still needs"},
	"53000": {"insufficient resources", ErrorOther, "find the resource in the server's log; it is usually the limit on " +
		"open files"},
	"54001": {"stack depth exceeded", ErrorOther, "look for a trigger or function that calls itself, or a very long " +
		"expression"},
	"55000": {"object not in the required state", ErrorOther, "find the object in the server's log, such as a " +
		"published table without a replica identity, or an unpopulated materialized view"},
	"57P05": {"idle session timeout", ErrorOther, "make the pool close its idle connections before " +
		"idle_session_timeout"},
	"25P04": {"transaction timeout", ErrorTimedOut, ""},
	"22P02": {"invalid input for a type", ErrorOther, fixValues},
	"22021": {"invalid byte sequence", ErrorOther, fixValues},
	"21000": {"more rows than expected", ErrorOther, "look for duplicates in the rows of the statement's subquery, or " +
		"of its ON CONFLICT DO UPDATE"},
	"P0001": {"raised by a function", ErrorOther, "find the message and the function or trigger in the server's log"},
	"42804": {"type mismatch", ErrorWrongSchema, ""},
	"42702": {"ambiguous column", ErrorWrongSchema, ""},
	"42704": {"undefined object", ErrorWrongSchema, ""},
	"42P10": {"no matching column or unique index", ErrorWrongSchema, ""},
	"3F000": {"undefined schema", ErrorWrongSchema, ""},
}

var mysqlErrors = errorTable{
	"1040": {"too many connections", ErrorTooManyConnections, ""},
	"1203": {"too many user connections", ErrorTooManyConnections, "have the account's clients close connections or " +
		"shrink their pools; raise max_user_connections only if all are needed"},
	"1226": {"the account's connection or query limit is reached", ErrorOther, "see the account's limits with SHOW " +
		"CREATE USER; shrink its pools, or raise the limit with ALTER USER"},
	"1045": {"access denied", ErrorBadLogin, ""},
	"1032": {"row not found", ErrorOther, "on a replica, the data differs from the primary's: compare the table, or " +
		"rebuild the replica"},
	"1236":  {"the source's binary log cannot be read", ErrorOther, restoreBinaryLog},
	"13114": {"the source's binary log cannot be read", ErrorOther, restoreBinaryLog},
	"2003":  {"cannot connect to the source", ErrorOther, "check that the source runs, and the network path to it"},
	"1049":  {"unknown database", ErrorBadLogin, ""},
	"1129": {"host blocked", ErrorBadLogin, "stop what aborts handshakes from that host (see max_connect_errors), then " +
		"run mysqladmin flush-hosts"},
	"1130": {"host not allowed", ErrorBadLogin, ""},
	"1213": {"deadlock", ErrorDeadlock, ""},
	"1020": {"record changed since it was read", ErrorConflict, ""},
	"1205": {"lock wait timeout", ErrorTimedOut, "find the transaction that holds the lock (SHOW FULL PROCESSLIST, " +
		"information_schema.innodb_trx), and have its client finish"},
	"3024": {"statement timeout", ErrorTimedOut, ""},
	"1969": {"statement timeout", ErrorTimedOut, ""},
	"1317": {"statement interrupted", ErrorTimedOut, "find out which client or tool sends KILL QUERY, and what delays " +
		"the statement"},
	"1290": {"prevented by an option such as read-only", ErrorReadOnly, "send writes to the primary; if this is the " +
		"primary, find out what left it read-only, such as a failover (SHOW VARIABLES LIKE '%read_only')"},
	"1792": {"read-only transaction", ErrorReadOnly, "find out why the client, its pool or the server's default starts " +
		"read-only transactions"},
	"1836": {"read-only mode", ErrorReadOnly, ""},
	"1021": {"disk full", ErrorNoSpace, ""},
	"1114": {"table is full", ErrorNoSpace, "check the free space of the data directory and tmpdir; for a MEMORY " +
		"table, check max_heap_table_size"},
	"1041": {"out of memory", ErrorNoMemory, ""},
	"1038": {"out of sort memory", ErrorNoMemory, "sort fewer or smaller columns, sort by an index, or raise " +
		"sort_buffer_size"},
	"1146": {"unknown table", ErrorWrongSchema, ""},
	"1054": {"unknown column", ErrorWrongSchema, ""},
	"1136": {"wrong number of columns", ErrorWrongSchema, ""},
	"1142": {"command denied", ErrorDenied, ""},
	"1044": {"database denied", ErrorDenied, ""},
	"1062": {"duplicate key", ErrorOther, "find the key in the application's log; the application repeats it, or an " +
		"AUTO_INCREMENT column has reached the limit of its type"},
	"1064": {"syntax error", ErrorOther, fixStatement},
	"1452": {"foreign key violation", ErrorOther, fixReferences},
	"1264": {"value out of range", ErrorOther, widenKey},
	"1406": {"value too long", ErrorOther, fixValues},
	"1153": {"packet too large", ErrorOther, "send smaller statements or values, or raise max_allowed_packet"},
	"1461": {"too many prepared statements", ErrorOther, "make the application close its prepared statements, or " +
		"reconnect it to free them; if Prepared_stmt_count has grown only with the connections, raise " +
		"max_prepared_stmt_count"},
	"1047": {"unknown command, or Galera node not ready", ErrorOther, "with Galera, check wsrep_ready and " +
		"wsrep_cluster_status, and send clients to a synced node"},
	"1451": {"row is still referenced", ErrorOther, fixReferences},
	"1048": {"column cannot be null", ErrorOther, fixValues},
	"1366": {"invalid value or character", ErrorOther, fixValues},
	"1690": {"result out of range", ErrorOther, fixValues},
	"1467": {"no next AUTO_INCREMENT value", ErrorOther, widenKey},
	"167":  {"AUTO_INCREMENT value out of range", ErrorOther, widenKey},
	"1364": {"column has no default", ErrorWrongSchema, ""},
	"1052": {"ambiguous column", ErrorWrongSchema, ""},
	"1176": {"unknown index in a hint", ErrorWrongSchema, ""},
	"1305": {"unknown routine or savepoint", ErrorWrongSchema, ""},
	"1356": {"invalid view", ErrorWrongSchema, ""},
	"1055": {"column not in GROUP BY", ErrorOther, "fix the statement, or find out who added ONLY_FULL_GROUP_BY to " +
		"sql_mode"},
	"1267": {"illegal mix of collations", ErrorOther, "give the compared columns and the connection the same collation"},
	"1143": {"column denied", ErrorDenied, ""},
	"1227": {"privilege required", ErrorDenied, ""},
	"1449": {"definer does not exist", ErrorOther, "recreate the account, or give the view, trigger or routine another " +
		"DEFINER"},
	"1820": {"password expired", ErrorOther, renewPassword},
	"1862": {"password expired", ErrorBadLogin, renewPassword},
	"3118": {"account locked", ErrorBadLogin, ""},
	"3159": {"TLS required", ErrorBadLogin, "enable TLS in the client, because require_secure_transport is on"},
	"1135": {"cannot create a thread", ErrorOther, "check the pod's limits on processes and memory, and shrink the " +
		"clients' pools"},
	"1197": {"transaction too large for the binary log", ErrorOther, "split the transaction, or raise " +
		"max_binlog_cache_size"},
	"1206": {"too many row locks", ErrorOther, "change fewer rows in each transaction, or raise " +
		"innodb_buffer_pool_size"},
	"1390": {"too many placeholders", ErrorOther, "send at most 65,535 parameters in one statement"},
	"1243": {"unknown prepared statement", ErrorOther, "make the client prepare its statements again after it " +
		"reconnects"},
	"1615": {"statement must be prepared again", ErrorOther, "look for repeated DDL or FLUSH TABLES, or raise " +
		"table_definition_cache"},
	"1412": {"table definition changed", ErrorOther, "retry the transactions that started before the table was rebuilt"},
	"3572": {"lock not available", ErrorConflict, ""},
	"3101": {"rolled back by group replication", ErrorConflict, "retry the transactions that fail, and write the same " +
		"rows on one primary"},
	"3100": {"replication hook failed", ErrorOther, "check the member's state, and " +
		"group_replication_transaction_size_limit"},
	"4031": {"disconnected for inactivity", ErrorOther, "make the pool close its idle connections before wait_timeout"},
	"1053": {"server is shutting down", ErrorOther, "find the reason in the server's log and the pod's events"},
	"3":    {"cannot write a file", ErrorOther, checkStorage},
	"1026": {"cannot write a file", ErrorOther, checkStorage},
	"1030": {"storage engine error", ErrorOther, checkStorage},
	"1194": {"table is marked as crashed", ErrorOther, keepCorrupted},
}

var mongoDBErrors = errorTable{
	"18":    {"authentication failed", ErrorBadLogin, ""},
	"13":    {"unauthorized", ErrorDenied, ""},
	"112":   {"write conflict", ErrorConflict, ""},
	"50":    {"time limit exceeded", ErrorTimedOut, ""},
	"24":    {"lock timeout", ErrorTimedOut, ""},
	"10107": {"not a writable primary", ErrorReadOnly, findPrimary},
	"14031": {"out of disk space", ErrorNoSpace, ""},
	"292": {"memory limit exceeded", ErrorNoMemory, "add an index for the sort, process fewer documents, or set " +
		"allowDiskUse"},
	"251": {"no such transaction", ErrorAborted, "retry the whole transaction; it was ended by a conflict, an election " +
		"or transactionLifetimeLimitSeconds"},
	"11000": {"duplicate key", ErrorOther, "find the index and the key in the application's log; concurrent upserts of " +
		"one key need a retry"},
	"43": {"cursor not found", ErrorOther, "fetch smaller batches, so that the cursor is not idle for " +
		"cursorTimeoutMillis, and fetch them from the same server"},
	"64": {"write concern not met", ErrorOther, "check the secondaries and their lag with rs.status(); the writes were " +
		"not rolled back"},
	"121": {"document validation failed", ErrorOther, "make the documents and the collection's validator match " +
		"(db.getCollectionInfos())"},
	"2": {"invalid value", ErrorOther, "find the error's text in the application's log; a hint for a dropped index is " +
		"a common cause"},
	"27":  {"index not found", ErrorWrongSchema, ""},
	"291": {"no query plan", ErrorOther, "create the index that the query requires, or check notablescan"},
	"100": {"write concern cannot be met", ErrorOther, "compare the clients' write concern with the members that hold " +
		"data in rs.conf()"},
	"13435": {"not the primary", ErrorOther, findPrimary},
	"189":   {"primary stepped down", ErrorOther, checkElection},
	"11602": {"interrupted by a change of role", ErrorOther, checkElection},
	"13436": {"neither primary nor secondary", ErrorOther, checkElection},
	"133":   {"no member matches the read preference", ErrorOther, checkElection},
	"91":    {"server is shutting down", ErrorOther, checkElection},
	"11601": {"operation interrupted", ErrorOther, "find out which client or tool calls killOp"},
	"262":   {"internal time limit exceeded", ErrorTimedOut, ""},
	"146":   {"memory limit of a stage exceeded", ErrorOther, "make the stage collect fewer or smaller values"},
	"10334": {"document too large", ErrorOther, "keep documents below 16 MiB, for example by moving a growing array to " +
		"its own collection"},
	"286": {"change stream history lost", ErrorOther, "synchronize the consumer again, and enlarge the oplog"},
	"261": {"too many sessions", ErrorOther, "make the application end its sessions and reuse its client"},
	"239": {"snapshot too old", ErrorOther, "shorten the read, or raise minSnapshotHistoryWindowInSeconds"},
}

var redisErrors = errorTable{
	"OOM": {"maxmemory reached", ErrorNoMemory, "find what has grown (INFO memory, redis-cli --bigkeys) and drain or " +
		"expire it, or raise maxmemory within the container's limit; let maxmemory-policy evict keys only if all are " +
		"a cache"},
	"READONLY": {"read-only replica", ErrorReadOnly, "reconnect the clients to the primary that INFO replication " +
		"names; after a failover, open connections stay on the old one"},
	"WRONGPASS": {"invalid password", ErrorBadLogin, ""},
	"NOAUTH":    {"not authenticated", ErrorBadLogin, ""},
	"NOPERM": {"no permission", ErrorDenied, "see the denied command or key with ACL LOG, and restore the permission " +
		"or change the application"},
	"BUSY": {"a script is running", ErrorTimedOut, "wait for the script, or end it with SCRIPT KILL or FUNCTION KILL, " +
		"which work only if it has not written; then split its work"},
	"EXECABORT": {"transaction discarded", ErrorAborted, ""},
	"MISCONF": {"cannot persist to disk", ErrorOther, "find out why saving fails (INFO persistence, the server's log): " +
		"usually a full or read-only volume, or no memory to fork; writes resume when a save succeeds"},
	"LOADING": {"loading its data", ErrorOther, "wait for the load to finish (INFO persistence), and find the reason " +
		"for the restart or full synchronization in the server's log"},
	"NOREPLICAS": {"too few replicas", ErrorOther, "restore the replicas that min-replicas-to-write requires; INFO " +
		"replication shows their lag"},
	"NOSCRIPT": {"unknown script", ErrorOther, "make the clients load their scripts again: a restart, a failover or " +
		"SCRIPT FLUSH removes them"},
	"WRONGTYPE": {"key of another type", ErrorOther, "find out which release or application uses the same key for " +
		"another type"},
	"MASTERDOWN": {"the link to the primary is down", ErrorOther, "restore the primary or the connection to it (INFO " +
		"replication)"},
	"CLUSTERDOWN": {"the cluster is down", ErrorOther, "find the failed primary or the unassigned slots with CLUSTER " +
		"INFO and CLUSTER NODES"},
	"MOVED":    {"the slot is on another node", ErrorOther, "use a cluster client, and make it refresh its map of slots"},
	"ASK":      {"the slot is migrating", ErrorOther, finishMigration},
	"TRYAGAIN": {"the slot is migrating", ErrorOther, finishMigration},
	"CROSSSLOT": {"keys in different slots", ErrorOther, "give the keys of one command the same hash tag, or send " +
		"separate commands"},
	"NOGROUP": {"unknown stream or consumer group", ErrorOther, "find out whether the stream was deleted or evicted, " +
		"and recreate the group with XGROUP CREATE"},
}

// tidbErrors follows pkg/errno/errcode.go.
// oceanBaseErrors has OceanBase's own codes, and those for which MySQL's advice names views or settings that it lacks.
var oceanBaseErrors = errorTable{
	"1205": {"lock wait timeout", ErrorTimedOut, oceanBaseLocks},
	"1213": {"deadlock", ErrorDeadlock, "make the transactions in oceanbase.DBA_OB_DEADLOCK_EVENT_HISTORY take their " +
		"locks in the same order, and retry those that fail"},
	"4012": {"timeout", ErrorTimedOut, "find the slow statement in oceanbase.GV$OB_SQL_AUDIT; it exceeded " +
		"ob_query_timeout, or its transaction exceeded ob_trx_timeout"},
	"4013": {"out of memory", ErrorNoMemory, oceanBaseMemory},
	"4030": {"tenant memory limit reached", ErrorNoMemory, oceanBaseMemory},
	"4184": {"data disk full", ErrorNoSpace, "compare the disk's capacity and usage in oceanbase.GV$OB_SERVERS, and " +
		"raise datafile_size or expand the volume"},
	"4264": {"log disk full", ErrorNoSpace, "raise the tenant's LOG_DISK_SIZE with ALTER RESOURCE UNIT; never delete " +
		"files in store/clog"},
	"6002": {"transaction rolled back", ErrorOther, "roll back and retry; check for a leader change, and for " +
		"transactions that exceed ob_trx_idle_timeout"},
	"6005": {"row lock conflict", ErrorTimedOut, oceanBaseLocks},
}

const (
	oceanBaseLocks  = "find the transaction that holds the lock in oceanbase.GV$OB_LOCKS, and have its client finish"
	oceanBaseMemory = "find the consumer in oceanbase.GV$OB_MEMORY, or raise the tenant's MEMORY_SIZE with ALTER RESOURCE UNIT"
)

var tidbErrors = errorTable{
	"1105": {"unclassified error", ErrorOther, "find the error's text in the log of the TiDB server"},
	"1205": {"lock wait timeout", ErrorTimedOut, "find the transaction that holds the lock " +
		"(information_schema.data_lock_waits and cluster_tidb_trx), and have its client finish"},
	"1461": {"too many prepared statements", ErrorOther, "make the application close its prepared statements, " +
		"or reconnect it to free them; raise max_prepared_stmt_count only if all are needed"},
	"1213": {"deadlock", ErrorDeadlock, "make the transactions in information_schema.cluster_deadlocks " +
		"take their locks in the same order, and retry those that fail"},
	"1836": {"read-only mode", ErrorReadOnly, "find out who set tidb_super_read_only or tidb_restricted_read_only"},
	"8002": {"write conflict in SELECT FOR UPDATE", ErrorConflict, tidbRetry},
	"8004": {"transaction too large", ErrorOther, "split the transaction, or raise performance.txn-total-size-limit"},
	"8005": {"write conflict", ErrorConflict, tidbRetry},
	"8020": {"table locked", ErrorOther, "have the session that ran LOCK TABLES unlock them"},
	"8022": {"commit failed and was rolled back", ErrorConflict, tidbRetry},
	"8025": {"row too large", ErrorOther, "store smaller rows, or raise performance.txn-entry-size-limit"},
	"8027": {"schema out of date", ErrorOther, "check the connection from this TiDB server to PD and TiKV"},
	"8028": {"schema changed during the transaction", ErrorConflict,
		"retry the transactions that fail, and check that tidb_enable_metadata_lock is on"},
	"8175": {"statement exceeds its memory quota", ErrorNoMemory,
		"make the statement use less memory, or raise tidb_mem_quota_query"},
	"8176": {"statement canceled at the server's memory limit", ErrorNoMemory,
		"find the statement in information_schema.memory_usage_ops_history, or give the server more memory"},
	"8229": {"transaction's locks expired", ErrorOther, "keep transactions shorter than performance.max-txn-ttl"},
	"8252": {"resource group quota exceeded", ErrorOther, "reduce the load of the resource group, or raise its RU_PER_SEC"},
	"8253": {"runaway query interrupted", ErrorOther, tidbRunaway},
	"8254": {"runaway query quarantined", ErrorOther, tidbRunaway},
	"9001": {"PD timeout", ErrorOther, "check the PD pods, and the network between TiDB and PD"},
	"9002": {"TiKV timeout", ErrorOther, tidbStorage},
	"9003": {"TiKV is busy", ErrorOther, tidbStorage},
	"9004": {"lock resolution timeout", ErrorTimedOut, "shorten the transactions that write the same rows"},
	"9005": {"region unavailable", ErrorOther, tidbStorage},
	"9006": {"snapshot removed by garbage collection", ErrorOther, "shorten the transaction, or raise tidb_gc_life_time"},
	"9007": {"write conflict", ErrorConflict, tidbRetry},
}

const (
	fixStatement = "find the error's text in the application's log, and fix the statement or roll back its release"
	fixValues    = "compare the values that the application sends with the column's type and constraints; one of them may " +
		"have changed"
	fixReferences = "check the order in which the application writes and deletes parent and child rows"
	widenKey      = "check whether a key or counter has reached the limit of its type, and widen the column"
	keepPrepared  = "behind a transaction pooler, enable its support for prepared statements (max_prepared_statements " +
		"in PgBouncer), or disable them in the driver"
	checkStorage = "find the file and the reason in the server's log, and check its volume for free space and I/O " +
		"errors"
	keepCorrupted = "copy the files before any repair, check the storage, and switch to a replica or restore a backup"
	renewPassword = "set a new password with ALTER USER, and check default_password_lifetime"
	findPrimary   = "connect the clients to the replica set instead of one member, and check with rs.status() that it " +
		"has a primary"
	checkElection   = "check the members with rs.status(), and find the reason for the change in their logs"
	finishMigration = "let the resharding finish; redis-cli --cluster check shows the slots that are still open"

	tidbRetry   = "retry the transactions that fail; if many write the same rows, use pessimistic transactions"
	tidbRunaway = "find the statement in mysql.tidb_runaway_queries, and fix it or its resource group's QUERY_LIMIT"
	tidbStorage = "check the TiKV pods, their CPUs and disks, and the network between TiDB and TiKV"
)
