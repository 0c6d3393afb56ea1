//go:build servers

package grants

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
)

// statementLog is the file in which a server of a shard logs every statement.
const statementLog = "statements.log"

// treeOptions is for a server of Debian. Its data directory has a parent of its own, in which anyone can write.
func treeOptions(t *testing.T) dbserver.Options {
	tree, err := dbserver.Tree("bookworm")
	require.NoError(t, err)

	o := options(t)
	o.Root = tree
	o.Dir = fmt.Sprintf("/tmp/grants-%d/data", o.Port)
	require.NoError(t, os.MkdirAll(parentOf(o), 0o755))
	require.NoError(t, os.Chmod(parentOf(o), 0o777))
	t.Cleanup(func() { require.NoError(t, os.RemoveAll(parentOf(o))) })
	return o
}

func parentOf(o dbserver.Options) string { return filepath.Join(o.Root, filepath.Dir(o.Dir)) }

// useTreeClient selects a client in the server's tree.
func (s *server) useTreeClient(program string, args ...string) {
	s.files = parentOf(s.Options)
	s.client = func() *exec.Cmd {
		cmd, err := dbserver.Command(s.t.Context(), s.Root, "", program, args...)
		require.NoError(s.t, err)
		return cmd
	}
}

func (s *server) usePsql() {
	s.useTreeClient("psql", "-XAt", "-v", "ON_ERROR_STOP=1", "-h", loopback, "-p", strconv.Itoa(s.Port), "-U", "postgres")
	s.force = []string{"-v", "ON_ERROR_STOP=0"}
}

func postgresShard(t *testing.T) *shard {
	logged := func() dbserver.Options {
		o := treeOptions(t)
		for _, setting := range []string{
			"dynamic_shared_memory_type=mmap", "shared_preload_libraries=pg_stat_statements,passwordcheck", "pg_stat_statements.track=all",
			"log_statement=all", "logging_collector=on", "log_filename=" + statementLog, "hba_file=" + filepath.Dir(o.Dir) + "/hba",
		} {
			o.Args = append(o.Args, "-c", setting)
		}

		const hba = "host all,replication postgres all trust\nhost all all all scram-sha-256\n"
		require.NoError(t, os.WriteFile(filepath.Join(parentOf(o), "hba"), []byte(hba), 0o644))
		return o
	}

	process, err := dbserver.StartPostgres(t.Context(), logged())
	primary := newServer(t, state.PostgreSQL, process, err)
	primary.usePsql()
	primary.run("CREATE EXTENSION pg_stat_statements; CREATE DATABASE shop;\n\\connect shop\nCREATE TABLE payment (id int);")

	process, err = dbserver.StartPostgresReplica(t.Context(), logged(), primary.Server)
	replica := newServer(t, state.PostgreSQL, process, err)
	replica.usePsql()

	const inDatabase = `SELECT nspname FROM pg_namespace WHERE nspname = 'mooring'; SELECT count(*) FROM pg_default_acl;`
	return &shard{
		primary: primary,
		replica: replica,
		write:   "\\connect shop\nINSERT INTO payment VALUES (1);",
		count:   "\\set QUIET on\n\\connect shop\nSELECT count(*) FROM payment;",
		objects: "SELECT rolname, rolpassword FROM pg_authid ORDER BY 1; SELECT datname FROM pg_database ORDER BY 1;" +
			inDatabase + "\n\\connect shop\n" + inDatabase,
		views:  "SELECT query FROM pg_stat_statements;",
		logged: "pg_authid",
	}
}

// mysqlLogs returns the options that MySQL and MariaDB share.
func mysqlLogs(id int) []string {
	return []string{
		"--server-id=" + strconv.Itoa(id), "--log-bin=bin", "--log-slave-updates", "--relay-log=relay", "--log-error=error.log",
		"--general-log", "--general-log-file=" + statementLog, "--slow-query-log", "--long-query-time=0", "--log-slow-admin-statements",
		"--performance-schema-consumer-events-statements-current=ON", "--performance-schema-consumer-events-statements-history-long=ON",
	}
}

