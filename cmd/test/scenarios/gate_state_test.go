//go:build scenario

package scenarios

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/testbed"
)

// The gate reads the state of real servers: their open backups, and what a crash would lose.
func TestGateReadsState(t *testing.T) {
	testbed.Run(t, testbed.Options{CPU: "32", Memory: "64Gi"}, func(b *testbed.Bed) {
		b.Together(map[string]func(*testbed.Bed){
			"postgresql backup": postgresBackupLasts,
			"mariadb backup":    mariaDBBackupLasts,
			"postgresql view":   postgresReportsItsBackup,
			"mariadb view":      mariaDBReportsItsLock,
			"postgresql crash":  postgresCrashLoss,
			"mariadb crash": func(b *testbed.Bed) {
				mysqlCrashLoss(b, b.MariaDB("stock-0", testbed.Spec{Args: "--log-bin --server-id=1"}), "stock", "mariadb")
			},
		})
	})
}

func TestDistributedGateReadsState(t *testing.T) {
	testbed.Run(t, testbed.Options{CPU: "32", Memory: "64Gi"}, func(b *testbed.Bed) {
		b.Together(map[string]func(*testbed.Bed){
			"mongodb backup": mongoDBLockLasts,
			"mongodb view":   mongoDBReportsItsLock,
			"mysql view":     mySQLReportsItsLock,
			"mysql crash": func(b *testbed.Bed) {
				mysqlCrashLoss(b, b.MySQL("cards-0", testbed.Spec{Memory: "1Gi"}), "cards", "mysql")
			},
		})
	})
}

const soleServer = "chaos: {allow: true, maxAffected: 1}"

// sessionOf starts a client whose connection stays idle between the statements that send passes to it.
func sessionOf(b *testbed.Bed, client string) (send func(string)) {
	cmd := b.Command(client)
	input, err := cmd.StdinPipe()
	require.NoError(b.T, err)
	require.NoError(b.T, cmd.Start())
	b.T.Cleanup(func() {
		_ = input.Close()
		_ = cmd.Wait() // the test may have ended its session
	})

	return func(statement string) {
		_, err := fmt.Fprintln(input, statement)
		require.NoError(b.T, err)
	}
}

// Without a login, only the session shows these backups. A recent statement would have another message.
func postgresBackupLasts(b *testbed.Bed) {
	db := b.Postgres("ledger-0", testbed.Spec{})
	b.Policy("ledger", "engine: postgresql, "+soleServer)
	awaitFreezePlan(b, "ledger", db.Name, planned)

	send := sessionOf(b, "psql -X -h "+db.IP())
	const start = "select lsn::text from pg_catalog.pg_backup_start('nightly', true) as lsn; select pg_is_in_recovery();"
	send(start)
	awaitFreezePlan(b, "ledger", db.Name, `a backup of pod "ledger-0" is running`)
	send("select lsn from pg_backup_stop(false);")
	awaitFreezePlan(b, "ledger", db.Name, planned)

	send(start)
	awaitFreezePlan(b, "ledger", db.Name, `a backup of pod "ledger-0" is running`)
	db.Query("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE query LIKE 'select pg_is_in_recovery%'")
	awaitFreezePlan(b, "ledger", db.Name, planned)
}

func mariaDBBackupLasts(b *testbed.Bed) {
	db := b.MariaDB("orders-0", testbed.Spec{})
	b.Policy("orders", "engine: mariadb, "+soleServer)
	awaitFreezePlan(b, "orders", db.Name, planned)

	send := sessionOf(b, "mariadb --unbuffered -u root -h "+db.IP())
	send("BACKUP STAGE START; SELECT 1;")
	awaitFreezePlan(b, "orders", db.Name, `a backup of pod "orders-0" is running`)
	send("BACKUP STAGE END;")
	awaitFreezePlan(b, "orders", db.Name, planned)
}

func mongoDBLockLasts(b *testbed.Bed) {
	db := b.MongoDB("carts-0", testbed.Spec{Args: "--logpath /data/mongod.log"})
	b.Policy("carts", "engine: mongodb, "+soleServer)
	awaitFreezePlan(b, "carts", db.Name, planned)

	db.Query(`{"fsync": 1, "lock": true}`)
	awaitFreezePlan(b, "carts", db.Name, `a backup of pod "carts-0" is running`)
	db.Query(`{"fsyncUnlock": 1}`)
	awaitFreezePlan(b, "carts", db.Name, planned)
}

// The agent cannot read the log of this server.
func mongoDBReportsItsLock(b *testbed.Bed) {
	db := b.MongoDB("baskets-0", testbed.Spec{})
	db.Query(`{"createUser": "mooring", "pwd": "any", "roles": ["clusterMonitor"]}`)
	b.Policy("baskets", "engine: mongodb, "+soleServer+", "+b.Probe("mooring"))
	awaitFreezePlan(b, "baskets", db.Name, planned)

	db.Query(`{"fsync": 1, "lock": true}`)
	awaitFreezePlan(b, "baskets", db.Name, "an fsyncLock is open")
	db.Query(`{"fsyncUnlock": 1}`)
	awaitFreezePlan(b, "baskets", db.Name, planned)
}

