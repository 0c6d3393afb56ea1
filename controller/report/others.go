package report

import (
	"time"

	"github.com/mooring-dev/mooring/controller/v1alpha1"
)

// Other is another experiment that broke database clusters of the targets.
type Other struct {
	Name string
	// From and To are when its first fault began and its last one was over.
	From, To time.Time
}

// Reach is since when a report has to know what the targets did: longer ago than what it shows
// where others had broken them in that time, as that is not what clients were used to.
func Reach(e *v1alpha1.ChaosExperiment, beside []Other) time.Time {
	from, _, _ := Window(e)
	began := timeOf(e.Status.StartedAt)
	for _, o := range beside {
		if !from.IsZero() && o.From.Before(began) && o.To.Add(BackWithin).After(from) {
			return began.Add(-longest)
		}
	}
	return from
}

// quiet says that no other experiment's fault was in force in a step, nor in the time that databases
// may take to come back from one.
func (r *Report) quiet(s *Step) bool {
	from, to := r.at(s.At), r.at(s.End())
	for _, o := range r.beside {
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
	for i, o := range r.beside {
		if o.From.Before(end) && o.To.After(r.Ended) && (o.From.After(r.Ended) || o.To.Add(BackWithin).After(end)) {
			return &r.beside[i]
		}
	}
	return nil
}
