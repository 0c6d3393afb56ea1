// Package autoscale simulates CPU scalers on load traces, in the kernel's quota periods of 100 ms. Work above the quota
// counts as throttled time and waits for the next period. What that period cannot serve either is lost.
package autoscale

import (
	"time"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/resources/sizing"
)

const (
	// Peak is the highest demand of each trace. It and the bounds are in millicores.
	Peak     = 8000
	minLimit = 250
	maxLimit = 16000
	// These are in seconds. warmUp is not scored, and actuation is the time from a request to the new limit.
	day       = 86400
	warmUp    = 2 * 86400
	actuation = 3
)

// A Scaler returns the limit that it requests after one second. All sizes are in millicores.
type Scaler func(second int, used, throttled, limit int64) int64

// Score is the result of one replay.
type Score struct {
	// MeanLimit is a percentage of Peak, and Unserved a percentage of the demand.
	MeanLimit, Unserved float64
	// Resizes counts limit changes per day, including each step of a decrease.
	Resizes float64
}

// Run replays a trace.
func Run(t Trace, scale Scaler) Score {
	var limits, demands, lost, resizes float64
	limit := int64(Peak)
	next := int64(0)
	due := -1
	kernel := quota{statement: t.Statement}
	for second, mean := range t.Millicores {
		if second == due {
			limit = next
		}
		if second == warmUp {
			limits = 0
			demands = 0
			lost = 0
			resizes = 0
		}

		used, throttled, dropped := kernel.second(mean, limit)
		if want := min(max(scale(second, used, throttled, limit), minLimit), maxLimit); want != limit && second >= due {
			next = want
			due = second + actuation
			resizes++
		}

		limits = limits + float64(limit)
		demands = demands + float64(used+dropped)
		lost = lost + float64(dropped)
	}

	seconds := float64(len(t.Millicores) - warmUp)
	return Score{100 * limits / seconds / Peak, 100 * lost / max(demands, 1), resizes * day / seconds}
}

// Mooring returns sizing.Decide with its defaults, and a model of the controller: a decrease takes steps of 20%.
// If growth interrupts it, it is rolled back and the next one waits.
func Mooring() Scaler {
	const (
		stepSeconds  = 15 + actuation
		retrySeconds = 3600
	)
	config := sizing.Config{AutoscalePolicy: state.AutoscalePolicy{ShrinkAfter: 15 * time.Minute}}
	var history sizing.History
	var from, to int64 // of the decrease in progress
	var notBefore int
	return func(second int, used, throttled, limit int64) int64 {
		var d sizing.Decision
		d, history = sizing.Decide(config, history,
			sizing.Sample{Length: time.Second, CPULimit: limit, CPUUsed: used, CPUThrottled: throttled})
		switch wanted := d.CPU.Wanted; {
		case wanted > limit && to > 0:
			to = 0
			notBefore = second + retrySeconds
			return from
		case wanted > limit:
			return wanted
		case second < notBefore:
			return limit
		case to == 0 && wanted > 0:
			from = limit
			to = max(wanted, minLimit)
		}

		if to == 0 || to >= limit {
			to = 0
			return limit
		}

		notBefore = second + stepSeconds
		return max(to, (sizing.Smaller(limit)+9)/10*10) // rounded like soak.NextCPU
	}
}
