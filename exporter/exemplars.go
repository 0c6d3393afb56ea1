package exporter

import (
	"math"
	"slices"

	dto "github.com/prometheus/client_model/go"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// addExemplars gives each classic bucket its latest exemplar, and a native histogram all of them.
func addExemplars(h *dto.Histogram, bounds []float64, exemplars []state.Exemplar) {
	for _, x := range exemplars {
		e := &dto.Exemplar{
			Label: []*dto.LabelPair{{Name: new("trace_id"), Value: &x.TraceID}, {Name: new("span_id"), Value: &x.SpanID}},
			Value: new(x.Duration.Seconds()), Timestamp: timestamppb.New(x.Time),
		}
		i, _ := slices.BinarySearch(bounds, e.GetValue())
		if i == len(h.Bucket) {
			h.Bucket = append(h.Bucket, &dto.Bucket{UpperBound: new(math.Inf(1)), CumulativeCount: h.SampleCount})
		}

		h.Bucket[i].Exemplar = e
		if h.Schema != nil {
			h.Exemplars = append(h.Exemplars, e)
		}
	}
}
