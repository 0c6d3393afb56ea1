package report

import (
	"strings"

	"github.com/mooring-dev/mooring/agent/api/measure"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
)

// FigureTitle returns the display name of a metric.
func FigureTitle(f measure.Figure) string {
	switch f {
	case measure.Rate:
		return "statements per second"
	case measure.P50:
		return "median latency"
	case measure.P99:
		return "p99 latency"
	case measure.Errors:
		return "errors per second"
	case measure.Lag:
		return "replication lag"
	case measure.CPU:
		return "CPU usage (cores)"
	case measure.MemoryInUse:
		return "memory usage"
	case measure.Connections:
		return "connections"
	case measure.RoundTrip:
		return "client round-trip time"
	case measure.Retransmissions:
		return "retransmissions per second"
	case measure.Resets:
		return "resets per second"
	case measure.FailedConnects:
		return "failed connects per second"
	case measure.DiskReads:
		return "disk reads of statements per second"
	case measure.Abandoned:
		return "abandoned statements per second"
	}

	if class, ok := strings.CutPrefix(string(f), string(measure.Load)); ok {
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
