package chaos

import (
	"syscall"

	"github.com/mooring-dev/mooring/agent/api/change"
)

func fileLocked() Kind {
	return Kind{
		Name:        "file-locked",
		Help:        "Fails attempts to delete, rename or truncate files with EPERM.",
		Family:      IO,
		Symptom:     FailedLogins,
		actions:     []action{failDeletes},
		Needs:       "io-error", // uses the same kernel hooks
		Ending:      SelfExpiring,
		MaxDuration: MaxDuration,
		Params:      []Param{pathParam(), directoryParam(), rowsParam()},
		plan: func(p *params) build {
			return tableFileRule(p, syscall.EPERM, change.IORule{Delete: true, Truncate: true})
		},
	}
}
