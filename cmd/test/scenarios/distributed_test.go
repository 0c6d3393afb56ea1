//go:build scenario

package scenarios

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/testbed"
)

// countedCalls is the number of times that a client sends each statement.
const countedCalls = 200

// Each database is adopted by its operator's labels. Then the agents count what its client sent, and agree with each
// server about that server's share.
func TestDistributedDatabasesAreCounted(t *testing.T) {
	testbed.Run(t, testbed.Options{Nodes: 3, Alone: true}, func(b *testbed.Bed) {
		b.Together(map[string]func(*testbed.Bed){
			"tidb": countTiDB, "vitess": countVitess, "redis": countRedisCluster,
			"mongodb": countShardedMongoDB, "pgbouncer": countShardedPostgres,
		})
	})
}

func countTiDB(b *testbed.Bed) {
	db := b.TiDB("bank", testbed.Spec{Namespace: "tidb", Node: testbed.Node2})
	db.Query("CREATE TABLE test.account (id int PRIMARY KEY, balance int)")
	adoptMembers(b, "tidb", db)

	db.Query(numberedCalls("INSERT INTO test.account VALUES (%d, 0);"))
	db.Query(numberedCalls("SELECT balance FROM test.account WHERE id = %d;"))
	_, err := db.Try("INSERT INTO test.account VALUES (1, 0)")
	require.ErrorContains(b.T, err, "Duplicate entry")

	db.Await(fmt.Sprintf("^%d\t1$", 2*countedCalls+1), "SELECT sum(exec_count), sum(sum_errors) "+
		"FROM information_schema.statements_summary_history "+
		"WHERE table_names = 'test.account' AND stmt_type IN ('Insert', 'Select')")
	requireCounted(b, db, "^insert into test", countedCalls+1, 1)
	requireCounted(b, db, "^select balance", countedCalls, 0)
}

// vtgate needs no policy.
func countVitess(b *testbed.Bed) {
	v := b.Vitess("cards", testbed.Layout{Spec: testbed.Spec{Namespace: "vitess"}})
	v.CreateTable("account", "id bigint PRIMARY KEY, balance bigint")
	adoptMembers(b, "mysql", v.Members()...)

	const (
		inserted = "^insert into .?account"
		selected = "^select id from .?account.* balance"
	)
	statements := numberedCalls("INSERT INTO account (id, balance) VALUES (%d, 0);") +
		numberedCalls("SELECT id FROM account WHERE balance = %d;")
	listStatements(b, v, statements+"DELETE FROM account")
	inserts := map[*testbed.Database]int{}
	selects := map[*testbed.Database]int{}
	for _, db := range append(v.Members(), v.Gateway) {
		inserts[db] = callsOfDigest(b.T, b, db, inserted)
		selects[db] = callsOfDigest(b.T, b, db, selected)
	}
	v.Gateway.Query(statements)
	requireCounted(b, v.Gateway, inserted, inserts[v.Gateway]+countedCalls, 0)
	requireCounted(b, v.Gateway, selected, selects[v.Gateway]+countedCalls, 0)

	total := 0
	for _, db := range v.Members() {
		rows := positiveNumber(b, `(\d+)`, db.Query("SELECT count(*) FROM vt_shop.account"))
		requireCounted(b, db, inserted, inserts[db]+rows, 0)
		requireCounted(b, db, selected, selects[db]+countedCalls, 0) // it goes to every shard
		total += rows
	}
	require.Equal(b.T, countedCalls, total)
}

// A redirection is a call that counts under its code, but is not a failure. Replication is not a call.
func countRedisCluster(b *testbed.Bed) {
	d := b.RedisCluster("cache", testbed.Layout{Spec: testbed.Spec{Namespace: "redis"}, Replicas: 1})
	adoptMembers(b, "redis", d.Members()...)

	d.Shards[0][0].Query(numberedCalls("INCR account:%d"))

	total := 0
	for _, copies := range d.Shards {
		stats := copies[0].Query("INFO commandstats")
		served := positiveNumber(b, `cmdstat_incr:calls=(\d+)`, stats)
		redirected := positiveNumber(b, `cmdstat_incr:.*rejected_calls=(\d+)`, stats)
		requireCounted(b, copies[0], "^incr", served+redirected, 0)
		awaitMetric(b, fmt.Sprintf(`db_server_errors_total\{.*"MOVED".*pod=%q.*\} %d\n`, copies[0].Name, redirected))
		total += served

		copies[1].Await(fmt.Sprintf("keys=%d,", served), "INFO keyspace")
		copies[1].Query("DBSIZE")
		requireCounted(b, copies[1], "^(incr|dbsize)", 1, 0)
	}
	require.Equal(b.T, countedCalls, total)
}

// mongos compresses its requests, so the shards have digests only for direct clients.
func countShardedMongoDB(b *testbed.Bed) {
	d := b.ShardedMongoDB("orders", testbed.Layout{Spec: testbed.Spec{Namespace: "mongodb"}})
	d.Gateway.Query(`{"shardCollection": "shop.account", "key": {"_id": "hashed"}}`)
	adoptMembers(b, "mongodb", d.Members()...)
	declareGateway(b, "mongos", d.Gateway)

	d.Gateway.Query(numberedCalls(`{"insert": "account", "documents": [{"_id": %d}], "$db": "shop"}`))
	requireCounted(b, d.Gateway, "^insert.*account", countedCalls, 0)

	total := 0
	for _, db := range d.Members() {
		documents := positiveNumber(b, `"n":(\d+)`, db.Query(`{"count": "account", "$db": "shop"}`))
		db.Query(numberedCalls(`{"find": "account", "filter": {"_id": %d}, "$db": "shop"}`))
		requireCounted(b, db, "^find.*account", countedCalls, 0)
		require.GreaterOrEqual(b.T, countersOf(b.T, b, db).Traffic.Unread.Compressed, documents)
		total += documents
	}
	require.Equal(b.T, countedCalls, total)
}

