//go:build servers

package inspection

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/types/known/durationpb"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/operators"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
)

// These tests break each rule on a real server, and apply its remedy. The scenario TestAudit has the rules that need the
// statement probe or the controller.

type policy = agentpb.InspectionPolicy

// release selects the Debian release whose PostgreSQL, MariaDB and Redis are tested.
var release = cmp.Or(os.Getenv("MOORING_TEST_RELEASE"), "bookworm")

var (
	soon      = setting{policy: &policy{UnusedAfter: durationpb.New(time.Second)}}
	forbidAll = setting{policy: &policy{Forbid: []string{"ForeignKeys", "Triggers", "Procedures", "Views"}}}
	important = setting{grade: state.GradeImportant}
)

func expecting(name, value string) setting {
	return setting{policy: &policy{ExpectedSettings: map[string]string{name: value}}}
}

func limits(databaseBytes, tableRows int64, schemas int32) setting {
	return setting{policy: &policy{DatabaseBytes: databaseBytes, TableBytes: 1 << 40, TableRows: tableRows, Schemas: schemas}}
}

// newNetwork logs in from a known network and then from another.
func (s *server) newNetwork(user, sql string) violation {
	return violation{
		check: "new-networks", object: user + " from 127.9.0.0/16", sql: sql, innocent: []string{user + " from 127.8.0.0/16"},
		action: func(t *testing.T) {
			s.connect(t, user, "127.8.0.1")
			s.inspect()
			s.connect(t, user, "127.8.7.7")
			s.connect(t, user, "127.9.0.1")
		},
		repair: func(*testing.T) { s.set(setting{networks: "127.9.0.0/24"}) },
	}
}

// superuser has only the server's own list of sessions, which must show a client on loopback twice.
func (s *server) superuser(object, sql, fix string) violation {
	return violation{check: "superuser-logins", object: object, sql: sql, fix: fix, action: func(t *testing.T) {
		session, err := s.open("boss", password, "", "127.7.0.1")
		require.NoError(t, err)
		t.Cleanup(func() { _ = session.Close() })
		if s.engine == state.PostgreSQL {
			_, err = session.Ask("SET application_name = 'shop'")
			require.NoError(t, err)
		}
		if s.engine == state.MongoDB { // it lists only running operations, and this client calls itself mooring
			s.Login(testID, state.Session{User: "boss", Application: "shop", Client: "10.7.0.1:40000"}, time.Now())
		}
	}}
}

// startPostgres uses Debian's postgresql.conf and pg_hba.conf, without TLS and /dev/shm.
func startPostgres(t *testing.T, args ...string) (s *server, setRules func(string)) {
	o := options(t, release)
	debian, err := filepath.Glob(o.Root + "/etc/postgresql/*/main")
	require.NoError(t, err)
	if release == "bullseye" { // Debian's own directory is made at boot
		args = append(args, "stats_temp_directory=pg_stat_tmp")
	}

	for _, option := range append([]string{
		"config_file=" + strings.TrimPrefix(debian[0], o.Root) + "/postgresql.conf", "data_directory=" + o.Dir,
		"hba_file=" + o.Dir + "/pg_hba.conf", "external_pid_file=" + o.Dir + "/pid", "unix_socket_directories=" + o.Dir,
		"listen_addresses=" + loopback, fmt.Sprint("port=", o.Port),
		"ssl=off", "dynamic_shared_memory_type=mmap",
	}, args...) {
		o.Args = append(o.Args, "-c", option)
	}

	process, err := dbserver.StartPostgres(t.Context(), o)
	s = newServer(t, state.PostgreSQL, process, err)
	s.loginAsAdmin("postgres", "", "")
	s.run(t, "SET statement_timeout = 0; CREATE DATABASE shop")
	s.grant("postgresql.sql")
	rules, err := os.ReadFile(debian[0] + "/pg_hba.conf")
	require.NoError(t, err)
	setRules = func(more string) {
		text := cmp.Or(more, string(rules))
		if strings.HasPrefix(more, "+") {
			text = string(rules) + more[1:] + "\nhost all all 127.0.0.0/8 scram-sha-256\n"
		}
		require.NoError(t, os.WriteFile(filepath.Join(o.Root, o.Dir, "pg_hba.conf"), []byte(text), 0o644))
		s.run(t, "SELECT pg_reload_conf(); SELECT pg_sleep(0.2)")
	}
	return s, setRules
}

// awaitArchive has PostgreSQL archive a segment.
func (s *server) awaitArchive() {
	s.run(s.t, `SET statement_timeout = '1min'; SELECT pg_create_restore_point('test'); SELECT pg_switch_wal()`)
	s.run(s.t, `DO 'BEGIN WHILE (SELECT archived_count FROM pg_stat_archiver) = 0 LOOP
		PERFORM pg_sleep(0.1), pg_stat_clear_snapshot(); END LOOP; END'`)
}

