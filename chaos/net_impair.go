package chaos

import (
	"fmt"

	"github.com/mooring-dev/mooring/agent/api/change"
)

func netImpair() Kind {
	return Kind{
		Name: "net-impair",
		Help: "Combines delay, loss, duplication, corruption, reordering and a bandwidth limit on the instance's incoming packets." +
			drainHelp,
		Family:      Net,
		Symptom:     LostRequests,
		actions:     []action{holdPackets, losePackets, refuseConnections, answerDNS},
		Needs:       "net-delay", // also uses netem
		Ending:      SelfExpiring,
		MaxDuration: MaxDuration,
		Params: append([]Param{
			{Name: "delay", Help: "latency added to every packet, from 1µs to 1m, or none", Default: none, Usual: true, Example: "50ms"},
			{
				Name:    "jitter",
				Help:    "random variation of the delay in either direction, at most equal to the delay",
				Default: "0s",
				Example: "5ms",
			},
			{Name: "loss", Help: "percentage of packets to drop, from 0.0001 to 100, or none", Default: none, Usual: true, Example: "1"},
			{Name: "duplicate", Help: "percentage of packets to duplicate, from 0.0001 to 100, or none", Default: none, Example: "1"},
			{
				Name:    "corrupt",
				Help:    "percentage of packets in which one bit is flipped, from 0.0001 to 100, or none",
				Default: none,
				Example: "0.1",
			},
			{
				Name:    "reorder",
				Help:    "percentage of packets that overtake the delayed packets, from 0.0001 to 100, or none",
				Default: none,
				Example: "25",
			},
			{Name: "rate", Help: "maximum bytes per second, from 1Ki to 100Gi, or none", Default: none, Example: "1Mi"},
		}, trafficParams()...),
		plan: planNetImpair,
	}
}

func planNetImpair(p *params) build {
	var r change.NetRule
	if p.given("delay") {
		r.Delay = p.duration("delay", minDelay, maxDelay)
	}

	r.Jitter = p.jitter(r.Delay)
	share := func(name string) uint32 {
		if !p.given(name) {
			return 0
		}
		return p.percent(name)
	}
	r.LossPPM = share("loss")
	r.DuplicatePPM = share("duplicate")
	r.CorruptPPM = share("corrupt")
	r.ReorderPPM = share("reorder")
	if p.given("rate") {
		r.BytesPerSecond = p.bandwidth("rate")
	}

	switch {
	case len(p.errs) > 0:
	case r.Delay == 0 && (r.Jitter > 0 || r.ReorderPPM > 0):
		p.errs = append(p.errs, fmt.Errorf("%s requires a delay for jitter and reorder: set delay as well", p.kind))
	case r.Delay == 0 && r.BytesPerSecond == 0 && max(r.LossPPM, r.DuplicatePPM, r.CorruptPPM) == 0:
		p.errs = append(p.errs, fmt.Errorf("%s has no effect: set at least one of delay, loss, duplicate, corrupt and rate", p.kind))
	}
	return netRule(p, r)
}
