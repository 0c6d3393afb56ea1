package monitoring

// These counters include statements in progress.
const (
	serverLoadSeconds = "db_server_load_seconds_total"
	digestLoadSeconds = "db_query_digest_load_seconds_total"
)

func loadOfInstances(selector, by, window string) string {
	return rate(serverLoadSeconds, selector, by, window)
}

// loadOfDigests returns the load. A full scrape omits that of light digests, so it falls back to the time of finished
// statements. The labels in by must identify an instance and a digest.
func loadOfDigests(selector, by, window string) string {
	return either(rate(digestLoadSeconds, selector, by, window), sumRate(digests, selector, by, window))
}

func loadByWaitClass(selector, window string) string {
	return rate(serverLoadSeconds, selector, "wait_class", window)
}
