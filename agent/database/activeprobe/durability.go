package activeprobe

import (
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// A replica cannot tell a silent link from an idle primary, so its data is compared with the primary's own position.

const (
	// maxConfirmedLag is how long a confirmed standby may have lacked a part of the primary's log.
	maxConfirmedLag = 5 * time.Second
	// maxStandbys bounds what a server can add to the status, and the number of acknowledgments that it can require.
	maxStandbys = 64
	// durabilityPause is the delay after the server has rejected the queries. Each attempt can add to its log.
	durabilityPause = time.Minute
)

// A durabilityReader returns nil if the server does not show its durability. last is the result of the read probe.
type durabilityReader interface {
	readDurability(last *state.Active) (*durabilityReading, error)
}

// durabilityReading has the server's own position in Position, and no Standbys yet.
type durabilityReading struct {
	state.Durability
	standbys []standbyReading
}

type standbyReading struct {
	state.Standby
	// received is the position that the standby has acknowledged.
	received uint64
}

// positionLog has a primary's recent positions, the oldest first.
type positionLog []timedPosition

type timedPosition struct {
	state.LogPosition
	at time.Time
}

// add appends a position. Of those that are older than keep, only the latest stays.
func (l positionLog) add(p state.LogPosition, now time.Time, keep time.Duration) positionLog {
	if n := len(l); n > 0 && (l[n-1].Log != p.Log || l[n-1].Offset > p.Offset) {
		l = nil // the log was reset
	}
	l = append(l, timedPosition{p, now})
	for len(l) > 1 && now.Sub(l[1].at) > keep {
		l = l[1:]
	}
	return l
}

// judge compares a standby with the primary's positions. It is confirmed only if it has reached one of them, because
// nothing is known about earlier ones.
func (l positionLog) judge(s standbyReading, now time.Time) state.Standby {
	out := s.Standby
	out.Name = state.Truncate(out.Name, maxName, "")
	out.Host = state.Truncate(out.Host, maxNameBytes, "")

	missed := slices.IndexFunc(l, func(p timedPosition) bool { return p.Offset > s.received })
	if missed < 0 {
		out.Confirmed = true
		return out
	}
	lag := now.Sub(l[missed].at)
	out.Confirmed = missed > 0 && lag < maxConfirmedLag
	out.Behind = lag > state.MaxCopyLag
	return out
}

// ofPrimary returns the durability of a primary whose latest position is in the log.
func (l positionLog) ofPrimary(r *durabilityReading, now time.Time) *state.Durability {
	d := r.Durability
	d.Needed = min(d.Needed, maxStandbys)
	d.Listed = d.Listed && len(r.standbys) <= maxStandbys
	if !d.Listed {
		d.Position = l[0].LogPosition
		return &d
	}

	d.Position = state.LogPosition{}
	for _, s := range r.standbys {
		d.Standbys = append(d.Standbys, l.judge(s, now))
	}
	return &d
}

func (w *worker) updateDurability(s durabilityReader) error {
	last := w.result()
	r, err := s.readDurability(last)
	now := time.Now()

	w.mu.Lock()
	defer w.mu.Unlock()
	x := &w.inspection
	x.durabilityDue = now.Add(w.target.Spec.Read / 2) // after the next read probe
	switch {
	case err != nil:
		w.active.Durability = nil
		if asFailure(err).Answered {
			x.durabilityDue = now.Add(durabilityPause)
		}
	case r == nil:
		w.active.Durability = nil
	case last.Role == state.RolePrimary:
		// A replica's own report can be one period older than the primary's.
		x.positions = x.positions.add(r.Position, now, state.MaxCopyLag+w.target.Spec.Read)
		w.active.Durability = x.positions.ofPrimary(r, now)
	default:
		w.active.Durability = &r.Durability
	}
	return err
}

// forgetDurability drops what was read in another role. The caller must hold mu.
func (w *worker) forgetDurability() {
	w.active.Durability = nil
	w.inspection.positions = nil
	w.inspection.durabilityDue = time.Time{}
}
