package monitoring

import (
	"fmt"
	"time"
)

// replicationAlerts returns the alerts on availability and replication. Most require a policy that
// enables active probes.
func replicationAlerts() []Rule {
	const (
		up    = "db_up"
		found = "mooring_declared_instance_found"
	)
	no := func(metric string) string { return fmt.Sprintf("max by (%s) (%s) == 0", byInstance, metric) }
	// An instance that has never served is initializing or catching up. DBNotServing covers it after a
	// longer delay.
	wentDown := func(metric string) string {
		return fmt.Sprintf("%s and max by (%s) (max_over_time(%s[1h])) == 1", no(metric), byInstance, metric)
	}
	// If the cluster has a primary, a member that reports starting or stopping is in a rolling restart
	// or is loading its data.
	restarting := fmt.Sprintf(`(increase(db_active_probe_failures_total{reason="starting"}[5m]) > 0 and on (%s) (%s and on (cluster) %s))`,
		byInstance, clusterInfo, primaries)
	// A server opens its port only after recovery, or after a state transfer from another member.
	opening := fmt.Sprintf("(last_over_time(%s[1h]) and on (cluster) %s)", clusterInfo, primaries)
	// Without Kubernetes, no policy declares the expected instances, so expect every recently seen
	// systemd service to return. Other IDs are unstable: those of containers and sessions change on each
	// start, and one with a port may belong to a temporary second server. Ignore an agent that has
	// no snapshot yet.
	ended := fmt.Sprintf(`(max by (%[1]s) (count_over_time(mooring_instance_info{source="standalone",instance=~".+[.]service"}[1h]) > 40) unless on (%[1]s) mooring_instance_info)`+
		` and on (node) mooring_snapshot_present == 1`, byInstance)
	const sharded = `label_replace(last_over_time(mooring_controller_shards[1h]) > 1, "cluster", "$1", "db_cluster", "(.*)")`
	return []Rule{
		alert("DBDown", critical, 2*time.Minute,
			either(either(
				fmt.Sprintf("%s unless on (%s) %s", wentDown(up), byInstance, restarting),
				fmt.Sprintf("%s unless on (%s) %s", wentDown(found), byInstance, opening)), ended),
			"{{ $labels.instance }} is not responding or has exited",
			"The server was up within the last hour, but does not listen or answer the active probe. If another member is "+
				"primary, a starting or stopping server is left to DBNotServing.",
			runDiagnose+"If clients are still served, check db_active_probe_failures_total."),
		alert("DBNotServing", critical, 30*time.Minute, either(no(up), no(found)),
			"{{ $labels.instance }} has not been serving for 30 minutes",
			"A declared pod runs, but no server listens or answers the active probe.",
			"Check the pod's log for a restore or recovery, and that the declared engine listens on TCP."),
		alert("DBRoleFlapping", critical, 0, fmt.Sprintf("changes(%s[15m]) > 2", primary),
			"{{ $labels.instance }} changed its role {{ $value }} times in 15 minutes",
			"The instance gained or lost the primary role more than twice in 15 minutes.",
			"Pause automatic failover, and find the member with the newest data. Then check disk and network latency."),
		alert("DBTwoPrimaries", critical, time.Minute,
			// Galera and Redis Cluster normally have three or more primaries. Use the daily average,
			// because one of them can be restarting, and members of other clusters can all briefly
			// report the primary role during setup.
			fmt.Sprintf("%[1]s > 1 unless avg_over_time(%[1]s[1d]) > 2 unless on (cluster) %[2]s", primaries, sharded),
			"Cluster {{ $labels.cluster }} has {{ $value }} primaries",
			"Several members report that they are primary. Clusters with a daily average above two primaries are "+
				"excluded, as are those with several known shards, which DBShardTwoPrimaries covers.",
			"Fence the unintended primary, then compare the data. Silence this for a two-server Galera cluster."),
		alert("DBWriteProbeFailing", critical, 3*time.Minute,
			// Use the latest result instead of a failure count, because a policy can probe as rarely as
			// once an hour.
			fmt.Sprintf(`max by (%[1]s) (db_active_probe_success{probe="write"}) == 0 unless on (%[1]s) db_read_only == 1`, byInstance),
			"Writes to {{ $labels.instance }} are failing",
			"The last heartbeat failed on a writable server. After hung writes, the next attempt can take an hour.",
			"Check the reason in db_active_probe_failures_total: timeout (disk or synchronous replica), denied or "+
				"schema (grants), or auth (Secret)."),
		alert("DBProbeLoginStopped", warning, 0, "db_active_probe_stopped == 1",
			"The active probe of {{ $labels.instance }} stopped after a rejected login",
			"To avoid a lockout, the active probe waits for new credentials. It retries a locked account hourly.",
			"Correct the Secret. With socketUser, fix the account, then change any probe setting."),
		// The delay allows for a two-minute restart of the primary and the replica's one-minute retry
		// interval.
		alert("DBReplicationStopped", critical, 5*time.Minute,
			fmt.Sprintf("max by (%s) (db_replication_running) == 0", byInstance),
			"Replication on {{ $labels.instance }} has stopped",
			"A replica is not receiving or applying changes, or has left its group.",
			"Check the errors in SHOW REPLICA STATUS (SLAVE on older servers), or "+
				"performance_schema.replication_group_members. Compare rows with the primary before you skip anything. "+
				"After a promotion, run RESET REPLICA ALL."),
		alert("DBReplicationLag", warning, 5*time.Minute,
			// A replica that has lost its primary can report zero lag, so also check the heartbeat's age
			// beyond one period. That age is meaningful only while a member of the cluster writes the
			// heartbeat.
			fmt.Sprintf(`max by (%[1]s) (db_replication_lag_seconds) > 30 or max by (%[1]s) (db_heartbeat_age_seconds - db_heartbeat_period_seconds) > 30`+
				` and on (%[1]s) (%[2]s and on (cluster) (%[2]s and on (%[1]s) db_active_probe_success{probe="write"} == 1))`, byInstance,
				clusterInfo),
			"{{ $labels.instance }} is {{ $value | humanizeDuration }} behind its primary",
			"Replication lag exceeds 30 seconds.",
			"If the lag in bytes grows, check the replica's disk, CPU and long queries. Otherwise check its "+
				"connection, the clocks, and whether the primary is idle."),
	}
}