func TestOnPostgreSQL(t *testing.T) {
	s, setRules := startPostgres(t, "archive_mode=on")
	inPostgres := s.admin
	s.loginAsAdmin("postgres", "", "shop")
	inShop := s.admin
	s.run(t, "SET statement_timeout = 0; ALTER SYSTEM SET archive_command = 'cp %p archived # "+secret+"'")
	setRules("")
	s.awaitArchive()
	s.track()
	unprotected := []string{"tls", "checksums"}
	s.requireDefaults(unprotected, []string{"no-password", "unused-allowlist", "log-archiving"})
	require.Contains(t, checkOf(t, s.inspect(), "no-password").Remedy,
		"mooring.client_rules, as in deploy/probes/inspection/postgresql.sql")
	s.admin = inPostgres
	s.grant("inspection/postgresql.sql")
	s.admin = inShop
	s.grant("inspection/postgresql.sql")
	s.requireDefaults(unprotected, nil)

	setRules("+host all ldap 127.0.0.0/8 ldap ldapserver=127.0.0.1 ldapbasedn=x ldapbinddn=y ldapbindpasswd=" + secret)
	s.set(expecting("archive_command", "x"))
	require.Equal(t, agentpb.CheckUnknown, checkOf(t, s.inspect(), "expected-settings").Result)
	const (
		reload = "; SELECT pg_reload_conf()"
		flush  = "; SELECT pg_stat_force_next_flush(); SELECT 1"
	)
	rule := func(line string) func(*testing.T) { return func(*testing.T) { setRules("+" + line) } }
	s.violate([]violation{
		{check: "durability", object: "fsync", sql: "ALTER SYSTEM SET fsync = off; ALTER SYSTEM SET full_page_writes = off" + reload},
		{check: "durability", object: "synchronous_commit", sql: "ALTER SYSTEM SET synchronous_commit = off" + reload},
		{
			check: "durability", object: "synchronous_commit in database postgres",
			sql: "ALTER DATABASE postgres SET synchronous_commit = off; ALTER ROLE mooring IN DATABASE shop SET synchronous_commit = off",
		},
		{check: "memory-settings", object: "work_mem", sql: "ALTER SYSTEM SET work_mem = '2GB'" + reload},
		{
			check: "memory-settings", object: "shared_buffers", setting: setting{limit: 150 << 20},
			repair: func(*testing.T) { s.set(setting{}) },
		},
		{check: "expected-settings", object: "log_temp_files", setting: expecting("log_temp_files", "10MB")},
		{check: "expected-settings", object: "checkpoint_timeout", setting: expecting("checkpoint_timeout", "600s")},
		{check: "no-password", object: "host all all 10.0.0.0/8 trust", action: rule("host all all 10.0.0.0/8 trust"), repair: rule("")},
		s.superuser("boss", "CREATE ROLE dba SUPERUSER; CREATE USER boss PASSWORD 'own secret' IN ROLE dba", "REVOKE dba FROM boss"),
		s.newNetwork("app", "CREATE USER app PASSWORD 'own secret'"),
		{
			check: "unused-accounts", object: `o"ld`, setting: soon, sql: `CREATE USER "o""ld"; DROP USER boss`, innocent: []string{"app"},
			action: func(t *testing.T) { s.connect(t, "app", "127.8.0.1") },
		},
		{
			check: "unused-allowlist", object: "host all app 127.5.0.0/16 scram-sha-256", setting: soon,
			innocent: []string{"host all app 127.8.0.0/16 scram-sha-256"}, repair: rule("host all app 127.8.0.0/16 scram-sha-256"),
			action: func(t *testing.T) {
				s.connect(t, "app", "127.8.0.1")
				setRules("+host all app 127.5.0.0 255.255.0.0 scram-sha-256\nhost all app 127.8.0.0/16 scram-sha-256")
			},
		},
		{
			check: "primary-keys", object: "shop.public.Log", innocent: []string{"shop.public.parts_1", "shop.public.total"},
			sql: `CREATE TABLE "Log" (id int); CREATE TABLE parts (id int) PARTITION BY HASH (id);
				CREATE TABLE parts_1 PARTITION OF parts FOR VALUES WITH (MODULUS 1, REMAINDER 0); CREATE MATERIALIZED VIEW total AS SELECT 1`,
		},
		{
			check: "duplicate-indexes", object: "shop.public.t.a",
			innocent: []string{
				"shop.public.t.ab", "shop.public.t.part", "shop.public.t.uniq", "shop.public.t.t_pkey", "shop.public.t.hash",
				"shop.public.t.low", "shop.public.t.up", "shop.public.t.cover", "shop.public.t.pattern",
			},
			sql: `CREATE TABLE t (id int PRIMARY KEY, a int, b text, c int) WITH (autovacuum_enabled = off); CREATE INDEX a ON t (a);
				CREATE INDEX ab ON t (a, b); CREATE UNIQUE INDEX id ON t (id); CREATE INDEX part ON t (a) WHERE b = 's3cr3t-value';
				CREATE UNIQUE INDEX uniq ON t (c); CREATE INDEX ca ON t (c, a); CREATE INDEX hash ON t USING hash (a);
				CREATE INDEX low ON t (lower(b)) WHERE c > 0; CREATE INDEX low2 ON t (  lower(b)) WHERE c > 0;
				CREATE INDEX up ON t (upper(b)) WHERE c > 0;
				CREATE INDEX cover ON t (a) INCLUDE (c); CREATE INDEX b ON t (b); CREATE INDEX pattern ON t (b text_pattern_ops)`,
		},
		{
			check: "stale-statistics", object: "shop.public.t",
			sql: "INSERT INTO t SELECT i, i, i::text, i FROM generate_series(1, 20000) i" + flush,
		},
		{
			check: "unused-indexes", object: "shop.public.t.hash", setting: soon, innocent: []string{"shop.public.t.uniq"},
			action: func(*testing.T) { time.Sleep(2 * time.Second) },
		},
		{
			check: "table-size", object: "shop.public.t", setting: limits(1<<40, 10000, 10), innocent: []string{"shop.public.parts_1"},
			sql: "INSERT INTO parts SELECT generate_series(1, 20000)" + flush, fix: "DELETE FROM t WHERE id > 100" + flush,
		},
		{check: "database-size", object: "shop", setting: limits(1<<20, 1<<40, 10), fix: "TRUNCATE t, parts; VACUUM ANALYZE" + flush},
		{
			check: "schema-count", object: "shop", setting: limits(1<<40, 1<<40, 1),
			sql: "CREATE SCHEMA more; CREATE TABLE more.t (id int PRIMARY KEY)", fix: "DROP SCHEMA more CASCADE",
		},
		{
			check: "foreign-keys", object: "shop.public.t.fk", setting: forbidAll,
			sql: "ALTER TABLE t ADD CONSTRAINT fk FOREIGN KEY (a) REFERENCES t",
		},
		{
			check: "triggers", object: "shop.public.t.same", setting: forbidAll,
			sql: "CREATE TRIGGER same BEFORE UPDATE ON t FOR EACH ROW EXECUTE FUNCTION suppress_redundant_updates_trigger()",
		},
		{
			check: "procedures", object: "shop.public.p", setting: forbidAll,
			sql: "CREATE EXTENSION pg_stat_statements; CREATE EXTENSION citext; CREATE PROCEDURE p(n int) LANGUAGE sql AS 'SELECT 1'",
		},
		{
			check: "views", object: "shop.public.v", setting: forbidAll,
			sql: "CREATE VIEW v AS SELECT 1", innocent: []string{"shop.public.pg_stat_statements"},
		},
		{
			check:  "log-archiving",
			object: "archiver",
			fix:    "ALTER SYSTEM SET archive_command = 'cp %p archived'" + reload + "; SELECT pg_switch_wal()",
			sql:    "ALTER SYSTEM SET archive_command = 'false %p'" + reload + "; SELECT pg_sleep(0.2); SELECT pg_switch_wal()",
		},
	})
	for _, command := range []string{"/bin/true", "cd .", "true %p", "exit 0 # %p", "true || cp %p archived", "cp %p /dev/null"} {
		s.violate([]violation{{
			check: "log-archiving", object: "archiver", sql: "ALTER SYSTEM SET archive_command = '" + command + "'" + reload,
			fix: "ALTER SYSTEM SET archive_command = 'test -f %p && cp %p archived 2>/dev/null'" + reload,
		}})
	}

	for command, want := range map[string]string{
		"cp %p /missing/%f || true":                                   agentpb.CheckUnknown,
		"cp %p /missing/%f; exit 0":                                   agentpb.CheckUnknown,
		"gzip < %p | cat > archived":                                  agentpb.CheckUnknown,
		"cp %p archived &":                                            agentpb.CheckUnknown,
		"sh -c : %p":                                                  agentpb.CheckUnknown,
		"test ! -f archived%f && /bin/cp %p archived 2>&1":            agentpb.CheckPassed,
		`envdir "/run/etc/wal-e.d/env" wal-g wal-push "%p"`:           agentpb.CheckPassed,
		`pgbackrest --stanza=db archive-push "%p"`:                    agentpb.CheckPassed,
		"/controller/manager wal-archive --log-destination a.json %p": agentpb.CheckPassed,
	} {
		s.run(t, "ALTER SYSTEM SET archive_command = '"+command+"'"+reload+"; SELECT pg_sleep(0.2)")
		assert.Equal(t, want, checkOf(t, s.inspect(), "point-in-time-recovery").Result, command)
	}
	s.run(t, "ALTER SYSTEM SET archive_command = 'cp %p archived'"+reload)

	t.Run("a locked table does not stop the inspection", func(t *testing.T) {
		s.run(t, "INSERT INTO t SELECT i, i, '', i FROM generate_series(1, 20000) i"+flush+"; BEGIN; LOCK TABLE t")
		defer s.run(t, "ROLLBACK; ANALYZE t")
		require.Equal(t, agentpb.CheckPassed, checkOf(t, s.inspect(), "primary-keys").Result)
	})
	// Commits now wait for a standby, so this is last.
	s.violate([]violation{{check: "replication-safety", object: "synchronous_standby_names", setting: important}})
	s.requireNoSecrets()
}

