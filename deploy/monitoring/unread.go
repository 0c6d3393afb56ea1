package monitoring

import "fmt"

const (
	unreadRequests = "db_server_unread_requests_total"
	// unreadLimit must equal state.UnreadLimit. Panels show no error ratio if at least this fraction of
	// requests is unread.
	unreadLimit = 0.01
	// recorded is the window of the recorded error ratio.
	recorded = "5m"

	aboutUnread = "The errors, logins and digests of encrypted or compressed requests are unknown. " +
		"To see them, set statements.tlsText in the DatabasePolicy, or disable compression in the clients."
)

// unreadShare is the fraction of requests whose replies were not read.
func unreadShare(selector, by, window string) string {
	unread := rate(unreadRequests, and(selector, `reason!="textless"`), by, window)
	return share(unread, countRate(operations, and(selector, statementsOnly), by, window))
}

// unreadable selects the instances whose error ratio is unknown.
func unreadable(selector, by string) string {
	return fmt.Sprintf("(%s) >= %g", unreadShare(selector, by, recorded), unreadLimit)
}

// knownErrorRatio is the recorded error ratio of the instances whose replies are read. The
// recorded series keeps the others, because a lower bound can still fire an alert.
func knownErrorRatio(selector string) string {
	return fmt.Sprintf("(%s%s unless on (%s) (%s))", errorRatio, braces(selector), bySystem, unreadable(selector, bySystem))
}

// knownDigestErrors drops the digests that stand for unread requests.
func knownDigestErrors(measure counterMeasure, selector, by string) string {
	errors := func(selector string) string { return ofDigests(measure, "db_query_digest_errors_total", selector, by) }
	compressed := rate(unreadRequests, and(chosen, `reason="compressed"`), "instance", window)
	return fmt.Sprintf(`(%s unless on (%s) (%s and on (instance) (%s > 0)))`,
		errors(and(selector, `digest!="tls"`)), by, errors(and(selector, `digest=~"unsampled|none"`)), compressed)
}

// errorStat is the error ratio of all selected instances, unknown if too many of their requests are unread.
func errorStat(selector string) Panel {
	expr := fmt.Sprintf("(%s) unless (%s)", errorShareOf(selector), unreadable(selector, ""))
	return stat("Error ratio", "percentunit", 4, expr, lowerIsBetter(0.01, 0.05)...).orUnknown().about(aboutUnread)
}

func unreadColumn(share string) Query {
	return column(tableLabels(share), "Unread", "percentunit", lowerIsBetter(unreadLimit, 0.5)...)
}
