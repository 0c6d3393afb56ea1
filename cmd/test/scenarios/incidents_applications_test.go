//go:build scenario

package scenarios

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"github.com/stretchr/testify/require"
)

const (
	readWrite = "oltp_read_write --range-size=10"
	// These are patterns for advice.
	endsSession = `(?i)\bkill (query |connection )?\d|pg_terminate_backend`
	raisesCPU   = `(?i)^raise the (CPU )?limit`
)

// titled returns a pattern that only a finding's title can match.
func titled(pattern string) string { return `\A.*(` + pattern + `)` }

// blames returns the patterns for a finding whose title has a statement as the cause, by its text or by its change.
func blames(text string) []string {
	return []string{titled(text + `|\b(heavy|new|expensive) (statement|command)|(statement|command) became`), text}
}

// applicationIncidents follow public reports, mostly under the load of a benchmark or a framework. The comments name
// GitHub issues.
var applicationIncidents = map[string]incident{
	// The only application ends its run, as a batch system does every day.
	"healthy-traffic-pause": {
		engine: "mysql", empty: true, load: sysbenchLoad(readWrite), happened: stalled,
		trigger: func(k *ledger) { require.NoError(k.bed.T, k.application.Stop(time.Second)) },
	},
	// An analyst closes a terminal during a query.
	"healthy-cancelled-query": {
		load: pgbenchLoad, happened: unharmed,
		trigger: func(k *ledger) {
			time.Sleep(15 * time.Second)
			query := k.spawn("psql", "exec psql -c 'select count(*) from entry e join branch b "+
				"on e.amount > b.id and b.id <= 200' -c 'select pg_sleep(2)'")
			time.Sleep(time.Second)
			require.NoError(k.bed.T, query.Died())
			require.NoError(k.bed.T, query.Kill())
		},
	},
	// A report runs for a few seconds every minute.
	"healthy-cron-report": {
		load: pgbenchLoad, trigger: func(*ledger) {}, happened: unharmed,
		proof: hasRows("select from pg_stat_activity where application_name = 'cron' and query like '%sum(%'"),
		setup: func(k *ledger) {
			next := time.Now().Add(30 * time.Second)
			k.loop("cron", 1, 0, func(s *ledgerSession) {
				time.Sleep(time.Until(next))
				next = next.Add(time.Minute)
				s.run("set max_parallel_workers_per_gather = 0",
					"select b.id, sum(e.amount) from entry e join branch b on e.amount > b.id and b.id <= 100 group by 1")
			})
		},
	},
	// getsentry/sentry#4517: the application inserts first, and catches the error. The server is idle before it starts.
	"healthy-duplicate-keys": {
		empty: true, schema: []string{"create table seen (id int primary key)", "insert into seen select generate_series(1, 900)"},
		load: func(k *ledger) func() {
			defer time.Sleep(12 * time.Second)
			return pgbenchLoad(k)
		},
		setup: func(k *ledger) {
			k.loop("events", 1, 100*time.Millisecond, func(s *ledgerSession) {
				s.run(fmt.Sprintf("insert into seen values (%d)", 1+rand.N(1000)))
			})
		},
		trigger: func(*ledger) {}, happened: unharmed, proof: serverLogged("duplicate key"),
	},
	// Graphile Worker waits with LISTEN, and takes the jobs of a mailing with SKIP LOCKED.
	"healthy-job-queue": {
		setup: nodeBesideTellers("mailer"), happened: unharmed,
		trigger: sending("mailing", "select graphile_worker.add_job('mail') from generate_series(1, 1500)"),
		proof:   hasRows("select 1 from graphile_worker.jobs having count(*) < 1400"),
	},
	// BullMQ's workers wait longer in BZPOPMIN, because jobs become rare.
	"healthy-bullmq": {
		engine: "redis", empty: true, setup: nodeBesideTellers("receipts"), trigger: changeApplication,
		happened: unharmed, proof: hasRows("zrange bull:mail:completed 20 20"),
	},
	// kubeflow/pipelines#8552: every commit waits for space for the binary log.
	"binlog-disk-full": {
		engine: "mysql", disk: true, args: "--log-bin=binlog --innodb-redo-log-capacity=16M",
		cause: []string{titled("full|no space|free space")}, misleads: endsSession + "|standby",
		trigger: (*ledger).fillVolume, happened: stalled, proof: serverLogged("Disk is full"),
	},
	"implicit-conversion": implicitConversion(),
	// hallowelt/bluespice-deploy#91: the rows in use no longer fit. The disk has not changed.
	"outgrows-buffer-pool": {
		engine: "mysql", disk: true, args: "--innodb-buffer-pool-size=6M --innodb-flush-method=O_DIRECT",
		cause: []string{titled("buffer pool|cache|working set|reads? (more|rose)|more (reads|data)")},
		setup: func(k *ledger) {
			k.must("warmup", "select sum(balance + amount) from account join entry on account = id where id <= 2000")
			k.rate = 60
			k.work = readBalances(2000)
			k.limitReads(60)
		},
		trigger: func(k *ledger) { k.setWork(readBalances(ledgerAccounts)) }, happened: muchSlower,
	},
	// sidorares/node-mysql2#702
	"prepared-limit": {
		engine: "mysql", args: "--max-prepared-stmt-count=100", empty: true, schema: ledgerAccountsOnly,
		cause: []string{titled(`\b1461\b|max_prepared|prepared statements`)}, misleads: "look up the error",
		load: nodeLoad("balances"), trigger: changeApplication, proof: applicationLogged("max_prepared_stmt_count"),
	},
	// sidorares/node-mysql2#4075: the pool stays connected to the former primary.
	"read-only-after-failover": {
		engine: "mysql", empty: true, millicores: 600, load: sysbenchLoad(readWrite), cause: []string{titled("read.only")},
		trigger: sending("dba", "set global super_read_only = 1"), happened: stalled,
	},
	// CrunchyData/crunchy-containers#1140: the server recovers after each kill, and the export is tried again.
	"backend-out-of-memory": {
		disk: true, memory: "300Mi", millicores: 200, proof: serverLogged("terminated by signal 9"),
		cause: []string{titled(`\bOOM|out.of.memory|killed.*memory|memory.*kill`)},
		trigger: func(k *ledger) {
			k.loop("export", 1, 12*time.Second, running("select length(string_agg(repeat(memo, 400), ',')) from entry"))
		},
	},
	// HHS/simpler-grants-gov#7425: the running release still selects the column.
	"column-dropped": {
		empty: true, load: djangoLoad, cause: []string{titled("42703|undefined.column|column .*not exist"), "auth_user"},
		trigger: sending("migration", "alter table auth_user drop column first_name"), happened: stalled,
	},
	// oasisprotocol/nexus#426: without CONCURRENTLY, the readers of the view wait.
	"matview-refresh": {
		millicores: 500, cause: []string{titled("refresh|lock held by"), "refresh materialized view", "lock"},
		misleads: raisesCPU,
		schema: []string{
			"create table depth as select 1 n",
			"create materialized view volume as select b.id, count(*) from branch b join depth d on b.id <= d.n " +
				"join entry e on e.amount <> b.id join depth x on true " +
				"join branch c on c.id <= x.n and c.total <> e.amount - 5000 where b.id <= 200 and c.id <= 200 group by 1",
		},
		setup: func(k *ledger) {
			k.work = running("select * from volume limit 10")
			k.limitCPU(500)
		},
		trigger: func(k *ledger) {
			k.must("dba", "update depth set n = 200")
			k.loop("cron", 1, 0, running("refresh materialized view volume"))
		},
		happened: stalled,
	},
	// e2b-dev/infra#3393: a statement gets a slow plan, and its transaction holds a busy row meanwhile.
	"slow-statement-holds-lock": {
		millicores: 600, cause: blames("update entry set"), misleads: endsSession,
		setup: func(k *ledger) {
			k.rate = 90
			k.work = func(s *ledgerSession) {
				s.run("begin", "update branch set total = total + 1 where id = 1",
					fmt.Sprintf("update entry set amount = 0 where account = %d and amount < 0", 1+rand.N(ledgerAccounts)),
					"commit")
			}
		},
		trigger: sending("migration", "drop index entry_account"), happened: muchSlower,
	},
	// PostgREST/postgrest#3673: replay waits for a report, so every reader sees old data.
	"standby-replay-held": {
		replica: true, args: "-c max_standby_streaming_delay=-1",
		cause: []string{titled(`replay|\blag|behind`), `analyst|sum ?\( ?total`},
		setup: func(k *ledger) {
			k.work = running("select total from branch where id = 1")
			k.ending = k.primary.Crash
			k.primary.loop("teller", 1, 50*time.Millisecond, transfer(1, 0))
		},
		trigger:  sending("analyst", "begin isolation level repeatable read", "select sum(total) from branch"),
		happened: served, proof: hasRows("select where now() - pg_last_xact_replay_timestamp() > '8s'"),
	},
	// sourcegraph/sourcegraph-public-snapshot#49804: each deleted row scans a child table.
	"unindexed-foreign-key": {
		empty: true, millicores: 250, load: pgbenchLoad, cause: blames("delete from job"), misleads: raisesCPU,
		schema: []string{
			"create table job as select generate_series(1, 20000) id", "alter table job add primary key (id)",
			"create table step as select 1 + n % 20000 job from generate_series(1, 200000) n",
			"alter table step add foreign key (job) references job on delete cascade", "vacuum analyze",
		},
		setup:    func(k *ledger) { k.limitCPU(250) },
		trigger:  func(k *ledger) { k.loop("janitor", 1, 0, running("delete from job where id < 15000")) },
		happened: muchSlower,
	},
	// immich-app/immich#861: the workers are gone, and the backlog reaches the limit.
	"queue-at-maxmemory": {
		engine: "redis", args: "--maxmemory 8mb", empty: true, cause: []string{titled(`\bOOM\b|maxmemory`)},
		load: nodeLoad("thumbnails"), trigger: changeApplication, proof: applicationLogged("OOM command"),
	},
}

