package chaos

import (
	"errors"
	"time"

	"github.com/mooring-dev/mooring/agent/api/change"
)

func podKill() Kind {
	return Kind{
		Name:         "pod-kill",
		Help:         "Deletes the instance's pod once. The pod's owner recreates it. Available only in a ChaosExperiment.",
		Family:       Process,
		Symptom:      LostConnections,
		Ending:       OneShot,
		ByController: true,
		Ends:         EndsPod,
		graceful:     true,
		MaxDuration:  MaxDuration,
		Params: []Param{
			{
				Name:    "grace",
				Help:    "termination grace period, from 1s to 1h, or as-it-is to use the pod's setting",
				Default: asItIs,
				Example: "30s",
			},
			{Name: "unowned", Help: "yes to also delete pods that have no owner to recreate them", Default: "no", Example: "yes"},
			riskParam(),
		},
		plan: planPodKill,
	}
}

func planPodKill(p *params) build {
	if p.values["grace"] != asItIs {
		p.duration("grace", time.Second, time.Hour)
	}
	p.choice("unowned", "no", "yes")
	return func(Target, time.Duration) ([]change.Change, error) {
		return nil, errors.New(
			"the agent cannot delete pods because it does not write to the API server: run pod-kill as a ChaosExperiment")
	}
}
