//go:build scenario

package scenarios

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"github.com/mooring-dev/mooring/cmd/test/testbed"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// With MOORING_TEST_LOGS, the test keeps the commands' output in login-*.txt.
func TestLogin(t *testing.T) {
	testbed.Run(t, testbed.Options{AgentFlags: []string{"--history-min-free=0"}}, func(b *testbed.Bed) {
		user := b.User("dba", "admin", "view", "mooring-operator", "mooring-diagnose")
		cases := map[string]func(*testbed.Bed){}
		for name, scenario := range map[string]func(dba){
			"postgresql": firstPlanOnPostgres,
			"mysql":      firstPlanOnMySQL,
			"mariadb":    loginThroughGit,
			"redis":      loginAndPlacementOfRedis,
		} {
			cases[name] = func(b *testbed.Bed) { scenario(dba{Bed: b, kubeconfig: user.Kubeconfig}) }
		}
		b.Together(cases)
	})
}

// dba has access to one namespace, and to no node.
type dba struct {
	*testbed.Bed
	kubeconfig string
}

// try runs the plugin, and keeps its two outputs apart as a pipe does.
func (d dba) try(line string) (stdout, stderr string, err error) {
	var out, errs bytes.Buffer
	cmd := d.API.Command(d.T.Context(), d.Bin+"/kubectl-mooring", strings.Fields(line)...)
	cmd.Env = append(cmd.Env, "KUBECONFIG="+d.kubeconfig)
	cmd.Stdout = &out
	cmd.Stderr = &errs
	err = cmd.Run()

	path := filepath.Join(d.Dir, "logs", "login-"+filepath.Base(d.T.Name())+".txt")
	earlier, _ := os.ReadFile(path) // the first command creates it
	require.NoError(d.T, os.WriteFile(path, fmt.Appendf(earlier, "\n$ kubectl mooring %s\n%.6000s%s", line, &out, &errs), 0o600))
	return out.String(), errs.String(), err
}

func (d dba) run(line string) (stdout, stderr string) {
	d.T.Helper()
	stdout, stderr, err := d.try(line)
	require.NoError(d.T, err, "%s: %s", line, stderr)
	return stdout, stderr
}

// await repeats a command until it succeeds and its output matches.
func (d dba) await(pattern, line string) (out string) {
	d.T.Helper()
	d.Eventually(line+" shows "+pattern, func(c *assert.CollectT) {
		time.Sleep(time.Second) // the queries of a namespace are rate-limited
		stdout, stderr, err := d.try(line)
		out = stdout + stderr
		require.NoError(c, err, out)
		assert.Regexp(c, pattern, out)
	})
	return out
}

func (d dba) adopt(policy string) {
	d.T.Helper()
	d.await("policy default/"+policy+" created", "adopt "+policy+" --apply")
	d.await("", "wait policy "+policy+" --for condition=Applied")
}

// pipe sends the script of a login command to the database's own client.
func (d dba) pipe(line string, db *testbed.Database) (stderr string) {
	d.T.Helper()
	script, stderr := d.run(line)
	require.NotEmpty(d.T, script, stderr)
	db.Query(script)
	return stderr
}

// awaitPlanAndAudit ends where a user wants to be.
func (d dba) awaitPlanAndAudit(db *testbed.Database, policy, statement, plan string) (digest string) {
	d.T.Helper()
	d.await(`(?s)probe +works.*plans +works.*audit +works`, "login "+policy+" --check")
	// The tutorial finds the digest in the same way.
	pattern := `([0-9a-f]{16}) +` + statement
	digest = regexp.MustCompile(pattern).FindStringSubmatch(d.await(pattern, "top "+db.Name+" --once"))[1]
	d.await(plan, "query-plan "+db.Name+" "+digest)

	audit := d.await(`primary-keys +\d+ +passed`, "inspect --audit --policy "+policy)
	assert.NotRegexp(d.T, "may not read|cannot be read", audit)
	return digest
}

// requireLacks makes a change, expects the check to name a statement, and repairs it with the command's script.
func (d dba) requireLacks(db *testbed.Database, policy, change string, statements ...string) {
	d.T.Helper()
	db.Query(change)
	d.Eventually("the check names the grants", func(c *assert.CollectT) {
		out, _, err := d.try("login " + policy + " --check")
		require.Error(c, err)
		for _, statement := range statements {
			assert.Contains(c, out, statement)
		}
		assert.Equal(c, len(statements), strings.Count(out, "\n  "), out)
	})

	d.pipe("login "+policy, db)
	d.await("works", "login "+policy+" --check")
}

