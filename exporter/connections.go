package exporter

// connections exports how the connections of each instance end, and the traffic that the probe cannot explain.
func connections() family {
	var (
		accepted = counter("db_server_connections_accepted_total",
			"TCP connections that the kernel has established on the instance's ports.", instanceLabels("db_system_name")...)
		ended = counter("db_server_connections_ended_total",
			"TCP connections that have ended. stage is accepted, handshake, login or statements. ended_by is client, server "+
				"or network. result is closed, unused (as by a health check), tls_failed, refused, dropped, idle_closed or "+
				"interrupted. A series is absent until it occurs.",
			instanceLabels("db_system_name", "stage", "ended_by", "result")...)
		audited = counter("db_probe_audited_bytes_total",
			"Bytes that the kernel has counted on the instance's TCP sockets, and that were compared with the probe's records.",
			instanceLabels()...)
		unaccountedBytes = counter("db_probe_unaccounted_bytes_total",
			"The part of db_probe_audited_bytes_total that no counted request, login or stream explains. Statements are "+
				"missing while it rises.", instanceLabels()...)
		unaccounted = counter("db_probe_unaccounted_connections_total",
			"Connections that have carried unaccounted bytes.", instanceLabels()...)
	)
	return family{
		name:    "connections",
		metrics: []*metric{accepted, ended, audited, unaccountedBytes, unaccounted},
		collect: func(s *scrape) {
			for i := range s.snap.Instances {
				in := &s.snap.Instances[i]
				if in.Statements == nil || in.Statements.Outcomes == nil {
					continue
				}

				o := in.Statements.Outcomes
				t := &in.Statements.Traffic
				engine := string(in.Engine)
				for _, e := range o.Ended {
					labels := labelValues(&in.Instance, engine, string(e.Stage), string(e.EndedBy), string(e.Result))
					s.set(ended, float64(e.Count), labels...)
				}

				s.set(accepted, float64(o.Accepted), labelValues(&in.Instance, engine)...)
				s.set(audited, float64(t.AuditedBytes), labelValues(&in.Instance)...)
				s.set(unaccountedBytes, float64(t.UnaccountedBytes), labelValues(&in.Instance)...)
				s.set(unaccounted, float64(o.Unaccounted), labelValues(&in.Instance)...)
			}
		},
	}
}
