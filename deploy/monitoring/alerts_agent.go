package monitoring

import (
	"fmt"
	"time"
)

const onNode = "on {{ $labels.node }} ({{ $labels.instance }})"

// statementsLost selects the reasons of db_probe_lost_total that mean an uncounted statement. The other
// reasons mean a missing text, a missing record or an ordinary disconnect.
const statementsLost = `reason=~"connections_full|operations_full|pids_full|unreadable"`

// apiCollectors returns a label matcher, with the given operator, for the collectors that use the API server.
func apiCollectors(operator string) string {
	return "collector" + operator + `"api-server|pods"`
}

// probeAlerts returns the alerts on the statement probe's completeness and overhead.
func probeAlerts() []Rule {
	return []Rule{
		alert("DBProbeEventsLost", warning, 5*time.Minute,
			fmt.Sprintf("%s > 0", rate("db_probe_lost_total", statementsLost, byAgent+", reason", "5m")),
			"The statement probe "+onNode+" loses {{ $value | humanize }} statements per second: "+
				"{{ $labels.reason }}",
			"Some statements are not recorded, so rates and digests are too low.",
			"Look up the reason of db_probe_lost_total in docs/monitoring.md."),
		alert("DBAuditIncomplete", warning, 0,
			auditLosses(),
			"The audit of {{ $labels.instance }} on {{ $labels.node }} missed {{ $value | humanize }} events in 5 minutes",
			"Audited statements or logins are missing from the records. The database's own log may have them.",
			"Check the reason in db_probe_instance_lost_total. For connections_full or pids_full, raise "+
				"`--node-size`. For budget, audit less. For texts, records or sessions, give the agent more CPU. For "+
				"unresolved, reconnect the clients. Otherwise enable tlsText, which leaves gaps while it samples."),
		alert("DBProbeCoverageLow", warning, 10*time.Minute,
			coverage+" < 0.99",
			"The probe sees only {{ $value | humanizePercentage }} of the traffic of {{ $labels.instance }}",
			"The statement probe sees and accounts for less than 99% of the bytes, so rates are lower bounds.",
			"Check for io_uring, splice or sendfile, which are invisible, and for another protocol on the port. For the loss connections_full, raise "+
				"`--node-size`."),
		alert("DBProbeMapNearFull", warning, 5*time.Minute,
			"db_probe_map_entries / db_probe_map_capacity > 0.8",
			"BPF map {{ $labels.map }} "+onNode+" is {{ $value | humanizePercentage }} full",
			"A BPF map is more than 80% full. A full map loses events.",
			"On dashboard Mooring / Agents, check panel \"BPF map usage\". Raise `--node-size` and the agent's memory limit."),
		alert("DBProbeUnsupported", warning, 15*time.Minute,
			`db_probe_mode{mode="off"} == 1`,
			"Statements are not timed "+onNode,
			"The statement probe is off, so the node exports no db_server_ metrics.",
			"Run `kubectl mooring doctor`. The usual causes are `--probe=off`, missing BTF and tracefs, or kernel "+
				"lockdown."),
		alert("DBProbeOverheadHigh", warning, 10*time.Minute,
			overheadCores+" > 0.3",
			"Mooring uses {{ $value | humanize }} CPU cores "+onNode,
			"The agent uses over 0.3 cores. BPF programs count only if kernel.bpf_stats_enabled=1.",
			"On dashboard Mooring / Agents, check panel \"BPF program CPU\". If it dominates, consider `--probe=off`. "+
				"Otherwise raise the slow threshold or export fewer digests."),
	}
}

