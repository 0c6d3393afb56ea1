package monitoring

import "fmt"

// instancePage shows the statements and resources of one database server.
func instancePage() Dashboard {
	return Dashboard{
		UID: uidInstance, Title: "Mooring / Instance", Description: "One database server, from its statements to its disk.",
		Variables: append(locationVariables(),
			Variable{
				Name:   "instance",
				Label:  "Instance",
				Metric: `mooring_instance_info{node=~"$node",namespace=~"$namespace"}`,
				By:     "instance",
			}),
		Rows: append([]Row{overviewRow(), loadRow(), latencyRow(), waitRow(), digestRow(), transactionRow(), clientRow()},
			resourceRows()...),
	}
}

func ofInstance(metric string) string { return metric + braces(chosen) }

func overviewRow() Row {
	return Row{"Overview", []Panel{
		stat("Operations/s", "ops", 4, sum(ofInstance(rate1m))),
		stat("p99", "s", 4, "max("+ofInstance(p99)+")", lowerIsBetter(0.1, 1)...),
		errorStat(chosen),
		stat("Load", "short", 4, sum(ofInstance(load5m))).about("Average number of statements in progress (average active sessions)."),
		stat("Oldest transaction", "s", 4, "max("+ofInstance("db_server_transaction_open_age_seconds")+")", lowerIsBetter(60, 300)...),
		stat("Client wait", "percentunit", 4, "max("+ofInstance(blockedShare)+")",
			lowerIsBetter(0.3, 0.5)...).about("Fraction of statement time spent waiting for clients to read replies."),
		stat("Unread requests (TLS or compression)", "percentunit", 24, "max("+unreadShare(chosen, bySystem, window)+")",
			lowerIsBetter(unreadLimit, 0.5)...).
			about(aboutUnread),
	}}
}

const aboutWaitClasses = "Statement time per second, counted when a statement ends. run_queue is waiting for a CPU, " +
	"including throttling. queued is waiting for the server to read the request. " +
	"asleep is waiting for a lock, a replica or another thread. unattributed has no known cause."

// loadRow shows where the time of statements goes.
func loadRow() Row {
	return Row{"Where the time goes", []Panel{
		lines("Load by wait class", "short", 24, q(loadByWaitClass(chosen, window), "{{wait_class}}")).stacked().
			about("Average number of statements in progress. The class of a long statement is sampled while it runs."),
		lines("Finished statements by wait class", "short", 12,
			q(rate("db_server_statement_time_seconds_total", chosen, "wait_class", window),
				"{{wait_class}}")).stacked().about(aboutWaitClasses),
		lines("Finished statements by digest and wait class", "short", 12,
			q(top(15, rate("db_query_digest_time_seconds_total", chosen, "node, instance, digest, wait_class", window)),
				"{{digest}} {{wait_class}}")).
			stacked().linked(toDigest()).about("The 15 largest pairs of digest and wait class."),
		lines("Disk reads of statements", "Bps", 12,
			q(rate("db_server_statement_disk_read_bytes_total", chosen, byInstance, window), "read")),
		lines("Abandoned statements/s", "ops", 12,
			q(rate("db_server_abandoned_statements_total", chosen, byInstance, window), "abandoned")).
			about("Statements whose client was gone before the reply, usually because of a timeout."),
	}}
}

func latencyRow() Row {
	byOperation := byInstance + ", db_operation_name"
	latency := func(title, quant string) Panel {
		return lines(title, "s", 8, q(quantile(quant, operations, chosen, byOperation, window), "{{db_operation_name}}"))
	}
	calls := countRate(operations, chosen, byOperation, window)
	return Row{"Latency and errors", []Panel{
		latency("p50 by operation", "0.5"), latency("p95 by operation", "0.95"), latency("p99 by operation", "0.99"),
		lines("Operations/s", "ops", 8, q(calls, "{{db_operation_name}}")).stacked(),
		lines("Mean duration by operation", "s", 8,
			q(share(sumRate(operations, chosen, byOperation, window), calls), "{{db_operation_name}}")),
		{Title: "Latency", Kind: Heat, Unit: "s", Width: 8, Queries: []Query{q(either(
			rate(operations+"_bucket", and(chosen, `db_operation_name!="bulk"`), "le", window), // bulk has only +Inf
			fmt.Sprintf("sum(rate(%s{%s}[%s]))", operations, chosen, window)), "{{le}}")}},
		lines("Errors by code", "ops", 8, q(rate("db_server_errors_total", chosen, "db_response_status_code", window),
			"{{db_response_status_code}}")).stacked().about(aboutUnread),
		lines("Error ratio by operation", "percentunit", 8,
			q(fmt.Sprintf("(%s) / on (db_operation_name) ((%s) > 0)",
				countRate(operations, and(chosen, `error_type="error"`), "db_operation_name", window),
				countRate(operations, chosen, "db_operation_name", window)), "{{db_operation_name}}")),
		lines("Slow statements/s", "ops", 8, q(rate("db_slow_queries_total", chosen, byInstance, window),
			"slow")).about("Statements that reached the instance's slow threshold."),
	}}
}