func countShardedPostgres(b *testbed.Bed) {
	d := b.ShardedPostgres("ledger", testbed.Layout{Spec: testbed.Spec{Namespace: "pgbouncer"}})
	adoptMembers(b, "postgresql", d.Members()...)
	declareGateway(b, "pgbouncer", d.Gateway)

	total := 0
	for shard, db := range d.Members() {
		db.Query("CREATE UNLOGGED TABLE entry (account int)")
		rounds := 1 + shard
		inserts := strings.Repeat(numberedCalls("INSERT INTO entry VALUES (%d);"), rounds)
		d.Gateway.Query(fmt.Sprintf("\\c shard%d\n%s", shard, inserts))
		require.Equal(b.T, strconv.Itoa(rounds*countedCalls), db.Query("SELECT count(*) FROM entry"))
		requireCounted(b, db, "^insert into entry", rounds*countedCalls, 0)
		total += rounds * countedCalls
	}
	requireCounted(b, d.Gateway, "^insert into entry", total, 0)
}

// numberedCalls returns countedCalls lines, each with another number in a statement.
func numberedCalls(format string) string {
	var lines strings.Builder
	for n := range countedCalls {
		fmt.Fprintf(&lines, format+"\n", 1+n)
	}
	return lines.String()
}

// positiveNumber returns the first group of a pattern in a server's answer.
func positiveNumber(b *testbed.Bed, pattern, answer string) int {
	b.T.Helper()
	require.Regexp(b.T, pattern, answer)
	n, err := strconv.Atoi(regexp.MustCompile(pattern).FindStringSubmatch(answer)[1])
	require.NoError(b.T, err)
	require.Positive(b.T, n, answer)
	return n
}

func adoptMembers(b *testbed.Bed, engine string, members ...*testbed.Database) {
	b.T.Helper()
	b.T.Log(b.Kubectl("mooring", "adopt", "--apply", "-n", members[0].Namespace))
	for _, db := range members {
		awaitMeasured(b, engine, db)
	}
}

// declareGateway gives a gateway a policy of its own.
func declareGateway(b *testbed.Bed, engine string, db *testbed.Database) {
	b.T.Helper()
	b.Apply(fmt.Sprintf(`{apiVersion: mooring.dev/v1alpha1, kind: DatabasePolicy, metadata: {name: %s, namespace: %s},
		spec: {engine: %s, selector: {matchLabels: {app: %[1]s}}}}`, strings.TrimSuffix(db.Name, "-0"), db.Namespace, engine))
	awaitMeasured(b, engine, db)
}

// awaitMeasured waits until a server's agent has its policy and counts its statements.
func awaitMeasured(b *testbed.Bed, engine string, db *testbed.Database) {
	b.T.Helper()
	awaitMetric(b, fmt.Sprintf(`mooring_instance_info\{.*pod=%q,policy="\w`, db.Name))
	b.Eventually(db.Name+" is measured", func(c *assert.CollectT) {
		require.NoError(c, db.Ping())
		counters := countersOf(c, b, db)
		assert.Equal(c, engine, counters.Engine)
		assert.NotEmpty(c, counters.Digests)
	})
	row := fmt.Sprintf(`%s +%s .* %s .* yes `, db.Name, db.Node(), engine)
	b.Admin().Await(row, "mooring", "instances", "-n", db.Namespace)
}

// serverCounters is an instance in the output of mooringctl.
type serverCounters struct {
	Pod, Engine string
	Traffic     struct {
		Unread struct {
			Compressed int `json:",string"`
		}
	}
	Digests []struct {
		Text     string
		Errors   int `json:",string"`
		Duration struct {
			Count int `json:",string"`
		}
	}
}

func countersOf(t require.TestingT, b *testbed.Bed, db *testbed.Database) serverCounters {
	out, err := b.CtlOn(db.Node(), "instances", "-o", "json")
	require.NoError(t, err)
	var node struct{ Instances []serverCounters }
	require.NoError(t, json.Unmarshal([]byte(out), &node))
	inPod := slices.DeleteFunc(node.Instances, func(in serverCounters) bool { return in.Pod != db.Name })
	require.Len(t, inPod, 1, "instances in %s", db.Name)
	return inPod[0]
}

// requireCounted waits for the exact totals of the digests that match a pattern.
func requireCounted(b *testbed.Bed, db *testbed.Database, pattern string, calls, failures int) {
	b.T.Helper()
	text := regexp.MustCompile("(?i)" + pattern)
	what := fmt.Sprintf("%s has %d calls and %d errors of %s", db.Name, calls, failures, pattern)
	b.Eventually(what, func(c *assert.CollectT) {
		digests := countersOf(c, b, db).Digests
		var counted, failed int
		for _, d := range digests {
			if text.MatchString(d.Text) {
				counted += d.Duration.Count
				failed += d.Errors
			}
		}
		assert.Equal(c, []int{calls, failures}, []int{counted, failed}, "%v", digests)
	})
}
