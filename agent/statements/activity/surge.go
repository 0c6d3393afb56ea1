package activity

import "time"

const (
	// The recent and the usual load are moving averages over these periods.
	recentLoad = 5 * time.Second
	usualLoad  = 30 * time.Minute
	// minSurge is the average number of statements that is worth a query.
	minSurge = 0.1
)

// surgeWatch notices when many short statements add up, which no single old one would show.
type surgeWatch struct {
	last          time.Time
	total         time.Duration
	recent, usual float64
}

// unusual takes a cumulative statement time, and reports whether it grows at least twice as fast as usual.
func (w *surgeWatch) unusual(now time.Time, total time.Duration) bool {
	if passed := now.Sub(w.last).Seconds(); !w.last.IsZero() && passed > 0 {
		load := max(0, total-w.total).Seconds() / passed
		w.recent += (load - w.recent) * min(1, passed/recentLoad.Seconds())
		w.usual += (load - w.usual) * min(1, passed/usualLoad.Seconds())
	}
	w.last = now
	w.total = total
	return w.recent >= max(minSurge, 2*w.usual)
}
