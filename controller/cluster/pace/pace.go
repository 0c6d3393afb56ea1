// Package pace makes work that can wait give way to the renewal of leases.
//
// Goroutines have no priorities. If a first pass and users' queries make hundreds of them runnable on a fraction of a
// core, every step of a renewal waits for all of them. Such work therefore continues only while few others are waiting
// for a CPU.
package pace

import (
	"context"
	"runtime"
	"runtime/metrics"
	"time"

	"github.com/mooring-dev/mooring/agent/system/sleep"
)

// Patience is the longest time for which one step of some work gives way. It lets the work progress even if the
// controller is always short of CPU.
type Patience time.Duration

// Work with less patience gets more of the CPU.
const (
	// Connection is the least, because everything else needs the agents.
	Connection = Patience(pause)
	Decision   = Patience(4 * pause)
	Question   = Patience(20 * pause)
)

const pause = 25 * time.Millisecond

// Yield returns when the controller has CPU time to spare, or after p. Its error is that of ctx, so a loop that calls it
// also ends with its caller.
func (p Patience) Yield(ctx context.Context) error { return p.yieldWhile(ctx, isBusy) }

func (p Patience) yieldWhile(ctx context.Context, busy func() bool) error {
	for range time.Duration(p) / pause {
		if !busy() || !sleep.For(ctx, pause) {
			break
		}
	}

	return ctx.Err()
}

func isBusy() bool {
	sample := []metrics.Sample{{Name: "/sched/goroutines/runnable:goroutines"}}
	metrics.Read(sample)

	return sample[0].Value.Uint64() > uint64(runtime.GOMAXPROCS(0))
}
