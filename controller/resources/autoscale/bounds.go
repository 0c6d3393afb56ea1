package autoscale

import (
	"fmt"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

const (
	// A scheduled size is requested scheduleLead, plus memberLead for each member, before its period.
	scheduleLead = 5 * time.Minute
	memberLead   = 30 * time.Second
	// noShrinkBefore avoids a decrease that a scheduled period would soon reverse.
	noShrinkBefore = 30 * time.Minute
)

// bounds returns zeros for a dimension that is not scaled.
func bounds(a *v1alpha1.Autoscale, d dimension) (low, high int64) {
	switch {
	case a != nil && d == cpu && a.CPU != nil:
		return a.CPU.Min.MilliValue(), a.CPU.Max.MilliValue()
	case a != nil && d == memory && a.Memory != nil:
		return a.Memory.Min.Value(), a.Memory.Max.Value()
	}
	return 0, 0
}

// minimum returns the smallest allowed size from now until lead has passed.
func minimum(a *v1alpha1.Autoscale, d dimension, now time.Time, lead time.Duration) (state.Demand, error) {
	low, _ := bounds(a, d)
	least := state.Demand{Wanted: low, Reason: reasonMinimum, Evidence: fmt.Sprintf("%s.min is %s", d, d.quantity(low))}
	for i, e := range a.Schedule {
		from, to, err := period(&e, a.TimeZone, now)
		if err != nil {
			return least, fmt.Errorf("spec.autoscale.schedule[%d]: %w", i, err)
		}
		size := d.of(&v1alpha1.ResizeResources{CPU: e.CPU, Memory: e.Memory})
		if size > least.Wanted && !now.Add(lead).Before(from) && now.Before(to) {
			least = state.Demand{Wanted: size, Reason: reasonSchedule, Evidence: fmt.Sprintf(
				"%s is scheduled from %s to %s", d.quantity(size), from.Format(time.RFC3339), to.Format(time.RFC3339))}
		}
	}
	return least, nil
}

// period returns the current or next period of a schedule entry.
func period(e *v1alpha1.ScheduledSize, zone v1alpha1.TimeZone, now time.Time) (from, to time.Time, err error) {
	if e.Start != nil && e.End != nil {
		return e.Start.UTC(), e.End.UTC(), nil
	}
	return (&v1alpha1.Window{Days: e.Days, From: e.From, To: e.To}).Next(now, zone)
}
