package monitoring

import (
	"fmt"
	"strings"
)

// The labels that identify an instance. The scrape configuration adds node. It is needed outside
// Kubernetes, where namespace, pod and container are empty and servers on different machines can have
// the same ID.
const (
	byInstance = "node, namespace, pod, container, instance"
	bySystem   = byInstance + ", db_system_name"
	byDigest   = bySystem + ", digest"
	// byAgent identifies an agent. Here, instance is the scrape address.
	byAgent = "node, instance"
	// agentJob selects the agents' scrape job, as configured in docs/monitoring.md.
	agentJob = `job="mooring-agent"`
)

const (
	operations = "db_server_operation_duration_seconds"
	firstByte  = "db_server_operation_ttfb_seconds"
	digests    = "db_query_digest_duration_seconds"
	batched    = "db_query_digest_batched_total"
	txns       = "db_server_transaction_duration_seconds"
)

// rate is the summed rate of a counter.
func rate(counter, selector, by, window string) string {
	return fmt.Sprintf("sum by (%s) (rate(%s%s[%s]))", by, counter, braces(selector), window)
}

// sumRate returns the summed rate of a histogram's sum.
func sumRate(histogram, selector, by, window string) string {
	return either(
		rate(histogram+"_sum", selector, by, window),
		fmt.Sprintf("sum by (%s) (histogram_sum(rate(%s%s[%s])))", by, histogram, braces(selector), window))
}

// countRate is the summed rate of a histogram's count.
func countRate(histogram, selector, by, window string) string {
	return either(
		rate(histogram+"_count", selector, by, window),
		fmt.Sprintf("sum by (%s) (histogram_count(rate(%s%s[%s])))", by, histogram, braces(selector), window))
}

// quantile returns a quantile of a classic or native histogram. It prefers native buckets, which are
// accurate to 9%. Without observations, it has no value, because NaN would corrupt quantile_over_time.
func quantile(q, histogram, selector, by, window string) string {
	return either(
		fmt.Sprintf("histogram_quantile(%s, sum by (%s) (rate(%s%s[%s]))) >= 0", q, by, histogram, braces(selector), window),
		fmt.Sprintf("histogram_quantile(%s, %s) >= 0", q, rate(histogram+"_bucket", selector, by+", le", window)))
}

// withinShare returns the fraction of observations up to bound, which must be a classic bucket bound.
func withinShare(bound, histogram, selector, by, window string) string {
	return either(
		fmt.Sprintf("%s / %s", rate(histogram+"_bucket", and(selector, fmt.Sprintf("le=%q", bound)), by, window),
			rate(histogram+"_count", selector, by, window)),
		fmt.Sprintf("histogram_fraction(0, %s, sum by (%s) (rate(%s%s[%s])))", bound, by, histogram, braces(selector), window))
}

// share divides part by whole. If whole is zero, it has no value instead of NaN.
func share(part, whole string) string {
	return fmt.Sprintf("(%s) / ((%s) > 0)", part, whole)
}

// withBatched adds the batched calls, which are not timed individually. Most digests lack that series.
func withBatched(timed, batched string) string {
	return fmt.Sprintf("((%s) + %s or (%[1]s))", timed, batched)
}

// either returns first for the series where it has a value, and otherwise second.
func either(first, second string) string { return first + " or " + second }

// counterMeasure is panelRate or increase.
type counterMeasure func(counter, selector, by string) string

// ofDigests measures a sparse counter of digests. In the compact set, those that have run have a load.
func ofDigests(measure counterMeasure, counter, selector, by string) string {
	return "(" + orZero(measure(counter, selector, by), measure("db_query_digest_load_seconds_total", selector, by)) + ")"
}

// panelRate is rate over the window of a panel.
func panelRate(counter, selector, by string) string { return rate(counter, selector, by, window) }

// orZero adds a zero for each series of all that a counter lacks, because the compact set omits it until it increases.
func orZero(sparse, all string) string { return either(sparse, "0 * "+all) }

// blockedRate is the time per second that replies wait for their clients.
func blockedRate(selector, by, window string) string {
	return orZero(
		rate("db_server_response_blocked_seconds_total", selector, by, window),
		rate("db_server_response_bytes_total", selector, by, window))
}

func braces(selector string) string {
	if selector == "" {
		return ""
	}
	return "{" + selector + "}"
}

// and joins selectors, leaving empty ones out.
func and(selectors ...string) string {
	var out []string
	for _, s := range selectors {
		if s != "" {
			out = append(out, s)
		}
	}
	return strings.Join(out, ",")
}
