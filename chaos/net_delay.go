package chaos

import (
	"time"

	"github.com/mooring-dev/mooring/agent/api/change"
)

const (
	// minDelay is already far below the packet scheduler's precision.
	minDelay = time.Microsecond
	// maxDelay exceeds typical client timeouts.
	maxDelay = time.Minute
)

// drainHelp is the help text about packets that are still queued when a fault ends. See drainLimit in
// package network.
const drainHelp = " When the fault ends, delayed packets have up to 2s to drain; any that remain are dropped."

func netDelay() Kind {
	return Kind{
		Name:        "net-delay",
		Help:        "Delays the instance's incoming or outgoing packets." + drainHelp,
		Family:      Net,
		Symptom:     MeasuredSymptom,
		actions:     []action{holdPackets},
		Needs:       "net-delay",
		Ending:      SelfExpiring,
		MaxDuration: MaxDuration,
		Params: append([]Param{
			{Name: "delay", Help: "latency added to every packet, from 1µs to 1m", Required: true, Example: "100ms"},
			{
				Name:    "jitter",
				Help:    "random variation of the delay in either direction, at most equal to the delay",
				Default: "0s",
				Example: "10ms",
			},
			{Name: "direction", Help: "packets to delay: to (incoming), from (outgoing) or both", Default: "to", Example: "from"},
		}, trafficParams()...),
		plan: planNetDelay,
	}
}

func planNetDelay(p *params) build {
	delay := p.duration("delay", minDelay, maxDelay)
	directions := map[string]change.Direction{"to": change.Ingress, "from": change.Egress, "both": change.BothDirections}
	delayed := directions[p.choice("direction", "to", "from", "both")]
	return netRule(p, change.NetRule{Delay: delay, Jitter: p.jitter(delay), Delayed: delayed})
}

// jitter reads how far a delay varies.
func (p *params) jitter(delay time.Duration) time.Duration {
	if delay == 0 {
		// The delay is invalid or omitted, so accept any jitter that could be valid.
		delay = maxDelay
	}
	return p.duration("jitter", 0, delay)
}
