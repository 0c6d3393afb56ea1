package chaos

import (
	"fmt"
	"time"

	"github.com/mooring-dev/mooring/agent/api/change"
)

// exitParam returns the confirmation parameter for kinds whose only damage is that they end some servers.
func exitParam() Param {
	return Param{
		Name: "accept", Default: none, Example: damage,
		Help: "damage to allow the fault on a server that it can end, such as TiDB, or that is not verified to recover from it; otherwise none",
	}
}

// exitDamage describes the risk that exitParam confirms.
const exitDamage = "A server that is written in Go, such as TiDB, can exit and lose its sessions."

// unlessFatal requires confirmation if the description of the target's engine says that the fault ends the server.
func unlessFatal(p *params, plan build) build {
	return func(t Target, deadline time.Duration) ([]change.Change, error) {
		in := t.Instance
		if reason := in.Engine.Description().FatalFaults[p.kind]; reason != "" && p.values["accept"] != damage {
			return nil, fmt.Errorf("instance %q runs %s, and %s: use connection-flood to block clients, or set accept=damage",
				in.ID, in.Engine, reason)
		}
		return plan(t, deadline)
	}
}
