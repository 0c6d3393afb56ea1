//go:build scenario

package scenarios

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/browser"
	"github.com/mooring-dev/mooring/cmd/test/kit/rig"
	"github.com/mooring-dev/mooring/cmd/test/testbed"
)

const (
	entryLookup = "\\set a random(1, 150000)\nSELECT amount FROM entry WHERE account = :a;\n"
	// shardIncident matches the titles of slow and hot shards.
	shardIncident = `slower than its peers|uneven load`
)

var comparedBed = testbed.Options{Nodes: 3, Alone: true, AgentFlags: []string{"--history-min-free=0"}}

// With MOORING_TEST_LOGS, the test keeps database.png, the manual's picture.
func TestDistributedShardsAreCompared(t *testing.T) {
	testbed.Run(t, comparedBed, func(b *testbed.Bed) {
		b.Together(map[string]func(*testbed.Bed){
			"gateway": slowShardBehindGateway, "slow-shard-by-label": slowShardByLabel,
			"hot-shard": hotRedisShard, "resharding": healthyResharding,
		})
	})
}

func TestDistributedRoutedShardsAreCompared(t *testing.T) {
	testbed.Run(t, comparedBed, func(b *testbed.Bed) {
		b.Together(map[string]func(*testbed.Bed){"vitess": hotAndSlowVitessShard, "mongodb": slowMongoDBShard})
	})
}

// One shard has always lacked an index, so its own history shows no change.
func slowShardBehindGateway(b *testbed.Bed) {
	d := b.ShardedPostgres("account", testbed.Layout{Replicas: 1})
	slow := d.Shards[1][0]
	createEntries(d.Shards[0][0], slow)
	b.Policy("account", "engine: postgresql, clusterLabel: cnpg.io/cluster, "+b.Probe("postgres"))
	b.Policy("account-pgbouncer", "engine: pgbouncer, database: account")
	for shard := range d.Shards {
		d.Gateway.Pgbench(entryLookup, fmt.Sprint("-c 2 -R 20 -L 1000 shard", shard))
	}
	out := awaitShardFinding(b, slow, "account", "slow-shard")
	assert.Regexp(b.T, `gateway +account-pgbouncer-0.*account-shard0-1, account-shard1-1`, out)
	assert.Regexp(b.T, `(?s)CPU time per call.*plan, the\s+indexes`, out)

	assert.Equal(b.T, 1, strings.Count(out, "Statement time:"), "the layers are shown once")

	dba := b.User("dba", "mooring-diagnose")
	tab := browser.NewTab(b.T)
	dba.Await(`2/2 .* account-shard1 .*select amount`, "mooring", "top", "--policy", "account", "--once")
	tab.Open(startUI(b, dba))
	tab.Resize(1440, 900)
	tab.Click(".databases a", "account")
	tab.Await(`one(".answer", "slower than its peers") && one(".shard li li", "replica") && !one(".badge.unknown")`)
	tab.Screenshot(filepath.Join(b.Dir, "logs", "database.png"))
	tab.Click(".summed a", "select amount")
	assert.Contains(b.T, tab.Text(".statement"), "SELECT amount FROM entry WHERE account = ?")
	assert.Contains(b.T, tab.Text("h1"), slow.Name)

	slow.Query("CREATE INDEX ON entry (account)")
	dba.Await(`slower than its peers\n +since .* until `, "mooring", "diagnose", slow.Name)
}

// createEntries gives only the first server an index.
func createEntries(indexed, other *testbed.Database) {
	const table = "CREATE TABLE entry AS SELECT n AS account, n AS amount FROM generate_series(1, 150000) n;"
	indexed.Query(table + "CREATE INDEX ON entry (account); ANALYZE entry")
	other.Query(table)
}

