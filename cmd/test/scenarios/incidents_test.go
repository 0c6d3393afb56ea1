//go:build scenario

package scenarios

import (
	"fmt"
	"syscall"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/cmd/test/testbed"
)

const (
	ledgerReport = "select e.amount, count(*) from entry e join account a on a.id = e.account " +
		"where a.note like '%x%' group by 1 order by 2 limit 5"
	withStandby = "-c synchronous_standby_names=standby"
)

func startStandby(k *ledger) {
	k.standby = k.spawn("standby", "mkdir /tmp/$PGHOST; exec pg_receivewal --synchronous -D /tmp/$PGHOST")
	k.must("dba", "update branch set total = 0")
}

// served is for incidents whose own statements are the problem.
func served(_, during experience) bool { return during.rate > 0 && during.failed == 0 }

// incidents are modelled on the anomaly classes of DBSherlock (SIGMOD 2016), DBPA (SIGMOD 2023) and public reports.
var incidents = map[string]incident{
	"healthy-morning": {
		engine: "mysql", trigger: func(k *ledger) { k.change(func() { k.rate *= 3 }) },
		happened: func(before, during experience) bool { return during.rate > 2*before.rate },
	},
	"healthy-leader-election": {
		setup: func(k *ledger) {
			k.must("scheduler", "select pg_advisory_lock(1)")
			k.loop("scheduler", 2, 0, running("select pg_advisory_lock(1)"))
		},
		trigger: func(*ledger) {}, happened: served,
	},
	"healthy-replicated": {
		args: withStandby, setup: func(k *ledger) { startStandby(k); k.must("events", "listen transfers") },
		trigger: func(k *ledger) { k.must("dba", "checkpoint", "vacuum branch") }, happened: served,
	},
	"flush-behind-reader": {
		engine: "mysql", cause: []string{"blocker.*analyst"}, misleads: `\(sys.innodb_lock_waits`,
		advice: map[string]string{"PROCESSLIST": "SHOW FULL PROCESSLIST", "innodb_trx": "select * from information_schema.innodb_trx"},
		trigger: func(k *ledger) {
			k.loop("analyst", 1, 0, running("select id, sleep(1) from branch"))
			time.Sleep(2 * time.Second)
			k.loop("snapshot", 1, 0, running("flush local tables"))
		},
	},
	"hot-row": {
		engine: "mysql", cause: []string{`\A.*\block`, "update branch"},
		advice: map[string]string{"sys.innodb_lock_waits": "select * from sys.innodb_lock_waits"},
		setup: func(k *ledger) {
			k.rate = 70
			k.work = transfer(200, 30*time.Millisecond)
		},
		trigger: func(k *ledger) { k.setWork(transfer(1, 30*time.Millisecond)) },
	},
	"new-report": {
		engine: "mysql", millicores: 700, cause: []string{`\A.*statement`, "join account", `application "report"`}, happened: served,
		advice:  map[string]string{"EXPLAIN": "EXPLAIN " + ledgerReport},
		trigger: func(k *ledger) { k.loop("report", 1, 200*time.Millisecond, running(ledgerReport)) },
	},
	"backup": {
		cpu: "250m", millicores: 400, cause: []string{`\A.*statement`, "copy .* to stdout"}, misleads: "^raise the limit",
		trigger: func(k *ledger) { k.spawn("pg_dump", "while pg_dump >/dev/null; do :; done") },
	},
	"cpu-saturation": {
		cpu: "250m", millicores: 1000, cause: []string{`\A.*(CPU contention|waiting for a CPU|competes for the CPU)`},
		trigger: func(k *ledger) {
			hog := k.bed.StartPod("hog-0", "yes >/dev/null & exec yes >/dev/null", testbed.Spec{CPU: "8"})
			k.bed.ShareOneCPU(hog, k.Pod)
			k.ending = hog.Crash
		},
	},
	"ddl-queue": {
		cause:  []string{"blocker.*analyst", "alter table"},
		advice: map[string]string{"pg_locks": "select pg_blocking_pids(pid) from pg_locks where not granted"},
		trigger: func(k *ledger) {
			k.must("analyst", "begin", "select count(*) from branch")
			k.loop("migration", 1, 0, running("alter table branch add region int"))
		},
	},
	"dropped-index": {
		millicores: 400, cause: []string{`\A.*statement became`, "from entry where account", "drop index"},
		advice:  map[string]string{"EXPLAIN": "EXPLAIN select amount, memo from entry where account = 1"},
		trigger: func(k *ledger) { k.must("migration", "drop index entry_account") },
	},
	"max-connections": {
		args: "-c max_connections=40", cause: []string{`\A.*53300`, "held by.*leaky"},
		trigger: func(k *ledger) {
			k.loop("leaky", 1, 150*time.Millisecond, func(s *ledgerSession) { s.err = k.connect("leaky").err })
		},
	},
	"n-plus-one": {
		millicores: 300, cause: []string{`\A.*per transaction`, "select total from branch"},
		trigger: func(k *ledger) {
			k.setWork(func(s *ledgerSession) {
				s.run("begin")
				for id := range 150 {
					s.run(fmt.Sprint("select total from branch where id = ", id+1))
				}
				s.run("commit")
				transfer(200, 0)(s)
			})
		},
	},
	"packet-loss": {cause: []string{`\A.*retransmissions`}, trigger: func(k *ledger) { k.loseReplies(10) }},
	"report-under-limit": {
		cpu: "300m", millicores: 300, cause: []string{`\A.*statement`, "join account"}, misleads: "^raise the limit",
		trigger: func(k *ledger) { k.loop("report", 1, 0, running(ledgerReport)) },
	},
	"slow-application": {
		cause: []string{`\A.*idle in the application`, "update branch"}, misleads: "pg_terminate_backend",
		setup:   func(k *ledger) { k.work = transfer(4, 0) },
		trigger: func(k *ledger) { k.setWork(transfer(4, 300*time.Millisecond)) },
	},
	"slow-volume": {
		disk: true, cause: []string{`\A.*(fsync|disk|I/O|device)`}, trigger: func(k *ledger) { k.limitWrites(100_000) },
	},
	"standby-stalled": {
		args: withStandby, setup: startStandby, cause: []string{`\A.*standby`}, misleads: "pg_terminate_backend|roll back",
		trigger: func(k *ledger) { require.NoError(k.bed.T, k.standby.Signal(syscall.SIGSTOP)) },
	},
	"workload-spike": {
		cpu: "250m", millicores: 400, cause: []string{`\A.*calls.*rose`, "from entry where account"},
		trigger: func(k *ledger) {
			k.spawn("campaign", `exec pgbench -n -c 16 -T 600 -f - <<<$'\\set a random(1, 100000)\n`+
				`select amount, memo from entry where account = :a'`)
		},
	},
	"redis-keys": {
		engine: "redis", millicores: 400, cause: []string{`text: keys\b`}, misleads: "EXPLAIN|plan",
		advice:  map[string]string{"SLOWLOG GET": "SLOWLOG GET", "SCAN": "SCAN 0"},
		trigger: func(k *ledger) { k.loop("invalidate", 1, 200*time.Millisecond, running("keys user:7:*")) },
	},
}
