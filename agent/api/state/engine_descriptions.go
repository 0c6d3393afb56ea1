package state

import (
	"maps"
	"slices"
)

// EngineDescription says how an engine's servers behave. A shared wire protocol implies none of it.
type EngineDescription struct {
	// TCPOnly is true if Mooring must not connect to the server's unix socket.
	TCPOnly bool
	// Polls is true if the server does not sleep in a receive while a session is idle.
	Polls bool
	// Inspected is true if the active probe knows the server's session, lock and statistics views.
	Inspected bool
	// ClusterViews is true if some of those views wait for other servers, regardless of any timeout.
	ClusterViews bool
	// PrimariesVote is true if the primaries of all shards vote on the failover of one.
	PrimariesVote bool

	// PlanCommand shows the plan of a statement. It is empty if statements have no plans.
	PlanCommand string
	// ReplicationViews tells users where to look up the state of replication.
	ReplicationViews string
	// AfterKill is what users should expect when they end a blocker's session. It may be empty.
	AfterKill string

	// SystemSchemas contain the server's own tables. There are none if the engine has no tables.
	SystemSchemas []string
	// RowLocksOnly is true if no table lock makes statements wait.
	RowLocksOnly bool
	// CountsLogins is true if the connection limit ignores connections that have not logged in.
	CountsLogins bool
	// FatalFaults has, by kind, the faults that are otherwise recoverable but end this server, and the reasons.
	FatalFaults map[string]string
	// DamagingFaults has, by kind, the faults that are known to damage its data directory for good, and the reasons.
	DamagingFaults map[string]string
	// RecoversFrom lists the harmful faults from which the server is verified to recover by itself.
	RecoversFrom []string
	// RecoversOnTemporaryFiles lists the faults for which that is verified only on its temporary files.
	RecoversOnTemporaryFiles []string
	// OptionalPersistence is true if the server's settings decide whether it keeps its data in files.
	OptionalPersistence bool

	// errors are searched in order.
	errors []errorTable
}

// descriptions has an entry for each row of engineTable. To correct an engine, give it a description of its own.
var descriptions = map[Engine]EngineDescription{
	PostgreSQL: likePostgreSQL.inspected().recoveringFrom(kills, crashSuiteFaults).onTemporaryFiles(fileFaults),
	OpenGauss:  likePostgreSQL,
	KingbaseES: likePostgreSQL,
	TDSQLPG:    likePostgreSQL,
	MySQL:      likeMySQL.inspected().recoveringFrom(kills),
	MariaDB:    likeMySQL.inspected().recoveringFrom(kills),
	Percona:    likeMySQL.inspected(),
	TiDB: {
		// With proxy-protocol.networks set, a connection to the socket ends the server. So does a failed accept
		// (startNetworkListener in pkg/server/server.go).
		TCPOnly:          true,
		Polls:            true,
		Inspected:        true,
		ClusterViews:     true,
		PlanCommand:      "EXPLAIN",
		ReplicationViews: "information_schema.tikv_region_peers",
		AfterKill:        "its row locks can remain for another 20 seconds",
		SystemSchemas:    append([]string{"metrics_schema"}, likeMySQL.SystemSchemas...),
		// LOCK TABLES is ignored by default. With enable-table-lock, other statements fail instead of waiting.
		RowLocksOnly: true,
		CountsLogins: true,
		FatalFaults: map[string]string{
			"thread-limit":          goNeedsThreads,
			"descriptor-exhaustion": "the server exits when it cannot accept a connection",
		},
		errors: []errorTable{tidbErrors, mysqlErrors},
	},
	OceanBase: {
		PlanCommand:      "EXPLAIN",
		ReplicationViews: "oceanbase.GV$OB_LOG_STAT",
		SystemSchemas:    []string{"oceanbase", "mysql", "information_schema"},
		errors:           []errorTable{oceanBaseErrors, mysqlErrors},
	},
	GoldenDB: likeMySQL,
	TDSQL:    likeMySQL,
	Redis:    likeRedis.inspected().optionallyPersistent().recoveringFrom(kills),
	Valkey:   likeRedis.inspected().optionallyPersistent(),
	MongoDB:  likeMongoDB.inspected().optionallyPersistent().recoveringFrom(kills),
	FerretDB: likeMongoDB.writtenInGo(),
	TiKV:     {DamagingFaults: tikvDamagingFaults},
	PD:       EngineDescription{}.writtenInGo(),

	PgBouncer:   likePostgreSQL,
	Pgpool:      likePostgreSQL,
	ProxySQL:    likeMySQL,
	MySQLRouter: likeMySQL,
	OBProxy:     likeMySQL,
	Mongos:      likeMongoDB,
	VTGate:      likeMySQL.writtenInGo(),

	PostgreSQLGateway: likePostgreSQL,
	MySQLGateway:      likeMySQL,
	RedisGateway:      likeRedis,
	MongoDBGateway:    likeMongoDB,
}

var (
	likePostgreSQL = EngineDescription{
		PlanCommand:      "EXPLAIN",
		ReplicationViews: "pg_stat_wal_receiver",
		SystemSchemas:    []string{"pg_catalog", "pg_toast", "information_schema"},
		errors:           []errorTable{postgresErrors},
	}
	likeMySQL = EngineDescription{
		PlanCommand:      "EXPLAIN",
		ReplicationViews: "SHOW REPLICA STATUS (SHOW SLAVE STATUS before MySQL 8.0.22) or the state of its group",
		SystemSchemas:    []string{"mysql", "performance_schema", "sys", "information_schema"},
		errors:           []errorTable{mysqlErrors},
	}
	likeRedis = EngineDescription{
		PrimariesVote:    true,
		ReplicationViews: "INFO replication",
		errors:           []errorTable{redisErrors},
	}
	likeMongoDB = EngineDescription{
		PlanCommand:      "the explain command",
		ReplicationViews: "rs.status()",
		errors:           []errorTable{mongoDBErrors},
	}
)

const goNeedsThreads = "a Go program exits when it cannot start a thread"

func (d EngineDescription) inspected() EngineDescription {
	d.Inspected = true
	return d
}

func (d EngineDescription) writtenInGo() EngineDescription {
	d.FatalFaults = map[string]string{"thread-limit": goNeedsThreads}
	return d
}

// Description returns a copy of the engine's description, or the zero value if the engine is unknown.
func (e Engine) Description() EngineDescription {
	d := descriptions[e]
	d.SystemSchemas = slices.Clone(d.SystemSchemas)
	d.FatalFaults = maps.Clone(d.FatalFaults)
	d.RecoversFrom = slices.Clone(d.RecoversFrom)
	d.DamagingFaults = maps.Clone(d.DamagingFaults)
	d.RecoversOnTemporaryFiles = slices.Clone(d.RecoversOnTemporaryFiles)
	return d
}
