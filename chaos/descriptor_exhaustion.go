package chaos

import (
	"syscall"

	"github.com/mooring-dev/mooring/agent/api/change"
)

func descriptorExhaustion() Kind {
	return Kind{
		Name: "descriptor-exhaustion",
		// Probes that the kubelet runs in the container need files, too.
		Help: "Fails attempts to open files and accept connections with EMFILE (too many open files). Other processes in the container, such as exec probes, are also affected. " +
			"TiDB exits, so it requires accept=damage.",
		Family:      IO,
		Symptom:     FailedLogins,
		actions:     []action{failDescriptors},
		Needs:       "io-error", // uses the same kernel hooks
		Ending:      SelfExpiring,
		MaxDuration: MaxDuration,
		Params: []Param{
			{Name: "percent", Help: "percentage of new file descriptors that fail, from 0.0001 to 100", Default: "100", Example: "50"},
			rowsParam(),
		},
		plan: func(p *params) build { return tableFileRule(p, syscall.EMFILE, change.IORule{Descriptors: true}) },
	}
}
