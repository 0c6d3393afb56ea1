package chaos

import (
	"syscall"

	"github.com/mooring-dev/mooring/agent/change"
)

func descriptorExhaustion() Kind {
	return Kind{
		Name: "descriptor-exhaustion",
		// Probes that the kubelet runs in the container need files, too.
		Help:        "No file can be opened and no connection taken, as with too many open files (EMFILE); what runs in the container beside the server, such as exec probes, fails as well.",
		Family:      IO,
		Needs:       "io-error", // the same hooks
		Ending:      SelfExpiring,
		MaxDuration: MaxDuration,
		Params: []Param{
			{Name: "percent", Help: "share of new descriptors that fail, from 0.0001 to 100", Default: "100", Example: "50"},
			rowsParam(),
		},
		plan: func(p *params) build { return unreachable(p, syscall.EMFILE, change.IORule{Descriptors: true}) },
	}
}
