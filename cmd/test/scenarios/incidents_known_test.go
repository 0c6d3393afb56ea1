//go:build scenario

package scenarios

import (
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// shows returns a proof that the output of a command for the server matches a pattern.
func shows(command, pattern string) func(*ledger) bool {
	return func(k *ledger) bool {
		out := k.bed.Kubectl("mooring", command, k.Name)
		k.bed.T.Log(out)
		require.Regexp(k.bed.T, pattern, out)
		return true
	}
}

// importBesideAMigration follows gramps-project/addons-source#1024. A new tenant is too small to start an ANALYZE, so its
// join becomes a nested loop. At the same time, a migration alters another table.
func importBesideAMigration() incident {
	const (
		rows      = "insert into %s select t, n, md5(n::text) from generate_series(%d, %d) t, generate_series(1, %d) n"
		join      = "select count(e.detail) from person p join event e on e.tenant = p.tenant and e.handle = p.handle where p.tenant = %d"
		newTenant = 51
	)
	var imported atomic.Bool
	in := incident{
		tls: true, millicores: 500, cause: []string{titled("expensive|heavy|slower"), "from person p join event"},
		misleads: "dropped index|" + raisesCPU,
		setup: func(k *ledger) {
			k.rate = 10
			k.work = func(s *ledgerSession) {
				tenant := 1 + rand.N(8)
				if tenant == 1 && imported.Load() {
					tenant = newTenant
				}
				transfer(200, 0)(s)
				s.run(fmt.Sprintf(join, tenant))
			}
		},
		trigger: func(k *ledger) {
			k.must("importer", fmt.Sprintf(rows, "person", newTenant, newTenant, 1200),
				fmt.Sprintf(rows, "event", newTenant, newTenant, 1200))
			k.must("migration", "alter table branch add column region text")
			imported.Store(true)
		},
		proof: func(k *ledger) bool {
			require.NotContains(k.bed.T, k.bed.Kubectl("mooring", "diagnose", k.Name), "after a schema change")
			return shows("diagnose", `(?s)Changes.*1200 rows by digest \w+: insert into (person|event)`)(k)
		},
	}
	for _, table := range []string{"person", "event"} {
		in.schema = append(in.schema, "create table "+table+" (tenant int, handle int, detail text)",
			fmt.Sprintf(rows, table, 1, newTenant-1, 1000), "create index on "+table+" (tenant)", "analyze "+table)
	}
	return in
}

// purgeWithoutAKey follows librenms/librenms#7368. The replica scans the table for each batch of deleted rows.
func purgeWithoutAKey() incident {
	return incident{
		engine: "mysql", millicores: 700, args: "--server-id=2 --read-only", empty: true, schema: ledgerAccountsOnly,
		cause: []string{titled("behind.*applier is busy"), "rows per second"}, misleads: "reschedule",
		setup: func(k *ledger) {
			k.primary = &ledger{bed: k.bed, engine: k.engine, ctx: k.ctx}
			k.primary.open("purged-source", incident{args: "--server-id=1 --log-bin=binlog"})
			k.ending = k.primary.Crash
			k.primary.must("loader", "reset binary logs and gtids", "create table orders (placed datetime default now())",
				"create table timings select * from entry union all select * from entry limit 320000")
			k.must("dba", fmt.Sprintf("change replication source to source_host = '%s', source_user = 'root', source_password = 'any', "+
				"get_source_public_key = 1", k.primary.IP()), "start replica")
			k.Await(`^\d+`, "select count(*) from shop.timings")
			k.work = running("select balance from account where id = 1")
			k.primary.loop("shop", 1, 100*time.Millisecond, running("insert into orders values ()"))
		},
		trigger:  func(k *ledger) { k.primary.must("purge", "delete from timings where amount < 900 order by memo") },
		happened: served, proof: shows("sessions", "applier"),
	}
}

func TestAFindingShowsWhatTheAgentKnows(t *testing.T) {
	all := map[string]incident{"import-beside-migration": importBesideAMigration(), "purge-without-key": purgeWithoutAKey()}
	playIncidents(t, incidentNode, all, len(all), requireCorrect(t))
}
