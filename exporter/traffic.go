package exporter

import "github.com/mooring-dev/mooring/agent/api/state"

// traffic exports the bytes, rows, errors and logins of each instance's clients.
func traffic() family {
	labels := instanceLabels("db_system_name", "db_operation_name")
	var (
		ttfb = nativeOnly("db_server_operation_ttfb_seconds",
			"Time from the first byte of a request to the first byte of its reply. Buckets require the protobuf format.", labels...)
		blocked = counter("db_server_response_blocked_seconds_total",
			"Time the server waited for clients to read replies. It indicates a slow client or network.", labels...)
		in = counter("db_server_request_bytes_total",
			"Bytes of requests received.", labels...)
		out = counter("db_server_response_bytes_total",
			"Bytes of replies sent.", labels...)
		rows = counter("db_server_rows_total",
			"Rows returned or affected, if the protocol reports them.", labels...)
		statements = counter("db_server_statements_total",
			"Statements received. With pipelining this exceeds the number of requests, which is the count of db_server_operation_duration_seconds.",
			instanceLabels("db_system_name")...)
		stream = counter("db_server_stream_bytes_total",
			"Bytes of replication and subscription streams, which are not timed. direction is in or out, from the server's side.",
			instanceLabels("db_system_name", "direction")...)
		failed = counter("db_server_errors_total",
			"Error replies by protocol error code. Codes beyond a bounded list count as other. A new code reports zero for 30s so that Prometheus sees its first increase. Errors inside unread TLS are not counted.",
			instanceLabels("db_system_name", "db_response_status_code")...)
		logins = counter("db_server_logins_total",
			"Logins by result: ok, failed or unknown. The result is unknown inside unread TLS, where a login is timed only until encryption starts.",
			instanceLabels("db_system_name", "result")...)
		unread = counter("db_server_unread_requests_total",
			"Requests that were timed but not read. With reason encrypted or compressed their errors and digests are unknown, with textless only their digests.",
			instanceLabels("db_system_name", "reason")...)
	)
	return family{
		name:    "traffic",
		metrics: []*metric{ttfb, blocked, in, out, rows, statements, stream, failed, logins, unread},
		collect: func(s *scrape) {
			for i := range s.snap.Instances {
				d := &s.snap.Instances[i]
				engine := string(d.Engine)
				if d.Statements == nil {
					continue
				}

				for _, op := range mergedOperations(s.operations(d)) {
					l := labelValues(&d.Instance, engine, op.Name)
					s.nativeHistogram(ttfb, &op.FirstByte, l...)
					s.set(blocked, op.Blocked.Seconds(), l...)
					s.set(in, float64(op.RequestBytes), l...)
					s.set(out, float64(op.ResponseBytes), l...)
					s.set(rows, float64(op.Rows), l...)
				}

				for result, n := range loginResults(d) {
					s.set(logins, float64(n), labelValues(&d.Instance, engine, result)...)
				}

				u := d.Statements.Unread
				for reason, n := range map[string]uint64{"encrypted": u.Encrypted, "compressed": u.Compressed, "textless": u.Textless} {
					s.set(unread, float64(n), labelValues(&d.Instance, engine, reason)...)
				}

				t := &d.Statements.Traffic
				s.set(statements, float64(t.Statements), labelValues(&d.Instance, engine)...)
				s.set(stream, float64(t.StreamInBytes), labelValues(&d.Instance, engine, "in")...)
				s.set(stream, float64(t.StreamOutBytes), labelValues(&d.Instance, engine, "out")...)
				for _, e := range d.Statements.Errors {
					if s.snap.Time.Sub(e.Since) < initialZeroPeriod {
						e.Count = 0
					}
					s.set(failed, float64(e.Count), labelValues(&d.Instance, engine, e.Code)...)
				}
			}
		},
	}
}

// loginResults counts logins by result. It includes zero counts, so that Prometheus sees the first
// failure as an increase.
func loginResults(d *state.InstanceStatus) map[string]uint64 {
	results := map[string]uint64{"ok": d.Statements.AcceptedLogins, "unknown": d.Statements.UnclearLogins, "failed": 0}
	for _, op := range d.Operations {
		if op.Name == "auth" && op.Error {
			results["failed"] += op.Count
		}
	}
	return results
}
