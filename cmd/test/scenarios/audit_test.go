//go:build scenario

package scenarios

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/testbed"
	"github.com/mooring-dev/mooring/controller/api/query"
)

// backupCRD has the names of CloudNativePG's resource, and accepts any content.
const backupCRD = `{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: backups.postgresql.cnpg.io},
	spec: {group: postgresql.cnpg.io, scope: Namespaced, names: {kind: Backup, plural: backups}, versions: [{name: v1, served: true,
	storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]}}`

// Package inspection tests each rule of the agent on each engine. With MOORING_TEST_LOGS, this keeps the report.
func TestAudit(t *testing.T) {
	testbed.Run(t, testbed.Options{AgentFlags: []string{"--history-min-free=0"}}, func(b *testbed.Bed) {
		b.Probe("mooring")
		b.Probe("root")
		b.Together(map[string]func(*testbed.Bed){"postgresql": auditOfPostgres, "mariadb": auditOfMariaDBWorkload})
	})
}

func auditOf(t require.TestingT, user testbed.User, args ...string) *query.Audit {
	out, err := user.Try(append([]string{"mooring", "inspect", "--audit", "-o", "json"}, args...)...)
	require.NoError(t, err)
	var result query.Inspection
	require.NoError(t, json.NewDecoder(strings.NewReader(out[max(0, strings.Index(out, "{")):])).Decode(&result))
	require.Len(t, result.Clusters, 1)
	return result.Clusters[0].Audit
}

// awaitChecks inspects until some checks have a result.
func awaitChecks(b *testbed.Bed, policy string, want query.CheckResult, names ...string) (a *query.Audit) {
	b.T.Helper()
	b.Eventually(fmt.Sprint(names, " are ", want), func(c *assert.CollectT) {
		a = auditOf(c, b.Admin(), "--policy", policy)
		for _, name := range names {
			i := slices.IndexFunc(a.Checks, func(x query.AuditCheck) bool { return x.Name == name })
			require.GreaterOrEqual(c, i, 0, "%+v", a.Checks)
			assert.Equal(c, want, a.Checks[i].Result, "%+v", a.Checks[i])
		}
	})
	return a
}

