package sizing

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// reports is a load of a few expensive statements that arrive at random, under the kernel's quota.
type reports struct {
	random *rand.Rand
	// cost is the CPU time of a statement, and next the time from the start of the period to the next arrival.
	cost, next, backlog time.Duration
}

func (r *reports) sample(limit int64) Sample {
	const (
		period  = 100 * time.Millisecond
		meanGap = 200 * time.Millisecond
	)
	quota := period * time.Duration(limit) / 1000
	var used, throttled time.Duration
	for range time.Second / period {
		work := r.backlog
		exhaustedAt := period
		if work > quota {
			exhaustedAt = quota
		}

		for ; r.next < period; r.next += time.Duration(r.random.ExpFloat64() * float64(meanGap)) {
			if work <= quota && work+r.cost > quota {
				exhaustedAt = min(period, r.next+quota-work)
			}
			work += r.cost
		}

		used += min(work, quota)
		throttled += period - exhaustedAt
		r.backlog = max(0, work-quota)
		r.next -= period
	}
	return Sample{Length: time.Second, CPULimit: limit, CPUUsed: used.Milliseconds(), CPUThrottled: throttled.Milliseconds()}
}

// reversals applies each decision at once, and counts the increases that follow a decrease.
func (r *reports) reversals(shrinkAfter, length time.Duration) (n int) {
	const minLimit = 100
	config := Config{AutoscalePolicy: state.AutoscalePolicy{ShrinkAfter: shrinkAfter}}
	var history History
	var d Decision
	limit := int64(300)
	shrunk := false
	for range length / time.Second {
		d, history = Decide(config, history, r.sample(limit))
		if wanted := max(d.CPU.Wanted, minLimit); d.CPU.Wanted > 0 && wanted != limit {
			if shrunk && wanted > limit {
				n++
			}
			shrunk = wanted < limit
			limit = wanted
		}
	}
	return n
}

// The default period contains the rare clusters of statements that reach a limit. A period of 30 seconds can miss them.
func TestRandomArrivalsSettle(t *testing.T) {
	short := map[int]int{}
	for cost := 4 * time.Millisecond; cost <= 12*time.Millisecond; cost += time.Millisecond {
		for seed := range uint64(100) {
			load := reports{random: rand.New(rand.NewPCG(seed, uint64(cost))), cost: cost}
			short[load.reversals(30*time.Second, 225*time.Second)]++
			if seed < 5 {
				require.Zero(t, load.reversals(15*time.Minute, 6*time.Hour), "%v, seed %d", cost, seed)
			}
		}
	}

	t.Log("runs with a short period, by reversals:", short)
	require.Equal(t, 900, short[0]+short[1], "a reversal does not repeat")
	require.Less(t, short[1], 45)
}
