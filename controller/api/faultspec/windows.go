package faultspec

import (
	"fmt"
	"time"

	"github.com/robfig/cron/v3"

	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// WindowWarning returns a warning if a schedule's windows let no run of the given length start within a year. It
// returns "" for an invalid schedule, which validation reports.
func WindowWarning(s *v1alpha1.ChaosScheduleSpec, now time.Time, length time.Duration) string {
	zone, badZone := time.LoadLocation(s.TimeZone)
	times, badTimes := cron.ParseStandard(s.Schedule)
	late, badDeadline := s.StartingDeadline.Or(LateStart)
	if len(s.Windows) == 0 || badZone != nil || badTimes != nil || badDeadline != nil {
		return ""
	}

	for i := range s.Windows {
		var due time.Time
		for day := -1; day <= 366; day++ { // yesterday's window can extend into today
			from, to, err := s.Windows[i].On(now.In(zone).AddDate(0, 0, day))
			if err != nil {
				return ""
			}

			last := to.Add(-length)
			if from.IsZero() || last.Before(from) {
				continue
			}
			// A run that is due before the window opens waits for it, up to the starting deadline.
			if earliest := from.Add(-late); !due.After(earliest) {
				due = times.Next(earliest)
			}
			if !due.After(last) { // also true if the schedule matches no time at all
				return ""
			}
		}
	}

	return fmt.Sprintf("no run can start in the next 12 months, because no time of schedule %q lets a run start and finish inside a window: "+
		"change schedule, windows or startingDeadline", s.Schedule)
}
