package monitoring

import (
	"cmp"
	"fmt"
	"slices"
)

func sortBySeries(input []any) {
	slices.SortFunc(input, func(a, b any) int {
		return cmp.Compare(a.(map[string]any)["series"].(string), b.(map[string]any)["series"].(string))
	})
}

// statements makes n statements a minute until minute m and after it: fast ones
// end within 5 ms, the others within 250 ms.
func statements(m int, fastBefore, slowBefore, fastAfter, slowAfter float64) series {
	all := turning(fastBefore+slowBefore, m, fastAfter+slowAfter)
	fast := turning(fastBefore, m, fastAfter)
	return histogram(operations, and(sys, `db_operation_name="select",error_type=""`),
		turning(0.003*fastBefore+0.2*slowBefore, m, 0.003*fastAfter+0.2*slowAfter),
		map[string]string{"0.005": fast, "0.1": fast, "0.25": all, "+Inf": all})
}

// slow makes so many of an operation a minute from minute m on, each of 200 ms.
func slow(operation string, m int, each float64) series {
	n := turning(0, m, each)
	return histogram(operations, and(sys, `error_type=""`, fmt.Sprintf("db_operation_name=%q", operation)), turning(0, m, each*0.2),
		map[string]string{"0.005": steady(0), "0.1": steady(0), "0.25": n, "+Inf": n})
}

func failures(each float64) series {
	n := growing(each)
	return histogram(operations, and(sys, `db_operation_name="select",error_type="error"`), growing(each*0.003),
		map[string]string{"0.005": n, "0.1": n, "0.25": n, "+Inf": n})
}

func fsyncs(perMinuteFast, perMinuteSlow float64) series {
	all := growing(perMinuteFast + perMinuteSlow)
	return histogram(fsyncHistogram, id, growing(1), map[string]string{"0.01": growing(perMinuteFast), "0.05": all, "+Inf": all})
}

func of(metric string, labels string, values string) series {
	return series{line(metric, labels): values}
}

// mark ends a series, as it does when a label changes.
const mark = "stale"

func alertCases() []alertCase {
	return slices.Concat(statementCases(), resourceCases(), replicationCases(), shardCases(), probeCases(), agentCases(), controllerCases(),
		routingCases())
}