// The settings, roles and client rules are those that CloudNativePG gives a new Cluster, apart from paths and TLS.
func TestOnDefaultsOfCloudNativePG(t *testing.T) {
	s, setRules := startPostgres(t, "archive_mode=on", "archive_command=cp %p archived", "archive_timeout=5min", "full_page_writes=on",
		"max_parallel_workers=32", "max_worker_processes=32", "max_replication_slots=32", "wal_keep_size=512MB", "wal_level=logical",
		"wal_log_hints=on", "wal_sender_timeout=5s", "wal_receiver_timeout=5s", "restart_after_crash=false",
		"password_encryption=scram-sha-256")
	s.grant("inspection/postgresql.sql")
	s.run(t, `CREATE USER app PASSWORD 'own secret'; CREATE DATABASE app OWNER app; CREATE USER streaming_replica REPLICATION;
		CREATE USER cnpg_metrics_exporter`)
	s.awaitArchive()
	setRules(`local all cnpg_metrics_exporter peer map=cnpg_metrics_exporter
local all all peer map=local
hostssl postgres streaming_replica all cert map=cnpg_streaming_replica
hostssl replication streaming_replica all cert map=cnpg_streaming_replica
hostssl all cnpg_pooler_pgbouncer all cert map=cnpg_pooler_pgbouncer
host all all all scram-sha-256`)
	s.track()
	s.connect(t, "app", "127.8.0.1")
	admin := operators.Of(&corev1.Pod{ObjectMeta: metav1.ObjectMeta{
		Labels: map[string]string{"cnpg.io/cluster": "orders", "cnpg.io/podRole": "instance"},
	}}).Administration
	defaults := setting{limit: 256 << 20, policy: &policy{OperatorAccounts: admin.Accounts, Sources: admin.Sources}}
	s.set(defaults)
	s.requireDefaults([]string{"tls", "checksums"}, nil)

	defaults.grade = state.GradeCore
	s.set(defaults)
	s.requireDefaults([]string{"replication-safety", "tls", "checksums"}, nil)
	require.Contains(t, checkOf(t, s.inspect(), "replication-safety").Items[0].Remedy, "in spec.postgresql.synchronous of the Cluster")
}

