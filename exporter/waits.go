package exporter

import "github.com/mooring-dev/mooring/agent/api/state"

// maxSamples is the sample budget of a text scrape, minus a reserve for the process and exporter
// metrics.
const maxSamples = 30_000 - 150

// minDetailed digests of each instance have their wait classes even if the scrape exceeds maxSamples.
const minDetailed = 3

// waits exports statement time by wait class, and the counts of abandoned and batched statements.
func waits() family {
	const partial = " Omitted while it is zero, and for the lightest digests if the scrape would exceed 30,000 samples."
	var (
		split = counter("db_server_statement_time_seconds_total",
			"Statement time by wait_class: cpu, run_queue (waiting for a CPU, including throttling), "+
				"queued (not yet read by the server), disk (reads and fsync), "+
				"client, asleep (locks, replicas, other threads) or unattributed. The classes add up to the statements' duration.",
			instanceLabels("db_system_name", "wait_class")...)
		load = counter("db_server_load_seconds_total",
			"Statement time by wait_class, including statements in progress and without logins. Its rate is the load. "+
				"The class of a statement in progress is sampled.",
			instanceLabels("db_system_name", "wait_class")...)
		read = counter("db_server_statement_disk_read_bytes_total",
			"Bytes that statements read from disk.", instanceLabels("db_system_name")...)
		abandoned = counter("db_server_abandoned_statements_total",
			"Statements whose client was gone before the reply.", instanceLabels("db_system_name")...)
		labels = instanceLabels("db_system_name", "digest")
		detail = digestDetail{
			split: counter("db_query_digest_time_seconds_total",
				"Statement time by digest and wait_class."+partial, instanceLabels("db_system_name", "digest", "wait_class")...),
			load: counter("db_query_digest_load_seconds_total", "Statement time by digest, including statements in progress."+partial,
				labels...),
			read: counter("db_query_digest_disk_read_bytes_total", "Bytes read from disk, by digest."+partial, labels...),
			abandoned: counter("db_query_digest_abandoned_total",
				"Statements whose client was gone before the reply, by digest. "+
					"Omitted for the lightest digests if the scrape would exceed 30,000 samples.", labels...),
			batched: counter("db_query_digest_batched_total",
				"Calls that were answered as part of a batch, which has their time, rows and errors."+partial, labels...),
		}
	)
	return family{
		name:    "waits",
		metrics: []*metric{split, load, read, abandoned, detail.split, detail.load, detail.read, detail.abandoned, detail.batched},
		collect: func(s *scrape) {
			longest := 0
			for i := range s.snap.Instances {
				in := &s.snap.Instances[i]
				if in.Statements == nil {
					continue
				}

				engine := string(in.Engine)
				t := in.Statements.Time
				for _, class := range state.WaitClasses() {
					s.set(load, unsignedSeconds(in.Statements.Load.Of(class)), labelValues(&in.Instance, engine, string(class))...)
					s.set(split, unsignedSeconds(t.Of(class)), labelValues(&in.Instance, engine, string(class))...)
				}

				s.set(read, float64(t.DiskReadBytes), labelValues(&in.Instance, engine)...)
				s.set(abandoned, float64(in.Statements.Abandoned), labelValues(&in.Instance, engine)...)
				longest = max(longest, len(in.Statements.Digests))
			}

			// Digests are sorted by total time. Iterate by rank, so that every instance gets its
			// heaviest digests first.
			perDigest := len(state.WaitClasses()) + 4
			for rank := range longest {
				for i := range s.snap.Instances {
					if rank >= minDetailed && s.samples+perDigest > maxSamples {
						return
					}
					if in := &s.snap.Instances[i]; in.Statements != nil && rank < len(in.Statements.Digests) {
						detail.send(s, &in.Instance, &in.Statements.Digests[rank])
					}
				}
			}
		},
	}
}

// digestDetail contains the digest metrics that maxSamples limits.
type digestDetail struct{ split, load, read, abandoned, batched *metric }

// send serves the series of a digest.
func (m digestDetail) send(s *scrape, in *state.Instance, d *state.Digest) {
	set := func(m *metric, value float64, more ...string) {
		if s.snap.Time.Sub(d.Since) < initialZeroPeriod {
			value = 0
		}
		s.set(m, value, append(labelValues(in, string(in.Engine), d.ID), more...)...)
	}
	// Export this counter even at zero, or Prometheus would miss its first increase.
	set(m.abandoned, float64(d.Abandoned))
	if t := d.Load.Total(); t != 0 {
		set(m.load, unsignedSeconds(t))
	}

	if d.Batched > 0 {
		set(m.batched, float64(d.Batched))
	}
	if d.Time.DiskReadBytes > 0 {
		set(m.read, float64(d.Time.DiskReadBytes))
	}

	for _, class := range state.WaitClasses() {
		if t := d.Time.Of(class); t != 0 {
			set(m.split, unsignedSeconds(t), string(class))
		}
	}
}
