package exporter

import "time"

// statements exports the latency of SQL statements and Redis commands. The metric and its labels follow
// the OpenTelemetry conventions for databases.
func statements(classicBounds []time.Duration) family {
	duration := latency("db_server_operation_duration_seconds",
		"Server-side statement duration, measured by eBPF from the receive of the request's first byte "+
			"to the last send of the reply. It excludes network time. "+
			"error_type is \"error\" if an error reply was seen, otherwise empty. Errors inside unread TLS are not seen. "+
			"Slow and failed statements with a traceparent comment are exemplars (trace_id, span_id) in OpenMetrics and protobuf.",
		instanceLabels("db_system_name", "db_operation_name", "error_type")...)
	bounds := inSeconds(classicBounds)
	return family{
		name:    "statements",
		metrics: []*metric{duration},
		collect: func(s *scrape) {
			for i := range s.snap.Instances {
				in := &s.snap.Instances[i]
				ops := s.operations(in)
				for j := range ops {
					op := &ops[j]
					var errorType string
					if op.Error {
						errorType = "error"
					}
					s.latency(duration, bounds, op, labelValues(&in.Instance, string(in.Engine), op.Name, errorType)...)
				}
			}
		},
	}
}