// startMariaDB restores Debian's values of what the rig changes.
func startMariaDB(t *testing.T, args ...string) *server {
	o := options(t, release, append([]string{
		"--innodb-flush-log-at-trx-commit=1", "--innodb-buffer-pool-size=128M", "--expire-logs-days=10", "--character-set-server=utf8mb4",
	}, args...)...)
	process, err := dbserver.StartMariaDB(t.Context(), o)
	s := newServer(t, state.MariaDB, process, err)
	s.loginAsAdmin("root", "", "")
	// The session keeps all privileges, and the next logins are checked.
	s.run(t, "FLUSH PRIVILEGES; CREATE USER admin@'127.0.0.1' IDENTIFIED BY 'own secret'; GRANT ALL ON *.* TO admin@'127.0.0.1' WITH GRANT OPTION")
	require.NoError(t, s.admin.Close())
	s.loginAsAdmin("admin", password, "")
	s.run(t, "SET max_statement_time = 0")
	s.grant("mysql.sql")
	return s
}

// withoutAdmin keeps the test's own session out of the results.
func (s *server) withoutAdmin(user string, all []violation) []violation {
	for i := range all {
		if all[i].policy == nil {
			all[i].policy = &policy{}
		}
		all[i].policy.OperatorAccounts = []string{user}
	}
	return all
}

