package chaos

import "github.com/mooring-dev/mooring/agent/api/change"

const (
	// minBandwidth is still enough to establish a connection.
	minBandwidth = 1 << 10
	// maxBandwidth is faster than a network card.
	maxBandwidth = 100 << 30
)

func netBandwidth() Kind {
	return Kind{
		Name:        "net-bandwidth",
		Help:        "Limits the bandwidth of the instance's incoming traffic.",
		Family:      Net,
		Symptom:     LostRequests,
		actions:     []action{holdPackets},
		Needs:       "net-delay", // also uses netem
		Ending:      SelfExpiring,
		MaxDuration: MaxDuration,
		Params: append([]Param{
			{Name: "rate", Help: "bytes per second, from 1Ki to 100Gi", Required: true, Example: "1Mi"},
		}, trafficParams()...),
		plan: func(p *params) build {
			return netRule(p, change.NetRule{BytesPerSecond: p.bandwidth("rate")})
		},
	}
}

func (p *params) bandwidth(name string) int64 {
	return p.sizeWithin(name, minBandwidth, maxBandwidth, "bytes per second, such as 1Mi, from 1Ki to 100Gi")
}
