package chaos

import (
	"syscall"

	"github.com/mooring-dev/mooring/agent/api/change"
)

func fileMissing() Kind {
	return Kind{
		Name:        "file-missing",
		Help:        "Fails attempts to open files with ENOENT (no such file). Files that are already open are not affected.",
		Family:      IO,
		Symptom:     FailedLogins,
		actions:     []action{failOpens},
		Needs:       "io-error", // uses the same kernel hooks
		Ending:      SelfExpiring,
		MaxDuration: MaxDuration,
		Params:      []Param{pathParam(), directoryParam(), rowsParam()},
		plan: func(p *params) build {
			return tableFileRule(p, syscall.ENOENT, change.IORule{Open: true})
		},
	}
}
