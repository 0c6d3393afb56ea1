package chaos

import "github.com/mooring-dev/mooring/agent/api/change"

const dnsPort = 53

func dnsDelay() Kind {
	return Kind{
		Name:        "dns-delay",
		Help:        "Delays the responses to the instance's DNS queries." + drainHelp,
		Family:      Net,
		Symptom:     FailedLogins,
		actions:     []action{holdPackets},
		Needs:       "net-delay",
		Ending:      SelfExpiring,
		MaxDuration: MaxDuration,
		Params: []Param{
			{Name: "delay", Help: "latency added to every response, from 1µs to 1m", Required: true, Example: "2s"},
			{Name: "peers", Help: "comma-separated addresses of DNS servers, or any", Default: anyTraffic, Example: "10.96.0.10"},
		},
		plan: func(p *params) build {
			return netRuleForAll(change.NetRule{
				Delay: p.duration("delay", minDelay, maxDelay),
				Ports: []uint16{dnsPort},
				Peers: p.peers("peers"),
			})
		},
	}
}