// likeMySQL has the violations that MySQL, MariaDB and TiDB share.
func (s *server) likeMySQL() []violation {
	rows := "INSERT INTO shop.t SELECT n, n, n, n FROM (SELECT a.n * 150 + b.n n FROM shop.numbers a, shop.numbers b) x"
	numbers := "CREATE TABLE shop.numbers (n int PRIMARY KEY); INSERT INTO shop.numbers VALUES (0)"
	for n := 1; n < 150; n++ {
		numbers += fmt.Sprintf(", (%d)", n)
	}

	manual := "ALTER TABLE shop.t STATS_AUTO_RECALC = 0"
	role := "dba"
	if s.engine == state.TiDB {
		manual = "SET GLOBAL tidb_enable_auto_analyze = OFF"
	}

	return []violation{
		{check: "expected-settings", object: "max_allowed_packet", setting: expecting("max_allowed_packet", "32M")},
		{check: "expected-settings", object: "group_concat_max_len", setting: expecting("group_concat_max_len", "4096")},
		{
			check: "no-password", object: "o`pen@10.%", innocent: []string{"locked@%", "reader", "reader@%"},
			sql: "CREATE USER 'o`pen'@'10.%'; CREATE USER locked ACCOUNT LOCK; CREATE ROLE reader",
		},
		s.superuser("boss@127.7.%",
			"CREATE ROLE "+role+"; GRANT ALL ON *.* TO "+role+"; CREATE USER boss@'127.7.%' IDENTIFIED BY 'own secret'; GRANT "+role+
				" TO boss@'127.7.%'",
			"REVOKE "+role+" FROM boss@'127.7.%'"),
		s.newNetwork("app", "CREATE USER app@'127.%' IDENTIFIED BY 'own secret'"),
		{
			check: "unused-accounts", object: "app@10.0.0.0/255.0.0.0", setting: soon, innocent: []string{"app@127.%", "locked@%"},
			sql:    "DROP USER boss@'127.7.%', 'o`pen'@'10.%'; CREATE USER app@'10.0.0.0/255.0.0.0' IDENTIFIED BY 'own secret'",
			action: func(t *testing.T) { s.connect(t, "app", "127.8.0.1") },
		},
		{
			check:   "unused-allowlist",
			object:  "expected network 10.9.0.0/16",
			setting: setting{policy: soon.policy, networks: "10.9.0.0/16"},
			repair: func(t *testing.T) {
				s.connect(t, "app", "127.8.0.1")
				s.set(setting{policy: soon.policy, networks: "127.8.0.0/16"})
			},
		},
		{check: "primary-keys", object: "shop.Lo g", sql: "CREATE DATABASE shop; CREATE TABLE shop.`Lo g` (id int NOT NULL); " + numbers},
		{
			check: "duplicate-indexes", object: "shop.t.a", innocent: []string{"shop.t.ab", "shop.t.uniq", "shop.t.PRIMARY", "shop.t.ba"},
			sql: `CREATE TABLE shop.t (id int PRIMARY KEY, a int, b varchar(20), c int, KEY a (a), KEY ab (a, b), KEY ba (b, a),
				UNIQUE KEY uniq (c), KEY ca (c, a), KEY id (id))`,
		},
		{check: "stale-statistics", object: "shop.t", sql: manual + "; " + rows, action: s.flushStatistics},
		{
			check: "unused-indexes", object: "shop.t.ca", setting: soon, innocent: []string{"shop.t.uniq"},
			sql:    "SELECT count(*) FROM shop.t FORCE INDEX (uniq) WHERE c > 0",
			action: func(*testing.T) { time.Sleep(2 * time.Second) },
		},
		{
			check:   "table-size",
			object:  "shop.t",
			setting: limits(1<<40, 10000, 10),
			fix:     "DELETE FROM shop.t WHERE id > 5000; ANALYZE TABLE shop.t",
		},
		{check: "database-size", object: "shop", setting: limits(100<<10, 1<<40, 10), fix: "TRUNCATE shop.t; ANALYZE TABLE shop.t"},
		{
			check: "schema-count", object: "server", setting: limits(1<<40, 1<<40, 1),
			sql: "CREATE DATABASE more; CREATE TABLE more.t (id int PRIMARY KEY)", fix: "DROP DATABASE more",
		},
		{
			check: "foreign-keys", object: "shop.t.fk", setting: forbidAll,
			sql: "ALTER TABLE shop.t ADD CONSTRAINT fk FOREIGN KEY (a) REFERENCES shop.numbers (n)",
		},
		{check: "views", object: "shop.v", setting: forbidAll, sql: "CREATE VIEW shop.v AS SELECT 1"},
	}
}

// flushStatistics waits for TiDB, which stores its counts of changed rows only every few minutes.
func (s *server) flushStatistics(t *testing.T) {
	if s.engine != state.TiDB {
		return
	}
	require.Eventually(t, func() bool {
		rows, err := s.admin.Ask("SELECT 1 FROM mysql.stats_meta WHERE modify_count > 20000")
		return err == nil && rows.Len() > 0
	}, 5*time.Minute, time.Second)
}