func readBalances(accounts int) func(*ledgerSession) {
	const statement = "select balance, (select sum(amount) from entry where account = a.id) from account a where id = "
	return func(s *ledgerSession) { s.run(fmt.Sprint(statement, 1+rand.N(accounts))) }
}

// implicitConversion follows gabordemooij/redbean#700. A release passes a number for a text column, so a lookup with an
// unchanged digest scans its table. sysbench runs about 540 other statements.
func implicitConversion() incident {
	var released atomic.Bool
	lookup := func(s *ledgerSession) {
		phone := fmt.Sprint(5550001 + rand.N(ledgerAccounts))
		if !released.Load() {
			phone = "'" + phone + "'"
		}
		s.run("select id from customer where phone = " + phone)
	}
	return incident{
		engine: "mysql", millicores: 500, load: sysbenchLoad(readWrite + " --tables=60 --table-size=200"),
		cause: []string{titled("from customer|statement became"), "from customer where phone"}, misleads: raisesCPU + "|replica",
		empty: true,
		schema: append(slices.Clone(ledgerAccountsOnly), "create table customer (id int primary key, phone varchar(20), "+
			"key (phone)) select id, concat(5550000 + id) phone from account"),
		setup: func(k *ledger) {
			k.limitCPU(500)
			k.loop("login", 4, 200*time.Millisecond, lookup)
		},
		trigger: func(*ledger) { released.Store(true) }, happened: served,
		proof: hasRows("select 1 from performance_schema.events_statements_summary_by_digest " +
			"where digest_text like '%`phone` = ?%' and sum_rows_examined > 3e6"),
	}
}
