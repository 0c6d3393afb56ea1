package neighbor

import (
	"fmt"
	"time"
)

const (
	minAddedRoundTrip = 5 * time.Millisecond
	// maxDelayedACK is what a quiet client adds to the round-trip time (TCP_DELACK_MIN in include/net/tcp.h).
	maxDelayedACK = 45 * time.Millisecond
	// Suspects together send at least minSent bytes per second, and minLinkShare of the link's speed.
	minSent      = 1 << 20
	minLinkShare = 0.2
)

// judgeNetwork suspects the largest senders after two high round-trip times in a row.
func (d *Detector) judgeNetwork(v *victim) {
	p := d.pods[v.Pod]
	v.window = append(v.window.last(windowSamples/2), sampleOf(p.Interval))
	if p.RoundTrip > 0 {
		v.addRoundTrip(d.now, p.RoundTrip)
	}
	if v.slowTrips < 2 || d.now.Sub(v.waited) > maxRateAge {
		return
	}

	rates := d.ratesOf(v.Resource)
	sent := shares{}
	for uid, usage := range rates {
		sent[uid] = usage[Meter{}]
	}

	uids, sum := d.major(v, sent)
	if sum < minSent || sum < minLinkShare*d.node.LinkRate() || atOwnLimit(p, v.Resource, rates[v.Pod]) {
		return
	}

	for _, uid := range uids {
		d.accuse(v, uid, fmt.Sprintf("the round-trip time is %.1f ms, usually %.1f ms, and the neighbor sends %s/s",
			1e3*v.roundTrip.Seconds(), 1e3*v.latency.value, formatBytes(sent[uid])))
	}
}

func (v *victim) addRoundTrip(now time.Time, roundTrip time.Duration) {
	sum := v.window.sum()
	callRate := sum.calls / max(sum.length, 1)
	margin := minAddedRoundTrip
	if callRate < v.callRate/2 {
		margin = maxDelayedACK
	}
	// A full link also makes clients quieter, so the larger margin must not add to the factor.
	high := max(highFactor*v.latency.value+minAddedRoundTrip.Seconds(), v.latency.value+margin.Seconds())
	if v.latency.samples > 0 && roundTrip.Seconds() > high {
		v.slowTrips = v.slowTrips + 1
		v.roundTrip = roundTrip
		v.waited = now
		return
	}
	v.latency.add(roundTrip.Seconds())

	v.slowTrips = 0
	if margin == minAddedRoundTrip {
		v.callRate = max(callRate, 0.99*v.callRate) // it must not follow a client that gets quieter
	}
}