// rotate changes the password, and makes a new connection with each check.
func (d dba) rotate(db *testbed.Database, policy string) {
	d.T.Helper()
	secret := func() map[string][]byte { return testbed.Get[corev1.Secret](d.Bed, policy+"-probe").Data }
	before := secret()["password"]

	script, _ := d.run("login " + policy + " --rotate")
	require.NotEqual(d.T, before, secret()["password"])
	d.Eventually("the previous password works until the script has run", func(c *assert.CollectT) {
		out, _, _ := d.try("login " + policy + " --check")
		assert.Regexp(c, `(?s)probe +works.*previous password is still in use on `+db.Name, out)
	})

	db.Query(script)
	d.await("works", "login "+policy+" --check")
	script, _ = d.run("login " + policy)
	assert.Empty(d.T, script, "everything works")
	assert.NotContains(d.T, secret(), "previous-password")
}

func firstPlanOnPostgres(d dba) {
	db := d.Postgres("orders-0", testbed.Spec{Memory: "256Mi"})
	// Only the administrator is trusted, so the password is checked.
	hba := "host all postgres all trust\nlocal all all scram-sha-256\nhost all all all scram-sha-256\n"
	require.NoError(d.T, os.WriteFile(filepath.Join(d.Volume(db.Name), "db", "pg_hba.conf"), []byte(hba), 0o644))
	db.Query(`SELECT pg_reload_conf();
CREATE ROLE app; CREATE DATABASE shop OWNER app; REVOKE CONNECT ON DATABASE shop FROM PUBLIC;
CREATE DATABASE "it's \ host=x; 银行";
\connect shop
SET ROLE app; CREATE SCHEMA sales;
CREATE TABLE sales.orders AS SELECT n AS id, n % 2000 AS customer FROM generate_series(1, 60000) n;
ALTER TABLE sales.orders ADD PRIMARY KEY (id); ANALYZE sales.orders;`)

	d.adopt("orders")
	script, _ := d.run("login orders --features plans,audit,heartbeat,canary")
	assert.NotContains(d.T, script, string(testbed.Get[corev1.Secret](d.Bed, "orders-probe").Data["password"]))
	d.Eventually("the server has rejected the new account", func(c *assert.CollectT) {
		assert.Contains(c, db.Log(), `password authentication failed for user "mooring"`)
	})
	db.Query(script)
	db.Query(script)
	d.await("", "wait policy orders --for condition=Probed")

	db.Pgbench("SELECT id FROM sales.orders WHERE customer = 7;", "-R 3 shop")
	digest := d.awaitPlanAndAudit(db, "orders", `select id from sales`, `Seq Scan on`)

	db.Query("\\connect shop\nSET ROLE app; CREATE TABLE sales.later (id int PRIMARY KEY);")
	d.requireLacks(db, "orders", `REVOKE pg_read_all_stats FROM mooring;
\connect shop
CREATE SCHEMA fresh; REVOKE EXECUTE ON FUNCTION mooring.explain FROM mooring;`,
		"GRANT pg_read_all_stats TO mooring;",
		"GRANT USAGE ON SCHEMA fresh TO mooring_planner;  -- database shop",
		"GRANT EXECUTE ON FUNCTION mooring.explain TO mooring;  -- database shop")

	d.rotate(db, "orders")
	d.await("Seq Scan on", "query-plan orders-0 "+digest)

	assert.Contains(d.T, d.pipe("login orders --remove", db), "secret/orders-canary deleted")
	assert.Empty(d.T, db.Query("SELECT rolname FROM pg_roles WHERE rolname LIKE 'mooring%'"))
	assert.Nil(d.T, testbed.Get[v1alpha1.DatabasePolicy](d.Bed, "orders").Spec.Probe)
}

func firstPlanOnMySQL(d dba) {
	db := d.MySQL("cards-0", testbed.Spec{Memory: "1Gi"})
	// As a pattern, my_ql would match mysql.
	db.Query(`CREATE DATABASE shop; CREATE DATABASE my_ql; CREATE TABLE shop.cards (id int PRIMARY KEY, owner int);
INSERT INTO shop.cards WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 900) SELECT i, i % 90 FROM n;`)

	d.adopt("cards")
	assert.Contains(d.T, d.pipe("login cards --features plans,audit,heartbeat,canary", db), "read the rows")
	assert.Equal(d.T, "my\\\\_ql\nshop", db.Query("SELECT Db FROM mysql.db WHERE User = 'mooring' ORDER BY 1"))

	repeatStatement(d, db, "USE shop; SELECT id FROM cards WHERE owner = 7;")
	digest := d.awaitPlanAndAudit(db, "cards", `select id from cards`, "Full table scan")
	d.requireLacks(db, "cards", "CREATE DATABASE fresh; REVOKE SELECT ON performance_schema.data_lock_waits FROM mooring@localhost;",
		"GRANT SELECT ON performance_schema.data_lock_waits TO mooring@localhost;",
		"GRANT SELECT, SHOW VIEW ON `fresh`.* TO mooring@localhost;")

	d.pipe("login cards --databases shop", db)
	assert.Equal(d.T, "shop", db.Query("SELECT Db FROM mysql.db WHERE User = 'mooring'"), "it reads no other rows")

	d.rotate(db, "cards")
	d.await("Full table scan", "query-plan cards-0 "+digest)
}

