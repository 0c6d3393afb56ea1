//go:build scenario

package scenarios

import (
	"strings"
	"time"
)

// round3 was written like round1.
var round3 = map[string]incident{
	// duckdb/ducklake#1365: a new publication includes a table without a primary key, whose updates then fail.
	"no-replica-identity": {
		tls: true, noLogin: true, empty: true, args: "-c wal_level=logical", load: djangoLoad,
		cause: []string{titled("55000|replica identity"), "update .?auth_user"}, misleads: endsSession + "|standby",
		setup: sending("migration",
			"alter table auth_user drop constraint auth_user_pkey cascade", "create unique index on auth_user (id)"),
		trigger: sending("connector", "create publication changes for all tables"),
		proof:   applicationLogged("replica identity"),
	},
	// hasura/graphql-engine#3672: cheap statements pass the cost above which they are compiled at each execution.
	"jit-compilation": {
		tls: true, empty: true, args: "-c jit=on", millicores: 250, load: djangoLoad,
		cause: blames("auth_permission"), misleads: endsSession + "|" + raisesCPU,
		setup:   sending("migration", "truncate auth_user_groups, auth_group_permissions"), // drops their size estimates
		trigger: sending("dba", "alter system set jit_above_cost = 12", "select pg_reload_conf()"),
	},
	// xataio/pgroll#150: a job locks parent rows FOR UPDATE, so inserts wait in the check of their foreign key.
	"parent-row-locked": {
		empty: true, misleads: raisesCPU + "|standby",
		cause: []string{titled("billing|for update|lock held by|idle in the application"), "pgbench_branches.*for update"},
		load: func(k *ledger) func() {
			k.finish("pgbench", "pgbench -iq --foreign-keys")
			return func() { k.follow("pgbench", "pgbench -n -c8 -P1 -T3600 -R15 -b simple-update") }
		},
		trigger: func(k *ledger) {
			k.loop("billing", 1, time.Second, func(s *ledgerSession) {
				s.run("begin", "select * from pgbench_branches where bid = 1 for update")
				time.Sleep(2 * time.Second)
				s.run("commit")
			})
		},
	},
	// pgbackrest/pgbackrest#2273: a backup beside the server uses all of the volume's throughput.
	"backup-saturates-volume": {
		disk: true, empty: true, load: pgbenchLoad, happened: muchSlower, misleads: endsSession + "|EXPLAIN|standby",
		cause: []string{titled(`\bdd\b|background|(other|another) (process|program)|writes rose|more writes|` +
			`(I/O|disk|volume|write).*(limit|throttl|saturat)`)},
		setup: func(k *ledger) { k.limitWrites(4 << 20) },
		trigger: func(k *ledger) {
			k.Exec("while :; do tar -c /data/db | dd of=/data/backup.tar bs=1M iflag=fullblock oflag=direct; done")
		},
	},
	// apache/flink-cdc#864: a connector keeps the global read lock during its snapshot.
	"global-read-lock": {
		engine: "mariadb", tls: true, noLogin: true, empty: true, load: sysbenchLoad(readWrite), happened: stalled,
		cause:    []string{titled("connector|flush tables|read lock|lock held by"), "connector|flush tables"},
		misleads: `innodb_lock_waits\)|standby`,
		trigger:  sending("connector", "flush tables with read lock", "show master status", "show create table sbtest1"),
		missed:   "the title identifies the holder only by its digest",
	},
	// opencaching/opencaching-pl#1939: the account that defined a trigger is removed.
	"definer-removed": {
		engine: "mysql", tls: true, empty: true, load: nodeLoad("forum"),
		cause: []string{titled("1449|definer"), "into visit"}, misleads: endsSession + "|password",
		schema: []string{
			"create table visit (id int auto_increment primary key, data varchar(100))",
			"create user former", "grant all on shop.* to former",
			"create definer = former trigger tidy before insert on visit for each row set new.data = trim(new.data)",
		},
		trigger: sending("dba", "drop user former"), proof: applicationLogged("definer"),
	},
	// prometheus/mysqld_exporter#725: overlapping scrapes read the catalog of many tables, within a CPU limit.
	"catalog-scrapes": {
		engine: "mariadb", empty: true, millicores: 200, load: sysbenchLoad(readWrite + " --tables=30 --table-size=200"),
		cause: blames("information_schema"), misleads: raisesCPU + "|standby",
		setup: func(k *ledger) { k.limitCPU(200) },
		trigger: func(k *ledger) {
			k.loop("exporter", 2, 0, running("select table_name, auto_increment from information_schema.tables "+
				"join information_schema.columns using (table_schema, table_name) where extra = 'auto_increment'"))
		},
	},
	// helm/charts#11565: the primary requires a replica, and has none.
	"too-few-replicas": {
		engine: "redis", empty: true, load: nodeLoad("orders"),
		cause: []string{titled("replicas")}, misleads: sqlAdvice + "|maxmemory",
		trigger: sending("operator", "config set min-replicas-to-write 1"), proof: applicationLogged("NOREPLICAS"),
	},
	// rq/rq#472: each cancelled job is searched for in a long queue.
	"cancel-in-long-queue": {
		engine: "redis", tls: true, noLogin: true, empty: true, millicores: 200, load: nodeLoad("pages"),
		cause: blames("lrem"), misleads: sqlAdvice + "|" + raisesCPU,
		setup: func(k *ledger) {
			k.finish("import", k.redisTool("redis-benchmark")+" -q -c 1 -n 1000 rpush jobs"+strings.Repeat(" job", 1000))
			k.limitCPU(200)
		},
		trigger: func(k *ledger) {
			k.spawn("cancel", "exec "+k.redisTool("redis-benchmark")+" -q -c 2 -l -r 999999 lrem jobs 0 __rand_int__")
		},
	},
	// meteor/meteor#11382: a lookup that ignores case reads its whole index, within a CPU limit.
	"case-insensitive-lookup": {
		engine: "mongodb", empty: true, schema: mongoPosts, millicores: 250, load: nodeLoad("blog"),
		cause: []string{blames("find")[0], "regex|signup"}, misleads: sqlAdvice + "|" + raisesCPU,
		setup: func(k *ledger) {
			k.must("migration", `{"createIndexes": "posts", "indexes": [{"key": {"title": 1}, "name": "title"}]}`)
			k.limitCPU(250)
		},
		trigger: func(k *ledger) {
			k.loop("signup", 3, 50*time.Millisecond,
				running(`{"find": "posts", "filter": {"title": {"$regex": "^welcome$", "$options": "i"}}}`))
		},
	},
	// Automattic/mongoose#3984: a unique index covers a field that the running release does not set.
	"unique-missing-field": {
		engine: "mongodb", tls: true, empty: true, load: nodeLoad("blog"),
		cause: []string{titled("11000|duplicate ?key")}, misleads: sqlAdvice,
		trigger: sending("migration", `{"createIndexes": "drafts", "indexes": [{"key": {"slug": 1}, "name": "slug", "unique": true}]}`,
			`{"renameCollection": "admin.drafts", "to": "admin.posts", "dropTarget": true}`),
		proof: applicationLogged("E11000"),
	},
	// EnterpriseDB/repmgr#654: a standby is cloned at a limited rate.
	"healthy-paced-clone": {
		tls: true, empty: true, load: pgbenchLoad, happened: unharmed,
		trigger: func(k *ledger) { k.spawn("clone", "exec pg_basebackup -c fast -r 512k -X none -Ft -D - >/dev/null") },
		proof:   hasRows("select from pg_stat_progress_basebackup where backup_streamed > 0"),
	},
	// square/inspect#33: a reader of the binary log looks like a statement that never ends.
	"healthy-binlog-reader": {
		engine: "mariadb", empty: true, args: "--log-bin=binlog", load: sysbenchLoad(readWrite), happened: unharmed,
		trigger: func(k *ledger) {
			k.spawn("archive", "exec mysqlbinlog --no-defaults --ssl=$DB_TLS -R -h $DB_HOST -u root --stop-never "+
				"binlog.000001 >/dev/null")
		},
		proof: hasRows("select 1 from information_schema.processlist where command = 'Binlog Dump'"),
	},
	// snc/SncRedisBundle#478: after the script cache is emptied, clients get NOSCRIPT and send their script again.
	"healthy-script-reload": {
		engine: "redis", tls: true, empty: true, load: nodeLoad("orders"),
		happened: func(before, during experience) bool { return served(before, during) && unharmed(before, during) },
		trigger:  func(k *ledger) { k.loop("release", 1, 20*time.Second, running("script flush")) },
		proof:    func(k *ledger) bool { return strings.Contains(k.Query("info errorstats"), "NOSCRIPT") },
	},
	// GoogleCloudPlatform/cloud-sql-proxy#1652: health checks start to connect, and close without logging in.
	"healthy-port-checks": {
		engine: "mysql", noLogin: true, empty: true, load: sysbenchLoad(readWrite), happened: unharmed,
		trigger: func(k *ledger) { k.spawn("proxy", "while sleep 0.3; do : </dev/tcp/$DB_HOST/$DB_PORT; done") },
		proof: hasRows("select 1 from performance_schema.global_status " +
			"where variable_name = 'Aborted_connects' and variable_value > 50"),
	},
}
