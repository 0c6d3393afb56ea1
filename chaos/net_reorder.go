package chaos

import "github.com/mooring-dev/mooring/agent/api/change"

func netReorder() Kind {
	return Kind{
		Name:        "net-reorder",
		Help:        "Reorders the instance's incoming packets: a percentage passes immediately and the rest are delayed." + drainHelp,
		Family:      Net,
		Symptom:     LostRequests,
		actions:     []action{holdPackets},
		Needs:       "net-delay", // also uses netem
		Ending:      SelfExpiring,
		MaxDuration: MaxDuration,
		Params: append([]Param{
			{Name: "percent", Help: "percentage of packets that pass without delay, from 0.0001 to 100", Required: true, Example: "25"},
			{Name: "delay", Help: "latency added to the other packets, from 1µs to 1m", Default: "10ms", Example: "10ms"},
		}, trafficParams()...),
		plan: func(p *params) build {
			return netRule(p, change.NetRule{ReorderPPM: p.percent("percent"), Delay: p.duration("delay", minDelay, maxDelay)})
		},
	}
}
