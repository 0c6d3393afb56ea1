package advice

// An action whose text ends with a space needs a following step.

const keepCommits = ". Do not end the waiting sessions: their changes could stay committed while their clients get an error"

// Advice about statements and their senders.
var (
	LimitStatement = action("limit-statement", "limit it, or move it to a replica or a quiet time; for a query, $plan "+
		"for a missing index")
	CheckPlan         = action("check-plan", "$plan for stale statistics or more data")
	CheckDroppedIndex = action("check-dropped-index", "$plan, and restore the dropped index if it needs that")
	CreateIndex       = action("create-index", "review and run $argument ")
	SeePlan           = action("see-plan", "see its plans with $queryPlan")
	CheckGrowth       = action("check-growth", "its cost has grown over days: $plan for a scan of data that keeps growing, "+
		"then add an index or remove old data")
	CheckRowsRequested = action("check-rows-requested", "the statement returns more rows than before: check what the "+
		"application requests")
	ReduceWrites = action("reduce-writes", "$plan for a sort or join that spills to temporary files; if it changes many "+
		"rows, do that in small batches")
	FindStatement = action("find-statement", "look for a new or more expensive statement in the server's statistics")
	CheckRunning  = action("check-running", "check with $sessions who runs it, and whether it is working or waiting")
	LimitCaller   = action("limit-caller", "find out why the sender calls more often, and limit it; if the load is "+
		"intended, ")
	AddCapacity = action("add-capacity", "add capacity")
	ReplaceLoop = action("replace-loop", "replace the loop in the application with one statement for all rows; $top "+
		"shows the transaction")
	LimitBackground = action("limit-background", "look for maintenance, a physical backup, replication or another "+
		"process in the container, and limit or reschedule it")
	FreeThreads = action("free-threads", "shorten the statements that occupy the server's threads, or give it more "+
		"threads or CPUs")
	CompareTimeout = action("compare-timeout", "compare the statement's duration with the client's timeout. The server "+
		"may have carried the statement out")
	ReviewUsualWait = action("review-usual-wait", "if that is not intended, see the sessions with $sessions")
)

// Advice about clients.
var (
	CheckNetwork = action("check-network", "check the network path between the clients and this node for drops, a full "+
		"link or a changed route")
	PoolConnections = action("pool-connections", "make the clients keep their connections in a pool, or put a pooler in "+
		"front of the server")
	ReadFaster = action("read-faster", "the server is waiting for clients: make them read faster or fetch fewer rows "+
		"(LIMIT, a cursor), then check the network for packet loss and bandwidth limits")
	FindHungClient = action("find-hung-client", "a client is hung or disconnected, and its statement keeps its locks "+
		"and snapshot: find its address with $sessions")
	MoveWorkOut = action("move-work-out", "move what the application does after that statement, such as a remote call, "+
		"out of the transaction")
	CheckApplication = action("check-application", "check the application's CPU and pauses, any proxy, and the latency "+
		"of the network")
	FinishTransaction = action("finish-transaction", "have its client (see $sessions) commit or roll back; until then, "+
		"old row versions cannot be cleaned up")
	IdentifyClient = action("identify-client", "identify the client, and either revoke its access or add it to the "+
		"expected users and networks")
	ReviewDrop = action("review-drop", "check that the change was planned; if it was not, keep the backups and logs "+
		"from before it")
	ReviewAccounts = action("review-accounts", "check that the change was planned, and review the server's accounts")
)

