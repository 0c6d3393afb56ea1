package monitoring

import "fmt"

// inFleet selects series by the fleet dashboard's node and namespace variables.
const inFleet = `node=~"$node",namespace=~"$namespace"`

func top(n int, expr string) string { return fmt.Sprintf("topk(%d, %s)", n, expr) }

// fleetPage gives an overview of all databases, to find those that need attention.
func fleetPage() Dashboard {
	in := func(metric string) string { return metric + braces(inFleet) }
	once := func(metric string) string { return metric + braces(and(inFleet, atDataNodes)) }
	byCluster := func(how, expr string) string {
		return fmt.Sprintf(`%s by (cluster) ((%s) * on (%s) group_left (cluster) %s)`, how, expr, byInstance, clusterInfo)
	}
	return Dashboard{
		UID: uidFleet, Title: "Mooring / Fleet", Description: "Overview of all databases.", Variables: locationVariables(),
		Rows: []Row{
			{"Overview", []Panel{
				stat("Instances", "short", 4, fmt.Sprintf("count(mooring_instance_info{%s})", inFleet)),
				stat("Operations/s", "ops", 4, fmt.Sprintf("sum(%s)", once(rate1m))),
				errorStat(and(inFleet, atDataNodes)),
				stat("Slowest p99", "s", 4, fmt.Sprintf("max(%s)", in(p99)), lowerIsBetter(0.1, 1)...),
				stat("Alerts firing", "short", 4, `count(ALERTS{alertname=~"(DB|Mooring).+",alertstate="firing"}) or vector(0)`,
					lowerIsBetter(1, 5)...),
				stat("Agents not scraped", "short", 4, "count(up{"+agentJob+"} == 0) or vector(0)", lowerIsBetter(1, 2)...),
			}},
			{"Clusters and instances", []Panel{
				table("Clusters", 12,
					column(byCluster("sum", once(rate1m)), "Operations/s", "ops"),
					column(byCluster("sum", once(load5m)), "Load", "short"),
					column(byCluster("max", in(p99)), "Worst p99", "s", lowerIsBetter(0.1, 1)...),
					column(byCluster("max", in(errorRatio))+" unless "+byCluster("max", unreadable(inFleet, bySystem)),
						"Highest error ratio", "percentunit", lowerIsBetter(0.01, 0.05)...),
				).orUnknown().linked(toCluster()).tall(10).about("A cluster is named after its namespace and DatabasePolicy. Instances without a policy appear as -. Load is the average number of statements in progress."),
				table("Instances", 12,
					column(tableLabels(in(load5m)), "Load", "short"),
					column(tableLabels(in(rate1m)), "Operations/s", "ops"),
					column(tableLabels(in(p99)), "p99", "s", lowerIsBetter(0.1, 1)...),
					column(tableLabels(knownErrorRatio(inFleet)), "Errors", "percentunit", lowerIsBetter(0.01, 0.05)...),
					unreadColumn(unreadShare(inFleet, bySystem, recorded)),
					column(tableLabels(in(blockedShare)), "Client wait", "percentunit", lowerIsBetter(0.3, 0.5)...),
				).orUnknown().linked(toInstance()).tall(10).about(aboutUnread),
			}},
			{"Over time", []Panel{
				lines("Operations/s by engine", "ops", 12,
					q(fmt.Sprintf("sum by (db_system_name) (%s)", once(rate1m)), "{{db_system_name}}")).stacked(),
				lines("Load, top 10", "short", 12, q(top(10, in(load5m)), "{{instance}}")).linked(toInstance()),
				lines("p99, top 10", "s", 12, q(top(10, in(p99)), "{{instance}}")).linked(toInstance()),
				lines("Error ratio, top 10", "percentunit", 12, q(top(10, knownErrorRatio(inFleet)), "{{instance}}")).
					linked(toInstance()).orUnknown().about(aboutUnread),
				lines("Latency SLO", "percentunit", 12, q(fmt.Sprintf("bottomk(10, %s)", in(sloRatio("1h"))), "{{instance}}")).
					linked(toInstance()).upTo(1).about("Fraction of the last hour's statements that completed within 100 ms. The objective is 99.9%. Dumps, loads, DDL, maintenance and cursors are excluded."),
				lines("Replication lag, top 10", "s", 12,
					q(top(10, in("db_replication_lag_seconds")), "{{instance}}")).linked(toInstance()).limits(lowerIsBetter(10, 30)).
					about("Requires active probes (spec.probe in the DatabasePolicy)."),
				lines("CPU usage, top 10", "short", 12, q(top(10, rate("mooring_instance_cpu_usage_seconds_total", inFleet, byInstance,
					window)), "{{instance}}")).linked(toInstance()).about("In CPU cores."),
				lines("Injected faults", "short", 12,
					q(fmt.Sprintf("sum by (kind) (mooring_fault_active{%s}) or vector(0)", inFleet), "{{kind}}")).
					about("Faults that Mooring is currently injecting."),
			}},
		},
	}
}

// errorShareOf returns the combined error ratio of all selected instances.
func errorShareOf(selector string) string {
	all := sum(countRate(operations, selector, bySystem, window))
	failed := sum(countRate(operations, and(selector, `error_type="error"`), bySystem, window))
	return share(failed+" or vector(0)", all)
}

// tableLabels keeps only the labels that a table of instances shows. Grafana joins columns by equal labels, so
// the metric names must be dropped.
func tableLabels(expr string) string {
	return "max by (node, instance, db_system_name) (" + expr + ")"
}

func sum(expr string) string { return "sum(" + expr + ")" }