func statementCases() []alertCase {
	blocked := func(operation string, each float64) series {
		return of("db_server_response_blocked_seconds_total", and(sys, fmt.Sprintf("db_operation_name=%q", operation)), growing(each))
	}
	busy := statements(30, 600, 0, 600, 0)
	return []alertCase{
		// Slow for twenty minutes after three fast hours; slow by nature.
		{"DBLatencyHigh", 200, statements(180, 600, 0, 0, 600), statements(180, 0, 600, 0, 600)},
		// A dump has begun.
		{"DBLatencyHigh", 200, statements(180, 600, 0, 0, 600), join(busy, slow("copy", 180, 60))},
		// A report now and then is slow.
		{"DBLatencyHigh", 200, statements(180, 600, 0, 0, 600), statements(180, 6, 0, 0, 6)},
		{"DBErrorRatioHigh", 30, join(busy, failures(60)), join(busy, failures(20))},
		// A tenth is slow for an hour and on; it was, and is over.
		{"DBLatencyBurnRateFast", 200, statements(100, 600, 0, 540, 60), statements(180, 0, 600, 600, 0)},
		{"DBLatencyBurnRateSlow", 400, statements(100, 600, 0, 590, 10), statements(200, 600, 0, 598, 2)},
		// One slow statement in an hour in which there were few is nobody's night; nor are slow logins, and
		// what takes as long as there is data; nor a dump by SELECT of a quiet database.
		{"DBLatencyBurnRateFast", 200, statements(100, 600, 0, 540, 60), statements(180, 0.5, 0, 0.5, 0.02)},
		{"DBLatencyBurnRateFast", 200, statements(100, 600, 0, 540, 60), slow("auth", 0, 600)},
		{"DBLatencyBurnRateFast", 200, statements(100, 600, 0, 540, 60),
			join(busy, slow("copy", 0, 60), slow("ddl", 0, 60), slow("admin", 0, 60), slow("fetch", 0, 60))},
		{"DBLatencyBurnRateFast", 203, statements(195, 42, 0, 0, 42), statements(195, 42, 0, 42, 8)},
		{
			"DBLongTransaction", 5, of("db_server_transaction_open_age_seconds", sys, "0+70x10"),
			of("db_server_transaction_open_age_seconds", sys, "0+50x10"),
		},
		// Nothing more is answered while clients wait; the same, and they have stopped asking.
		{"DBNoTraffic", 50, join(statements(30, 600, 0, 0, 0), of("db_server_requests_in_flight", sys, steady(5))),
			join(statements(30, 600, 0, 0, 0), of("db_server_requests_in_flight", sys, steady(0)),
				of("db_server_connections", sys, steady(5)))},
		// Probes are still answered; so they are where little else was asked before.
		{"DBNoTraffic", 50, join(statements(30, 6000, 0, 30, 0), of("db_server_requests_in_flight", sys, steady(5))),
			join(statements(30, 120, 0, 30, 0), of("db_server_requests_in_flight", sys, steady(5)))},
		// One report, alone at night.
		{"DBNoTraffic", 50, join(statements(30, 600, 0, 0, 0), of("db_server_requests_in_flight", sys, steady(2))),
			join(statements(30, 600, 0, 0, 0), of("db_server_requests_in_flight", sys, steady(1)))},
		{"DBLoginFailures", 20, of("db_server_logins_total", and(sys, `result="failed"`), growing(10)),
			join(of("db_server_logins_total", and(sys, `result="failed"`), growing(1)),
				of("db_server_logins_total", and(sys, `result="ok"`), growing(100)))},
		{"DBSlowQueryBurst", 500, of("db_slow_queries_total", sys, turning(1, 480, 120)), of("db_slow_queries_total", sys, growing(120))},
		// It came to this node an hour ago, and was always like that.
		{
			"DBSlowQueryBurst", 500, of("db_slow_queries_total", sys, turning(1, 480, 120)),
			of("db_slow_queries_total", sys, "_x440 0+120x100"),
		},
		{
			"DBResponseBlocked", 30, join(statements(30, 0, 600, 0, 600), blocked("select", 100)),
			join(statements(30, 0, 600, 0, 600), blocked("select", 30)),
		},
		// A dump that is compressed on its way.
		{"DBResponseBlocked", 30, join(statements(30, 0, 600, 0, 600), blocked("select", 100)),
			join(busy, blocked("select", 0.1), slow("copy", 0, 300), blocked("copy", 50))},
	}
}