// The servers' views show a backup that the agent cannot follow.
func viewsShowBackups(b *testbed.Bed, db *testbed.Database, policy, spec, client, begin, end string) {
	send := sessionOf(b, client)
	send(begin)
	b.Policy(policy, spec+", "+soleServer)
	awaitFreezePlan(b, policy, db.Name, "a session (is taking a base backup|holds a backup lock)")
	send(end)
	awaitFreezePlan(b, policy, db.Name, planned)
}

// This client only claims to be pgBackRest, as one does between its calls.
func postgresReportsItsBackup(b *testbed.Bed) {
	db := b.Postgres("books-0", testbed.Spec{})
	viewsShowBackups(b, db, "books", "engine: postgresql, "+b.Probe("postgres"),
		"PGAPPNAME='pgBackRest [backup]' psql -X -h "+db.IP(), "select pg_is_in_recovery();", `\q`)
}

// The agent does not read what EXECUTE IMMEDIATE runs.
func mariaDBReportsItsLock(b *testbed.Bed) {
	db := b.MariaDB("bills-0", testbed.Spec{Args: "--performance-schema --performance-schema-instrument=wait/lock/metadata/sql/mdl=ON"})
	viewsShowBackups(b, db, "bills", "engine: mariadb, "+b.Probe("root"),
		"mariadb --unbuffered -u root -h "+db.IP(), "EXECUTE IMMEDIATE 'FLUSH TABLES WITH READ LOCK';", "UNLOCK TABLES;")
}

func mySQLReportsItsLock(b *testbed.Bed) {
	db := b.MySQL("loans-0", testbed.Spec{Memory: "1Gi", Args: "--performance-schema=ON"})
	viewsShowBackups(b, db, "loans", "engine: mysql, "+b.Probe("root"), "mariadb --unbuffered -u root -pany -h "+db.IP(),
		"PREPARE hidden FROM 'FLUSH TABLES WITH READ LOCK'; EXECUTE hidden;", "UNLOCK TABLES;")
}

func awaitKillPlan(b *testbed.Bed, policy, pod, pattern string) {
	b.T.Helper()
	b.Eventually(fmt.Sprintf("the plan for a kill of %s shows %s", pod, pattern), func(c *assert.CollectT) {
		out, _ := b.Admin().Try("mooring", "chaos", "run", "--dry-run", "--policy="+policy, "--pods="+pod,
			"--fault=container-kill", "--duration=30s")
		assert.Regexp(c, pattern, out)
	})
}

func exempting(check, object string) string {
	return fmt.Sprintf(", inspection: {exemptions: [{check: %s, object: %q, reason: reloaded}]}", check, object)
}

func postgresCrashLoss(b *testbed.Bed) {
	primary := b.Postgres("import-0", withRole("primary", ""))
	replica := b.PostgresReplica("import-1", primary, withRole("replica", ""))
	primary.Query("CREATE UNLOGGED TABLE staging AS SELECT generate_series(1, 1000)")
	const policy = "engine: postgresql, role: {label: role}, chaos: {allow: true}"
	b.Policy("import", policy)
	awaitKillPlan(b, "import", replica.Name, planned)
	out, _ := b.Admin().Try("mooring", "chaos", "run", "--dry-run", "--policy=import", "--template=primary-lost",
		"--accept-risk=unconfirmed-copy")
	require.Regexp(b.T, `base/\d+/\d+ is unlogged`, out)

	b.Policy("import", policy+", "+b.Probe("postgres"))
	awaitKillPlan(b, "import", primary.Name, `public.staging is unlogged.*accept=damage`)
	awaitKillPlan(b, "import", replica.Name, planned)

	b.Policy("import", policy+", "+b.Probe("postgres")+exempting("crash-safe-tables", "*.staging"))
	awaitKillPlan(b, "import", primary.Name, planned)
	primary.Query("ALTER SYSTEM SET fsync = off")
	primary.Query("SELECT pg_reload_conf()")
	awaitKillPlan(b, "import", primary.Name, "durability fails.*fsync is off")
}

func mysqlCrashLoss(b *testbed.Bed, db *testbed.Database, policy, engine string) {
	spec := "engine: " + engine + ", " + soleServer
	db.Query("CREATE DATABASE crash; CREATE TABLE crash.kept (n int PRIMARY KEY); CREATE VIEW crash.shown AS SELECT 1")
	for _, login := range []string{"", ", " + b.Probe("root")} {
		b.Policy(policy, spec+login)
		awaitKillPlan(b, policy, db.Name, planned)
		for _, storage := range []string{"MEMORY", "MyISAM"} {
			db.Query("CREATE TABLE crash.scratch_rows (n int) ENGINE = " + storage)
			awaitKillPlan(b, policy, db.Name, "crash.scratch_rows uses the engine "+storage)
			db.Query("DROP TABLE crash.scratch_rows")
		}
	}

	db.Query("SET GLOBAL innodb_flush_log_at_trx_commit = 0")
	awaitKillPlan(b, policy, db.Name, "innodb_flush_log_at_trx_commit is 0")
	b.Policy(policy, spec+", "+b.Probe("root")+exempting("durability", "*"))
	awaitKillPlan(b, policy, db.Name, planned)
}
