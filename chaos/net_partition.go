package chaos

func netPartition() Kind {
	return Kind{
		Name: "net-partition",
		Help: "Drops all packets between the instance and its peers. Both sides wait until they time out.",
		// Unlike with net-refuse, peers get no response.
		Family:      Net,
		Symptom:     LostRequests,
		actions:     []action{losePackets, refuseConnections, resetConnections, answerDNS},
		Needs:       "net-loss",
		Ending:      SelfExpiring,
		MaxDuration: MaxDuration,
		Params: append([]Param{
			{Name: "direction", Help: "packets to drop: to (incoming), from (outgoing) or both", Default: "both", Example: "from"},
		}, trafficParams()...),
		plan: func(p *params) build { return netRule(p, p.lossRule(1_000_000)) },
	}
}
