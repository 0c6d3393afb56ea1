package state

// SupplyKind is something that a server can run out of. The history stores its numbers.
type SupplyKind uint8

// The kinds of supplies. The kernel reports those before SupplyConnections, and the server the others.
const (
	SupplySpace SupplyKind = iota + 1
	SupplyInodes
	SupplyDescriptors
	SupplyThreads
	// SupplyConntrack is the node's connection tracking table.
	SupplyConntrack
	// SupplyListenQueue has only overflows.
	SupplyListenQueue
	SupplyConnections
	SupplyPreparedStatements
	// SupplyMemory is the server's own limit, at which it rejects or cancels requests.
	SupplyMemory
	// SupplyKeyCache is the memory of a server that evicts keys at its limit.
	SupplyKeyCache
	// SupplyPageCache is the buffer pool. PostgreSQL reports only its limit.
	SupplyPageCache
	// SupplyDirtyCache and SupplyRedoLog make writers wait for the disk at their limits.
	SupplyDirtyCache
	SupplyRedoLog
	// SupplySlotLog is the log that replication slots retain, and SupplyUnarchivedLog the log that the archiver does.
	SupplySlotLog
	SupplyUnarchivedLog
	SupplyTransactionIDs
	SupplyMultixactIDs
)

// Supply is the use of something that can run out, in bytes or as a count.
type Supply struct {
	Kind SupplyKind
	// Name is the directory, for space and inodes.
	Name string
	// Limit is 0 if there is none, or if it is unknown.
	Used, Limit int64
	// Overflows counts what was refused or evicted at the limit. It is cumulative, except in a summary.
	Overflows uint64
}

// Held is what a Holder keeps from others.
type Held string

// What can be held.
const (
	// HeldSnapshot is the oldest snapshot, which prevents the cleanup of row versions and the reuse of transaction IDs.
	HeldSnapshot Held = "snapshot"
	// HeldReplay is a replica's replay.
	HeldReplay Held = "replay"
	// HeldApplier is a thread that applies changes on a lagging replica. Unlike other things, it can have several holders.
	HeldApplier Held = "applier"
	// HeldLog is log that the server cannot remove.
	HeldLog Held = "log"
	// HeldConnections is the largest group of connections, once half of the limit is in use.
	HeldConnections Held = "connections"
	// HeldMemory is the largest part of SupplyMemory or SupplyKeyCache, unless that is data.
	HeldMemory Held = "memory"
)

// ApplierApplication is the application of a HeldApplier's session.
const ApplierApplication = "replication applier"

// HolderKind says what a Holder is.
type HolderKind string

// The kinds of holders.
const (
	HolderSession HolderKind = "session"
	// HolderClients is a group of sessions. Only their user and application can be known.
	HolderClients HolderKind = "clients"
	// HolderPrepared is a prepared transaction. Its Session has no ID.
	HolderPrepared HolderKind = "prepared transaction"
	HolderSlot     HolderKind = "replication slot"
	// HolderStandby is a standby that sends its oldest snapshot to the primary.
	HolderStandby  HolderKind = "standby"
	HolderArchiver HolderKind = "archiver"
	// HolderPause and HolderDelay are a replay that was paused, and one that is configured to lag.
	HolderPause HolderKind = "pause"
	HolderDelay HolderKind = "delay"
)

// Holder is who holds something, according to the server. It identifies users and clients.
type Holder struct {
	Of   Held
	Kind HolderKind
	// Name is that of a slot or standby. It is untrusted text.
	Name    string
	Session Session
	// Amount is in bytes, in connections or, for a snapshot, in transactions since. It is 0 if unknown.
	Amount int64
	// Stalled is true for a slot without a consumer, and for an archiver whose last attempt failed.
	Stalled bool
}

// Counters that only the diagnosis reads.
const (
	// TempBytes is what PostgreSQL has written to temporary files.
	TempBytes EngineCounter = "temp_bytes"
	// TempFiles counts temporary files, or temporary tables on disk and merge passes of sorts.
	TempFiles EngineCounter = "temp_files"
	// RowsRead counts the rows, documents and index entries that statements have examined.
	RowsRead EngineCounter = "rows_read"
)

// Task is maintenance that a server performs. Its value is its name in findings.
type Task string

// The tasks.
const (
	TaskVacuum     Task = "vacuum"
	TaskCheckpoint Task = "checkpoint"
	TaskBackup     Task = "base backup"
	TaskIndexBuild Task = "index build"
	TaskSave       Task = "background save"
	TaskRewrite    Task = "AOF rewrite"
)
