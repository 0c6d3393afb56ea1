package chaos

import "github.com/mooring-dev/mooring/agent/api/change"

func netLoss() Kind {
	return Kind{
		Name:    "net-loss",
		Help:    "Drops a percentage of the instance's incoming or outgoing packets.",
		Family:  Net,
		Symptom: LostRequests,
		// If all packets are lost, no connection is refused or reset, and no DNS query is answered.
		actions:     []action{losePackets, refuseConnections, resetConnections, answerDNS},
		Needs:       "net-loss",
		Ending:      SelfExpiring,
		MaxDuration: MaxDuration,
		Params: append([]Param{
			{Name: "percent", Help: "percentage of packets to drop, from 0.0001 to 100", Required: true, Example: "10"},
			{Name: "direction", Help: "packets to drop: to (incoming), from (outgoing) or both", Default: "to", Example: "from"},
		}, trafficParams()...),
		plan: planNetLoss,
	}
}

func planNetLoss(p *params) build {
	return netRule(p, p.lossRule(p.percent("percent")))
}

// lossRule returns a rule that drops a ratio of packets in the requested direction.
func (p *params) lossRule(ppm uint32) change.NetRule {
	var r change.NetRule
	direction := p.choice("direction", "to", "from", "both")
	if direction != "from" {
		r.LossPPM = ppm
	}
	if direction != "to" {
		r.Sent = change.Drop
		r.SentPPM = ppm
	}
	return r
}