func resourceCases() []alertCase {
	dir := and(id, `directory="data"`)
	space := func(available, size string) series {
		return join(of("mooring_instance_directory_available_bytes", dir, available),
			of("mooring_instance_directory_size_bytes", dir, size))
	}
	filling := func(available, fullIn string) series {
		return join(space(available, steady(10000)), of("mooring_instance_directory_full_in_seconds", dir, fullIn))
	}
	throttled := func(seconds float64) series {
		return join(of("mooring_instance_cpu_usage_seconds_total", id, growing(60)),
			of("mooring_instance_cpu_throttled_seconds_total", id, growing(seconds)))
	}
	threshold := func(resource string, share float64) series {
		return of("mooring_instance_alert_threshold_ratio", and(id, `resource="`+resource+`"`), steady(share))
	}
	cpu := join(throttled(0), of("mooring_instance_cpu_limit_cores", id, steady(2)))
	memory := join(of("mooring_instance_memory_in_use_bytes", id, steady(85)), of("mooring_instance_memory_limit_bytes", id, steady(100)))
	connections := of("mooring_instance_connections_used_ratio", id, steady(0.75))
	local := func(version string, share float64) series {
		return join(of("mooring_instance_numa_local_ratio", id, steady(share)),
			of("mooring_instance_info", and(id, `cgroup_version="`+version+`"`), steady(1)))
	}
	return []alertCase{
		{"DBFsyncSlow", 30, fsyncs(500, 100), fsyncs(600, 1)},
		// A disk that hardly answers; a checkpoint of an idle database.
		{"DBFsyncSlow", 30, join(fsyncs(0, 20), of(fsyncHistogram+"_sum", id, growing(40))), fsyncs(0, 20)},
		// 1000 of 10000, less by 1 a minute: over in 16 hours; with less by 0.1 in a week.
		{"DBDiskSpace", 400, filling("1400-1x600", "84000-60x600"), filling("1040-0.1x600", "624000-60x600")},
		{"DBDiskSpace", 480, filling("1400-1x600", "84000-60x600"), space("6000x360 3500x340", steady(10000))},
		{"DBDiskNearlyFull", 30, space(steady(400), steady(10000)), space(steady(600), steady(10000))},
		// cAdvisor's series of the same names are another job's.
		{"DBThrottled", 60, throttled(7), throttled(6)},
		{"DBThrottled", 60, join(throttled(30), threshold("throttled", 0.3)), join(throttled(20), threshold("throttled", 0.3))},
		{"DBUsageHigh", 30, join(cpu, threshold("cpu", 0.4)), join(cpu, threshold("cpu", 0.6), threshold("memory", 0.1))},
		{"DBUsageHigh", 30, join(memory, threshold("memory", 0.8)), memory},
		{"DBUsageHigh", 30, join(connections, threshold("connections", 0.7)), join(connections, threshold("connections", 0.8))},
		{
			"DBOOMKilled", 30, of("mooring_instance_oom_kills_total", id, "0x25 1x100"),
			of("mooring_instance_oom_kills_total", id, "0x5 1x100"),
		},
		// The container ended by it: its own count begins at 0 again.
		{"DBOOMKilled", 30,
			join(of("mooring_instance_oom_kills_total", id, steady(0)), of("mooring_instance_pod_oom_kills_total", id, "0x25 1x100")),
			join(of("mooring_instance_oom_kills_total", id, steady(0)), of("mooring_instance_pod_oom_kills_total", id, "0x5 1x100"))},
		{"DBNoisyNeighbor", 10, of("mooring_instance_noisy_neighbor", id+`,resource="disk",action="reported"`, steady(1)),
			of("mooring_instance_noisy_neighbor", id+`,resource="disk",action="capped"`, steady(1))},
		// One that is placed after twenty minutes took long, since it is large.
		{
			"DBNotPlaced", 40, of("mooring_instance_placement_error", id, steady(1)),
			of("mooring_instance_placement_error", id, "1x20 0x100"),
		},
		{"DBMemoryRemote", 40, local("2", 0.7), local("2", 0.9)},
		{"DBMemoryRemote", 40, local("2", 0), local("1", 0.7)},
	}
}

