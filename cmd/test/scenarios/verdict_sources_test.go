//go:build scenario

package scenarios

import (
	"fmt"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/testbed"
)

func TestALoginIsEnoughWithoutTheStatementProbe(t *testing.T) {
	testbed.Run(t, testbed.Options{CPU: "16", Memory: "16Gi", AgentFlags: []string{"--probe=off"}}, func(b *testbed.Bed) {
		asRoot := b.Probe("root")
		b.Together(map[string]func(*testbed.Bed){
			"PostgreSQL": func(b *testbed.Bed) {
				db := b.Postgres("orders-0", testbed.Spec{})
				b.Policy("orders", "engine: postgresql, "+b.Probe("postgres"))
				loginFindsTheBlocker(b, db, "", "SELECT pg_terminate_backend(%s);")
			},
			"MariaDB": func(b *testbed.Bed) {
				db := b.MariaDB("cards-0", testbed.Spec{Args: "--innodb-lock-wait-timeout=3600"})
				b.Policy("cards", "engine: mariadb, "+asRoot)
				db.Query("CREATE DATABASE shop")
				loginFindsTheBlocker(b, db, "USE shop; ", "KILL %s;")
			},
			"no source": func(b *testbed.Bed) {
				db := b.Redis("cache-0", testbed.Spec{})
				b.Policy("cache", "engine: redis")
				b.Admin().Await(`yes +unknown .*statements are not measured.*spec.probe`, "mooring", "get", "instances", db.Name)
				require.NotContains(b.T, b.Admin().Await("unknown: statements", "mooring", "diagnose", db.Name), "no problems")
			},
			"a probe without TLS": func(b *testbed.Bed) {
				db := b.Redis("secure-0", testbed.Spec{TLS: true, Args: "--user root on nopass +@all"})
				b.Policy("secure", "engine: redis, "+asRoot)
				b.Admin().Await(`primary .*yes +unknown .*answers its probe`, "mooring", "get", "instances", db.Name)
			},
		})
	})
}

// A transaction keeps a row lock that three clients need.
func loginFindsTheBlocker(b *testbed.Bed, db *testbed.Database, use, endSession string) {
	dba := b.Admin()
	db.Query(use + "CREATE TABLE account (balance int, state text); INSERT INTO account VALUES (0, 'open')")
	require.NotContains(b.T, dba.Await(`unknown: the server answers`, "mooring", "diagnose", db.Name), "no problems")
	db.Session("settlement", use+holdAccount)
	require.NotContains(b.T, dba.Await("idle in transaction", "mooring", "sessions", db.Name), "PROCESSLIST")
	for range 3 {
		db.Session("teller", use+"UPDATE account SET balance = 2;")
	}

	sessions := dba.Await("with 3 waiting", "mooring", "sessions", db.Name)
	page := dba.Await(`(?s)problem: .*3 statements blocked on a lock.*blocker: session`, "mooring", "diagnose", db.Name)
	b.T.Log(sessions, page)
	require.NotContains(b.T, sessions+page, "confidential")
	dba.Await(`yes +(warning|critical) .*lock`, "mooring", "get", "instances", db.Name)
	blocker := regexp.MustCompile(`(?m)^(\d+) .*idle in transaction`).FindStringSubmatch(sessions)
	require.NotNil(b.T, blocker)
	db.Query(fmt.Sprintf(endSession, blocker[1]))
	db.Await("^2$", use+"SELECT balance FROM account")
}
