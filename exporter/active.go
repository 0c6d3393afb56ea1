package exporter

import (
	"cmp"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// active exports the results of the opt-in active probes.
func active() family {
	var (
		up = gauge("db_up",
			"1 if the server answered the latest active probe, otherwise 0. Present only if the policy enables probes. While login is impossible, the value comes from a connection without login, and is absent for MySQL-protocol engines.",
			instanceLabels()...)
		role = gauge("db_role",
			"Always 1. The role that the server reports: primary, replica or unknown. Absent while the server does not answer.",
			instanceLabels("role")...)
		readOnly = gauge("db_read_only",
			"1 if the server is read-only. Absent if the server does not answer or does not report it.",
			instanceLabels()...)
		lag = gauge("db_replication_lag_seconds",
			"Replication lag as the engine reports it. PostgreSQL: age of the last replayed transaction, 0 if fully replayed. MySQL: Seconds_Behind_Source. Redis: time without a link. OceanBase: age of the newest log entry. Absent if not reported.",
			instanceLabels()...)
		lagBytes = gauge("db_replication_lag_bytes",
			"Bytes of the replication stream that a replica knows of but has not applied. On a Redis primary, the lag of its slowest replica. Absent if not reported.",
			instanceLabels()...)
		replicating = gauge("db_replication_running",
			"1 if the replica receives and applies changes. 0 if replication has stopped or the member has left its group; the lag is then unknown. MySQL-compatible engines only.",
			instanceLabels()...)
		heartbeat = gauge("db_heartbeat_age_seconds",
			"Age of the newest heartbeat row on the replica, by the replica's clock. Requires write probes.",
			instanceLabels()...)
		period = gauge("db_heartbeat_period_seconds",
			"Interval between heartbeat writes. A heartbeat age up to this value is not lag. Present with db_heartbeat_age_seconds.",
			instanceLabels()...)
		took = gauge("db_active_probe_duration_seconds",
			"Duration of the latest completed active probe, successful or not.",
			instanceLabels("probe")...)
		success = gauge("db_active_probe_success",
			"1 if the latest completed active probe of this kind succeeded, otherwise 0. See db_active_probe_failures_total for reasons.",
			instanceLabels("probe")...)
		failures = counter("db_active_probe_failures_total",
			"Failed active probes, by reason: timeout, gone, auth, secret, denied, schema, starting, busy, tls, read_only, protocol or error.",
			instanceLabels("probe", "reason")...)
		stopped = gauge("db_active_probe_stopped",
			"1 if the probe has stopped logging in. After a rejected login it waits for the Secret to change. If the account is locked, it retries once an hour.",
			instanceLabels()...)
	)
	return family{
		name:    "active",
		metrics: []*metric{up, role, readOnly, lag, lagBytes, replicating, heartbeat, period, took, success, failures, stopped},
		collect: func(s *scrape) {
			for i := range s.snap.Instances {
				in := &s.snap.Instances[i]
				a := in.Active
				if a == nil {
					continue
				}

				labels := labelValues(&in.Instance)
				if a.Up != nil {
					s.set(up, boolean(*a.Up), labels...)
					if *a.Up {
						s.set(role, 1, labelValues(&in.Instance, cmp.Or(a.Role, "unknown"))...)
					}
				}
				if a.ReadOnly != nil {
					s.set(readOnly, boolean(*a.ReadOnly), labels...)
				}

				if a.Lag != nil {
					s.set(lag, a.Lag.Seconds(), labels...)
				}
				if a.LagBytes != nil {
					s.set(lagBytes, float64(*a.LagBytes), labels...)
				}
				if a.Replicating != nil {
					s.set(replicating, boolean(*a.Replicating), labels...)
				}

				if a.HeartbeatAge != nil {
					s.set(heartbeat, a.HeartbeatAge.Seconds(), labels...)
					s.set(period, a.HeartbeatPeriod.Seconds(), labels...)
				}

				s.set(stopped, boolean(a.Stopped != ""), labels...)
				for _, p := range a.Probes {
					s.set(success, boolean(p.Err == ""), labelValues(&in.Instance, p.Kind)...)
					collectActiveProbe(s, took, failures, in, p)
				}
			}
		},
	}
}

// collectActiveProbe adds the duration and failure series of one kind of probe.
func collectActiveProbe(s *scrape, took, failures *metric, in *state.InstanceStatus, p state.ActiveProbe) {
	s.set(took, p.Took.Seconds(), labelValues(&in.Instance, p.Kind)...)
	for reason, n := range p.Failures {
		s.set(failures, float64(n), labelValues(&in.Instance, p.Kind, reason)...)
	}
}