// Advice about waits in the server. Advice.ForLock selects the views of $locks.
var (
	FindBlockerOrStandby = action("find-blocker-or-standby", "find the blocking session ($locks); if there is none, "+
		"check synchronous replication and log flushes")
	ShortenLockHolders = action("shorten-lock-holders", "shorten the transactions that hold these locks, or spread "+
		"their work; to see the holders, use $locks")
	CheckWorkersOrLocks = action("check-workers-or-locks", "check whether they wait for an I/O worker or a log flush, "+
		"or for a lock ($locks)")
	CheckServerViews = action("check-server-views", "their time has no wait class: check the server's storage and its "+
		"own views ($locks), and see who waits with $sessions")
	CheckPause        = action("check-pause", "check $locks")
	CheckLogDisk      = action("check-log-disk", "check the volume's latency and limits, and what else writes to it")
	ReduceConcurrency = action("reduce-concurrency", "look up the wait event in the server's manual; fewer concurrent "+
		"sessions usually reduce it")
	UnlockBackup    = action("unlock-backup", "check whether a backup is still copying the files; if not, run db.fsyncUnlock()")
	FindPrepared    = action("find-prepared", "find it with $argument, and have its transaction manager resolve it")
	RemoveSleep     = action("remove-sleep", "remove the pause from the statement, its functions or its triggers")
	RestoreStandby  = action("restore-standby", "restore the standby, its disk or its connection"+keepCommits)
	CheckCommitPath = action("check-commit-path", "check synchronous replication, the log's disk and any global read "+
		"lock"+keepCommits)
	keepBlocker    = action("keep-blocker", "do not end the blocker: $argument")
	confirmBlocker = action("confirm-blocker", "confirm the blocker ($locks), then have its client finish")
	EndBlocker     = action("end-blocker", "have the blocker's client finish, or end its session and roll back its "+
		"work$afterKill: $argument")
	listSessions  = action("list-sessions", "list the sessions to see the blocker, and have its client finish")
	reviewBlocker = action("review-blocker", "find out why the blocker held its locks for so long, and consider a "+
		"timeout for locks or idle transactions")
)

// Advice about resources.
var (
	ReduceLoad = action("reduce-load", "reduce the load or raise the CPU limit")
	// RaiseCPU takes millicores.
	RaiseCPU  = action("raise-cpu", "raise the limit: $resizeCPU; or find the expensive statements with $top")
	CheckCPUs = action("check-cpus", "the instance has too few CPUs or shares them: compare instances with $top, and "+
		"check its cpuset with $instances")
	AddServer   = action("add-server", "add a server, or give this one more CPUs: $usableCPUs")
	CheckVolume = action("check-volume", "check the volume's latency and provider limits, and other users of the "+
		"device; a checkpoint, backup or vacuum that started at that time is the usual cause")
	RestoreVolume = action("restore-volume", "check the volume's file server and the network to it, or fail over to a member on "+
		"other storage; ending sessions or restarting the server does not help")
	CheckFsync       = action("check-fsync", "every commit waits for fsync: ")
	CheckDiskOrCache = action("check-disk-or-cache", "check the volume's latency and limits (io.max, the provider's), "+
		"and whether the data still fits in memory")
	GrowCache    = action("grow-cache", "the data in use no longer fits in the cache: read less of it, or raise $cache")
	ReduceMemory = action("reduce-memory", "reduce the database's memory settings (buffer pool, work memory, "+
		"connections) or raise the limit: $resizeMemory")
	RaiseMemory = action("raise-memory", "raise the limit: $resizeMemory; then check the database log for what "+
		"allocated the memory")
	ShrinkStatement = action("shrink-statement", "check how much memory that statement needs; if it is intended, raise "+
		"the limit: $resizeMemory")
	// RaiseTemplate takes the step for the pod's owner.
	RaiseTemplate  = action("raise-template", "$argument")
	MigrateMemory  = action("migrate-memory", "migrate the memory: $pin")
	CheckPlacement = action("check-placement", "check the instance's placement with $instances, and whether its NUMA "+
		"node has enough free memory")
)

