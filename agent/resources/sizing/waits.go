package sizing

import (
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

const (
	// These are average numbers of sessions: those whose waits are named as a cause, and those which make a pile-up.
	// One more waiting session, as in a leader election, is not a pile-up.
	waitingSessions = 0.5
	pileUpSessions  = 1.5
	// These are statements per second: the least that counts as a workload, and the rate at which some statements
	// must arrive during any throttling.
	minRate      = 0.5
	constantRate = 10
	// These are the time constants of usualLoad, normally and during a pile-up.
	usualOver       = 30 * time.Second
	pileUpUsualOver = 12 * time.Hour
)

// Waits is statement time by cause, as the average number of sessions. Unknown is the time of long statements that
// has no wait class. It shows a pile-up, but not its cause.
type Waits struct{ OnCPU, ForCPU, Disk, Client, Asleep, Unknown float64 }

func (w Waits) total() float64 { return w.OnCPU + w.ForCPU + w.Disk + w.Client + w.Asleep }

func (w Waits) waiting() float64 { return w.ForCPU + w.Client + w.Asleep + w.Unknown }

func (w Waits) dominates(sessions float64) bool {
	return sessions >= waitingSessions && sessions > w.total()/2
}

func (w Waits) cause() state.Demand {
	switch max(w.Asleep, w.Client, w.ForCPU, w.Unknown) {
	case w.Asleep:
		return keep(state.DemandLockWaits, "statements mostly wait without needing a CPU, such as for a lock or a replica")
	case w.Client:
		return keep(state.DemandSlowClients, "statements mostly wait for their clients")
	case w.Unknown:
		return keep(notThrottled, "statements pile up without using a CPU, and the cause is unknown")
	}
	return keep(notThrottled, "statements wait for a CPU, but the limit does not throttle them")
}

func (s *Sample) rate() float64 { return float64(s.Statements) / s.Length.Seconds() }

// suffers reports whether a lack of CPU would affect the database's work, and not only a side process.
func (s *Sample) suffers() bool {
	return !s.StatementsKnown || s.FallsBehind || state.StatementsNeedCPU(s.Waits.OnCPU, s.Waits.ForCPU, float64(s.CPUUsed)/1000) ||
		s.throttled() && s.rate() >= constantRate
}

// waitsElsewhere reports whether the statements of an instance at its CPU limit would still wait with a higher one.
func (s *Sample) waitsElsewhere() bool {
	// Sessions also sleep behind a throttled lock holder, so a small share of CPU waits is enough for growth.
	w := s.Waits
	cpuBound := w.ForCPU >= w.total()/10 || s.throttled() && s.saturated() && w.ForCPU > w.OnCPU/2
	return w.dominates(w.Asleep+w.Client) && !cpuBound && !s.FallsBehind
}

// usualLoad contains moving averages of waiting sessions and of statements per second.
type usualLoad struct{ waiting, rate float64 }

// add reports whether sessions pile up instead of doing their usual work, so that usage understates the demand.
func (u *usualLoad) add(s *Sample) (pileUp bool) {
	// CPU waits under throttling end with growth, so they must not become usual.
	waiting := s.Waits.waiting()
	over := usualOver
	if s.throttled() {
		waiting -= s.Waits.ForCPU
	}

	pileUp = waiting >= u.waiting+pileUpSessions && u.rate >= minRate && s.rate() < u.rate/2
	if pileUp {
		over = pileUpUsualOver
	}

	weight := min(1, float64(s.Length)/float64(over))
	u.waiting += weight * (waiting - u.waiting)
	u.rate += weight * (s.rate() - u.rate)
	return pileUp
}