func innoDB() []violation {
	return []violation{
		{check: "durability", object: "innodb_flush_log_at_trx_commit", sql: "SET GLOBAL innodb_flush_log_at_trx_commit = 2"},
		{check: "memory-settings", object: "sort_buffer_size", sql: "SET GLOBAL sort_buffer_size = 2147483648"},
		{
			check: "triggers", object: "shop.t.same", setting: forbidAll,
			sql: "CREATE TRIGGER shop.same BEFORE UPDATE ON shop.t FOR EACH ROW SET NEW.a = 1",
		},
		{check: "procedures", object: "shop.p", setting: forbidAll, sql: "CREATE PROCEDURE shop.p() SELECT 1"},
		{check: "replication-safety", object: "read_only", setting: setting{role: state.RoleReplica}},
	}
}

var schemaChecks = []string{
	"primary-keys", "sequences", "crash-safe-tables", "bloat", "duplicate-indexes", "unused-indexes", "stale-statistics", "full-scans",
}

func TestOnMariaDB(t *testing.T) {
	s := startMariaDB(t, "--report-password=123456789")
	s.track()
	own := setting{policy: &policy{OperatorAccounts: []string{"admin"}}}
	s.set(own)
	unprotected := []string{"tls", "point-in-time-recovery"}
	s.requireDefaults(unprotected,
		slices.Concat([]string{"no-password", "superuser-logins", "dangerous-privileges", "unused-accounts"}, schemaChecks))
	require.Contains(t, checkOf(t, s.inspect(), "primary-keys").Remedy, "REFERENCES on *.*, as in deploy/probes/inspection/mariadb.sql")
	s.grant("inspection/mariadb.sql")
	s.requireDefaults(unprotected, nil)

	s.set(expecting("report_password", "1"))
	require.Equal(t, agentpb.CheckUnknown, checkOf(t, s.inspect(), "expected-settings").Result)
	require.NotContains(t, s.read.String(), "123456789")
	s.run(t, "SET GLOBAL userstat = ON")
	s.violate(s.withoutAdmin("admin", slices.Concat(s.likeMySQL(), innoDB(), []violation{
		{check: "memory-settings", object: "innodb_buffer_pool_size", setting: setting{limit: 150 << 20},
			repair: func(*testing.T) { s.set(setting{limit: 256 << 20}) }},
	})))
	s.requireNoSecrets()
}

func TestOnMySQL(t *testing.T) {
	process, err := dbserver.StartMySQL(t.Context(), cmp.Or(os.Getenv("MOORING_TEST_MYSQL"), "8.4"),
		options(t, "", "--gtid-mode=ON", "--enforce-gtid-consistency"))
	s := newServer(t, state.MySQL, process, err)
	s.loginAsAdmin("root", "", "")
	s.grant("mysql.sql")
	s.grant("inspection/mysql.sql")
	s.track()
	s.violate(s.withoutAdmin("root", slices.Concat([]violation{
		{check: "no-password", object: "root@localhost"},
		{check: "durability", object: "sync_binlog", sql: "SET GLOBAL sync_binlog = 0"},
		{check: "replication-safety", object: "binlog_format", sql: "SET GLOBAL binlog_format = STATEMENT"},
		{check: "memory-settings", object: "innodb_buffer_pool_size", sql: "SET GLOBAL innodb_buffer_pool_size = 1073741824"},
	}, s.likeMySQL(), innoDB(), []violation{
		{check: "replication-safety", object: "rpl_semi_sync_source_enabled", setting: important, sql: "SET PERSIST read_only = OFF"},
	})))
	s.requireNoSecrets()
}

func TestOnTiDB(t *testing.T) {
	process, err := dbserver.StartTiDB(t.Context(), options(t, ""))
	s := newServer(t, state.TiDB, process, err)
	s.loginAsAdmin("root", "", "")
	s.grant("tidb.sql")
	s.grant("inspection/tidb.sql")
	s.track()
	s.violate(s.withoutAdmin("root", slices.Concat([]violation{
		{check: "no-password", object: "root@%"},
		{check: "durability", object: "tidb_enable_batch_dml", sql: "SET GLOBAL tidb_enable_batch_dml = ON"},
		{check: "memory-settings", object: "tidb_server_memory_limit", sql: "SET GLOBAL tidb_server_memory_limit = '4GB'"},
	}, s.likeMySQL())))
	s.requireNoSecrets()
}