func slowShardByLabel(b *testbed.Bed) {
	var shards []*testbed.Database
	for i, node := range []string{testbed.Node2, testbed.Node3} {
		spec := testbed.Spec{Node: node, Labels: map[string]string{"shard": fmt.Sprint("s", i)}}
		shards = append(shards, b.Postgres(fmt.Sprint("ledger-", i), spec))
	}

	createEntries(shards[0], shards[1])
	for _, db := range shards {
		defer db.Pgbench(entryLookup, "-c 2 -R 20 -L 1000").Kill()
	}

	for _, spec := range []string{"engine: postgresql", "engine: postgresql, clusterLabel: shard"} {
		b.Policy("ledger", spec)
		b.Admin().Await(`ledger-1 is .* slower than its peers`, "mooring", "diagnose", "--policy", "ledger")
	}
	awaitShardFinding(b, shards[1], "ledger", "slow-shard")
}

// One key sends most calls to one of three primaries, which is throttled.
func hotRedisShard(b *testbed.Bed) {
	d := b.RedisCluster("stock", testbed.Layout{Spec: testbed.Spec{CPU: "50m"}})
	b.Policy("stock", "engine: redis, "+b.Probe("default"))
	const script = `EVAL "for i = 1, 300 do redis.call('exists', KEYS[1]) end return 1" 1 {%c}%%d`
	for i, tag := range "bca" {
		sendEvery(b, d.Shards[i][0], 200*time.Millisecond, fmt.Sprintf(script, tag))
	}

	hot := d.Shards[1][0]
	for range 4 {
		sendEvery(b, hot, 4*time.Millisecond, fmt.Sprintf(script, 'c'))
	}

	awaitShardFinding(b, hot, "stock", "hot-shard")
	// The shards start at different times, so the first comparison can lack the last one.
	b.Admin().Await(`(CRITICAL|WARNING)  uneven load: .*stock-1 gets \d+% of the calls of 3 shards`,
		"mooring", "diagnose", "--policy", "stock")
}

// All slots of one shard move to another while clients write.
func healthyResharding(b *testbed.Bed) {
	d := b.RedisCluster("carts", testbed.Layout{Spec: testbed.Spec{Args: "--cluster-allow-replica-migration no"}})
	b.Policy("carts", "engine: redis, "+b.Probe("default"))
	for i, tag := range "bca" {
		sendEvery(b, d.Shards[i][0], 50*time.Millisecond, fmt.Sprintf("INCR {%c}%%d", tag))
	}

	b.Admin().Await(`(?s)3 shards.*3/3 .*(?i:incr)`, "mooring", "diagnose", "--policy", "carts")
	from := d.Shards[0][0]
	to := d.Shards[1][0]
	_, err := rig.Run(b.Command(fmt.Sprintf(
		"redis-cli --cluster reshard %s --cluster-from %s --cluster-to %s --cluster-slots 5461 --cluster-yes",
		from.Address(), from.Query("CLUSTER MYID"), to.Query("CLUSTER MYID"))))
	require.NoError(b.T, err)
	require.Equal(b.T, "0", from.Query("DBSIZE"))
	// The notice proves that the shards are compared.
	sendEvery(b, to, 20*time.Millisecond, "INCR {c}%d")
	b.Admin().Await(`NOTICE uneven load: .*carts-1`, "mooring", "diagnose", to.Name)
	incidents := b.Kubectl("mooring", "incidents", "--policy", "carts")
	b.T.Log(incidents)
	assert.NotRegexp(b.T, shardIncident+`|failed|down`, incidents)
}

