//go:build scenario

package scenarios

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"github.com/mooring-dev/mooring/cmd/test/testbed"
)

// PgBouncer runs under a name that Mooring does not know, on another node than its shards.
func TestDistributedGatewayIsDeclared(t *testing.T) {
	testbed.Run(t, testbed.Options{Nodes: 2}, func(b *testbed.Bed) {
		rename := func(p *corev1.Pod) {
			command := p.Spec.Containers[0].Command
			script := &command[len(command)-1]
			program := regexp.MustCompile(`\S+/sbin/pgbouncer`).FindString(*script)
			*script = "cp " + program + " /data/dbproxy; " + strings.Replace(*script, program, "/data/dbproxy", 1)
		}
		d := b.ShardedPostgres("ledger", testbed.Layout{
			Spec: testbed.Spec{Node: testbed.Node2}, Gateway: testbed.Spec{Edit: rename},
		})
		const shards = "engine: postgresql, shardLabel: cnpg.io/cluster"
		b.Policy("ledger", shards)
		require.NotContains(t, b.Metrics(), d.Gateway.Name)

		declare := func(database, executable string, port int, status string) {
			b.Declare("DatabasePolicy", "proxy", fmt.Sprintf("selector: {matchLabels: {app: ledger-pgbouncer}}, "+
				"engine: postgresql-gateway, database: %s, gateway: {executable: %s, port: %d}, "+
				"statements: {text: Normalized}", database, executable, port))
			b.Admin().Await(status, "get", "databasepolicy", "proxy", "-o", "jsonpath={.status.conditions[*].message}")
		}
		declare("ledger", "proxy", d.Gateway.Port, `no listening process .* "proxy"`)
		declare("ledger", "dbproxy", 5432, `runs dbproxy on ports \[6432\], not on gateway.port 5432`)
		declare("leger", "dbproxy", d.Gateway.Port, `no policy .* database "leger"`)
		declare("ledger", "dbproxy", d.Gateway.Port, "found all 1 instances")
		awaitMeasured(b, "postgresql-gateway", d.Gateway)

		for shard, db := range d.Members() {
			db.Query("CREATE UNLOGGED TABLE account (id int)")
			d.Gateway.Query(fmt.Sprintf("\\c shard%d\n%s", shard, numberedCalls("INSERT INTO account VALUES (%d);")))
		}
		requireCounted(b, d.Gateway, "^insert into account", 2*countedCalls, 0)
		for shard := range d.Shards {
			d.Gateway.Pgbench("SELECT id FROM account WHERE id = 1", fmt.Sprint("-R 10 shard", shard))
		}
		const linked = `(?is)postgresql-gateway [^\n]*ledger-shard0-1, ledger-shard1-1.*AT DATA NODES.*select id from account`
		assert.NotContains(t, b.Admin().Await(linked, "mooring", "diagnose", "--policy", "ledger"), "fans out")

		b.Policy("ledger", shards+`, statements: {text: "Off"}`)
		awaitHiddenTexts(b, d.Gateway)
	})
}

// awaitHiddenTexts waits until no output about a gateway names the table "account".
func awaitHiddenTexts(b *testbed.Bed, gateway *testbed.Database) {
	b.Eventually(gateway.Name+" hides its texts", func(c *assert.CollectT) {
		assert.NotContains(c, fmt.Sprint(countersOf(c, b, gateway).Digests), "account")
		out, err := b.Admin().Try("mooring", "diagnose", gateway.Name, "-o=wide")
		assert.NoError(c, err)
		assert.NotRegexp(c, "(?i)(from|into|update) .?account", out)
	})
}

// vtgate has no policy. It reaches its shards through gRPC, and vttablet rewrites every statement.
func TestDistributedVitessGateway(t *testing.T) {
	testbed.Run(t, testbed.Options{Nodes: 2, Alone: true}, func(b *testbed.Bed) {
		v := b.Vitess("cards", testbed.Layout{Replicas: 1, Spec: testbed.Spec{Node: testbed.Node2}})
		v.CreateTable("account", "id bigint PRIMARY KEY, balance bigint, note varchar(40)")
		v.Gateway.Query("BEGIN;" + numberedCalls("INSERT INTO account (id, balance) VALUES (%d, 0);") + "COMMIT")
		var ids [][]string
		for _, copies := range v.Shards {
			ids = append(ids, strings.Fields(copies[0].Query("SELECT id FROM vt_shop.account")))
		}
		policy := "engine: mysql, " + b.Probe("root")
		b.Policy("cards", policy)
		step := func(name string, run func(*testbed.Bed)) { b.Together(map[string]func(*testbed.Bed){name: run}) }

		step("counts", func(b *testbed.Bed) { countVitessLayers(b, v, ids) })
		repeatAtGateway(b, v.Gateway, 4, 150*time.Millisecond, "SELECT balance, note FROM account WHERE id = "+ids[0][0],
			"BEGIN", "UPDATE account SET balance = 0 WHERE id = "+ids[1][0], "COMMIT")
		repeatAtGateway(b, v.Gateway, 1, 200*time.Millisecond, "SELECT * FROM account WHERE note = 'lost card'")
		step("healthy", func(b *testbed.Bed) {
			time.Sleep(time.Minute) // it is also the baseline for the next step
			out := b.Admin().Await(`fans out to all 2 shards`, "mooring", "diagnose", "--policy", "cards", "--since", "45s")
			b.T.Log(out)
			assert.Equal(b.T, 1, strings.Count(out, "fans out"))
			assert.Regexp(b.T, `(?i)fans out(.*\n){1,4}.*select \* from account where note`, out)
			assert.Regexp(b.T, `(?is)AT DATA NODES.*select balance ?, note from account`, out)
			assert.NotRegexp(b.T, `(?i)\b(warning|critical)\b`, out)
		})
		step("pool", func(b *testbed.Bed) {
			// vttablet has 20 connections for transactions, and each client holds one during its pause.
			refused := repeatAtGateway(b, v.Gateway, 30, 3*time.Second,
				"COMMIT", "BEGIN", "SELECT balance FROM account WHERE id = "+ids[1][1])
			b.Until("the pool is exhausted", func() bool { return refused.Load() > 0 })
			const reported = `(?i)(warning|critical).*statements fail, most of them 1203`
			out := b.Admin().Await(reported, "mooring", "diagnose", v.Gateway.Name, "-o=wide")
			b.T.Log(out)
			assert.Contains(b.T, out, "transaction-cap")
			assert.NotContains(b.T, out, "logins are refused")
		})
		step("texts", func(b *testbed.Bed) {
			b.Policy("cards", policy+`, statements: {text: "Off"}`)
			awaitHiddenTexts(b, v.Gateway)
		})
	})
}

