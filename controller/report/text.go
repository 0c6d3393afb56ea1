package report

import (
	"strings"

	"github.com/mooring-dev/mooring/agent/api/guard"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
)

// FigureTitle returns the display name of a metric.
func FigureTitle(f guard.Figure) string {
	switch f {
	case guard.Rate:
		return "statements per second"
	case guard.P50:
		return "median latency"
	case guard.P99:
		return "p99 latency"
	case guard.Errors:
		return "errors per second"
	case guard.Lag:
		return "replication lag"
	case guard.CPU:
		return "CPU usage (cores)"
	case guard.MemoryInUse:
		return "memory usage"
	case guard.Connections:
		return "connections"
	case guard.RoundTrip:
		return "client round-trip time"
	case guard.Retransmissions:
		return "retransmissions per second"
	case guard.Resets:
		return "resets per second"
	case guard.FailedConnects:
		return "failed connects per second"
	case guard.DiskReads:
		return "disk reads of statements per second"
	case guard.Abandoned:
		return "abandoned statements per second"
	}
	if class, ok := strings.CutPrefix(string(f), string(guard.Load)); ok {
		return "active statements: " + state.WaitClass(class).Label()
	}
	return string(f)
}

// eventText describes a change to this role for the timeline.
func (r Role) eventText() string {
	switch r {
	case Primary:
		return "reported the primary role"
	case Replica:
		return "reported the replica role"
	case Silent:
		return "stopped responding to the agent"
	case NoRole:
		return "responded, but was neither primary nor replica"
	}
	return "was no longer probed for its role"
}

// recoveryText describes when an instance recovered.
func recoveryText(r Recovery) string {
	switch r.State {
	case Recovered:
		if r.Seconds == 0 {
			return "as soon as the fault ended"
		}
		return "within " + units.Seconds(r.Seconds) + " after the fault ended"
	case Undisturbed:
		return "not needed, the server was not affected"
	case NotYet:
		return "not within " + units.Seconds(r.Seconds) + " after the fault ended"
	}
	return "unknown"
}