// waitRow helps to distinguish a slow server from a slow network or client.
func waitRow() Row {
	byOperation := byInstance + ", db_operation_name"
	return Row{"Server time and client wait", []Panel{
		lines("Time to first byte ratio", "percentunit", 8, q(ofInstance(ttfbShare), "first byte")).upTo(1).
			about("Near 1, the time goes into executing statements. Near 0, it goes into sending large results."),
		lines("Client wait ratio", "percentunit", 8, q(ofInstance(blockedShare), "blocked")).upTo(1).limits(lowerIsBetter(0.3, 0.5)).
			about("Fraction of statement time in which the server was blocked sending a reply. It indicates a slow client or network."),
		lines("Mean time to first byte by operation", "s", 8,
			q(share(sumRate(firstByte, chosen, byOperation, window), countRate(firstByte, chosen, byOperation, window)),
				"{{db_operation_name}}")),
		lines("Client wait by operation", "short", 8, q(blockedRate(chosen, byOperation, window), "{{db_operation_name}}")).stacked().
			about("Average number of statements waiting for their clients."),
		lines("Bytes", "Bps", 8,
			q(rate("db_server_request_bytes_total", chosen, byInstance, window), "requests"),
			q(rate("db_server_response_bytes_total", chosen, byInstance, window), "responses")),
		lines("Replication and subscriptions", "Bps", 8,
			q(rate("db_server_stream_bytes_total", chosen, byInstance+", direction", window), "{{direction}}")).
			about("Traffic on connections that carry a stream instead of statements."),
	}}
}

func digestRow() Row {
	const byOne = "node, instance, digest"
	text := fmt.Sprintf("max by (%s, query) (db_query_digest_info{%s})", byOne, chosen)
	// Keep the digests without a text (other, unsampled, tls, none), which can have the highest load.
	withText := func(expr string) string {
		return fmt.Sprintf("(%[1]s) * on (%[2]s) group_left (query) (%[3]s) or on (%[2]s) (%[1]s)", expr, byOne, text)
	}
	calls := countRate(digests, chosen, byOne, window)
	seconds := sumRate(digests, chosen, byOne, window)
	load := loadOfDigests(chosen, byOne, window)
	allCalls := withBatched(calls, rate(batched, chosen, byOne, window))
	digestErrors := knownDigestErrors(panelRate, chosen, byOne)
	best := func(expr string) Query { return q(top(10, expr), "{{digest}}") }
	return Row{"Statements", []Panel{
		table("Statements by load", 24,
			column(withText(top(20, load)), "Load", "short"),
			column(withText(allCalls), "Calls/s", "ops"),
			column(withText(share(seconds, calls)), "Mean", "s", lowerIsBetter(0.1, 1)...),
			column(withText(share(ofDigests(panelRate, "db_query_digest_rows_total", chosen, byOne), calls)), "Rows/call", "short"),
			column(withText(digestErrors), "Errors/s", "ops", lowerIsBetter(0.001, 1)...),
		).orUnknown().linked(toDigest()).tall(10).about("Load is the average number of these statements in progress. Sort by any column."),
		lines("Load by digest", "short", 12, best(load)).stacked().linked(toDigest()).about("The 10 digests with the highest load."),
		lines("Calls by digest", "ops", 12, best(allCalls)).linked(toDigest()),
		lines("Mean duration by digest", "s", 12, best(share(seconds, calls))).linked(toDigest()),
		lines("Errors by digest", "ops", 12, best(digestErrors)).linked(toDigest()).orUnknown().about(aboutUnread),
	}}
}

func transactionRow() Row {
	byOutcome := byInstance + ", outcome"
	count := countRate(txns, chosen, byOutcome, window)
	return Row{"Transactions", []Panel{
		lines("Transactions/s", "ops", 6, q(count, "{{outcome}}")).stacked(),
		lines("Mean duration", "s", 6, q(share(sumRate(txns, chosen, byOutcome, window), count), "{{outcome}}")),
		lines("Open", "short", 6, q(ofInstance("db_server_transactions_open"), "open")),
		lines("Oldest open", "s", 6, q(ofInstance("db_server_transaction_open_age_seconds"), "age")).limits(lowerIsBetter(60, 300)),
	}}
}

func clientRow() Row {
	return Row{"Clients", []Panel{
		lines("Connections", "short", 6, q(ofInstance("db_server_connections"), "connections")),
		lines("In flight", "short", 6, q(ofInstance("db_server_requests_in_flight"), "requests"),
			q(ofInstance("db_server_requests_blocked"), "blocked on their client")),
		lines("Oldest request in flight", "s", 6, q(ofInstance("db_server_request_open_age_seconds"), "age")).limits(lowerIsBetter(10, 60)),
		lines("Logins", "ops", 6, q(rate("db_server_logins_total", chosen, byInstance+", result", window), "{{result}}")),
		lines("Statements and requests", "ops", 12,
			q(rate("db_server_statements_total", chosen, byInstance, window), "statements"),
			q(countRate(operations, chosen, byInstance, window), "requests")).
			about("Pipelines and multi-statements carry several statements in a request."),
		lines("Rows", "ops", 12,
			q(rate("db_server_rows_total", chosen, byInstance+", db_operation_name", window), "{{db_operation_name}}")).
			about("Rows returned or affected per second, if the protocol reports them."),
	}}
}
