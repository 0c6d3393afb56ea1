package chaos

import (
	"syscall"

	"github.com/mooring-dev/mooring/agent/change"
)

func fileDenied() Kind {
	return Kind{
		Name:        "file-denied",
		Help:        "Fails attempts to open files with EACCES (permission denied). Files that are already open are not affected.",
		Family:      IO,
		Symptom:     FailedLogins,
		actions:     []action{failOpens},
		Needs:       "io-error", // uses the same kernel hooks
		Ending:      SelfExpiring,
		MaxDuration: MaxDuration,
		Params:      []Param{pathParam(), directoryParam(), rowsParam()},
		plan: func(p *params) build {
			return tableFileRule(p, syscall.EACCES, change.IORule{Open: true})
		},
	}
}
