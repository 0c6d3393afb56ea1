package report

import (
	"time"

	"github.com/mooring-dev/mooring/agent/api/measure"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// Other is another experiment that injected faults into the targets' database clusters.
type Other struct {
	Name string
	// From and To are when its first fault started and its last fault ended.
	From, To time.Time
}

// Reach returns the start of the history that a report needs. If other experiments distorted the usual
// baseline period, it returns an earlier time, so that the report can find an undisturbed baseline.
func Reach(e *v1alpha1.ChaosExperiment, beside []Other) time.Time {
	from, _, _ := Window(e)
	began := timeOf(e.Status.StartedAt)
	for _, o := range beside {
		if !from.IsZero() && o.From.Before(began) && o.To.Add(BackWithin).After(from) {
			return began.Add(-maxBaseline)
		}
	}
	return from
}

// quiet reports whether a step overlaps neither another experiment nor the recovery period after it.
func (r *Report) quiet(s *measure.Step) bool {
	from := r.at(s.At)
	to := r.at(s.End())
	for _, o := range r.otherExperiments {
		if o.From.Before(to) && o.To.Add(BackWithin).After(from) {
			return false
		}
	}
	return true
}

// cutShort returns an experiment that can be the reason why a target had not recovered, or nil. That is one that
// started after this one had ended, or one that left the databases less than BackWithin to recover.
func (r *Report) cutShort() *Other {
	end := r.at(r.To)
	for i, o := range r.otherExperiments {
		if o.From.Before(end) && o.To.After(r.Ended) && (o.From.After(r.Ended) || o.To.Add(BackWithin).After(end)) {
			return &r.otherExperiments[i]
		}
	}
	return nil
}
