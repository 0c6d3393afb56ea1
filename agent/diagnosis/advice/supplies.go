package advice

import (
	"slices"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/diagnosis/supply"
)

var (
	freeSpace = action("free-space", "expand the volume, or free space on it; do not delete the server's log files by hand")
	freeze    = action("freeze-tables", "in each database, VACUUM (not FULL) the tables with the highest "+
		"age(relfrozenxid) or mxid_age(relminmxid) in pg_class (relkind r, m or t); do not cancel autovacuum")
)

// supplySteps has the step for each supply. That of the family "" applies to all others.
var supplySteps = map[state.SupplyKind]map[state.Engine]Advice{
	state.SupplySpace: {
		"": freeSpace,
		state.MySQL: freeSpace.Then(action("purge-binary-logs", "if binary logs fill it, use PURGE BINARY LOGS for those "+
			"that no replica or backup needs")),
	},
	state.SupplyInodes: {"": action("free-inodes", "expand the volume, or find what creates the files (du --inodes)")},
	state.SupplyDescriptors: {"": action("free-descriptors", "close unused connections, or raise the server's limit on "+
		"open files (ulimit -n)")},
	state.SupplyThreads: {"": action("free-pids", "use fewer connections, or raise the container's pids.max")},
	state.SupplyConntrack: {"": action("free-conntrack", "find what opens the connections on the node, or raise "+
		"net.netfilter.nf_conntrack_max")},
	state.SupplyListenQueue: {"": action("free-listen-queue", "find out why the server accepts connections slowly; if "+
		"they come in bursts, pool them, or raise its backlog and net.core.somaxconn")},
	state.SupplyConnections:        {"": action("free-connections", errorAdvice[state.ErrorTooManyConnections])},
	state.SupplyPreparedStatements: {"": FixError.With("1461")},
	state.SupplyMemory:             {state.Redis: FixError.With("OOM"), "": FixError.With("8176")},
	state.SupplyKeyCache: {"": action("grow-key-cache", "find what has grown (INFO memory, redis-cli --bigkeys), or "+
		"raise maxmemory within the container's limit")},
	state.SupplyPageCache: {"": GrowCache},
	state.SupplyDirtyCache: {"": action("drain-dirty-cache", "slow down bulk writes, shorten transactions, and check "+
		"the volume's write throughput")},
	state.SupplyRedoLog: {"": action("grow-redo-log", "slow down bulk writes, or raise innodb_redo_log_capacity "+
		"(innodb_log_file_size in MariaDB and before MySQL 8.0.30)")},
	state.SupplySlotLog:        {"": holderSteps[state.HolderSlot]},
	state.SupplyUnarchivedLog:  {"": holderSteps[state.HolderArchiver]},
	state.SupplyTransactionIDs: {"": freeze},
	state.SupplyMultixactIDs:   {"": freeze},
}

var holderSteps = map[state.HolderKind]Advice{
	state.HolderSession: action("finish-holder", "have the session that holds it finish (see $sessions)"),
	state.HolderClients: action("check-client-buffers", "find the clients with large buffers (omem in CLIENT LIST)"),
	state.HolderPrepared: action("resolve-prepared", "have the transaction manager resolve the oldest transaction in "+
		"pg_prepared_xacts"),
	state.HolderSlot: action("advance-slot", "make the slot's consumer catch up (pg_replication_slots); drop the slot "+
		"only if its consumer is gone for good"),
	state.HolderStandby: action("check-feedback", "have the oldest transaction on the standby finish "+
		"(backend_xmin in pg_stat_replication)"),
	state.HolderArchiver: action("fix-archiver", "find out why archive_command fails or is slow (pg_stat_archiver, "+
		"the server's log)"),
	state.HolderPause: action("resume-replay", "find out who paused replay, and why, before you run pg_wal_replay_resume()"),
	state.HolderDelay: action("check-delay", "if the delay is not intended, remove it from the replica's configuration"),
}

// ForHolder returns how to make a holder let go.
func ForHolder(h *state.Holder) Advice {
	switch {
	case h == nil || h.Of == state.HeldConnections:
		return nil
	case h.Kind == state.HolderSession && h.Of == state.HeldReplay:
		return ReleaseReplay
	}
	return holderSteps[h.Kind]
}

// ForShortage starts with the consumer, if that is known.
func ForShortage(e state.Engine, s supply.Shortage) Advice {
	steps, own := supplySteps[s.Kind][supply.Family(e)]
	if !own {
		steps = supplySteps[s.Kind][""]
	}
	return slices.Compact(ForHolder(s.Holder).Then(steps))
}
