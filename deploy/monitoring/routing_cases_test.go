package monitoring

import "fmt"

// objective has 600 statements per minute, of which some miss the latency.
func objective(latency, target, missed float64) series {
	const counter = "db_server_objective_operations_total"
	return join(
		of("db_server_objective_latency_seconds", sys, steady(latency)), of("db_server_objective_target_ratio", sys, steady(target)),
		of(counter, and(sys, `latency="new",result="met"`), growing(600-missed)),
		of(counter, and(sys, `latency="new",result="missed"`), growing(missed)),
		// A previous objective was always missed.
		of(counter, and(sys, `latency="old",result="missed"`), "0+600x17 stale"))
}

func routed(cluster, grade, values string) series {
	return of("mooring_instance_routing_info", and(id, fmt.Sprintf(`policy="db/pg",db_cluster=%q,grade=%q`, cluster, grade)), values)
}

func routingCases() []alertCase {
	fast := statements(1, 600, 0, 600, 0)
	slow := statements(1, 0, 600, 0, 600)
	slowed := statements(60, 600, 0, 0, 600)
	access := func(values string) series {
		return of("db_server_unexpected_access_total", and(id, `kind="drop"`), values)
	}
	matches := func(alert string) series {
		return of("db_server_audit_rule_matches_total", and(id, `rule="cards",alert="`+alert+`"`), "0x8 1x5")
	}
	experiment := func(values string) series {
		return of("mooring_controller_cluster_under_experiment", `namespace="db",db_cluster="db/shop"`, values)
	}
	finding := func(severity, values string) series {
		return of("mooring_instance_finding", and(id, `kind="errors",severity="`+severity+`"`), values)
	}
	hot := func(values string) series {
		return of("mooring_instance_finding", and(id, `kind="hot-shard",severity="warning"`), values)
	}
	target := func(values string) series {
		return of("mooring_controller_pod_under_experiment", `namespace="db",db_cluster="db/shop",pod="a"`, values)
	}
	verdict := func(value, basis, values string) series {
		return of("mooring_instance_verdict", and(id, `verdict="`+value+`",basis="`+basis+`"`), values)
	}
	problem := verdict("problem", "finding", steady(1))
	return []alertCase{
		{"DBLastingProblem", 20, problem, join(problem, finding("critical", steady(1)))},
		{"DBLastingProblem", 20, problem, verdict("problem", "finding", "1x9 stale")},
		{"DBHealthUnknown", 20, verdict("unknown", "failures", steady(1)), verdict("unknown", "no-traffic", steady(1))},
		{"DBCriticalFinding", 10, finding("critical", "_x9 1x5"), join(finding("warning", steady(1)), finding("critical", "1x5 0x9"))},
		{"DBShardSlowOrHot", 10, hot("_x9 1x5"), join(finding("warning", steady(1)), hot("1x5 0x9"))},
		{"DBAuditRuleMatched", 10, matches("true"), matches("false")},
		{"MooringExperimentRunning", 10, target("1x7 stale"), target("1x4 stale")},
		// The policy's latency replaces the default in both directions.
		{"DBLatencyBurnRateFast", 19, join(fast, objective(0.002, 0.999, 60)), join(slow, objective(1, 0.999, 0))},
		{"DBLatencyBurnRateFast", 19, join(fast, objective(0.002, 0.9999, 6)), join(fast, objective(0.002, 0.99, 60))},
		{"DBLatencyHigh", 80, join(slowed, objective(0.1, 0.999, 0)), join(slowed, objective(1, 0.999, 0))},
		{"DBUnexpectedAccess", 10, access("0x8 1x5"), access("0 1x15")},
		{"MooringExperimentRunning", 10, experiment("1x7 stale"), experiment("1x4 stale")},
	}
}
