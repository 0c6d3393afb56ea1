package exporter

// records exports the counts of delivered and dropped records, and the usage of the digest table.
func records() family {
	var (
		made = counter("mooring_records_total",
			"Statement and session records delivered, by kind: to the file or standard output, or to a subscriber if neither is configured.", "kind")
		lost = counter("mooring_records_lost_total",
			"Records dropped, by reason: limited (instance rate limit), sink_full (output too slow), sink_failed (write error), "+
				"subscriber (slow subscriber, counted for each) or untaken (audit record without an output or subscriber). Losses in the kernel are in db_probe_lost_total.", "reason")
		limited = counter("mooring_records_limited_total",
			"Records dropped by the rate limit, by instance. Included in mooring_records_lost_total.", instanceLabels()...)
		sessions = gauge("mooring_record_sessions",
			"Connections whose user is known and appears in their records.")
		bugs = counter("mooring_event_bugs_total",
			"Kernel events dropped because of a bug in the agent. Each loses a text, record or session. The agent logs the first occurrence.")
		numbers = gauge("mooring_digests",
			"Digests tracked in the kernel, exported or not. Absent while the statement probe is off.")
		shown = gauge("mooring_digests_shown",
			"Digests listed individually by the CLI. A scrape can have fewer. Absent while the statement probe is off.")
		texts = counter("mooring_digest_texts_total",
			"New statement texts sent from the kernel to the agent.")
		overflowed = counter("mooring_digest_overflowed_total",
			"New statement texts that did not fit in the digest table. Their statements count under the digest other.")
		evicted = counter("mooring_digest_evicted_total",
			"Digests evicted in favor of others.")
		refused = counter("mooring_digest_kernel_refused_total",
			"Digest updates rejected by the kernel, by reason: full (the map is full) or error.", "reason")
	)
	return family{
		name:    "records",
		metrics: []*metric{made, lost, limited, sessions, bugs, numbers, shown, texts, overflowed, evicted, refused},
		collect: func(s *scrape) {
			r := &s.snap.Records
			for kind, n := range r.Made {
				s.set(made, float64(n), kind)
			}

			for reason, n := range r.Lost {
				s.set(lost, float64(n), reason)
			}

			for i := range s.snap.Instances {
				in := &s.snap.Instances[i].Instance
				if n, ok := r.Limited[in.ID]; ok {
					s.set(limited, float64(n), labelValues(in)...)
				}
			}

			s.set(sessions, float64(r.Sessions))
			s.set(bugs, float64(r.Bugs))
			t := s.snap.DigestTable
			if t == nil {
				return
			}

			s.set(numbers, float64(t.Numbers))
			s.set(shown, float64(t.Shown))
			s.set(texts, float64(t.Texts))
			s.set(overflowed, float64(t.Overflowed))
			s.set(evicted, float64(t.Evicted))
			s.set(refused, float64(t.KernelFull), "full")
			s.set(refused, float64(t.KernelErrors), "error")
		},
	}
}
