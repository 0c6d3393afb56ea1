package monitoring

import "fmt"

// agentsPage shows the agents' health and overhead, and whether their data is complete.
func agentsPage() Dashboard {
	each := func(metric string) string { return metric + braces(chosenAgent) }
	name := "{{node}} {{instance}}"
	process := func(metric string) string { return metric + braces(and(agentJob, chosenAgent)) }
	return Dashboard{
		UID: uidAgents, Title: "Mooring / Agents", Description: "Health, completeness and overhead of the Mooring agents.",
		Variables: []Variable{{Name: "agent", Label: "Agent", Metric: "up{" + agentJob + "}", By: "instance", All: true}},
		Rows: []Row{
			{"Overview", []Panel{
				stat("Agents", "short", 4, "count("+process("up")+" == 1)"),
				stat("Oldest snapshot", "s", 4, "max("+each("mooring_snapshot_age_seconds")+")", lowerIsBetter(10, 30)...),
				stat("Lost statements/s", "ops", 4, sum(rate("db_probe_lost_total", chosenAgent+","+statementsLost, byAgent, window)),
					lowerIsBetter(0.001, 1)...).about("Statements missing from the metrics. Lost by reason also shows statements counted without their text."),
				stat("Lowest coverage", "percentunit", 4, "min("+coverage+")",
					higherIsBetter(0.95, 0.99)...).about("Lowest fraction of socket bytes seen by the probe, across all instances."),
				stat("Highest map usage", "percentunit", 4, "max("+mapFill()+")", lowerIsBetter(0.5, 0.8)...),
				stat("Highest agent CPU", "short", 4, "max("+each(overheadCores)+")",
					lowerIsBetter(0.15, 0.3)...).about("CPU cores used by the agent and its BPF programs."),
			}},
			{"Statement probe", []Panel{
				table("Mode", 12, column(each("db_probe_mode"), "", "")).hiding("__name__", "job").linked(toAgent()).about(
					"How statements are timed: fentry, tracepoint or off. Run mooringctl doctor for the reason."),
				lines("Lost by reason", "ops", 12,
					q(rate("db_probe_lost_total", chosenAgent, byAgent+", reason", window), "{{reason}} "+name)).
					about("Events that the probe could not record in full. docs/monitoring.md explains each reason."),
				lines("Events by kind", "ops", 12, q(rate("db_probe_events_total", chosenAgent, byAgent+", kind", window),
					"{{kind}} "+name)).about("Events sent from the kernel to the agent: texts, records and sessions."),
				lines("Coverage", "percentunit", 12, q("bottomk(20, "+coverage+")", "{{instance}}")).upTo(1).linked(toInstance()).about(
					"Fraction of each instance's socket bytes seen by the probe. Shows the 20 lowest."),
				lines("BPF map usage", "percentunit", 12, q(mapFill(), "{{map}} "+name)).upTo(1).limits(lowerIsBetter(0.5, 0.8)),
				lines("BPF program CPU", "short", 12,
					q(rate("db_probe_program_run_seconds_total", chosenAgent, byAgent+", program", window), "{{program}} "+name)).stacked().
					about("CPU cores used by BPF programs. Requires the sysctl kernel.bpf_stats_enabled."),
			}},
			{"Agent", []Panel{
				lines("Overhead", "short", 12, q(each(overheadCores),
					name)).limits(lowerIsBetter(0.15, 0.3)).about("CPU cores used by the agent and its BPF programs."),
				lines("Memory", "bytes", 12, q(process("process_resident_memory_bytes"), name)),
				lines("Snapshot age", "s", 12, q(each("mooring_snapshot_age_seconds"),
					name)).limits(lowerIsBetter(10, 30)).about("The age grows if the agent's loop is stuck."),
				lines("Collector duration", "s", 12, q(each("mooring_collector_duration_seconds"), "{{collector}} "+name)),
				lines("Collector health", "short", 12,
					q("min by ("+byAgent+", collector) ("+each("mooring_collector_success")+")", "collector {{collector}} "+name),
					q("min by ("+byAgent+", family) ("+each("mooring_exporter_success")+")", "family {{family}} "+name)).upTo(1),
				lines("Scrape", "s", 12, q(process("scrape_duration_seconds"), name)),
				lines("Series", "short", 12,
					q(process("scrape_samples_scraped"), name)).about("Samples per scrape. The agent flag --compact-metrics reduces them."),
				lines("Goroutines and files", "short", 12, q(process("go_goroutines"), "goroutines "+name),
					q(process("process_open_fds"), "files "+name)),
			}},
			{"Version and capabilities", []Panel{
				table("Version", 12, column(each("mooring_build_info"), "", "")).hiding("__name__", "job"),
				table("Capabilities", 12,
					column(fmt.Sprintf("%s * on (node, instance, name) group_left (detail) max by (node, instance, name, detail) (%s)",
						each("mooring_capability"), each("mooring_capability_info")), "Supported", "short", higherIsBetter(1, 1)...)).
					hiding("job").about("Tested once when the agent starts."),
				table("Instances", 12,
					column(fmt.Sprintf("sum by (node, engine, source) (mooring_instances{%s})", chosenAgent), "Instances", "short")),
				lines("Unmanaged processes", "short", 12,
					q(each("mooring_unknown_listeners"), "unknown listeners "+name),
					q(each("mooring_unresolved"), "unresolved "+name)),
			}},
		},
	}
}

func mapFill() string {
	return fmt.Sprintf("max by (%[1]s, map) (db_probe_map_entries{%[2]s}) / max by (%[1]s, map) (db_probe_map_capacity{%[2]s})", byAgent,
		chosenAgent)
}
