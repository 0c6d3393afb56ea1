package chaos

import (
	"syscall"

	"github.com/mooring-dev/mooring/agent/api/change"
)

func diskReadOnly() Kind {
	return Kind{
		Name:        "disk-read-only",
		Help:        "Fails changes to the data device, or to selected files on it, with EROFS, as after a file system error.",
		Family:      IO,
		Symptom:     MeasuredSymptom,
		actions:     []action{failWrites, failDeletes},
		Needs:       "io-error", // uses the same kernel hooks
		Ending:      SelfExpiring,
		MaxDuration: MaxDuration,
		Params:      []Param{pathParam(), directoryParam(), rowsParam()},
		plan: func(p *params) build {
			return tableFileRule(p, syscall.EROFS,
				change.IORule{Write: true, OpenToWrite: true, Create: true, Delete: true, Truncate: true})
		},
	}
}
