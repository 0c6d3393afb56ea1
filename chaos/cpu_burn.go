package chaos

import (
	"time"

	"github.com/mooring-dev/mooring/agent/api/change"
)

func cpuBurn() Kind {
	return Kind{
		Name:        "cpu-burn",
		Help:        "Runs a process alongside the database that consumes the instance's CPU time. Requires a CPU limit on the instance.",
		Family:      CPU,
		Symptom:     MeasuredSymptom,
		actions:     []action{useCPU},
		Needs:       "load",
		Ending:      LifetimeBound,
		MaxDuration: MaxDuration,
		Params: []Param{
			{Name: "percent", Help: "percentage of the instance's CPU limit to consume, from 0.0001 to 100", Default: "100", Example: "80"},
			{
				Name:    "cpu",
				Help:    "number of CPUs to use as the limit if the instance's limit is higher, from 0.01 to 1024, or none",
				Default: none,
				Example: "2",
			},
		},
		plan: planCPUBurn,
	}
}

func planCPUBurn(p *params) build {
	ppm := p.percent("percent")
	var maxMillicores int64
	if p.given("cpu") {
		maxMillicores = p.cores("cpu")
	}

	return func(t Target, deadline time.Duration) ([]change.Change, error) {
		if err := checkCPULimit(t); err != nil {
			return nil, err
		}

		limit := min(t.CPUMillicores, int64(t.CPUs)*1000)
		if maxMillicores > 0 {
			limit = min(limit, maxMillicores)
		}

		return []change.Change{{Class: change.Load, Load: &change.LoadRule{
			Resource: change.Processor,
			PID:      t.Instance.MainPID, Life: t.Instance.MainPID,
			Groups:     t.Processor,
			Millicores: max(1, limit*int64(ppm)/1_000_000),
			Deadline:   deadline,
		}}}, nil
	}
}
