package chaos

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/api/state"
)

// RestartWithoutSync names the capability, and the value of the agent's --node-faults flag, that
// node-restart with sync=false requires in addition to its own.
const RestartWithoutSync = "node-restart-no-sync"

const unflushedDamage = "With sync=false, every pod on the node and the node itself lose their unflushed writes. " + riskDamage

func unflushedParam() Param {
	return Param{
		Name:    "accept",
		Help:    "damage to allow sync=false, which can permanently damage the files of every pod on the node, and databases that are not verified to recover with their data; otherwise none",
		Default: "none",
		Example: damage,
	}
}

func nodeRestart() Kind {
	return Kind{
		Name: "node-restart",
		Help: "Restarts the instance's node without a shutdown. Processes are not notified. " +
			"By default, file systems are synced first, so no writes are lost. The duration is the time allowed for the restart.",
		Family:      Node,
		Symptom:     LostConnections,
		Needs:       "node-restart",
		Ending:      SelfStarting,
		Ends:        EndsNode,
		MaxDuration: MaxDuration,
		Params: []Param{
			{
				Name:    "sync",
				Help:    "true to sync file systems first, or false to lose unflushed writes; false requires accept=damage and a node that allows " + RestartWithoutSync,
				Default: "true",
				Example: "false",
			},
			unflushedParam(),
		},
		plan: planRestart,
	}
}

func planRestart(p *params) build {
	noSync := p.choice("sync", "true", "false") == "false"
	if accept := p.choice("accept", "none", damage); noSync && accept == "none" {
		p.errs = append(p.errs,
			errors.New("node-restart with sync=false loses the unflushed writes of every pod on the node: set accept=damage to confirm"))
	}
	return planMachine(change.MachineStop{NoSync: noSync})(p)
}

// checkNoSync rejects a restart without sync on a node that has not opted in to it.
func checkNoSync(changes []change.Change, caps func(string) state.Capability) error {
	if !slices.ContainsFunc(changes, func(c change.Change) bool { return c.Class == change.Machine && c.Machine.NoSync }) {
		return nil
	}
	if c := caps(RestartWithoutSync); !c.OK {
		return fmt.Errorf("node-restart with sync=false is not supported on this node (capability %s): %s", RestartWithoutSync, c.Detail)
	}
	return nil
}

func planMachine(m change.MachineStop) func(*params) build {
	return func(*params) build {
		return func(_ Target, deadline time.Duration) ([]change.Change, error) {
			m := m
			m.Deadline = deadline
			return []change.Change{{Class: change.Machine, Machine: &m}}, nil
		}
	}
}
