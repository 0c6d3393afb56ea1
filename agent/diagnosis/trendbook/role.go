package trendbook

import (
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// maxRoles limits the role changes kept per instance, so that a flapping server uses bounded memory.
const maxRoles = 64

// RoleStep is the state of a server according to active probes. It is valid until the next RoleStep.
type RoleStep struct {
	// Since is when this state was first seen, and After is when the previous state was last seen. The
	// change happened in between. After is zero if there is no previous observation.
	Since, After time.Time
	// Known is false if the server is no longer probed or there is no result. Up is true if the server
	// responded.
	Known, Up bool
	// Role is state.RolePrimary, state.RoleReplica or empty.
	Role string
}

// roles tracks the probe results of one instance.
type roles struct {
	steps []RoleStep
	// lastSeen is the time of the latest observation, and before is the time of the previous one.
	lastSeen, before time.Time
	pid              int
}

// observe records the instance's probe result from a snapshot.
func (r *roles) observe(in *state.InstanceStatus, now time.Time) {
	if in.MainPID != r.pid && r.pid != 0 {
		r.gone(now) // the server restarted, so existing probe results are stale
	}

	r.pid = in.MainPID
	next := RoleStep{Since: now}
	if a := in.Active; a != nil && a.Up != nil {
		next = RoleStep{Since: lastProbeTime(a), Known: true, Up: *a.Up, Role: a.Role}
		if next.Since.Before(r.lastSeen) {
			return
		}
	}
	r.push(next)
}

// gone records that the server is not running.
func (r *roles) gone(now time.Time) {
	if len(r.steps) > 0 {
		r.push(RoleStep{Since: now, Known: true})
	}
}

func (r *roles) push(next RoleStep) {
	last := RoleStep{}
	if n := len(r.steps); n > 0 {
		last = r.steps[n-1]
	}
	if !next.Known && !last.Up {
		return // a server that was down stays down when probing stops
	}
	if next.Known != last.Known || next.Up != last.Up || next.Role != last.Role {
		next.After = r.lastSeen
		if next.Since.Equal(r.lastSeen) {
			next.After = r.before // a probe's result can appear in a later snapshot than its end time
		}
		r.steps = append(r.steps, next)
		r.steps = slices.Delete(r.steps, 0, max(0, len(r.steps)-maxRoles))
	}

	if next.Since.After(r.lastSeen) {
		r.before = r.lastSeen
		r.lastSeen = next.Since
	}
}

// lastProbeTime returns when the latest probe ended, successfully or not. It ignores write probes.
func lastProbeTime(a *state.Active) (at time.Time) {
	for _, p := range a.Probes {
		if p.Kind != state.ProbeWrite && p.Ended.After(at) {
			at = p.Ended
		}
	}
	return at
}
