package exporter

import (
	"fmt"
	"hash/maphash"
	"slices"
	"strings"
	"time"

	dto "github.com/prometheus/client_model/go"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// scrape accumulates one response to Prometheus. It is not safe for concurrent use.
type scrape struct {
	snap *state.Snapshot
	now  time.Time
	// native is true if the response format supports native histograms.
	native bool
	// compact is nil for the full set.
	compact *compactor
	served  map[*metric]*served
	labels  labelCache
	// samples is the number of samples added so far, as a text format counts them.
	samples int

	// omitted and first refer to the family that is being collected.
	omitted int
	first   error // why the first omitted series was left out

	// duplicateErr is the error for the first duplicate series. Duplicates are omitted.
	duplicateErr error
}

// served contains the series collected for one metric.
type served struct {
	*dto.MetricFamily
	seen map[uint64]struct{} // hashes of the labels of its series
}

func newScrape(snap *state.Snapshot, now time.Time, native bool) *scrape {
	return &scrape{
		snap: snap, now: now, native: native,
		served: make(map[*metric]*served),
		labels: labelCache{pairs: make(map[string]*dto.LabelPair)},
	}
}

// result returns the collected metrics, and an error if there was a duplicate series.
func (s *scrape) result() ([]*dto.MetricFamily, error) {
	all := make([]*dto.MetricFamily, 0, len(s.served))
	for m, f := range s.served {
		if s.compact != nil && m.kind == dto.MetricType_COUNTER && slices.Contains(m.labels, "cpu") {
			sumOverCPUs(f.MetricFamily)
		}
		all = append(all, f.MetricFamily)
	}
	return all, s.duplicateErr
}

// run collects one family and returns an error if it is incomplete. It recovers from panics, so that one
// bad value cannot fail the whole scrape.
func (s *scrape) run(f family) (err error) {
	s.omitted = 0
	s.first = nil
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("collect %s: panic: %v", f.name, p)
		}
	}()
	f.collect(s)
	if s.omitted > 0 {
		return fmt.Errorf("collect %s: %d series left out, first: %w", f.name, s.omitted, s.first)
	}
	return nil
}

// omit records that a series was omitted.
func (s *scrape) omit(err error) {
	if s.omitted == 0 {
		s.first = err
	}
	s.omitted++
}

// set adds one series to a gauge, counter or untyped metric.
func (s *scrape) set(m *metric, value float64, labels ...string) {
	var series dto.Metric
	switch m.kind {
	case dto.MetricType_GAUGE:
		series.Gauge = &dto.Gauge{Value: &value}
	case dto.MetricType_COUNTER:
		series.Counter = &dto.Counter{Value: &value}
	default:
		series.Untyped = &dto.Untyped{Value: &value}
	}
	s.send(m, m.kind, &series, labels)
}

// send adds a series to m. It omits a duplicate, which would make the server reject the whole scrape.
func (s *scrape) send(m *metric, kind dto.MetricType, series *dto.Metric, values []string) {
	if len(values) != len(m.labels) {
		s.omit(fmt.Errorf("%s has %d labels, not %d", m.name, len(m.labels), len(values)))
		return
	}

	var hash uint64
	series.Label, hash = s.labels.of(m, values)
	if s.compact != nil && (m.omitted || !s.compact.admit(seriesKey{m, hash}, series, values, s.now)) {
		return
	}

	f := s.served[m]
	if f == nil {
		f = &served{&dto.MetricFamily{Name: &m.name, Help: &m.help, Type: &kind}, make(map[uint64]struct{})}
		s.served[m] = f
	}
	if _, ok := f.seen[hash]; ok {
		err := fmt.Errorf("%s of %q is there twice", m.name, values)
		s.omit(err)
		if s.duplicateErr == nil {
			s.duplicateErr = err
		}
		return
	}

	f.seen[hash] = struct{}{}
	f.Metric = append(f.Metric, series)
	switch buckets := len(series.GetHistogram().GetBucket()); {
	case buckets > 0:
		s.samples += buckets + 3 // +Inf, sum and count
	case series.Histogram != nil || series.Summary != nil:
		s.samples += 2
	default:
		s.samples++
	}
}

// seed is used to hash label values.
var seed = maphash.MakeSeed()

// labelCache builds label pairs and reuses them for consecutive series, which often belong to the same
// digest or instance.
type labelCache struct {
	names, values []string // of the last series
	last          []*dto.LabelPair
	hash          uint64
	pairs         map[string]*dto.LabelPair // the latest pair for each label name
}

// of returns a series' labels, sorted by name, and their hash. It retains the values slice.
func (l *labelCache) of(m *metric, values []string) ([]*dto.LabelPair, uint64) {
	if l.last != nil && slices.Equal(m.labels, l.names) && slices.Equal(values, l.values) {
		return l.last, l.hash
	}

	var hash maphash.Hash
	hash.SetSeed(seed)
	l.names = m.labels
	l.values = values
	l.last = make([]*dto.LabelPair, len(values))
	for i, from := range m.sorted {
		name := &m.labels[from]
		value := values[from]
		pair := l.pairs[*name]
		if pair == nil || pair.GetValue() != value {
			pair = &dto.LabelPair{Name: name, Value: new(valid(value))}
			l.pairs[*name] = pair
		}
		l.last[i] = pair
		hash.WriteString(pair.GetValue())
		hash.WriteByte(0xff) // a separator that never occurs in UTF-8
	}

	l.hash = hash.Sum64()
	return l.last, l.hash
}

// valid replaces invalid UTF-8 in a label value. A cgroup name can contain any bytes, and one invalid
// label makes Prometheus reject the whole scrape.
func valid(value string) string { return strings.ToValidUTF8(value, "\uFFFD") }