// A popular account multiplies the calls of one shard. Afterwards, the CPU limit of that shard is cut.
func hotAndSlowVitessShard(b *testbed.Bed) {
	v := b.Vitess("cards", testbed.Layout{Spec: testbed.Spec{Namespace: "vitess"}})
	v.CreateTable("account", "id bigint PRIMARY KEY, balance bigint")
	adoptMembers(b, "mysql", v.Members()...)
	v.Gateway.Query(numberedCalls("INSERT INTO account (id, balance) VALUES (%d, 0);"))
	for range 2 {
		sendEvery(b, v.Gateway, 50*time.Millisecond, "SELECT sum(balance) FROM account WHERE id < %d;")
	}
	shard := v.Shards[1][0]
	database := "cards-" + testbed.Keyspace
	popular := "SELECT balance + %d FROM account WHERE id = " + shard.Query("SELECT min(id) FROM vt_shop.account") + ";"
	stop := sendEvery(b, v.Gateway, 4*time.Millisecond, popular)
	b.T.Log(b.Admin().Await(`(?s)uneven load: shard \S+ on `+shard.Name+`.*adds the most calls.*select\s+balance`,
		"mooring", "diagnose", "-n", shard.Namespace, shard.Name))
	stop()

	cutCPULimit(b, shard)
	assert.Contains(b.T, awaitShardFinding(b, shard, database, "slow-shard"), "throttled")
	assert.NotRegexp(b.T, shardIncident, b.Kubectl("mooring", "incidents", "-n", shard.Namespace, v.Shards[0][0].Name))
}

// mongos compresses its requests, so the shards have no digests to compare.
func slowMongoDBShard(b *testbed.Bed) {
	d := b.ShardedMongoDB("orders", testbed.Layout{Spec: testbed.Spec{Namespace: "mongodb"}})
	d.Gateway.Query(`{"shardCollection": "shop.account", "key": {"_id": "hashed"}}`)
	adoptMembers(b, "mongodb", d.Members()...)
	d.Gateway.Query(numberedCalls(`{"insert": "account", "documents": [{"_id": %d}], "$db": "shop"}`))
	client := d.Gateway.MongoClient()
	ctx := b.T.Context()
	defer client.Disconnect(ctx)
	go func() {
		for ; ctx.Err() == nil; time.Sleep(20 * time.Millisecond) {
			client.Database("shop").Collection("account").FindOne(ctx, map[string]int{"balance": 1})
		}
	}()
	cutCPULimit(b, d.Shards[1][0])
	assert.Regexp(b.T, `(?s)orders: 2 shards.*throttled`, awaitShardFinding(b, d.Shards[1][0], "orders", "slow-shard"))
}

// cutCPULimit leaves a server 15 millicores, behind Mooring's back.
func cutCPULimit(b *testbed.Bed, db *testbed.Database) {
	require.NoError(b.T, os.WriteFile(db.CgroupFile("cpu.cfs_quota_us", "cpu.max"), []byte("1500"), 0))
}

// sendEvery repeats a statement, with a counter for %d, on one connection of the engine's own client.
func sendEvery(b *testbed.Bed, db *testbed.Database, pause time.Duration, format string) (stop func()) {
	session := db.Session("", "")
	ctx := b.T.Context()
	go func() {
		for n := 0; ctx.Err() == nil; n++ {
			if _, err := fmt.Fprintf(session, format+"\n", n); err != nil {
				return
			}
			time.Sleep(pause)
		}
	}()
	return func() { session.Close() }
}

// awaitShardFinding waits for the metric, event, health and incident of a finding. It returns the diagnosis.
func awaitShardFinding(b *testbed.Bed, db *testbed.Database, database, kind string) string {
	b.T.Helper()
	start := time.Now()
	awaitMetric(b, fmt.Sprintf(`mooring_instance_finding\{.*kind=%q.*pod=%q,severity="warning"\} 1`, kind, db.Name))
	b.T.Logf("%s of %s was raised after %.0f s", kind, db.Name, time.Since(start).Seconds())
	await := func(pattern, command string) string {
		return b.Admin().Await(pattern, append(strings.Fields(command), "-n", db.Namespace)...)
	}
	await(kind, "get events --field-selector reason=FindingStarted,involvedObject.name="+db.Name)
	await(db.Name+` .* (warning|critical) `, "mooring instances")
	await(shardIncident, "mooring incidents "+db.Name)
	data := await(strconv.Quote(kind), "mooring diagnose -o json --policy "+database)
	require.NoError(b.T, os.WriteFile(filepath.Join(b.Dir, "logs", database+".json"), []byte(data), 0o600))
	out := await(`(?s)^database `+database+`.*(`+shardIncident+`)`, "mooring diagnose --policy "+database)
	b.T.Log(out)
	return out
}
