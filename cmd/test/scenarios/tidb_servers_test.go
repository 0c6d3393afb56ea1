//go:build scenario

package scenarios

import (
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"strings"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/kit/dbserver"
	"github.com/mooring-dev/mooring/cmd/test/kit/rig"
	"github.com/mooring-dev/mooring/cmd/test/testbed"
)

const (
	tidbAccounts = 10_000
	tidbBranches = 200

	tidbSchema = `SET GLOBAL tidb_enable_auto_analyze = OFF; SET GLOBAL tidb_enable_gogc_tuner = OFF;
SET GLOBAL innodb_lock_wait_timeout = 600; CREATE DATABASE shop; USE shop;
CREATE TABLE account (id int PRIMARY KEY, balance int);
CREATE TABLE branch (id int PRIMARY KEY, total int);
CREATE TABLE entry (account int, amount int, memo varchar(40), INDEX entry_account (account));
INSERT INTO branch WITH RECURSIVE s(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM s WHERE n < 200) SELECT n, 0 FROM s;
INSERT INTO account SELECT 200 * (a.id - 1) + b.id, 0 FROM branch a, branch b WHERE a.id <= 50;
INSERT INTO entry SELECT a.id, b.id, concat('m', a.id) FROM account a, branch b WHERE b.id <= 3;`
)

// shippedAccount returns a script of deploy with its optional grants, and with the test bed's password.
func shippedAccount(b *testbed.Bed, name string) string {
	script, err := os.ReadFile("../../../deploy/" + name)
	require.NoError(b.T, err)
	return strings.ReplaceAll(dbserver.WithPassword(string(script), "any"), "-- GRANT", "GRANT")
}

// openTiDB starts and fills a server with its data in memory, and waits for the login of the policy's probe.
func openTiDB(b *testbed.Bed, name string, s testbed.Spec, policy string) (*testbed.Database, *ledger) {
	_, err := rig.Run(exec.Command("sh", "-ec", `mkdir -p "$0"; mount -t tmpfs tmpfs "$0"`, b.Volume(name+"-tidb-0")))
	require.NoError(b.T, err)
	db := b.TiDB(name, s)
	db.Query(tidbSchema + "\n" + shippedAccount(b, "probes/tidb.sql"))
	b.Policy(name, "engine: tidb, "+policy)
	db.Await("^1$", "SELECT count(*) FROM information_schema.processlist WHERE user = 'mooring'")
	k := &ledger{Database: db, bed: b, engine: "tidb", ctx: b.T.Context()}
	k.rate = 6
	k.work = tidbTransfer("begin", tidbBranches, 0)
	return db, k
}

func tidbTransfer(begin string, branches int, pause time.Duration) func(*ledgerSession) {
	return func(s *ledgerSession) {
		account := 1 + rand.N(tidbAccounts)
		s.run(fmt.Sprint("select amount, memo from entry where account = ", account), begin,
			fmt.Sprint("update account set balance = balance + 1 where id = ", account),
			fmt.Sprint("update branch set total = total + 1 where id = ", 1+rand.N(branches)))
		time.Sleep(pause)
		s.run("commit")
	}
}