func auditOfPostgres(b *testbed.Bed) {
	labels := func(role string) testbed.Spec {
		return testbed.Spec{Labels: map[string]string{"cnpg.io/cluster": "orders", "cnpg.io/instanceRole": role}}
	}
	db := b.Postgres("orders-0", labels("primary"))
	script, err := os.ReadFile("../../../deploy/probes/inspection/postgresql.sql")
	require.NoError(b.T, err)
	db.Query(grantScripts(b, "postgresql.sql") + string(script) + `CREATE USER payroll_app; CREATE USER reports_app;
CREATE TABLE orders AS SELECT n AS id, n % 2000 AS customer, n % 97 AS total FROM generate_series(1, 60000) n;
ALTER TABLE orders ADD PRIMARY KEY (id); CREATE INDEX on_replica ON orders (total); CREATE INDEX nowhere ON orders (customer, total)`)
	db.Query("ANALYZE")
	replica := b.PostgresReplica("orders-1", db, labels("replica"))
	b.Apply(backupCRD)
	declare := func(inspection string) {
		b.Policy("orders", "engine: postgresql, alerts: {connectionsPercent: 50}, probe: {secretRef: {name: probe-mooring}, "+
			"plans: true, inspect: true}, inspection: {unusedAfter: 5s, maxScanRows: 10000, "+inspection+"}")
	}
	declare("")
	awaitChecks(b, "orders", query.CheckPassed, "large-transactions", "wide-joins", "member-versions", "primary-keys")

	replica.Pgbench("SELECT id FROM orders WHERE total = -1;", "-R 5")
	reports := b.Background("while psql -h " + replica.IP() + " -U reports_app postgres -c 'SELECT 1'; do sleep 1; done")
	defer reports.Stop(time.Second)
	scans := db.Pgbench("SELECT count(*) FROM orders WHERE id % 7 = 1;", "-R 2")
	db.Session("shop", "SELECT 1;")
	db.Session("batch", `BEGIN; UPDATE orders SET total = 1 WHERE id <= 6000; DELETE FROM orders WHERE id > 54000; COMMIT;
SELECT 1 FROM orders a, orders b JOIN orders c USING (id) JOIN orders d USING (id) WHERE a.id = b.id AND a.id = 1;`)
	replica.Query("ALTER SYSTEM SET random_page_cost = 2")
	replica.Query("SELECT pg_reload_conf()")
	a := awaitChecks(b, "orders", query.CheckFailed, "no-password", "superuser-logins", "member-settings", "backup",
		"unused-accounts", "unused-indexes", "large-transactions", "wide-joins", "full-scans")
	for _, check := range a.Checks {
		if want := map[string]string{
			"unused-accounts": "payroll_app",
			"unused-indexes":  "postgres.public.orders.nowhere",
		}[check.Name]; want != "" {
			assert.Len(b.T, check.Items, 1, "what only the replica uses is in use")
			assert.Equal(b.T, want, check.Items[0].Object)
		}
	}
	text := b.Kubectl("mooring", "inspect", "--audit", "--policy", "orders", "--since", "1h", "--cached")
	assert.Contains(b.T, text, "random_page_cost changed from 4 to 2 (on orders-1)")
	require.NoError(b.T, os.WriteFile(filepath.Join(b.Dir, "logs", "audit.txt"), []byte(text), 0o600))
	page := b.Kubectl("mooring", "inspect", "--audit", "--policy", "orders", "--cached", "-o", "html")
	require.NoError(b.T, os.WriteFile(filepath.Join(b.Dir, "logs", "audit.html"), []byte(page), 0o600))

	assert.Contains(b.T, page, "payroll_app")
	assert.NotContains(b.T, b.Kubectl("mooring", "inspect", "--policy", "orders", "-o", "json"), "audit", "the set is opt-in")
	fleet := b.Kubectl("mooring", "inspect", "--audit", "-A", "--since", "1h", "-o", "json")
	assert.Contains(b.T, fleet, "unused-accounts")
	assert.NotContains(b.T, fleet+b.Metrics(), "payroll_app")
	assert.Regexp(b.T, `mooring_instance_alert_threshold_ratio\{[^}]*resource="connections"[^}]*\} 0.5`, b.Metrics())
	_, err = b.User("stranger", "view").Try("mooring", "inspect", "--audit")
	assert.ErrorContains(b.T, err, "mooring-diagnose")

	scans.Stop(time.Second)
	replica.Query("ALTER SYSTEM RESET random_page_cost")
	replica.Query("SELECT pg_reload_conf()")
	db.Query("DROP INDEX nowhere; ALTER ROLE payroll_app NOLOGIN")
	b.Apply(fmt.Sprintf(`{apiVersion: postgresql.cnpg.io/v1, kind: Backup, metadata: {name: nightly}, spec: {cluster: {name: orders}},
		status: {phase: completed, stoppedAt: %q}}`, time.Now().UTC().Format(time.RFC3339)))
	declare("lookback: 3s, exemptions: [{check: no-password, reason: a test bed}]")
	awaitChecks(b, "orders", query.CheckPassed, "member-settings", "backup", "unused-accounts", "unused-indexes",
		"large-transactions", "wide-joins", "full-scans")
	awaitChecks(b, "orders", query.CheckExempt, "no-password")
	b.Eventually("the diagnosis has the changed setting", func(c *assert.CollectT) {
		assert.Contains(c, b.Kubectl("mooring", "diagnose", replica.Name, "-o", "json"), "random_page_cost changed from 4 to 2")
	})
}

func auditOfMariaDBWorkload(b *testbed.Bed) {
	db := b.MariaDB("loans-0", testbed.Spec{})
	db.Query(
		"CREATE DATABASE shop; CREATE TABLE shop.t (id int PRIMARY KEY, n int); INSERT INTO shop.t SELECT seq, 0 FROM shop.seq_1_to_500")
	b.Policy("loans", "engine: mariadb, probe: {secretRef: {name: probe-root}}")
	awaitChecks(b, "loans", query.CheckUnknown, "server-checks")
	b.Policy("loans", "engine: mariadb, probe: {secretRef: {name: probe-root}, inspect: true}, inspection: {maxTransactionRows: 100}")
	awaitChecks(b, "loans", query.CheckPassed, "large-transactions", "wide-joins")
	db.Query("UPDATE shop.t SET n = 1; SELECT count(*) FROM shop.t a JOIN shop.t b USING (id) JOIN shop.t c USING (id) JOIN shop.t d USING (id)")
	awaitChecks(b, "loans", query.CheckFailed, "large-transactions", "wide-joins")
}
