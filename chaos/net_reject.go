package chaos

import "github.com/mooring-dev/mooring/agent/api/change"

func netRefuse() Kind {
	return Kind{
		Name:        "net-refuse",
		Help:        "Refuses new connections to the instance, as if the port were closed. Established connections are not affected.",
		Family:      Net,
		Symptom:     RejectedConnections,
		actions:     []action{refuseConnections},
		Needs:       "net-loss",
		Ending:      SelfExpiring,
		MaxDuration: MaxDuration,
		Params: append([]Param{
			{Name: "percent", Help: "percentage of new connections to refuse, from 0.0001 to 100", Default: "100", Example: "50"},
		}, trafficParams()...),
		plan: func(p *params) build {
			return netRule(p, change.NetRule{Sent: change.Refuse, SentPPM: p.percent("percent")})
		},
	}
}

func netReset() Kind {
	return Kind{
		Name:        "net-reset",
		Help:        "Resets connections to the instance when the instance sends a packet on them.",
		Family:      Net,
		Symptom:     RejectedConnections,
		actions:     []action{resetConnections},
		Needs:       "net-loss",
		Ending:      SelfExpiring,
		MaxDuration: MaxDuration,
		Params: append([]Param{
			{
				Name:    "percent",
				Help:    "percentage of the instance's outgoing packets to replace with a TCP reset, from 0.0001 to 100",
				Default: "100",
				Example: "1",
			},
		}, trafficParams()...),
		plan: func(p *params) build {
			return netRule(p, change.NetRule{Sent: change.Reset, SentPPM: p.percent("percent")})
		},
	}
}