func replicationCases() []alertCase {
	role := func(instance, role, values string) series {
		return of("db_role",
			fmt.Sprintf(`namespace="db",node="n1",pod=%q,container="pg",instance=%q,role=%q`, instance, instance, role), values)
	}
	info := func(instance, cluster string) series {
		return of("mooring_instance_info",
			fmt.Sprintf(`namespace="db",node="n1",pod=%q,container="pg",instance=%q,cluster=%q`, instance, instance, cluster), steady(1))
	}
	written := func(success float64) series {
		return of("db_active_probe_success", and(id, `probe="write"`), steady(success))
	}
	// beats is a primary whose agent writes the heartbeat, or does not.
	beats := func(success float64) series {
		return join(info("a", "shop"),
			of("db_active_probe_success", `namespace="db",node="n1",pod="a",container="pg",instance="a",probe="write"`, steady(success)),
			of("mooring_instance_info", and(id, `cluster="shop"`), steady(1)))
	}
	loads := join(of("db_up", id, "1x5 0x40"), of("mooring_instance_info", and(id, `cluster="shop"`), steady(1)),
		of("db_active_probe_failures_total", and(id, `probe="read",reason="starting"`), "_x5 1+2x40"))
	ended := join(of("mooring_declared_instance_found", id, "1x5 0x40"),
		of("mooring_instance_info", and(id, `cluster="shop"`), "1x5 "+mark))
	const (
		service   = `instance="/system.slice/redis.service",node="n1",source="standalone"`
		container = `instance="/system.slice/docker-1f.scope",node="n1",source="standalone"`
	)
	behind := join(of("db_replication_lag_seconds", id, steady(0)), of("db_heartbeat_age_seconds", id, steady(60)),
		of("db_heartbeat_period_seconds", id, steady(10)))
	return []alertCase{
		{"DBDown", 10, of("db_up", id, "1x3 0x20"), of("db_up", id, "1x8 0x20")},
		// A server that ended: its series do too, but a policy declares it.
		{"DBDown", 10,
			join(of("db_up", id, "1 1 1 "+mark), of("mooring_declared_instance_found", id, "1x3 0x20")),
			join(of("db_up", id, "1 1 1 "+mark), of("mooring_declared_instance_found", id, "1x8 0x20"))},
		// One that never served is being set up, and half an hour is too long for it.
		{"DBDown", 80,
			of("mooring_declared_instance_found", id, "1x40 0x80"),
			of("mooring_declared_instance_found", id, "0x120")},
		// A new member that listens, and says that it is not ready yet.
		{"DBDown", 10, of("db_up", id, "0 0 1 0x20"), of("db_up", id, "0x120")},
		// A Redis that loads its data says so. It is the only one, or one of a cluster that has its primary.
		{
			"DBDown", 20, join(loads, info("a", "shop"), role("a", "replica", steady(1))),
			join(loads, info("a", "shop"), role("a", "primary", steady(1))),
		},
		// It recovers for longer, before it opens its port; its cluster has a primary, or none any more.
		{"DBDown", 20,
			join(ended, role("a", "primary", "1x5 "+mark), info("a", "shop")),
			join(ended, role("a", "primary", steady(1)), info("a", "shop"))},
		// A service of a machine without Kubernetes ended; a container, whose next one has another name, and a
		// service whose agent was restarted and has not looked yet.
		{"DBDown", 55,
			join(of("mooring_instance_info", service, "1x45 "+mark), of("mooring_snapshot_present", self, steady(1))),
			join(of("mooring_instance_info", container, "1x45 "+mark), of("mooring_instance_info", service, "1x45 "+mark),
				of("mooring_snapshot_present", self, "1x45 0x20"))},
		// One that had that name for a moment only, while the other server of its service was restarted.
		{"DBDown", 55,
			join(of("mooring_instance_info", service, "1x45 "+mark), of("mooring_snapshot_present", self, steady(1))),
			join(of("mooring_instance_info", service, "_x40 1x5 "+mark), of("mooring_snapshot_present", self, steady(1)))},
		{"DBNotServing", 40, of("mooring_declared_instance_found", id, "0x120"), of("mooring_declared_instance_found", id, "0x25 1x120")},
		{"DBNotServing", 40, of("db_up", id, "0x120"), of("db_up", id, "0x25 1x120")},
		{"DBRoleFlapping", 12,
			join(role("a", "primary", "1 1 1 "+mark+" _ 1 1 "+mark+" _ 1 1 1 1 1"), role("a", "replica", "_ _ _ 1 1 "+mark+" _ 1 1 "+mark)),
			join(role("a", "primary", "1 1 1 "+mark), role("a", "replica", "_ _ _ 1x20"))},
		{"DBTwoPrimaries", 10,
			join(role("a", "primary", steady(1)), role("b", "primary", steady(1)), info("a", "shop"), info("b", "shop")),
			// One primary each of two clusters, and two that no policy declares.
			join(role("a", "primary", steady(1)), role("b", "primary", steady(1)), info("a", "shop"), info("b", "stock"),
				role("c", "primary", steady(1)), role("d", "primary", steady(1)), info("c", ""), info("d", ""),
				role("e", "replica", steady(1)), info("e", "shop"))},
		// All three were promoted at once; all take writes every day, and one has been restarting for a while.
		{"DBTwoPrimaries", 70,
			join(role("a", "primary", steady(1)), role("b", "replica", "1x60 "+mark), role("c", "replica", "1x60 "+mark),
				role("b", "primary", "_x62 1x60"), role("c", "primary", "_x62 1x60"), info("a", "shop"), info("b", "shop"),
				info("c", "shop")),
			join(role("a", "primary", steady(1)), role("b", "primary", steady(1)), role("c", "primary", "1x60 "+mark),
				info("a", "shop"), info("b", "shop"), info("c", "shop"))},
		{"DBWriteProbeFailing", 15, written(0), join(written(0), of("db_read_only", id, steady(1)))},
		{"DBWriteProbeFailing", 15, written(0), join(written(1), of("db_read_only", id, steady(0)))},
		{"DBProbeLoginStopped", 5, of("db_active_probe_stopped", id, steady(1)), of("db_active_probe_stopped", id, steady(0))},
		// Its primary was restarted, and it has not tried again yet.
		{"DBReplicationStopped", 6, of("db_replication_running", id, steady(0)), of("db_replication_running", id, "1x1 0x4 1x20")},
		{"DBReplicationLag", 20, of("db_replication_lag_seconds", id, steady(60)),
			join(of("db_replication_lag_seconds", id, "60x4 1x100"), of("db_heartbeat_age_seconds", id, steady(11)),
				of("db_heartbeat_period_seconds", id, steady(10)))},
		// A replica that has lost its primary says 0; and a heartbeat once in an hour.
		{"DBReplicationLag", 20,
			join(beats(1), behind),
			join(beats(1), of("db_replication_lag_seconds", id, steady(0)), of("db_heartbeat_age_seconds", id, steady(3000)),
				of("db_heartbeat_period_seconds", id, steady(3600)))},
		// The agent beside the primary is away: its replicas are not behind.
		{"DBReplicationLag", 20, join(beats(1), behind), join(beats(0), behind)},
	}
}

