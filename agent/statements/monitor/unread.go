package monitor

import (
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/activeprobe"
	"github.com/mooring-dev/mooring/agent/statements/activity"
)

// Server is the active probe, which supplies what the traffic does not show.
type Server interface {
	activity.Server
	Supplement(id string, wanted activeprobe.Wanted)
}

// The server is asked for this long after the last unread reply, and after the last unresolved statement.
const (
	askForErrors = 5 * time.Minute
	askForTexts  = 10 * time.Second
)

// needs tracks what the statement probe lacks for one instance.
type needs struct {
	// These are the counters of the previous tick.
	unread               state.Unread
	requests, unresolved uint64

	errorsUntil, textsUntil time.Time
	learner                 *learner
}

func (n *needs) update(in *state.InstanceStatus, now time.Time) {
	s := in.Statements
	added := s.Unread.Since(n.unread)
	if in.Declared != nil && in.Declared.Probe.TLS == state.TLSVerifyCA && s.EncryptedConnections == 1 {
		added.Encrypted = 0 // the probe's own queries must not call for more
	}
	if added.HidesErrors(s.Traffic.Requests - min(s.Traffic.Requests, n.requests)) {
		n.errorsUntil = now.Add(askForErrors)
	}

	unresolved := s.Lost["unresolved"]
	if unresolved > n.unresolved {
		n.textsUntil = now.Add(askForTexts)
	}

	n.unread = s.Unread
	n.requests = s.Traffic.Requests
	n.unresolved = unresolved
}

// askServer passes an instance's needs to its active probe, and the learned statements to the kernel.
func (mo *Monitor) askServer(in *state.InstanceStatus, n *needs, now time.Time) {
	if mo.activity.server == nil {
		return
	}

	n.update(in, now)
	if n.learner == nil || n.learner.engine != in.Engine {
		n.learner = &learner{timer: mo.probe.timer, digests: mo.probe.digests, id: in.ID, engine: in.Engine, procRoot: mo.host.ProcRoot()}
	}

	wanted := activeprobe.Wanted{Errors: now.Before(n.errorsUntil)}
	if now.Before(n.textsUntil) && !mo.policyOf(&in.Instance).DigestsOff {
		wanted.Learn = n.learner.learn
	}

	mo.activity.server.Supplement(in.ID, wanted)
	for _, x := range n.learner.take() {
		if err := mo.probe.timer.Resolve(x); err != nil {
			mo.log.Warn("a prepared statement stays unresolved", "component", "statements", "instance", in.ID, "err", err)
			return
		}
	}
}
