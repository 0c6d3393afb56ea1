package report

import (
	"strings"
	"time"

	"github.com/mooring-dev/mooring/chaos"
)

// fault is what the verdict needs to know about the injected fault.
type fault struct {
	kind string
	// delay is the injected latency in seconds, or 0.
	delay float64
	// selective is set if the fault applies only to some peers or ports.
	selective bool
	// someClients is set if those peers or ports may include some clients but not others.
	someClients bool
}

// parseFault reads a fault as the status shows it, such as "net-delay delay=50ms".
func parseFault(line string) fault {
	kind, params, _ := strings.Cut(line, " ")
	f := fault{kind: kind}
	for param := range strings.FieldsSeq(params) {
		switch name, value, _ := strings.Cut(param, "="); name {
		case "delay":
			if d, err := time.ParseDuration(value); err == nil {
				f.delay = d.Seconds()
			}
		case "replication":
			f.selective = true
		case "with", "peers", "ports": // "with" introduces peers that the controller selects
			if value != "any" {
				f.selective = true
				f.someClients = true
			}
		}
	}
	return f
}

// hitsStatements reports whether every hit is a client's statement that was delayed or failed.
func (f fault) hitsStatements() bool {
	return f.kind == "statement-delay" || f.kind == "statement-error"
}

// freezes reports whether the whole server certainly answers nothing during the fault.
func (f fault) freezes() bool { return f.kind == "freeze" }

// needsRoundTrip reports whether only the round-trip time can show that clients were unaffected.
func (f fault) needsRoundTrip() bool { return f.kind == "net-delay" || f.kind == "net-duplicate" }

// blindSpot describes how the fault can harm a target's clients without changing any measurement. It
// returns "" if normal measurements show that clients were unaffected.
func (f fault) blindSpot() string {
	k, _ := chaos.Find(f.kind) // A fault kind that this release does not know gets the default text.
	switch k.Symptom {
	case chaos.MeasuredSymptom:
		return ""
	case chaos.LostRequests:
		return "the server cannot see requests that were lost or held up on their way to it"
	case chaos.RejectedConnections:
		return "it is unknown whose connections were refused or reset"
	case chaos.UnreadRequests:
		return "the time before the server reads a request is not measured"
	case chaos.FailedLogins:
		return "slow and failed logins are not measured"
	case chaos.LostConnections:
		return "clients may have lost their connections"
	case chaos.WrongResults:
		return "Mooring cannot tell whether query results were correct"
	case chaos.BlockedStatements:
		return "a few blocked statements do not change the p99 latency"
	}
	return "Mooring cannot tell how this fault affects clients"
}