// mysqlFamilyShard connects two servers. The replica is writable at first, as many are.
func mysqlFamilyShard(primary, replica *server, replicaWord, changeSource string) *shard {
	primary.run("CREATE DATABASE shop; CREATE TABLE shop.payment (id int AUTO_INCREMENT PRIMARY KEY)")
	start := fmt.Sprintf("START %s", replicaWord)
	replica.run(fmt.Sprintf(changeSource, loopback, primary.Port) + "; " + start)

	return &shard{
		primary: primary,
		replica: replica,
		replicaStates: []string{
			"STOP " + replicaWord,
			"SET GLOBAL read_only = ON; " + start,
			"SET GLOBAL read_only = OFF",
		},
		write: "INSERT INTO shop.payment VALUES ()",
		count: "SELECT count(*) FROM shop.payment",
		objects: `SELECT User, Host, authentication_string FROM mysql.user ORDER BY 1, 2; SHOW DATABASES;
SELECT User, Db FROM mysql.db ORDER BY 1, 2; SELECT User, Table_name FROM mysql.tables_priv ORDER BY 1, 2`,
		views:  "SELECT * FROM performance_schema.events_statements_summary_by_digest; SELECT * FROM performance_schema.events_statements_history_long",
		logged: "mooring_canary",
	}
}

const changeMaster = "CHANGE MASTER TO MASTER_HOST = '%s', MASTER_PORT = %d, MASTER_USER = 'root'"

func mysqlShard(t *testing.T, release string) *shard {
	cache, err := dbserver.Cache()
	require.NoError(t, err)
	base := filepath.Join(cache, "servers", "mysql-"+release) // 5.7 does not find its own files

	start := func(id int) *server {
		o := options(t)
		o.Args = append(mysqlLogs(id), "--plugin-dir="+base+"/lib/plugin", "--lc-messages-dir="+base+"/share/mysql")
		process, err := dbserver.StartMySQL(t.Context(), release, o)
		s := newServer(t, state.MySQL, process, err)
		s.useMySQLClient(release)

		rules := "INSTALL COMPONENT 'file://component_validate_password'; SET GLOBAL validate_password.policy = STRONG, " +
			"GLOBAL password_history = 5, GLOBAL password_reuse_interval = 365, GLOBAL password_require_current = ON"
		if release == "5.7" {
			rules = "INSTALL PLUGIN validate_password SONAME 'validate_password.so'; SET GLOBAL validate_password_policy = STRONG"
		}
		s.run("SET sql_log_bin = 0; " + rules)
		return s
	}

	if release == "5.7" {
		return mysqlFamilyShard(start(1), start(2), "SLAVE", changeMaster)
	}
	return mysqlFamilyShard(start(1), start(2), "REPLICA",
		"CHANGE REPLICATION SOURCE TO SOURCE_HOST = '%s', SOURCE_PORT = %d, SOURCE_USER = 'root'")
}

func mariaDBShard(t *testing.T) *shard {
	start := func(id int) *server {
		o := treeOptions(t)
		dir := filepath.Dir(o.Dir)
		const access = "SET sql_log_bin = 0;\nALTER USER root@localhost IDENTIFIED BY '';\n"
		require.NoError(t, os.WriteFile(filepath.Join(parentOf(o), "init"), []byte(access), 0o644))

		o.Args = append(mysqlLogs(id), "--skip-grant-tables=0", "--skip-name-resolve=0", "--init-file="+dir+"/init",
			"--performance-schema=ON")
		process, err := dbserver.StartMariaDB(t.Context(), o)
		s := newServer(t, state.MariaDB, process, err)
		s.useTreeClient("mariadb", "--no-defaults", "-h", loopback, "-P", strconv.Itoa(s.Port), "-u", "root")
		s.force = []string{"--force"}
		s.run("SET sql_log_bin = 0; INSTALL SONAME 'simple_password_check'; INSTALL SONAME 'password_reuse_check'")
		return s
	}

	s := mysqlFamilyShard(start(1), start(2), "SLAVE", changeMaster)
	s.afterScript = func(member *server) {
		require.Contains(t, member.output("SELECT @@strict_password_validation"), "\n1", "the server's rules are in force again")
	}
	return s
}

func tidbShard(t *testing.T) *shard {
	o := options(t)
	o.Args = []string{"-L", "info", "--log-file=" + filepath.Join(o.Dir, statementLog)}
	process, err := dbserver.StartTiDB(t.Context(), o)
	s := newServer(t, state.TiDB, process, err)
	s.useMySQLClient("8.0")
	s.run("CREATE DATABASE shop; SET GLOBAL tidb_general_log = ON; SET GLOBAL tidb_slow_log_threshold = 0; " +
		"SET GLOBAL validate_password.enable = ON; SET GLOBAL password_history = 5")

	return &shard{
		primary: s,
		objects: "SELECT User, Host FROM mysql.user ORDER BY 1, 2; SHOW DATABASES",
		views:   "SELECT QUERY_SAMPLE_TEXT FROM information_schema.STATEMENTS_SUMMARY",
		logged:  "mooring_canary",
	}
}

