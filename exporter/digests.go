package exporter

import (
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/sql/sqltext"
)

// maxQueryBytes limits a statement's text in a label, because a server with a label length limit rejects
// the whole scrape. mooringctl shows the full text.
const maxQueryBytes = 256

// initialZeroPeriod is how long a new digest or error code is exported as zero. Prometheus does not count a
// series' first value as an increase, so it would otherwise miss a statement that runs once a night. The
// period must exceed the scrape interval (docs/monitoring.md). A digest that is evicted sooner, for
// example when the node gains instances, shows no increase.
const initialZeroPeriod = 30 * time.Second

// digests exports each instance's statement metrics by digest.
func digests() family {
	labels := instanceLabels("db_system_name", "digest")
	var (
		duration = nativeOnly("db_query_digest_duration_seconds",
			"Statement duration by digest. The digest is 16 hexadecimal digits, other (not tracked individually), unsampled (text not read), tls (encrypted), none (no text) or batch (pipelines with unknown members). "+
				"Calls that were answered as part of a batch are not included. The time of all digests adds up to the instance's total. "+
				"A new digest reports zero for 30s so that Prometheus sees its first increase. Buckets require the protobuf format.",
			labels...)
		failed = counter("db_query_digest_errors_total",
			"Statements that returned an error, by digest. Errors inside unread TLS are not counted.", labels...)
		rows = counter("db_query_digest_rows_total",
			"Rows returned or affected, by digest, if the protocol reports them.", labels...)
		info = gauge("db_query_digest_info",
			"Always 1. The digest's text without literals, shortened to 256 bytes. Empty without a token, or if the policy hides texts. Absent for other, unsampled, tls, none and batch.",
			instanceLabels("db_system_name", "digest", "db_operation_name", "query")...)
		slow = counter("db_slow_queries_total",
			"Statements that took at least the instance's slow threshold.", instanceLabels("db_system_name")...)
	)
	return family{
		name:    "digests",
		metrics: []*metric{duration, failed, rows, info, slow},
		collect: func(s *scrape) {
			for i := range s.snap.Instances {
				in := &s.snap.Instances[i]
				if in.Statements == nil {
					continue
				}

				engine := string(in.Engine)
				s.set(slow, float64(in.Statements.Slow), labelValues(&in.Instance, engine)...)
				for j := range in.Statements.Digests {
					d := &in.Statements.Digests[j]
					if s.compact != nil && state.IsSpecialDigest(d.ID) && d.Duration.Count == 0 {
						continue
					}
					if s.snap.Time.Sub(d.Since) < initialZeroPeriod {
						d = &state.Digest{ID: d.ID, Operation: d.Operation, Text: d.Text}
					}

					l := labelValues(&in.Instance, engine, d.ID)
					s.nativeHistogram(duration, &d.Duration, l...)
					s.set(failed, float64(d.Errors), l...)
					s.set(rows, float64(d.Rows), l...)
					if !state.IsSpecialDigest(d.ID) { // a normalized text has no line breaks
						s.set(info, 1, labelValues(&in.Instance, engine, d.ID, d.Operation, sqltext.Shorten(d.Text, maxQueryBytes))...)
					}
				}
			}
		},
	}
}