// agentAlerts returns the alerts on Mooring's own health.
func agentAlerts() []Rule {
	return []Rule{
		alert("MooringFaultStuck", critical, time.Minute, "mooring_fault_stuck > 0",
			"The rollback of {{ $labels.kind }} on {{ $labels.instance }} could not be verified",
			"An injected fault has ended, but the original state has not been restored. The agent keeps retrying.",
			"Find the affected file or qdisc with `kubectl mooring chaos list -A` and in the agent's log. "+
				"Restore it manually, then restart the agent."),
		alert("MooringJournalDamaged", critical, 0, "mooring_journal_damaged > 0",
			"The agent "+onNode+" found a corrupt journal",
			"The agent moved the journal aside. Changes from its previous run may not have been rolled back.",
			"Check whether the disk of /var/lib/mooring is full or failing. Check the node's instances for "+
				"leftover faults with `mooringctl doctor`, `tc qdisc` and cgroup.freeze. Then restart the agent."),
		// The windows span restarts: Kubernetes restarts a stuck agent after one minute, and one that
		// never starts after three.
		alert("MooringAgentStuck", warning, 5*time.Minute,
			either("max_over_time(mooring_snapshot_age_seconds[15m]) > 30", "max_over_time(mooring_snapshot_present[10m]) == 0"),
			"The agent "+onNode+" is or was stuck",
			"The agent served data older than 30 seconds, or keeps restarting.",
			"Find the hanging collector in mooring_collector_duration_seconds and the agent's log. Restart the agent "+
				"if necessary."),
		alert("MooringAgentDown", warning, 5*time.Minute, `up{`+agentJob+`} == 0`,
			"Prometheus cannot scrape the agent "+onNode,
			"Scrapes fail. Databases are unaffected, and faults expire.",
			"Check the agent's pod and log, and that Prometheus can reach port 9750."),
		alert("MooringExporterIncomplete", warning, 10*time.Minute, "mooring_exporter_success == 0",
			"Metric family {{ $labels.family }} is incomplete "+onNode,
			"The agent omits some series of this metric family.",
			"Search the agent's log for \"metric family incomplete\", which is logged once."),
		alert("MooringSourceFailing", warning, 10*time.Minute,
			fmt.Sprintf("mooring_collector_success{%s} == 0", apiCollectors("!~")),
			"Collector {{ $labels.collector }} is failing "+onNode,
			"This collector keeps failing, so its metrics are stale or missing.",
			"Run `mooringctl status` on the node to see the error."),
		alert("MooringAPIServerUnreachable", warning, 10*time.Minute,
			// Fire one alert for all nodes instead of one for each.
			fmt.Sprintf("count by (collector) (mooring_collector_success{%s} == 0)", apiCollectors("=~")),
			"{{ $value }} agents cannot use the API server: {{ $labels.collector }}",
			"Agents cannot reach the API server or list their pods. Databases are unaffected, and faults expire.",
			"If all nodes are affected, check the API server and the agents' ClusterRole, otherwise the nodes' "+
				"network."),
		alert("MooringEventBug", warning, 0,
			fmt.Sprintf("sum by (%s) (increase(mooring_event_bugs_total[15m])) > 0", byAgent),
			"The agent "+onNode+" hit a bug while reading kernel events",
			"The agent could not process a text, record or session. Statement counts are unaffected.",
			"Report the stack trace in the agent's log. `--probe=off` is a workaround."),
		alert("MooringAgentResizeFailed", warning, 0,
			fmt.Sprintf(`sum by (%s) (increase(mooring_resizes_total{phase="Failed"}[1h])) > 0`, byAgent),
			"A resize "+onNode+" failed",
			"A resize with mooringctl failed. The instance may have neither size.",
			"Find the instance in the agent's log, and resize it again."),
		alert("MooringRecordsLost", warning, 0,
			fmt.Sprintf(`sum by (%s, reason) (increase(mooring_records_lost_total{reason!="subscriber"}[5m])) > 0`, byAgent),
			"The agent "+onNode+" dropped {{ $value | humanize }} records in 5 minutes: {{ $labels.reason }}",
			"Slow statement or audit records were not written.",
			"For the reason limited, find the instance in mooring_records_limited_total and audit less. For untaken, "+
				"configure an output. Otherwise check the output's speed and free space."),
		alert("MooringControllerDown", warning, 5*time.Minute, "absent(mooring_controller_leader == 1)",
			"No controller is the leader",
			"No new placements, resizes or experiments start, and the kill switch has no effect. Applied "+
				"policies remain active. Faults that need a controller have expired.",
			"Check `kubectl -n mooring-system get pods,lease` and the controllers' logs."),
	}
}

// auditLosses is by instance. An instance's series starts with its first loss, which increase does not see. The node's
// total confirms that a new series is a new loss, and stands in for instances that are gone.
func auditLosses() string {
	const own = `db_probe_instance_lost_total{reason="audit"}`
	node := fmt.Sprintf(`sum by (%s) (increase(db_probe_lost_total{reason="audit"}[5m])) > 0`, byAgent)
	return fmt.Sprintf("sum by (%[1]s) (((%[2]s unless %[2]s offset 5m) and on (node) %[3]s) or increase(%[2]s[5m])) > 0 "+
		"or on (node) %[3]s", byInstance, own, node)
}
