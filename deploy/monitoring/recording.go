package monitoring

import "fmt"

// The default SLO of the burn-rate alerts: the fraction SLOObjective of statements completes within SLOBound
// seconds. SLOBound must be a classic bucket bound.
const (
	SLOBound     = "0.1"
	SLOObjective = 0.999
)

// statementsOnly excludes logins, whose duration includes waiting for the client and for directory
// services.
const statementsOnly = `db_operation_name!="auth"`

// interactiveOnly also excludes operations whose duration depends on the data size or the client: dumps,
// loads, DDL, maintenance and cursor fetches. Otherwise a quiet database would appear slow during every
// backup. The compact metric set merges them into "bulk".
const interactiveOnly = `db_operation_name!~"auth|copy|ddl|admin|fetch|bulk"`

// Names of recorded series that alerts and panels use.
const (
	clusterInfo   = "instance:mooring_cluster:info"
	rate1m        = "instance:db_server_operations:rate1m"
	errorRatio    = "instance:db_server_operation_errors:ratio5m"
	load5m        = "instance:db_server_load:rate5m"
	p50           = "instance:db_server_operation_duration:p50_5m"
	p95           = "instance:db_server_operation_duration:p95_5m"
	p99           = "instance:db_server_operation_duration:p99_5m"
	coverage      = "instance:db_probe_coverage:ratio5m"
	p99Week       = "instance:db_server_operation_duration:p99_median1w"
	ttfbShare     = "instance:db_server_ttfb_share:ratio5m"
	blockedShare  = "instance:db_server_response_blocked_share:ratio5m"
	digestLoad    = "instance_digest:db_query_seconds:rate5m"
	fsyncP99      = "instance:mooring_fsync_duration:p99_5m"
	blockP99      = "instance:mooring_block_io_duration:p99_5m"
	primary       = "instance:db_role_primary:bool"
	primaries     = "cluster:db_role_primary:count"
	overheadCores = "node:db_probe_overhead_cores:rate5m"
)

// sloWindows returns the windows that the two burn-rate alerts use.
func sloWindows() []string { return []string{"5m", "30m", "1h", "6h"} }

func sloRatio(window string) string { return "db:slo_latency_good:ratio_rate" + window }

// recordings returns the recording rules in dependency order.
func recordings() []Group {
	slo := Group{Name: "mooring-recording-slo", Interval: "1m"}
	for _, w := range sloWindows() {
		slo.Rules = append(slo.Rules, record(sloRatio(w), withinObjective(w)))
	}

	return []Group{
		{Name: "mooring-recording-statements", Rules: []Rule{
			record(clusterInfo, clusters()),
			record(routingInfo, routing()),
			record(rate1m, countRate(operations, statementsOnly, bySystem, "1m")),
			record(errorRatio, errorShare(bySystem, "5m")),
			record(load5m, loadOfInstances("", bySystem, "5m")),
			record(p50, quantile("0.5", operations, interactiveOnly, bySystem, "5m")),
			record(p95, quantile("0.95", operations, interactiveOnly, bySystem, "5m")),
			record(p99, quantile("0.99", operations, interactiveOnly, bySystem, "5m")),
			record(ttfbShare,
				share(sumRate(firstByte, statementsOnly, bySystem, "5m"), sumRate(operations, statementsOnly, bySystem, "5m"))),
			record(blockedShare, share(blockedRate(interactiveOnly, bySystem, "5m"), sumRate(operations, interactiveOnly, bySystem, "5m"))),
			record(digestLoad, loadOfDigests("", byDigest, "5m")),
		}},
		{Name: "mooring-recording-resources", Rules: []Rule{
			record(fsyncP99, quantile("0.99", fsyncHistogram, "", byInstance, "5m")),
			record(blockP99, quantile("0.99", blockHistogram, "", byInstance+", operation", "5m")),
			// Use recent rates, because the cumulative ratio can take days to show a change.
			record(coverage, coverageRatio()),
			// The agent's CPU time has the scrape address as its instance label. BPF run time exists
			// only if the kernel's BPF statistics are enabled.
			record(overheadCores, fmt.Sprintf("%[1]s + (%[2]s or 0 * %[1]s)",
				rate("process_cpu_seconds_total", agentJob, byAgent, "5m"),
				rate("db_probe_program_run_seconds_total", "", byAgent, "5m"))),
		}},
		{Name: "mooring-recording-replication", Rules: []Rule{
			// Record 0 for other roles, because changes() does not count a series that disappears.
			record(primary, fmt.Sprintf(`max by (%[1]s) (db_role{role="primary"}) or 0 * max by (%[1]s) (db_role)`, byInstance)),
			record(primaries,
				fmt.Sprintf(`count by (cluster) (%s{cluster!~"(.*/)?-"} and on (%s) (%s == 1))`, clusterInfo, byInstance, primary)),
		}},
		slo,
		// This rule reads a week of data for each series, so it runs less often.
		{Name: "mooring-recording-week", Interval: "5m", Rules: []Rule{
			record(p99Week, fmt.Sprintf("quantile_over_time(0.5, %s[1w])", p99)),
		}},
	}
}

// errorShare returns the fraction of operations that failed. It is 0 without errors, and absent without
// operations.
func errorShare(by, window string) string {
	all := countRate(operations, statementsOnly, by, window)
	failed := countRate(operations, and(statementsOnly, `error_type="error"`), by, window)
	return share(fmt.Sprintf("%s or 0 * (%s)", failed, all), all)
}

// clusters names each instance's cluster "namespace/cluster", "namespace/-" where
// no policy declares one, and "-" outside Kubernetes.
func clusters() string {
	named := fmt.Sprintf(`label_replace(max by (%s, cluster) (mooring_instance_info), "cluster", "-", "cluster", "")`, byInstance)
	return fmt.Sprintf(`label_replace(label_join(%s, "cluster", "/", "namespace", "cluster"), "cluster", "$1", "cluster", "/(.*)")`, named)
}

// coverageRatio is the lower of the shares of bytes that the probe has seen and has accounted for. Either can be absent.
func coverageRatio() string {
	const scanRate = 4096 / 300 // bytes per second: the diagnosis also ignores a port scan
	bytes := func(kind string) string { return rate("db_probe_"+kind+"_bytes_total", "", byInstance, "5m") }
	seen := fmt.Sprintf("%s / (%s > 0)", bytes("seen"), bytes("socket"))
	accounted := fmt.Sprintf("1 - (%s > %d) / (%s > 0)", bytes("unaccounted"), scanRate, bytes("audited"))
	return fmt.Sprintf("%[1]s < %[2]s or %[2]s or %[1]s or (%[3]s > 0) ^ 0", seen, accounted, bytes("audited"))
}
