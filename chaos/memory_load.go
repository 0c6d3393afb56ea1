package chaos

import (
	"time"

	"github.com/mooring-dev/mooring/agent/api/change"
)

func memoryLoad() Kind {
	return Kind{
		Name:        "memory-load",
		Help:        "Runs a process alongside the database that consumes the pod's memory. The process releases memory when the database needs it.",
		Family:      Memory,
		Symptom:     MeasuredSymptom,
		Needs:       "load",
		Ending:      LifetimeBound,
		MaxDuration: MaxDuration,
		Params: []Param{
			{
				Name:    "percent",
				Help:    "target memory usage as a percentage of the pod's memory limit, from 0.0001 to 100",
				Default: "95",
				Example: "90",
			},
			{Name: "free", Help: "minimum memory to leave free, from 0 to 1024Ti", Default: "64Mi", Example: "256Mi"},
		},
		plan: planMemoryLoad,
	}
}

func planMemoryLoad(p *params) build {
	ppm := p.percent("percent")
	free := p.size("free")
	return func(t Target, deadline time.Duration) ([]change.Change, error) {
		if err := checkMemoryLimit(t); err != nil {
			return nil, err
		}
		return []change.Change{{Class: change.Load, Load: &change.LoadRule{
			Resource: change.Memory,
			PID:      t.Instance.MainPID, Life: t.Instance.MainPID,
			Groups: []change.Group{t.Pod},
			PPM:    ppm, FreeBytes: free,
			Deadline: deadline,
		}}}, nil
	}
}
