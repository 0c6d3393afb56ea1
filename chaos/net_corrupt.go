package chaos

import "github.com/mooring-dev/mooring/agent/api/change"

func netCorrupt() Kind {
	return Kind{
		Name:        "net-corrupt",
		Help:        "Flips one bit in a percentage of the instance's incoming packets. Checksums detect the corruption.",
		Family:      Net,
		Symptom:     LostRequests,
		actions:     []action{holdPackets},
		Needs:       "net-delay", // also uses netem
		Ending:      SelfExpiring,
		MaxDuration: MaxDuration,
		Params: append([]Param{
			{Name: "percent", Help: "percentage of packets to corrupt, from 0.0001 to 100", Required: true, Example: "1"},
		}, trafficParams()...),
		plan: func(p *params) build { return netRule(p, change.NetRule{CorruptPPM: p.percent("percent")}) },
	}
}
