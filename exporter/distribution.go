package exporter

import (
	"fmt"
	"time"

	dto "github.com/prometheus/client_model/go"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// nativeOnly declares a histogram without classic buckets. The text formats do not support native
// buckets, so they get a summary with only a count and a sum.
func nativeOnly(name, help string, labels ...string) *metric {
	return declare("histogram, native", dto.MetricType_HISTOGRAM, name, help, labels)
}

// nativeHistogram adds one series to a nativeOnly histogram. It omits the series if its buckets do not add up to
// its count.
func (s *scrape) nativeHistogram(m *metric, d *state.Distribution, labels ...string) {
	if err := checkNative(d.Native, d.Count, state.DistributionSchema); err != nil {
		s.omit(fmt.Errorf("%s of %q: %w", m.name, labels, err))
		return
	}

	sum := unsignedSeconds(d.Sum)
	if !s.native {
		s.send(m, dto.MetricType_SUMMARY, &dto.Metric{Summary: &dto.Summary{SampleCount: &d.Count, SampleSum: &sum}}, labels)
		return
	}

	h := &dto.Histogram{SampleCount: &d.Count, SampleSum: &sum}
	addNative(h, d.Native, state.DistributionSchema)
	s.send(m, m.kind, &dto.Metric{Histogram: h}, labels)
}

// unsignedSeconds converts an unsigned nanosecond sum from the kernel to seconds. With 1,000 sessions always in
// a transaction, the sum overflows a Duration after 107 days and wraps to zero after twice that time.
func unsignedSeconds(sum time.Duration) float64 {
	if sum < 0 {
		return float64(uint64(sum)) / float64(time.Second)
	}
	return sum.Seconds()
}
