package monitoring

import (
	"fmt"
	"time"
)

// alertInstance identifies an instance in alert text. The instance ID already contains the namespace and the pod.
const alertInstance = "{{ $labels.db_system_name }} {{ $labels.instance }}"

// runDiagnose is the first step of several runbooks.
const runDiagnose = "Run `kubectl mooring diagnose -n {{ $labels.namespace }} {{ $labels.pod }}`, " +
	"or `mooringctl explain {{ $labels.instance }}` on the node. "

// statementAlerts returns the alerts on symptoms that database clients notice.
func statementAlerts() []Rule {
	return []Rule{
		alert("DBLatencyHigh", warning, 10*time.Minute,
			// The weekly median is recorded only every five minutes, so last_over_time keeps it from
			// going stale.
			fmt.Sprintf("%s > %s and %s > 4 * last_over_time(%s[20m]) and %s > 0.5",
				p99, objectiveOr("db_server_objective_latency_seconds", 0.02, p99), p99, p99Week, rate1m),
			alertInstance+" is slow: p99 is {{ $value | humanizeDuration }}",
			"For 10 minutes, p99 statement latency has exceeded both 20 ms and four times its median of the last "+
				"week, at more than 0.5 statements per second. The latency of a policy's objective replaces the 20 ms.",
			runDiagnose+
				"Then check dashboard Mooring / "+
				"Instance: panel \"Load by digest\" for a slow statement, panel \"fsync latency\" for the disk, "+
				"panel \"Throttled\" for the CPU and panel \"Client wait ratio\" for a slow client."),
		alert("DBErrorRatioHigh", warning, 10*time.Minute,
			fmt.Sprintf("%s > 0.05 and %s > 0.5", errorRatio, rate1m),
			"{{ $value | humanizePercentage }} of statements on "+alertInstance+" fail",
			"More than 5% of statements have returned an error for 10 minutes.",
			"On dashboard Mooring / Instance, find the error in panel \"Errors by code\" and the statement in "+
				"panel \"Errors by digest\". Contact the application's owner, or roll back the release that "+
				"introduced it."),
		burnRate("DBLatencyBurnRateFast", critical, 2*time.Minute, 14.4, 100, "1h", "5m", "two days"),
		burnRate("DBLatencyBurnRateSlow", warning, 15*time.Minute, 6, 10, "6h", "30m", "five days"),
		alert("DBLongTransaction", warning, 0,
			"db_server_transaction_open_age_seconds > 300",
			"A transaction on "+alertInstance+" has been open for {{ $value | humanizeDuration }}",
			"A transaction has been open for more than 5 minutes. It holds locks and prevents cleanup of old row "+
				"versions.",
			"Find the session with `kubectl mooring sessions -n {{ $labels.namespace }} {{ $labels.pod }}`. If it is a "+
				"dump or backup, let it finish. Otherwise have its owner end it. `mooringctl explain "+
				"{{ $labels.instance }}` shows what else is waiting."),
		alert("DBNoTraffic", warning, 5*time.Minute,
			// With no request in flight, the clients are idle, and a single request can be a nightly
			// report. Throughput need not reach zero, because health checks and probes take no locks.
			fmt.Sprintf("%[1]s < 2 and %[1]s < 0.05 * max_over_time(%[1]s[1h]) and on (%[2]s) db_server_requests_in_flight > 1 and max_over_time(%[1]s[1h]) > 1", rate1m, byInstance),
			alertInstance+" has requests in flight but completes almost none",
			"More than one request is in flight. For 5 minutes, throughput has been below 2 statements per "+
				"second and below 5% of its peak in the last hour.",
			"The server is hung, or is waiting for a lock or for clients. "+runDiagnose+
				"Then check the database's locks, disk and log."),
		alert("DBLoginFailures", warning, 0,
			fmt.Sprintf(`sum by (%s) (increase(db_server_logins_total{result="failed"}[5m])) > 20`, bySystem),
			"{{ $value | humanize }} failed logins to "+alertInstance+" in 5 minutes",
			"More than 20 logins failed in 5 minutes. Typical causes are a changed password, password guessing "+
				"and a server at its connection limit.",
			"On dashboard Mooring / Instance, check panel \"Errors by code\": 53300 and 1040 mean too many "+
				"connections. If the policy audits sessions, `mooringctl records --kind refused --follow` on the "+
				"node shows the client address and user. Fix that client's credentials or block its address."),
		alert("DBUnexpectedAccess", warning, 0,
			fmt.Sprintf("sum by (%s, kind) (increase(db_server_unexpected_access_total[5m])) > 0", byInstance),
			"Unexpected access to {{ $labels.instance }}: {{ $labels.kind }}",
			"In the last 5 minutes there was a login outside the policy's sessions.expected, a DROP or TRUNCATE, or a "+
				"privilege change. Mooring has not blocked it.",
			runDiagnose+"The finding names the user and the client. Check that the access was authorized."),
		alert("DBSlowQueryBurst", warning, 10*time.Minute,
			// A series younger than a day underestimates the daily rate. After five hours, the error is
			// less than the alert's factor of five.
			fmt.Sprintf("%[1]s > 0.2 and %[1]s > 5 * %[2]s and sum by (%[3]s) (db_slow_queries_total offset 5h) >= 0",
				rate("db_slow_queries_total", "", bySystem, "5m"), rate("db_slow_queries_total", "", bySystem, "1d"), bySystem),
			alertInstance+" has {{ $value | humanize }} slow statements per second",
			"For 10 minutes, slow statements have been more than five times as frequent as over the last day. "+
				"The alert is inactive during an instance's first 5 hours on a node.",
			"On dashboard Mooring / Instance, open the digest that grew in panel \"Load by digest\". The slow "+
				"statement records show its user and client."),
		alert("DBResponseBlocked", warning, 10*time.Minute,
			fmt.Sprintf("%s > 0.5 and (%s) > 0.05", blockedShare, sumRate(operations, interactiveOnly, bySystem, "5m")),
			alertInstance+" spends {{ $value | humanizePercentage }} of its time waiting for clients",
			"For 10 minutes, more than half of all statement time, excluding dumps, was spent waiting for "+
				"clients to read replies. The database is not the bottleneck.",
			"On dashboard Mooring / Instance, compare panel \"Client wait ratio\" with panel "+
				"\"Retransmissions\". If there are retransmissions, check the network. Otherwise check whether the "+
				"client fetches too much or lacks CPU."),
	}
}

