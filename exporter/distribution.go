package exporter

import (
	"fmt"
	"time"

	dto "github.com/prometheus/client_model/go"

	"github.com/mooring-dev/mooring/agent/state"
)

// nativeOnly declares a histogram without classic buckets. In the text formats,
// which have no others, it is a summary without quantiles: its count and its sum.
func nativeOnly(name, help string, labels ...string) *metric {
	return declare("histogram, native", dto.MetricType_HISTOGRAM, name, help, labels)
}

// spread sends one series of m, which nativeOnly made. It leaves out one whose
// buckets do not add up to its count.
func (s *scrape) spread(m *metric, d *state.Distribution, labels ...string) {
	if err := checkNative(d.Native, d.Count, state.DistributionSchema); err != nil {
		s.omit(fmt.Errorf("%s of %q: %w", m.name, labels, err))
		return
	}
	sum := unsigned(d.Sum)
	if !s.native {
		s.send(m, dto.MetricType_SUMMARY, &dto.Metric{Summary: &dto.Summary{SampleCount: &d.Count, SampleSum: &sum}}, labels)
		return
	}
	h := &dto.Histogram{SampleCount: &d.Count, SampleSum: &sum}
	addNative(h, d.Native, state.DistributionSchema)
	s.send(m, m.kind, &dto.Metric{Histogram: h}, labels)
}

// unsigned is a sum of the kernel's in seconds. A thousand sessions that are always
// in a transaction have more than a Duration holds after 107 days, and begin anew after twice that.
func unsigned(sum time.Duration) float64 {
	if sum < 0 {
		return float64(uint64(sum)) / float64(time.Second)
	}
	return sum.Seconds()
}
