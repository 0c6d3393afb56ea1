//go:build scenario

package scenarios

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/testbed"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

func TestDistributedTiDBDrills(t *testing.T) {
	options := incidentNode
	options.InstallFlags = []string{"--canary"}
	testbed.Run(t, options, func(b *testbed.Bed) {
		policy := b.Probe("mooring") + ", chaos: {allow: true, maxAffected: 1}"
		b.Together(map[string]func(*testbed.Bed){
			"faults": func(b *testbed.Bed) {
				// With the PROXY protocol, a probe on the unix socket would end the server.
				db, k := openTiDB(b, "proxied", testbed.Spec{Args: "--proxy-protocol-networks=127.0.0.9/32"}, policy)
				d := tidbDrill{b, db}
				d.rejects("accept=damage", "thread-limit")
				d.burst()
				d.lock()
				d.flood(k)
				assert.Zero(b.T, db.Status().RestartCount)
			},
			"canary": func(b *testbed.Bed) {
				db, _ := openTiDB(b, "orders", testbed.Spec{}, policy)
				tidbDrill{b, db}.measureFreeze()
			},
			"exit-after-login": func(b *testbed.Bed) { exitAfterEachLogin(b, policy) },
		})
	})
}

type tidbDrill struct {
	*testbed.Bed
	db *testbed.Database
}

func (d tidbDrill) start(kind string, flags ...string) (string, error) {
	return d.Ctl(append([]string{"fault", "start", kind, "default/" + d.db.Name + "/tidb", "--duration=2m"}, flags...)...)
}

func (d tidbDrill) rejects(reason, kind string, flags ...string) {
	d.T.Helper()
	out, err := d.start(kind, flags...)
	if assert.Error(d.T, err, out) {
		assert.Contains(d.T, out+err.Error(), reason)
	}
}

// inject starts a fault, and returns the function that stops it.
func (d tidbDrill) inject(kind string, flags ...string) (stop func()) {
	d.T.Helper()
	out, err := d.start(kind, append(flags, "--uid="+kind)...)
	require.NoError(d.T, err, out)
	return func() {
		out, err := d.Ctl("fault", "stop", kind)
		require.NoError(d.T, err, out)
		d.T.Log(out)
	}
}

func (d tidbDrill) burst() {
	defer d.inject("query-burst", "--set=sessions=2")()
	d.db.Await("^1$", "SELECT sum(exec_count) > 100 FROM information_schema.statements_summary_history "+
		"WHERE sample_user = 'mooring' AND digest_text LIKE '%schemata%'")
}

func (d tidbDrill) lock() {
	const total = "SELECT total FROM shop.branch WHERE id = 200"
	d.db.Query("USE shop; CREATE TABLE unused (id int); CREATE VIEW totals AS SELECT * FROM branch; " +
		"INSERT INTO entry SELECT * FROM entry")
	d.rejects("blocks=rows", "table-lock", "--set=table=shop.branch", "--set=blocks=all")
	for table, reason := range map[string]string{"unused": "empty", "totals": "a view", "entry": "too large"} {
		d.rejects(reason, "table-lock", "--set=table=shop."+table)
	}

	stop := d.inject("table-lock", "--set=table=shop.branch")
	d.db.Session("", "UPDATE shop.branch SET total = 7 WHERE id = 200;")
	d.Admin().Await("└.*row lock", "mooring", "sessions", d.db.Name)
	assert.Equal(d.T, "0", d.db.Query(total))
	stop()
	d.db.Await("^7$", total)
}

func (d tidbDrill) flood(k *ledger) {
	d.rejects("max_connections is 0", "connection-flood", "--set=connections=300")
	d.db.Query("SET GLOBAL max_connections = 100")
	earlier := k.connect("teller")
	defer earlier.close()
	stop := d.inject("connection-flood", "--set=connections=300")
	d.Eventually("clients are refused", func(c *assert.CollectT) {
		assert.ErrorContains(c, d.db.Ping(), "Too many connections")
	})
	assert.Equal(d.T, 1, earlier.run("select 1"))
	stop()
	d.db.AwaitUp()
}

func (d tidbDrill) measureFreeze() {
	d.db.Query(shippedAccount(d.Bed, "canary/tidb.sql"))
	role, err := os.ReadFile("../../../deploy/canary/role.yaml")
	require.NoError(d.T, err)
	d.Apply(strings.ReplaceAll(string(role), "namespace: shop", "namespace: default"))
	d.Apply("{apiVersion: v1, kind: Secret, metadata: {name: orders-canary}, " +
		"stringData: {username: mooring_canary, password: any}}")
	d.Service("orders", int32(d.db.Port), map[string]string{"app": "orders"})
	d.Declare("ChaosExperiment", "freeze", "target: {policy: orders}, duration: 5s, fault: {freeze: {}}, "+
		"canary: {service: orders, secretRef: {name: orders-canary}}")
	var result *v1alpha1.CanaryStatus
	d.Eventually("the canary has finished", func(c *assert.CollectT) {
		status := testbed.Get[v1alpha1.ChaosExperiment](d.Bed, "freeze").Status
		result = status.Canary
		assert.True(c, result != nil && result.Phase != v1alpha1.CanaryWriting, "%+v", status)
	})
	require.Equal(d.T, v1alpha1.CanaryCompleted, result.Phase, result.Message)
	require.NotNil(d.T, result.LostCommits, result.Message)
	assert.Zero(d.T, result.LostCommits.Count)
	assert.False(d.T, result.Unrecovered, result.Message)
	assert.Greater(d.T, result.Downtime.Total.Duration, 3*time.Second)
	assert.Equal(d.T, "0", d.db.Query("SELECT count(*) FROM mooring_canary.mooring_canary"))
}

// exitAfterEachLogin uses Redis, because the protection is the same for every engine.
func exitAfterEachLogin(b *testbed.Bed, policy string) {
	db := b.StartPod("fragile-0", `redis-server --save '' --user mooring on nopass +@all &
until redis-cli client list | grep -q user=mooring; do sleep 0.3; done; kill -9 $!`, testbed.Spec{})
	b.Declare("DatabasePolicy", "fragile", "selector: {matchLabels: {app: fragile}}, engine: redis, "+policy)
	b.Admin().Await("the server exited right after the probe's login.*change any setting",
		"get", "databasepolicy", "fragile", "-o", "json")
	b.Never("the server keeps exiting", 30*time.Second, func() bool { return db.Status().RestartCount > 2 })
}