// Advice about the server and its errors.
var (
	FindRestartCause = action("find-restart-cause", "check the database log and the pod's events for the cause; caches "+
		"stay cold for a while after a restart")
	CheckServer = action("check-server", "check whether the server is stopped, frozen or waiting for its volume, and "+
		"read its log")
	RestartReplication = action("restart-replication", "check the server's log, and $replication")
	CheckHeartbeat     = action("check-heartbeat", "check the primary with $probes; if the probe writes heartbeats there, "+
		"this replica is not receiving them or the clocks are skewed")
	CheckReplica = action("check-replica", "check for I/O or CPU waits on this replica, a long statement or transaction "+
		"here that blocks the replay ($sessions), a higher write rate on the primary, or one large transaction being "+
		"applied")
	RelieveApplier = action("relieve-applier", "let the applier work, and do not limit it; on the primary, split large "+
		"transactions and slow down bulk writes")
	IndexAppliedTable = action("index-applied-table", "let the applier work, and do not limit it; it scans a table for "+
		"the changed rows, so look for a table without a primary key or an index, and for a large write on the primary")
	ReleaseReplay = action("release-replay", "have its client (see $sessions) finish, so that the replica can apply "+
		"changes again")
	CheckSource = action("check-source", "check $argument first: without its source, a replica reports lag even if it "+
		"has every commit")
	// FixError takes an error code.
	FixError         = action("fix-error", "$error")
	OrderLocks       = action("order-locks", orderLocks)
	CheckClientLimit = action("check-client-limit", "check INFO clients and CLIENT LIST")
	ReadErrorLog     = action("read-error-log", "read the errors in the server's log, because the agent cannot read the "+
		"replies")
)

// Advice about what is not measured.
var (
	CheckSilentSessions = action("check-silent-sessions", "if clients are waiting, check $locks; an active probe does "+
		"that by itself")
	AssumeLowerBound = action("assume-lower-bound", "treat digest metrics as a lower bound")
	CheckCompression = action("check-compression", "if this persists, check whether clients use compression, which "+
		"hides statement text, or use literal values instead of parameters")
	CheckProbeCapacity   = action("check-probe-capacity", "$doctor shows which capacity has run out")
	closeGap             = action("close-gap", "$remedy")
	findFailedStatements = action("find-failed-statements", "the active probe already supplies the error rate; to see "+
		"which statements fail, use the server's statement statistics or its log")
)

// Advice about gateways and shards.
var (
	RaisePool = action("raise-pool", "if the data nodes have spare capacity, raise $pool; otherwise shorten the "+
		"statements and transactions that occupy the connections")
	CompareDataNodes = action("compare-data-nodes", "the gateway only forwards this statement: compare it with its data "+
		"nodes (kubectl mooring diagnose)")
	CheckGateway = action("check-gateway", "check the gateway's CPU limit, the pool of each user and database, and the "+
		"network to the data nodes")
	SelectOneShard = action("select-one-shard", "if it needs the rows of only one shard, select one value of the "+
		"sharding key or create a global index")
	ComparePeers = action("compare-peers", "compare its limits, disk, locks and amount of data with those of its peers")
	ComparePlans = action("compare-plans", "each call does more work here: compare the statement's plan, the indexes "+
		"and the amount of data with those of another shard")
	SpreadHotKey = action("spread-hot-key", "find the key or tenant behind these calls, and cache it, spread it over "+
		"several keys or move other data off this shard")
	SpreadLoad   = action("spread-load", "spread the uneven load over the shards (see hot-shard); until then, ")
	WatchLatency = action("watch-latency", "if its statements slow down, ")
)

// Advice for a statement of which only the time split is known.
var (
	checkCPUWait = action("check-cpu-wait", "the time goes to waiting for a CPU: check the instance's CPU limit and "+
		"cpuset, and what else uses its CPUs")
	checkQueue = action("check-queue", "the time passes before the server reads the request: find what occupies its "+
		"threads with $top")
	checkClientWait = action("check-client-wait", "the time goes to waiting for the client: make it read faster or "+
		"fetch fewer rows, then check the network")
	checkSleep = action("check-sleep", "the time is spent asleep: look for a blocker with $sessions; if there is none, "+
		"check synchronous replication and log flushes")
	checkWrites = action("check-writes", "the time goes to waiting for disk: check the volume's latency and limits")
	checkReads  = action("check-reads", "the time goes to waiting for disk: check whether the data still fits in memory, "+
		"whether the statement now reads more of it, and the volume's latency and limits")
	checkUnknownTime = action("check-unknown-time", "it is unknown where the time goes: look for a lock wait, or ")
)
