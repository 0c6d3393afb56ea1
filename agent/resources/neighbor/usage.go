package neighbor

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/units"
)

const (
	// maxRateAge is the longest time between two readings that gives a current rate.
	maxRateAge = 5 * time.Second
	// writebackPeriod is how slowly a write rate falls. Writes are counted when they are queued, in bursts.
	writebackPeriod = 5 * time.Second
	// requestBytes is the transfer that occupies a disk about as long as one small request.
	requestBytes = 64 << 10
)

// reading is the usage of one resource, by pod UID.
type reading struct {
	time     time.Time
	counters map[string]Usage
	// rates is nil after a pause. previous has the rates of the reading before.
	rates, previous map[string]Usage
}

// ratesOf reads all pods at most once per step.
func (d *Detector) ratesOf(r state.SharedResource) map[string]Usage {
	was := d.readings[r]
	elapsed := d.now.Sub(was.time)
	if elapsed == 0 {
		return was.rates
	}

	is := reading{time: d.now, counters: d.node.Usage(r)}
	if elapsed <= maxRateAge {
		is.previous = was.rates
		is.rates = map[string]Usage{}
		for uid := range was.counters {
			is.rates[uid] = Usage{}
			for m, n := range is.counters[uid] {
				rate := max(0, n-was.counters[uid][m]) / elapsed.Seconds()
				if m.Writes() {
					rate = max(rate, was.rates[uid][m]*(1-elapsed.Seconds()/writebackPeriod.Seconds()))
				}
				is.rates[uid][m] = rate
			}
		}
	}

	d.readings[r] = is
	return is.rates
}

// heaviest returns the meter on which to cap a pod, and its rate. device is empty for the CPU.
func (d *Detector) heaviest(key Key, device string) (meter Meter, rate float64) {
	best := 0.0
	for m, n := range d.ratesOf(key.Resource)[key.Pod] {
		n = max(n, d.readings[key.Resource].previous[key.Pod][m]) // a burst can end within a step
		// The kernel counts a request on a logical volume and again on its disk. A cap on the volume is narrower.
		stack := d.node.Stack(m.Device)
		score := m.cost(n) * (1 + float64(len(stack))/4)
		order := cmp.Or(cmp.Compare(score, best), cmp.Compare(m.Device, meter.Device), cmp.Compare(m.Limit, meter.Limit))
		if order > 0 && (device == "" || slices.Contains(stack, device)) {
			meter = m
			rate = n
			best = score
		}
	}
	return meter, rate
}

// cost makes the meters of a disk comparable.
func (m Meter) cost(rate float64) float64 {
	if m.Limit == state.ReadBandwidth || m.Limit == state.WriteBandwidth {
		return rate / requestBytes
	}
	return rate
}

// atOwnLimit reports whether a pod's own disk or egress limit can explain its wait.
func atOwnLimit(p *Pod, r state.SharedResource, usage Usage) bool {
	for _, limit := range p.Limits.List() {
		for m, rate := range usage {
			applies := m.Limit == limit.Name || r == state.SharedNetwork && limit.Name == state.Egress
			if applies && rate >= 0.8*float64(limit.PerSecond) {
				return true
			}
		}
	}
	return false
}

func formatBytes(n float64) string {
	return units.FormatBytes(n, func(n float64) string { return fmt.Sprintf("%.1f", n) })
}
