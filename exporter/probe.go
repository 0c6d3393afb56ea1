package exporter

import "github.com/mooring-dev/mooring/agent/api/state"

// probe exports the statement probe's mode, coverage and losses.
func probe() family {
	var (
		mode = gauge("db_probe_mode",
			"Always 1. How statements are timed: fentry, tracepoint, or off if the probe is disabled or the kernel supports neither.", "mode")
		lost = counter("db_probe_lost_total",
			"Events that the statement probe could not record in full, by reason. docs/monitoring.md lists the reasons and which of them mean missing statements.", "reason")
		lostOf = counter("db_probe_instance_lost_total",
			"The instance's part of db_probe_lost_total. A reason is absent until it occurs.", instanceLabels("reason")...)
		coverage = gauge("db_probe_coverage_ratio",
			"Fraction of the bytes on the instance's sockets that the probe has seen and accounted for since discovery. For the current value, compare the rates of db_probe_seen_bytes_total and db_probe_socket_bytes_total, and those of db_probe_unaccounted_bytes_total and db_probe_audited_bytes_total. Absent if the kernel does not report socket bytes.", instanceLabels()...)
		seen = counter("db_probe_seen_bytes_total",
			"Bytes that the probe saw on the instance's connections. Absent if the kernel does not report socket bytes.",
			instanceLabels()...)
		carried = counter("db_probe_socket_bytes_total",
			"Bytes that the sockets of the instance's connections carried. Absent if the kernel does not report them.", instanceLabels()...)
		events = counter("db_probe_events_total",
			"Events sent from the kernel to the agent: new statement texts, completed statements, logins and logouts.", "kind")
		entries = gauge("db_probe_map_entries",
			"Entries in a BPF map. When the map is full, new entries are dropped and counted as lost.", "map")
		capacity = gauge("db_probe_map_capacity",
			"Number of entries at which a BPF map has no more room for some instance. It excludes the reserves of the others.", "map")
		run = counter("db_probe_program_run_seconds_total",
			"Run time of a BPF program since it was loaded. Absent unless the sysctl kernel.bpf_stats_enabled is set.", "program")
		inside = gauge("db_probe_tls_text",
			"Always 1 for an instance with tlsText enabled. state is on, sampled (the probes are attached part of the time to stay within their CPU budget) or unsupported (see mooringctl instances). While they are detached, encrypted statements are timed as operation tls.", instanceLabels("state")...)
		sampled = gauge("db_probe_tls_text_sampled_ratio",
			"Fraction of time in which statement text inside TLS is read. Present only while it is sampled.", instanceLabels()...)
		insideCost = counter("db_probe_tls_text_seconds_total",
			"Estimated CPU time that TLS probes cost all affected processes: the number of calls times the cost measured on this node. Absent until a probe is attached.")
	)
	return family{
		name:    "probe",
		metrics: []*metric{mode, lost, lostOf, coverage, seen, carried, events, entries, capacity, run, inside, sampled, insideCost},
		collect: func(s *scrape) {
			if m := s.snap.Probe.Mode; m != "" {
				s.set(mode, 1, m)
			}

			for reason, n := range s.snap.Probe.Lost {
				s.set(lost, float64(n), reason)
			}

			for kind, n := range s.snap.Probe.Events {
				s.set(events, float64(n), kind)
			}

			for name, fill := range s.snap.Probe.Maps {
				s.set(entries, float64(fill.Entries), name)
				s.set(capacity, float64(fill.Capacity), name)
			}

			for program, took := range s.snap.Probe.RunTime {
				s.set(run, took.Seconds(), program)
			}
			if took := s.snap.Probe.TLSCost; took > 0 {
				s.set(insideCost, took.Seconds())
			}

			for i := range s.snap.Instances {
				in := &s.snap.Instances[i]
				if in.Statements == nil {
					continue
				}

				for reason, n := range in.Statements.Lost {
					s.set(lostOf, float64(n), labelValues(&in.Instance, reason)...)
				}
				if x := in.Statements.TLSText; x != nil {
					s.set(inside, 1, labelValues(&in.Instance, x.State)...)
					if x.State == state.TLSTextSampled {
						s.set(sampled, x.Share, labelValues(&in.Instance)...)
					}
				}

				t := &in.Statements.Traffic
				if share, ok := t.Coverage(); ok {
					s.set(coverage, share, labelValues(&in.Instance)...)
				}
				if t.SocketBytes > 0 {
					s.set(seen, float64(t.SeenBytes), labelValues(&in.Instance)...)
					s.set(carried, float64(t.SocketBytes), labelValues(&in.Instance)...)
				}
			}
		},
	}
}
