package state

// The supported engines.
const (
	PostgreSQL Engine = "postgresql"
	OpenGauss  Engine = "opengauss"
	KingbaseES Engine = "kingbase"
	// TDSQLPG is the PostgreSQL edition of TDSQL.
	TDSQLPG   Engine = "tdsql-pg"
	MySQL     Engine = "mysql"
	MariaDB   Engine = "mariadb"
	Percona   Engine = "percona"
	TiDB      Engine = "tidb"
	OceanBase Engine = "oceanbase"
	GoldenDB  Engine = "goldendb"
	// TDSQL is the MySQL edition of TDSQL.
	TDSQL    Engine = "tdsql"
	Redis    Engine = "redis"
	Valkey   Engine = "valkey"
	MongoDB  Engine = "mongodb"
	FerretDB Engine = "ferretdb"
	// TiKV is the storage layer of TiDB. It uses gRPC, which Mooring does not parse.
	TiKV Engine = "tikv"
	// PD is TiDB's placement driver. Without a majority of its members, the whole database stops.
	PD Engine = "pd"
)

// The supported gateways. See Engine.Gateway.
const (
	PgBouncer   Engine = "pgbouncer"
	Pgpool      Engine = "pgpool"
	ProxySQL    Engine = "proxysql"
	MySQLRouter Engine = "mysql-router"
	OBProxy     Engine = "obproxy"
	Mongos      Engine = "mongos"
	VTGate      Engine = "vtgate"
)

// The gateways of which only the protocol is known. See EngineTraits.Generic.
const (
	PostgreSQLGateway Engine = "postgresql-gateway"
	MySQLGateway      Engine = "mysql-gateway"
	RedisGateway      Engine = "redis-gateway"
	MongoDBGateway    Engine = "mongodb-gateway"
)

