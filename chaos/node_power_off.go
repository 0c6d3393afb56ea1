package chaos

import (
	"time"

	"github.com/mooring-dev/mooring/agent/api/change"
)

func nodePowerOff() Kind {
	return Kind{
		Name:        "node-power-off",
		Help:        "Syncs the file systems of the instance's node and powers it off without a shutdown. The node's real-time clock alarm powers it on at the end. The duration must be longer than one minute.",
		Family:      Node,
		Symptom:     LostConnections,
		Needs:       "node-power-off",
		Ending:      SelfStarting,
		Ends:        EndsNode,
		MaxDuration: MaxDuration,
		LongerThan:  time.Minute, // the node must be off before the wake-up alarm fires
		Params:      []Param{riskParam()},
		plan:        planMachine(change.MachineStop{Off: true}),
	}
}