func TestOnRedis(t *testing.T) {
	o := options(t, release)
	o.Args = []string{
		"--include", "/etc/redis/redis.conf", "--daemonize", "no", "--port", fmt.Sprint(o.Port), "--bind", loopback, "--dir", o.Dir,
		"--logfile", "", "--pidfile", o.Dir + "/pid", "--save", "3600 1 300 100 60 10000", "--masterauth", secret,
	}
	process, err := dbserver.StartRedis(t.Context(), o)
	s := newServer(t, state.Redis, process, err)
	s.loginAsAdmin("default", "any", "")
	s.run(t, `ACL SETUSER mooring on ">own secret" +auth +ping +role +info`)
	s.track()
	s.set(setting{policy: &policy{OperatorAccounts: []string{"default"}}})
	s.grant("inspection/redis.txt")
	s.run(t, "ACL SETUSER mooring +config|get") // an administrator's own choice
	// Debian's Redis has no password, and no maxmemory for the container's limit.
	s.requireDefaults([]string{"memory-settings", "no-password"}, nil)
	s.violate(s.withoutAdmin("default", []violation{
		{check: "no-password", object: "default"},
		{check: "memory-settings", object: "maxmemory"},
		{check: "memory-settings", object: "maxmemory", sql: "CONFIG SET maxmemory 1gb"},
		{check: "durability", object: "appendonly", sql: `CONFIG SET save ""`},
		{check: "durability", object: "appendfsync", setting: important, sql: "CONFIG SET appendfsync no"},
		{check: "replication-safety", object: "min-replicas-to-write", setting: setting{grade: state.GradeCore}},
		{check: "expected-settings", object: "maxmemory-policy", setting: expecting("maxmemory-policy", "volatile-lru")},
		s.superuser("boss", `ACL SETUSER boss on ">own secret" +@all ~*`, "ACL SETUSER boss -@admin"),
		s.newNetwork("app", `ACL SETUSER app on ">own secret" +@read +ping +role +info`),
		{
			check:    "unused-accounts",
			object:   "old",
			setting:  soon,
			sql:      "ACL SETUSER old on >x\nACL DELUSER boss",
			innocent: []string{"app"},
			action:   func(t *testing.T) { s.connect(t, "app", "127.8.0.1") },
		},
	}))
	s.requireNoSecrets()
}

func TestOnRedisWithTheShippedGrants(t *testing.T) {
	process, err := dbserver.StartRedis(t.Context(), options(t, release))
	s := newServer(t, state.Redis, process, err)
	s.loginAsAdmin("default", "any", "")
	s.run(t, `ACL SETUSER mooring on ">own secret" +auth +ping +role +info`)
	s.grant("inspection/redis.txt")
	s.track()

	require.Contains(t, checkOf(t, s.inspect(), "durability").Remedy, "+config|get would also reveal passwords")
	s.violate([]violation{{check: "memory-settings", object: "maxmemory", fix: "CONFIG SET maxmemory 100mb"}})
}

