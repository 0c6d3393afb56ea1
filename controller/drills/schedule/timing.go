package schedule

import (
	"errors"
	"fmt"
	"time"

	"github.com/robfig/cron/v3"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/controller/api/faultspec"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
	"github.com/mooring-dev/mooring/controller/cluster/kube"
	"github.com/mooring-dev/mooring/controller/cluster/lifecycle"
)

// dueTime returns the most recent scheduled time that has no run yet, or zero if there is none. It also
// returns the next scheduled time.
func dueTime(s *v1alpha1.ChaosSchedule, now time.Time) (due, next time.Time, err error) {
	zone, err := time.LoadLocation(s.Spec.TimeZone)
	if err != nil {
		return due, next, fmt.Errorf("unknown time zone %q: use an IANA name such as Europe/Berlin", s.Spec.TimeZone)
	}

	times, err := cron.ParseStandard(s.Spec.Schedule)
	if err != nil {
		return due, next, fmt.Errorf("invalid schedule %q: %w", s.Spec.Schedule, err)
	}

	late := faultspec.LateStart
	if s.Spec.StartingDeadline != nil {
		late, err = s.Spec.StartingDeadline.Parse()
		if err != nil {
			return due, next, fmt.Errorf("startingDeadline: %w", err)
		}
	}

	// Skip times that have missed the starting deadline or precede the schedule's creation. Also skip
	// times before a user changed or resumed the schedule, so that this starts no unexpected run.
	since := now.Add(-late)
	if c := meta.FindStatusCondition(s.Status.Conditions, v1alpha1.Scheduled); c != nil && c.ObservedGeneration != s.Generation {
		since = now
	}

	for _, at := range []*metav1.Time{&s.CreationTimestamp, s.Status.LastTime} {
		if at != nil && at.After(since) {
			since = at.Time
		}
	}

	for next = times.Next(since.In(zone)); !next.IsZero() && !next.After(now); next = times.Next(next) {
		due = next
	}
	if next.IsZero() {
		return due, next, errors.New("the schedule matches no time in the next five years")
	}
	return due, next, nil
}

// windowFor fits a run of the given length into the time windows. latest is the last possible start in a
// window that is open now. next is when the next window that is long enough opens. Each is zero if there
// is no such window.
func windowFor(all []v1alpha1.Window, now time.Time, length time.Duration) (latest, next time.Time, err error) {
	for i := range all {
		// Yesterday's window can extend into today. The next window is at most one week away.
		for day := -1; day <= 7; day++ {
			from, to, err := all[i].On(now.AddDate(0, 0, day))
			if err != nil {
				return latest, next, err
			}

			last := to.Add(-length)
			switch {
			case from.IsZero() || last.Before(from):
			case !now.Before(from) && !now.After(last):
				if last.After(latest) {
					latest = last
				}
			case from.After(now) && (next.IsZero() || from.Before(next)):
				next = from
			}
		}
	}
	return latest, next, nil
}

// latestStart returns the latest start time that the windows and blackouts allow, or zero if there is no
// limit. If a run cannot start now, it returns a rejection and the time to check again.
func latestStart(s *v1alpha1.ChaosSchedule, now time.Time, length time.Duration) (until, again time.Time, no *kube.Rejection) {
	for _, b := range s.Spec.Blackouts {
		from := b.From.Time
		if s.Spec.Workflow != nil {
			from = from.Add(-length) // the workflow's last experiment must also start before the blackout
		} else if e := s.Spec.Experiment; e != nil && e.Canary != nil {
			from = from.Add(-faultspec.CanaryStartWithin)
		}

		switch {
		case !now.Before(from) && now.Before(b.To.Time):
			return until, b.To.Time, kube.Reject(reasonBlackout, "no experiment starts before %s: %s", b.To.Format(time.RFC3339), b.Reason)
		case from.After(now) && (until.IsZero() || from.Before(until)):
			until = from
		}
	}

	if len(s.Spec.Windows) == 0 {
		return until, again, nil
	}

	zone, err := time.LoadLocation(s.Spec.TimeZone)
	if err != nil {
		return until, again, kube.Reject(reasonBadSchedule, "%s", err)
	}

	last, next, err := windowFor(s.Spec.Windows, now.In(zone), length)
	switch {
	case err != nil:
		return until, again, kube.Reject(reasonBadSchedule, "windows: %s", err)
	case last.IsZero() && next.IsZero():
		return until, again, kube.Reject(reasonBadSchedule, "no window is long enough for a run, which can take %v", length)
	case last.IsZero():
		return until, next, kube.Reject(reasonOutside, "a run of %v does not fit in a window now; the next window opens at %s", length,
			next.Format(time.RFC3339))
	case until.IsZero() || last.Before(until):
		until = last
	}
	return until, again, nil
}

// limitStartingDeadline shortens an experiment's startingDeadline, so that it expires no later than
// until.
func limitStartingDeadline(e *v1alpha1.ChaosExperimentSpec, now, until time.Time) {
	if e.StartingDeadline == nil || until.IsZero() {
		return
	}

	left := until.Sub(now).Truncate(time.Second)
	if d, err := e.StartingDeadline.Parse(); err != nil || d <= left {
		return
	}

	e.StartingDeadline = nil
	if left >= lifecycle.StartGrace { // the minimum startingDeadline
		d := crdtypes.DurationOf(left)
		e.StartingDeadline = &d
	}
}
