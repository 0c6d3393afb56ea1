package chaos

import "github.com/mooring-dev/mooring/agent/api/change"

func netDuplicate() Kind {
	return Kind{
		Name:        "net-duplicate",
		Help:        "Duplicates a percentage of the instance's incoming packets.",
		Family:      Net,
		Symptom:     MeasuredSymptom,
		actions:     []action{holdPackets},
		Needs:       "net-delay", // also uses netem
		Ending:      SelfExpiring,
		MaxDuration: MaxDuration,
		Params: append([]Param{
			{Name: "percent", Help: "percentage of packets to duplicate, from 0.0001 to 100", Required: true, Example: "10"},
		}, trafficParams()...),
		plan: func(p *params) build { return netRule(p, change.NetRule{DuplicatePPM: p.percent("percent")}) },
	}
}
