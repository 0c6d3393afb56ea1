//go:build scenario

package scenarios

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/mooring-dev/mooring/cmd/test/testbed"
	"github.com/mooring-dev/mooring/cmd/test/testbed/expect"
)

func TestDistributedTiDBLocks(t *testing.T) {
	testbed.Run(t, incidentNode, func(b *testbed.Bed) {
		probe := b.Probe("mooring")
		b.Together(map[string]func(*testbed.Bed){
			"lock-blocker": func(b *testbed.Bed) { endTiDBBlockers(openTiDB(b, "plain", testbed.Spec{}, probe)) },
			"lock-blocker-tls": func(b *testbed.Bed) {
				endTiDBBlockers(openTiDB(b, "tls", testbed.Spec{TLS: true}, probe))
			},
			"working-is-not-blocked": func(b *testbed.Bed) { computeOnTiDB(openTiDB(b, "working", testbed.Spec{CPU: "500m"}, probe)) },
		})
	})
}

// endTiDBBlockers follows the advice for a metadata lock and a row lock. An older transaction is innocent.
func endTiDBBlockers(db *testbed.Database, k *ledger) {
	b := k.bed
	k.must("audit", "begin", "insert into entry values (0, 0, 'audit')")
	for _, c := range []struct{ holder, waiter, wait, finished string }{
		{"update account set balance = 1 where id < 3", "ALTER TABLE shop.account ADD note int DEFAULT 7;",
			"metadata lock", "SELECT note FROM shop.account LIMIT 1"},
		{"update branch set total = 1", "BEGIN; UPDATE shop.branch SET total = 7 WHERE id = 1; COMMIT;",
			"row lock", "SELECT total FROM shop.branch WHERE id = 1"},
	} {
		k.must("payroll", "set tidb_session_alias = '"+c.wait+"'", "begin", c.holder)
		id := db.Query("SELECT id FROM information_schema.processlist WHERE session_alias = '" + c.wait + "'")
		db.Session("", c.waiter)

		advice := "KILL " + id + ";"
		assert.Regexp(b.T, "└.*"+c.wait, b.Admin().Await(advice, "mooring", "sessions", db.Name))
		b.Admin().Await(`(?s)blocked on a lock.*seconds\):\s+KILL\s+`+id, "mooring", "diagnose", db.Name)
		statement, _, _ := strings.Cut(c.holder, " =")
		expectShown(b, db.Name, expect.Diagnosis, "blocked on a lock.*blocker: session "+id+".*"+statement+".*"+advice)
		db.Query(advice)
		db.Await("^7$", c.finished)
	}
	b.Expect(expect.Result{Pod: db.Name, View: expect.Diagnosis, Never: "blocker[^>]*insert into entry"})
}

func computeOnTiDB(db *testbed.Database, k *ledger) {
	const claim = "└|on a lock|lock-shaped-wait"
	b := k.bed
	defer db.Crash()
	k.must("other", "begin", "update account set balance = 1 where id = 1")
	db.Session("", "USE shop; UPDATE account SET balance = benchmark(200000, md5(concat(id, rand()))) WHERE id > 100;")
	b.Admin().Await("running.*benchmark", "mooring", "sessions", db.Name)
	b.Never("a lock is claimed", 25*time.Second, func() bool {
		return regexp.MustCompile(claim).MatchString(b.Kubectl("mooring", "sessions", db.Name))
	})
	assert.NotRegexp(b.T, claim, b.Admin().Await("benchmark", "mooring", "diagnose", db.Name, "-o=wide"))
	assert.Empty(b.T, db.Query("SELECT * FROM information_schema.data_lock_waits"))
	b.Expect(expect.Result{Pod: db.Name, View: expect.Diagnosis, Never: claim})
}
