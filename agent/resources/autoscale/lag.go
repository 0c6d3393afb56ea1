package autoscale

import (
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

const (
	// Less lag than this is normal.
	minLag      = time.Second
	minLagBytes = 1 << 20
	// lagRiseLasts bridges the time between two probes.
	lagRiseLasts = 30 * time.Second
)

// lag tracks whether a replica falls behind.
type lag struct {
	delay time.Duration
	bytes int64
	known bool
	// rose is the time of the latest change, if that was an increase.
	rose time.Time
}

// add reports whether the lag is growing.
func (l *lag) add(now time.Time, a *state.Active) bool {
	if a == nil || a.Role != state.RoleReplica { // a primary reports the lag of its replicas
		*l = lag{}
		return false
	}
	before := *l

	l.known = true
	if a.Lag != nil {
		l.delay = *a.Lag
	}

	if a.LagBytes != nil {
		l.bytes = *a.LagBytes
	}
	switch {
	case before.known && (l.delay > max(before.delay, minLag) || l.bytes > max(before.bytes, minLagBytes)):
		l.rose = now
	case l.delay < before.delay || l.bytes < before.bytes:
		l.rose = time.Time{}
	}
	return now.Sub(l.rose) < lagRiseLasts
}
