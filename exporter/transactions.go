package exporter

// transactions exports transaction durations, and the open transactions, requests and connections.
func transactions() family {
	labels := instanceLabels("db_system_name")
	var (
		duration = nativeOnly("db_server_transaction_duration_seconds",
			"Transaction duration, from its first statement to the end of its last, by outcome: commit, rollback or unknown. Buckets require the protobuf format.",
			instanceLabels("db_system_name", "outcome")...)
		open = gauge("db_server_transactions_open",
			"Open transactions.", labels...)
		openAge = gauge("db_server_transaction_open_age_seconds",
			"Age of the oldest open transaction, or 0 if there is none.", labels...)
		inFlight = gauge("db_server_requests_in_flight",
			"Requests received and not yet answered.", labels...)
		blocked = gauge("db_server_requests_blocked",
			"Requests in flight whose client is not reading the reply.", labels...)
		flightAge = gauge("db_server_request_open_age_seconds",
			"Age of the oldest unanswered request, or 0 if there is none.", labels...)
		connections = gauge("db_server_connections",
			"Client connections tracked by the probe.", labels...)
	)
	return family{
		name:    "transactions",
		metrics: []*metric{duration, open, openAge, inFlight, blocked, flightAge, connections},
		collect: func(s *scrape) {
			for i := range s.snap.Instances {
				in := &s.snap.Instances[i]
				st := in.Statements
				if st == nil {
					continue
				}

				engine := string(in.Engine)
				for j := range st.Transactions {
					t := &st.Transactions[j]
					s.nativeHistogram(duration, &t.Duration, labelValues(&in.Instance, engine, t.Outcome)...)
				}

				l := labelValues(&in.Instance, engine)
				s.set(open, float64(st.OpenTransactions), l...)
				s.set(openAge, st.OldestTransaction.Seconds(), l...)
				s.set(inFlight, float64(st.InFlight), l...)
				s.set(blocked, float64(st.Blocked), l...)
				s.set(flightAge, st.OldestInFlight.Seconds(), l...)
				s.set(connections, float64(st.Connections), l...)
			}
		},
	}
}