// engineTable has one row for each engine. The agent, the controller and the CLI all read it.
var engineTable = []EngineTraits{
	{
		facts:       EngineFacts{PostgreSQL, WirePostgreSQL, Certified},
		Port:        5432,
		Executables: []string{"postgres", "postmaster"},
		Dialect:     PostgreSQL,
		LockViews:   "pg_locks, pg_blocking_pids(pid)",
		logFolders:  postgresLogFolders,
		Heartbeat:   true, SocketLogin: true, Workloads: true,
	},
	{
		facts:       EngineFacts{OpenGauss, WirePostgreSQL, Compatible},
		Port:        5432,
		Executables: []string{"gaussdb"},
		Dialect:     OpenGauss,
		LockViews:   "pg_locks, pg_stat_activity",
		logFolders:  postgresLogFolders,
		Heartbeat:   true, QuotedStrings: true,
	},
	{
		facts:       EngineFacts{KingbaseES, WirePostgreSQL, Compatible},
		Port:        54321,
		Executables: []string{"kingbase"},
		Dialect:     KingbaseES,
		logFolders:  []string{"sys_wal", "sys_xlog"},
		Heartbeat:   true, QuotedStrings: true,
	},
	{
		facts:             EngineFacts{TDSQLPG, WirePostgreSQL, Compatible},
		Port:              5432,
		SharedExecutables: []string{"postgres", "postmaster"},
		Dialect:           PostgreSQL,
		logFolders:        postgresLogFolders,
		Heartbeat:         true, QuotedStrings: true,
	},
	{
		facts:       EngineFacts{MySQL, WireMySQL, Certified},
		Port:        3306,
		Executables: []string{"mysqld"},
		Dialect:     MySQL,
		Cache:       MySQL,
		LockViews:   "sys.innodb_lock_waits",
		logFolders:  innoDBLogFolders,
		Heartbeat:   true, SocketLogin: true, Workloads: true,
	},
	{
		facts:             EngineFacts{MariaDB, WireMySQL, Certified},
		Port:              3306,
		Executables:       []string{"mariadbd"},
		SharedExecutables: []string{"mysqld"}, // a symlink to mariadbd since 10.5
		Dialect:           MySQL,
		Cache:             MySQL,
		LockViews:         "information_schema.innodb_lock_waits",
		logFolders:        innoDBLogFolders,
		Heartbeat:         true, SocketLogin: true, Workloads: true,
	},
	{
		facts:             EngineFacts{Percona, WireMySQL, Compatible},
		Port:              3306,
		SharedExecutables: []string{"mysqld"},
		Dialect:           MySQL,
		Cache:             MySQL,
		LockViews:         "sys.innodb_lock_waits",
		logFolders:        innoDBLogFolders,
		Heartbeat:         true, SocketLogin: true, Workloads: true,
	},
	{
		facts:       EngineFacts{TiDB, WireMySQL, Certified},
		Port:        4000,
		Executables: []string{"tidb-server"},
		portFlags:   []string{"-P", "--P"},
		otherPorts:  []uint16{10080}, // status
		Dialect:     TiDB,
		LockViews:   "information_schema.data_lock_waits",
		Heartbeat:   true, Workloads: true, MultiPrimary: true, Stateless: true, pooled: true,
	},
	{
		facts:       EngineFacts{OceanBase, WireMySQL, Compatible},
		Port:        2881,
		Executables: []string{"observer"},
		portFlags:   []string{"-p", "--mysql_port"},
		otherPorts:  []uint16{2882}, // RPC
		Dialect:     OceanBase,
		Cache:       OceanBase,
		LockViews:   "oceanbase.GV$OB_LOCKS",
		dataLock:    "block_file", // in store/sstable
		// store/clog is next to store/sstable, unless both are links to volumes, as with ob-operator.
		logFolders: []string{"../clog", "/home/admin/oceanbase/store/clog"},
		Heartbeat:  true, MultiPrimary: true, Sharded: true, pooled: true,
	},
	{
		// GoldenDB has no heartbeat. The vendor does not document whether a data node tolerates a
		// table that is unknown to the other nodes.
		facts:             EngineFacts{GoldenDB, WireMySQL, Compatible},
		Port:              3306,
		SharedExecutables: []string{"mysqld"},
		Dialect:           MySQL,
	},
	{
		facts:             EngineFacts{TDSQL, WireMySQL, Compatible},
		Port:              3306,
		SharedExecutables: []string{"mysqld"},
		Dialect:           MySQL,
		Heartbeat:         true,
	},
	{
		// On Debian, redis-server is a symlink to redis-check-rdb. Valkey is packaged the same way.
		facts:       EngineFacts{Redis, WireRedis, Certified},
		Port:        6379,
		Executables: []string{"redis-server", "redis-check-rdb"},
		Dialect:     Redis,
		Cache:       Redis,
		LockViews:   redisLockViews,
		logFolders:  []string{"appendonlydir"},
		Workloads:   true,
	},
	{
		facts:             EngineFacts{Valkey, WireRedis, Certified},
		Port:              6379,
		Executables:       []string{"valkey-server", "valkey-check-rdb"},
		SharedExecutables: []string{"redis-server", "redis-check-rdb"},
		Dialect:           Redis,
		Cache:             Redis,
		LockViews:         redisLockViews,
		logFolders:        []string{"appendonlydir"},
		Workloads:         true,
	},
	{
		facts:       EngineFacts{MongoDB, WireMongoDB, Certified},
		Port:        27017,
		Executables: []string{"mongod"},
		Dialect:     MongoDB,
		Cache:       MongoDB,
		LockViews:   "db.currentOp({waitingForLock: true})",
		dataLock:    "mongod.lock",
		logFolders:  []string{"journal"},
		Workloads:   true,
	},
	{
		facts:       EngineFacts{FerretDB, WireMongoDB, Compatible},
		Port:        27017,
		Executables: []string{"ferretdb"},
		otherPorts:  []uint16{8088}, // metrics
		Stateless:   true, OpaqueTLS: true, pooled: true,
	},
	{
		facts:       EngineFacts{TiKV, "", Untried},
		Port:        20160,
		Executables: []string{"tikv-server"},
		Cache:       TiKV,
		dataLock:    "LOCK", // see init_fs in TiKV's components/server
		Sharded:     true, pooled: true,
	},
	{
		facts:       EngineFacts{PD, "", Untried},
		Port:        2379,
		Executables: []string{"pd-server"},
		otherPorts:  []uint16{2380}, // peers
		dataLock:    "LOCK",         // in region-meta and hot-region, which are in the data directory
		// Every member forwards requests to the leader, so none has a role.
		Coordinator: true, MultiPrimary: true, pooled: true,
	},
	{
		facts:       EngineFacts{PgBouncer, WirePostgreSQL, Certified},
		Port:        6432,
		Executables: []string{"pgbouncer"},
		Stateless:   true, gateway: true, pooled: true,
	},
	{
		facts:       EngineFacts{Pgpool, WirePostgreSQL, Certified},
		Port:        9999,
		Executables: []string{"pgpool"},
		otherPorts:  []uint16{9898, 9000}, // PCP, watchdog
		Stateless:   true, gateway: true, pooled: true,
	},
	{
		facts:       EngineFacts{ProxySQL, WireMySQL, Compatible},
		Port:        6033,
		Executables: []string{"proxysql"},
		otherPorts:  []uint16{6032, 6070, 6080, 6132, 6133}, // administration, REST, web UI, two for PostgreSQL
		Stateless:   true, OpaqueTLS: true, Supervised: true, gateway: true, pooled: true,
	},
	{
		facts:       EngineFacts{MySQLRouter, WireMySQL, Compatible},
		Port:        6446,
		Executables: []string{"mysqlrouter"},
		otherPorts:  []uint16{8081, 8443, 6448, 6449, 64460, 64470}, // two for REST, four for the X Protocol
		Stateless:   true, OpaqueTLS: true, gateway: true, pooled: true,
	},
	{
		facts:       EngineFacts{OBProxy, WireMySQL, Compatible},
		Port:        2883,
		Executables: []string{"obproxy"},
		otherPorts:  []uint16{2884, 2885}, // metrics, RPC
		portFlags:   []string{"-p", "--listen_port"},
		Stateless:   true, OpaqueTLS: true, gateway: true, pooled: true,
	},
	{
		facts:       EngineFacts{Mongos, WireMongoDB, Certified},
		Port:        27017,
		Executables: []string{"mongos"},
		Stateless:   true, gateway: true, pooled: true,
	},
	{
		facts:       EngineFacts{VTGate, WireMySQL, Certified},
		Port:        3306,
		Executables: []string{"vtgate"},
		otherPorts:  []uint16{15000, 15001, 15991, 15999}, // web and gRPC, in the operator and the examples
		portFlags:   []string{"--mysql-server-port", "--mysql_server_port", "-mysql_server_port"},
		Stateless:   true, OpaqueTLS: true, OpaquePool: true, gateway: true, pooled: true,
	},
	genericGateway(PostgreSQLGateway, WirePostgreSQL, Certified, 5432),
	genericGateway(MySQLGateway, WireMySQL, Compatible, 3306),
	genericGateway(RedisGateway, WireRedis, Compatible, 6379),
	genericGateway(MongoDBGateway, WireMongoDB, Compatible, 27017),
}

const redisLockViews = "SLOWLOG GET, CLIENT LIST: one long command blocks all others"

var (
	// The name is pg_xlog before PostgreSQL 10 and in openGauss. With initdb --waldir, it is a symlink.
	postgresLogFolders = []string{"pg_wal", "pg_xlog"}
	// This directory exists since MySQL 8.0.30.
	innoDBLogFolders = []string{"#innodb_redo"}
)