func probeCases() []alertCase {
	lost := func(reason string) series {
		return of("db_probe_lost_total", and(self, `reason="`+reason+`"`), growing(5))
	}
	seen := func(bytes string) series {
		return join(of("db_probe_seen_bytes_total", id, bytes), of("db_probe_socket_bytes_total", id, growing(1000)))
	}
	fill := func(n float64) series {
		return join(of("db_probe_map_entries", and(self, `map="connections"`), steady(n)),
			of("db_probe_map_capacity", and(self, `map="connections"`), steady(1000)))
	}
	cores := func(agent, programs float64) series {
		return join(of("process_cpu_seconds_total", self, growing(agent*60)),
			of("db_probe_program_run_seconds_total", and(self, `program="recv"`), growing(programs*60)))
	}
	return []alertCase{
		// A text that was not read costs no statement.
		{"DBProbeEventsLost", 20, lost("connections_full"), lost("texts")},
		{"DBAuditIncomplete", 10, lost("audit"), lost("budget")},
		// Whatever it was before.
		{"DBProbeCoverageLow", 60, seen(turning(1000, 30, 950)), seen(turning(500, 30, 1000))},
		{"DBProbeMapNearFull", 20, fill(900), fill(700)},
		{
			"DBProbeUnsupported", 20, of("db_probe_mode", and(self, `mode="off"`), steady(1)),
			of("db_probe_mode", and(self, `mode="tracepoint"`), steady(1)),
		},
		// Neither alone is too much.
		{"DBProbeOverheadHigh", 30, cores(0.2, 0.2), cores(0.2, 0.05)},
	}
}