// burnRate returns an alert that fires when the 30-day error budget is consumed factor times too fast.
// The long window shows that the problem is significant, and the short window that it continues.
func burnRate(name, severity string, hold time.Duration, factor float64, slow int, long, short, gone string) Rule {
	burns := func(window string) string {
		good := sloRatio(window)
		return fmt.Sprintf("1 - %s > %g * (1 - %s)", good, factor, objectiveOr("db_server_objective_target_ratio", SLOObjective, good))
	}
	// Require a minimum number of slow statements. On a quiet database, one slow statement, or a dump
	// with one SELECT for each large table, is a large fraction.
	several := fmt.Sprintf("(1 - %s) * (%s) * 3600 > %d", sloRatio(long), countRate(operations, interactiveOnly, bySystem, long), slow)
	return alert(name, severity, hold,
		fmt.Sprintf("%s and %s and %s", burns(long), burns(short), several),
		"{{ $value | humanizePercentage }} of statements on "+alertInstance+" miss the latency objective",
		fmt.Sprintf("By default, the SLO allows 0.1%% of statements to exceed 100 ms. Over both %s and %s the share was more than "+
			"%g times that, with more than %d slow statements per hour. At this rate the 30-day error budget "+
			"lasts %s. Logins, dumps, loads, DDL, maintenance and cursors are excluded.", long, short, factor, slow, gone),
		runDiagnose+
			"Then check panel \"Mean duration by operation\" "+
			"of dashboard Mooring / Instance. For a database that is slow by design, such as a reporting "+
			"database, set spec.objective in its DatabasePolicy.")
}
