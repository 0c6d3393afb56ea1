package exporter

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"github.com/mooring-dev/mooring/agent/api/state"
)

const (
	// nativeSchema is the resolution of state.Operation.Native: 2^3 buckets per power of two, each 9%
	// wide.
	nativeSchema = 3
	// maxGap is how many empty buckets are written out rather than skipped by
	// a new span; a span costs about as much as two empty buckets.
	maxGap = 2
)

// latency declares a histogram with both classic and native buckets, which the client library's constant
// histograms do not support. Servers that do not scrape native histograms need the classic buckets.
func latency(name, help string, labels ...string) *metric {
	return declare("histogram, classic and native", dto.MetricType_HISTOGRAM, name, help, labels)
}

// newHistogram converts op to a histogram, with native buckets if requested. It fails if the classic
// counts do not match the bounds or the total. If only the native counts are inconsistent, it returns
// the classic histogram and an error, because Prometheus rejects a whole scrape for one invalid native
// histogram.
func newHistogram(bounds []float64, op *state.Operation, native bool) (*dto.Histogram, error) {
	if len(op.Classic) != len(bounds)+1 {
		return nil, fmt.Errorf("%d classic counts for %d bounds", len(op.Classic), len(bounds))
	}

	buckets, total := classicBuckets(bounds, op.Classic)
	if total != op.Count {
		return nil, fmt.Errorf("classic counts add up to %d, not to the count %d", total, op.Count)
	}

	h := &dto.Histogram{
		SampleCount: &op.Count,
		SampleSum:   new(unsignedSeconds(op.Sum)),
		Bucket:      buckets,
	}
	if op.Native == nil {
		return h, nil
	}
	if err := checkNative(op.Native, op.Count, nativeSchema); err != nil {
		return h, err
	}

	if native {
		addNative(h, op.Native, nativeSchema)
	}
	return h, nil
}

// latency adds one series to a histogram with classic and native buckets.
func (s *scrape) latency(m *metric, bounds []float64, op *state.Operation, labels ...string) {
	h, err := newHistogram(bounds, op, s.native)
	if err != nil {
		s.omit(fmt.Errorf("%s of %q: %w", m.name, labels, err))
	}
	if h != nil {
		addExemplars(h, bounds, op.Exemplars)
		s.send(m, m.kind, &dto.Metric{Histogram: h}, labels)
	}
}

// classicBuckets returns the cumulative buckets and the sum of all counts. The
// bucket up to +Inf is left to the encoder, which takes it from the count.
func classicBuckets(bounds []float64, counts []uint64) ([]*dto.Bucket, uint64) {
	var total uint64
	// Allocate the buckets together rather than one by one.
	buckets := make([]dto.Bucket, len(bounds))
	cumulative := make([]uint64, len(bounds))
	out := make([]*dto.Bucket, len(bounds))
	for i := range bounds {
		total += counts[i]
		cumulative[i] = total
		buckets[i].UpperBound = &bounds[i]
		buckets[i].CumulativeCount = &cumulative[i]
		out[i] = &buckets[i]
	}
	return out, total + counts[len(bounds)]
}

// checkNative checks that the native buckets are in range and add up to total.
func checkNative(counts map[int]uint64, total uint64, schema int32) error {
	// The buckets of a schema cover the range of a float64, 2^-1074 to 2^1024, and
	// no more.
	lowest := -1074 << schema
	highest := 1024 << schema
	var sum uint64
	for i, n := range counts {
		if i < lowest || i > highest {
			return fmt.Errorf("native bucket %d is outside schema %d", i, schema)
		}
		if n > math.MaxInt64 {
			return errors.New("native count overflows")
		}
		sum += n
	}

	if sum != total {
		return fmt.Errorf("native counts add up to %d, not to the count %d", sum, total)
	}
	return nil
}

// addNative adds native buckets to h. counts must have passed checkNative.
func addNative(h *dto.Histogram, counts map[int]uint64, schema int32) {
	h.Schema = &schema
	h.ZeroThreshold = new(prometheus.DefNativeHistogramZeroThreshold)
	h.ZeroCount = new(uint64(0))
	h.PositiveSpan, h.PositiveDelta = nativeBuckets(counts)
}

// nativeBuckets encodes counts as spans and deltas; see metrics.proto in
// github.com/prometheus/client_model. Each span is a run of consecutive buckets with its offset from the
// previous span. Each delta is the difference from the previous bucket. An empty histogram gets one
// empty span, which marks it as native.
func nativeBuckets(counts map[int]uint64) ([]*dto.BucketSpan, []int64) {
	indices := make([]int, 0, len(counts))
	for i, n := range counts {
		if n > 0 {
			indices = append(indices, i)
		}
	}
	if len(indices) == 0 {
		return []*dto.BucketSpan{{Offset: new(int32(0)), Length: new(uint32(0))}}, nil
	}

	slices.Sort(indices)
	var spans []*dto.BucketSpan
	deltas := make([]int64, 0, len(indices))
	var next int // the bucket after the last one written
	var last int64
	put := func(n int64) {
		deltas = append(deltas, n-last)
		last = n
		*spans[len(spans)-1].Length++
		next++
	}
	for _, i := range indices {
		if gap := i - next; len(spans) == 0 || gap > maxGap {
			spans = append(spans, &dto.BucketSpan{Offset: new(int32(gap)), Length: new(uint32(0))})
			next = i
		}
		for next < i {
			put(0)
		}
		put(int64(counts[i]))
	}
	return spans, deltas
}

func inSeconds(bounds []time.Duration) []float64 {
	out := make([]float64, len(bounds))
	for i, b := range bounds {
		out[i] = b.Seconds()
	}
	return out
}