// repeatStatement sends statements twice a second, until the scenario ends.
func repeatStatement(d dba, db *testbed.Database, statements string) {
	session := db.Session("", statements)
	go func() {
		for d.T.Context().Err() == nil {
			time.Sleep(time.Second / 2)
			_, _ = fmt.Fprintln(session, statements) // the client ends with the scenario
		}
	}()
}

// loginThroughGit also limits plans to one database, on a server that requires TLS.
func loginThroughGit(d dba) {
	db := d.MariaDB("loans-0", testbed.Spec{TLS: true, Memory: "256Mi"})
	db.Query("CREATE DATABASE shop; CREATE DATABASE payroll; CREATE TABLE shop.loans (id int PRIMARY KEY, owner int); " +
		"INSERT INTO shop.loans VALUES (1, 7), (2, 8), (3, 9)")
	d.adopt("loans")

	manifests, _ := d.run("login loans --features plans,audit,heartbeat --databases shop --dry-run")
	require.Nil(d.T, testbed.Get[v1alpha1.DatabasePolicy](d.Bed, "loans").Spec.Probe)
	_, err := d.Admin().Pipe(manifests, "apply", "-f", "-")
	require.NoError(d.T, err)

	assert.NotContains(d.T, d.pipe("login loans", db), "created")
	db.Exec(`while sleep 0.5; do echo "SELECT id FROM loans WHERE owner = 7;"; done |
mariadb --no-defaults --ssl -h 127.0.0.1 -u root -pany shop >/dev/null`)
	d.awaitPlanAndAudit(db, "loans", "select id from loans", "Full table scan on loans")
	assert.Equal(d.T, "shop", db.Query("SELECT Db FROM mysql.db WHERE User = 'mooring'"))
	d.requireLacks(db, "loans",
		"REVOKE REPLICA MONITOR ON *.* FROM mooring@localhost; ALTER USER mooring@localhost WITH MAX_USER_CONNECTIONS 3",
		"GRANT REPLICA MONITOR ON *.* TO mooring@localhost;",
		"ALTER USER mooring@localhost WITH MAX_USER_CONNECTIONS 4;")
}

func loginAndPlacementOfRedis(d dba) {
	require.NoError(d.T, os.MkdirAll(d.Volume("cache-0"), 0o755))
	aclFile := filepath.Join(d.Volume("cache-0"), "users.acl")
	require.NoError(d.T, os.WriteFile(aclFile, nil, 0o644))
	db := d.Redis("cache-0", testbed.Spec{Args: "--aclfile /data/users.acl"})
	d.await("policy default/cache created", "adopt cache --allow-chaos --apply")
	d.pipe("login cache --features audit,canary", db)
	d.await(`(?s)probe +works.*audit +works`, "login cache --check")
	d.requireLacks(db, "cache", "ACL SETUSER mooring -acl|users", "ACL SETUSER mooring +acl|users")
	d.rotate(db, "cache")

	require.NoError(d.T, os.WriteFile(aclFile, nil, 0o644))
	d.Eventually("the check fails for an account that is not saved", func(c *assert.CollectT) {
		out, _, err := d.try("login cache --check")
		require.Error(c, err)
		assert.Contains(c, out, "a restart can lose the account")
	})
	d.pipe("login cache", db)
	d.await(`probe +works`, "login cache --check")

	d.await(`cache-0 to NUMA node 0: migrating .*\n  kubectl mooring pin cache-0 -n default --node 0`, "numa cache-0")
	_, _, err := d.try("pin cache-0 --node 999")
	assert.Error(d.T, err)
	d.await("phase DryRun", "pin cache-0 --node 0 --dry-run")
	d.await("(?s)verified by agent.*memory of NUMA nodes 0.*phase Complete", "pin cache-0 --node 0")
	d.await("phase Complete", "unpin cache-0")
	d.Eventually("the pin is recorded", func(c *assert.CollectT) {
		assert.Contains(c, d.Events("Created"), "by dba: policy cache, pin to NUMA node 0")
	})

	_, err = d.User("reader", "mooring-view", "mooring-diagnose").Try("mooring", "pin", "cache-0")
	assert.ErrorContains(d.T, err, "cannot create resource \"instanceresizes\"")

	d.Kubectl("patch", "databasepolicy", "cache", "--type=merge", "-p", `{"spec":{"chaos":{"maxAffected":1}}}`)
	listed := d.await(`(?ms)^yes .*^no +failover +replica-lost`, "chaos templates --policy cache")
	assert.Regexp(d.T, `(?m)^yes +network +connections-reset`, listed)
	assert.NotRegexp(d.T, `(?ms)^no .*^yes `, listed)
}
