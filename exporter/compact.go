package exporter

import (
	"maps"
	"math"
	"path"
	"slices"
	"sync"
	"time"

	dto "github.com/prometheus/client_model/go"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// compactDigests is the number of digests per instance in the compact set.
const compactDigests = 3

// The operation names of the compact set. The shipped rules distinguish no others.
const (
	interactive = "interactive"
	bulk        = "bulk"
)

// compactOmitted matches the metrics that no shipped rule, dashboard or command reads from /metrics.
var compactOmitted = []string{
	"container_cpu_cfs_throttled_seconds_total", "container_cpu_system_seconds_total", "container_cpu_us*",
	"container_file_descriptors", "container_fs_reads_total", "container_fs_writes_total", "container_memory_*_bytes",
	"container_memory_cache", "container_memory_rss", "container_memory_swap", "container_oom_events_total",
	"container_pressure_cpu_stalled_seconds_total", "container_spec_memory_limit_bytes", "container_threads_max",
	"db_probe_coverage_ratio", "db_query_digest_disk_read_bytes_total", "db_server_cache_*",
	"db_server_checkpoints_total", "db_server_log_bytes_total",
	"db_probe_unaccounted_connections_total", "db_server_connections_*",
	"mooring_instance_advised_*", "mooring_instance_cgroup_shared",
	"mooring_instance_directory_contents_age_seconds", "mooring_instance_directory_contents_inodes",
	"mooring_instance_file_descriptors_complete", "mooring_instance_numa_memory_bytes",
	"mooring_instance_partner_ratio", "mooring_instance_read_success", "mooring_instance_runtime_drift",
	"mooring_instance_spare_*", "mooring_instance_survey_age_seconds", "mooring_instance_tcp_sent_segments_total",
}

// compactSparse matches the metrics whose series are omitted until they first differ from zero. No alert may depend on
// their zeros.
var compactSparse = []string{
	"container_cpu_cfs_*", "container_fs_*", "container_memory_failures_total", "container_pressure_*",
	"container_tasks_state", "db_active_probe_failures_total", "db_query_digest_abandoned_total",
	"db_server_abandoned_statements_total", "db_server_deadlocks_total", "db_server_load_seconds_total",
	"db_server_logins_total", "db_server_requests_blocked", "db_server_rows_total",
	"db_server_statement_disk_read_bytes_total", "db_server_statement_time_seconds_total",
	"db_server_stream_bytes_total", "db_server_unread_requests_total", "mooring_instance_deleted_open_bytes",
	"mooring_instance_memory_events_total", "mooring_instance_memory_kind_bytes", "mooring_instance_tcp_*_total",
	"mooring_instance_cpu_throttled_seconds_total", "mooring_records_limited_total",
	"mooring_instance_block_io_duration_seconds", "mooring_instance_fsync_duration_seconds",
	"mooring_instance_tcp_unacknowledged_segments", "db_query_digest_errors_total",
	"db_query_digest_rows_total", "db_server_response_blocked_seconds_total",
	"db_probe_unaccounted_bytes_total",
}

// compactRequired names the series of sparse metrics that are always served, by their last label. Alerts need them
// without delay, or panels would show "unknown" without them.
var compactRequired = map[string]string{
	"db_active_probe_failures_total": "starting", "db_server_load_seconds_total": "cpu",
	"db_server_logins_total": "failed", "db_server_unread_requests_total": "encrypted",
}

// The classic buckets of the compact set include the bounds next to the alerts' thresholds of 20 ms and 100 ms.
var (
	compactStatementBounds = []float64{0.0005, 0.0025, 0.01, 0.025, 0.1, 0.5, 2.5, 10}
	compactIOBounds        = []float64{0.001, 0.01, 0.025, 0.1, 1}
)

func matchesAny(patterns []string, name string) bool {
	return slices.ContainsFunc(patterns, func(p string) bool {
		ok, _ := path.Match(p, name) // the patterns are constant
		return ok
	})
}

// compactor reduces scrapes to the compact set. It is safe for concurrent use.
type compactor struct {
	mu     sync.Mutex
	sparse map[seriesKey]sparseState
}

type seriesKey struct {
	metric *metric
	labels uint64
}

type sparseState struct {
	seen time.Time
	// hidden is true while the series has only been zero. revealed is when that ended.
	hidden   bool
	revealed time.Time
}

// admit reports whether the set includes a series, which it may modify.
func (c *compactor) admit(key seriesKey, series *dto.Metric, labels []string, now time.Time) bool {
	m := key.metric
	if h := series.Histogram; len(h.GetBucket()) > 0 {
		bounds := compactIOBounds
		if at := slices.Index(m.labels, "db_operation_name"); at >= 0 {
			bounds = compactStatementBounds
			if labels[at] == bulk {
				bounds = nil
			}
		}
		thinBuckets(h, bounds)
	}
	if !m.sparse || compactRequired[m.name] == labels[len(labels)-1] {
		return true
	}
	zero := series.GetCounter().GetValue() == 0 && series.GetGauge().GetValue() == 0 &&
		series.GetHistogram().GetSampleCount() == 0
	c.mu.Lock()
	defer c.mu.Unlock()
	s, known := c.sparse[key]

	s.seen = now
	if !known {
		s.hidden = zero
	} else if s.hidden && !zero {
		s.hidden = false
		s.revealed = now
	}

	c.sparse[key] = s
	if series.Counter != nil && now.Sub(s.revealed) < initialZeroPeriod {
		*series.Counter.Value = 0
	}
	return !s.hidden
}

// expire forgets the series that recent scrapes did not have.
func (c *compactor) expire(now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.sparse, func(_ seriesKey, s sparseState) bool { return now.Sub(s.seen) > time.Minute })
}

