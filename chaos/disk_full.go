package chaos

import (
	"syscall"

	"github.com/mooring-dev/mooring/agent/api/change"
)

func diskFull() Kind {
	return Kind{
		Name:        "disk-full",
		Help:        "Fails writes and file creation with ENOSPC (no space left on device), without filling the disk.",
		Family:      IO,
		Symptom:     MeasuredSymptom,
		actions:     []action{failWrites},
		Needs:       "io-error", // uses the same kernel hooks
		Ending:      SelfExpiring,
		MaxDuration: MaxDuration,
		Params:      []Param{pathParam(), directoryParam(), riskParam()},
		plan: func(p *params) build {
			// The hook cannot distinguish an overwrite from a write that needs space, so both fail.
			return fileRule(p, syscall.ENOSPC, change.IORule{Write: true, Create: true})
		},
	}
}