func agentCases() []alertCase {
	fault := and(id, `kind="freeze"`)
	leader := func(instance string, leads float64) series {
		return of("mooring_controller_leader", `job="mooring-controller",instance="`+instance+`"`, steady(leads))
	}
	return []alertCase{
		{"MooringFaultStuck", 5, of("mooring_fault_stuck", fault, steady(1)), of("mooring_fault_stuck", fault, steady(0))},
		{"MooringJournalDamaged", 5, of("mooring_journal_damaged", self, steady(1)), of("mooring_journal_damaged", self, steady(0))},
		// Kubernetes has restarted it meanwhile.
		{
			"MooringAgentStuck", 10, of("mooring_snapshot_age_seconds", self, "1 1 31 "+mark+" 1x20"),
			of("mooring_snapshot_age_seconds", self, "1 29 1 29 1 29 1 29 1 29 1 29"),
		},
		// It never gets as far as a first turn; it took three minutes for it.
		{"MooringAgentStuck", 10, of("mooring_snapshot_present", self, steady(0)), of("mooring_snapshot_present", self, "0x3 1x20")},
		{"MooringAgentDown", 10, of("up", self, steady(0)), of("up", self, "0x4 1x20")},
		{"MooringExporterIncomplete", 20, of("mooring_exporter_success", and(self, `family="statements"`), steady(0)),
			of("mooring_exporter_success", and(self, `family="statements"`), "0x5 1x20")},
		{"MooringSourceFailing", 20, of("mooring_collector_success", and(self, `collector="records"`), steady(0)),
			of("mooring_collector_success", and(self, `collector="records"`), "0x5 1x20")},
		{"MooringSourceFailing", 20, of("mooring_collector_success", and(self, `collector="statements"`), steady(0)),
			of("mooring_collector_success", and(self, `collector="api-server"`), steady(0))},
		// It is one alert, whichever number of nodes: promtool counts it.
		{"MooringAPIServerUnreachable", 20,
			join(of("mooring_collector_success", and(self, `collector="api-server"`), steady(0)),
				of("mooring_collector_success", `collector="api-server",instance="10.0.0.2:9750",job="mooring-agent",node="n2"`,
					steady(0))),
			of("mooring_collector_success", and(self, `collector="records"`), steady(0))},
		{"MooringEventBug", 30, of("mooring_event_bugs_total", self, "0x20 1x20"), of("mooring_event_bugs_total", self, "0x5 1x40")},
		{
			"MooringAgentResizeFailed", 30, of("mooring_resizes_total", and(self, `phase="Failed"`), "0x20 1x20"),
			of("mooring_resizes_total", and(self, `phase="RolledBack"`), "0x20 1x20"),
		},
		{"MooringRecordsLost", 10, of("mooring_records_lost_total", and(self, `reason="sink_failed"`), growing(1)),
			of("mooring_records_lost_total", and(self, `reason="subscriber"`), growing(1))},
		// Both are up and wait for one another; the second one leads.
		{"MooringControllerDown", 10, join(leader("c", 0), leader("d", 0)), join(leader("c", 0), leader("d", 1))},
		{"MooringControllerDown", 10, series{line("up", `job="mooring-controller",instance="c"`): steady(0)}, leader("c", 1)},
	}
}