// thinBuckets keeps only the given classic buckets. An exemplar moves to the next one that remains.
func thinBuckets(h *dto.Histogram, bounds []float64) {
	var exemplar *dto.Exemplar
	kept := h.Bucket[:0]
	for _, b := range h.Bucket {
		if b.Exemplar != nil {
			exemplar = b.Exemplar
		}
		if slices.Contains(bounds, b.GetUpperBound()) || math.IsInf(b.GetUpperBound(), 1) {
			b.Exemplar = exemplar
			exemplar = nil
			kept = append(kept, b)
		}
	}
	h.Bucket = kept
}

// operationClass returns interactive or bulk, or "" for a login.
func operationClass(name string) string {
	switch name {
	case "auth":
		return ""
	case "copy", "ddl", "admin", "fetch":
		return bulk
	}
	return interactive
}

// operations returns an instance's operations. The compact set merges them by class and outcome.
func (s *scrape) operations(in *state.InstanceStatus) []state.Operation {
	if s.compact == nil {
		return in.Operations
	}
	var out []state.Operation
	for _, op := range in.Operations {
		op.Name = operationClass(op.Name)
		if op.Name == "" {
			continue
		}

		i := slices.IndexFunc(out, func(o state.Operation) bool { return o.Name == op.Name && o.Error == op.Error })
		if i < 0 {
			op.Classic = slices.Clone(op.Classic)
			out = append(out, op)
			continue
		}
		m := &out[i]
		addTraffic(m, &op)
		m.Count = m.Count + op.Count
		m.Sum = m.Sum + op.Sum
		m.Exemplars = slices.Concat(m.Exemplars, op.Exemplars)
		if m.Native != nil {
			m.Native = addBuckets(m.Native, op.Native)
		}
		for j := range min(len(m.Classic), len(op.Classic)) {
			m.Classic[j] += op.Classic[j]
		}
	}
	return out
}

// sumOverCPUs replaces the series of a counter that has the label cpu with their sums. A node with 256 CPUs would
// otherwise have more of them than 20 instances have series.
func sumOverCPUs(f *dto.MetricFamily) {
	var kept []*dto.Metric
	for _, series := range f.Metric {
		labels := slices.DeleteFunc(slices.Clone(series.Label), func(l *dto.LabelPair) bool { return l.GetName() == "cpu" })
		i := slices.IndexFunc(kept, func(k *dto.Metric) bool {
			return slices.EqualFunc(k.Label, labels, func(a, b *dto.LabelPair) bool { return a.GetValue() == b.GetValue() })
		})
		if i < 0 {
			kept = append(kept, series)
			series.Label = labels
		} else {
			*kept[i].Counter.Value += series.Counter.GetValue()
		}
	}
	f.Metric = kept
}