// useMongosh gives the client a home among the server's files, and keeps it from contacting its vendor.
func (s *server) useMongosh() {
	cache, err := dbserver.Cache()
	require.NoError(s.t, err)

	s.files = s.Dir
	home := filepath.Join(s.Dir, "home")
	settings := filepath.Join(home, ".mongodb", "mongosh", "config")
	require.NoError(s.t, os.MkdirAll(filepath.Dir(settings), 0o755))
	require.NoError(s.t, os.WriteFile(settings, []byte(`{"enableTelemetry": false, "updateURL": "", "snippetIndexSourceURLs": ""}`), 0o644))

	dir := filepath.Join(cache, "mongosh")
	s.client = func() *exec.Cmd {
		cmd := exec.Command(filepath.Join(dir, "node_modules/.bin/mongosh"), "--quiet", "--host", loopback, "--port", strconv.Itoa(s.Port))
		cmd.Env = []string{"HOME=" + home, "PATH=" + filepath.Join(dir, "bin")}
		return cmd
	}
}

func mongoDBShard(t *testing.T) *shard {
	start := func() *server {
		o := options(t)
		o.Args = []string{"--replSet", "shop", "--profile", "2", "--slowms", "0", "--logpath", filepath.Join(o.Dir, statementLog)}
		process, err := dbserver.StartMongoDB(t.Context(), "8", o)
		s := newServer(t, state.MongoDB, process, err)
		s.useMongosh()
		return s
	}
	primary := start()
	replica := start()

	primary.run(fmt.Sprintf(`rs.initiate({_id: "shop", members: [{_id: 0, host: "%[1]s:%[2]d"}, {_id: 1, host: "%[1]s:%[3]d", priority: 0, votes: 0}]})
while (!db.hello().isWritablePrimary) sleep(100)`, loopback, primary.Port, replica.Port))

	// Without a prompt, the output is the same on both members.
	const show = "prompt = ''; db.getMongo().setReadPref('nearest'); print('\\nresult', JSON.stringify(%s))"
	return &shard{
		primary: primary,
		replica: replica,
		write:   `db.getSiblingDB("shop").payment.insertOne({})`,
		count:   fmt.Sprintf(show, `db.getSiblingDB("shop").payment.countDocuments()`),
		objects: fmt.Sprintf(show, `["users", "roles"].map(name => db.getSiblingDB("admin").system[name].find().toArray())`),
		views:   fmt.Sprintf(show, `[db.getSiblingDB("admin").system.profile.find().toArray(), db.adminCommand({getLog: "global"})]`),
		logged:  "payment",
	}
}

func redisShard(t *testing.T) *shard {
	start := func(args ...string) *server {
		o := treeOptions(t)
		require.NoError(t, os.WriteFile(filepath.Join(parentOf(o), "users.acl"), nil, 0o644))
		o.Args = append(args, "--aclfile", filepath.Dir(o.Dir)+"/users.acl", "--slowlog-log-slower-than", "0", "--slowlog-max-len", "10000",
			"--repl-diskless-sync-delay", "0")
		process, err := dbserver.StartRedis(t.Context(), o)
		s := newServer(t, state.Redis, process, err)
		s.useTreeClient("redis-cli", "-h", loopback, "-p", strconv.Itoa(s.Port))
		s.monitorRedis()
		return s
	}
	primary := start()

	return &shard{
		primary: primary,
		replica: start("--replicaof", loopback, strconv.Itoa(primary.Port)),
		write:   "INCR payments",
		count:   "GET payments",
		objects: "ACL USERS",
		views:   "SLOWLOG GET 10000\nACL LOG\nACL LIST",
		logged:  "payments",
		// A server that starts has only the accounts of its file.
		afterScript: func(member *server) { require.Equal(t, "OK", member.output("ACL LOAD")) },
	}
}

// monitorRedis writes the output of MONITOR to the statement log.
func (s *server) monitorRedis() {
	log, err := os.Create(filepath.Join(s.files, statementLog))
	require.NoError(s.t, err)
	defer log.Close()

	monitor := s.client()
	monitor.Args = append(monitor.Args, "MONITOR")
	monitor.Stdout = log
	require.NoError(s.t, monitor.Start())
	s.t.Cleanup(func() { _ = monitor.Wait() }) // the end of the test kills it

	require.Eventually(s.t, func() bool {
		clients, _ := s.try("CLIENT LIST") // an error has no such line
		return strings.Contains(clients, "cmd=monitor")
	}, time.Minute, 50*time.Millisecond)
}
