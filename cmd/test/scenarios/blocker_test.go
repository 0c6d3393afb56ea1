//go:build scenario

package scenarios

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/testbed"
	"github.com/mooring-dev/mooring/cmd/test/testbed/expect"
)

const (
	accountTable = "CREATE TABLE account AS SELECT 0 AS balance, text 'open' AS state"
	holdAccount  = "BEGIN; UPDATE account SET balance = 1, state = 'confidential';"
)

// A batch job holds a row in an open transaction. A DBA without a shell finds it, and the advice ends the wait.
func TestBlockerIsFoundFromKubectl(t *testing.T) {
	testbed.Run(t, testbed.Options{}, func(b *testbed.Bed) {
		db := b.Postgres("orders-0", testbed.Spec{})
		noLogin := b.Postgres("cards-0", testbed.Spec{})
		db.Query(accountTable)
		noLogin.Query(accountTable)
		b.Policy("orders", "engine: postgresql, "+b.Probe("postgres"))
		b.Policy("cards", "engine: postgresql")
		dba := b.User("dba", "mooring-diagnose")
		db.Session("nightly", holdAccount)
		require.NotContains(t, dba.Await("nightly.*idle in transaction.*update", "mooring", "sessions"), "Blockers")

		db.Session("teller", "UPDATE account SET balance = 2;")

		blocker := db.Query("SELECT pid FROM pg_stat_activity WHERE application_name = 'nightly'")
		advice := "SELECT pg_terminate_backend(" + blocker + ");"
		require.Regexp(t, "└.*teller", dba.Await(regexp.QuoteMeta(advice), "mooring", "sessions"))
		dba.Await("nightly", "mooring", "diagnose", "orders-0")
		expectShown(b, db.Name, expect.Diagnosis, "nightly")
		requireChainShown(b, dba, db, "nightly")
		db.Query(advice)
		b.Until("the teller has finished", func() bool { return db.Query("SELECT balance FROM account") == "2" })

		noLogin.Session("settlement", holdAccount)
		dba.Await("settlement.*idle in transaction.*update", "mooring", "sessions", noLogin.Name)
		noLogin.Session("teller", "UPDATE account SET balance = 2;")
		requireChainShown(b, dba, noLogin, "settlement")

		out, err := dba.Try("mooring", "sessions", "-n", "kube-system")
		require.Error(t, err, "the role is bound in one namespace")
		require.Regexp(t, "(?s)is forbidden.*mooring-diagnose", out)
	})
}

// requireChainShown checks that each command shows the wait behind an application, and none its statement's literal.
func requireChainShown(b *testbed.Bed, dba testbed.User, db *testbed.Database, holder string) {
	pid := db.Query("SELECT pid FROM pg_stat_activity WHERE application_name = '" + holder + "'")
	chain := `(?m)^` + pid + ` .* ` + holder + ` .* idle in transaction .*update account.*\n└ .* teller `
	for command, pattern := range map[string]string{
		"sessions":                 chain,
		"top --once --interval 2s": `(?s)RUNNING FOR.*update account`,
		"diagnose":                 `on a lock(?s:.*)` + chain,
	} {
		require.NotContains(b.T, dba.Await(pattern, strings.Fields("mooring "+command+" "+db.Name)...), "confidential")
	}
}
