package history

import (
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
)

// fit moves the edges of a period to those of steps, because a step cannot be split.
//
// A past period grows to include a long step if a whole fine step of that is inside, and loses any other. It therefore
// has the same fine steps however they are merged, or it is wider. A period that ends now only loses a long first step.
func (q Query) fit(points []trend.Summary) (from, to time.Time) {
	from = q.From
	if s := stepAcross(points, q.From); s != nil {
		switch {
		case q.Past && isMerged(s) && s.End().Sub(q.From) >= trendbook.MinStep:
			from = s.Start
		case q.Past, s.Length > trend.MaxGap:
			from = s.End()
		}
	}

	to = q.To
	if s := stepAcross(points, q.To); s != nil && q.Past {
		to = s.Start
		if isMerged(s) && q.To.Sub(s.Start) >= trendbook.MinStep {
			to = s.End()
		}
	}
	if !from.Before(to) {
		return q.From, q.To
	}
	return from, to
}

func isMerged(s *trend.Summary) bool { return s.Length > trend.Step*3/2 }

// stepAcross returns the step that starts before t and ends after it, or nil.
func stepAcross(points []trend.Summary, t time.Time) *trend.Summary {
	i, _ := slices.BinarySearchFunc(points, t, startsAt)
	if i == 0 || !points[i-1].End().After(t) {
		return nil
	}
	return &points[i-1]
}