func TestOnMongoDB(t *testing.T) {
	o := options(t, "")
	process, err := dbserver.StartMongoDB(t.Context(), "8", o)
	s := newServer(t, state.MongoDB, process, err)
	require.NoError(t, dbserver.MakeMongoUser(process, "admin", password, "root"))
	s.loginAsAdmin("admin", password, "")
	s.run(t, `{"createUser": "mooring", "pwd": "own secret", "roles": ["clusterMonitor"]}`)
	s.grant("inspection/mongodb.js")
	// An administrator's own choice.
	s.run(t, `{"grantPrivilegesToRole": "mooringInspect", "privileges": [{"resource": {"cluster": true}, "actions": ["viewUser"]}, `+
		`{"resource": {"db": "", "collection": ""}, "actions": ["viewUser"]}]}`)
	s.track()
	key := filepath.Join(o.Dir, "key")
	require.NoError(t, os.WriteFile(key, []byte("c2VjcmV0IGtleQ"), 0o600))
	restart := func(t *testing.T, args ...string) {
		require.NoError(t, s.Server.Stop())
		o.Args = args
		s.Server, err = dbserver.StartMongoDB(s.t.Context(), "8", o)
		require.NoError(t, err)
	}
	const inShop = `, "$db": "shop"}` + "\n"
	documents := `{"insert": "t", "documents": [{"a": 0}` + strings.Repeat(`, {"a": 1, "b": "text"}`, 2000) + `]` + inShop
	reconfigure := `{"replSetReconfig": {"_id": "rs", "version": 1, "members": [{"_id": 0, "host": "%s:%d"}], ` +
		`"writeConcernMajorityJournalDefault": %t}, "force": true}`
	s.violate(s.withoutAdmin("admin", []violation{
		{check: "no-password", object: "security.authorization", repair: func(t *testing.T) {
			restart(t, "--auth")
			s.loginAsAdmin("admin", password, "")
		}},
		{check: "memory-settings", object: "storage.wiredTiger.engineConfig.cacheSizeGB",
			sql: `{"setParameter": 1, "wiredTigerEngineRuntimeConfig": "cache_size=1G"}`,
			fix: `{"setParameter": 1, "wiredTigerEngineRuntimeConfig": "cache_size=400M"}`},
		{
			check: "expected-settings", object: "notablescan", setting: expecting("notablescan", "false"),
			sql: `{"setParameter": 1, "notablescan": true}`,
		},
		s.superuser("boss@admin", `{"createRole": "dba", "roles": ["root"], "privileges": []}`+"\n"+
			`{"createUser": "boss", "pwd": "own secret", "roles": ["dba"]}`, `{"revokeRolesFromUser": "boss", "roles": ["dba"]}`),
		s.newNetwork("app", `{"createUser": "app", "pwd": "own secret", "roles": []}`),
		{
			check: "unused-accounts", object: "old@shop", setting: soon, fix: `{"dropUser": "old"` + inShop,
			sql: `{"dropUser": "app"}` + "\n" + `{"dropUser": "boss"}` + "\n" + `{"createUser": "old", "pwd": "x", "roles": []` + inShop,
		},
		{
			check: "duplicate-indexes", object: "shop.t.a", innocent: []string{"shop.t.ab", "shop.t.part", "shop.t.ttl"},
			fix: `{"dropIndexes": "t", "index": "a"` + inShop,
			sql: documents +
				`{"createIndexes": "t", "indexes": [{"key": {"a": 1}, "name": "a"}, {"key": {"a": 1, "b": 1}, "name": "ab"}, ` +
				`{"key": {"b": 1}, "name": "ttl", "expireAfterSeconds": 60}, {"key": {"b": 1, "a": 1}, "name": "ba"}, ` +
				`{"key": {"a": 1}, "name": "part", "partialFilterExpression": {"b": "s3cr3t-value"}}]` + inShop,
		},
		{
			check: "unused-indexes", object: "shop.t.ab", setting: soon, innocent: []string{"shop.t.ttl", "shop.t._id_"},
			fix: `{"dropIndexes": "t", "index": ["ab", "ba", "part"]` + inShop,
		},
		{
			check:   "table-size",
			object:  "shop.t",
			setting: limits(1<<40, 1000, 10),
			fix:     `{"delete": "t", "deletes": [{"q": {"a": 1}, "limit": 0}]` + inShop,
		},
		{
			check: "views", object: "shop.v", setting: forbidAll,
			sql: `{"create": "v", "viewOn": "t", "pipeline": []` + inShop, fix: `{"drop": "v"` + inShop,
		},
		{
			check: "schema-count", object: "server", setting: limits(1<<40, 1<<40, 1),
			sql: `{"create": "t", "$db": "more"}`, fix: `{"dropDatabase": 1, "$db": "more"}`,
		},
		{check: "database-size", object: "shop", setting: limits(1000, 1<<40, 10), fix: `{"drop": "t"` + inShop},
	}))
	// A member accepts logins only once its set exists, and the session of a standalone server cannot create one.
	s.violate([]violation{{check: "replication-safety", object: "replication.replSetName", setting: important, repair: func(t *testing.T) {
		set := fmt.Sprintf(`{"_id": "rs", "version": 1, "members": [{"_id": 0, "host": "%s:%d"}]}`, loopback, o.Port)
		restart(t)
		s.loginAsAdmin("admin", password, "")
		s.run(t, `{"insert": "system.replset", "documents": [`+set+`], "$db": "local"}`+"\n"+
			`{"create": "oplog.rs", "capped": true, "size": 10000000, "$db": "local"}`+"\n"+
			`{"insert": "oplog.rs", "documents": [{"op": "n", "ns": "", "o": {}, "ts": {"$timestamp": {"t": 1, "i": 1}}, `+
			`"t": {"$numberLong": "1"}, "v": {"$numberLong": "2"}, "wall": {"$date": "2020-01-01T00:00:00Z"}}], "$db": "local"}`)
		restart(t, "--replSet", "rs", "--keyFile", key)
		require.Eventually(t, func() bool {
			session, err := s.open("admin", password, "", loopback)
			if err != nil {
				return false
			}
			defer session.Close()
			_, err = session.Ask(`{"create": "t", "$db": "shop"}`)
			return err == nil
		}, time.Minute, 200*time.Millisecond)
		s.loginAsAdmin("admin", password, "")
	}}, {
		check: "replication-safety", object: "replication.defaultWriteConcern", setting: important,
		sql: `{"setDefaultRWConcern": 1, "defaultWriteConcern": {"w": 1}}`,
	}, {
		check: "durability", object: "replication.writeConcernMajorityJournalDefault",
		sql: fmt.Sprintf(reconfigure, loopback, o.Port, false), fix: fmt.Sprintf(reconfigure, loopback, o.Port, true),
	}})
	require.Equal(t, agentpb.CheckPassed, checkOf(t, s.inspect(), "no-password").Result)
	s.requireNoSecrets()
}