func controllerCases() []alertCase {
	dead := func(controller, values string) series {
		return of("mooring_controller_dead_instances", `instance="`+controller+`",namespace="db",policy="shop"`, values)
	}
	blocked := func(obstacle string, suffering bool, values string) series {
		return of("mooring_controller_autoscale_obstacle",
			fmt.Sprintf(`namespace="db",policy="pg",pod="pg-0",resource="cpu",obstacle=%q,suffering="%t"`, obstacle, suffering), values)
	}
	lost := func(controller, values string) series {
		return of("mooring_controller_lost_sizes", `instance="`+controller+`",namespace="db",policy="shop"`, values)
	}
	unconfirmed := func(controller, values string) series {
		return of("mooring_controller_unconfirmed_deaths", `instance="`+controller+`",namespace="db",policy="shop"`, values)
	}
	agents := func(state string, n float64) series {
		return of("mooring_controller_agents", `instance="c",state="`+state+`"`, steady(n))
	}
	epochs := func(c, d float64) series {
		return join(of("mooring_controller_epoch", `instance="c"`, steady(c)), of("mooring_controller_epoch", `instance="d"`, steady(d)))
	}
	heard := func(n1, n2 float64) series {
		return join(of("mooring_agent_highest_epoch", `instance="n1"`, steady(n1)),
			of("mooring_agent_highest_epoch", `instance="n2"`, steady(n2)))
	}
	failed := func(values string) series {
		return of("mooring_controller_resizes", `instance="c",phase="Failed"`, values)
	}
	const day = 24 * 3600 // the clock begins at 0
	expires := func(metric, values string) series { return of(metric, `instance="c",job="j"`, values) }
	return []alertCase{
		// The first to expire counts; one that is due to be renewed, and may be at any moment.
		{"MooringCertificateExpires", 100,
			join(expires("mooring_certificate_expiration_timestamp_seconds", steady(20*day)),
				of("mooring_certificate_expiration_timestamp_seconds", `instance="d",job="j"`, steady(90*day))),
			expires("mooring_certificate_expiration_timestamp_seconds", fmt.Sprintf("%dx60 %dx100", 90*day, 29*day))},
		{"MooringCertificateExpires", 100, expires("mooring_controller_certificate_expiration_timestamp_seconds", steady(20*day)),
			expires("mooring_controller_certificate_expiration_timestamp_seconds", steady(31*day))},
		// Both controllers say so, and it is one alert; one that is starting again.
		{"MooringInstanceDead", 5, join(dead("c", steady(1)), dead("d", steady(1))), dead("c", "0 0 0 0 1x20")},
		// Its node is lost, and one other is left; it was restarted.
		{"MooringInstanceMayBeDead", 20, join(unconfirmed("c", steady(1)), unconfirmed("d", steady(1))), unconfirmed("c", "0x13 1x20")},
		// The reasons take turns while a node is lost.
		{"MooringAgentsUnreachable", 20,
			join(agents("connected", 9), of("mooring_controller_agents", `instance="c",state="AgentStale"`, "1x5 "+mark+" _x5 1x20"),
				of("mooring_controller_agents", `instance="c",state="AgentUnreachable"`, "_x5 1x6 "+mark)),
			agents("connected", 9)},
		// The second controller does not lead; nor does any, and an agent was never asked.
		{"MooringControllerFenced", 10, join(epochs(7, 0), heard(7, 9)), join(epochs(9, 0), heard(9, 0))},
		{"MooringControllerFenced", 10, join(epochs(7, 0), heard(8, 0)), join(epochs(0, 0), heard(9, 9))},
		// It failed ten minutes ago; it did so yesterday, and nobody deleted it.
		{"MooringResizeFailed", 100, failed("1x90 2x60"), failed(steady(1))},
		{"MooringResizeFailed", 100, failed("0x90 1x60"), failed("0x20 1x200")},
		{"MooringCannotGrow", 8, join(blocked("NodeFull", true, "1x3 _x20"), blocked("BackOff", true, "_x4 1x20")),
			join(blocked("OutsideWindow", false, steady(1)), blocked("Expanding", true, steady(1)))},
		// Both controllers say so; one whose template has followed meanwhile.
		{"MooringSizeLost", 20, join(lost("c", steady(1)), lost("d", steady(1))), lost("c", "1x9 _x20")},
	}
}

