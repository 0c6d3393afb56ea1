package monitoring

// clusterPage compares the roles, replication lag and latency of a cluster's members.
func clusterPage() Dashboard {
	probes := "Requires active probes (spec.probe in the DatabasePolicy)."
	each := func(metric string) Query { return q(members(metric), "{{instance}}") }
	return Dashboard{
		UID: uidCluster, Title: "Mooring / Cluster", Description: "Compares the members of a database cluster.",
		Variables: []Variable{{Name: "cluster", Label: "Cluster", Metric: clusterInfo, By: "cluster", All: true}},
		Rows: []Row{
			{"Overview", []Panel{
				stat("Members", "short", 4, sum(members(clusterInfo))),
				stat("Primaries", "short", 4, sum(members(primary)),
					exactlyOne()...).about("Galera and Redis Cluster normally have several primaries. " + probes),
				stat("Worst replication lag", "s", 4, "max("+members("db_replication_lag_seconds")+")",
					lowerIsBetter(10, 30)...).about(probes),
				stat("Operations/s", "ops", 4, sum(members(rate1m+braces(atDataNodes)))),
				stat("Load", "short", 4,
					sum(members(load5m+braces(atDataNodes)))).about("Average number of statements in progress (average active sessions)."),
				stat("Worst p99", "s", 4, "max("+members(p99)+")", lowerIsBetter(0.1, 1)...),
			}},
			{"Members", []Panel{
				table("Members", 24,
					column(tableLabels(members(rate1m)), "Operations/s", "ops"),
					column(tableLabels(members(load5m)), "Load", "short"),
					column(tableLabels(members(p50)), "p50", "s"),
					column(tableLabels(members(p99)), "p99", "s", lowerIsBetter(0.1, 1)...),
					column(tableLabels(members(knownErrorRatio(""))), "Errors", "percentunit", lowerIsBetter(0.01, 0.05)...),
					unreadColumn(members(unreadShare("", bySystem, recorded))),
					column(tableLabels(members(blockedShare)), "Client wait", "percentunit", lowerIsBetter(0.3, 0.5)...),
				).orUnknown().linked(toInstance()).about(aboutUnread),
			}},
			gatewayRow(),
			{"Roles and replication (active probes)", []Panel{
				lines("Primary", "short", 12, each(primary)).upTo(1).about("1 while the instance reports that it is primary. " + probes),
				lines("Availability", "short", 12, each("db_up")).upTo(1).about(probes),
				lines("Replication lag", "s", 12, each("db_replication_lag_seconds")).limits(lowerIsBetter(10, 30)).about(probes),
				lines("Replication lag in bytes", "bytes", 12, each("db_replication_lag_bytes")).about(probes),
				lines("Heartbeat age", "s", 12, each("db_heartbeat_age_seconds")).limits(lowerIsBetter(10,
					30)).about("Age of the newest heartbeat row on each replica. Requires spec.probe with write: Replicated."),
				lines("Read only", "short", 12, each("db_read_only")).upTo(1).about(probes),
			}},
			{"Workload", []Panel{
				lines("Operations/s", "ops", 12, each(rate1m)).linked(toInstance()),
				lines("Load", "short", 12, each(load5m)).linked(toInstance()),
				lines("p99", "s", 12, each(p99)).linked(toInstance()),
				lines("Error ratio", "percentunit", 12, each(knownErrorRatio(""))).linked(toInstance()).orUnknown().about(aboutUnread),
				lines("Connections", "short", 12, each("db_server_connections")).linked(toInstance()),
				lines("CPU usage", "short", 12, each(rate("mooring_instance_cpu_usage_seconds_total", "", byInstance,
					window))).linked(toInstance()).about("In CPU cores."),
				lines("Outgoing replication traffic", "Bps", 12,
					each(rate("db_server_stream_bytes_total", `direction="out"`, byInstance, window))).linked(toInstance()).
					about("Bytes sent to replicas and subscribers."),
				lines("Memory in use", "bytes", 12, each("mooring_instance_memory_in_use_bytes")).linked(toInstance()),
			}},
		},
	}
}
