package chaos

import (
	"syscall"

	"github.com/mooring-dev/mooring/agent/api/change"
)

func ioError() Kind {
	return Kind{
		Name:        "io-error",
		Help:        "Fails reads or writes of files on the instance's data device with EIO.",
		Family:      IO,
		Symptom:     FailedLogins,
		actions:     []action{failReads, failWrites},
		Needs:       "io-error",
		Ending:      SelfExpiring,
		MaxDuration: MaxDuration,
		Params: []Param{
			{Name: "operations", Help: "operations to fail: read, write or all", Default: "all", Example: "write"},
			{Name: "percent", Help: "percentage of operations that fail, from 0.0001 to 100", Default: "100", Example: "50"},
			pathParam(),
			directoryParam(),
			riskParam(),
		},
		plan: planIOError,
	}
}

func planIOError(p *params) build {
	operations := p.choice("operations", "read", "write", "all")
	return fileRule(p, syscall.EIO, change.IORule{Read: operations != "write", Write: operations != "read"})
}
