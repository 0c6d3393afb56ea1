//go:build scenario

package scenarios

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/testbed"
	"github.com/mooring-dev/mooring/cmd/test/testbed/expect"
)

// A payment's commit waits for a missing standby, and blocks another session. Ending it would report an error to the
// client and keep the payment, so no command is offered.
func TestUnreplicatedCommitMustNotBeEnded(t *testing.T) {
	const (
		table   = "CREATE TABLE account AS SELECT 0 AS balance;"
		payment = "UPDATE account SET balance = balance + 500;"
	)
	const endsSession = "pg_terminate_backend|KILL|roll back"
	check := func(b *testbed.Bed, db *testbed.Database, statements string) {
		db.Session("payment", statements)
		db.Session("payment", statements)
		out := b.Admin().Await(`synchronous\s+standby`, "mooring", "diagnose", db.Name, "-o=wide")
		expectShown(b, db.Name, expect.Diagnosis, "synchronous standby")
		out += b.Admin().Await("as reported by the server", "mooring", "sessions", db.Name)
		require.NotRegexp(b.T, endsSession, out)
		b.Expect(expect.Result{Pod: db.Name, View: expect.Diagnosis, Never: endsSession, From: time.Now()})
	}
	testbed.Run(t, testbed.Options{}, func(b *testbed.Bed) {
		b.Together(map[string]func(*testbed.Bed){
			"PostgreSQL": func(b *testbed.Bed) {
				db := b.Postgres("orders-0", testbed.Spec{Args: "-c synchronous_standby_names=standby"})
				db.Query("SET synchronous_commit = local;" + table)
				b.Policy("orders", "engine: postgresql, "+b.Probe("postgres"))
				check(b, db, "BEGIN;"+payment+"COMMIT;")
			},
			"MariaDB in autocommit mode": func(b *testbed.Bed) {
				db := b.MariaDB("ledger-0", testbed.Spec{
					Args: "--log-bin --rpl-semi-sync-master-wait-point=AFTER_SYNC --rpl-semi-sync-master-timeout=3600000",
				})
				db.Query("CREATE DATABASE bank; USE bank;" + table + "SET GLOBAL rpl_semi_sync_master_enabled = ON")
				b.Policy("ledger", "engine: mariadb, "+b.Probe("root"))
				check(b, db, "USE bank;"+payment)
			},
		})
	})
}
