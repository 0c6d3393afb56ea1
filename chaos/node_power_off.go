package chaos

import (
	"time"

	"github.com/mooring-dev/mooring/agent/change"
)

func nodePowerOff() Kind {
	return Kind{
		Name:        "node-power-off",
		Help:        "The instance's node is switched off at once, and on again at the end by the alarm of its own clock; for more than a minute.",
		Family:      Node,
		Needs:       "node-power-off",
		Ending:      SelfStarting,
		MaxDuration: MaxDuration,
		LongerThan:  time.Minute, // the machine is to be off before its clock calls
		plan:        planMachine(change.MachineStop{Off: true}),
	}
}
