package resize

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/mooring-dev/mooring/agent/api/guard"
)

// requestLog records when the agent has sent requests to each server. Repeated dry runs would otherwise look like a
// workload, and their end like an outage. Counting at the sender also works with TLS. The zero value is ready to use.
type requestLog struct {
	mu sync.Mutex
	by map[string][]time.Time
}

func (l *requestLog) add(id string, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.by == nil {
		l.by = map[string][]time.Time{}
	}
	oldest := now.Add(-guard.Lookback - guard.Baseline)
	maps.DeleteFunc(l.by, func(_ string, times []time.Time) bool { return times[len(times)-1].Before(oldest) })
	l.by[id] = append(l.by[id][countBefore(l.by[id], oldest):], now)
}

func (l *requestLog) between(id string, from, to time.Time) uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return uint64(max(0, countBefore(l.by[id], to)-countBefore(l.by[id], from)))
}

func countBefore(times []time.Time, t time.Time) int {
	n, _ := slices.BinarySearchFunc(times, t, time.Time.Compare)
	return n
}