func recordCases() []recordCase {
	half := statements(30, 300, 300, 300, 300) // ten a second, half of them slow; 1.015 s a second
	byDigest := func(seconds, calls float64) series {
		labels := and(sys, `digest="00000000000000aa"`)
		return series{line(digests+"_sum", labels): growing(seconds), line(digests+"_count", labels): growing(calls)}
	}
	cases := []recordCase{
		{
			clusterInfo, and(`cluster="db/shop"`, id), 5,
			of("mooring_instance_info", and(id, `cluster="shop",role="primary"`), steady(1)), 1000,
		},
		{clusterInfo, `cluster="-",instance="/a.service"`, 5, of("mooring_instance_info", `instance="/a.service"`, steady(1)), 1000},
		{
			routingInfo, `namespace="db",pod="pg-0",policy="db/pg",db_cluster="db/shop",grade="Core"`, 10,
			routed("db/shop", "Core", "1 stale"), 1000,
		},
		{rate1m, sys, 20, half, 10000},
		{errorRatio, sys, 20, join(half, failures(200)), 250},
		{load5m, sys, 20, of(serverLoadSeconds, and(sys, `wait_class="cpu"`), growing(60.9)), 1015},
		{p50, sys, 20, half, 5},
		{p95, sys, 20, half, 235},
		{p99, sys, 20, half, 247},
		{p99Week, sys, 30, half, 247},
		{ttfbShare, sys, 20, join(half, of(firstByte+"_sum", and(sys, `db_operation_name="select"`), growing(30.45))), 500},
		{blockedShare, sys, 20, join(half, of("db_server_response_blocked_seconds_total", sys, growing(15.225))), 250},
		{digestLoad, and(sys, `digest="00000000000000aa"`), 20, byDigest(120, 60), 2000},
		{fsyncP99, id, 20, fsyncs(0, 600), 50},
		{blockP99, and(id, `operation="write"`), 20, histogram(blockHistogram, and(id, `operation="write"`), growing(1),
			map[string]string{"0.01": growing(0), "0.05": growing(600), "+Inf": growing(600)}), 50},
		{
			coverage, id, 60,
			join(of("db_probe_seen_bytes_total", id, turning(500, 30, 950)), of("db_probe_socket_bytes_total", id, growing(1000))), 950,
		},
		{coverage, id, 60, join(of("db_probe_seen_bytes_total", id, growing(1e5)), of("db_probe_socket_bytes_total", id, growing(1e5)),
			of("db_probe_unaccounted_bytes_total", id, growing(25000)), of("db_probe_audited_bytes_total", id, growing(1e5))), 750},
		{
			coverage, id, 60,
			join(of("db_probe_unaccounted_bytes_total", id, growing(60)), of("db_probe_audited_bytes_total", id, growing(60))), 1000,
		},
		{primary, id, 20, of("db_role", and(id, `role="primary"`), steady(1)), 1000},
		{
			primaries, `cluster="db/shop"`, 20, join(of("db_role", and(id, `role="primary"`), steady(1)),
				of("mooring_instance_info", and(id, `cluster="shop"`), steady(1))), 1000,
		},
		{overheadCores, `instance="10.0.0.1:9750",node="n1"`, 20, join(of("process_cpu_seconds_total", self, growing(6)),
			of("db_probe_program_run_seconds_total", and(self, `program="recv"`), growing(3))), 150},
		{overheadCores, `instance="10.0.0.1:9750",node="n1"`, 20, of("process_cpu_seconds_total", self, growing(6)), 100},
	}
	for _, w := range sloWindows() {
		cases = append(cases, recordCase{sloRatio(w), sys, 20, half, 500})
	}
	return cases
}
