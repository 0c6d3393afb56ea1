package profile

import "time"

const (
	// quietShare is the maximum CPU usage of a quiet hour, as a share of the busiest hour.
	quietShare = 0.5
	// quietBelow is the CPU usage, in millicores, up to which an hour is always quiet.
	quietBelow = 100
)

// quiet reports whether a CPU usage, in millicores, is low for this instance.
func (e *entry) quiet(cpu float64) bool { return cpu <= max(quietBelow, quietShare*e.cpu.p95) }

// QuietFrom returns the start of an instance's current or next quiet period. This is the first of two
// consecutive hours that use at most half the CPU of the busiest hour. The second hour gives an
// operation that starts late time to finish. The current hour qualifies only if the last minute was also
// quiet, because today's load can differ from past weeks.
//
// It returns false if there is no quiet period or less than a week of data. It also returns false for a
// week after a replica was promoted, because its load has changed.
func (b *Book) QuietFrom(id string, now time.Time) (time.Time, bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	e := b.entries[id]
	if e == nil || e.cpu.known < WholeWeek || e.recentlyReplica() && e.followed.Before(e.seen) {
		return time.Time{}, false
	}

	quiet := func(hour int) bool {
		hour %= Hours
		return e.Sketches[CPU][hour].minutes() >= minMinutes && e.quiet(float64(e.cpu.hours[hour]))
	}
	first, _ := hourOf(now)
	for i := range Hours + 1 {
		if (i > 0 || e.lastMinuteQuiet) && quiet(first+i) && quiet(first+i+1) {
			return now.UTC().Truncate(time.Hour).Add(time.Duration(i) * time.Hour), true
		}
	}
	return time.Time{}, false
}
