package report

import (
	"strings"

	"github.com/mooring-dev/mooring/agent/soak"
	"github.com/mooring-dev/mooring/agent/state"
)

// figureTitle returns the display name of a metric.
func figureTitle(f soak.Figure) string {
	switch f {
	case soak.Rate:
		return "statements per second"
	case soak.P50:
		return "median latency"
	case soak.P99:
		return "p99 latency"
	case soak.Errors:
		return "errors per second"
	case soak.Lag:
		return "replication lag"
	case soak.CPU:
		return "CPU usage (cores)"
	case soak.MemoryInUse:
		return "memory usage"
	case soak.Connections:
		return "connections"
	case soak.RoundTrip:
		return "client round-trip time"
	case soak.Retransmissions:
		return "retransmissions per second"
	case soak.Resets:
		return "resets per second"
	case soak.FailedConnects:
		return "failed connects per second"
	case soak.DiskReads:
		return "disk reads of statements per second"
	case soak.Abandoned:
		return "abandoned statements per second"
	}
	if class, ok := strings.CutPrefix(string(f), string(soak.Load)); ok {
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
		return "within " + soak.FormatSeconds(r.Seconds) + " after the fault ended"
	case Undisturbed:
		return "not needed, the server was not affected"
	case NotYet:
		return "not within " + soak.FormatSeconds(r.Seconds) + " after the fault ended"
	}
	return "unknown"
}
