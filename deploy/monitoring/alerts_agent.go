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
			"For 5 minutes the probe has been unable to record some statements. Rates and digests are too low by "+
				"that amount. The latencies of recorded statements are correct.",
			"On dashboard Mooring / Agents, check panel \"Lost by reason\" and panel \"BPF map usage\". A full "+
				"map means that the node has more connections or processes than the probe can track. For the reason "+
				"unreadable, run `mooringctl doctor` on the node. docs/monitoring.md explains each reason."),
		alert("DBAuditIncomplete", warning, 0,
			fmt.Sprintf(`sum by (%s) (increase(db_probe_lost_total{reason="audit"}[5m])) > 0`, byAgent),
			"The audit "+onNode+" missed {{ $value | humanize }} events in 5 minutes",
			"Some audited statements, texts or logins did not reach the agent. They ran normally but are missing "+
				"from the records.",
			"Note the time, because the database's own log may have the missing events. Then find the instance and "+
				"the reason in db_probe_instance_lost_total. For connections_full or pids_full, raise `--node-size`. "+
				"For budget, the instance exceeds its rate of new texts: "+
				"audit less, starting with reads. For texts, records or sessions, give the agent more CPU. For "+
				"unresolved, clients use statements that were prepared while no agent ran or that found no room, "+
				"until they reconnect. "+
				"Otherwise clients probably use TLS: enable tlsText, or look for records of kind gap if it is sampled."),
		alert("DBProbeCoverageLow", warning, 10*time.Minute,
			coverage+" < 0.99",
			"The probe sees only {{ $value | humanizePercentage }} of the traffic of {{ $labels.instance }}",
			"For 10 minutes the probe has seen less than 99% of the bytes on the instance's connections.",
			"Check whether the server uses io_uring, splice or sendfile, which the probe cannot see. Treat the "+
				"instance's rates as lower bounds. If db_probe_instance_lost_total shows connections_full, raise "+
				"`--node-size`."),
		alert("DBProbeMapNearFull", warning, 5*time.Minute,
			"db_probe_map_entries / db_probe_map_capacity > 0.8",
			"BPF map {{ $labels.map }} "+onNode+" is {{ $value | humanizePercentage }} full",
			"A BPF map of the statement probe is more than 80% full. When it is full, the probe loses events.",
			"On dashboard Mooring / Agents, see which map is growing in panel \"BPF map usage\". Then raise "+
				"`--node-size` and the agent's memory limit (see docs/installation.md)."),
		alert("DBProbeUnsupported", warning, 15*time.Minute,
			`db_probe_mode{mode="off"} == 1`,
			"Statements are not timed "+onNode,
			"The probe is disabled, or the kernel supports neither fentry nor tracepoint mode. The node exports "+
				"no db_server_ metrics.",
			"Check whether the agent runs with `--probe=off`. Otherwise run `mooringctl doctor` on the node to "+
				"see why each mode failed. The usual causes are missing BTF and tracefs, or kernel lockdown."),
		alert("DBProbeOverheadHigh", warning, 10*time.Minute,
			overheadCores+" > 0.3",
			"Mooring uses {{ $value | humanize }} CPU cores "+onNode,
			"For 10 minutes the agent and its BPF programs have used more than 0.3 cores. BPF programs are "+
				"counted only if kernel.bpf_stats_enabled=1.",
			"On dashboard Mooring / Agents, compare panel \"Overhead\" with panel \"BPF program CPU\". If the "+
				"agent dominates, raise the slow threshold or export fewer digests. The cost of the programs grows "+
				"with the statement rate; the agent flag `--probe=off` disables them (see docs/installation.md)."),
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
			"In the last 15 minutes the agent served data that was more than 30 seconds old, or it keeps "+
				"restarting without completing its first tick.",
			"Find the hanging collector in mooring_collector_duration_seconds and in the agent's log, including "+
				"`kubectl logs --previous`. Restart the agent if it does not recover."),
		alert("MooringAgentDown", warning, 5*time.Minute, `up{`+agentJob+`} == 0`,
			"Prometheus cannot scrape the agent "+onNode,
			"Scrapes have failed for 5 minutes. Databases, placements and sizes are unaffected, and faults "+
				"expire automatically.",
			"Run `kubectl -n mooring-system get pods -o wide`, then check the events and log of the agent on "+
				"that node. Check that Prometheus can reach port 9750."),
		alert("MooringExporterIncomplete", warning, 10*time.Minute, "mooring_exporter_success == 0",
			"Metric family {{ $labels.family }} is incomplete "+onNode,
			"For 10 minutes the agent has omitted some series of this metric family.",
			"Search the agent's log for \"metric family incomplete\". The cause is logged once, when the problem "+
				"starts."),
		alert("MooringSourceFailing", warning, 10*time.Minute,
			fmt.Sprintf("mooring_collector_success{%s} == 0", apiCollectors("!~")),
			"Collector {{ $labels.collector }} is failing "+onNode,
			"This collector has failed on every tick for 10 minutes. Its metrics are stale or missing. Other "+
				"metrics are unaffected.",
			"Run `mooringctl status` on the node to see the error. The records collector writes the output of "+
				"`--records`, and the events collector reads statement texts and records from the kernel."),
		alert("MooringAPIServerUnreachable", warning, 10*time.Minute,
			// Fire one alert for all nodes instead of one for each.
			fmt.Sprintf("count by (collector) (mooring_collector_success{%s} == 0)", apiCollectors("=~")),
			"{{ $value }} agents cannot use the API server: {{ $labels.collector }}",
			"For 10 minutes these agents have not reached the API server (api-server), or have not received "+
				"their node's pods since startup (pods). Databases, placements and sizes are unaffected, and faults "+
				"expire automatically.",
			"Run `mooringctl status` on an affected node to see the error. If all nodes are affected, check the "+
				"API server and the agents' ClusterRole. Otherwise check the network of the nodes shown in panel "+
				"\"Collector health\" of dashboard Mooring / Agents."),
		alert("MooringEventBug", warning, 0,
			fmt.Sprintf("sum by (%s) (increase(mooring_event_bugs_total[15m])) > 0", byAgent),
			"The agent "+onNode+" hit a bug while reading kernel events",
			"In the last 15 minutes the agent dropped a statement text, record or session because it could not "+
				"process the event. Databases and statement counts are unaffected.",
			"Report the stack trace in the agent's log as a bug. As a workaround, the agent flag `--probe=off` "+
				"disables the statement probe (see docs/installation.md)."),
		alert("MooringAgentResizeFailed", warning, 0,
			fmt.Sprintf(`sum by (%s) (increase(mooring_resizes_total{phase="Failed"}[1h])) > 0`, byAgent),
			"A resize "+onNode+" failed",
			"A resize started with mooringctl failed in the last hour. The instance may have neither its new nor "+
				"its original size.",
			"Find the instance in the agent's log. Run `mooringctl resize INSTANCE` on the node to see the "+
				"result of its last resize. Then resize it again to the correct size."),
		alert("MooringRecordsLost", warning, 0,
			fmt.Sprintf(`sum by (%s, reason) (increase(mooring_records_lost_total{reason!="subscriber"}[5m])) > 0`, byAgent),
			"The agent "+onNode+" dropped {{ $value | humanize }} records in 5 minutes: {{ $labels.reason }}",
			"Slow statement or audit records were not written. The reason is an instance's rate limit (limited), "+
				"a slow output (sink_full), a write error (sink_failed), or an audit without a configured output "+
				"(untaken).",
			"For limited, find the instance in mooring_records_limited_total and audit less. For untaken, "+
				"configure an output as described in docs/monitoring.md. Otherwise check the agent's log and the "+
				"free space for the `--records` file."),
		alert("MooringControllerDown", warning, 5*time.Minute, "absent(mooring_controller_leader == 1)",
			"No controller is the leader",
			"No new placements, resizes or experiments start, and the kill switch has no effect. Applied "+
				"policies remain active. Faults that need a controller have expired.",
			"Run `kubectl -n mooring-system get pods,lease` and check the logs of both controllers. On hosts "+
				"without Kubernetes there is no controller, so disable this alert."),
	}
}
