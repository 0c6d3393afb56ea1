package injector

import (
	"errors"
	"fmt"
	"time"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/keeper"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
)

// requestKey holds the fields that identify a repeated request.
type requestKey struct {
	Instance string        `json:"instance"`
	Duration time.Duration `json:"duration"`
	NotAfter time.Time     `json:"notAfter,omitzero"`
	Lease    time.Duration `json:"lease,omitempty"`
}

const (
	// minLease tolerates a renewal that is one second late. maxLease is the longest controller outage
	// that a fault can survive.
	minLease = 3 * time.Second
	maxLease = 10 * time.Minute
	// watchdogGrace is how long the watchdog waits after a lease expires. A running agent ends the fault
	// first.
	watchdogGrace = 2 * time.Second
	// expiryPollInterval is the maximum time between expiry checks. Go timers pause while the machine is
	// suspended, but deadlines do not.
	expiryPollInterval = time.Second
	// containerEnded is the reason of a fault that ended because its target container exited.
	containerEnded = "container ended"
	// containerExitGrace is how long the agent waits for the container to exit after a fault ends by itself.
	// The other processes exit later than the server. If the container keeps running, the reason is
	// reasonEndedEarly.
	containerExitGrace = 3 * time.Second
)

// sameEnd reports whether a repeated request has the same duration or the same NotAfter time. In the
// second case its duration is the remaining time, and can differ.
func (a requestKey) sameEnd(d time.Duration, notAfter time.Time) bool {
	return a.Duration == 0 || a.Duration == d || !notAfter.IsZero() && a.NotAfter.Equal(notAfter)
}

func validLease(d time.Duration) error {
	if d != 0 && (d < minLease || d > maxLease) {
		return fmt.Errorf("lease %v is not between %v and %v", d, minLease, maxLease)
	}
	return nil
}

// lease sets the lease of f to expire d from now. It does nothing if d is 0. The caller holds mu.
func (ma *Manager) lease(f *activeFault, d time.Duration) {
	if d == 0 {
		return
	}
	f.request.Lease = d
	f.leaseUntil = ma.host.Uptime() + d
	f.LeaseUntil = time.Now().Add(d)
}

// renew extends the lease of an active fault. If the fault has already expired, renew ends it, even if
// its timer has not fired yet. The caller holds mu.
func (ma *Manager) renew(f *activeFault, d time.Duration) error {
	if f.Phase != state.FaultActive {
		return nil
	}
	if reason := ma.expired(f); reason != "" {
		ma.finish(f, reason)
		return nil
	}
	if d == 0 {
		return nil
	}

	ma.lease(f, d)
	f.timer.Stop()
	ma.schedule(f)
	if len(f.watchdogChanges()) == 0 {
		return nil
	}
	if err := keeper.Extend(keeperDir(ma.host), f.UID, f.watchdogDeadline()); err != nil {
		// The watchdog would roll the fault back while the agent still reports it as active, so end it
		// now.
		ma.finish(f, "lease")
		return fmt.Errorf("cannot renew the lease of fault %q, so the fault was stopped: %w", f.UID, err)
	}
	return nil
}

// expired returns the reason why f must end now, or "" if it continues.
func (ma *Manager) expired(f *activeFault) string {
	now := ma.host.Uptime()
	switch {
	case now >= f.op.Deadline && f.endedEarlyAt == 0:
		return "deadline"
	case f.leaseUntil != 0 && now >= f.leaseUntil:
		return "lease"
	case ma.goneWithContainer(f):
		return containerEnded
	case ma.handlers.endedEarly(f) != "":
		if f.endedEarlyAt == 0 {
			f.endedEarlyAt = now
		}
		if now-f.endedEarlyAt >= containerExitGrace || now >= f.op.Deadline {
			return reasonEndedEarly
		}
	}

	if now >= f.op.Deadline {
		return "deadline" // even if the fault earlier appeared to have ended by itself
	}
	return ""
}

// goneWithContainer reports whether the target container has exited and all changes of f ended with it.
// They do not apply to a restarted container. Changes to the pod, the disk or the node stay active.
func (ma *Manager) goneWithContainer(f *activeFault) bool {
	g, err := ma.host.Open(&f.target)
	current := container{cgroupID: f.target.Cgroup.ID, removed: errors.Is(err, cgroup.ErrGone), group: g}
	for _, c := range f.op.Changes {
		if h, ok := ma.handlers.Of(c.Class).(containerBound); !ok || !h.endedWith(c, current) {
			return false
		}
	}
	return true
}

// schedule sets the timer for the next expiry check of f. The caller holds mu.
func (ma *Manager) schedule(f *activeFault) {
	left := f.op.Deadline - ma.host.Uptime()
	if f.leaseUntil != 0 {
		left = min(left, f.leaseUntil-ma.host.Uptime())
	}
	uid := f.UID
	f.timer = time.AfterFunc(min(max(left, 0), expiryPollInterval), func() { ma.poll(uid) })
}

// poll ends a fault if it has expired, and otherwise schedules the next check.
func (ma *Manager) poll(uid string) {
	if reason := ma.checkExpiry(uid); reason != "" {
		ma.end(uid, reason)
	}
}

// checkExpiry returns why a fault has expired. If it has not, checkExpiry schedules the next check and
// returns "".
func (ma *Manager) checkExpiry(uid string) (reason string) {
	ma.mu.Lock()
	defer ma.mu.Unlock()
	f, ok := ma.faults[uid]
	if !ok || f.Phase != state.FaultActive {
		return ""
	}

	reason = ma.expired(f)
	if reason == "" {
		ma.schedule(f)
	}

	return reason
}

// endedEarly returns why a change of f has ended by itself, such as a load process that exited. It
// returns "" if none has.
func (ha *Handlers) endedEarly(f *activeFault) string {
	for _, c := range f.op.Changes {
		if h, ok := ha.Of(c.Class).(earlyEnder); ok {
			if why := h.Ended(c); why != "" {
				return why
			}
		}
	}
	return ""
}

// failed describes how many statements of a load fault failed, or returns "" if none did.
func (ha *Handlers) failed(f *activeFault) string {
	for _, c := range f.op.Changes {
		if c.Class != change.Load {
			continue
		}
		if n := ha.load.Failed(c); n > 0 {
			return fmt.Sprintf("%d statements failed and %d succeeded", n, f.Hits)
		}
	}
	return ""
}