// countVitessLayers sends three kinds of statements. ids has the accounts of each shard.
func countVitessLayers(b *testbed.Bed, v *testbed.Vitess, ids [][]string) {
	var script strings.Builder
	for shard, calls := range []int{150, 50} {
		for n := range calls {
			fmt.Fprintf(&script, "SELECT note FROM account WHERE id = %s;\n", ids[shard][n%len(ids[shard])])
		}
	}
	for n := range 50 {
		fmt.Fprintf(&script, "SELECT max(balance) FROM account WHERE id BETWEEN %d AND %d;\n", n, n+9)
	}
	for n := range 60 {
		fmt.Fprintf(&script, "SELECT id FROM account WHERE id IN (%s, %s);\n",
			strings.Join(ids[0][:1+n%7], ","), strings.Join(ids[1][:1+n%5], ","))
	}
	patterns := []string{"^select note from", `^select max ?\(.*account`, "^select id from .?account.* in"}
	want := map[*testbed.Database][]int{v.Gateway: {200, 50, 60}, v.Shards[0][0]: {150, 50, 60}, v.Shards[1][0]: {50, 50, 60}}

	listStatements(b, v, script.String())
	for db, calls := range want {
		for i, pattern := range patterns {
			calls[i] += callsOfDigest(b.T, b, db, pattern)
		}
	}
	v.Gateway.Query(script.String())
	for db, calls := range want {
		for i, pattern := range patterns {
			requireCounted(b, db, pattern, calls[i], 0)
		}
	}
}

// listStatements sends statements, and waits until they are counted. The start of vttablet fills the list of digests,
// so the first few calls of a new statement can count as "other".
func listStatements(b *testbed.Bed, v *testbed.Vitess, statements string) {
	v.Gateway.Query(statements)
	v.Gateway.Query(numberedCalls("SELECT min(id) FROM account WHERE id > %d;"))
	b.Eventually("the last statement is listed", func(c *assert.CollectT) {
		for _, db := range []*testbed.Database{v.Gateway, v.Shards[0][0], v.Shards[1][0]} {
			callsOfDigest(c, b, db, "^select min.*account")
		}
	})
}

// callsOfDigest returns the calls of the only digest that matches a pattern.
func callsOfDigest(t require.TestingT, b *testbed.Bed, db *testbed.Database, pattern string) int {
	var calls []int
	text := regexp.MustCompile("(?i)" + pattern)
	for _, d := range countersOf(t, b, db).Digests {
		if text.MatchString(d.Text) {
			calls = append(calls, d.Duration.Count)
		}
	}
	require.Len(t, calls, 1, "digests of %s on %s", pattern, db.Name)
	return calls[0]
}

// repeatAtGateway has clients alternate between some statements and a pause until the test ends. It counts the
// statements that get no connection from vttablet.
func repeatAtGateway(b *testbed.Bed, gateway *testbed.Database, clients int, pause time.Duration, statements ...string) *atomic.Int64 {
	poolExhausted := &mysql.MySQLError{Number: 1203}
	db, err := sql.Open("mysql", "root@tcp("+gateway.Address()+")/"+testbed.Keyspace)
	require.NoError(b.T, err)
	var refused atomic.Int64
	var running sync.WaitGroup
	b.T.Cleanup(func() {
		running.Wait()
		db.Close()
	})
	repeat := func(ctx context.Context, conn *sql.Conn) {
		defer conn.Close()
		for ; ctx.Err() == nil; time.Sleep(pause) {
			for _, statement := range statements {
				if _, err := conn.ExecContext(ctx, statement); errors.Is(err, poolExhausted) {
					refused.Add(1)
				}
			}
		}
	}
	for range clients {
		conn, err := db.Conn(b.T.Context())
		require.NoError(b.T, err)
		running.Go(func() { repeat(b.T.Context(), conn) })
	}
	return &refused
}
